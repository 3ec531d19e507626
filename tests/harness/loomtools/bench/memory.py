"""Memory, checkpoints and restarts: what the data costs while it is kept."""

import argparse
import functools
import os
import tempfile
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

from .. import real_redis, resp, server
from ..deployment import Deployment
from ..wait import wait_until
from . import measure, peers
from .table import Goal, Table, show_goal, show_ratio
from .throughput import IN_MEMORY

EVERY_SECOND = ("--appendonly", "yes", "--appendfsync", "everysec", "--save", "")


def _both(options, ours=(), theirs=()):
    return (Deployment(server.loomcache_path(), ours, threads=1, directory=os.path.join(options.dir, "loom")),
            real_redis.single(os.path.join(options.dir, "redis"), *theirs))


def _bytes_of_each(options: argparse.Namespace, count: int,
                   fill: Callable[[Deployment], None]) -> dict[str, measure.Sample]:
    """Fills a new server of each system with that many keys. The last peer comes last."""
    found = {}
    for name, program in ({"LoomCache": server.loomcache_path()} | peers.chosen(options.peer)).items():
        with Deployment(program, IN_MEMORY, directory=tempfile.mkdtemp(dir=options.dir)) as fleet:
            node = fleet.servers[0]
            resident, used = node.rss_bytes(), int(node.info()["used_memory"])
            fill(fleet)
            assert node.call("DBSIZE") == count, f"{name} lacks keys"
            found[name] = measure.Sample(resident=(node.rss_bytes() - resident) / count,
                                         used_memory=(int(node.info()["used_memory"]) - used) / count)
    return found


def _show_bytes(table: Table, what: str, keys: int, figure: str, found: dict[str, measure.Sample], goal: Goal) -> None:
    ours, *_, theirs = (sample[figure] for sample in found.values())
    table.line({"bytes a key": what, "keys": f"{keys:,}", "figure": figure}
               | {name: sample[figure] for name, sample in found.items()}
               | {"ratio": show_ratio(ours / theirs, goal), "goal": show_goal(goal)})


def bytes_per_key(options: argparse.Namespace, table: Table) -> None:
    """The keys have 16 bytes."""
    for count, value_bytes, goal in (1_000_000, 32, 0.8), (5_000_000, 32, 0.8), (500_000, 1000, 1), (30_000, 15_000, 1):
        keys = options.scaled(count)
        found = _bytes_of_each(options, keys, lambda fleet: measure.fill(fleet.nodes(), keys, value_bytes=value_bytes))
        for figure in "resident", "used_memory":
            _show_bytes(table, f"string of {value_bytes:,} bytes", keys, figure, found, ("<=", goal))


def _members(number, count):
    return [f"member{number + n}" for n in range(count)]


def _pairs(names, values):
    return [word for pair in zip(names, values) for word in pair]


# How many, and what makes the one of a number.
COLLECTIONS = {
    "hash of 5 fields": (400_000, lambda i: ["HSET", *_pairs(_members(0, 5), _members(i, 5))]),
    "sorted set of 8 members": (400_000, lambda i: ["ZADD", *_pairs(range(i, i + 8), _members(0, 8))]),
    "list of 8 elements": (400_000, lambda i: ["RPUSH", *_members(i, 8)]),
    "set of 8 numbers": (400_000, lambda i: ["SADD", *range(i, i + 8)]),
    "set of 8 members": (400_000, lambda i: ["SADD", *_members(i, 8)]),
    "hash of 200 fields": (5_000, lambda i: ["HSET", *_pairs(_members(0, 200), _members(i, 200))]),
    "sorted set of 200 members": (5_000, lambda i: ["ZADD", *_pairs(range(200), _members(i, 200))]),
    "list of 200 elements": (5_000, lambda i: ["RPUSH", *_members(i, 200)]),
}


def bytes_per_collection(options: argparse.Namespace, table: Table) -> None:
    """As most people have them: many and small, and some that are larger."""
    def fill(commands: list[list[object]], fleet: Deployment) -> None:
        with resp.Connection(fleet.servers[0].port) as connection:
            for first in range(0, len(commands), 50):
                connection.call_all(commands[first:first + 50])

    for what, (count, make) in COLLECTIONS.items():
        keys = options.scaled(count)
        commands = [[name, f"key:{i}", *members] for i, (name, *members) in enumerate(map(make, range(keys)))]
        found = _bytes_of_each(options, keys, functools.partial(fill, commands))
        _show_bytes(table, what, keys, "used_memory", found, ("<=", 1.0))


