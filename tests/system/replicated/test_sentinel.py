"""The Sentinel protocol."""

from typing import Any

from fixture import ThreeNodes, own_hits, pipeline
from loomtools import real_redis, replicated, resp, server
from loomtools.case import main
from loomtools.deployment import ELECTING

NAME = replicated.NAME


def events_until(subscriber: resp.Connection, last: str) -> list[str]:
    heard: list[str] = []
    while not heard or not heard[-1].startswith(last):
        heard.append(b" ".join(subscriber.read()[-2:]).decode())
    return heard


class Sentinel(ThreeNodes):
    def test_replies_have_the_shape_of_a_real_sentinel(self) -> None:
        self.start()
        ours = self.sentinel(self.follower)
        with real_redis.WithSentinel() as real:
            theirs = real.servers[-1]
            for question in (["MASTERS"], ["REPLICAS", NAME], ["SLAVES", NAME], ["SENTINELS", NAME]):
                mine, reference = ([each[::2] for each in one.call("SENTINEL", *question)] for one in (ours, theirs))
                self.assertEqual(mine, reference)
            for command in ("ROLE", f"SENTINEL CKQUORUM {NAME}", "SENTINEL GET-MASTER-ADDR-BY-NAME other",
                            "SENTINEL IS-MASTER-DOWN-BY-ADDR 127.0.0.1 1 0 *", "SENTINEL PENDING-SCRIPTS"):
                self.assertEqual(ours.call(*command.split()), theirs.call(*command.split()))
        self.refused("No such master with that name", ours, "SENTINEL", "MASTER", "other")
        self.refused("election-timeout-ms", ours, "SENTINEL", "SET", NAME, "quorum", 1)
        self.assertEqual(ours.call("SENTINEL", "MYID"), self.follower.call("CLUSTER", "MYID"))
        self.assertIn(b"status=ok,address=127.0.0.1:%d,slaves=2,sentinels=3" % self.leader.port, ours.call("INFO"))

    def test_a_client_is_sent_to_ports_of_the_kind_that_it_uses(self) -> None:
        self.start()
        first = self.fleet.servers[0]
        for client, ports in ((first, self.fleet.ports), (self.sentinel(first), self.fleet.ports_of("sentinel"))):
            others = map(replicated.fields, client.call("SENTINEL", "SENTINELS", NAME))
            self.assertCountEqual([int(other["port"]) for other in others], ports[1:])

    def test_events_follow_a_killed_leader_and_its_return(self) -> None:
        self.start(*ELECTING)
        everything, switches = self.sentinel(self.follower), self.connect(self.other)
        everything.call("PSUBSCRIBE", "*")
        switches.call("SUBSCRIBE", "+switch-master")
        self.assertEqual(self.follower.call("PUBLISH", "private", "message"), 0)
        self.leader.kill()
        old = f"127.0.0.1 {self.leader.port}"
        self.assertEqual(events_until(everything, "+sdown master"), [f"+sdown master {NAME} {old}"])
        new = b" ".join(self.follower.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)).decode()
        self.assertEqual(new, f"127.0.0.1 {self.fleet.master().port}")
        for subscriber in (everything, switches):
            self.assertEqual(events_until(subscriber, "+switch-master")[-1], f"+switch-master {NAME} {old} {new}")
        self.leader.start()
        self.assertEqual(events_until(everything, "-sdown slave")[-1],
                         f"-sdown slave 127.0.0.1:{self.leader.port} {old} @ {NAME} {new}")

    def test_failover_moves_the_leadership_from_any_node(self) -> None:
        self.start()
        for node in self.fleet.servers * 2:
            before = self.fleet.master()
            self.assertEqual(self.sentinel(node).call("SENTINEL", "FAILOVER", NAME), "OK")
            self.assertIsNot(self.fleet.master(), before)
            self.fleet.wait_for("complete")

    def test_a_follower_that_is_cut_off_names_its_last_master_as_down(self) -> None:
        self.start()
        self.other.kill()
        self.leader.kill()
        client = self.sentinel(self.follower)
        self.eventually(lambda: client.call("INFO").count(b"status=sdown"), 1)
        asker: Any
        for asker in (client, self.sentinel(self.follower), self.follower):
            self.assertEqual(asker.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME),
                             [b"127.0.0.1", b"%d" % self.leader.port])
        self.assertIn("s_down", replicated.fields(client.call("SENTINEL", "MASTER", NAME))["flags"])
        self.assertEqual(client.call("SENTINEL", "IS-MASTER-DOWN-BY-ADDR", "127.0.0.1", self.leader.port, 0, "*")[0], 1)
        self.refused("^NOQUORUM 1 usable", client, "SENTINEL", "CKQUORUM", NAME)
        self.refused("^NOGOODSLAVE", client, "SENTINEL", "FAILOVER", NAME)

    def test_a_node_without_a_master_to_name_makes_clients_ask_the_next(self) -> None:
        self.start(*ELECTING)
        earlier = self.sentinel(self.leader)
        earlier.call("PING")
        self.follower.kill()
        self.other.kill()
        self.eventually(lambda: self.leader.info()["role"], "slave")
        client: Any
        for client in (earlier, self.leader):
            self.assertRaises(ConnectionError, client.call, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)
        self.assertRaises(ConnectionError, self.sentinel(self.leader).call, "PING")
        self.refused("^NOQUORUM", self.leader, "SENTINEL", "CKQUORUM", NAME)
        self.follower.start()
        self.eventually(lambda: bool(self.leader.answers("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)), True)
        self.assertEqual(self.sentinel(self.leader).call("PING"), "PONG")

    def promote(self, node: server.Server) -> None:
        while self.fleet.master() is not node:
            self.assertEqual(node.call("SENTINEL", "FAILOVER", NAME), "OK")
            self.fleet.wait_for("complete")

    def test_a_new_leader_closes_only_the_clients_that_have_asked_for_its_role(self) -> None:
        self.start("--threads", "2")
        askers = [self.connect(self.follower) for _ in range(3)]
        askers[0].call("ROLE")
        askers[1].call("INFO", "Replication")
        pipeline(askers[2], "CLIENT SETINFO lib-name SE.Redis", "HELLO")
        self.refused("unknown command", askers[2], "SENTINEL", "MASTERS")
        ordinary, listener = self.connect(self.follower), self.connect(self.follower)
        watcher = self.sentinel(self.follower)
        pipeline(ordinary, "HELLO", "INFO", "INFO all")
        listener.call("SUBSCRIBE", "__Booksleeve_MasterChanged")
        watcher.call("ROLE")
        of_old_leader = self.connect(self.leader)
        of_old_leader.call("ROLE")

        self.promote(self.follower)
        for client in askers:
            self.assertRaises(ConnectionError, client.read)
        self.assertEqual(listener.read(), [b"message", b"__Booksleeve_MasterChanged", b"*"])
        self.assertEqual([client.call("INCR", "a") for client in (ordinary, of_old_leader)], [1, 2])
        self.assertEqual(watcher.call("PING"), "PONG")

    def test_stackexchange_redis_takes_only_the_sentinel_port_for_a_sentinel(self) -> None:
        self.start()
        for introduction in ("SETINFO lib-name SE.Redis", "SETNAME web-1(SE.Redis-v2.6.70)"):
            data, sentinel = self.connect(self.leader), self.sentinel(self.leader)
            for client in (data, sentinel):
                client.call("CLIENT", *introduction.split())
            self.refused("^ERR unknown command", data, "SENTINEL", "MASTERS")
            self.assertEqual(len(sentinel.call("SENTINEL", "MASTERS")), 1)
        self.assertEqual(len(self.leader.call("SENTINEL", "MASTERS")), 1)

    def test_the_clients_of_a_former_leader_still_read_from_the_leader(self) -> None:
        self.start("--cluster-follower-reads", "yes", "--threads", "2")
        former = self.follower
        early = self.connect(former)
        early.call("PING")
        self.promote(former)
        writer, reader = self.connect(former), self.connect(former)
        self.assertEqual([writer.call("PING"), reader.call("PING")], ["PONG"] * 2)
        self.assertEqual(former.call("SENTINEL", "FAILOVER", NAME), "OK")
        for count in range(1, 20):
            writer.call("INCR", "a")
            self.assertEqual([int(client.call("GET", "a")) for client in (writer, reader, early)], [count] * 3)
            self.assertEqual(pipeline(reader, "MULTI", "GET a", "EXEC")[-1], [b"%d" % count])
        self.assertEqual(own_hits(former), 0)

        reader.call("READONLY")
        for client in (reader, self.connect(former)):
            before = own_hits(former)
            self.eventually(lambda: client.call("GET", "a") and own_hits(former) != before, True)

    def test_acl_users_log_in_to_the_port_with_their_own_rights(self) -> None:
        self.start("--sentinel-requirepass", "secret")
        self.follower.call("ACL", "SETUSER", "app", "on", ">app-secret", "~*", "&+switch-master", "+@all", "-@admin",
                           "+sentinel|get-master-addr-by-name")
        self.follower.call("ACL", "SETUSER", "operator", "on", ">operator-secret", "+sentinel")
        client, operator = self.sentinel(self.follower), self.sentinel(self.follower)
        self.refused("^WRONGPASS", client, "AUTH", "app", "secret")
        client.call("HELLO", 2, "AUTH", "app", "app-secret")
        self.assertEqual(int(client.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME)[1]), self.leader.port)
        self.refused("^NOPERM", client, "SENTINEL", "FAILOVER", NAME)
        self.refused("^NOPERM", client, "SUBSCRIBE", "+sdown")
        self.refused("unknown command", client, "GET", "a")
        self.assertIn(b"+sdown", self.follower.call("ACL", "LOG", 1)[0])
        client.call("AUTH", "secret")
        self.assertEqual(len(client.call("SENTINEL", "MASTERS")), 1)

        operator.call("AUTH", "operator", "operator-secret")
        self.assertEqual(operator.call("SENTINEL", "FAILOVER", NAME), "OK")
        self.follower.call("ACL", "SETUSER", "operator", "-sentinel")
        self.refused("^NOPERM", operator, "SENTINEL", "MASTERS")
        self.follower.call("ACL", "DELUSER", "operator", "app")
        self.assertRaises(ConnectionError, operator.read)
        self.assertEqual(client.call("PING"), "PONG")

    def test_the_port_needs_no_data_password_and_gives_no_access(self) -> None:
        self.start()
        before = self.sentinel(self.leader)
        self.leader.call("ACL", "SETUSER", "default", ">secret")
        for client in (before, self.sentinel(self.leader)):
            self.assertEqual(len(client.call("SENTINEL", "MASTERS")), 1)
            self.assertIn(b"sentinel", client.call("HELLO", 2, "AUTH", "default", "anything"))
            self.refused("^NOPERM", client, "SENTINEL", "FAILOVER", NAME)
            self.refused("64 subscriptions", client, "SUBSCRIBE", "x" * 129)
            for command in ("RESET", "GET a", "CONFIG GET *", "MULTI", "CLIENT LIST", "PUBLISH a b", "SHUTDOWN"):
                self.refused("unknown command", client, *command.split())
        self.assertEqual(pipeline(self.connect(self.leader), "AUTH secret", "ACL SETUSER operator on >own +sentinel"),
                         ["OK"] * 2)
        self.assertEqual(pipeline(before, "AUTH operator own", f"SENTINEL FAILOVER {NAME}"), ["OK"] * 2)

    def test_the_port_has_its_own_password(self) -> None:
        self.start("--sentinel-requirepass", "secret")
        client = self.sentinel(self.follower)
        self.refused("^NOAUTH", client, "SENTINEL", "MASTERS")
        self.refused("^WRONGPASS", client, "AUTH", "wrong")
        client.call("AUTH", "secret")
        self.assertEqual(client.call("SENTINEL", "FAILOVER", NAME), "OK")
        self.refused("unknown command", client, "GET", "a")


if __name__ == "__main__":
    main()
