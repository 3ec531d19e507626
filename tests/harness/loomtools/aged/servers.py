"""Deployments that are full of other keys when a test gets them."""

import argparse
import contextlib
import dataclasses
import itertools
import random
import signal
import sys
from collections.abc import Sequence
from typing import Any

from .. import real_redis, resp
from ..container import container
from ..deployment import START_SECONDS, Deployment
from ..wait import wait_until
from .values import KEY_BYTES, MB, Command, Value, any_magnitude

LIMIT_MB = 256  # The smallest container for which the pool makes its promises.
FILLER_DATABASE = 11
BALLAST_DATABASE = 12
BALLAST_BYTES = 8000
FILLER_PREFIX = "filler:"
BATCH_BYTES = 512 << 10
BATCH_KEYS = 16  # The time that ageing takes depends mostly on the number of keys.


@dataclasses.dataclass(frozen=True)
class Role:
    may_evict: bool
    is_tiered: bool
    filler_share: float  # Of the container.


# A store without tiering refuses writes when it is full, as Redis does. Its filler leaves memory for the keys of
# a test, and ballast then takes the rest.
ROLES = {"cache": Role(True, False, 1.25), "tiered-cache": Role(True, True, 1.25),
         "tiered-store": Role(False, True, 1.25), "store": Role(False, False, 0.25)}


