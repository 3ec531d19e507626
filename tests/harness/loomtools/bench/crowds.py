"""Work whose cost must not stall a server, or grow, with the number of its clients or users."""

import argparse
import contextlib
import functools
import resource
import tempfile
import time
from collections.abc import Callable, Iterator

from .. import real_redis, resp
from ..deployment import Deployment
from ..server import Server
from ..wait import wait_until
from . import measure, peers
from .overhead import Contestants
from .table import Table

SUBSCRIBERS, MESSAGES, MESSAGE = 5000, 200, "x" * 500
JOBS, CHANGES = 2000, 100


@contextlib.contextmanager
def _clients(node: Server, count: int) -> Iterator[list[resp.Connection]]:
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(resp.Connection(node.port, timeout=60)) for _ in range(count)]
    wait_until(lambda: int(node.info("clients")["connected_clients"]) < 10, 60, "the clients are gone")


def _broadcast(at_follower: bool, fleet: Deployment) -> float:
    """Returns the longest wait of another client of the subscribers' node, in ms."""
    master = fleet.master()
    node = fleet.replicas()[0] if at_follower else master
    size = MESSAGES * len(resp.encode(["message", "news", MESSAGE]))
    with _clients(node, SUBSCRIBERS) as subscribers, resp.Connection(master.port, timeout=60) as publisher:
        for each in subscribers:
            each.call("SUBSCRIBE", "news")
        with measure.probe(f"127.0.0.1:{node.port}", commands="PING", connections=1, phases=1000,
                           seconds=3600) as bystander:
            publisher.call_all([["PUBLISH", "news", MESSAGE]] * MESSAGES)
            assert all(len(each.file.read(size)) == size for each in subscribers), "a subscriber was cut off"
    return bystander["max"]


def _job(workers: int, fleet: Deployment) -> float:
    """Returns the CPU for a job, in us. The worker that gets a job waits again at once."""
    node = fleet.master()
    node.call("DEL", "events")
    node.call("XGROUP", "CREATE", "events", "readers", "$", "MKSTREAM")
    with _clients(node, workers + 2) as (producer, reader, *waiting):
        reader.send("XREADGROUP", "GROUP", "readers", "one", "BLOCK", 0, "STREAMS", "events", ">")
        for each in waiting:
            each.send_all([["BLPOP", "jobs", 0]] * (JOBS // workers + 2))
        wait_until(lambda: int(node.info("clients")["blocked_clients"]) == workers + 1, 60, "all clients wait")

        def produce() -> measure.Sample:
            for _ in range(JOBS):
                producer.call("RPUSH", "jobs", "job")
            return measure.Sample(operations=JOBS)
        return measure.with_all_cpu(fleet, produce)["cpu_us"]


def _user_change(users: int, fleet: Deployment) -> float:
    """Returns the CPU for an ACL SETUSER, in us."""
    with resp.Connection(fleet.master().port, timeout=600) as client:
        def change() -> measure.Sample:
            for number in range(CHANGES):
                client.call("ACL", "SETUSER", f"user{number % users}", "resetkeys", f"~{time.monotonic_ns()}:*")
            return measure.Sample(operations=CHANGES)
        present = len(client.call("ACL", "USERS")) - 1
        client.call_all([["ACL", "SETUSER", f"user{number}", "on", f">password{number}", "+@read"]
                         for number in range(present, users)])
        return measure.with_all_cpu(fleet, change)["cpu_us"]


ROWS: dict[str, Callable[[Deployment], float]] = {
    "a broadcast at the master: the stall, ms": functools.partial(_broadcast, False),
    "a broadcast at a follower: the stall, ms": functools.partial(_broadcast, True),
    "a job for 90 workers: CPU us": functools.partial(_job, 90),
    "a job for 9,000 workers: CPU us": functools.partial(_job, 9000),
    "ACL SETUSER among 10 users: CPU us": functools.partial(_user_change, 10),
    "ACL SETUSER among 1,000 users: CPU us": functools.partial(_user_change, 1000),
}


def _as_sample(run: Callable[[Deployment], float], fleet: Deployment) -> measure.Sample:
    return measure.Sample(figure=run(fleet))


def crowds(options: argparse.Namespace, table: Table) -> None:
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with Contestants(options) as systems:
        for name, (program, *settings) in systems.with_variants().items():
            systems.fleets[name] = systems.enter_context(Deployment(
                program, ["--profile", "cache", "--maxmemory-process", "2gb", *settings], view="one-redis"))
        for name, program in peers.chosen(options.peer).items():
            systems.fleets[name] = systems.enter_context(
                real_redis.Replicated(tempfile.mkdtemp(dir=options.dir), program=program))
        for row, run in ROWS.items():
            if options.wants(row):
                found = systems.medians(functools.partial(_as_sample, run))
                table.line({"work": row} | {name: sample["figure"] for name, sample in found.items()})
