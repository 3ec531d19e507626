"""Measures a search index: memory, CPU time of writes and queries, recall, and the delay of other clients.

    python3 tests/bench/measure_search.py --count 10000 build/release/loomcache
    python3 tests/bench/measure_search.py --count 1000000 --no-vectors build/release/loomcache
"""

import argparse
import random
import subprocess
import time
from itertools import islice
from typing import Any

from loomtools import interop
from measure_vectors import DIMENSIONS, QUERIES, SEED, get_p99, get_p99_during, make_vectors, run, show


def await_index(node: interop.Node) -> None:
    """The server is idle once every vector is in the graph."""
    while True:
        before = node.cpu_seconds()
        time.sleep(1)
        if node.cpu_seconds() - before < 0.03:
            return


def knn(query: bytes, prefilter: str, options: str) -> list[Any]:
    return ["FT.SEARCH", "i", f"({prefilter})=>[KNN 10 @v $v {options}]", "NOCONTENT", "PARAMS", 2, "v", query]


def report_vector_queries(node: interop.Node, queries: list[bytes]) -> None:
    for prefilter in "*", "@t:{t7}":
        exact = [knn(query, prefilter, "HYBRID_POLICY ADHOC_BF") for query in queries]
        truths, cpu = run([node], exact)
        show(f"KNN of {prefilter}, exact: CPU, p99 of GET", [*cpu, get_p99(node, exact)])
        for effort in 50, 100:
            searches = [knn(query, prefilter, f"EF_RUNTIME {effort}") for query in queries]
            replies, cpu = run([node], searches * 5)
            hits = sum(len({*truth[1:]} & {*reply[1:]}) for truth, reply in zip(truths[node], replies[node]))
            show(f"  EF_RUNTIME {effort}: CPU, p99 of GET, recall",
                 [*cpu, get_p99(node, searches * 10), f"{hits / len(queries) / 10:.1%}"])


def report_queries(node: interop.Node, repeats: int) -> None:
    for text in "@t:{t7}", "@n:[100 199]", "w500", "w5*", "*":
        show(f"{text}: CPU", run([node], [["FT.SEARCH", "i", text, "NOCONTENT"]] * repeats)[1])
    for text, fewer in ("%w5000%", 1), ("%%w5000%%", 4), ("%%%w5000%%%", 100):
        searches = [["FT.SEARCH", "i", text, "NOCONTENT"]] * max(repeats // fewer, 1)
        resident, start = int(node.info()["used_memory_rss"]), time.perf_counter()
        replies, cpu = run([node], searches)
        milliseconds = (time.perf_counter() - start) * 1000 / len(searches)
        show(f"{text}: matches, time, CPU", [replies[node][0][0], f"{milliseconds:.1f} ms", *cpu])
        show("  p99 of GET, growth of resident bytes",
             [get_p99(node, searches), int(node.info()["used_memory_rss"]) - resident])


def report_cursor(node: interop.Node, count: int) -> None:
    opening = "FT.AGGREGATE i * LOAD 2 @t @n WITHCURSOR COUNT 1000".split()
    used, start, cpu = int(node.info()["used_memory"]), time.perf_counter(), node.cpu_seconds()
    cursor = node.call(*opening)[1]
    show("Opening a cursor: time, bytes",
         [f"{time.perf_counter() - start:.2f} s", int(node.info()["used_memory"]) - used])
    # Another process reads, because parsing the rows here would delay the GETs.
    reading = ["redis-cli", "-p", str(node.port), "-r", str(max((count - 1) // 1000, 1)), "FT.CURSOR", "READ", "i"]
    p99 = get_p99_during(node, lambda: subprocess.check_call([*reading, str(cursor)], stdout=subprocess.DEVNULL))
    show("  to its end: time, CPU, p99 of GET",
         [f"{time.perf_counter() - start:.2f} s", f"{node.cpu_seconds() - cpu:.2f} s", p99])
    show("  p99 of GET while one opens", [get_p99(node, [opening])])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=10_000)
    parser.add_argument("--vectors", action=argparse.BooleanOptionalAction, default=True)
    parser.add_argument("program")
    options = parser.parse_args()
    vectors = make_vectors()
    queries = list(islice(vectors, QUERIES // 5))
    generator = random.Random(SEED)
    with interop.Nodes(options.program, 'save ""') as fleet:
        [node] = fleet.servers
        run([node], (["HSET", i, *(["v", next(vectors)] if options.vectors else []), "t", f"t{i % 100}", "n", i, "x",
                      " ".join(f"w{generator.randrange(10_000)}" for _ in range(20))] for i in range(options.count)))
        used, cpu = int(node.info()["used_memory"]), node.cpu_seconds()
        vector = f"v VECTOR HNSW 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE" if options.vectors else ""
        node.call(*f"FT.CREATE i SCHEMA t TAG n NUMERIC x TEXT {vector}".split())
        await_index(node)
        show(f"Indexing one of {options.count} keys: CPU, bytes",
             [f"{(node.cpu_seconds() - cpu) * 1e6 / options.count:.0f} us",
              (int(node.info()["used_memory"]) - used) // options.count])
        if options.vectors:
            report_vector_queries(node, queries)
        report_queries(node, repeats=200 if options.count <= 100_000 else 8)
        report_cursor(node, options.count)


if __name__ == "__main__":
    main()
