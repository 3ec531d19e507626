"""Compares the eviction policies of LoomCache and redis-server by their misses.

A client reads the keys of a trace, and stores each key that was missing. A trace is a file of 32-bit little-endian key
numbers, compressed with xz. Without one, the keys follow a Zipf distribution. Each row also has the misses of an exact
LRU cache with the same number of keys.

With --tiering-max-disk, LoomCache runs once more at the same maxmemory, with `tiering yes`. That row also has the share
of reads that went to disk, and the estimates of CACHE.REPORT DISK. Only values above 448 bytes can leave memory.
Tiering makes the process larger, so --equal memory adds a row without the disk whose maxmemory is higher by as much.

    tests/run measure eviction [--trace FILE] [--cached N ...] [--equal keys|memory] [--policies allkeys-lru ...]
                                    [--tiering-max-disk SIZE --value-bytes N]
"""

import argparse
import array
import collections
import itertools
import lzma
import random
from collections.abc import Callable, Sequence

from loomtools import resp, server
from loomtools.bench.table import Figure, Table
from loomtools.deployment import Deployment

BATCH = 20
TRIES_MAX = 6


def zipf(options: argparse.Namespace) -> Sequence[int]:
    weights = list(itertools.accumulate(1 / rank**options.exponent for rank in range(1, options.keys + 1)))
    return random.Random(1).choices(range(options.keys), cum_weights=weights, k=options.requests)


def read_trace(path: str) -> Sequence[int]:
    with lzma.open(path) as file:
        return array.array("I", file.read())


def exact_lru_misses(trace: Sequence[int], keys: int) -> int:
    cache: collections.OrderedDict[int, None] = collections.OrderedDict()
    misses = 0
    for key in trace:
        misses += key not in cache
        cache[key] = None
        cache.move_to_end(key)
        if len(cache) > keys:
            cache.popitem(last=False)
    return misses


class Outcome:
    def __init__(self, misses: int, node: server.Server) -> None:
        self.misses = misses
        self.keys: int = node.call("DBSIZE")
        self.resident_bytes: int = node.rss_bytes()
        self.disk_hits = int(node.info("tiering").get("tiering_disk_hits", 0))
        curve = resp.fields(node.call("CACHE.REPORT", "DISK"))["curve"] if self.disk_hits else []
        # By multiples of the memory.
        self.disk_estimates = {float(point["size"]): float(point["disk-ratio"]) for point in map(resp.fields, curve)}


