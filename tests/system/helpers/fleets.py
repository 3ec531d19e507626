"""The servers that the tests of leases and tags share. Each file takes the program, then unittest's arguments."""

import pathlib
import sys
from collections.abc import Callable

from loomtools import deployment, resp
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
WAIT_S = 120
SETTINGS = ("--http-data", "yes", "--http-tags", "yes", "--threads", "1", "--save", "")
ELECTING = (*deployment.ELECTING, "--cluster-election-wait", "60000")


def single() -> Deployment:
    return Deployment(sys.argv[1], SETTINGS, serves=["http"])


def cluster(timeouts: tuple[str, ...]) -> Deployment:
    """In the default view, which answers MOVED."""
    return Deployment(sys.argv[1], [*SETTINGS, *timeouts], view="redis-cluster", partitions=4, serves=["http"])


def blocked(fleet: Deployment) -> int:
    return sum(int(resp.info(node.port)["blocked_clients"]) for node in fleet.servers if node.is_running())


def eventually(condition: Callable[[], object], what: str) -> None:
    wait_until(condition, WAIT_S, what)
