"""Clients that use any of three nodes with 16 partitions, against clients at the leader of a single partition."""

import argparse
import dataclasses
import functools

from .. import forwarding, resp
from ..deployment import Deployment
from . import measure
from .overhead import KEYS, ONE_THREAD, START_SECONDS, Contestants, Samples
from .table import Goal, Table, show_goal, show_ratio

SECONDS = 5.0  # Of one run.
SETTINGS = (*ONE_THREAD, "--save", "", "--cluster-view", "forwarding")
MANY = ("--partitions", str(forwarding.PARTITIONS))
ONE, RELAXED = ", one partition", ", partition order"
# A build's clusters, by the suffix of their names.
CLUSTERS = {"": MANY, ONE: ("--partitions", "1"), RELAXED: (*MANY, "--pipeline-order", "partition")}


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    commands: str
    pipeline: int
    goal: float
    cluster: str = ""


ROWS = (
    Row("GET", "GET __key__", 16, 2),
    Row("SET", "SET __key__ __value__", 16, 2.5),
    Row("SET in partition order", "SET __key__ __value__", 16, 1.5, RELAXED),
    Row("MGET", "MGET" + " __key__" * 10, 1, 2.5),
    Row("MSET", "MSET" + " __key__ __value__" * 10, 1, 3),
)


def any_node(options: argparse.Namespace, table: Table) -> None:
    rows = [row for row in ROWS if options.wants(row.name)]
    with Contestants(options) as systems:
        builds = systems.with_variants()

        def start(build: str, suffix: str) -> None:
            program, *settings = builds[build]
            systems.add(build + suffix, program, *SETTINGS, *CLUSTERS[suffix], *settings, nodes=forwarding.NODES)

        # All clusters start before the first one is waited for.
        for build in builds:
            start(build, "")
            if rows:
                start(build, ONE)
            if (any(row.cluster == RELAXED for row in rows)
                    and systems.fleets[build].servers[0].call("CONFIG", "GET", "pipeline-order")):
                start(build, RELAXED)
        for fleet in systems.fleets.values():
            _prepare(fleet)

        for row in rows:
            able = [build for build in builds if build + row.cluster in systems.fleets]
            if not able:
                continue
            cases = {build: systems.fleets[build + row.cluster] for build in able}
            cases |= {build + ONE: systems.fleets[build + ONE] for build in able}
            found = measure.interleaved(options.rounds, cases, functools.partial(_run, options, row))
            _show(table, f"{row.name}, pipeline {row.pipeline}: CPU us/op", ("<=", row.goal), found, "cpu_us")
        if options.wants("enqueue"):
            cases = {name: systems.fleets[build] for build in builds for name in (build, build + ONE)}
            found = measure.interleaved(options.rounds, cases, functools.partial(_enqueue, options))
            _show(table, "enqueue: transactions/s", (">=", 0.33), found, "rps")


def _prepare(fleet: Deployment) -> None:
    ports = fleet.ports
    fleet.wait_healed(START_SECONDS)
    forwarding.wait_balanced(ports)
    forwarding.wait_for_transactions(ports)
    measure.fill(fleet.nodes(), KEYS)  # Not scaled, because transactions on fewer keys conflict more often.


def _run(options: argparse.Namespace, row: Row, name: str, fleet: Deployment) -> measure.Sample:
    nodes = fleet.nodes()
    if name.endswith(ONE):
        _, _, (leader, *_) = resp.slot_ranges(fleet.servers[0].port)[-1]  # The first entries list every node.
        nodes = f"127.0.0.1:{leader}"
    return measure.for_seconds(fleet, nodes, SECONDS * options.scale, commands=row.commands, pipeline=row.pipeline,
                               keys=KEYS)


def _enqueue(options: argparse.Namespace, name: str, fleet: Deployment) -> measure.Sample:
    """Sidekiq's transaction, through any node. A hash tag puts both keys into one of the 16 partitions."""
    tag = "{sidekiq}" if name.endswith(ONE) else ""
    names, queue = f"{tag}queues", f"{tag}queue:default"
    assert (forwarding.partition_of(names) == forwarding.partition_of(queue)) == bool(tag)
    fleet.servers[0].call("DEL", queue)
    sample = measure.bench_client(
        fleet.nodes(), tolerated=("-TRYAGAIN",), seconds=SECONDS * options.scale, value_bytes=200,
        commands=f"MULTI; SADD {names} default; LPUSH {queue} __value__; EXEC")
    committed_share = fleet.servers[0].call("LLEN", queue) / sample["operations"]
    return measure.Sample(rps=sample["rps"] * committed_share)


def _show(table: Table, what: str, goal: Goal, found: Samples, figure: str) -> None:
    for build in (name for name in found if not name.endswith(ONE)):
        many, one = found[build][figure], found[build + ONE][figure]
        own_goal = None if build == "before" else goal
        table.line({"through any node": what, "build": build, "16 partitions": many, "one partition": one,
                    "ratio": show_ratio(many / one, own_goal), "goal": show_goal(own_goal)})
