"""Splits the only partition of three nodes and merges it again, under a load at fixed times."""

import argparse
import contextlib
import dataclasses
import functools
import time
from collections.abc import Callable

from .. import forwarding, resp, server
from ..deployment import Deployment
from ..wait import POLL_SECONDS, wait_until
from . import measure
from .overhead import ONE_THREAD, Contestants
from .table import Figure, Table

SETTINGS = (*ONE_THREAD, "--save", "", "--cluster-view", "forwarding", "--partitions", "1")
RATE = 1000  # Of each probe, in operations a second.
VALUE_BYTES = 200
KEY_BYTES = 256  # About the memory of a key with such a value.
QUIET_SECONDS = 10.0
LIMIT_SECONDS = 1800
HASHES = 8


@dataclasses.dataclass(frozen=True)
class Shape:
    """What fills the partition: strings, and HASHES hashes that clients keep writing."""

    name: str
    hash_fields: int = 0  # Of each hash, unless the hashes would then take more than half of the size.


SHAPES = (Shape("strings"), Shape("hashes of 10,000", 10_000), Shape("hashes of 200,000", 200_000))


def split(options: argparse.Namespace, table: Table) -> None:
    for megabytes in options.megabytes or (100, 1000):
        for shape in SHAPES:
            if options.wants(shape.name):
                with Contestants(options) as systems:
                    systems.add("LoomCache", server.loomcache_path(), *SETTINGS, nodes=forwarding.NODES)
                    _measure(options, table, systems.fleets["LoomCache"], shape, megabytes)


def _measure(options: argparse.Namespace, table: Table, fleet: Deployment, shape: Shape, megabytes: int) -> None:
    fleet.wait_healed()
    fleet.wait_settled()
    items = megabytes * 1_000_000 // KEY_BYTES
    fields = min(shape.hash_fields, items // 2 // HASHES)
    probes = _fill(fleet, items - fields * HASHES, fields)
    contents = _contents(fleet)
    phases: dict[str, Callable[[], None]] = {
        "no move": lambda: time.sleep(max(1.0, QUIET_SECONDS * options.scale)),
        "split": functools.partial(_change, fleet, 2),
        "merge": functools.partial(_change, fleet, 1),
    }
    for _ in range(options.rounds):
        for phase, run in phases.items():
            time.sleep(QUIET_SECONDS * options.scale)  # The last phase may have started a checkpoint.
            table.line({"MB": str(megabytes), "data": shape.name if fields == shape.hash_fields else
                        f"hashes of {fields:,}", "phase": phase, **_under_load(fleet, probes, run)})
            assert _contents(fleet) == contents, f"the number of keys or fields changed during: {phase}"


def _fill(fleet: Deployment, keys: int, fields: int) -> list[measure.Options]:
    """Returns the probes. They only use existing keys and fields."""
    leader = fleet.leader_of("key")
    address = f"{leader.host}:{leader.port}"
    measure.fill(address, keys, value_bytes=VALUE_BYTES)
    probes: list[measure.Options] = [{"operation": name, "keys": keys, "rate": RATE} for name in ("get", "set")]
    for number in range(HASHES if fields else 0):
        writes: measure.Options = {"commands": f"HSET hash:{number} __key__ __value__", "keys": fields}
        measure.bench_client(address, requests=fields, sequential=1, pipeline=64, connections=4,
                             value_bytes=VALUE_BYTES, **writes)
        probes.append(writes | {"rate": RATE / HASHES, "connections": 6})
    return probes


def _contents(fleet: Deployment) -> list[int]:
    node = fleet.servers[0]
    return [node.call("DBSIZE"), *(node.call("HLEN", f"hash:{number}") for number in range(HASHES))]


def _change(fleet: Deployment, partitions: int) -> None:
    """Returns when all nodes have that many partitions, and no move is left."""
    fleet.servers[0].call("CLUSTER", "PARTITIONS", partitions, timeout=60)
    wanted = {f"cluster_partitions:{partitions}", "cluster_slot_moves:0"}
    for node in fleet.servers:
        with resp.Connection(node.port) as client:
            wait_until(lambda: wanted <= set(client.call("CLUSTER", "INFO").decode().split()),
                       LIMIT_SECONDS, f"{node.name} has {partitions} partitions", POLL_SECONDS)


def _under_load(fleet: Deployment, probes: list[measure.Options], run: Callable[[], None]) -> dict[str, Figure]:
    """Memory is the resident size of the largest node. The first two probes, GET and SET, give the latencies."""
    before = max(node.rss_bytes() for node in fleet.servers)
    for node in fleet.servers:
        node.reset_peak_rss()
    with contextlib.ExitStack() as stack:
        samples = [stack.enter_context(measure.probe(fleet.nodes(), value_bytes=VALUE_BYTES, **each))
                   for each in probes]
        began = time.monotonic()
        run()
        seconds = time.monotonic() - began
    return {"s": seconds,
            "MB before": before / 1e6,
            "peak MB": max(node.peak_rss_bytes() for node in fleet.servers) / 1e6,
            "GET p99.9 ms": samples[0]["p999"],
            "SET p99.9 ms": samples[1]["p999"],
            "longest pause ms": max(each["max"] for each in samples),
            "operations": f"{sum(each['operations'] for each in samples):,}",
            "errors": str(sum(each["errors"] for each in samples))}