def _save_later(port):
    time.sleep(1.0)
    resp.call_once(port, "BGSAVE")


def _save_is_running(port):
    return resp.info(port).get("rdb_bgsave_in_progress") == "1"


class PeakMemory:
    """The most that a server and a fork of it held; the fork counts with what it does not share."""

    def __init__(self, node):
        self.node = node
        self.peak = 0
        self.ended = threading.Event()
        self.thread = threading.Thread(target=self._watch)

    def _watch(self):
        while not self.ended.wait(0.02):
            try:
                self.peak = max(self.peak, self.node.rss_bytes() + self.node.children_rss_bytes())
            except OSError:
                return

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.thread.join()


def checkpoint(options, table):
    """2 GB of data under 10,000 SET/s at fixed times, with a checkpoint and without.

    LoomCache's first checkpoint writes all of it, as each of Redis's does; the later ones what changed.
    """
    value_bytes = 1000
    keys = options.scaled(2_000_000)
    load = {"rate": 10_000, "seconds": 10, "keys": keys, "value_bytes": value_bytes}
    # Redis keeps no log here, which is its easiest case: a fork beside a rewrite costs it more. Without a
    # bound on the log the fill leaves no checkpoint behind, so the first one is of everything.
    ours, theirs = _both(options, (*EVERY_SECOND, "--checkpoint-wal-size", "100gb"), IN_MEMORY)
    with ours, theirs:
        measure.fill(theirs.nodes(), keys, value_bytes=value_bytes)
        redis = _under_checkpoint(theirs, load, options.rounds)
        measure.fill(ours.nodes(), keys, value_bytes=value_bytes)
        first = _under_checkpoint(ours, load, 1)
        later = _under_checkpoint(ours, load, options.rounds)
    for label, found in (("first checkpoint, of all", first), ("checkpoint of what changed", later)):
        for figure in ("p99", "p999", "max"):
            goal = "with <= 1.2 x without" if figure == "p999" else None
            table.row(f"{label}, under 10,000 SET/s: {figure} without / with", goal,
                      _shown(found, figure), _shown(redis, figure))
        table.row(f"{label}: peak memory against before", "<= 1.1 x",
                  f"{found[2]['ratio']:.2f} x", f"{redis[2]['ratio']:.2f} x")


def _under_checkpoint(fleet, load, rounds):
    """Latencies without one, with one, and how far memory rose."""
    node = fleet.servers[0]
    quiet, busy, growth = [], [], []
    for _ in range(rounds):
        quiet.append(measure.bench_client(fleet.nodes(), **load))
        before = node.rss_bytes()
        with PeakMemory(node) as memory, ThreadPoolExecutor(1) as pool:
            save = pool.submit(_save_later, node.port)
            busy.append(measure.bench_client(fleet.nodes(), **load))
            save.result()
            wait_until(lambda: not _save_is_running(node.port), 300, "BGSAVE ends")
        growth.append(measure.Sample(ratio=memory.peak / before))
    return measure.median(quiet), measure.median(busy), measure.median(growth)


def _shown(found, figure):
    quiet, busy, _ = found
    return f"{quiet[figure]:.2f} / {busy[figure]:.2f} ms ({busy[figure] / quiet[figure]:.2f} x)"


def _restart_seconds(node, probe):
    """From exec to the first GET that is answered with data."""
    node.stop()
    began = time.monotonic()
    node.start()
    while True:
        if node.answers("GET", probe) is not None:
            return time.monotonic() - began
        if time.monotonic() - began > 600:
            raise TimeoutError("no data after 600 s")
        time.sleep(0.005)


def restart(options, table):
    for keys, value_bytes in ((options.scaled(5_000_000), 100), (options.scaled(1_000_000), 1000)):
        ours, theirs = _both(options, EVERY_SECOND, IN_MEMORY)
        found = {}
        with ours, theirs:
            for name, fleet in (("ours", ours), ("theirs", theirs)):
                node = fleet.servers[0]
                measure.fill(fleet.nodes(), keys, value_bytes=value_bytes)
                resp.call_once(node.port, "SAVE", timeout=600)
                probe = "key:" + str(keys - 1).zfill(12)
                found[name] = measure.median([
                    measure.Sample(seconds=_restart_seconds(node, probe))
                    for _ in range(options.rounds)])["seconds"]
        table.row(f"restart with {keys / 1e6:g} M keys of {value_bytes} B: s to the first answer",
                  ("<=", 1.0), found["ours"], found["theirs"])
