"""Memory, checkpoints and restarts: what the data costs while it is kept."""

import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from .. import real_redis, resp, server
from ..deployment import Deployment
from ..wait import wait_until
from . import measure
from .throughput import IN_MEMORY

EVERY_SECOND = ("--appendonly", "yes", "--appendfsync", "everysec", "--save", "")


def _both(options, ours=(), theirs=()):
    return (Deployment(server.loomcache_path(), ours, threads=1, directory=os.path.join(options.dir, "loom")),
            real_redis.single(os.path.join(options.dir, "redis"), *theirs))


def bytes_per_key(options, table):
    for keys in (options.scaled(1_000_000), options.scaled(5_000_000)):
        ours, theirs = _both(options, IN_MEMORY, IN_MEMORY)
        with ours, theirs:
            found = {}
            for name, fleet in (("ours", ours), ("theirs", theirs)):
                node = fleet.servers[0]
                rss, used = node.rss_bytes(), int(resp.info(node.port)["used_memory"])
                measure.fill(fleet.nodes(), keys)
                assert resp.call_once(node.port, "DBSIZE") == keys
                found[name] = ((node.rss_bytes() - rss) / keys,
                               (int(resp.info(node.port)["used_memory"]) - used) / keys)
        what = f"{keys / 1e6:g} M keys of 16 B with 32 B values"
        table.row(f"{what}: RSS bytes per key", ("<=", 0.8), found["ours"][0], found["theirs"][0])
        table.row(f"{what}: used_memory per key", ("<=", 0.8), found["ours"][1], found["theirs"][1])


def _members(number, count):
    return [f"member{number + n}" for n in range(count)]


def _pairs(names, values):
    return [word for pair in zip(names, values) for word in pair]


# How many, and what makes the one of a number.
COLLECTIONS = {
    "hash of 5 fields": (100_000, lambda i: ["HSET", *_pairs(_members(0, 5), _members(i, 5))]),
    "sorted set of 8 members": (100_000, lambda i: ["ZADD", *_pairs(range(i, i + 8), _members(0, 8))]),
    "list of 8 elements": (100_000, lambda i: ["RPUSH", *_members(i, 8)]),
    "set of 8 numbers": (100_000, lambda i: ["SADD", *range(i, i + 8)]),
    "set of 8 members": (100_000, lambda i: ["SADD", *_members(i, 8)]),
    "hash of 200 fields": (5_000, lambda i: ["HSET", *_pairs(_members(0, 200), _members(i, 200))]),
    "sorted set of 200 members": (5_000, lambda i: ["ZADD", *_pairs(range(200), _members(i, 200))]),
    "list of 200 elements": (5_000, lambda i: ["RPUSH", *_members(i, 200)]),
}


def bytes_per_collection(options, table):
    """As most people have them: many and small, and some that are larger."""
    for what, (count, make) in COLLECTIONS.items():
        found = []
        for fleet in _both(options, IN_MEMORY, IN_MEMORY):
            with fleet:
                port = fleet.servers[0].port
                before = int(resp.info(port)["used_memory"])
                with resp.Connection(port) as connection:
                    for i in range(options.scaled(count)):
                        name, *members = make(i)
                        connection.call(name, f"key:{i}", *members)
                found.append((int(resp.info(port)["used_memory"]) - before) / options.scaled(count))
        table.row(f"{what}: used_memory", ("<=", 1.0), *found)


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
