"""Restarts of a cluster with `appendonly no`. Takes the program, then unittest's arguments."""

import sys
import unittest

from loomtools import forwarding, resp, server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

KEYS = [forwarding.key_in(partition) for partition in range(forwarding.PARTITIONS)]


class WithoutLog(unittest.TestCase):
    def start(self, *arguments: str) -> None:
        self.cluster = self.enterContext(Deployment.partitioned(sys.argv[1], ["--appendonly", "no", *arguments]))
        self.nodes = self.cluster.servers

    def call_for_each_key(self, name: str, *arguments: str) -> list[object]:
        replies = []
        for key in KEYS:
            def is_answered(key: str = key) -> bool:
                try:
                    replies.append(self.nodes[0].call(name, key, *arguments, timeout=60))
                except resp.ReplyError:
                    return False
                return True
            wait_until(is_answered, 120, f"{name} {key}")
        return replies

    def wait_for_replicas(self, value: bytes) -> None:
        """Waits until each node has a voting replica of each partition, and reads `value` from each key."""
        def has_all(node: server.Server) -> bool:
            try:
                with resp.Connection(node.port, timeout=60) as connection:
                    connection.call("READONLY")
                    values = [connection.call("GET", key) for key in KEYS]
                    state = connection.call("CLUSTER", "INFO").decode()
            except (resp.ReplyError, OSError):
                return False
            settled = "cluster_unsettled_groups:0" in state and "cluster_lost_replicas:0" in state
            return settled and values == [value] * len(KEYS)
        wait_until(lambda: all(map(has_all, self.nodes)), 120, "all replicas return")

    def restart_all(self) -> None:
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            node.start()
        for node in self.nodes:
            node.wait_ready()

    def test_a_rolling_restart_keeps_all_and_a_full_restart_only_what_was_saved(self) -> None:
        self.start()
        self.call_for_each_key("SET", "old")
        for node in self.nodes:
            self.wait_for_replicas(b"old")
            node.stop()
            node.start().wait_ready()
        self.wait_for_replicas(b"old")

        self.call_for_each_key("DEL")
        self.restart_all()
        self.assertEqual(self.call_for_each_key("GET"), [None] * len(KEYS))

        self.call_for_each_key("SET", "saved")
        self.wait_for_replicas(b"saved")
        for node in self.nodes:
            wait_until(lambda node=node: node.answers("SAVE") == "OK", 120, "SAVE succeeds")
        self.restart_all()
        self.assertEqual(self.call_for_each_key("GET"), [b"saved"] * len(KEYS))

    def test_the_last_node_stops_although_no_majority_has_confirmed_its_writes(self) -> None:
        self.start("--save", "3600 1", "--election-timeout-ms", "3000")
        self.call_for_each_key("SET", "saved")
        self.wait_for_replicas(b"saved")
        last, *others = self.nodes
        for node in others:
            wait_until(lambda node=node: node.answers("SAVE") == "OK", 120, "SAVE succeeds")
        clients = [self.enterContext(resp.Connection(last.port)) for _ in KEYS]
        for node in others:
            node.kill()
        for client, key in zip(clients, KEYS):
            client.send("SET", key, "unconfirmed")
        wait_until(lambda: not last.cluster_is_ok(), 120, "the last node misses the others")
        with self.assertRaisesRegex(resp.ReplyError, "no majority has confirmed"):
            last.call("SAVE", timeout=120)
        self.assertEqual(resp.info(last.port)["rdb_last_bgsave_status"], "err")
        last.stop()

        self.restart_all()
        self.assertEqual(self.call_for_each_key("GET"), [b"saved"] * len(KEYS))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
