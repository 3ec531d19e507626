"""Servers with a console. Each test file takes the program, then unittest's arguments."""

import sys

from loomtools.deployment import Deployment

WAIT_SECONDS = 120


def with_console(count: int, *arguments: str) -> Deployment:
    """One server, or a cluster with a zone for each node."""
    fleet = Deployment(sys.argv[1], ["--http-bind", "127.0.0.1", "--appendfsync", "no", *arguments], nodes=count,
                       view="redis-cluster" if count > 1 else "single", serves=["http"], until="healed")
    for node, zone in zip(fleet.servers, "abc" if count > 1 else ""):
        node.command += ["--node-zone", f"west-{zone}"]
    return fleet