def add_options(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--aged", choices=ROLES, help="use servers that are full of other keys, in containers")
    parser.add_argument("--limit-mb", type=int, default=LIMIT_MB, help="the size of an aged server's container")


class Filled(Deployment):
    """Overwrites a fixed set of keys in a cycle, each time with another type and size."""

    def __init__(self, program: str, arguments: Sequence[str], filler_bytes: int, **shape: Any) -> None:
        super().__init__(program, arguments, **shape)
        self.filler_bytes = filler_bytes
        self.refusals: list[str] = []  # The errors that writes of the filler have got.
        self.chance = random.Random(0)
        self.batches: list[tuple[int, int]] = []  # The number of keys, and the mean size of their values.
        self.next_batch = 0
        self.full_bytes = 0
        while filler_bytes > 0:
            size = any_magnitude(self.chance, 16, BATCH_BYTES // 2)
            count = min(BATCH_KEYS, BATCH_BYTES // size)
            self.batches.append((count, size))
            filler_bytes -= count * (size + KEY_BYTES)

    def copies(self, keys: list[str]) -> list[Command]:
        return [("COPY", keys[0], key) for key in keys[1:]]

    def _batch(self) -> tuple[list[Command], int]:
        """The next commands, and the bytes that they store. Their keys share a slot, so no value travels."""
        count, size = self.batches[self.next_batch]
        keys = [f"{FILLER_PREFIX}{{{self.next_batch}}}:{number}" for number in range(count)]
        self.next_batch = (self.next_batch + 1) % len(self.batches)
        kind = self.chance.choice(["string"] * 6 + ["list", "hash", "set", "zset"])
        elements = 1 if kind == "string" else any_magnitude(self.chance, 1, min(50, size // 256))
        value = Value(kind, elements, int(size * self.chance.uniform(0.5, 1.5)) // elements)
        return [("DEL", *keys), *value.writes(keys[0], elements), *self.copies(keys)], count * (size + KEY_BYTES)

    def overwrite(self, size: int, port: int = 0) -> None:
        with resp.Connection(port or self.ports[0], timeout=START_SECONDS) as client:
            client.call("SELECT", FILLER_DATABASE)
            while size > 0:
                commands, stored = self._batch()
                client.send_all(commands)
                replies = [client.read_or_error() for _ in commands]
                self.refusals += [str(reply) for reply in replies if isinstance(reply, resp.ReplyError)]
                size -= stored

    def fill(self) -> None:
        self.overwrite(self.filler_bytes)
        self.full_bytes = self.total("used_memory")

    def top_up(self) -> None:
        """Fills the memory that a test has freed."""
        steps, evicted = 64, self.total("evicted_keys")
        for _ in range(steps):
            self.overwrite(self.filler_bytes // steps)
            if self.total("evicted_keys") > evicted or self.total("used_memory") >= 0.98 * self.full_bytes:
                return
        self.full_bytes = self.total("used_memory")


class FullRedis(Filled):
    """A Redis at its `maxmemory`. Its filler looks a day old, so it evicts no key of the test while filler is left."""

    RESTORE = """local value = redis.call('DUMP', KEYS[1])
                 for _, key in ipairs(KEYS) do redis.call('RESTORE', key, 0, value, 'REPLACE', 'IDLETIME', 86400) end"""

    def __init__(self, program: str, limit_mb: int, *arguments: str) -> None:
        limit = ["--maxmemory", str(limit_mb * MB * 3 // 4), "--maxmemory-policy", "allkeys-lru"]
        super().__init__(program, [*real_redis.IN_MEMORY, *limit, *arguments], limit_mb * MB)

    def copies(self, keys: list[str]) -> list[Command]:
        return [("EVAL", self.RESTORE, len(keys), *keys)]

    def start(self) -> None:
        super().start()
        self.fill()


class Aged(Filled):
    """LoomCache in containers. Entering fills it, overwrites it, saves, restarts and overwrites it again.

    Leaving fails if `refusals` is not empty, because Redis refuses none of these writes.
    """

    def __init__(self, program: str, arguments: Sequence[str] = (), *, role: str, limit_mb: int = LIMIT_MB,
                 **shape: Any) -> None:
        self.role, self.limit_bytes = ROLES[role], limit_mb * MB
        self.may_evict = self.role.may_evict
        self.containers = contextlib.ExitStack()
        self.is_enforced = True
        self.is_partitioned = shape.get("view", "single") != "single" and shape.get("partitions") != 1
        super().__init__(program, [*(["--tiering", "yes"] if self.role.is_tiered else []), *arguments],
                         int(self.limit_bytes * self.role.filler_share), profile="cache" if self.may_evict else "",
                         **shape)

    def start(self) -> None:
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The control groups must be removed.
        for node in self.servers:
            limited = container(node, self.limit_bytes, 90)
            self.is_enforced &= self.containers.enter_context(limited)
        super().start()
        restarts_empty = self.may_evict and not self.role.is_tiered
        self.overwrite((1 if restarts_empty else 2) * self.filler_bytes)
        for node in self.servers:
            try:
                node.call("SAVE", timeout=START_SECONDS)
            except resp.ReplyError as error:  # A save point has come first.
                if "already in progress" not in str(error):
                    raise
                wait_until(lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0", START_SECONDS, "a save")
        self.restart()
        if restarts_empty:
            self.overwrite(self.filler_bytes)
        self.fill()

    def restart(self) -> None:
        self.stop()
        super().start()
        wait_until(lambda: self.total("loading") == 0, START_SECONDS, "the data is loaded")

    def displace(self) -> None:
        """Writes as much filler as the memory holds, so that earlier values go to disk."""
        self.overwrite(self.full_bytes // len(self.servers))

    def fill_up(self, free_bytes: int) -> None:
        """Adds ballast to a store without tiering until it is refused, and then frees that much."""
        if self.may_evict or self.role.is_tiered:
            return
        with resp.Connection(self.ports[0], timeout=START_SECONDS) as client:
            client.call("SELECT", BALLAST_DATABASE)
            seeds = [f"{number}" for number in range(32)]
            client.call_all([("SET", seed, self.chance.randbytes(BALLAST_BYTES)) for seed in seeds])
            added: list[str] = []
            for number in itertools.count():
                keys = [f"{{{seed}}}{number}" for seed in seeds]
                client.send_all([("COPY", seed, key) for seed, key in zip(seeds, keys)])
                new = [key for key in keys if client.read_or_error() == 1]
                if not new:
                    break
                added += new
            client.call_all([("DEL", key) for key in added[:-(-free_bytes // BALLAST_BYTES)]])

    def fill_levels(self) -> str:
        found = [node.info("memory") for node in self.servers if node.is_running()]
        return ", ".join(f"{int(each['process_memory_data']) / MB:.1f} of {int(each['maxmemory']) / MB:.1f}"
                         for each in found)

    def drop_ballast(self) -> None:
        if not (self.may_evict or self.role.is_tiered):
            with resp.Connection(self.ports[0], timeout=START_SECONDS) as client:
                client.call_all([("SELECT", BALLAST_DATABASE), ("FLUSHDB", "SYNC")])

    def deaths(self) -> list[str]:
        """Describes the nodes that have ended, or that a container would have ended. Reports an end only once."""
        found = []
        for node in self.servers:
            if node.process is None:
                continue
            # A dying process closes its sockets before it can be waited for.
            if not node.is_running() or node.rss_bytes() == 0:
                code, node.process = node.process.wait(60), None
                end = "was killed" if code == -signal.SIGKILL else f"crashed: {node.tail()[-300:]}"
                found.append(f"{node.name} {end}")
            elif not self.is_enforced and node.peak_rss_bytes() > self.limit_bytes:
                found.append(f"{node.name} has taken {node.peak_rss_bytes() // MB} MB")
        return found

    def __exit__(self, kind: Any = None, *_: object) -> None:
        with self.containers:
            super().__exit__(kind)
        if self.refusals and kind is None:
            raise AssertionError(f"{len(self.refusals)} writes of the filler failed: {self.refusals[0]}")


def age_peer(peer: Deployment, role: str, limit_mb: int) -> None:
    """Gives a running Redis the filler of an aged server, and as a cache about the same limit for it."""
    if ROLES[role].may_evict:
        peer.servers[0].call("CONFIG", "SET", "maxmemory", limit_mb * MB * 3 // 4, "maxmemory-policy", "allkeys-lru")
    filler = Filled(peer.program, (), int(limit_mb * MB * ROLES[role].filler_share), port=peer.first_port,
                    directory=peer.directory)
    filler.overwrite(2 * filler.filler_bytes)


def deployment_class(options: argparse.Namespace) -> type[Deployment]:
    """Deployment, or a class with the same constructors whose servers are aged as `add_options` asks."""
    class Chosen(Aged):
        def __init__(self, program: str, arguments: Sequence[str] = (), **shape: Any) -> None:
            super().__init__(program, arguments, role=options.aged, limit_mb=options.limit_mb, **shape)
    return Chosen if options.aged else Deployment


def redis_beside(fleet: Deployment, program: str) -> Deployment:
    """A Redis that is full if `fleet` is."""
    if isinstance(fleet, Aged):
        return FullRedis(program, fleet.limit_bytes // MB)
    return real_redis.single(program=program)
