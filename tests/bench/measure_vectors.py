"""Measures the CPU time, recall and memory of a vector set, when it is new and after replacements.

    python3 tests/bench/measure_vectors.py --count 10000 build/release/loomcache path/to/redis-server

The servers get the same commands in alternating batches, so that a busy machine slows them alike.
"""

import argparse
import array
import collections
import concurrent.futures
import contextlib
import pathlib
import random
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any

from loomtools import interop, resp

DIMENSIONS = 768
FREEDOM = 48
CLUSTERS = 50
QUERIES = 500
PIPELINE = 100
SEED = 31

Replies = dict[interop.Node, list[Any]]


def make_vectors() -> Iterator[bytes]:
    """Like embeddings, they form clusters near a subspace, and have some noise in every dimension.

    A vector is one long integer with 32 bits for each component, which makes sums of vectors fast.
    """
    generator = random.Random(SEED)
    ones = sum(1 << 32 * i for i in range(DIMENSIONS))
    axes = [sum(round(generator.gauss(0, 100)) << 32 * i for i in range(DIMENSIONS)) for _ in range(FREEDOM)]
    centers = [[generator.gauss(0, 50) for _ in axes] for _ in range(CLUSTERS)]
    while True:
        noise = (generator.getrandbits(32 * DIMENSIONS) & ones * 0xffff) - ones * 0x8000
        point = sum(round(generator.gauss(mean, 100)) * axis for mean, axis in zip(generator.choice(centers), axes))
        signed = (point + noise + (ones << 31)) ^ ones << 31
        yield array.array("f", array.array("i", signed.to_bytes(4 * DIMENSIONS, "little"))).tobytes()


def run(nodes: list[interop.Node], commands: Iterable[Sequence[Any]]) -> tuple[Replies, list[str]]:
    """Returns each server's replies, and the CPU time of all its threads for one command."""
    before = [node.cpu_seconds() for node in nodes]
    replies: Replies = collections.defaultdict(list)
    pending = iter(commands)
    while batch := [resp.encode(command) for command in islice(pending, PIPELINE)]:
        for node in nodes:
            with resp.Connection(node.port, timeout=600) as client:
                client.socket.sendall(b"".join(batch))
                replies[node] += [client.read() for _ in batch]
    return replies, [f"{(node.cpu_seconds() - start) * 1e6 / len(replies[node]):.0f} us"
                     for node, start in zip(nodes, before)]


def show(label: str, cells: Iterable[object]) -> None:
    print(f"{label:<44}", *(f"{cell:>20}" for cell in cells), flush=True)


def get_p99(node: interop.Node, searches: list[list[Any]]) -> str:
    """One client sends the searches back to back, and another a GET every millisecond."""
    def search() -> None:
        with resp.Connection(node.port, timeout=60) as searcher:
            for command in searches:
                searcher.call(*command)

    return get_p99_during(node, search)


def get_p99_during(node: interop.Node, search: Callable[[], object]) -> str:
    seconds = []
    with concurrent.futures.ThreadPoolExecutor() as pool, resp.Connection(node.port) as client:
        searching = pool.submit(search)
        while not searching.done():
            start = time.perf_counter()
            client.call("GET", "absent")
            seconds.append(time.perf_counter() - start)
            time.sleep(0.001)
        searching.result()
    return f"{sorted(seconds)[len(seconds) * 99 // 100] * 1000:.2f} ms"


def report_queries(nodes: list[interop.Node], queries: list[bytes], efforts: list[int]) -> None:
    searches: list[list[Any]] = [["VSIM", "k", "FP32", query] for query in queries]
    truths, cpu = run(nodes, [[*search, "TRUTH", "NOTHREAD"] for search in searches])
    show("VSIM TRUTH NOTHREAD", cpu)
    for effort in efforts:
        replies, cpu = run(nodes, [[*search, "EF", effort, "NOTHREAD"] for search in searches] * 4)
        hits = [sum(len({*truth} & {*reply}) for truth, reply in zip(truths[node], replies[node])) for node in nodes]
        show(f"VSIM EF {effort} NOTHREAD: recall, CPU", (f"{n / QUERIES / 10:.1%}, {us}" for n, us in zip(hits, cpu)))
    show("p99 of GET during PING", (get_p99(node, [["PING"]] * 20_000) for node in nodes))
    show("p99 of GET during VSIM", (get_p99(node, searches * 6) for node in nodes))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=5, help="how often the first server's vectors are replaced")
    parser.add_argument("--efforts", type=int, nargs="+", default=[25, 50, 75, 100, 150, 200])
    parser.add_argument("programs", nargs="+")
    options = parser.parse_args()
    vectors = make_vectors()
    queries = list(islice(vectors, QUERIES))
    with contextlib.ExitStack() as stack:
        nodes = [stack.enter_context(interop.Nodes(program, 'save ""', "hz 10")).servers[0]
                 for program in options.programs]
        empty = [(int(node.info()["used_memory"]), node.rss_bytes()) for node in nodes]
        show(f"{options.count} vectors, seed {SEED}", (pathlib.Path(program).name for program in options.programs))
        for done in range(1 + options.rounds):
            _, cpu = run(nodes, (["VADD", "k", "FP32", next(vectors), i] for i in range(options.count)))
            show(f"VADD, replacement {done}" if done else "VADD", cpu)
            if done in (0, options.rounds):
                show("bytes for each vector: used_memory, RSS",
                     (f"{(int(node.info()['used_memory']) - used) // options.count}, "
                      f"{(node.rss_bytes() - rss) // options.count}" for node, (used, rss) in zip(nodes, empty)))
                report_queries(nodes, queries, options.efforts)
            nodes = nodes[:1]


if __name__ == "__main__":
    main()
