"""Measures a search index: memory, CPU time of writes and queries, recall, and the delay of other clients.

    tests/run measure search --count 10000 build/release/loomcache
    tests/run measure search --count 1000000 --no-vectors build/release/loomcache
"""

import argparse
import random
import subprocess
import time
from collections.abc import Callable
from itertools import islice
from typing import Any

from loomtools import interop, resp
from loomtools.bench import measure
from loomtools.bench.table import Figure, Table
from measure_vectors import DIMENSIONS, QUERIES, SEED, get_p99, get_p99_during, make_vectors, run

QUERY_SECONDS = 1.0  # A query is repeated for at least this long.
TEXTS = ("@t:{t7}", "@n:[100 199]", "w500", "w5*", "*", "%w5000%", "%%w5000%%", "%%%w5000%%%")
WORDS = [f"w{number}" for number in range(10_000)]


def await_index(node: interop.Node) -> None:
    """The server is idle once every vector is in the graph."""
    while True:
        before = node.cpu_seconds()
        time.sleep(1)
        if node.cpu_seconds() - before < 0.03:
            return


def knn(query: bytes, prefilter: str, options: str) -> list[Any]:
    return ["FT.SEARCH", "i", f"({prefilter})=>[KNN 10 @v $v {options}]", "NOCONTENT", "PARAMS", 2, "v", query]


def report_vector_queries(table: Table, node: interop.Node, queries: list[bytes]) -> None:
    for prefilter in "*", "@t:{t7}":
        exact = [knn(query, prefilter, "HYBRID_POLICY ADHOC_BF") for query in queries]
        truths, [cpu] = run([node], exact)
        table.line({"KNN 10 of": prefilter, "effort": "exact", "CPU ms": cpu, "recall, %": 100,
                    "p99 ms of GET": get_p99(node, exact)})
        for effort in 50, 100:
            searches = [knn(query, prefilter, f"EF_RUNTIME {effort}") for query in queries]
            replies, [cpu] = run([node], searches * 5)
            hits = sum(len({*truth[1:]} & {*reply[1:]}) for truth, reply in zip(truths[node], replies[node]))
            table.line({"KNN 10 of": prefilter, "effort": f"EF_RUNTIME {effort}", "CPU ms": cpu,
                        "recall, %": hits * 10 / len(queries), "p99 ms of GET": get_p99(node, searches * 10)})


def cost_of(node: interop.Node, work: Callable[[], object], seconds: float = 0) -> dict[str, Figure]:
    """Repeats the work for that time, while another client sends GETs. Time and CPU are those of one repetition.

    The allocator may reuse free pages, so the added memory is at least what `used_memory` has gained in the end.
    """
    durations: list[float] = []

    def repeat() -> None:
        end = time.monotonic() + seconds
        while not durations or time.monotonic() < end:
            start = time.perf_counter()
            work()
            durations.append(time.perf_counter() - start)

    node.reset_peak_rss()
    resident, used, cpu = node.rss_bytes(), int(node.info()["used_memory"]), measure.cpu_seconds(node)
    p99 = get_p99_during(node, repeat)
    cpu = measure.cpu_seconds(node) - cpu
    added = max(node.peak_rss_bytes() - resident, int(node.info()["used_memory"]) - used, 0)
    return {"ms": sum(durations) * 1000 / len(durations), "CPU ms": cpu * 1000 / len(durations),
            "added MB": added / 1e6, "p99 ms of GET": p99}


def report_queries(table: Table, node: interop.Node) -> None:
    with resp.Connection(node.port, timeout=600) as client:
        for text in TEXTS:
            # On a slow processor, the widest fuzzy word takes longer than the default timeout for a million keys.
            search = ["FT.SEARCH", "i", text, "NOCONTENT", "TIMEOUT", 0]
            matches = set()
            cost = cost_of(node, lambda: matches.add(client.call(*search)[0]), QUERY_SECONDS)
            table.line({"query": text, "matches": f"{max(matches):,}", **cost})


def report_cursor(table: Table, node: interop.Node, count: int) -> None:
    opening = "FT.AGGREGATE i * LOAD 2 @t @n WITHCURSOR COUNT 1000".split()
    cursors = []
    cost = cost_of(node, lambda: cursors.append(node.call(*opening)[1]))
    table.line({"query": "a cursor's first page", "matches": f"{count:,}", **cost})
    # Another process reads, because parsing the rows here would delay the GETs.
    reading = ["redis-cli", "-e", "-p", str(node.port), "-r", str(max((count - 1) // 1000, 1)),
               "FT.CURSOR", "READ", "i", str(cursors[0])]
    cost = cost_of(node, lambda: subprocess.check_call(reading, stdout=subprocess.DEVNULL))
    table.line({"query": "its other pages", "matches": f"{count:,}", **cost})


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=10_000)
    parser.add_argument("--vectors", action=argparse.BooleanOptionalAction, default=True)
    parser.add_argument("program")
    options = parser.parse_args()
    if options.count <= 1000:
        parser.error("--count must be above 1000, which is one page of the cursor")
    table, vectors = Table(), make_vectors()
    queries = list(islice(vectors, QUERIES // 5))
    generator = random.Random(SEED)
    with interop.Nodes(options.program, 'save ""') as fleet:
        [node] = fleet.servers
        run([node], (["HSET", i, *(["v", next(vectors)] if options.vectors else []), "t", f"t{i % 100}", "n", i, "x",
                      " ".join(generator.choices(WORDS, k=20))] for i in range(options.count)))
        used, cpu = int(node.info()["used_memory"]), node.cpu_seconds()
        vector = f"v VECTOR HNSW 6 TYPE FLOAT32 DIM {DIMENSIONS} DISTANCE_METRIC COSINE" if options.vectors else ""
        node.call(*f"FT.CREATE i SCHEMA t TAG n NUMERIC x TEXT {vector}".split())
        await_index(node)
        table.line({"documents": f"{options.count:,}",
                    "CPU us to index one": (node.cpu_seconds() - cpu) * 1e6 / options.count,
                    "its bytes in the index": (int(node.info()["used_memory"]) - used) // options.count})
        if options.vectors:
            report_vector_queries(table, node, queries)
        report_queries(table, node)
        report_cursor(table, node, options.count)


if __name__ == "__main__":
    main()
