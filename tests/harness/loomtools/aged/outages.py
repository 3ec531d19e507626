"""A node stops, is killed or hangs while clients change values. The others are overwritten, and the node returns."""

import contextlib
import itertools
import random
import signal
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from .. import resp
from ..server import Server
from ..wait import wait_until
from .scene import Finding, Scene, exchange, first_error
from .servers import FILLER_DATABASE, Role
from .values import MB, any_magnitude

WRITERS = 4
DIGITS = 12
STORE_FREE_SHARE = 0.12  # Of the container. The filler's size varies by less.
CACHE_KEPT_SHARE = 0.8


class Versions:
    """Strings that begin with a rising number. A change needs the old value, and keeps its size."""

    def __init__(self, count: int, depth: int) -> None:
        self.keys, self.depth = [f"versioned:{number}" for number in range(count)], depth
        self.acknowledged = dict.fromkeys(self.keys, 0)
        self.numbers = itertools.count(1)
        self.replies = 0
        self.refusals: list[resp.ReplyError] = []

    def _write(self, client: resp.Connection, keys: Iterator[str], is_over: threading.Event) -> None:
        with client, contextlib.suppress(ConnectionError, resp.Incomplete):
            while not is_over.wait(0.002):
                batch = [(next(keys), next(self.numbers)) for _ in range(self.depth)]
                client.send_all([("SETRANGE", key, 0, f"{number:0{DIGITS}}") for key, number in batch])
                for key, number in batch:
                    if not isinstance(reply := client.read_or_error(), resp.ReplyError):
                        self.acknowledged[key] = number
                    elif str(reply).startswith("OOM"):
                        self.refusals.append(reply)
                    self.replies += 1

    @contextlib.contextmanager
    def changing(self, port: int, timeout: int) -> Iterator[None]:
        is_over, before = threading.Event(), self.replies
        with ThreadPoolExecutor(WRITERS) as pool:
            writers = [pool.submit(self._write, resp.Connection(port, timeout=timeout),
                                   itertools.cycle(self.keys[number::WRITERS]), is_over) for number in range(WRITERS)]
            try:
                wait_until(lambda: self.replies > before, timeout, "a write")
                yield
            finally:
                is_over.set()
            for writer in writers:
                writer.result()

    def outdated(self, client: resp.Connection, may_miss: bool) -> list[str]:
        replies = exchange(client, [("GETRANGE", key, 0, DIGITS - 1) for key in self.keys], 100)
        if error := first_error(replies):
            raise error
        return [key for key, reply in zip(self.keys, replies)
                if (int(reply) < self.acknowledged[key] if reply else not may_miss)]


def filler_keys(node: Server) -> int:
    with resp.Connection(node.port) as client:
        return int(client.call_all([("SELECT", FILLER_DATABASE), ("DBSIZE",)])[1])


class Outage:
    def __init__(self, chance: random.Random, memory: int, _: Role) -> None:
        self.signal = chance.choice([signal.SIGTERM, signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP])
        self.hits_master = chance.random() < 0.4
        self.value = b"0" * DIGITS + chance.randbytes(any_magnitude(chance, 500, 16_000))
        self.versions = Versions(memory // 16 // len(self.value), any_magnitude(chance, 1, 1000))
        self.missed_bytes = any_magnitude(chance, memory // 16, 2 * memory)

    def __str__(self) -> str:
        return (f"{'the master' if self.hits_master else 'a node'} gets {self.signal.name} and misses"
                f" {self.missed_bytes // MB} MB, while strings of {len(self.value)} B change,"
                f" {self.versions.depth} in a pipeline")

    def run(self, scene: Scene) -> None:
        fleet = scene.fleet
        if error := first_error(exchange(scene.ours, [("SET", key, self.value) for key in self.versions.keys], 20)):
            raise error
        if fleet.role.is_tiered:
            fleet.displace()
        elif not fleet.may_evict:
            self._nearly_fill(scene)
        hits_master = self.hits_master or len(fleet.servers) == 1
        victim = fleet.master() if hits_master else fleet.replicas()[0]
        witness = next((node for node in fleet.servers if node is not victim), victim)
        with self.versions.changing(witness.port, scene.timeout):
            self._interrupt(scene, victim, witness)
        if refusals := self.versions.refusals:
            raise Finding(f"error for {len(refusals)} changes: {refusals[0]}")
        with resp.Connection(victim.port, timeout=scene.timeout) as client:
            outdated = self.versions.outdated(client, may_miss=fleet.may_evict)
        if outdated:
            raise Finding(f"{len(outdated)} keys lack an acknowledged write, such as {outdated[0]}")

    def _nearly_fill(self, scene: Scene) -> None:
        count = 0
        while not first_error(exchange(scene.ours, [("SET", count + step, self.value) for step in range(20)])):
            count += 20
        freed = int(scene.fleet.limit_bytes * STORE_FREE_SHARE / len(self.value))
        exchange(scene.ours, [("DEL", key) for key in range(count - freed, count + 20)], 100)
        wait_until(lambda: not first_error(exchange(scene.ours, [("SET", 0, self.value)])), scene.timeout, "memory")

    def _interrupt(self, scene: Scene, victim: Server, witness: Server) -> None:
        fleet, has_peers = scene.fleet, witness is not victim
        stays_warm = fleet.role.is_tiered and self.signal == signal.SIGTERM
        keys_before = filler_keys(witness) if stays_warm or not fleet.may_evict else 0
        if self.signal == signal.SIGTERM:
            victim.stop()
        elif self.signal == signal.SIGKILL:
            victim.kill()
        else:
            victim.signal(signal.SIGSTOP)
        if has_peers:
            wait_until(lambda: witness.answers("DEL", "probe") == 0, scene.timeout, "a master")
            fleet.overwrite(self.missed_bytes, witness.port)
            keys_before = filler_keys(witness)
        if self.signal == signal.SIGSTOP:
            victim.signal(signal.SIGCONT)
        else:
            victim.start()
        victim.wait_ready(scene.timeout)
        wait_until(lambda: fleet.total("loading") == 0, scene.timeout, "the data is loaded")
        if has_peers:
            fleet.wait_healed(scene.timeout)
        if (keys := filler_keys(witness)) < keys_before * (CACHE_KEPT_SHARE if fleet.may_evict else 1):
            raise Finding(f"the node's return leaves {keys} of {keys_before} keys")
