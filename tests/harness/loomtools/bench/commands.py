"""CPU per operation of typical commands on a single server in memory, against each installed Redis and Valkey."""

import argparse
import dataclasses
import functools
import random

from .. import resp
from ..deployment import Deployment
from . import measure, peers
from .overhead import KEYS, ONE_THREAD, Contestants
from .table import Figure, Table, show_goal, show_ratio
from .throughput import IN_MEMORY

SECONDS = 2.0  # Of one run.
COLLECTIONS = 1_000  # Of each type.
ELEMENTS = 100  # Of each collection.
LARGE_KEYS = 100  # Of each size.
LARGE_KB = (16, 256)
INCREMENT = "return(redis.call('incr',KEYS[1]))"


@dataclasses.dataclass(frozen=True)
class Row:
    """An operation may repeat for any time: none of them makes the data grow without a bound."""
    name: str
    commands: str
    keys: int = KEYS
    pipeline: int = 16
    goal: float = 1
    value_bytes: int = 32


ROWS = (
    Row("GET unpipelined", "GET __key__", pipeline=1, goal=0.85),
    Row("SET unpipelined", "SET __key__ __value__", pipeline=1, goal=0.85),
    Row("GET", "GET __key__"),
    Row("SET", "SET __key__ __value__"),
    Row("SET EX", "SET expiring:__key__ __value__ EX 3600", COLLECTIONS),
    Row("INCR", "INCR counter:__key__", COLLECTIONS),
    Row("EXPIRE", "EXPIRE expiring:__key__ 3600", COLLECTIONS),
    Row("SET and DEL", "SET brief __value__; DEL brief"),
    Row("MGET of 10", "MGET" + " __key__" * 10),
    Row("MSET of 10", "MSET" + " __key__ __value__" * 10),
    *(Row(f"GET of {kb} kB", f"GET {kb}kb:__key__", LARGE_KEYS, 1) for kb in LARGE_KB),
    Row("SET of 16 kB", "SET 16kb:__key__ __value__", LARGE_KEYS, 1, value_bytes=16 << 10),
    Row("HSET", "HSET hash:__key__ element:50 __value__", COLLECTIONS),
    Row("HGET", "HGET hash:__key__ element:50", COLLECTIONS),
    Row("HGETALL of 100", "HGETALL hash:__key__", COLLECTIONS),
    Row("LPUSH and RPOP", "LPUSH list:__key__ element:00; RPOP list:__key__", COLLECTIONS),
    Row("LRANGE of 100", "LRANGE list:__key__ 0 99", COLLECTIONS),
    Row("SADD and SREM", "SADD one:set __value__; SREM one:set __value__"),
    Row("SISMEMBER", "SISMEMBER set:__key__ element:50", COLLECTIONS),
    Row("ZINCRBY", "ZINCRBY scores 1 __key__", COLLECTIONS),
    Row("ZRANGE of 10", "ZRANGE zset:__key__ 0 9 WITHSCORES", COLLECTIONS),
    Row("XADD", "XADD stream MAXLEN ~ 1000 * field __value__"),
    Row("MULTI of 2", "MULTI; INCR counter:__key__; INCR counter:__key__; EXEC", COLLECTIONS),
    Row("EVAL", f"EVAL {INCREMENT} 1 counter:__key__", COLLECTIONS),
    Row("PFADD", "PFADD visitors:0 __key__"),
    Row("PFCOUNT of 2", "PFCOUNT visitors:1 visitors:2"),
    Row("PFMERGE of 2", "PFMERGE visitors:all visitors:1 visitors:2"),
    Row("BITCOUNT of 1 MB", "BITCOUNT bits:1", pipeline=1),
    Row("BITPOS in 1 MB", "BITPOS bits:last 1", pipeline=1),
    Row("BITOP of 2 x 1 MB", "BITOP AND bits:both bits:1 bits:2", pipeline=1),
)


def commands(options: argparse.Namespace, table: Table) -> None:
    others = peers.chosen(options.peer or ".")
    with Contestants(options) as systems:
        builds = systems.with_variants()
        for name, (program, *settings) in builds.items():
            systems.add(name, program, *ONE_THREAD, *IN_MEMORY, *settings)
        for name, path in others.items():
            systems.add(name, path, *IN_MEMORY)
        for fleet in systems.fleets.values():
            _load_data(fleet)
        for row in (row for row in ROWS if options.wants(row.name)):
            found = systems.medians(functools.partial(_run, options, row))
            cells: dict[str, Figure] = {"CPU us/op": row.name, "pipeline": row.pipeline}
            cells |= {name: sample["cpu_us"] for name, sample in found.items()}
            fastest = min(found[name]["cpu_us"] for name in others)
            goal = ("<=", row.goal)
            for name in builds:
                cells[f"{name} / fastest peer"] = show_ratio(found[name]["cpu_us"] / fastest,
                                                             goal if name == "LoomCache" else None)
            table.line(cells | {"goal": show_goal(goal)})


def _run(options: argparse.Namespace, row: Row, fleet: Deployment) -> measure.Sample:
    return measure.for_seconds(fleet, fleet.nodes(), SECONDS * options.scale, commands=row.commands, keys=row.keys,
                               pipeline=row.pipeline, value_bytes=row.value_bytes)


def _load_data(fleet: Deployment) -> None:
    """Writes the keys of all rows, so that a row's figure does not depend on which other rows run."""
    def write(keys: int, command: str, value_bytes: int = 32) -> None:
        measure.for_each_key(fleet.nodes(), command, keys, value_bytes=value_bytes)

    measure.fill(fleet.nodes(), KEYS)
    write(COLLECTIONS, "SET expiring:__key__ __value__ EX 3600")
    for kb in LARGE_KB:
        write(LARGE_KEYS, f"SET {kb}kb:__key__ __value__", kb << 10)
    for command, element in (("HSET hash", "element:{0:02} __value__"), ("RPUSH list", "element:{0:02}"),
                             ("SADD set", "element:{0:02}"), ("ZADD zset", "{0} element:{0:02}")):
        write(COLLECTIONS, f"{command}:__key__ " + " ".join(map(element.format, range(ELEMENTS))))
    with resp.Connection(fleet.servers[0].port) as client:
        client.call("SADD", "one:set", *(f"element:{number}" for number in range(1000)))
        client.call("SETBIT", "bits:last", (8 << 20) - 1, 1)
        for number in range(3):
            client.call("PFADD", f"visitors:{number}", *(f"{number}:{visitor}" for visitor in range(50_000)))
            client.call("SET", f"bits:{number}", random.Random(number).randbytes(1 << 20))
