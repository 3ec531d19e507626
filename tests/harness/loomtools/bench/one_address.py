"""Work through one address: three nodes as one Redis with 16 partitions, against a master with two replicas."""

import argparse
import dataclasses
import functools
import hashlib
import tempfile
from typing import Any

from .. import forwarding, real_redis
from ..deployment import STEADY, Deployment
from . import measure, peers
from .overhead import ONE_THREAD, Contestants
from .table import Table

SECONDS = 4.0  # Of one run.
JOBS = 10_000
LIMITER = """local team, user = redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])
if user == 1 then redis.call('EXPIRE', KEYS[2], 60) end
return team"""
LIMIT = f"EVALSHA {hashlib.sha1(LIMITER.encode()).hexdigest()} 2 team user:__key__"
QUEUE = "queue:default"


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    profile: str
    commands: str
    load: dict[str, Any]  # Options of bench_client.
    prepare: str = ""  # A command that is sent once for each key.
    peer_commands: str = ""


def _values(size: int, name: str) -> list[Row]:
    load = {"value_bytes": size, "keys": 30_000_000 // size}
    return [Row(f"SET of {name}", "cache", "SET __key__ __value__", load),
            Row(f"GET of {name}", "cache", "GET __key__", load, "SET __key__ __value__")]


def _pop(name: str, queues: str) -> Row:
    return Row(name, "store", f"BRPOP {queues} 20", {"requests": JOBS, "keys": JOBS}, f"LPUSH {QUEUE} __value__")


HITS = {"pipeline": 50, "connections": 4, "keys": 1000, "value_bytes": 100}
ROWS = (
    Row("limiter, 500 a second", "store", LIMIT, {"rate": 500, "keys": 500, "connections": 60}),
    Row("limiter, 5,000 a second", "store", LIMIT, {"rate": 5000, "keys": 500, "connections": 300}),
    _pop("BRPOP on one queue", QUEUE),
    _pop("BRPOP on three queues", f"queue:critical queue:low {QUEUE}"),
    Row("pipelined GET", "cache", "GET __key__", HITS, "SET __key__ __value__"),
    Row("pipelined CACHE.GET", "cache", "CACHE.GET __key__", HITS, "SET __key__ __value__", "GET __key__"),
    *_values(1000, "1 kB"),
    *_values(30_000, "30 kB"),
    Row("SET, 3,000 a second", "cache", "SET __key__ __value__", {"rate": 3000, "value_bytes": 100}),
)


def one_address(options: argparse.Namespace, table: Table) -> None:
    peer, peer_program = list(peers.installed().items())[-1]
    for profile in ("store", "cache"):
        rows = [row for row in ROWS if row.profile == profile and options.wants(row.name)]
        if not rows:
            continue
        with Contestants(options) as systems:
            for build, (program, *settings) in systems.with_variants().items():
                systems.fleets[build] = systems.enter_context(Deployment(
                    program, [*ONE_THREAD, *STEADY, "--save", "", *settings], view="one-redis", profile=profile,
                    partitions=forwarding.PARTITIONS, directory=tempfile.mkdtemp(dir=options.dir)))
            systems.fleets[peer] = systems.enter_context(
                real_redis.Replicated(tempfile.mkdtemp(dir=options.dir), program=peer_program))
            for row in rows:
                found = measure.interleaved(options.rounds, systems.fleets, functools.partial(_run, options, row))
                for name, sample in found.items():
                    table.line({"work": row.name, "system": name, "ops/s": sample["rps"], "p99 ms": sample["p99"],
                                "worst ms": sample["max"], "errors": sample["errors"], "CPU us/op": sample["cpu_us"],
                                f"against {peer}": sample["cpu_us"] / found[peer]["cpu_us"]})


def _run(options: argparse.Namespace, row: Row, _: str, fleet: Deployment) -> measure.Sample:
    is_peer = isinstance(fleet, real_redis.Replicated)
    nodes = fleet.nodes().split(",")[0] if is_peer else fleet.nodes()
    fleet.servers[0].call("FLUSHALL")
    fleet.servers[0].call("SCRIPT", "LOAD", LIMITER)
    if row.prepare:
        measure.bench_client(nodes, commands=row.prepare, requests=row.load["keys"], keys=row.load["keys"],
                             sequential=1, connections=1, pipeline=50, value_bytes=row.load.get("value_bytes", 100))
    load = row.load if "requests" in row.load else row.load | {"seconds": SECONDS * options.scale}
    commands = row.peer_commands if is_peer and row.peer_commands else row.commands
    return measure.with_cpu(fleet, None, lambda: measure.bench_client(
        nodes, tolerated=("-TRYAGAIN",), commands=commands, **load))
