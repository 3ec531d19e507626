"""What the tests of backups share. Each file takes the server, loomcache-admin, then unittest's arguments."""

import contextlib
import json
import pathlib
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator, Sequence
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
from loomtools import forwarding, own_network, reference, resp, server  # noqa: E402
from loomtools.ports import free_ports  # noqa: E402

__all__ = ["forwarding", "free_ports", "own_network", "reference", "resp", "server"]

WAIT_SECONDS = 240
ELECTING = ("--election-timeout-ms", "2000", "--phi-acceptable-pause-ms", "1500", "--cluster-election-wait", "20000")


@contextlib.contextmanager
def running(nodes: int, *arguments: str) -> Iterator[server.Fleet]:
    """A single server, or a cluster that is ready."""
    directory = tempfile.mkdtemp(prefix="loomcache-backup-")
    first = free_ports(nodes)
    ports = range(first, first + nodes)
    settings = ["--bind", "127.0.0.1", "--save", "", "--appendfsync", "no", *arguments]
    if nodes > 1:
        settings += ["--cluster-enabled", "yes", "--seeds", ",".join(f"127.0.0.1:{port + 10000}" for port in ports)]
    servers = [server.Server(f"node {port}", sys.argv[1], port, f"{directory}/{port}", settings) for port in ports]
    with server.Fleet(servers, directory) as fleet:
        for each in servers:
            each.start()
        for each in servers:
            each.wait_ready(WAIT_SECONDS)
        if nodes > 1:
            fleet.wait_healed(WAIT_SECONDS)
        yield fleet


def admin(node: server.Server, *arguments: object) -> list[str]:
    return [sys.argv[2], "--address", f"127.0.0.1:{node.port}", "--timeout", "60", *map(str, arguments)]


def pipeline(client: resp.Connection, commands: Sequence[Sequence[object]]) -> list[Any]:
    client.socket.sendall(b"".join(map(resp.encode, commands)))
    return [client.read() for _ in commands]


def fill(node: server.Server, count: int, value: bytes = b"value") -> None:
    with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
        for first in range(0, count, 500):
            pipeline(client, [("SET", f"key:{number}", value) for number in range(first, min(first + 500, count))])


class Backups(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "backup.rdb"

    def single(self, *arguments: str) -> server.Server:
        node: server.Server = self.enterContext(running(1, *arguments)).servers[0]
        return node

    def run_admin(self, node: server.Server, *arguments: object,
                  given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(admin(node, *arguments), input=given, capture_output=True, timeout=WAIT_SECONDS,
                              check=False)

    def succeeds(self, node: server.Server, *arguments: object, given: bytes = b"") -> Any:
        ended = self.run_admin(node, "--json", *arguments, given=given)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        return json.loads(ended.stdout)

    def fails(self, message: str, node: server.Server, *arguments: object) -> None:
        ended = self.run_admin(node, *arguments)
        self.assertIn(ended.returncode, (1, 2), ended.stderr)
        self.assertRegex(ended.stderr.decode(), message)


def main() -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
