"""redis-benchmark against an aged cache, beside peers that are as full. Most writes evict."""

import argparse
import contextlib
import functools

from ..aged.servers import Aged, FullRedis
from ..deployment import Deployment
from . import measure, peers
from .table import Table

LIMIT_MB = 256
LOADS = ((1000, 1, 200_000), (1000, 16, 1_000_000), (100, 16, 2_000_000))  # Bytes of a value, pipeline, requests.


def _run(test: str, size: int, pipeline: int, requests: int, _: str, system: Deployment) -> measure.Sample:
    keys = 2 * (LIMIT_MB << 20) // size
    return measure.Sample(measure.with_cpu(system, requests, lambda: measure.redis_benchmark(
        system.ports[0], test, requests, pipeline=pipeline, keys=keys, size=size)))


def aged_cache(options: argparse.Namespace, table: Table) -> None:
    systems: dict[str, Deployment] = {"LoomCache": Aged(options.loomcache, role="cache", limit_mb=LIMIT_MB)}
    systems |= {name: FullRedis(path, LIMIT_MB) for name, path in peers.chosen(options.peer).items()}
    with contextlib.ExitStack() as stack:
        for system in systems.values():
            stack.enter_context(system)
        for size, pipeline, requests in LOADS:
            for test in "set", "get":
                run = functools.partial(_run, test, size, pipeline, options.scaled(requests))
                for name, sample in measure.interleaved(options.rounds, systems, run).items():
                    node = systems[name].servers[0]
                    table.line({"what": f"{test.upper()} of {size} B, pipeline {pipeline}", "system": name,
                                "ops/s": sample["rps"], "CPU us/op": sample["cpu_us"], "p99 ms": sample["p99"],
                                "keys": node.call("DBSIZE"), "peak MB": node.peak_rss_bytes() >> 20})
