"""Measures rows of work on each build and on the peers in one run, and prints a line for each row and system."""

import argparse
import contextlib
import dataclasses
import functools
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Sequence
from typing import Any

from .. import forwarding, real_redis, resp
from ..aged.servers import Aged, age_peer
from ..deployment import Deployment
from . import measure, peers, profile
from .overhead import Contestants, Fleets, Samples
from .table import Table, show_goal, show_ratio

SECONDS = 4.0  # Of one run.
AGED_MB = 256
DATA_BYTES, KEYS_MAX = 30_000_000, 100_000


class RunFailed(Exception):
    """Names the row and the system."""


@dataclasses.dataclass(frozen=True, eq=False)
class Setup:
    """What is compared: LoomCache with `settings` in a `shape` of Deployment, and a `peer` from real_redis."""
    settings: Sequence[str]
    shape: dict[str, Any]
    peer: Callable[..., Deployment]
    peer_settings: Sequence[str] = ()
    at_master: bool = False  # Otherwise the clients spread over LoomCache's nodes.
    aged: str = ""  # A role of Aged. The peer gets the same filler.


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    setup: Setup
    run: Callable[[argparse.Namespace, Deployment], measure.Sample]
    goal: float | None = None  # The highest wanted ratio of CPU.
    against: "Row | None" = None  # The ratio is to this row on the same system, instead of to the last peer.


@dataclasses.dataclass(frozen=True)
class Load:
    """A run of bench_client on a system that is emptied, unless it is aged. It lasts SECONDS, or its requests."""
    commands: str
    options: measure.Options
    prepare: str = ""  # Is sent once for each key before the run.
    script: str = ""  # Is loaded before the run.
    peer_commands: str = ""

    def __call__(self, options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
        is_replicated = isinstance(fleet, real_redis.Replicated)
        nodes = ",".join(f"127.0.0.1:{port}" for port in dict.fromkeys(client_ports(options, fleet)))
        if not options.setup.aged:
            fleet.servers[0].call("FLUSHDB")
        if self.script:
            fleet.servers[0].call("SCRIPT", "LOAD", self.script)
        if self.prepare:
            measure.for_each_key(nodes, self.prepare, self.options["keys"],
                                 value_bytes=self.options.get("value_bytes", 100))
        load = self.options if "requests" in self.options else self.options | {"seconds": SECONDS * options.scale}
        commands = self.peer_commands if is_replicated and self.peer_commands else self.commands
        return measure.with_all_cpu(fleet, lambda: measure.bench_client(
            nodes, tolerated=("-TRYAGAIN",), commands=commands, **load))


def client_ports(options: argparse.Namespace, fleet: Deployment) -> list[int]:
    """A port for each group of clients."""
    if options.setup.at_master or isinstance(fleet, real_redis.Replicated):
        return [fleet.master().port] * forwarding.NODES
    return list(fleet.ports)


def values(size: int) -> measure.Options:
    """The options of bench_client for values of this size."""
    return {"value_bytes": size, "keys": min(DATA_BYTES // size, KEYS_MAX)}


def wanted(options: argparse.Namespace, rows: Sequence[Row]) -> list[Row]:
    """The rows that --only names, and those that they are compared with."""
    named = [row for row in rows if options.wants(row.name)]
    return [row for row in rows if row in named or any(each.against is row for each in named)]


def partitions_of(fleet: Deployment) -> str:
    """The present number, which the cluster may have chosen. It is "-" for a peer and for a single server."""
    return "-" if fleet.view == "single" else str(int(fleet.servers[0].call("CONFIG", "GET", "partitions")[1]))


def compare(options: argparse.Namespace, table: Table, rows: Sequence[Row]) -> None:
    """Raises an error for rows that have failed only after it has measured the others."""
    rows, others = wanted(options, rows), peers.chosen(options.peer)
    found: dict[str, Samples] = {}
    for setup in dict.fromkeys(row.setup for row in rows):
        with Contestants(options) as systems:
            _start(systems, setup, others)
            for row in rows:
                if row.setup is setup and (not row.against or row.against.name in found):
                    try:
                        found[row.name] = measure.interleaved(options.rounds, systems.fleets,
                                                              functools.partial(_run, options, row))
                    except RunFailed as error:
                        print(error, file=sys.stderr)
                    else:
                        _show(table, row, found, systems.fleets, list(others))
    if failed := [row.name for row in rows if row.name not in found]:
        raise RuntimeError("no figures for " + "; ".join(failed))


def _start(systems: Contestants, setup: Setup, others: dict[str, str]) -> None:
    """All systems start before the first cluster is waited for."""
    def folder() -> str:
        return tempfile.mkdtemp(dir=systems.options.dir)

    builds = systems.with_variants()
    deploy: Callable[..., Deployment] = functools.partial(Deployment, until="started")
    if setup.aged:
        deploy = functools.partial(Aged, role=setup.aged, limit_mb=AGED_MB)
    for name, (program, *settings) in builds.items():
        systems.fleets[name] = systems.enter_context(deploy(
            program, [*setup.settings, *settings], directory=folder(), **setup.shape))
    for name, program in others.items():
        systems.fleets[name] = systems.enter_context(setup.peer(folder(), *setup.peer_settings, program=program))
        if setup.aged:
            age_peer(systems.fleets[name], setup.aged, AGED_MB)
    for name in builds:
        systems.fleets[name].wait_for("complete")


def _run(options: argparse.Namespace, row: Row, system: str, fleet: Deployment) -> measure.Sample:
    try:
        is_profiled = options.profile and re.search(options.profile, system, re.IGNORECASE)
        with profile.profiled(fleet, f"{row.name} on {system}") if is_profiled else contextlib.nullcontext():
            return row.run(type(options)(**vars(options), setup=row.setup), fleet)
    except (OSError, RuntimeError, subprocess.SubprocessError, resp.ReplyError) as error:
        raise RunFailed(f"{row.name} has failed on {system}: {error}") from error


def _show(table: Table, row: Row, found: dict[str, Samples], fleets: Fleets, others: list[str]) -> None:
    samples = found[row.name]
    for name, sample in samples.items():
        goal = ("<=", row.goal) if row.goal and name not in ("before", *others) else None
        to_peer = sample["cpu_us"] / samples[others[-1]]["cpu_us"]
        ratio = sample["cpu_us"] / found[row.against.name][name]["cpu_us"] if row.against else to_peer
        table.line({"work": row.name, "system": name, "partitions": partitions_of(fleets[name]),
                    "ops/s": sample["rps"], "p99 ms": sample.get("p99"), "worst ms": sample.get("max"),
                    "errors": sample.get("errors"), "CPU us/op": sample["cpu_us"],
                    "least": sample["cpu_us_min"], "most": sample["cpu_us_max"],
                    "in the kernel": sample.get("kernel_us"),
                    f"against {others[-1]}": show_ratio(to_peer, None if row.against else goal),
                    "against its own": f"{row.against.name}: {show_ratio(ratio, goal)}" if row.against else "",
                    "goal": show_goal(goal)})
