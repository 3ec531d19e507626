"""Runs three nodes as one Redis under a light mixed load and BullMQ, with a fault every few minutes.

    tests/run soak --minutes 120
    tests/run soak --minutes 2 --fault-seconds 10

It fails if an acknowledged write or job is lost, or if memory, descriptors or disk grow between the second quarter of
the run and the last. Growth is only reported in a run under 30 minutes, which is still warming up. The p99 of the
clients' steps outside faults is always only reported. The first master is paused but never restarted, so that its
leaks add up. A failed run keeps its data. It needs Node.js with npm.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import math
import os
import pathlib
import random
import shutil
import signal
import statistics
import sys
import threading
import time
from collections.abc import Callable

from loomtools import applications, growing, seeds, server
from loomtools.deployment import Deployment
from loomtools.server import Server
from loomtools.soak_load import TIMEOUT_SECONDS, Client
from loomtools.wait import wait_until

MB = 1 << 20
JUDGED_MINUTES_MIN = 30
GROWTH_MAX = 1.1


def disk_mb(node: Server) -> float:
    size = 0
    for folder, _, names in os.walk(node.directory):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                size += os.stat(f"{folder}/{name}").st_blocks * 512
    return size / MB


@dataclasses.dataclass
class Gauge:
    name: str
    read: Callable[[Server], float]
    summary: Callable[[list[float]], float]
    slack: float  # Allowed besides GROWTH_MAX.


GAUGES = [Gauge("rss_mb", lambda node: node.rss_bytes() / MB, statistics.median, 16),
          Gauge("used_mb", lambda node: int(node.info("memory")["used_memory"]) / MB, statistics.median, 4),
          Gauge("descriptors", lambda node: len(os.listdir(f"/proc/{node.process.pid}/fd")), statistics.median, 8),
          Gauge("disk_mb", disk_mb, max, 64)]  # The log grows by segments of 64 MB until a checkpoint releases it.


@dataclasses.dataclass
class Sample:
    levels: dict[str, list[float]]  # For each gauge, the value of each node.
    latencies_ms: list[float]


def p99_ms(samples: list[Sample]) -> float:
    ordered = sorted(each for sample in samples for each in sample.latencies_ms)
    return ordered[len(ordered) * 99 // 100] if ordered else math.nan


class Soak:
    def __init__(self, fleet: Deployment, seed: int) -> None:
        self.fleet, self.chance = fleet, random.Random(seed)
        self.nodes = [fleet.master(), *fleet.replicas()]  # The first is never restarted.
        self.clients = [Client(node.port, self.chance.getrandbits(32)) for node in self.nodes]
        self.samples: list[Sample] = []
        self.next_faults: list[str] = []
        self.outages: list[tuple[float, float]] = []
        self.jobs_path = pathlib.Path(fleet.directory, "jobs")
        self.sampled_at, self.sampled_cpu_seconds = time.monotonic(), self.cpu_seconds()

    def cpu_seconds(self) -> float:
        """Of all nodes, including those that have ended."""
        return self.fleet.cpu_seconds() + os.times().children_user + os.times().children_system

    def bullmq(self, role: str, node: Server) -> contextlib.AbstractContextManager:
        environment = {"PORT": str(node.port), "JOBS": "Infinity", "PAUSE_MS": "500", "KEPT_JOBS": "100",
                       "REPORT": str(self.jobs_path)}
        return applications.running("node_apps.mjs", "bullmq", role, env=environment)

    def jobs(self, state: str) -> set[str]:
        return {line.removeprefix(state) for line in self.jobs_path.read_text().splitlines() if line.startswith(state)}

    def inject_fault(self) -> None:
        self.next_faults = self.next_faults or self.chance.sample(["kill", "stop", "pause", "pause master", "wipe"], 5)
        fault, node, seconds = self.next_faults.pop(), self.chance.choice(self.nodes[1:]), self.chance.randint(2, 15)
        master, began = self.fleet.master(), time.monotonic()
        if fault == "pause master":
            node = master
        print(f"fault: {fault}, {node.name} for {seconds} s; the master is {master.name}")
        if fault.startswith("pause"):
            node.signal(signal.SIGSTOP)
            time.sleep(seconds)
            node.signal(signal.SIGCONT)
        else:
            node.kill(signal.SIGTERM if fault == "stop" else signal.SIGKILL)
            if fault == "wipe":
                log = node.log()
                shutil.rmtree(node.directory)
                os.mkdir(node.directory)
                node.log_path.write_text(log)
            time.sleep(seconds)
            node.start().wait_ready(TIMEOUT_SECONDS)
        wait_until(lambda: all(each.passes_readiness() for each in self.nodes) and growing.is_at_rest(self.nodes),
                   TIMEOUT_SECONDS, "the nodes are at rest", pause_max=1)
        self.outages.append((began, time.monotonic() + 2))

    def take_sample(self) -> None:
        timings = [client.timings.popleft() for client in self.clients for _ in range(len(client.timings))]
        sample = Sample({gauge.name: [gauge.read(node) for node in self.nodes] for gauge in GAUGES},
                        [1000 * (end - start) for start, end in timings
                         if not any(start < last and first < end for first, last in self.outages)])
        self.samples.append(sample)
        now, cpu_seconds = time.monotonic(), self.cpu_seconds()
        cores = (cpu_seconds - self.sampled_cpu_seconds) / (now - self.sampled_at)
        self.sampled_at, self.sampled_cpu_seconds = now, cpu_seconds
        levels = (f"{name}={'/'.join(f'{each:.0f}' for each in values)}" for name, values in sample.levels.items())
        print(f"minute {len(self.samples)}:", *levels, f"cores={cores:.2f} p99_ms={p99_ms([sample]):.1f}",
              f"steps={len(timings)} jobs={len(self.jobs('done'))}", flush=True)

    def run_load(self, minutes: int, fault_seconds: float) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
            is_over = threading.Event()
            stack.callback(is_over.set)
            producer = stack.enter_context(self.bullmq("produce", self.nodes[1]))
            runs = [pool.submit(client.run, is_over) for client in self.clients]
            began = time.monotonic()
            fault_at = began + fault_seconds
            while len(self.samples) < minutes and not any(run.done() for run in runs):
                time.sleep(1)
                assert producer.poll() is None, "BullMQ's producer has ended"
                for node in self.nodes:
                    node.check_ended()
                if time.monotonic() >= began + 60 * (len(self.samples) + 1):
                    self.take_sample()
                elif time.monotonic() >= fault_at:
                    self.inject_fault()
                    fault_at = time.monotonic() + self.chance.uniform(fault_seconds, 2 * fault_seconds)
        for run in runs:
            run.result()

    def run(self, minutes: int, fault_seconds: float) -> None:
        self.jobs_path.touch()
        self.nodes[0].call("XGROUP", "CREATE", "events", "readers", "$", "MKSTREAM")
        with self.bullmq("work", self.nodes[2]):
            self.run_load(minutes, fault_seconds)
            acknowledged = self.jobs("acknowledged")
            assert acknowledged, "BullMQ has submitted no job"
            wait_until(lambda: acknowledged <= self.jobs("done"), TIMEOUT_SECONDS, "all jobs are done", pause_max=1)
        for client in self.clients:
            client.check_all()
            print(f"port {client.port}: {client.step} steps, no write lost, errors: {dict(client.errors) or 'none'}")
        print(f"{len(acknowledged)} jobs, none lost; {len(self.outages)} faults")

    def compare_windows(self) -> bool:
        """Returns whether all gauges are level."""
        quarter = max(1, len(self.samples) // 4)
        early, late = self.samples[:2 * quarter][-quarter:], self.samples[-quarter:]
        is_level = True
        for gauge in GAUGES:
            before, after = ([gauge.summary([sample.levels[gauge.name][index] for sample in window])
                              for index in range(len(self.nodes))] for window in (early, late))
            for node, first, last in zip(self.nodes, before, after):
                # A restart lowers a node's early level, so such a node may reach that of the highest.
                limit = (first if node is self.nodes[0] else max(before)) * GROWTH_MAX + gauge.slack
                print(f"{gauge.name} of {node.name}: {first:.1f} -> {last:.1f}, limit {limit:.1f}:",
                      "level" if last <= limit else "GROWS")
                is_level &= last <= limit
        print(f"p99_ms: {p99_ms(early):.1f} -> {p99_ms(late):.1f}")
        return is_level


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=int, default=120)
    parser.add_argument("--fault-seconds", type=float, default=120, help="faults are one to two times this far apart")
    parser.add_argument("--seed", type=int, default=seeds.choose_seed())
    parser.add_argument("--server", default=server.loomcache_path())
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # Stop the nodes and BullMQ too.
    applications.install_for(["node_apps.mjs"])
    with Deployment(options.server, ["--bind", "127.0.0.1", "--maxmemory", "256mb"], view="one-redis", serves=["http"],
                    until="settled") as fleet:
        fleet.keep = True
        soak = Soak(fleet, options.seed)
        print(f"data in {fleet.directory}; columns:", " / ".join(f"{node.name} at {node.port}" for node in soak.nodes))
        soak.run(options.minutes, options.fault_seconds)
        passed = soak.compare_windows() or options.minutes < JUDGED_MINUTES_MIN
        fleet.keep = not passed
    print("passed" if passed else "FAILED")
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
