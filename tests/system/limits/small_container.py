"""Restarts a store in a container that is too small for its data, and mends it in each documented way."""

import argparse
import contextlib
import sys
from collections.abc import Sequence

import fixture
from fixture import MB
from loomtools import resp
from loomtools.container import limit_file_of
from loomtools.deployment import ELECTING
from loomtools.server import Server
from loomtools.wait import wait_until

SMALL_MB = 80  # The size of the small container, and of the list.
ELEMENTS_PER_MB = 64
CAUSE = "does not fit into memory"
# By remedy: the small key's value and the list's length afterwards.
OUTCOMES = {"del": (b"kept", 0), "flushall": (None, 0), "resize": (b"kept", SMALL_MB * ELEMENTS_PER_MB)}


def fill(nodes: Sequence[Server], seconds: int) -> None:
    nodes[0].call("SET", "{a}small", "kept")
    for _ in range(SMALL_MB):
        nodes[0].call("RPUSH", "{a}large", *[b"x" * (MB // ELEMENTS_PER_MB)] * ELEMENTS_PER_MB)
    for node in nodes:
        fixture.save(node, seconds)


def restart(nodes: Sequence[Server], limit_mb: int) -> None:
    for node in nodes:
        node.kill()
    for node in nodes:
        limit_file_of(node).write_text(str(limit_mb * MB))
        node.start()


def check_blocked(node: Server, seconds: int) -> None:
    def is_refused() -> bool:
        with contextlib.suppress(ConnectionError), resp.Connection(node.port, timeout=seconds) as client:
            client.send("GET", "{a}small")
            reply = str(client.read_or_error())
            return reply.startswith("LOADING") and CAUSE in reply
        return False

    wait_until(lambda: 'key="{a}large"' in node.log(), seconds, f"{node.name} logs the large key")
    wait_until(is_refused, seconds, f"{node.name} answers LOADING with the cause")
    if CAUSE not in node.info("persistence").get("loading_blocked_by", ""):
        raise RuntimeError(f"INFO of {node.name} does not name the cause")
    wait_until(lambda: "data-does-not-fit" in str(node.call("OVERVIEW", "STATUS")), seconds, "the finding")


def check_mended(node: Server, remedy: str, seconds: int) -> None:
    wait_until(lambda: node.answers("DBSIZE") is not None and "loading_blocked_by" not in node.info("persistence"),
               seconds, f"{node.name} has loaded")
    if (found := (node.call("GET", "{a}small"), node.call("LLEN", "{a}large"))) != OUTCOMES[remedy]:
        raise RuntimeError(f"{node.name} has {found} instead of {OUTCOMES[remedy]}")
    node.call("INCR", "{a}counter")


def try_remedy(options: argparse.Namespace, nodes: Sequence[Server], remedy: str) -> None:
    fill(nodes, options.timeout)
    restart(nodes, SMALL_MB)
    for node in nodes:
        check_blocked(node, options.timeout)
    if remedy == "resize":
        for node in nodes:
            limit_file_of(node).write_text(str(options.limit_mb * MB))
    else:
        command = ("DEL", "{a}large") if remedy == "del" else ("FLUSHALL",)
        # A new leader refuses DEL until it has read its log.
        wait_until(lambda: nodes[0].answers(*command) is not None, options.timeout, f"{command[0]} is accepted")
    for node in nodes:
        check_mended(node, remedy, options.timeout)
    # The checkpoint may still hold the deleted list.
    restart(nodes, options.limit_mb if remedy == "resize" else SMALL_MB)
    for node in nodes:
        check_mended(node, remedy, options.timeout)


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--remedies", nargs="+", choices=OUTCOMES, default=list(OUTCOMES))
    options = parser.parse_args()
    fixture.enter()
    findings = fixture.Findings()
    shape = {"view": "forwarding", "partitions": 2} if options.nodes == 3 else {}
    for remedy in options.remedies:
        try:
            with fixture.contained(options, *ELECTING, **shape) as fleet:
                if not all(limit_file_of(node).exists() for node in fleet.servers):
                    return fixture.SKIPPED  # Loading may exceed maxmemory-process, so the setting is no substitute.
                fixture.start(fleet)
                try_remedy(options, fleet.servers, remedy)
        except fixture.FAILURES as error:
            findings.add(remedy, error)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
