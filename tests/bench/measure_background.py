"""Measures how long a client waits while several kinds of background work run, and how long that work takes.

    tests/run measure background build/release/loomcache path/to/older/loomcache

Each program runs twice: with only the measuring client, and beside a client that sends pipelines without a pause.
"""

import argparse
import multiprocessing
import time
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import islice
from typing import Any

from loomtools import interop, resp
from loomtools.bench.table import Figure, Table

WORK_SECONDS_MAX = 15
SETTINGS = ['save ""', "hz 10", "activedefrag no", "active-defrag-ignore-bytes 1", "active-defrag-threshold-lower 1",
            "active-defrag-cycle-min 25"]


def load(port: int, commands: Iterable[Sequence[Any]]) -> None:
    pending = iter(commands)
    with resp.Connection(port) as client:
        while batch := [resp.encode(command) for command in islice(pending, 1000)]:
            client.socket.sendall(b"".join(batch))
            for _ in batch:
                client.read()


def fill(node: interop.Node, count: int) -> None:
    """Leaves expired keys, tagged keys, hashes, and holes between them."""
    value = "x" * 100
    node.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
    load(node.port, (command for i in range(count) for command in (
        ["MSET", f"kept:{i}", value, f"hole:{i}", value],
        ["SET", f"old:{i}", value, "PX", "100"],
        ["CACHE.SET", f"tagged:{i}", value, "TAGS", "1", "t"],
        ["HSET", f"doc:{i}", "x", f"w{i % 1000} w{i % 777} w{i}"])))
    load(node.port, (["DEL", f"hole:{i}"] for i in range(count)))


def keep_busy(port: int, stop: Any) -> None:
    depth = 1000
    pipeline = resp.encode(["EXISTS", "absent"]) * depth
    with resp.Connection(port) as client, client.socket.makefile("rb") as replies:
        while not stop.is_set():
            client.socket.sendall(pipeline)
            replies.read(len(b":0\r\n") * depth)


def probe(port: int, stop: Any, results: Any) -> None:
    """It has its own process, so that it never waits for Python's lock."""
    waits = []
    with resp.Connection(port) as client:
        while not stop.wait(0.0005):
            start = time.perf_counter()
            client.call("GET", "absent")
            waits.append(time.perf_counter() - start)
    results.put(sorted(waits))


def run_work(node: interop.Node, count: int) -> dict[str, Figure]:
    """Starts all work at once, and returns the seconds that each kind takes."""
    def timed(command: str, is_done: Callable[[], bool]) -> Figure:
        start = time.monotonic()
        resp.call_once(node.port, *command.split(), timeout=WORK_SECONDS_MAX)
        while not is_done():
            if time.monotonic() - start > WORK_SECONDS_MAX:
                return "unfinished"
            time.sleep(0.02)
        return time.monotonic() - start

    def number(field: str) -> int:
        return int(node.info()[field])

    work: dict[str, tuple[str, Callable[[], bool]]] = {
        "expiry": ("DEBUG SET-ACTIVE-EXPIRE 1", lambda: number("expired_keys") >= count),
        "defragmentation": ("CONFIG SET activedefrag yes",
                            lambda: number("active_defrag_key_hits") + number("active_defrag_key_misses") >= 2 * count),
        "checkpoint": ("BGSAVE", lambda: number("checkpoints") > checkpoints),
        "tags": ("CACHE.INVALIDATE t", lambda: True),
        "indexing, with queries": ("FT.CREATE i PREFIX 1 doc: SCHEMA x TEXT",
                                   lambda: node.call("FT.SEARCH", "i", "*", "LIMIT", 0, 0)[0] == count),
    }
    checkpoints = number("checkpoints")
    with ThreadPoolExecutor(len(work)) as pool:
        return dict(zip((f"{kind}, s" for kind in work), pool.map(lambda each: timed(*each), work.values())))


def measure(program: str, count: int, busy: bool) -> dict[str, Figure]:
    with interop.Nodes(program, *SETTINGS) as fleet:
        [node] = fleet.servers
        fill(node, count)
        stop = multiprocessing.Event()
        results: Any = multiprocessing.Queue()
        clients = [multiprocessing.Process(target=probe, args=(node.port, stop, results), daemon=True)]
        if busy:
            clients.append(multiprocessing.Process(target=keep_busy, args=(node.port, stop), daemon=True))
        for client in clients:
            client.start()
        try:
            figures = run_work(node, count)
        finally:
            stop.set()
        waits = results.get(timeout=10)
        for client in clients:
            client.join(10)
    for name, share in ("median", 0.5), ("p99", 0.99), ("worst", 1):
        figures[f"GET, {name} ms"] = waits[int((len(waits) - 1) * share)] * 1000
    return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--count", type=int, default=100_000, help="keys of each kind")
    parser.add_argument("programs", nargs="+")
    options = parser.parse_args()
    table = Table()
    for program in options.programs:
        for others in "none", "busy":
            table.line({"program": program, "other clients": others,
                        **measure(program, options.count, others == "busy")})


if __name__ == "__main__":
    main()
