"""The messages that 0.4.0 encodes in another way, in both directions. RELEASED_SERVER names that release."""

import socket
import sys
import unittest
from typing import Any

from fixture import AWAITING_LEADERS, pipeline
from loomtools import growing, resp, server
from loomtools.case import main
from released import RELEASED

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
PASSWORD = "secret"
KEYS = "a", "b", "c"  # One in each partition.
QUERIES = (
    "FT.SEARCH index chairs WITHSCORES NOCONTENT", "FT.SEARCH index @color:{red} WITHSCORES NOCONTENT",
    "FT.SEARCH index chair FILTER n 2 5 HIGHLIGHT SORTBY n", "FT.SEARCH index chairs LANGUAGE german NOCONTENT",
    "FT.SEARCH index chair SCORER TFIDF WITHSCORES NOCONTENT", "FT.TAGVALS index color")


class Messages(unittest.TestCase):
    def start(self, number: int, program: str) -> None:
        self.nodes.make(number, *self.nodes.cluster_settings(3), program=program).start()

    def connect(self, node: server.Server) -> resp.Connection:
        client = self.enterContext(resp.Connection(node.port, timeout=60))
        client.call("AUTH", PASSWORD)
        return client

    def check_transactions(self, node: server.Server) -> None:
        client, other = self.connect(node), self.connect(node)
        for keys in *((key,) for key in KEYS), KEYS:
            for is_changed in False, True:
                client.call("WATCH", *keys)
                if is_changed:
                    other.call("SET", keys[-1], "changed")
                result = pipeline(client, "MULTI", *(f"SET {key} 1" for key in keys), "EXEC")[-1]
                self.assertEqual(result, None if is_changed else ["OK"] * len(keys))
            self.assertEqual(other.call("WAIT", 2, 0), 2)

    def check_scripts(self, node: server.Server, name: str) -> None:
        client = self.connect(node)
        digest = client.call("SCRIPT", "LOAD", f"return '{name}'")
        for key in KEYS:
            self.assertEqual(client.call("EVALSHA", digest, 1, key), name.encode())
            with self.assertRaisesRegex(resp.ReplyError, "^UNCERTAIN of a script"):
                client.call("EVAL", "return redis.error_reply('UNCERTAIN of a script')", 1, key)
        for other in self.nodes.servers:
            self.assertEqual(self.connect(other).call("EVALSHA", digest, 0), name.encode())

    def check_stream(self, node: server.Server, name: str) -> None:
        """A Redis replica gets the keys of all partitions, and then their changes."""
        client = self.connect(node)
        with socket.create_connection((node.host, node.port), timeout=120) as link:
            link.sendall(f"AUTH {PASSWORD}\r\nSYNC\r\n".encode())
            received = b""
            for stage in "file", "stream":
                wanted = [f"doc:{number}" if stage == "file" else f"{name}-{number}" for number in range(9)]
                if stage == "stream":
                    pipeline(client, *(f"SET {key} 1" for key in wanted))
                while not all(key.encode() in received for key in wanted):
                    part = link.recv(1 << 16)
                    self.assertTrue(part, f"the {stage} has ended: {received[:100]!r}")
                    received += part

    def search(self, node: server.Server) -> list[Any]:
        return list(pipeline(self.connect(node), *QUERIES))

    def test_each_node_serves_each_partition_during_a_roll(self) -> None:
        settings = ["--wal-segment-size", "1mb", "--partitions", "3", "--cluster-view", "one-redis",
                    "--requirepass", PASSWORD, *AWAITING_LEADERS]
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], settings))
        for number in range(3):
            self.start(number, RELEASED)
        self.nodes.wait_at_rest(password=PASSWORD)
        pipeline(self.connect(self.nodes.servers[0]),
                 "FT.CREATE index PREFIX 1 doc: SCHEMA title TEXT n NUMERIC color TAG",
                 *(f"HSET doc:{n} title {('chair', 'chairs')[n % 2]} n {n} color {('red', 'blue')[n % 3 == 0]}"
                   for n in range(9)))
        found = self.search(self.nodes.servers[0])
        self.assertEqual([reply[0] for reply in found[:3]], [9, 6, 4])

        for number in range(3):
            self.start(number, sys.argv[1])
            self.nodes.wait_at_rest(password=PASSWORD)
            for node in self.nodes.servers:
                name = f"step{number}-{node.port}"
                self.check_transactions(node)
                self.check_scripts(node, name)
                self.check_stream(node, name)
                self.assertEqual(self.search(node), found)


if __name__ == "__main__":
    if not RELEASED:
        print("skipped: export RELEASED_SERVER=$(tests/run install released)")
        sys.exit(SKIPPED)
    main()
