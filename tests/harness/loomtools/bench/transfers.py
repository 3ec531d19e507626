"""Transfers between two accounts on three nodes that forward. Both columns are LoomCache's."""

import argparse
import functools

from .. import forwarding
from ..deployment import Deployment
from . import measure
from .overhead import ONE_THREAD, Contestants
from .table import Table

ACCOUNTS = 100_000
REQUESTS = {1: 5_000, 50: 50_000}  # By the number of clients.
WAYS = {"multi": "transfer", "lua": "transfer-script"}


def transfers(options: argparse.Namespace, table: Table) -> None:
    """Between two partitions against within one; with --before, also within one against that build."""
    def run(operation: str, clients: int, _: str, case: tuple[Deployment, int]) -> measure.Sample:
        fleet, partitions = case
        requests = options.scaled(REQUESTS[clients])
        return measure.with_cpu(fleet, requests, lambda: measure.bench_client(
            fleet.nodes(), operation=operation, partitions=partitions, keys=ACCOUNTS, requests=requests,
            connections=clients))

    with Contestants(options) as systems:
        systems.add_builds(*ONE_THREAD, "--save", "", "--cluster-view", "forwarding",
                           "--partitions", str(forwarding.PARTITIONS), cluster=True)
        cases = {name: (fleet, 1) for name, fleet in systems.fleets.items()}
        cases["two"] = (systems.fleets["LoomCache"], forwarding.PARTITIONS)
        for clients in REQUESTS:
            for way, operation in WAYS.items():
                found = measure.interleaved(options.rounds, cases, functools.partial(run, operation, clients))
                table.rows("transfers", way, found["two"], found["LoomCache"],
                           f"two partitions (against one), {clients} clients")
                if options.before:
                    table.rows("regression", way, found["LoomCache"], found["before"],
                               f"one partition (against before), {clients} clients")
