"""Measures a backup of five nodes and its restore into three: time, peak memory, and a client's waits.

    tests/run tests/system/backup/measure.py SERVER_PROGRAM ADMIN_PROGRAM MEGABYTES

The data are values of 1,000 random bytes. The clusters run one after the other, and each keeps three copies.
"""

import os
import random
import subprocess
import sys
import tempfile
import time

import fixture
from loomtools import forwarding, own_network, resp
from loomtools.bench.table import Table
from loomtools.deployment import STEADY, Deployment

VALUE_BYTES = 1000
SETTINGS = ("--cluster-view", "forwarding", "--partitions", "16", "--appendfsync", "always", *STEADY)


def measure(table: Table, fleet: Deployment, writes: bool, *arguments: str) -> None:
    before = max(node.rss_bytes() for node in fleet.servers)
    for node in fleet.servers:
        node.reset_peak_rss()
    waits: list[float] = []
    tool_kib, started = 0, time.monotonic()
    with (resp.Connection(fleet.servers[1].port, timeout=fixture.WAIT_SECONDS) as client,
          subprocess.Popen(fixture.admin(fleet.servers[0], *arguments)) as tool):
        while tool.poll() is None:
            key, sent = f"probe:{random.randrange(100)}", time.monotonic()
            client.call(*(("SET", key, 1) if writes else ("GET", key)))
            waits.append(time.monotonic() - sent)
            with open(f"/proc/{tool.pid}/status") as status:
                tool_kib = next((int(line.split()[1]) for line in status if line.startswith("VmHWM")), tool_kib)
            time.sleep(0.002)
    if tool.returncode != 0:
        raise RuntimeError(f"{arguments[0]} failed")
    peak = max(node.peak_rss_bytes() for node in fleet.servers)
    table.line({"step": arguments[0], "s": time.monotonic() - started, "tool MB": tool_kib * 1024 / 1e6,
                "node MB before": before / 1e6, "node MB at its peak": peak / 1e6, "client": "SET" if writes else "GET",
                "p99 ms": sorted(waits)[len(waits) * 99 // 100] * 1000, "longest ms": max(waits) * 1000})


def main() -> None:
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    own_network.enter()
    table = Table()
    with tempfile.TemporaryDirectory() as folder:
        with fixture.running(5, *SETTINGS) as fleet:
            forwarding.wait_balanced(fleet.ports)
            fixture.fill(fleet.servers[0], int(sys.argv[3]) * 1_000_000 // VALUE_BYTES, os.urandom(VALUE_BYTES))
            measure(table, fleet, True, "backup", f"{folder}/backup.rdb")
        with fixture.running(3, *SETTINGS) as fleet:
            forwarding.wait_balanced(fleet.ports)
            measure(table, fleet, False, "restore", f"{folder}/backup.rdb")


if __name__ == "__main__":
    main()
