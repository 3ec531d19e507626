"""What the tests of cluster-standalone share. Each file takes the program, then unittest's arguments."""

import pathlib
import sys
import unittest
from collections.abc import Callable
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tools"))
from loomtools import own_network, replicated, resp, server  # noqa: E402


class ThreeNodes(unittest.TestCase):
    def start(self, *arguments: str) -> None:
        self.fleet = self.enterContext(replicated.LoomCache(sys.argv[1], arguments))
        self.leader = self.fleet.master()
        self.follower, self.other = self.fleet.replicas()

    def connect(self, node: server.Server) -> resp.Connection:
        return self.enterContext(resp.Connection(node.port))

    def sentinel(self, node: server.Server) -> resp.Connection:
        return self.enterContext(resp.Connection(node.port + replicated.NODES))

    def refused(self, error: str, client: resp.Connection | server.Server, *command: object) -> None:
        with self.assertRaisesRegex(resp.ReplyError, error):
            client.call(*command)

    def eventually(self, read: Callable[[], Any], expected: object) -> None:
        try:
            server.wait_until(lambda: read() == expected, 20, "")
        except TimeoutError:
            self.assertEqual(read(), expected)

    def wait_blocked(self, count: int) -> None:
        self.eventually(lambda: info(self.fleet.master())["blocked_clients"], str(count))


def info(node: server.Server) -> dict[str, str]:
    return resp.info(node.port)


def pipeline(client: resp.Connection, *commands: str) -> list[Any]:
    """Sends inline commands in one write."""
    client.socket.sendall("".join(f"{command}\r\n" for command in commands).encode())
    return [client.read() for _ in commands]


def main() -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