class System:
    def __init__(self, name: str, program: str, policy: str, value_bytes: int, port: int | None) -> None:
        self.port = port
        self.name = name
        self.program = program
        self.policy = policy
        self.value = random.Random(1).randbytes(value_bytes)  # The disk would compress a pattern.

    def replay(self, trace: Sequence[int], maxmemory: int, max_disk: str = "") -> Outcome:
        """Runs the trace on a new server."""
        settings = ["--save", "", "--appendonly", "no", "--maxmemory-policy", self.policy]
        settings += ["--tiering", "yes", "--tiering-max-disk", max_disk] if max_disk else []
        fleet = Deployment(self.program, [*settings, "--maxmemory", str(maxmemory)], port=self.port)
        with fleet, resp.Connection(fleet.first_port, timeout=60) as client:
            misses = sum(self.fill(client, trace[first:first + BATCH]) for first in range(0, len(trace), BATCH))
            return Outcome(misses, fleet.servers[0])

    def fill(self, client: resp.Connection, numbers: Sequence[int]) -> int:
        """Returns the misses. GETRANGE reads the value like GET, and transfers one byte."""
        keys = [b"key:%08d" % number for number in numbers]
        client.socket.sendall(b"".join(b"GETRANGE %s 0 0\r\n" % key for key in keys))
        missing = dict.fromkeys(key for key in keys if not client.read())
        client.socket.sendall(b"".join(resp.encode(("SET", key, self.value)) for key in missing))
        for _ in missing:
            client.read()
        return len(missing)

    def limit_for(self, cached: int, wanted: int, measure: Callable[[Outcome], int], bytes_per_unit: float) -> int:
        """Finds the maxmemory at which `measure` of a full cache is `wanted`."""
        limit = cached * (len(self.value) + 64) + (2 << 20)
        for _ in range(TRIES_MAX):
            outcome = self.replay(range(2 * limit // (len(self.value) + 32)), limit)
            error = wanted - measure(outcome)
            if abs(error) <= wanted // 200:
                break
            limit = max(limit + int(error * bytes_per_unit), limit // 2)
        return limit

    def limit_for_keys(self, cached: int) -> int:
        return self.limit_for(cached, cached, lambda outcome: outcome.keys, len(self.value) * 1.05 + 50)

    def limit_for_resident(self, cached: int, resident_bytes: int) -> int:
        return self.limit_for(cached, resident_bytes, lambda outcome: outcome.resident_bytes, 0.95)


def figures_of(trace: Sequence[int], outcome: Outcome) -> dict[str, Figure]:
    figures: dict[str, Figure] = {
        "keys": outcome.keys, "resident MB": outcome.resident_bytes / 1e6,
        "misses": f"{outcome.misses / len(trace):.2%}",
        "exact LRU": f"{exact_lru_misses(trace, outcome.keys) / len(trace):.2%}"}
    if outcome.disk_hits:
        figures["from disk"] = f"{outcome.disk_hits / len(trace):.2%}"
    if estimates := outcome.disk_estimates:
        figures["estimated"] = f"{estimates[1]:.2%} (half the memory {estimates[0.5]:.2%}, twice {estimates[2]:.2%})"
    return figures


def compare(table: Table, systems: list[System], trace: Sequence[int], cached: int, equal: str, max_disk: str) -> None:
    """With equal memory, the first system holds `cached` keys, and the others get its resident size."""
    def print_row(name: str, policy: str, outcome: Outcome) -> None:
        table.line({"cached": cached, "system": name, "policy": policy, **figures_of(trace, outcome)})

    resident_bytes = 0
    for system in systems:
        by_memory = equal == "memory" and resident_bytes != 0
        limit = system.limit_for_resident(cached, resident_bytes) if by_memory else system.limit_for_keys(cached)
        outcome = system.replay(trace, limit)
        resident_bytes = resident_bytes or outcome.resident_bytes
        print_row(system.name, system.policy, outcome)
        if max_disk and system.name == "loomcache":
            tiered = system.replay(trace, limit, max_disk)
            print_row("with disk", system.policy, tiered)
            if equal == "memory":
                extra_bytes = max(tiered.resident_bytes - outcome.resident_bytes, 0)
                print_row("no disk", system.policy, system.replay(trace, limit + extra_bytes))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--trace")
    parser.add_argument("--requests", type=int, default=600_000, help="without a trace")
    parser.add_argument("--keys", type=int, default=100_000, help="without a trace")
    parser.add_argument("--exponent", type=float, default=0.9, help="without a trace")
    parser.add_argument("--cached", type=int, nargs="+", default=[10_000], help="the keys that fit")
    parser.add_argument("--equal", choices=["keys", "memory"], default="keys")
    parser.add_argument("--value-bytes", type=int, default=100)
    parser.add_argument("--policies", nargs="+", default=["allkeys-lru", "allkeys-lfu", "allkeys-lhd"])
    parser.add_argument("--tiering-max-disk", default="", metavar="SIZE", help="such as 120mb; adds rows with tiering")
    parser.add_argument("--binary", default=server.loomcache_path())
    parser.add_argument("--redis", default="redis-server", help="its program; empty for none")
    parser.add_argument("--port", type=int, help="for the servers; by default a free one")
    options = parser.parse_args()
    trace = read_trace(options.trace) if options.trace else zipf(options)
    systems = [System(name, program, policy, options.value_bytes, options.port)
               for name, program in (("redis", options.redis), ("loomcache", options.binary)) if program
               for policy in options.policies if name != "redis" or not policy.endswith("-lhd")]
    table = Table()
    for cached in options.cached:
        compare(table, systems, trace, cached, options.equal, options.tiering_max_disk)


if __name__ == "__main__":
    main()
