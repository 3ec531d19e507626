"""A single server becomes a cluster in place, and new nodes ask to join it."""

import os
import shutil
import sys
import unittest
from typing import Any

from fixture import AWAITING_LEADERS
from loomtools import growing, resp, server
from loomtools.case import main
from loomtools.wait import wait_until

PASSWORD = "secret"
LIBRARY = "#!lua name=lib\nredis.register_function('answer', function() return 42 end)"
GROW = ("--cluster-allow-join", "yes")


class Growing(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["--requirepass", PASSWORD, "--wal-segment-size", "1mb", "--election-timeout-ms", "1000",
                    *AWAITING_LEADERS, "--partitions", "1"]  # tests/run grow covers splitting.
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], settings))

    def connect(self, node: server.Server, *login: str) -> resp.Connection:
        wait_until(lambda: growing.fields(node, "INFO", password=PASSWORD).get("loading") == "0", 120,
                   f"{node.name} has loaded")
        connection: resp.Connection = self.enterContext(resp.Connection(node.port, timeout=60))
        connection.call("AUTH", *(login or (PASSWORD,)))
        return connection

    def assert_refused(self, node: server.Server, why: str) -> None:
        process = node.start().process
        self.assertEqual(process.wait(timeout=120), 1)
        node.process = None
        self.nodes.servers.remove(node)
        self.assertIn(why, node.tail())

    def assert_second_node_has(self, key: str, value: bytes) -> None:
        """The first node leaves, so that only a replica that it has filled can answer."""
        first, second = self.nodes.servers[0], self.nodes.joiner(1).start()
        self.nodes.wait_at_rest(password=PASSWORD)
        client = self.connect(second)
        self.assertEqual(client.call("CLUSTER", "DRAIN", self.connect(first).call("CLUSTER", "MYID")), "OK")
        self.assertEqual(client.call("GET", key), value)

    def check_growth(self, program: str) -> None:
        own = ["--threads", "2", "--databases", "20", "--cluster-config-file", "nodes-1.conf",
               "--user", "shop", "on", ">pw", "~*", "+@all"]
        single = self.nodes.make(0, *own, program=program).start()
        client = self.connect(single)
        for command in (("SET", "saved", "1"), ("SAVE",), ("SELECT", "19"), ("MSET", "a", "2", "b", "3"),
                        ("FUNCTION", "LOAD", LIBRARY)):
            client.call(*command)
        single.kill()
        first = self.nodes.make(0, *own, *GROW).start()
        self.connect(first)
        self.assertEqual(growing.fields(first, "INFO", password=PASSWORD)["redis_mode"], "standalone")
        self.assertTrue(os.path.isdir(os.path.join(first.directory, "wal", "shard-001")))
        self.assert_second_node_has("saved", b"1")
        client = self.connect(self.nodes.servers[1], "shop", "pw")
        client.call("SELECT", "19")
        self.assertEqual(client.call("MGET", "a", "b"), [b"2", b"3"])
        self.assertEqual(client.call("FCALL", "answer", "0"), 42)

    def test_data_users_and_functions_reach_a_new_node(self) -> None:
        self.check_growth(sys.argv[1])

    @unittest.skipUnless(os.environ.get("RELEASED_SERVER"), "needs RELEASED_SERVER")
    def test_the_data_of_a_release_grows(self) -> None:
        self.check_growth(os.environ["RELEASED_SERVER"])

    def test_a_server_without_a_log_keeps_what_it_has_saved(self) -> None:
        self.connect(self.nodes.make(0, "--appendonly", "no").start()).call("SET", "key", "saved")
        for _ in range(2):
            first = self.nodes.make(0, "--appendonly", "no", *GROW).start()
            self.nodes.wait_at_rest(password=PASSWORD)
            self.assertEqual(self.connect(first).call("GET", "key"), b"saved")

    def test_keys_from_an_rdb_file_reach_a_new_node(self) -> None:
        source = self.nodes.make(2).start()
        for command in (("SET", "key", "from the file"), ("SAVE",)):
            self.connect(source).call(*command)
        source.stop()
        self.nodes.servers.remove(source)
        early = self.nodes.make(0, *GROW)
        shutil.copy(os.path.join(source.directory, "dump.rdb"), early.directory)
        self.assert_refused(early, "start once without 'cluster-allow-join'")
        self.connect(self.nodes.make(0).start()).call("SET", "later", "1")
        self.nodes.make(0, *GROW).start()
        self.assert_second_node_has("key", b"from the file")

    def test_any_member_admits_and_all_restart_without_their_lines(self) -> None:
        self.nodes.make(0, *GROW).start()
        self.nodes.joiner(1).start()
        self.nodes.wait_at_rest(password=PASSWORD)
        self.connect(self.nodes.joiner(2, through=1).start())
        self.nodes.wait_at_rest(password=PASSWORD)
        self.connect(self.nodes.servers[2]).call("SET", "key", "1")
        self.nodes.stop()
        first = [self.nodes.make(number).start() for number in range(3)][0]
        self.nodes.wait_at_rest(password=PASSWORD)
        self.assertEqual(self.connect(first).call("GET", "key"), b"1")
        self.assert_refused(self.nodes.joiner(3), "set cluster-allow-join yes")
        wait_until(lambda: "may not join" in first.tail(), 120, "the refusal is logged")

    def test_a_node_that_cannot_join_says_why(self) -> None:
        first = self.nodes.make(0).start()
        self.connect(first)
        self.assert_refused(self.nodes.joiner(1), "it is a single server")
        self.assert_refused(self.nodes.make(0, "--appendonly", "no", *GROW), "last used with 'appendonly yes'")
        self.assert_refused(self.nodes.make(0, "--replicaof", "127.0.0.1", str(first.port + 1), *GROW),
                            "is for a single server")
        self.connect(self.nodes.make(0, *GROW).start())
        self.assert_refused(self.nodes.joiner(1, "--requirepass", "wrong"), "WRONGPASS")
        self.assert_refused(self.nodes.joiner(1, "--requirepass", "", "--masterauth", PASSWORD), "set 'requirepass'")
        self.assert_refused(self.nodes.joiner(1, "--cluster-view", "forwarding"), "the cluster has 'one-redis'")
        self.assert_refused(self.nodes.joiner(1, "--profile", "cache"), "the cluster has 'profile store'")

        end: Any
        for end in (server.Server.stop, server.Server.kill):
            other = self.nodes.make(1).start()
            self.connect(other).call("INCR", "own")
            end(other)
            self.assert_refused(self.nodes.joiner(1), "belongs to a single server")
        self.assertEqual(self.connect(self.nodes.make(1).start()).call("GET", "own"), b"2")
        self.assert_refused(self.nodes.make(0, "--cluster-enabled", "no"), "cannot become a single server again")

    def test_the_cluster_port_refuses_a_node_that_has_not_asked(self) -> None:
        first = self.nodes.make(0, *GROW).start()
        self.connect(first)
        self.nodes.make(1, *self.nodes.cluster_settings(1), "--bootstrap-expect", "2").start()
        wait_until(lambda: "has not asked with cluster-join" in first.tail(), 120, "the node is refused")
        self.assertEqual(growing.fields(first, "CLUSTER", "STATUS", password=PASSWORD)["cluster_known_nodes"], "1")


if __name__ == "__main__":
    main()
