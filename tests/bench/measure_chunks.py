"""Measures what a checkpoint writes after small changes to a hash of two million fields.

    tests/run measure chunks build/release/loomcache
"""

import pathlib
import random
import sys

from loomtools import resp, server
from loomtools.deployment import Deployment

RANDOM = random.Random(31)
FIELDS = 2_000_000
BATCH = 1000


def written_bytes(node: server.Server) -> int:
    lines = pathlib.Path(f"/proc/{node.process.pid}/io").read_text().splitlines()
    return int(dict(line.split(": ") for line in lines)["wchar"])


def set_fields(client: resp.Connection, numbers: list[int]) -> None:
    client.call("HSET", "k", *(word for number in numbers for word in (f"field:{number}", RANDOM.randbytes(8).hex())))


def save(node: server.Server, client: resp.Connection, label: str) -> None:
    written, seconds = written_bytes(node), node.cpu_seconds()
    client.call("SAVE")
    print(f"| {label} | {(written_bytes(node) - written) / 1e6:.2f} MB | {node.cpu_seconds() - seconds:.2f} s |")


def main() -> None:
    with Deployment(sys.argv[1], ["--save", "", "--rdb-save", "no"]) as fleet:
        [node] = fleet.servers
        with resp.Connection(node.port, timeout=120) as client:
            for first in range(0, FIELDS, BATCH):
                set_fields(client, list(range(first, first + BATCH)))
            print("| checkpoint after | written | CPU |\n| --- | --- | --- |")
            save(node, client, "filling the hash")
            for count in 1, 1, 1, 10, 100, 1000:
                set_fields(client, RANDOM.sample(range(FIELDS), count))
                save(node, client, f"`HSET` of {count:,}")


if __name__ == "__main__":
    main()
