"""LoomCache as a replica of Redis."""

import samples
from loomtools import dataset
from loomtools.case import main
from loomtools.interop import PEERS, Case, Node, replicaof
from loomtools.ports import free_ports


class Replica(Case):
    def pair(self, *settings: str) -> tuple[Node, Node]:
        master = self.redis("repl-diskless-sync no")
        samples.fill(master)
        ours = self.loomcache(replicaof(master), *settings)
        self.wait_equal(master, ours)
        return master, ours

    def follow(self, master: Node, ours: Node) -> None:
        samples.fill(master)
        ours.run("SET obsolete 1", "SELECT 9", "SET obsolete 1", samples.load_library("obsolete"), replicaof(master))
        self.wait_equal(master, ours)
        samples.change(master)
        self.wait_equal(master, ours)
        master.run("CLIENT KILL TYPE replica")
        samples.change(master)
        self.wait_equal(master, ours)
        master.run("FLUSHALL", "SET last 1")
        self.wait_equal(master, ours)
        self.assertEqual(master.synchronisations(), (1, 1))

    def test_follows_each_peer_with_and_without_disk(self) -> None:
        for peer in PEERS:
            for diskless in ("yes", "no"):
                with self.subTest(peer=peer, diskless=diskless):
                    self.follow(self.redis(f"repl-diskless-sync {diskless}", peer=peer), self.loomcache())

    def test_two_threads(self) -> None:
        self.follow(self.redis(), self.loomcache("threads 2"))

    def test_without_persistence(self) -> None:
        self.follow(self.redis(), self.loomcache("appendonly no", 'save ""'))

    def test_hides_an_expired_field_that_its_master_has_not_deleted(self) -> None:
        master = self.loomcache()
        ours = self.loomcache(replicaof(master))
        master.run("HSET h gone 1 kept 2")
        self.eventually(lambda: ours.call("HLEN", "h"), 2)
        master.run("HPEXPIRE h 3000 FIELDS 1 gone", "CLIENT PAUSE 600000 WRITE")
        self.eventually(lambda: ours.call("HGETALL", "h"), [b"kept", b"2"])
        self.assertEqual(ours.call("HMGET", "h", "gone", "kept"), [None, b"2"])
        self.assertEqual(ours.call("HTTL", "h", "FIELDS", 1, "gone"), [-2])
        self.assertEqual(ours.call("HLEN", "h"), 1)
        self.assertEqual(ours.call("HRANDFIELD", "h", -20), [b"kept"] * 20)
        self.assertEqual(ours.call("HSCAN", "h", 0), [b"0", [b"kept", b"2"]])
        self.assertEqual(master.info()["expired_subkeys"], "0")
        master.run("CLIENT UNPAUSE")

    def test_password(self) -> None:
        master = self.redis()
        master.run("SET a 1", "CONFIG SET requirepass secret")
        ours = self.loomcache(replicaof(master), "masterauth mistaken")
        self.eventually(lambda: "WRONGPASS" in ours.log())
        self.wait_info(ours, master_link_status="down")
        ours.run("CONFIG SET masterauth secret")
        self.eventually(lambda: ours.call("GET", "a"), b"1")
        self.assertNotRegex(ours.log(), "secret|mistaken")

    def test_acl_user(self) -> None:
        master = self.redis("user copier on >secret +psync +replconf +ping")
        ours = self.loomcache(replicaof(master), "masteruser copier", "masterauth secret",
                              "user default on nopass ~* +@all -set")  # The replica's own rules do not apply.
        self.wait_equal(master, ours)
        master.run("SET a 1")
        self.wait_equal(master, ours)
        self.assertIn(b"user=copier", master.call("CLIENT", "LIST", "TYPE", "replica"))

    def test_tls(self) -> None:
        port, tls = free_ports(1), self.tls_settings()
        master = self.redis(f"tls-port {port}", *tls)
        samples.fill(master)
        follow = [f"replicaof 127.0.0.1 {port}", "tls-replication yes"]
        distrustful = self.loomcache(*follow, *tls[:2], self.tls_settings()[2])
        ours = self.loomcache(*follow, *tls)
        self.wait_equal(master, ours)
        samples.write_bulk(master, 2)
        self.wait_equal(master, ours)
        self.eventually(lambda: "certificate" in distrustful.log())
        self.assertEqual(distrustful.call("DBSIZE"), 0)

    def test_writes_are_refused_as_by_a_redis_replica(self) -> None:
        master, ours = self.pair("threads 2")
        theirs = self.redis(replicaof(master))
        self.wait_equal(master, theirs)
        commands = [line.split() for line in (
            "SET a 1", "DEL none", "FLUSHALL", "FLUSHDB", "SWAPDB 0 1", "BLPOP list 1", "GETEX text", "GET text",
            "XREADGROUP GROUP group ann STREAMS stream >", "MULTI", "GET text", "SET a 1", "EXEC",
            "MULTI", "GET text", "EXEC", "EVAL return(redis.call('set','a',1)) 0", "FCALL first_incr 1 a",
            "EVAL return(redis.call('get','text')) 0", "FCALL first_get 1 text", "FUNCTION DELETE first",
            "MULTI", "EVAL return(redis.pcall('set','a',1)) 0", "EXEC",
            "FUNCTION FLUSH", "FUNCTION LOAD x", "SCRIPT LOAD return", "PUBLISH news x", "SORT_RO numbers",
            "REPLICAOF 127.0.0.1 x", replicaof(master))] + [["EVAL", "#!lua\nreturn 1", "0"]]
        expected, found = (dataset.pipeline(self.connect(node), commands) for node in (theirs, ours))
        self.assertEqual([each for each in zip(commands, expected, found) if repr(each[1]) != repr(each[2])], [])
        self.refused("WAIT cannot be used with replica", ours, "WAIT 0 0")
        self.wait_equal(master, ours)

    def test_pfcount_on_the_replica_causes_no_resynchronisation(self) -> None:
        master, ours = self.pair()
        self.assertEqual(ours.run("PFCOUNT visitors"), [3])
        master.run("PFADD visitors d", "PFCOUNT visitors")
        self.wait_equal(master, ours)
        self.assertEqual(master.synchronisations(), (1, 0))

    def test_approximate_trimming_arrives_as_exact_trimming_with_a_limit(self) -> None:
        master, ours = self.pair()
        master.run("XADD stream MAXLEN ~ 5 LIMIT 100 * a b", "XTRIM stream MAXLEN ~ 0 LIMIT 100")
        self.wait_equal(master, ours)

    def test_pending_writes_fail_when_it_becomes_a_replica(self) -> None:
        master, ours = self.redis(), self.loomcache()
        blocked, queued = self.connect(ours), self.connect(ours)
        blocked.send("BLPOP", "list", 0)
        dataset.pipeline(queued, [["MULTI"], ["SET", "a", 1]])
        self.wait_info(ours, blocked_clients=1)
        ours.run(replicaof(master))
        self.assertRegex(str(blocked.read_or_error()), "^UNBLOCKED")
        self.wait_equal(master, ours)
        self.assertRegex(str(dataset.pipeline(queued, [["EXEC"]])), "READONLY")

    def test_stale_data_is_served_or_refused(self) -> None:
        master, ours = self.pair()
        master.kill()
        self.wait_info(ours, master_link_status="down")
        self.assertEqual(ours.call("GET", "text"), b"hello")
        ours.run("CONFIG SET replica-serve-stale-data no")
        self.refused("^MASTERDOWN", ours, "GET text")
        self.assertIn("master_link_down_since_seconds", ours.info())
        master.start()
        self.eventually(lambda: ours.call("GET", "text"), b"hello")

    def test_only_the_master_expires_keys(self) -> None:
        master = self.redis("repl-diskless-sync no")
        master.run("DEBUG SET-ACTIVE-EXPIRE 0", "SET transferred 1 PX 1")
        ours = self.loomcache(replicaof(master))
        self.wait_info(ours, master_link_status="up")
        master.run("SET streamed 1 PX 1", "SET timer 1 PX 400", "SET lasting 1")
        self.eventually(lambda: ours.call("MGET", "transferred", "streamed", "timer", "lasting"), [None] * 3 + [b"1"])
        self.assertEqual(ours.run("TTL streamed", "KEYS *", "DBSIZE"), [-2, [b"lasting"], 4])
        master.run("GET streamed")
        self.eventually(lambda: ours.call("DBSIZE"), 3)
        ours.run("REPLICAOF NO ONE")
        self.eventually(lambda: ours.call("DBSIZE"), 1)

    def test_delayed_commands_apply_to_keys_whose_deadline_has_passed(self) -> None:
        master = self.redis("repl-diskless-sync no")
        link = self.link(master)
        ours = self.loomcache(replicaof(link))
        self.wait_equal(master, ours)
        with link.stalled():
            master.run("SET a 5 PX 300", "INCR a", "PERSIST a", "RPUSH b x", "PEXPIRE b 300", "RPUSH b y", "PERSIST b",
                       "SET timer 1 PX 300")
            self.eventually(lambda: master.call("EXISTS", "timer"), 0)
        self.wait_equal(master, ours)

    def test_only_the_master_evicts_keys(self) -> None:
        master, ours = self.pair("maxmemory 2mb", "maxmemory-policy allkeys-lru")
        samples.write_bulk(master, 4, keys=64)
        self.wait_equal(master, ours)

    def test_functions(self) -> None:
        master, ours = self.pair("threads 2")
        payload = master.call("FUNCTION", "DUMP")
        master.run(samples.load_library("second"), "FCALL second_incr 1 a", "FUNCTION DELETE first")
        self.wait_equal(master, ours)
        self.assertEqual([ours.call("FCALL_RO", "second_get", 1, "a") for _ in range(4)], [b"1"] * 4)
        master.run("MULTI", "FUNCTION FLUSH", "INCR a", "EXEC")
        self.wait_equal(master, ours)
        master.call("FUNCTION", "RESTORE", payload)
        self.wait_equal(master, ours)
        ours.crash_and_restart()
        self.wait_equal(master, ours)

    def test_subscribers_get_the_masters_messages(self) -> None:
        master, ours = self.pair("threads 2")
        for subscribe, publish in (("SUBSCRIBE", "PUBLISH"), ("SSUBSCRIBE", "SPUBLISH")):
            subscriber = self.connect(ours)
            subscriber.call(subscribe, "news")
            master.run(f"{publish} news one", "MULTI", "INCR a", f"{publish} news two", "EXEC")
            self.assertEqual([subscriber.read()[2] for _ in range(2)], [b"one", b"two"])

    def test_replicated_writes_reach_waiting_and_watching_clients(self) -> None:
        master, ours = self.pair("notify-keyspace-events KA")
        reader, watcher, subscriber = (self.connect(ours) for _ in range(3))
        reader.send("XREAD", "BLOCK", 0, "STREAMS", "stream", "$")
        watcher.call("WATCH", "stream")
        subscriber.call("SUBSCRIBE", "__keyspace@0__:stream")
        self.wait_info(ours, blocked_clients=1)
        master.run("XADD stream 999-1 a b")
        self.assertEqual(reader.read(), [[b"stream", [[b"999-1", [b"a", b"b"]]]]])
        self.assertEqual(dataset.pipeline(watcher, [["MULTI"], ["GET", "text"], ["EXEC"]])[-1], None)
        self.assertEqual(subscriber.read()[2], b"xadd")

    def test_wait_on_the_master_covers_a_crash_of_both(self) -> None:
        master, ours = self.pair()
        for n in range(1, 4):
            self.assertEqual(master.run("INCR a", "WAIT 1 0"), [n, 1])
            self.assertEqual(ours.call("GET", "a"), b"%d" % n)
        master.kill()
        ours.crash_and_restart()
        self.assertEqual(ours.call("GET", "a"), b"3")

    def test_info_and_role_match_a_redis_replica(self) -> None:
        master, ours = self.pair()
        master.run("CONFIG SET repl-ping-replica-period 3600")
        theirs = self.redis(replicaof(master))
        self.wait_equal(master, theirs)
        master.run("INCR a")
        offset = master.call("ROLE")[1]
        for node in (theirs, ours):
            self.eventually(lambda: node.call("ROLE"), [b"slave", b"127.0.0.1", master.port, b"connected", offset])
        expected = theirs.info("replication")
        self.assertEqual([name for name in ours.info("replication") if name in expected], list(expected))
        self.wait_info(ours, **{name: value for name, value in expected.items()
                                if not name.startswith(("repl_backlog", "master_last_io"))})
        self.eventually(lambda: master.call("ROLE")[2][0], [b"127.0.0.1", b"%d" % ours.port, b"%d" % offset])
        self.assertIn(b"replica", ours.call("HELLO"))

    def test_client_kill_type_master_reconnects(self) -> None:
        master, ours = self.pair()
        self.assertEqual(ours.run("CLIENT KILL TYPE master"), [1])
        self.eventually(master.synchronisations, (1, 1))

    def test_config_rewrite_keeps_the_role(self) -> None:
        master, ours = self.redis(), self.loomcache()
        for command, role, setting in ((f"SLAVEOF 127.0.0.1 {master.port}", "slave", f"127.0.0.1 {master.port}"),
                                       ("REPLICAOF NO ONE", "master", "")):
            self.assertEqual(ours.run(command, "CONFIG GET replicaof", "CONFIG REWRITE")[1][1], setting.encode())
            ours.crash_and_restart()
            self.assertEqual(ours.info()["role"], role)
            if role == "slave":
                self.wait_equal(master, ours)  # As in Redis, REPLICAOF gets LOADING during the load.

    def test_a_backup_from_the_replica_is_complete(self) -> None:
        master, ours = self.pair()
        samples.change(master)
        self.wait_equal(master, ours)
        ours.run("SAVE")
        self.assert_data(self.redis_with(ours.path / "dump.rdb"), master.data())


if __name__ == "__main__":
    main()
