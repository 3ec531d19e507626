"""Kills the master again and again while libraries with their default options write through Sentinel.

  tests/run measure sentinel-clients [LIBRARY...]      ioredis and node-redis need npm, and redis-rb ruby-redis
  tests/run measure sentinel-clients --partitions 16   the master then leads only some of the keys
  tests/run measure sentinel-clients --system redis    real Sentinel with its defaults: a minute for each failover

Prints the pauses between acknowledged writes. Exits with 1 if such a write is missing in the end.
"""

import argparse
import contextlib
import itertools
import pathlib
import statistics
import sys
import time

from loomtools import applications, own_network, real_redis, server
from loomtools.bench.table import Table
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

FILES = {"ioredis": "sentinel_client.mjs", "node-redis": "sentinel_client.mjs", "redis-py": "sentinel_client.py",
         "redis-rb": "sentinel_client.rb"}
KEYS = 64  # Each library spreads its writes over this many sets, to reach all partitions.


def write_times(report: pathlib.Path) -> list[float]:
    """When the writes 0, 1, 2 ... were acknowledged."""
    return [float(line.split()[1]) for line in report.read_text().split("\n")[:-1]]


def await_writes(reports: list[pathlib.Path]) -> None:
    since = time.time()
    for report in reports:
        wait_until(lambda: min(write_times(report)[-20:], default=0) > since, 600, f"{report.name} writes")


def fail_over(fleet: Deployment, libraries: list[str], count: int) -> list[pathlib.Path]:
    reports = [pathlib.Path(fleet.directory, library) for library in libraries]
    with contextlib.ExitStack() as stack:
        for report in reports:
            stack.enter_context(applications.running(
                FILES[report.name], report.name, *fleet.ports_of("sentinel"), env={"KEYS": str(KEYS)},
                stdout=stack.enter_context(report.open("w"))))
        for _ in range(count):
            await_writes(reports)
            master = fleet.master()
            master.kill()
            await_writes(reports)
            master.start()
            fleet.wait_for("complete")
    return reports


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("libraries", nargs="*", default=list(FILES), help=", ".join(FILES))
    parser.add_argument("--system", choices=("loomcache", "redis"), default="loomcache")
    parser.add_argument("--failovers", type=int, default=10)
    parser.add_argument("--partitions", type=int, default=1)
    parser.add_argument("--settings", type=str.split, default=[], help="of the nodes, as in --settings='--threads 2'")
    parser.add_argument("--preset", default="release")
    options = parser.parse_args()
    if unknown := set(options.libraries) - set(FILES):
        parser.error(f"unknown: {', '.join(unknown)}")
    if options.system == "redis" and (options.partitions != 1 or options.settings):
        parser.error("--partitions and --settings are for LoomCache")
    applications.install_for(FILES[library] for library in options.libraries)
    own_network.enter()

    failed, table = False, Table()
    program = server.loomcache_path(options.preset)
    with (real_redis.WithSentinel() if options.system == "redis"
          else Deployment.with_sentinel(program, options.settings, options.partitions)) as fleet:
        for report in fail_over(fleet, options.libraries, options.failovers):
            times = write_times(report)
            pauses = sorted(after - before for before, after in itertools.pairwise(times))[-options.failovers:]
            stored = fleet.master().call("SUNION", *(f"{report.name}:{index}" for index in range(KEYS)))
            lost = set(range(len(times))) - set(map(int, stored))
            table.line({"client": report.name, "longest pause, s": pauses[-1], "median, s": statistics.median(pauses),
                        "acknowledged writes": f"{len(times):,}", "lost": str(len(lost))})
            failed |= bool(lost)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
