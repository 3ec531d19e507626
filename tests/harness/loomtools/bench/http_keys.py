"""The CPU of a key over HTTP, against the same command over RESP on the same server."""

import argparse
import functools

from .. import real_redis
from ..deployment import Deployment
from . import measure
from .overhead import Contestants
from .side_by_side import SECONDS, values
from .table import Table, show_goal, show_ratio

GOAL = ("<=", 1.3)
ROWS = {"GET of 100 bytes": ("get", 100), "PUT of 100 bytes": ("set", 100), "GET of 10 kB": ("get", 10_000),
        "PUT of 10 kB": ("set", 10_000)}


def _run(options: argparse.Namespace, load: measure.Options, _: str, way: tuple[Deployment, bool]) -> measure.Sample:
    fleet, over_http = way
    node = fleet.servers[0]
    address = f"127.0.0.1:{node.ports['http'] if over_http else node.port}"
    return measure.for_seconds(fleet, address, SECONDS * options.scale, http=int(over_http), **load)


def http_keys(options: argparse.Namespace, table: Table) -> None:
    with Contestants(options) as systems:
        for name, (program, *settings) in systems.with_variants().items():
            systems.fleets[name] = systems.enter_context(Deployment(
                program, [*real_redis.IN_MEMORY, "--io-threads", "1", "--http-data", "yes", *settings],
                serves=["http"]))
        for row, (operation, size) in ROWS.items():
            if not options.wants(row):
                continue
            for name, fleet in systems.fleets.items():
                measure.fill(fleet.nodes(), **values(size))
                found = measure.interleaved(options.rounds, {"RESP": (fleet, False), "HTTP": (fleet, True)},
                                            functools.partial(_run, options, values(size) | {"operation": operation}))
                resp_us, http_us = found["RESP"]["cpu_us"], found["HTTP"]["cpu_us"]
                table.line({"work": row, "system": name, "RESP CPU us/op": resp_us, "HTTP CPU us/op": http_us,
                            "HTTP ops/s": found["HTTP"]["rps"], "ratio": show_ratio(http_us / resp_us, GOAL),
                            "goal": show_goal(GOAL)})
