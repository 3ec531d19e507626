"""Clients of different nodes see one server."""

import re
import signal
import subprocess

from fixture import ThreeNodes, own_hits, pipeline
from loomtools import server
from loomtools.case import main
from loomtools.deployment import ELECTING


class OneServer(ThreeNodes):
    def test_roles_are_those_of_a_master_with_replicas(self) -> None:
        self.start()
        pipeline(self.connect(self.follower), "SELECT 3", "SET a 1", "WAIT 2 0")
        for node in self.fleet.servers:
            shown = node.info()
            self.assertEqual((shown["redis_mode"], shown["cluster_enabled"]), ("standalone", "0"))
            self.assertEqual(shown["db3"], "keys=1,expires=0,avg_ttl=0,subexpiry=0")
            self.assertEqual(shown["master_replid"], self.leader.info()["master_replid"])
            for probe in ("INFO", "NODES", "SLOTS", "SHARDS"):
                self.refused("cluster support disabled", node, "CLUSTER", probe)
            self.assertIn(b"cluster_state:ok", node.call("CLUSTER", "STATUS"))
            self.assertEqual(len(node.call("CLUSTER", "MEMBERS").splitlines()), 3)

        def offsets_agree() -> bool:
            """The log may grow between the questions, for example by a fence after a link was replaced."""
            _, offset, replicas = self.leader.call("ROLE")
            expected = [[b"127.0.0.1", b"%d" % node.port, b"%d" % offset] for node in (self.follower, self.other)]
            line = rf"ip=127.0.0.1,port=\d+,state=online,offset={offset},lag=0"
            return (sorted(replicas) == sorted(expected) and bool(re.fullmatch(line, self.leader.info()["slave1"]))
                    and self.other.call("ROLE") == [b"slave", b"127.0.0.1", self.leader.port, b"connected", offset])
        self.eventually(offsets_agree, True)
        self.assertEqual(self.other.info()["master_link_status"], "up")
        self.assertIn(b"replica", self.other.call("HELLO"))
        self.refused("SENTINEL FAILOVER", self.other, "REPLICAOF", "NO", "ONE")

    def test_subscribers_count_wherever_they_are_until_their_node_dies(self) -> None:
        self.start("--threads", "2")
        plain, pattern = self.connect(self.follower), self.connect(self.other)
        plain.call("SUBSCRIBE", "news")
        pattern.call("PSUBSCRIBE", "n*")
        for node in self.fleet.servers:
            self.eventually(lambda: pipeline(self.connect(node), "PUBSUB NUMSUB news", "PUBSUB NUMPAT"),
                            [[b"news", 1], 1])

        def publish(node: server.Server) -> int:
            count = node.call("PUBLISH", "news", node.port)
            self.assertEqual((int(plain.read()[2]), int(pattern.read()[3])), (node.port, node.port))
            return int(count)
        for node in self.fleet.servers:
            self.eventually(lambda: publish(node), 2)  # The subscribers of a stalled node do not count for a moment.
        self.other.kill()
        self.eventually(lambda: self.leader.call("PUBSUB", "NUMPAT"), 0)
        self.other.start()
        self.eventually(lambda: self.other.answers("PUBSUB", "CHANNELS"), [b"news"])

    def test_a_broadcast_over_several_iterations_keeps_its_order(self) -> None:
        self.start()
        # One batch of these messages passes the bound of an iteration, so the publisher has to wait.
        patterns, texts = [f"[n{number}]" for number in range(3)], [b"%1500d" % number for number in range(40)]
        subscribers = [self.connect(node) for node in (self.leader, self.follower) * 300]
        for subscriber in subscribers:
            subscriber.call_all([("PSUBSCRIBE", pattern) for pattern in patterns])
        self.eventually(lambda: self.leader.call("PUBSUB", "NUMPAT"), len(patterns))
        replies = self.connect(self.leader).call_all(
            [command for text in texts for command in (("PUBLISH", "n", text), ("ECHO", text.strip()))])
        self.assertEqual(replies[1::2], [text.strip() for text in texts])
        for subscriber in subscribers:
            for text in texts:
                self.assertEqual({subscriber.read()[3] for _ in patterns}, {text})

    def test_notifications_enabled_on_one_node_reach_all_once(self) -> None:
        self.start()
        subscribers = [self.connect(node) for node in self.fleet.servers]
        for subscriber in subscribers:
            subscriber.call("PSUBSCRIBE", "__keyevent@*")
        pipeline(self.connect(self.follower), "CONFIG SET notify-keyspace-events EA timeout 99",
                 "SELECT 2", "SET a 1", "MOVE a 5")
        for subscriber in subscribers:
            self.assertEqual([subscriber.read()[2] for _ in range(3)],
                             [b"__keyevent@2__:set", b"__keyevent@2__:move_from", b"__keyevent@5__:move_to"])
        self.assertEqual(self.leader.call("CONFIG", "GET", "timeout")[1], b"99")

    def test_copies_are_invalidated_by_writes_and_by_a_new_leader(self) -> None:
        self.start("--threads", "2", *ELECTING)
        reader, listener = self.connect(self.follower), self.connect(self.follower)
        reader.call("CLIENT", "TRACKING", "ON", "NOLOOP", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        for _ in range(10):
            pipeline(reader, "MGET own a b", "SET own 1")
            self.other.call("SET", "a", 1)
            if (keys := listener.read()[2]) is not None:  # A node that stalls for a second invalidates everything.
                break
        self.assertEqual(keys, [b"a"])
        self.leader.kill()
        while (keys := listener.read()[2]) is not None:
            self.assertEqual(keys, [b"a"])  # From a repeated attempt.

    def test_a_local_command_does_not_overtake_a_forwarded_one(self) -> None:
        self.start()
        client = self.connect(self.follower)
        for count in range(1, 30):
            self.assertIn(b"keys=%d," % count, pipeline(client, f"SET k{count} 1", "INFO keyspace")[1])

    def test_a_follower_reads_by_itself_only_when_told(self) -> None:
        self.start()
        client = self.connect(self.follower)
        self.assertEqual(pipeline(client, "SET a 1", "GET a"), ["OK", b"1"])
        self.assertEqual(own_hits(self.follower), 0)
        client.call("CONFIG", "SET", "cluster-follower-reads", "yes")
        self.assertEqual(client.call("EVAL", "return redis.call('incr', 'a')", 0), 2)
        self.assertEqual(pipeline(client, "INCR a", "CLIENT GETNAME", *["GET a"] * 600)[-1], b"3")
        client.call("WATCH", "a")
        self.assertEqual(pipeline(client, "GET a", "UNWATCH"), [b"3", "OK"])
        self.assertEqual(own_hits(self.follower), 0)

        self.eventually(lambda: client.call("GET", "a"), b"3")
        self.other.kill()
        self.leader.signal(signal.SIGSTOP)
        self.addCleanup(self.leader.signal, signal.SIGCONT)
        self.connect(self.follower).send("SET", "b", 1)
        self.assertEqual(client.call("GET", "a"), b"3")

    def test_rights_hold_in_every_database_and_in_forwarded_scripts(self) -> None:
        self.start()
        self.other.call("ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all", "-select", "+select|1")
        client = self.connect(self.follower)
        self.assertEqual(pipeline(client, "AUTH app secret", "SELECT 1", "SET app:a 1"), ["OK"] * 3)
        self.refused("NOPERM", client, "SELECT", 2)
        self.refused("NOPERM", client, "MOVE", "other", 2)
        self.refused("ACL failure", client, "EVAL", "return redis.call('get', 'other')", 0)

    def test_a_long_pipeline_passes_through_a_follower(self) -> None:
        self.start()
        subprocess.run(["redis-cli", "-p", str(self.follower.port), "--pipe"], input=b"INCR a\r\n" * 150_000,
                       check=True, stdout=subprocess.DEVNULL)
        self.assertEqual(self.other.call("GET", "a"), b"150000")

    def test_reads_between_forwarded_writes_do_not_wait_for_each_commit(self) -> None:
        self.start()
        before = int(self.leader.info()["log_writes"])
        replies = pipeline(self.connect(self.follower), *["INCR a", "STRLEN b"] * 500)
        self.assertEqual(replies[-2:], [500, 0])
        self.assertLess(int(self.leader.info()["log_writes"]) - before, 250)

    def test_the_unsent_rest_of_a_large_value_is_not_counted_as_an_error(self) -> None:
        self.start("--threads", "1")
        value = b"-" * (16 << 20)
        self.leader.call("SET", "large", value)
        self.leader.call("CONFIG", "RESETSTAT")
        self.assertEqual(self.leader.call("GET", "large"), value)
        self.assertEqual(self.leader.info()["total_error_replies"], "0")

    def test_large_replies_pass_through_a_follower(self) -> None:
        self.start()
        value = b"x" * 2_000_000
        client = self.connect(self.follower)
        client.call("SET", "a", value)
        client.socket.sendall(b"GET a\r\n" * 200)
        self.assertEqual(sum(client.read() == value for _ in range(200)), 200)
        # These wait for the commit, and are then released together.
        self.assertEqual(pipeline(client, "SETRANGE a 0 x", *["GET a"] * 100).count(value), 100)

    def test_an_error_of_a_script_is_not_taken_for_a_refusal(self) -> None:
        self.start()
        self.refused("^MOVED 1 x", self.follower, "EVAL", "redis.call('incr', 'a') return {err='MOVED 1 x'}", 0)
        self.assertEqual(self.follower.call("GET", "a"), b"1")


if __name__ == "__main__":
    main()
