"""The servers that the tests of leases and tags share. Each file takes the program, then unittest's arguments."""

import pathlib
import sys
import tempfile
import unittest
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[3]
sys.path.append(str(ROOT / "tests" / "harness"))
from loomtools import forwarding, own_network, resp, server  # noqa: E402
from loomtools.ports import free_ports  # noqa: E402

WAIT_S = 120
NODES = forwarding.NODES
SETTINGS = ("--http-data", "yes", "--http-tags", "yes", "--threads", "1", "--save", "")
# An overloaded machine stalls a node for longer than the default timeouts. Only tests of failovers want an election.
STEADY = ("--election-timeout-ms", "20000", "--phi-acceptable-pause-ms", "20000", "--cluster-election-wait", "60000")
ELECTING = ("--election-timeout-ms", "2000", "--phi-acceptable-pause-ms", "1500", "--cluster-election-wait", "60000")


def single() -> server.Fleet:
    """As in the cluster, the HTTP port is NODES above the port."""
    port, directory = free_ports(NODES + 1), tempfile.mkdtemp(prefix="loomcache-helpers-")
    node = server.Server("loomcache", sys.argv[1], port, directory, [*SETTINGS, "--http-port", str(port + NODES)])
    return server.Fleet([node.start().wait_ready()], directory)


def cluster(timeouts: tuple[str, ...]) -> forwarding.Cluster:
    """In the default view, which answers MOVED."""
    return forwarding.Cluster(sys.argv[1], [*SETTINGS, *timeouts, "--partitions", "4"], forwards=False)


def blocked(fleet: server.Fleet) -> int:
    return sum(int(resp.info(node.port)["blocked_clients"]) for node in fleet.servers if node.is_running())


def eventually(condition: Callable[[], object], what: str) -> None:
    server.wait_until(condition, WAIT_S, what)


def main() -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
