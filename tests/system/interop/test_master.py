"""LoomCache as the master of Redis replicas."""

import signal

import samples
from loomtools import dataset
from loomtools.case import main
from loomtools.interop import REDIS, Case, Node, replicaof, targets
from loomtools.ports import free_ports
from samples import Ledger


class Master(Case):
    def start(self, *settings: str, peer: str = REDIS) -> None:
        self.ours = self.loomcache(*settings)
        samples.fill(self.ours)
        self.proxy = self.link(self.ours)
        self.replica = self.redis(replicaof(self.proxy), peer=peer)
        self.caught_up(1, 0)

    def caught_up(self, full: int, partial: int) -> None:
        self.wait_equal(self.ours, self.replica)
        self.assertEqual(self.ours.synchronisations(), (full, partial))

    def serve(self, *settings: str, peer: str = REDIS) -> None:
        self.start(*settings, peer=peer)
        samples.change(self.ours)
        self.caught_up(1, 0)
        self.proxy.cut_after(333)
        samples.change(self.ours)
        self.ours.run(samples.load_library("second"), "FCALL second_incr 1 a", "FUNCTION DELETE first")
        self.caught_up(1, 1)
        self.assertEqual(self.ours.run("FLUSHALL", "FUNCTION FLUSH", "SET last 1", "WAIT 1 0")[-1], 1)
        self.caught_up(1, 1)

    def test_serves_each_peer(self) -> None:
        for peer in targets():
            with self.subTest(peer):
                self.serve(peer=peer)

    def test_each_peer_gets_field_deadlines_in_its_own_format(self) -> None:
        ours = self.loomcache()
        ours.run("HSET h a 1 b 2", "HPEXPIREAT h 4000000000000 FIELDS 1 a")
        replicas = [self.redis(peer=peer) for peer in (self.program, *targets())]
        capable = [replica for replica in replicas if replica.call("COMMAND", "INFO", "hpexpiretime") != [None]]
        for replica in capable:
            replica.run(replicaof(ours))
            self.wait_info(replica, master_link_status="up")
            self.assertEqual(replica.run("HPEXPIRETIME h FIELDS 2 a b"), [[4000000000000, -1]], replica.name)
        if len(capable) == 1:
            self.skipTest("no peer has deadlines of hash fields")

    def test_a_command_that_the_replica_lacks_costs_no_other_write(self) -> None:
        self.start()
        self.ours.run("MULTI", "SET p 1", "HSET g a b", "HEXPIRE g 1000 FIELDS 1 a", "SET q 1", "EXEC", "WAIT 1 0")
        self.assertEqual(self.replica.call("EXISTS", "p", "g", "q"), 3)

    def test_a_strict_replica_without_search_survives_if_indexes_are_withheld(self) -> None:
        master = self.loomcache("repl-search-indexes no")
        master.run("FT.CREATE early SCHEMA t TAG")
        replica = self.redis(replicaof(master), "propagation-error-behavior panic")
        self.wait_equal(master, replica)
        master.run("FT.ALIASADD other early", "FT.CREATE late SCHEMA t TAG", "EVAL \"redis.call('flushall')\" 0",
                   "FT.DROPINDEX early", "HSET last t x")
        self.wait_equal(master, replica)

    def test_a_replica_without_field_deadlines_gets_the_values(self) -> None:
        self.start()
        self.ours.run("HSETEX g EX 1000 FIELDS 3 a 1 b 1 c 1", "HSETEX g KEEPTTL FIELDS 2 a 2 d 2",
                      "HINCRBYFLOAT g b 0.5", "WAIT 1 0")
        self.assertEqual(self.replica.call("HMGET", "g", *"abcd"), [b"2", b"1.5", b"1", b"2"])

    def test_subscribers_of_a_replica_get_all_messages_in_order(self) -> None:
        for settings in (["appendfsync always"], ["appendonly no", "threads 2"]):
            self.start(*settings)
            for subscribe, publish in (("SUBSCRIBE", "PUBLISH"), ("SSUBSCRIBE", "SPUBLISH")):
                subscriber = self.connect(self.replica)
                subscriber.call(subscribe, "news")
                script = f"redis.call('INCR', 'a'); redis.call('{publish}', 'news', ARGV[1])"
                for n in range(0, 30, 3):
                    dataset.pipeline(self.connect(self.ours), [[publish, "news", n], ["EVAL", script, 0, n + 1],
                                                               ["MULTI"], [publish, "news", n + 2], ["EXEC"]])
                self.assertEqual([int(subscriber.read()[2]) for _ in range(30)], list(range(30)))
            self.caught_up(1, 0)

    def test_renamed_commands_pass_in_both_directions(self) -> None:
        rename = "rename-command INCR bump"
        first = self.redis(rename)
        ours = self.loomcache(rename, replicaof(first))
        self.wait_equal(first, ours)
        last = self.redis(rename, replicaof(ours))
        self.wait_equal(first, last)
        first.run("bump a", "MULTI", "bump a", "bump b", "EXEC")
        self.wait_equal(first, ours, last)
        ours.crash_and_restart()
        self.assertEqual(ours.call("GET", "a"), b"2")

    def test_a_transfer_does_not_make_a_cache_persistent(self) -> None:
        ours = self.loomcache("appendonly no", 'save ""')
        for command, keys in (("PING", 0), ("SAVE", 1)):
            ours.run("SET a 1")
            self.download(ours)
            ours.run(command)
            ours.crash_and_restart()
            self.assertEqual(ours.call("DBSIZE"), keys)

    def test_two_threads(self) -> None:
        self.serve("threads 2")

    def test_without_persistence(self) -> None:
        self.serve("appendonly no", 'save ""')

    def test_replicas_attach_under_writes(self) -> None:
        ours = self.loomcache("threads 2")
        samples.write_bulk(ours, 4, keys=64)
        ledger = Ledger(self.connect(ours))
        with samples.repeating(ledger.step):
            ours.run("BGSAVE")
            replicas = [self.redis(replicaof(ours), f"repl-diskless-load {how}") for how in ("disabled", "swapdb")]
            self.wait_info(replicas[0], master_link_status="up")
            replicas += [self.redis(replicaof(ours)), self.loomcache(replicaof(ours))]
            for replica in replicas:
                self.wait_info(replica, master_link_status="up")
                ledger.wait_for_more()
                Ledger.audit(replica)
        self.wait_equal(ours, *replicas)
        self.assertEqual(ours.synchronisations(), (4, 0))

    def test_a_late_replica_starts_in_the_selected_database(self) -> None:
        self.start()
        self.ours.run("SELECT 5", "INCR a")
        late = self.redis(replicaof(self.ours))
        self.wait_equal(self.ours, late)
        self.ours.run("SELECT 5", "INCR a")
        self.wait_equal(self.ours, late, self.replica)

    def test_expiry_and_eviction_are_replicated(self) -> None:
        self.start("maxmemory-policy allkeys-random")
        count = self.ours.call("DBSIZE")
        self.ours.run("SET brief 1 PX 20", "WAIT 1 0")
        self.eventually(lambda: self.replica.call("DBSIZE"), count)
        self.ours.call("CONFIG", "SET", "maxmemory", int(self.ours.info()["used_memory"]) + (8 << 20))
        samples.write_bulk(self.ours, 16, keys=256)
        self.ours.run("CONFIG SET maxmemory 0")
        self.assertNotEqual(self.ours.info()["evicted_keys"], "0")
        self.caught_up(1, 0)

    def overrun_backlog(self, *settings: str) -> None:
        self.start("repl-backlog-size 16kb", *settings)
        self.ours.run("SELECT 5", "INCR a", "WAIT 1 0")
        with self.proxy.down():
            self.wait_info(self.ours, connected_slaves=0)
            self.ours.run("SELECT 5", "INCR a", samples.load_library("second"))
            samples.change(self.ours)
            samples.write_bulk(self.ours, 4)
            samples.change(self.ours)

    def test_the_log_serves_a_partial_synchronisation_beyond_the_backlog(self) -> None:
        self.overrun_backlog()
        with samples.repeating(Ledger(self.connect(self.ours)).step):
            self.wait_info(self.replica, master_link_status="up")
        self.caught_up(1, 1)
        self.eventually(lambda: self.ours.call("ROLE")[1] - self.replica.call("ROLE")[4], 0)

    def test_without_a_log_an_overrun_backlog_causes_a_full_synchronisation(self) -> None:
        self.overrun_backlog("appendonly no")
        self.caught_up(2, 0)

    def test_restarts_on_both_sides(self) -> None:
        self.start()
        self.replica.run("SAVE")
        samples.change(self.ours)
        self.replica.crash_and_restart()
        self.caught_up(1, 1)
        for number in (signal.SIGKILL, signal.SIGTERM):
            self.ours.kill(number)
            samples.change(self.ours.start().wait_ready())
            self.caught_up(1, 0)

    def test_a_slow_replica_is_disconnected_and_recovers(self) -> None:
        self.start("client-output-buffer-limit replica 2mb 0 0")
        before = int(self.ours.info()["used_memory"])
        with self.proxy.stalled():
            samples.write_bulk(self.ours, 64)
            self.wait_info(self.ours, connected_slaves=0)
            self.eventually(lambda: int(self.ours.info()["used_memory"]) < before + (32 << 20))
        self.wait_equal(self.ours, self.replica)

    def test_wait_counts_replicas_that_have_the_write(self) -> None:
        self.start("threads 2")
        self.wait_equal(self.ours, self.redis(replicaof(self.ours)))
        for n in range(1, 5):
            self.assertEqual(self.ours.run("INCR a", "WAIT 2 0"), [n, 2])
            self.assertEqual(self.replica.call("GET", "a"), b"%d" % n)
        client = self.connect(self.ours)
        with self.proxy.stalled():
            client.call("INCR", "a")
            self.assertEqual([client.call("WAIT", 1, 0), client.call("WAIT", 2, 50)], [1, 1])
            client.send("WAIT", 2, 0)
        self.assertEqual(client.read(), 2)

    def test_min_replicas_to_write(self) -> None:
        ours = self.loomcache("min-replicas-to-write 1", "min-replicas-max-lag 1")
        self.refused("^NOREPLICAS", ours, "SET a 1")
        replica = self.redis(replicaof(ours))
        self.eventually(lambda: ours.call("SET", "a", 1), "OK")
        replica.signal(signal.SIGSTOP)
        self.eventually(lambda: ours.answers("SET", "a", 1), None)
        self.refused("^NOREPLICAS", ours, "SET a 1")
        replica.signal(signal.SIGCONT)
        self.eventually(lambda: ours.call("SET", "a", 1), "OK")

    def test_client_list_and_kill(self) -> None:
        self.start("threads 2")
        self.assertRegex(self.ours.call("CLIENT", "LIST", "TYPE", "replica"), rb"^id=.* flags=S .*\n$")
        self.assertNotIn(b"flags=S", self.ours.call("CLIENT", "LIST", "TYPE", "normal"))
        self.assertEqual(self.ours.run("CLIENT KILL TYPE normal", "CLIENT KILL TYPE replica", "INCR a")[1], 1)
        self.caught_up(1, 1)

    def test_info_and_role_match_a_redis_master(self) -> None:
        ours, theirs = self.loomcache("repl-ping-replica-period 3600"), self.redis("repl-ping-replica-period 3600")
        for master in (theirs, ours):
            replica = self.redis(replicaof(master), "replica-announce-ip 127.0.0.2")
            self.wait_equal(master, replica)
            master.run("INCR a")
            self.wait_equal(master, replica)
            offset = replica.call("ROLE")[4]
            self.wait_info(master, role="master", connected_slaves=1, master_repl_offset=offset, repl_backlog_active=1,
                           master_replid=replica.info()["master_replid"],
                           slave0=f"ip=127.0.0.2,port={replica.port},state=online,offset={offset},lag=0")
            self.assertEqual(master.call("ROLE"),
                             [b"master", offset, [[b"127.0.0.2", b"%d" % replica.port, b"%d" % offset]]])
        expected = list(theirs.info("replication"))
        self.assertEqual([name for name in ours.info("replication") if name in expected], expected)

    def test_tls_and_acl_user(self) -> None:
        port, tls = free_ports(1), self.tls_settings()
        ours = self.loomcache(f"tls-port {port}", *tls, "user copier on >secret +psync +replconf +ping",
                              "user default on nopass ~* +@all -psync -sync")
        samples.write_bulk(ours, 4, keys=64)
        for command in ("SYNC", "PSYNC ? -1"):
            self.refused("^NOPERM", ours, command)
        replica = self.redis(f"replicaof 127.0.0.1 {port}", "tls-replication yes", *tls,
                             "masteruser copier", "masterauth secret")
        self.wait_equal(ours, replica)
        samples.fill(ours)
        self.wait_equal(ours, replica)

    def switch_over(self, old: Node, new: Node) -> None:
        new.run("CONFIG RESETSTAT", "REPLICAOF NO ONE", "INCR a")
        self.assertEqual(new.info()["master_replid2"], old.info()["master_replid"])
        old.run(replicaof(new))
        samples.change(new)
        self.wait_equal(new, old)
        self.assertEqual(new.synchronisations(), (0, 1))

    def test_switchovers_to_loomcache_and_back_resume_partially(self) -> None:
        quiet = "repl-ping-replica-period 3600"  # A late PING would put the old master ahead of the new one.
        for peer in targets():
            with self.subTest(peer):
                redis = self.redis(quiet, peer=peer)
                ours = self.loomcache(quiet, replicaof(redis))
                samples.fill(redis)
                self.wait_equal(redis, ours)
                self.switch_over(redis, ours)
                self.switch_over(ours, redis)

    def test_redis_takes_over_with_every_write_after_a_shutdown(self) -> None:
        self.start("shutdown-timeout 30")
        self.ours.run("INCR a", "WAIT 1 0")
        samples.write_bulk(self.ours, 8)
        self.ours.run("INCR a")
        self.ours.stop()
        self.wait_info(self.replica, master_link_status="down")
        self.assertEqual(self.replica.run("REPLICAOF NO ONE", "INCR a")[1], 3)


if __name__ == "__main__":
    main()
