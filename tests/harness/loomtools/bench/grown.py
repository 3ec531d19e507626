"""Job queues and a limiter without hash tags, beside pages that have made one Redis split over six nodes."""

import argparse
import dataclasses
import os
import time

from .. import growing, resp
from ..aged.servers import FILLER_DATABASE
from ..deployment import Deployment
from ..wait import wait_until
from . import measure, one_address, real_programs, side_by_side
from .side_by_side import Row
from .table import Table

NODES, PAGES, PAGE_BYTES = 6, 20_000, 5000
CALM_SECONDS = 8  # Within this time, the cluster begins a split or a regrouping that is due.
SETUP = dataclasses.replace(real_programs.DEFAULT, settings=("--partition-size-max", "32mb"),
                            shape={"view": "one-redis", "nodes": NODES}, at_master=True)


def _wait_for_calm(fleet: Deployment) -> None:
    busy_at = time.monotonic()

    def is_calm() -> bool:
        nonlocal busy_at
        if not growing.is_at_rest(fleet.servers):
            busy_at = time.monotonic()
        return time.monotonic() - busy_at >= CALM_SECONDS
    wait_until(is_calm, 300, "the cluster is at rest")


def _add_pages(fleet: Deployment) -> None:
    with resp.Connection(fleet.master().port) as client:
        client.call("SELECT", FILLER_DATABASE)
        if client.call("DBSIZE") == 0:
            for first in range(0, PAGES, 100):
                client.call_all([("SET", f"page:{n}", os.urandom(PAGE_BYTES)) for n in range(first, first + 100)])
            _wait_for_calm(fleet)


def _after_learning(row: Row) -> Row:
    """The first run on each cluster does not count."""
    prepared: list[Deployment] = []

    def run(options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
        if fleet.view != "single" and fleet not in prepared:
            prepared.append(fleet)
            _add_pages(fleet)
            if side_by_side.partitions_of(fleet) != "1":
                row.run(options, fleet)
                _wait_for_calm(fleet)
        return row.run(options, fleet)
    return Row(row.name, SETUP, run)


def grown(options: argparse.Namespace, table: Table) -> None:
    rows = [*(row for row in real_programs.ROWS if row.name in ("BullMQ", "Sidekiq")),
            one_address.limiter(500, connections=60)]
    real_programs.require(options, rows)
    side_by_side.compare(options, table, [_after_learning(row) for row in rows])
