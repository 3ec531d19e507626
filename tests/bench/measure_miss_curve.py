"""Compares the estimates of CACHE.REPORT MISSES with the misses that are measured at other sizes.

It replays a trace once for each size, and stores each key that was missing. A trace is a file of 32-bit little-endian
key numbers, which may be compressed with xz. The exit status is 1 if an estimate is more than --points off.

    tests/run measure miss-curve TRACE [--keys 750 1500 3000 6000 12000] [--policies allkeys-lru allkeys-lhd]
                                       [--nodes 3]
"""

import argparse
import array
import lzma
import pathlib
import sys
import time

from loomtools import forwarding, resp, server
from loomtools.bench.table import Table
from loomtools.deployment import Deployment
from loomtools.resp import fields

BATCH = 16  # A key that misses twice in a batch is read again after it has been stored.
ITEM_BYTES = 1024  # A value with its key, as the allocator rounds it. The tables are small beside that.


def read_trace(path: pathlib.Path) -> list[int]:
    data = path.read_bytes()
    return array.array("I", lzma.decompress(data) if path.suffix == ".xz" else data).tolist()


def start(arguments: argparse.Namespace, policy: str, keys: int) -> Deployment:
    settings = ["--save", "", "--appendonly", "no", "--maxmemory-policy", policy, "--maxmemory", str(keys * ITEM_BYTES)]
    if arguments.nodes == forwarding.NODES:
        return Deployment.partitioned(arguments.binary, settings)
    return Deployment(arguments.binary, settings)


def replay(connection: resp.Connection, trace: list[int], seconds: float) -> float:
    """Returns the miss ratio."""
    value, misses, began = b"x" * (ITEM_BYTES - 64), 0, time.monotonic()
    for first in range(0, len(trace), BATCH):
        time.sleep(max(began + seconds * first / len(trace) - time.monotonic(), 0))
        batch = trace[first:first + BATCH]
        while batch:
            distinct = list(dict.fromkeys(batch))
            missing = [key for key, found in zip(distinct, connection.call_all([("GET", key) for key in distinct]))
                       if found is None]
            connection.call_all([("SET", key, value) for key in missing])
            misses += len(missing)
            for key in distinct:
                batch.remove(key)
    return misses / len(trace)


def measure(arguments: argparse.Namespace, trace: list[int], policy: str, keys: int) -> tuple[float, dict[int, float]]:
    """Returns the miss ratio with room for that many keys, and the estimates for other numbers."""
    with start(arguments, policy, keys) as fleet:
        with resp.Connection(fleet.servers[0].wait_ready().port, timeout=60) as connection:
            ratio = replay(connection, trace, arguments.seconds)
            curve = map(fields, fields(connection.call("CACHE.REPORT", "MISSES"))["curve"])
    return ratio, {round(keys * float(point["size"])): float(point["miss-ratio"]) for point in curve}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trace", type=pathlib.Path)
    parser.add_argument("--keys", type=int, nargs="+", default=[750, 1500, 3000, 6000, 12000])
    parser.add_argument("--policies", nargs="+", default=["allkeys-lru", "allkeys-lhd"])
    parser.add_argument("--nodes", type=int, choices=(1, forwarding.NODES), default=1)
    parser.add_argument("--seconds", type=float, default=0, help="the least time of a replay; LRU's clock has seconds")
    parser.add_argument("--points", type=float, default=2)
    parser.add_argument("--binary", default=server.loomcache_path())
    arguments = parser.parse_args()
    trace, worst, table = read_trace(arguments.trace), 0.0, Table()
    for policy in arguments.policies:
        runs = {keys: measure(arguments, trace, policy, keys) for keys in arguments.keys}
        rows = {"measured": {keys: ratio for keys, (ratio, _) in runs.items()}}
        for keys, (_, curve) in runs.items():
            rows[f"estimated at {keys:,} keys"] = curve
            worst = max(worst, *(100 * abs(curve[other] - runs[other][0]) for other in runs if other in curve))
        for name, ratios in rows.items():
            table.line({"misses in %": name, "policy": policy,
                        **{f"{keys:,}": f"{100 * ratios[keys]:.1f}" if keys in ratios else None for keys in runs}})
    print(f"\nlargest error: {worst:.1f} points")
    return 1 if worst > arguments.points else 0


if __name__ == "__main__":
    sys.exit(main())
