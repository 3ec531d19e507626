"""What the default log and its checkpoints add to pipelined SET on a single server."""

import argparse
import functools
import time

from ..deployment import Deployment
from . import measure
from .overhead import KEYS, ONE_THREAD, Contestants
from .table import Table, show_ratio
from .throughput import IN_MEMORY

SECONDS = 5.0  # Of one run. A default server takes a checkpoint about every four million operations.
SETTLE_SECONDS = 1.0  # For the last sync, which would otherwise disturb the next run and go uncounted.
# At full load, background threads must take a core from the client or the server of a machine with two.
LOADS = {"full": 0, "400,000 ops/s": 400_000}
CPU_GOAL = ("<=", 1.25)
WITHOUT_LOG = "without a log"


def log(options: argparse.Namespace, table: Table) -> None:
    with Contestants(options) as systems:
        builds = systems.with_variants()
        for name, (program, *settings) in builds.items():
            systems.add(name, program, *ONE_THREAD, *settings)
        systems.add(WITHOUT_LOG, systems.builds["LoomCache"], *ONE_THREAD, *IN_MEMORY)
        for keys in (KEYS, 10 * KEYS):
            for fleet in systems.fleets.values():
                measure.fill(fleet.nodes(), keys)
            for load, rate in LOADS.items():
                if not options.wants(f"{keys} {load}"):
                    continue
                found = systems.medians(functools.partial(_run, SECONDS * options.scale, keys, rate))
                for name, sample in found.items():
                    ratio = sample["cpu_us"] / found[WITHOUT_LOG]["cpu_us"]
                    goal = CPU_GOAL if name == "LoomCache" else None
                    table.line({"keys": keys, "load": load, "server": name, "ops/s": sample["rps"],
                                "CPU us/op": sample["cpu_us"], "ratio": show_ratio(ratio, goal),
                                "p99 ms": sample["p99"], "p99.9 ms": sample["p999"]})


def _run(seconds: float, keys: int, rate: int, fleet: Deployment) -> measure.Sample:
    def load() -> measure.Sample:
        sample = measure.bench_client(fleet.nodes(), seconds=seconds, keys=keys, pipeline=16, rate=rate)
        time.sleep(SETTLE_SECONDS)
        return sample
    return measure.with_cpu(fleet, None, load)
