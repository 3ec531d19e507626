"""Values on disk: memory, speed, wear and recovery, beside memcached with extstore, Kvrocks and Valkey.

No value compresses. Except in the row wear, a value is a function of its key, and the client checks every one it reads.
"""

import argparse
import collections
import contextlib
import dataclasses
import functools
import math
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from typing import Any

from .. import forwarding, real_redis, resp
from ..deployment import Deployment
from ..wait import wait_until
from . import measure, peers, tiered_systems as systems
from .measure import Sample
from .table import Figure, Goal, Table, show_ratio
from .tiered_systems import IN_FLIGHT, MB, System

ROWS = ("copies", "load", "hot", "cold", "zipf", "wear", "failover", "restart")
SMALL_BYTES, LARGE_BYTES = 1000, 4000  # Of a value.
RUN_SECONDS, ZIPF_SECONDS, FAILOVER_SECONDS, WEAR_SECONDS, RESTART_SECONDS_MAX = 10, 30, 30, 1800, 900
REST_SECONDS = 15  # After a load, leaders are balanced and the allocators return free pages.
TIERED_REST_SECONDS = 60  # Followers also defragment.
PIPELINES = (1, 16)
ZIPF = 0.99
SAMPLED_KEYS = 20_000
FIRST_KEY = "key:000000000000"
FAILOVER_RATE, WINDOW_SECONDS, NORMAL_WINDOWS = 2000, 0.5, 3

FAILURES = (OSError, RuntimeError, subprocess.SubprocessError, AssertionError, resp.ReplyError)


@dataclasses.dataclass(frozen=True)
class Data:
    keys: int
    value_bytes: int

    @property
    def size(self) -> int:
        """Of the values alone."""
        return self.keys * self.value_bytes

    def client_options(self, fleet: Deployment) -> measure.Options:
        return {"keys": self.keys, "value_bytes": self.value_bytes, "values": "keyed", "connections": IN_FLIGHT,
                "memcached": int(isinstance(fleet, systems.Memcached)), "seed": time.monotonic_ns()}

    def run(self, fleet: Deployment, operation: str, **load: Any) -> Sample:
        """Each run has another seed. Otherwise it would read the keys that the last run has brought into memory."""
        return measure.bench_client(fleet.nodes(), operation=operation, **self.client_options(fleet) | load)

    def for_each_key(self, fleet: Deployment, operation: str, **load: Any) -> Sample:
        return self.run(fleet, operation, sequential=1, requests=self.keys, connections=6, pipeline=16, **load)

    def share_present(self, fleet: Deployment, **load: Any) -> float:
        sample = self.run(fleet, "get", requests=min(self.keys, SAMPLED_KEYS), **load)
        return 1 - sample["misses"] / sample["operations"]


