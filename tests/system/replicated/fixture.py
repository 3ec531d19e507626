"""What the tests of the view as one Redis share. Each file takes the program, then unittest's arguments."""

import pathlib
import sys
import unittest
from collections.abc import Callable
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
from loomtools import forwarding, own_network, replicated, resp, server  # noqa: E402

WAIT_SECONDS = 60
STEADY = forwarding.STEADY  # Tests that need an election add ELECTING.
ELECTING = ("--election-timeout-ms", "2000", "--phi-acceptable-pause-ms", "1500")
AWAITING_LEADERS = ("--cluster-election-wait", "30000")  # Commands outlast an election on a slow disk.


class ThreeNodes(unittest.TestCase):
    def start(self, *arguments: str) -> None:
        self.fleet = self.enterContext(replicated.LoomCache(sys.argv[1], [*STEADY, *arguments]))
        self.leader = self.fleet.master()
        self.follower, self.other = self.fleet.replicas()

    def connect(self, node: server.Server) -> resp.Connection:
        return self.enterContext(resp.Connection(node.port, timeout=WAIT_SECONDS))

    def sentinel(self, node: server.Server) -> resp.Connection:
        return self.enterContext(resp.Connection(node.port + replicated.NODES, timeout=WAIT_SECONDS))

    def refused(self, error: str, client: resp.Connection | server.Server, *command: object) -> None:
        with self.assertRaisesRegex(resp.ReplyError, error):
            client.call(*command)

    def eventually(self, read: Callable[[], Any], expected: object) -> None:
        try:
            server.wait_until(lambda: read() == expected, WAIT_SECONDS, "")
        except TimeoutError:
            self.assertEqual(read(), expected)

    def save(self, node: server.Server) -> None:
        """Repeats SAVE, which a follower refuses while it receives a snapshot."""
        client = self.connect(node)

        def reply() -> Any:
            client.send("SAVE")
            return client.read_or_error()
        self.eventually(reply, "OK")

    def wait_blocked(self, count: int) -> None:
        self.eventually(lambda: sum(int(info(node)["blocked_clients"]) for node in self.fleet.servers), count)


def info(node: server.Server) -> dict[str, str]:
    return resp.info(node.port)


def own_hits(node: server.Server) -> int:
    """The hits of the reads that the node has served itself."""
    shown = info(node)
    return int(shown["keyspace_hits"]) - int(shown["keyspace_forwarded_hits"])


def pipeline(client: resp.Connection, *commands: str) -> list[Any]:
    """Sends inline commands in one write."""
    client.socket.sendall("".join(f"{command}\r\n" for command in commands).encode())
    return [client.read() for _ in commands]


def main() -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
