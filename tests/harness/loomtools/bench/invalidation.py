"""How long invalidating a tag of a million keys takes, and what other clients notice."""

import os
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .. import resp, server
from ..deployment import Deployment
from ..wait import wait_until
from . import measure
from .table import Table

TAG = "large"
RATE = 10_000  # Of the other clients' requests. They are sent at fixed times, so a stall counts for each one.


def _others(fleet: Deployment, seconds: float) -> measure.Sample:
    return measure.bench_client(fleet.nodes(), seconds=seconds, rate=RATE, connections=50, keys=1000,
                                commands="GET other:__key__")


def _fill(fleet: Deployment, keys: int) -> None:
    """Also waits for the checkpoints that the writes cause."""
    measure.bench_client(fleet.nodes(), requests=keys, keys=keys, sequential=1, pipeline=256, connections=3,
                         commands=f"CACHE.SET __key__ __value__ TAGS 1 {TAG}")

    def is_idle() -> bool:
        before = measure.cpu_seconds(fleet)
        time.sleep(0.3)
        return measure.cpu_seconds(fleet) - before < 0.06
    wait_until(is_idle, 120, "the servers are idle")


def _round(fleet: Deployment, keys: int, seconds: float) -> measure.Sample:
    """The other clients run for `seconds`, before the invalidation and from its start."""
    _fill(fleet, keys)
    before = _others(fleet, seconds)
    with resp.Connection(fleet.servers[0].port, timeout=600) as connection, ThreadPoolExecutor(1) as pool:
        others = pool.submit(_others, fleet, seconds)
        began = time.monotonic()
        count = connection.call("CACHE.INVALIDATE", TAG)
        took = time.monotonic() - began
        during = others.result()
    if count != keys:
        raise RuntimeError(f"{count} of {keys} keys were invalidated")
    return measure.Sample(seconds=took, p999_before=before["p999"], p999=during["p999"], max=during["max"])


def _measure(options: Any, table: Table, where: str, fleet: Deployment) -> None:
    keys = options.scaled(1_000_000)
    measure.bench_client(fleet.nodes(), requests=1000, keys=1000, sequential=1, commands="SET other:__key__ __value__")
    # A first round finds the duration, so that the other clients are measured only while the invalidation runs.
    seconds = _round(fleet, keys, 0.5)["seconds"]
    found = measure.median([_round(fleet, keys, seconds) for _ in range(options.rounds)])
    table.line({"servers": where, "keys": keys, "invalidation, s": found["seconds"],
                "others before it, p99.9 ms": found["p999_before"], "during it, p99.9 ms": found["p999"],
                "longest, ms": found["max"]})


def invalidation(options: Any, table: Table) -> None:
    with Deployment(server.loomcache_path(), ["--save", ""], directory=os.path.join(options.dir, "one")) as fleet:
        _measure(options, table, "one", fleet)
    with Deployment.partitioned(server.loomcache_path(), ("--threads", "1")) as fleet:
        _measure(options, table, "three nodes", fleet)
