"""CPU cost against a lower bound, across threads, while idle, and against an earlier build (--before)."""

import argparse
import concurrent.futures
import contextlib
import functools
import os
import tempfile
import time
from collections.abc import Callable, Iterator

from .. import server
from ..deployment import Deployment
from ..wait import wait_until
from . import measure
from .table import Table
from .throughput import ALWAYS, IN_MEMORY, TYPES

KEYS = 100_000
REQUESTS = {1: 200_000, 16: 2_000_000}  # By pipeline depth.
IDLE_SECONDS = 3.0
START_SECONDS = 120
SETTLE_SECONDS = 400  # A node returns only four leaderships a second, and may hold 1,024.
FIXED_RATE = 20_000
ONE_THREAD = ("--threads", "1")
TWO_PARTITIONS = ("--partitions", "2", "--replication-factor", "1", "--cluster-view", "forwarding")
KEYS_OF_TWO_PARTITIONS = ("b", "a")  # In the slots 3300 and 15495.
COMPUTING = "local sum = 0 for i = 1, 50000 do sum = sum + i * i end return 1"

Fleets = dict[str, Deployment]
Samples = dict[str, measure.Sample]


class Contestants(contextlib.ExitStack):
    """The systems of one comparison. Leaving the context stops them."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__()
        self.options = options
        self.fleets: Fleets = {}
        self.builds = {"LoomCache": server.loomcache_path()}
        if options.before:
            self.builds["before"] = options.before

    def add(self, name: str, program: str, *settings: str, nodes: int = 0) -> None:
        """With `nodes`, it starts a cluster of that size."""
        self.fleets[name] = self.enter_context(Deployment(
            program, settings, view="redis-cluster" if nodes else "single", nodes=nodes or 1, until="answering",
            directory=tempfile.mkdtemp(dir=self.options.dir)))

    def add_builds(self, *settings: str, cluster: bool = False, suffix: str = "") -> None:
        for name, program in self.builds.items():
            self.add(name + suffix, program, *settings, nodes=3 if cluster else 0)
            if cluster:
                self.fleets[name + suffix].wait_healed(START_SECONDS)
        if cluster:
            for name in self.builds:
                self.fleets[name + suffix].wait_settled(seconds=SETTLE_SECONDS)

    def with_variants(self) -> dict[str, list[str]]:
        """The program and the extra settings of each build, and of each --variant of this build."""
        variants = {variant: [self.builds["LoomCache"], *variant.split()] for variant in self.options.variant}
        return {name: [program] for name, program in self.builds.items()} | variants

    def medians(self, run: Callable[[Deployment], measure.Sample]) -> Samples:
        with self._pinned() if self.options.pin else contextlib.nullcontext():
            return measure.interleaved(self.options.rounds, self.fleets, lambda _, fleet: run(fleet))

    @contextlib.contextmanager
    def _pinned(self) -> Iterator[None]:
        """Gives the first core to the main thread of each single server, and the others to new clients.

        Otherwise the kernel puts both on one core in some runs, which changes the cost of waking each other.
        """
        first, *others = cores = sorted(os.sched_getaffinity(0))
        if not others:
            raise RuntimeError("--pin needs two cores")
        for fleet in self.fleets.values():
            os.sched_setaffinity(fleet.servers[0].process.pid, {first})
        os.sched_setaffinity(0, others)
        try:
            yield
        finally:
            os.sched_setaffinity(0, cores)

    def load(self, *operations: str, share: float = 1, cluster: int = 0) -> Iterator[tuple[str, int, Samples]]:
        """Yields the medians of each operation at each pipeline depth. `share` shortens slow cases."""
        keys = self.options.scaled(KEYS)
        for fleet in self.fleets.values():
            measure.fill(fleet.nodes(), keys, cluster=cluster)
        for pipeline, requests in REQUESTS.items():
            for operation in operations:
                yield operation, pipeline, self.medians(functools.partial(
                    _run_load, operation=operation, pipeline=pipeline, keys=keys, cluster=cluster,
                    requests=self.options.scaled(requests * share)))


def _run_load(fleet: Deployment, **load: object) -> measure.Sample:
    return measure.with_cpu(fleet, None, lambda: measure.bench_client(fleet.nodes(), **load))


def floor(options: argparse.Namespace, table: Table) -> None:
    """CPU per operation as a multiple of that of a server that only answers +OK."""
    goals = {("LoomCache", 1): ("<=", 1.05), ("LoomCache", 16): ("<=", 1.2)}
    with Contestants(options) as systems:
        systems.add_builds(*ONE_THREAD, *IN_MEMORY)
        systems.add("Redis", "redis-server", *IN_MEMORY)
        systems.add("floor", os.path.join(server.ROOT, "build", "release", "tests", "floor_server"))
        for operation, pipeline, found in systems.load("set", "get"):
            for name in (*systems.builds, "Redis"):
                table.row(f"{name} (against the floor), pipeline {pipeline}: {operation.upper()} CPU us/op",
                          goals.get((name, pipeline)), found[name]["cpu_us"], found["floor"]["cpu_us"])


def threads(options: argparse.Namespace, table: Table) -> None:
    """Two threads against one."""
    if options.wants("script"):
        _computing_script(options, table)
    if options.wants("set-get"):
        _cpu_of_threads(options, table)


def _computing_script(options: argparse.Namespace, table: Table) -> None:
    """The throughput of a node with two partitions. Each partition has its own clients, so none waits for the other."""
    calls = options.scaled(4000)

    def run(fleet: Deployment) -> measure.Sample:
        def call_on(key: str) -> None:
            measure.redis_benchmark(fleet.servers[0].port, ["EVAL", COMPUTING, "1", key], calls, clients=8)
        began = time.monotonic()
        with concurrent.futures.ThreadPoolExecutor(2) as pool:
            list(pool.map(call_on, KEYS_OF_TWO_PARTITIONS))
        return measure.Sample(rps=2 * calls / (time.monotonic() - began))

    with Contestants(options) as systems:
        for count in ("1", "2"):
            systems.add(count, server.loomcache_path(), "--threads", count, *IN_MEMORY, *TWO_PARTITIONS, nodes=1)
            systems.fleets[count].wait_healed(START_SECONDS)
        found = systems.medians(run)
    table.row("a partition for each of 2 threads (against 1): a script that only computes, calls/s", (">=", 1.7),
              found["2"]["rps"], found["1"]["rps"])


def _cpu_of_threads(options: argparse.Namespace, table: Table) -> None:
    """CPU per operation. A fixed rate leaves the client a core of its own."""
    with Contestants(options) as systems:
        for count in ("1", "2"):
            systems.add_builds("--threads", count, *IN_MEMORY, suffix=count)
        systems.add("split", server.loomcache_path(), "--threads", "2", *IN_MEMORY, *TWO_PARTITIONS, nodes=1)
        systems.fleets["split"].wait_healed(START_SECONDS)
        results = [(operation, f"pipeline {depth}", found) for operation, depth, found in systems.load("set", "get")]
        nodes = [fleet.servers[0] for fleet in systems.fleets.values()]
        wait_until(lambda: all(node.info("stats").get("io_threads_in_use", "0") == "0" for node in nodes),
                   START_SECONDS, "the I/O threads of the full load have stopped")
        for operation in ("set", "get"):
            run = functools.partial(_run_load, operation=operation, keys=options.scaled(KEYS), rate=FIXED_RATE,
                                    requests=options.scaled(5 * FIXED_RATE))
            results.append((operation, f"{FIXED_RATE:,} ops/s", systems.medians(run)))
    for operation, load, found in results:
        what = f"(against 1), {load}: {operation.upper()} CPU us/op"
        for name in systems.builds:
            table.row(f"{name}, 2 threads {what}", ("<=", 1.15) if name == "LoomCache" else None,
                      found[name + "2"]["cpu_us"], found[name + "1"]["cpu_us"])
        table.row(f"a partition for each of 2 threads {what}", None,
                  found["split"]["cpu_us"], found["LoomCache1"]["cpu_us"])


def idle(options: argparse.Namespace, table: Table) -> None:
    """The share of a core that a node without clients uses, as the mean over the nodes of a cluster."""
    seconds = IDLE_SECONDS * options.scale

    def run(fleet: Deployment) -> measure.Sample:
        began, used = time.monotonic(), measure.cpu_seconds(fleet)
        time.sleep(seconds)
        cores = (measure.cpu_seconds(fleet) - used) / (time.monotonic() - began)
        return measure.Sample(percent=100 * cores / len(fleet.servers))

    def case(label: str, goal: str, *settings: str, cluster: bool = False) -> None:
        with Contestants(options) as systems:
            systems.add_builds(*settings, cluster=cluster)
            if not cluster:
                systems.add("Redis", "redis-server", *IN_MEMORY)
            time.sleep(seconds)  # Excludes the work of starting.
            found = systems.medians(run)
        ours = found.pop("LoomCache")["percent"]
        if not found:
            table.row(f"idle {label}: % of a core", goal, ours, None)
        for name, other in found.items():
            table.row(f"idle {label} (against {name}): % of a core", goal, ours, other["percent"])

    case("single server", "<= 0.1")
    case("node of a default cluster", "<= 1", cluster=True)
    case("node with 1,024 partitions", "<= 1.5", "--partitions", "1024", cluster=True)


def regression(options: argparse.Namespace, table: Table) -> None:
    """The ordinary throughput cases, against the build given by --before instead of Redis."""
    def show(label: str, operation: str, pipeline: int, found: Samples) -> None:
        table.rows("regression", operation, found["LoomCache"], found["before"],
                   f"{label} (against before), pipeline {pipeline}")

    def run_call(call: str, fleet: Deployment) -> measure.Sample:
        requests = options.scaled(500_000)
        return measure.with_cpu(fleet, requests, lambda: measure.redis_benchmark(
            fleet.servers[0].port, call.split(" "), requests, pipeline=16, keys=KEYS))

    with Contestants(options) as systems:
        systems.add_builds(*ONE_THREAD, *IN_MEMORY)
        for result in systems.load("set", "get"):
            show("memory", *result)
        for name, call in TYPES.items():
            show("types", name, 16, systems.medians(functools.partial(run_call, call)))
    with Contestants(options) as systems:
        systems.add_builds(*ONE_THREAD, *ALWAYS)
        for result in systems.load("set", share=0.5):
            show("always", *result)
    with Contestants(options) as systems:
        systems.add_builds(*ONE_THREAD, "--save", "", cluster=True)
        for result in systems.load("set", "get", share=0.5, cluster=1):
            show("three nodes", *result)
