"""Measures the CPU time, recall and memory of a vector set, when it is new and after replacements.

    python3 tests/families/measure_vectors.py --count 10000 build/release/loomcache path/to/redis-server

Like embeddings, the vectors form clusters and have far fewer degrees of freedom than dimensions.
"""

import argparse
import array
import pathlib
import random
import sys
import tempfile
from collections.abc import Iterable, Sequence
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "interop"))
import fixture  # noqa: E402
from loomtools import resp, server  # noqa: E402
from loomtools.ports import free_ports  # noqa: E402

DIMENSIONS = 768
FREEDOM = 48
QUERIES = 200


def make_vectors(count: int) -> list[bytes]:
    generator = random.Random(31)
    centers = [[generator.gauss(0, 0.5) for _ in range(FREEDOM)] for _ in range(50)]
    return [array.array("f", [generator.gauss(mean, 1) for mean in generator.choice(centers)]).tobytes()
            * (DIMENSIONS // FREEDOM) for _ in range(count)]


def run(node: fixture.Node, commands: Iterable[Sequence[Any]]) -> tuple[list[Any], float]:
    """Returns the replies, and the microseconds of the server's CPU time for each."""
    before = node.cpu_seconds()
    with resp.Connection(node.port) as client:
        replies = [client.call(*command) for command in commands]
    return replies, (node.cpu_seconds() - before) * 1e6 / len(replies)


def report(node: fixture.Node, queries: list[bytes]) -> None:
    searches = [["VSIM", "k", "FP32", query, "NOTHREAD"] for query in queries]
    truths, _ = run(node, [[*search, "TRUTH"] for search in searches])
    for effort in 20, 40, 100:
        replies, cpu_us = run(node, [[*search, "EF", effort] for search in searches] * 10)
        recall = sum(len(set(truth) & set(reply)) for truth, reply in zip(truths, replies)) / QUERIES / 10
        print(f"  VSIM EF {effort}: recall {recall:.1%}, {cpu_us:.0f} us")
    count = node.call("VCARD", "k")
    print(f"  bytes for each vector: {node.call('MEMORY', 'USAGE', 'k') / count:.0f} by MEMORY USAGE")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--count", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=5, help="how often every vector is replaced")
    parser.add_argument("programs", nargs="+")
    options = parser.parse_args()
    vectors = make_vectors(QUERIES + options.count * (1 + options.rounds))
    for program in options.programs:
        with server.Fleet([], tempfile.mkdtemp(prefix="loomcache-vectors-")) as fleet:
            node = fixture.Node(str(pathlib.Path(program).absolute()), free_ports(1), fleet.directory, 'save ""')
            fleet.servers.append(node)
            node.start().wait_ready()
            empty = int(node.info()["used_memory"])
            for done in range(1 + options.rounds):
                first = QUERIES + done * options.count
                _, cpu_us = run(node, (["VADD", "k", "FP32", vectors[first + i], i] for i in range(options.count)))
                if done in (0, options.rounds):
                    used = (int(node.info()["used_memory"]) - empty) / options.count
                    print(f"{program}, replaced {done} times: VADD {cpu_us:.0f} us, {used:.0f} bytes by used_memory")
                    report(node, vectors[:QUERIES])


if __name__ == "__main__":
    main()
