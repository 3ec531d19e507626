"""Servers with a console. Each test file takes the program, then unittest's arguments."""

import pathlib
import sys
import tempfile
import unittest

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
from loomtools import own_network, ports, resp, server  # noqa: E402

__all__ = ["resp", "server"]
WAIT_SECONDS = 120


class Servers(server.Fleet):
    """One server, or a cluster with a zone for each node. They start when the fleet is entered."""

    def __init__(self, count: int, *arguments: str) -> None:
        super().__init__([], tempfile.mkdtemp(prefix="loomcache-console-"))
        base = ports.free_ports(2 * count)
        self.http_ports = [base + count + i for i in range(count)]
        seeds = ",".join(f"127.0.0.1:{base + i + 10000}" for i in range(count))
        for i, http_port in enumerate(self.http_ports):
            settings = ["--http-port", str(http_port), "--http-bind", "127.0.0.1", "--appendfsync", "no", *arguments]
            if count > 1:
                settings += ["--cluster-enabled", "yes", "--seeds", seeds, "--bootstrap-expect", str(count),
                             "--node-zone", f"west-{'abc'[i]}"]
            self.servers.append(server.Server(f"node {i}", sys.argv[1], base + i, f"{self.directory}/{i}", settings))

    def __enter__(self) -> "Servers":
        with self.starting():
            for each in self.servers:
                each.start()
            for each in self.servers:
                each.wait_ready(WAIT_SECONDS)
            if len(self.servers) > 1:
                self.wait_healed(WAIT_SECONDS)
        return self


def main() -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
