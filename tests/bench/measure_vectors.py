"""Measures the CPU time, recall and memory of a vector set, when it is new and after replacements.

    tests/run measure vectors --count 10000 build/release/loomcache path/to/redis-server

The servers get the same commands in alternating batches, so that a busy machine slows them alike.
"""

import argparse
import array
import collections
import concurrent.futures
import contextlib
import random
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import islice
from typing import Any

from loomtools import interop, resp
from loomtools.bench import measure
from loomtools.bench.table import Figure, Table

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


def run(nodes: list[interop.Node], commands: Iterable[Sequence[Any]]) -> tuple[Replies, list[float]]:
    """Returns each server's replies, and the CPU time of all its threads for one command in milliseconds."""
    before = [measure.cpu_seconds(node) for node in nodes]
    replies: Replies = collections.defaultdict(list)
    pending = iter(commands)
    while batch := [resp.encode(command) for command in islice(pending, PIPELINE)]:
        for node in nodes:
            with resp.Connection(node.port, timeout=600) as client:
                client.socket.sendall(b"".join(batch))
                replies[node] += [client.read() for _ in batch]
    return replies, [(measure.cpu_seconds(node) - start) * 1000 / len(replies[node])
                     for node, start in zip(nodes, before)]


def get_p99(node: interop.Node, searches: list[list[Any]]) -> float:
    """One client sends the searches back to back, and another a GET every millisecond."""
    def search() -> None:
        with resp.Connection(node.port, timeout=60) as searcher:
            for command in searches:
                searcher.call(*command)

    return get_p99_during(node, search)


def get_p99_during(node: interop.Node, search: Callable[[], object]) -> float:
    """In milliseconds."""
    seconds = []
    with concurrent.futures.ThreadPoolExecutor() as pool, resp.Connection(node.port) as client:
        searching = pool.submit(search)
        while not (seconds and searching.done()):
            start = time.perf_counter()
            client.call("GET", "absent")
            seconds.append(time.perf_counter() - start)
            time.sleep(0.001)
        searching.result()
    return sorted(seconds)[len(seconds) * 99 // 100] * 1000


def query_figures(nodes: list[interop.Node], queries: list[bytes], efforts: list[int]) -> dict[str, Sequence[Figure]]:
    searches: list[list[Any]] = [["VSIM", "k", "FP32", query] for query in queries]
    truths, cpu = run(nodes, [[*search, "TRUTH", "NOTHREAD"] for search in searches])
    figures: dict[str, Sequence[Figure]] = {"exact VSIM: CPU ms": cpu}
    for effort in efforts:
        replies, cpu = run(nodes, [[*search, "EF", effort, "NOTHREAD"] for search in searches] * 4)
        hits = [sum(len({*truth} & {*reply}) for truth, reply in zip(truths[node], replies[node])) for node in nodes]
        figures[f"VSIM EF {effort}: CPU ms"] = cpu
        figures[f"VSIM EF {effort}: recall, %"] = [count * 10 / QUERIES for count in hits]
    figures["p99 ms of GET during PING"] = [get_p99(node, [["PING"]] * 20_000) for node in nodes]
    figures["p99 ms of GET during VSIM"] = [get_p99(node, searches * 6) for node in nodes]
    return figures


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
        table = Table()
        for done in range(1 + options.rounds):
            _, cpu = run(nodes, (["VADD", "k", "FP32", next(vectors), i] for i in range(options.count)))
            figures: dict[str, Sequence[Figure]] = {"VADD: CPU ms": cpu}
            if done in (0, options.rounds):
                figures["used_memory of a vector"] = [(int(node.info()["used_memory"]) - used) // options.count
                                                      for node, (used, _) in zip(nodes, empty)]
                figures["resident bytes of a vector"] = [(node.rss_bytes() - resident) // options.count
                                                         for node, (_, resident) in zip(nodes, empty)]
                figures |= query_figures(nodes, queries, options.efforts)
            for what, cells in figures.items():
                table.line({"figure": what, "replacements": done, **dict(zip(options.programs, cells))})
            nodes = nodes[:1]


if __name__ == "__main__":
    main()
