"""Three aged nodes with default settings through the master's address, against a master with two replicas."""

import argparse
import dataclasses

from .. import real_redis
from . import real_programs, side_by_side
from .one_address import GET, HITS, SET
from .side_by_side import Load, Row, Setup
from .table import Table

CACHE = Setup((), {"view": "one-redis"}, real_redis.Replicated, at_master=True, aged="cache")
STORE = dataclasses.replace(real_programs.DEFAULT, at_master=True, aged="store")
SIZES = (("100 bytes", 100, 0.9), ("1 kB", 1000, 0.9), ("30 kB", 30_000, 1.1))  # Each with its goal.
LOW_RATE = {"rate": 3000, "keys": 10_000, "value_bytes": 100}


def defaults(options: argparse.Namespace, table: Table) -> None:
    rows = []
    for name, command in ("SET", SET), ("GET", GET):
        rows += [Row(f"{name} of {title}", CACHE, Load(command, side_by_side.values(size), SET), goal)
                 for title, size, goal in SIZES]
        rows += [Row(f"{name}, pipelined", CACHE, Load(command, HITS, SET), 0.9),
                 Row(f"{name}, 3,000 a second", CACHE, Load(command, LOW_RATE, SET), 1.2)]
    rows.append(Row("SET of 30 kB in a store", STORE, Load(SET, side_by_side.values(30_000), SET), 1.0))
    rows += [dataclasses.replace(row, setup=STORE, goal=1.3)
             for row in real_programs.ROWS if row.setup is real_programs.DEFAULT]
    real_programs.require(options, rows)
    side_by_side.compare(options, table, rows)
