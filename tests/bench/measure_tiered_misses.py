"""Compares the misses of a cache with and without tiering, and of memcached with extstore, in equal containers.

A client reads the keys of a trace (see measure_eviction.py), and stores each one that was missing. Values have
50 bytes to 4 MB. Before that, each server gets five times its disk's size in other keys.

    tests/run measure tiered-misses TRACE [--limit-mb N] [--disk-mb N]
"""

import argparse
import array
import lzma
import random
import shutil
import tempfile
from collections.abc import Sequence

from loomtools import resp, server
from loomtools.bench.table import Table
from loomtools.bench.tiered_systems import MB, Memcached
from loomtools.container import container
from loomtools.deployment import Deployment

BATCH = 20
POOL = random.Random(1).randbytes(4 * MB)


def value(number: int) -> bytes:
    """Half of the values are below 2 kB, and one in a hundred is above 700 kB."""
    return POOL[:max(50, int(random.Random(number).lognormvariate(7.6, 2.5)))]


def read_from_redis(client: resp.Connection, numbers: Sequence[int]) -> list[int]:
    """Returns the keys that were missing, and have been stored. So does the next."""
    found = client.call_all([("GET", each) for each in numbers])
    missing = list(dict.fromkeys(each for each, reply in zip(numbers, found) if reply is None))
    client.call_all([("SET", each, value(each)) for each in missing])
    return missing


def read_from_memcached(client: resp.Connection, numbers: Sequence[int]) -> list[int]:
    client.socket.sendall(b"get %s\r\n" % b" ".join(b"%d" % each for each in numbers))
    missing = dict.fromkeys(numbers)
    while (line := client.file.readline()).startswith(b"VALUE"):
        _, key, _, size = line.split()
        client.file.read(int(size) + 2)
        missing.pop(int(key), None)
    client.socket.sendall(b"".join(b"set %d 0 0 %d\r\n%s\r\n" % (each, len(value(each)), value(each))
                                   for each in missing))
    for _ in missing:
        client.file.readline()  # A refusal shows as a later miss.
    return list(missing)


def count_misses(fleet: Deployment, trace: Sequence[int], options: argparse.Namespace) -> int:
    read = read_from_memcached if isinstance(fleet, Memcached) else read_from_redis
    with container(fleet.servers[0], options.limit_mb * MB), fleet, \
            resp.Connection(fleet.first_port, timeout=60) as client:
        other, written = max(trace) + 1, 0
        while written < 5 * options.disk_mb * MB:
            written += sum(len(value(each)) for each in read(client, range(other, other + BATCH)))
            other += BATCH
        return sum(len(read(client, trace[first:first + BATCH])) for first in range(0, len(trace), BATCH))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trace")
    parser.add_argument("--requests", type=int, help="only the first ones")
    parser.add_argument("--limit-mb", type=int, default=96)
    parser.add_argument("--disk-mb", type=int, default=300)
    parser.add_argument("--binary", default=server.loomcache_path())
    options = parser.parse_args()
    with lzma.open(options.trace) as file:
        trace = array.array("I", file.read())[:options.requests]
    disk = ["--tiering-max-disk", str(options.disk_mb * MB)]
    fleets = {f"tiering {mode}": Deployment(options.binary, ["--tiering", mode, *disk], profile="cache")
              for mode in ("no", "yes")}
    if program := shutil.which("memcached"):
        fleets["memcached"] = Memcached(program, options.limit_mb * MB, options.disk_mb * MB // 2, tempfile.mkdtemp())
        fleets["memcached"].servers[0].command += ["-I", "4m"]
    table = Table()
    table.line({"system": "unlimited", "misses": f"{len(set(trace)) / len(trace):.2%}"})
    for name, fleet in fleets.items():
        table.line({"system": name, "misses": f"{count_misses(fleet, trace, options) / len(trace):.2%}"})


if __name__ == "__main__":
    main()
