"""The serial time: the CPU of the thread that executes commands, beside a peer with I/O threads.

Its reciprocal is the most that a server can do on any number of cores. It shows only while that thread is the
bottleneck, because otherwise the thread also sleeps or spins. A large machine gets there with enough I/O threads and
clients. On a small one, a brake takes most of that thread's core. Each setting of the brake gives an upper bound, so
all systems get the same settings, and their lowest median counts.
"""

import argparse
import contextlib
import dataclasses
import os
import pathlib
import statistics
import subprocess
import tempfile
import time
from collections.abc import Iterator, Sequence

from .. import real_redis, resp, server
from ..deployment import Deployment
from ..wait import POLL_SECONDS, wait_until
from . import measure, peers
from .one_server import tls_settings
from .overhead import Contestants
from .table import Table, show_ratio

KEYS = 5_000_000
CONNECTIONS = 400
WARM_SECONDS, WINDOW_SECONDS = 0.15, 0.4
LARGE_CORES, THREADS_MAX = 12, 9
PERIOD_US = 1500
# With less than 5 % of a core, the kernel would let the thread catch up in bursts.
FREE_US, PIPELINED_FREE_US = (PERIOD_US, 160, 90), (PERIOD_US, 400, 200)
SCRIPT = "return(redis.call('get',KEYS[1]))"
SHAPES = {"single": (), "cache": ("--profile", "cache", "--maxmemory-process", "8gb"), "store": ("--profile", "store")}


@dataclasses.dataclass(frozen=True)
class Row:
    commands: str  # As for bench_client.
    keys: int = KEYS
    value_bytes: int = 100
    fill: str = "SET __key__ __value__"
    pipeline: int = 1
    tls: bool = False
    has_subscriber: bool = False
    shape: str = "single"
    load: tuple[tuple[str, object], ...] = ()  # Replaces the options of bench_client. `commands` is only counted.

    @property
    def setup(self) -> "Row":
        """Equal for the rows that can share their servers and keys."""
        return Row("", self.keys, self.value_bytes, self.fill, shape=self.shape)


