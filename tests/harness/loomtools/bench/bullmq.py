"""The CPU of all servers for adding and completing one BullMQ job, by the queue's length and with or without a tag."""

import argparse
import contextlib
import subprocess
from collections.abc import Iterator

from .. import applications, forwarding, real_redis, server
from ..deployment import Deployment
from . import measure, peers
from .overhead import ONE_THREAD
from .table import Goal, Table, show_goal, show_ratio

FILE = "bullmq_cost.mjs"
SHORT, LONG = 1000, 100_000  # Waiting jobs.
JOBS = 200  # In one run, for each node.
TAGGED, UNTAGGED = "with a hash tag", "without a hash tag"
NAMES = {UNTAGGED: "mail", TAGGED: "{mail}"}

# By kind and length: the name, the database and the length. Both lengths have the same name in different databases,
# because the cost depends on the partitions of the queue's keys.
Queues = dict[tuple[str, int], tuple[str, int, int]]


def bullmq(options: argparse.Namespace, table: Table) -> None:
    applications.install_for([FILE])
    long = max(options.scaled(LONG), SHORT + 1)
    queues = {(kind, waiting): (name, database, waiting)
              for kind, name in NAMES.items() for database, waiting in enumerate((SHORT, long))}
    redis, program = [each for each in peers.installed().items() if each[0].startswith("Redis")][-1]
    with Deployment.with_sentinel(server.loomcache_path(), (*ONE_THREAD, "--save", ""), forwarding.PARTITIONS) as nodes:
        ours = _costs(options, nodes, queues)
    with real_redis.single(options.dir, program=program) as single:
        theirs = _costs(options, single, queues)

    for kind, waiting in queues:
        table.line({"CPU us for a BullMQ job": f"{kind}, {waiting:,} waiting", "16 partitions": ours[kind, waiting],
                    redis: theirs[kind, waiting]})
    _show(table, f"{UNTAGGED}: {long:,} / {SHORT:,} waiting", ours[UNTAGGED, long] / ours[UNTAGGED, SHORT], ("<=", 1.2))
    for waiting in (SHORT, long):
        _show(table, f"{waiting:,} waiting: without / {TAGGED}", ours[UNTAGGED, waiting] / ours[TAGGED, waiting],
              ("<=", 3))


def _costs(options: argparse.Namespace, fleet: Deployment, queues: Queues) -> dict[tuple[str, int], float]:
    for queue in queues.values():
        with _running("fill", *queue, fleet.servers[0].port):
            pass
    jobs = max(10, int(JOBS * options.scale))
    found = measure.interleaved(options.rounds, queues, lambda _, queue: _run(fleet, jobs, queue))
    return {queue: sample["cpu_us"] for queue, sample in found.items()}


def _run(fleet: Deployment, jobs: int, queue: tuple[str, int, int]) -> measure.Sample:
    """Each node has the worker in turn, so it does not matter which one leads the queue's keys."""
    ports = fleet.ports
    seconds = 0.0
    with _running("work", *queue, jobs, *ports) as process:
        for line in process.stdout:
            seconds += measure.cpu_seconds(fleet) * {"start\n": -1, "end\n": 1}[line]
    return measure.Sample(cpu_us=seconds * 1e6 / (jobs * len(ports)))


@contextlib.contextmanager
def _running(*arguments: object) -> Iterator[subprocess.Popen]:
    """Waits for the program's end."""
    with applications.running(FILE, *arguments, stdout=subprocess.PIPE, text=True) as process:
        yield process
        if process.wait() != 0:
            raise RuntimeError(f"{FILE} {' '.join(map(str, arguments))}")


def _show(table: Table, what: str, ratio: float, goal: Goal) -> None:
    table.line({"16 partitions": what, "ratio": show_ratio(ratio, goal), "goal": show_goal(goal)})