class Scenario:
    """Most rows measure one system after another, so the lines are kept until all have run."""

    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.limit_bytes = options.container_mb * MB
        self.lines: dict[str, list[dict[str, Figure]]] = collections.defaultdict(list)
        self.samples: dict[tuple[str, str], Sample] = {}  # By work and system.
        self.failed: list[str] = []

    def wants(self, *rows: str) -> bool:
        return any(map(self.options.wants, rows))

    def data(self, default_bytes: int, value_bytes: int) -> Data:
        return Data((self.options.data_mb * MB or default_bytes) // value_bytes, value_bytes)

    def seconds(self, default: float = RUN_SECONDS) -> float:
        return float(self.options.seconds or default * self.options.scale)

    def median(self, run: Callable[[], Sample]) -> Sample:
        return measure.median([run() for _ in range(self.options.rounds)])

    def add(self, row: str, work: str, system: System, cells: dict[str, Figure]) -> None:
        self.lines[row].append({row: work, "system": system.name} | cells)

    def against(self, other: str, work: str, system: System, figure: str, goal: Goal = None) -> str:
        """The ratio of a figure to that of a system that ran earlier. Only tiered systems have goals."""
        if not (theirs := self.samples.get((work, other), Sample()).get(figure)):
            return "-"
        return show_ratio(self.samples[work, system.name][figure] / theirs, goal if system.is_tiered else None)

    def on_each(self, chosen: list[System], run: Callable[[System, Deployment], None]) -> None:
        """A system that fails does not keep the others from being measured."""
        for system in chosen:
            print(f"measuring {system.name}", file=sys.stderr)
            with self.noting_failure(system.name), system.running(self.options) as fleet:
                try:
                    run(system, fleet)
                except FAILURES as error:
                    if any(map(systems.kills, fleet.servers)):
                        raise RuntimeError("the kernel has killed it for lack of memory") from error
                    raise

    @contextlib.contextmanager
    def noting_failure(self, what: str) -> Iterator[None]:
        try:
            yield
        except FAILURES as error:
            print(f"{what} has failed: {error}", file=sys.stderr)
            self.failed.append(f"{what}: {error}".splitlines()[0])


def tiering(options: argparse.Namespace, table: Table) -> None:
    scenario = Scenario(options)
    try:
        if scenario.wants("copies", "failover"):
            _on_three_nodes(scenario)
        if scenario.wants("hot"):
            with scenario.noting_failure("hot"):
                _hot(scenario)
        if scenario.wants("zipf"):
            with scenario.noting_failure("zipf"):
                _zipf(scenario)
        if scenario.wants("load", "cold", "restart"):
            _on_large_data(scenario)
        if scenario.wants("wear"):
            _on_cache(scenario)
    finally:
        for row in ROWS:
            for line in scenario.lines[row]:
                table.line(line)
    if scenario.failed:
        raise RuntimeError("; ".join(scenario.failed))


def _on_three_nodes(scenario: Scenario) -> None:
    options, data = scenario.options, scenario.data(2000 * MB, SMALL_BYTES)
    shape: dict[str, Any] = {"view": "forwarding", "partitions": forwarding.PARTITIONS}

    def run(system: System, fleet: Deployment) -> None:
        if system.tiering:
            # A pipeline waits for a sync whenever it changes the partition, so many clients are faster.
            data.run(fleet, "set", sequential=1, requests=data.keys, connections=600)
        else:
            _fill_redis_cluster(fleet, data)
        systems.settle(fleet)
        if scenario.wants("copies"):
            _copies(scenario, system, fleet, data)
        if scenario.wants("failover") and system.tiering:
            _failover(scenario, system, fleet, data)

    others = systems.peers_in_memory(options, systems.redis_cluster) if scenario.wants("copies") else []
    scenario.on_each([*others, *systems.untiered(options, **shape),
                      *systems.tiered(options, "followers", options.node_mb * MB or systems.NO_LIMIT, **shape)], run)


def _fill_redis_cluster(fleet: Deployment, data: Data) -> None:
    """The client cannot go through the keys of a cluster in order, so it draws them from a range without repeats."""
    peers.wait_in_step(fleet, len(fleet.servers) // 2)
    masters = ",".join(f"{node.host}:{node.port}" for node in fleet.with_role(b"master"))
    load = data.client_options(fleet) | {"keys": 10**12, "connections": 6}
    measure.bench_client(masters, cluster=1, requests=data.keys, pipeline=16, **load)
    peers.wait_in_step(fleet, len(fleet.servers) // 2)


def _copies(scenario: Scenario, system: System, fleet: Deployment, data: Data) -> None:
    time.sleep((TIERED_REST_SECONDS if system.is_tiered else REST_SECONDS) * scenario.options.scale)
    goal = ("<=", 1.4) if system.is_tiered else None
    scenario.add("copies", f"{data.size // MB} MB", system, {
        "copies of a value": "3" if system.tiering else "2",
        "containers / data": show_ratio(sum(map(systems.container_bytes, fleet.servers)) / data.size, goal),
        "resident / data": show_ratio(sum(node.rss_bytes() for node in fleet.servers) / data.size, goal),
        "disk / data": systems.disk_bytes(fleet.directory) / data.size})


def _p99(latencies: list[float]) -> float:
    return sorted(latencies)[len(latencies) * 99 // 100] if latencies else math.inf


def _failover(scenario: Scenario, system: System, fleet: Deployment, data: Data) -> None:
    """Kills a node that leads a third of the partitions, while clients use the other two."""
    victim, *others = fleet.servers
    nodes = ",".join(f"{node.host}:{node.port}" for node in others)
    seconds = scenario.seconds(FAILOVER_SECONDS)
    killed_at = seconds / 4
    load = data.client_options(fleet) | {"zipf": ZIPF}
    data.run(fleet, "get", zipf=ZIPF, seconds=killed_at)
    with ThreadPoolExecutor() as pool, measure.probe(nodes, operation="set", rate=100, **load) as writes:
        reading = pool.submit(measure.timeline, nodes, FAILOVER_RATE, seconds, operation="get", **load)
        time.sleep(killed_at)
        victim.kill()
        reads, requests = reading.result()
    normal = _p99([each.latency for each in requests if each.due + each.latency < killed_at])
    after = [each for each in requests if each.due + each.latency >= killed_at]
    pause = max((each.due + each.latency - killed_at if each.errors else each.latency for each in after), default=None)
    recovery = _seconds_until_normal(after, killed_at, max(2 * normal, normal + 0.001))
    scenario.add("failover", f"{data.size // MB} MB", system, {
        "pause of reads, s": pause, "pause of writes, s": writes["max"] / 1000, "p99 before, ms": normal * 1000,
        "s until p99 is normal": "not in this run" if recovery is None else recovery,
        "errors": reads["errors"] + writes["errors"], "misses": reads["misses"]})


def _seconds_until_normal(requests: list[measure.Request], since: float, p99_max: float) -> float | None:
    """Until the first of NORMAL_WINDOWS good windows in a row. A window in which all requests were shed is bad."""
    windows = collections.defaultdict(list)
    for each in requests:
        windows[max(0, int((each.due - since) / WINDOW_SECONDS))].append(math.inf if each.errors else each.latency)
    return next((first * WINDOW_SECONDS for first in sorted(windows)
                 if all(_p99(windows[first + step]) <= p99_max for step in range(NORMAL_WINDOWS))), None)


def _hot(scenario: Scenario) -> None:
    """All systems run at once and take turns, because the goal is smaller than the machine's drift."""
    options, data = scenario.options, scenario.data(2 * scenario.limit_bytes, SMALL_BYTES)
    hot_keys = min(data.size, scenario.limit_bytes) // 20 // data.value_bytes
    chosen = [*systems.peers_in_memory(options, real_redis.single), *systems.untiered(options),
              *systems.tiered(options, "yes", scenario.limit_bytes)]
    with contextlib.ExitStack() as stack:
        fleets = {system: stack.enter_context(system.running(options)) for system in chosen}
        for fleet in fleets.values():
            data.for_each_key(fleet, "set")
            data.run(fleet, "get", hottest=hot_keys, sequential=1, requests=10 * hot_keys, pipeline=16)
            systems.settle(fleet)
        for operation in "get", "set":
            for pipeline in PIPELINES:
                work = f"{operation.upper()}, pipeline {pipeline}"
                found = measure.interleaved(options.rounds, fleets, functools.partial(
                    _timed, data=data, operation=operation, hottest=hot_keys, pipeline=pipeline,
                    seconds=scenario.seconds()))
                scenario.samples |= {(work, system.name): sample for system, sample in found.items()}
                for system, sample in found.items():
                    info = fleets[system].servers[0].info("tiering") if system.is_tiered else {}
                    scenario.add("hot", work, system, {
                        "ops/s": sample["rps"], "CPU us/op": sample["cpu_us"], "misses": sample["misses"],
                        "cold keys": info.get("tiering_cold_keys"),
                        "hits on disk, %": _percent(sample.get("disk_hits")),
                        "ops/s against tiering no": scenario.against("tiering no", work, system, "rps", (">=", 0.95)),
                        "CPU against tiering no": scenario.against("tiering no", work, system, "cpu_us", ("<=", 1.05))})


def _percent(share: float | None) -> Figure:
    return None if share is None else 100 * share


def _counters(system: System, fleet: Deployment) -> dict[str, int]:
    node = fleet.servers[0]
    counters = {"read_bytes": systems.disk_traffic(node)[0]}
    if (reads := systems.device_reads(fleet.directory)) is not None:
        counters["device_reads"] = reads
    if system.is_tiered:
        info = node.info("tiering")
        counters |= {name: int(info["tiering_" + name]) for name in ("disk_hits", "disk_reads", "blocking_reads")}
    return counters


def _timed(system: System, fleet: Deployment, data: Data, operation: str, **load: Any) -> Sample:
    """One run, with its CPU and the growth of each counter for one operation."""
    before = _counters(system, fleet)
    sample = measure.with_all_cpu(fleet, lambda: data.run(fleet, operation, **load))
    sample.update({name: (count - before[name]) / sample["operations"]
                   for name, count in _counters(system, fleet).items()})
    return sample


def _on_large_data(scenario: Scenario) -> None:
    """Three rows share one load of each system."""
    options, data = scenario.options, scenario.data(10 * scenario.limit_bytes, LARGE_BYTES)
    disk_rate = None
    if scenario.wants("cold"):
        with scenario.noting_failure("fio"):
            disk_rate = systems.fio_reads_per_second(options.dir, data.size, scenario.seconds())
        if disk_rate:
            scenario.lines["cold"].append({"fio": f"random reads of 4 KiB, {IN_FLIGHT} at once", "reads/s": disk_rate})

    def run(system: System, fleet: Deployment) -> None:
        loaded = data.for_each_key(fleet, "set", tolerated=() if system.tiering else ("-", "SERVER_ERROR"))
        systems.settle(fleet)
        if scenario.wants("load"):
            _load(scenario, system, fleet, data, loaded)
        if isinstance(fleet, systems.Memcached) and scenario.wants("cold"):
            _refill(fleet, data, loaded["rps"])
        if scenario.wants("cold") and system.limit_bytes != systems.NO_LIMIT:
            _cold(scenario, system, fleet, data, disk_rate)
        if scenario.wants("restart") and system.is_store:
            _restart(scenario, system, fleet, data)

    chosen = [*systems.peers_on_disk(options, scenario.limit_bytes, data.size),
              *systems.tiered(options, "yes", scenario.limit_bytes)]
    if scenario.wants("restart"):
        chosen[:0] = [*systems.untiered(options), *systems.peers_in_memory(options, real_redis.single)]
    scenario.on_each([system for system in chosen if system.is_store or scenario.wants("load", "cold")], run)


def _load(scenario: Scenario, system: System, fleet: Deployment, data: Data, loaded: Sample) -> None:
    node = fleet.servers[0]
    read = data.for_each_key(fleet, "get")
    scenario.add("load", f"{data.size // MB} MB", system, {
        "limit MB": None if system.limit_bytes == systems.NO_LIMIT else system.limit_bytes / MB,
        "MB/s": loaded["rps"] * data.value_bytes / MB, "worst ms": loaded["max"], "errors": loaded["errors"],
        "right values": f"{read['operations'] - read['misses']:,}", "missing": f"{read['misses']:,}",
        "peak resident MB": node.peak_rss_bytes() / MB, "container MB": systems.container_bytes(node) / MB,
        "disk / data": systems.disk_bytes(fleet.directory) / data.size})
    if read["misses"] and system.is_store:
        raise RuntimeError(f"{read['misses']} values are missing")


def _refill(fleet: Deployment, data: Data, rate: float) -> None:
    """memcached evicts when a load outruns its disk. A miss is cheap, so it would seem faster than it is."""
    for slowdown in 2, 4, 8:
        if data.share_present(fleet) >= 0.99:
            return
        data.for_each_key(fleet, "set", rate=rate / slowdown, tolerated=("SERVER_ERROR",))
        systems.settle(fleet)


def _cold(scenario: Scenario, system: System, fleet: Deployment, data: Data, disk_rate: float | None) -> None:
    for pipeline in PIPELINES:
        work = f"GET, pipeline {pipeline}"
        sample = scenario.samples["cold " + work, system.name] = scenario.median(functools.partial(
            _timed, system, fleet, data, "get", pipeline=pipeline, seconds=scenario.seconds()))
        scenario.add("cold", work, system, {
            "ops/s": sample["rps"], "of fio's rate": sample["rps"] / disk_rate if disk_rate else None,
            "p99 ms": sample["p99"], "misses, %": _percent(sample["misses"] / sample["operations"]),
            "hits on disk, %": _percent(sample.get("disk_hits")), "its reads/op": sample.get("disk_reads"),
            "blocking reads/op": sample.get("blocking_reads"), "device's reads/op": sample.get("device_reads"),
            "kB read/op": sample["read_bytes"] / 1000, "CPU us/op": sample["cpu_us"],
            "CPU against memcached": scenario.against("memcached", "cold " + work, system, "cpu_us", ("<=", 1.5)),
            "CPU against Kvrocks": scenario.against("Kvrocks", "cold " + work, system, "cpu_us", ("<=", 1.0))})


def _zipf(scenario: Scenario) -> None:
    """The caches run at once and take turns. Latencies are taken at one rate for all: half of the slowest one's."""
    options, data = scenario.options, scenario.data(10 * scenario.limit_bytes, LARGE_BYTES)
    load: measure.Options = {"zipf": ZIPF, "write_percent": 10}
    seconds = scenario.seconds(ZIPF_SECONDS)
    chosen = [*systems.peers_on_disk(options, scenario.limit_bytes, data.size),
              *systems.tiered(options, "yes", scenario.limit_bytes, profile="cache")]

    def at_full_load(system: System, fleet: Deployment) -> Sample:
        sample = _timed(system, fleet, data, "get", seconds=seconds, **load)
        systems.settle(fleet)
        return sample

    def hot_keys(_: System, fleet: Deployment) -> Sample:
        # The probe has connections of its own, so its requests do not wait in the client behind cold ones.
        with measure.probe(fleet.nodes(), operation="get", rate=1000, hottest=max(1, data.keys // 2500),
                           **data.client_options(fleet)) as hot:
            half = data.run(fleet, "get", rate=rate, seconds=seconds / 3, **load)
        if hot["errors"] or hot["wrong_values"]:
            raise RuntimeError(f"hot keys had {hot['errors']} errors and {hot['wrong_values']} wrong values")
        return Sample(hot=hot["p99"], all=half["p99"])

    with contextlib.ExitStack() as stack:
        fleets = {system: stack.enter_context(system.running(options)) for system in chosen}
        for system, fleet in fleets.items():
            loaded = data.for_each_key(fleet, "set", tolerated=() if system.tiering else ("-", "SERVER_ERROR"))
            systems.settle(fleet)
            _refill(fleet, data, loaded["rps"])
            data.run(fleet, "get", seconds=seconds / 3, **load)  # The hot values come into memory.
        full = measure.interleaved(options.rounds, fleets, at_full_load)
        rate = min(sample["rps"] for sample in full.values()) / 2
        p99 = measure.interleaved(options.rounds, fleets, hot_keys)
    for system, sample in full.items():
        scenario.add("zipf", f"{ZIPF}, 10 % writes", system, {
            "ops/s": sample["rps"], "CPU us/op": sample["cpu_us"],
            "least": sample["cpu_us_min"], "most": sample["cpu_us_max"],
            "misses, %": _percent(sample["misses"] / sample["operations"]),
            "hits on disk, %": _percent(sample.get("disk_hits")), "p99 ms at half load": p99[system]["all"],
            "of hot keys": p99[system]["hot"]})


def _restart(scenario: Scenario, system: System, fleet: Deployment, data: Data) -> None:
    node = fleet.servers[0]

    def has_read() -> bool:
        if not node.is_running():
            raise RuntimeError(f"it has ended during its start: {node.tail()}")
        return node.answers("GET", FIRST_KEY) is not None

    for work, end in ("after a kill", node.kill), ("after a stop", node.stop):
        ending = time.monotonic()
        end()
        stop_seconds = time.monotonic() - ending
        systems.drop_page_cache(fleet.directory)
        starting = time.monotonic()
        node.start()
        wait_until(has_read, RESTART_SECONDS_MAX, "the first read")
        seconds = time.monotonic() - starting
        present = data.share_present(fleet)
        scenario.add("restart", f"{data.size // MB} MB {work}", system, {
            "s to end": stop_seconds,
            "s to the first read": show_ratio(seconds, ("<=", 10.0) if system.is_tiered else None),
            "right in a sample, %": f"{100 * present:g}", "peak resident MB": node.peak_rss_bytes() / MB})
        if present < 1:
            raise RuntimeError(f"values are missing {work}")


def _on_cache(scenario: Scenario) -> None:
    options, data = scenario.options, scenario.data(4 * scenario.limit_bytes, LARGE_BYTES)
    chosen = [*systems.peers_on_disk(options, scenario.limit_bytes, data.size),
              *systems.tiered(options, "yes", scenario.limit_bytes, profile="cache")]
    # They run at once, because their rate is fixed and only their bytes count.
    with contextlib.ExitStack() as stack:
        fleets = {system: stack.enter_context(system.running(options)) for system in chosen}
        with ThreadPoolExecutor(max_workers=max(1, len(fleets))) as pool:
            runs = {system: pool.submit(_wear, scenario, data, system, fleet) for system, fleet in fleets.items()}
        for system, run in runs.items():
            with scenario.noting_failure(system.name):
                run.result()


def _wear(scenario: Scenario, data: Data, system: System, fleet: Deployment) -> None:
    """Writes random keys, as many in one time to live as there are keys. So 63 % are overwritten and 37 % expire.

    A cache can spare its disk by dropping values. The share that it has kept shows that.
    """
    seconds = scenario.seconds(WEAR_SECONDS)
    ttl = max(2, round(seconds / 6))
    peak_bytes = 0
    with ThreadPoolExecutor() as pool:
        writing = pool.submit(data.run, fleet, "set", values="random", ttl=ttl, rate=data.keys / ttl, seconds=seconds)
        while wait([writing], timeout=min(1, seconds / 50)).not_done:
            peak_bytes = max(peak_bytes, systems.disk_bytes(fleet.directory))
    sample = writing.result()
    live_bytes = data.share_present(fleet, values="random") * data.size
    unexpired_bytes = (1 - math.exp(-sample["rps"] * min(ttl, seconds) / data.keys)) * data.size
    stored_bytes = sample["operations"] * data.value_bytes
    scenario.add("wear", f"{seconds:g} s", system, {
        "stored MB/s": sample["rps"] * data.value_bytes / MB, "live MB": live_bytes / MB,
        "kept, %": _percent(live_bytes / unexpired_bytes), "peak disk MB": peak_bytes / MB,
        "peak disk / live": show_ratio(peak_bytes / max(live_bytes, 1), ("<=", 1.5) if system.is_tiered else None),
        "written / stored": show_ratio(systems.disk_traffic(fleet.servers[0])[1] / stored_bytes,
                                       ("<=", 3.0) if system.is_tiered else None)})