GET, SET, HSET = "GET __key__", "SET __key__ __value__", "HSET __key__ field __value__"
ROWS = {
    "GET of 100 bytes, 10,000 keys": Row(GET, keys=10_000),
    "GET of 100 bytes": Row(GET),
    "SET of 100 bytes": Row(SET),
    "GET over TLS": Row(GET, tls=True),
    "GET, pipeline 16": Row(GET, pipeline=16),
    "SET, pipeline 16": Row(SET, pipeline=16),
    "MGET of 10": Row("MGET" + " __key__" * 10),
    "a script": Row(f"EVAL {SCRIPT} 1 __key__"),
    "PUBLISH to one subscriber": Row("PUBLISH news __value__", has_subscriber=True),
    "GET of 1 kB": Row(GET, KEYS // 10, 1000),
    "SET of 1 kB": Row(SET, KEYS // 10, 1000),
    "GET of 16 kB": Row(GET, KEYS // 100, 16_000),
    "SET of 16 kB": Row(SET, KEYS // 100, 16_000),
    "HGET": Row("HGET __key__ field", KEYS // 2, 40, HSET),
    "HSET": Row(HSET, KEYS // 2, 40, HSET),
    "SET at the master of a cache": Row(SET, KEYS // 5, shape="cache"),
    "SET at the master of a store": Row(SET, KEYS // 5, shape="store"),
}


class Machine:
    """The first core is for the measured thread alone. Other threads and the clients share the rest."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.first, *self.others = sorted(os.sched_getaffinity(0))
        if not self.others:
            raise RuntimeError("it needs two cores")
        cores = 1 + len(self.others)
        self.brakes = cores < LARGE_CORES if options.brake is None else options.brake
        self.threads = options.io_threads or (2 if self.brakes else max(2, min(cores // 2, THREADS_MAX)))
        self.thread_settings = ["--io-threads", str(self.threads), "--io-threads-always-active", "yes"]
        self.clients = max(1, min(cores - self.threads, 2 * self.threads))

    def pin(self, fleet: Deployment, measured: server.Server) -> None:
        for node in fleet.servers:
            for thread in map(int, os.listdir(f"/proc/{node.process.pid}/task")):
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(thread, [self.first] if thread == measured.process.pid else self.others)

    @contextlib.contextmanager
    def for_clients(self) -> Iterator[None]:
        """The processes that start within the block leave the first core alone."""
        os.sched_setaffinity(0, self.others)
        try:
            yield
        finally:
            os.sched_setaffinity(0, [self.first, *self.others])

    def settings_of_brake(self, row: Row) -> Sequence[int]:
        if not self.brakes:
            return [PERIOD_US]
        return PIPELINED_FREE_US if row.pipeline > 1 or row.shape != "single" else FREE_US

    @contextlib.contextmanager
    def braked(self, free_us: int) -> Iterator[None]:
        """The brake ends by itself, just after the block."""
        if free_us == PERIOD_US:
            yield
            return
        total_ms = round((WARM_SECONDS + WINDOW_SECONDS) * 1000) + 100
        with subprocess.Popen([os.path.join(server.ROOT, "build/release/tests/bench_brake"), f"--core={self.first}",
                               f"--period-us={PERIOD_US}", f"--free-us={free_us}", f"--total-ms={total_ms}"]) as brake:
            yield
        if brake.returncode != 0:
            raise RuntimeError("the brake has failed")


def _progress(client: resp.Connection, node: server.Server, command: str) -> tuple[int, int, float, float]:
    """The calls of the command so far, the main thread's nanoseconds, the CPU of all threads, and the time."""
    facts = resp.parse_info(client.call("INFO", "commandstats")).get(f"cmdstat_{command}", "calls=0")
    pid = node.process.pid
    main_ns = int(pathlib.Path(f"/proc/{pid}/task/{pid}/schedstat").read_text().split()[0])
    return int(facts.split(",")[0].removeprefix("calls=")), main_ns, measure.cpu_seconds(node), time.monotonic()


@contextlib.contextmanager
def _subscriber(node: server.Server) -> Iterator[None]:
    """Another process discards its messages."""
    with resp.Connection(node.port) as client:
        client.call("SUBSCRIBE", "news")
        client.socket.setblocking(True)
        with subprocess.Popen(["cat"], stdin=client.socket.fileno(), stdout=subprocess.DEVNULL) as reader:
            try:
                yield
            finally:
                reader.kill()


def _sample(machine: Machine, row: Row, keys: int, fleet: Deployment, free_us: int) -> measure.Sample:
    node, command = fleet.master(), row.commands.split()[0].lower()
    port = node.ports["tls"] if row.tls else node.port
    with contextlib.ExitStack() as stack:
        client = stack.enter_context(resp.Connection(node.port))
        if row.has_subscriber:
            stack.enter_context(_subscriber(node))
        before = _progress(client, node, command)[0]
        load = dict(row.load) or {"commands": row.commands, "keys": keys, "value_bytes": row.value_bytes}
        for seed in range(machine.clients):
            stack.enter_context(measure.probe(
                f"127.0.0.1:{port}", tls=int(row.tls), pipeline=row.pipeline,
                connections=CONNECTIONS // machine.clients, seed=time.monotonic_ns() + seed, **load))
        wait_until(lambda: _progress(client, node, command)[0] > before, 60, "the clients have connected", POLL_SECONDS)
        machine.pin(fleet, node)
        with machine.braked(free_us):
            time.sleep(WARM_SECONDS)
            began = _progress(client, node, command)
            time.sleep(WINDOW_SECONDS)
            calls, main_ns, cpu, seconds = (b - a for a, b in zip(began, _progress(client, node, command)))
    return measure.Sample(serial_us=main_ns / calls / 1e3, total_us=cpu * 1e6 / calls, rps=calls / seconds)


def _start(systems: Contestants, machine: Machine, shape: str, peer_name: str, peer: str) -> None:
    def folder() -> str:
        return tempfile.mkdtemp(dir=systems.options.dir)

    threads = machine.thread_settings
    programs = {name: [*command, *threads] for name, command in systems.with_variants().items()}
    programs |= {peer_name: [peer, *threads], f"{peer_name}, one thread": [peer]}
    for name, (program, *settings) in programs.items():
        if shape == "single":
            fleet = Deployment(program, [*real_redis.IN_MEMORY, *tls_settings(systems.options.dir), *settings],
                               serves=["tls"], directory=folder())
        elif program == peer:
            log = ["--appendonly", "yes", "--appendfsync", "always"] if shape == "store" else []
            fleet = real_redis.Replicated(folder(), *log, program=program)
            fleet.servers[0].command += settings  # The replicas' I/O threads would only spin.
        else:
            fleet = Deployment(program, [*SHAPES[shape], *settings], view="one-redis", directory=folder())
        systems.fleets[name] = systems.enter_context(fleet)


def measure_row(options: argparse.Namespace, machine: Machine, row: Row, fleets: dict[str, Deployment],
                unthreaded: str = "") -> dict[str, measure.Sample]:
    """The serial time is the lowest of all settings. The other figures are from the run without the brake."""
    trials = {(name, free_us): fleet for name, fleet in fleets.items() for free_us in machine.settings_of_brake(row)
              if name != unthreaded or free_us == PERIOD_US}
    found = measure.interleaved(options.rounds, trials, lambda trial, fleet: _sample(
        machine, row, options.scaled(row.keys), fleet, trial[1]))
    return {name: measure.Sample(found[name, PERIOD_US], serial_us=min(
        sample["serial_us"] for (each, _), sample in found.items() if each == name)) for name in fleets}


def _fill(options: argparse.Namespace, machine: Machine, setup: Row, fleet: Deployment) -> None:
    node, keys = fleet.master(), options.scaled(setup.keys)
    machine.pin(fleet, node)
    measure.bench_client(f"127.0.0.1:{node.port}", commands=setup.fill, requests=keys, keys=keys, sequential=1,
                         value_bytes=setup.value_bytes, connections=50, pipeline=100_000 // (setup.value_bytes + 900))


def ceiling(options: argparse.Namespace, table: Table) -> None:
    machine, (peer_name, peer) = Machine(options), peers.chosen(options.peer).popitem()
    unthreaded = f"{peer_name}, one thread"
    rows = {name: row for name, row in ROWS.items() if options.wants(name)}
    ratios: dict[str, list[float]] = {}

    def show(name: str, system: str, found: dict[str, measure.Sample]) -> None:
        own, theirs = found[system], found[peer_name]
        ratio = own["serial_us"] / theirs["serial_us"]
        # On a machine that is too small for the row, the peer's main thread spins until its I/O thread gets a core.
        peer_spins = theirs["serial_us"] > found[unthreaded]["serial_us"]
        if rows[name].shape == "single" and not peer_spins:
            ratios.setdefault(system, []).append(ratio)
        total_ratio = own["total_us"] / found[unthreaded]["total_us"]
        table.line({"work": name, "system": system, "serial us": own["serial_us"],
                    f"serial us of {peer_name}": theirs["serial_us"],
                    "ratio": "cannot tell" if peer_spins else show_ratio(ratio),
                    "ops/s": own["rps"], f"ops/s of {peer_name}": theirs["rps"],
                    "total CPU against one thread of the peer": show_ratio(total_ratio)})

    for setup in dict.fromkeys(row.setup for row in rows.values()):
        with Contestants(options) as systems:
            _start(systems, machine, setup.shape, peer_name, peer)
            systems.enter_context(machine.for_clients())
            for fleet in systems.fleets.values():
                _fill(options, machine, setup, fleet)
            for name in (name for name, row in rows.items() if row.setup == setup):
                found = measure_row(options, machine, rows[name], systems.fleets, unthreaded)
                for system in systems.with_variants():
                    show(name, system, found)
    for system, each in ratios.items():
        table.line({"system": system, "threads": machine.threads, "brake": "yes" if machine.brakes else "no",
                    "geometric mean of one server": show_ratio(statistics.geometric_mean(each), ("<=", 0.5)),
                    "worst": show_ratio(max(each), ("<=", 0.8))})
