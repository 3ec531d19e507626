"""Runs one client against one system, and reads what it cost the servers."""

import contextlib
import json
import os
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

from ..server import ROOT, Fleet, Server

Options = dict[str, Any]  # Of bench_client.


class Sample(dict):
    """Figures of one run by name: rps, p50, p99, p999 (ms), cpu_us (per operation)."""


def median(samples):
    """Of each figure, over all samples."""
    return Sample({name: statistics.median(sample[name] for sample in samples)
                   for name in samples[0]})


def cpu_seconds(system: Fleet | Server) -> float:
    """The CPU time of all live threads. schedstat counts nanoseconds, whereas stat counts in steps of 10 ms."""
    if isinstance(system, Fleet):
        return sum(map(cpu_seconds, system.servers))
    tasks = f"/proc/{system.process.pid}/task"
    nanoseconds = 0
    for task in os.listdir(tasks):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError), open(f"{tasks}/{task}/schedstat") as stat:
            nanoseconds += int(stat.read().split()[0])
    return nanoseconds / 1e9 or system.cpu_seconds()  # Some kernels have no schedstat.


def with_cpu(fleet, operations, run):
    """Runs `run`, and adds the CPU that all servers of the fleet spent per operation."""
    before = cpu_seconds(fleet)
    sample = run()
    time.sleep(0.02)  # The last ticks are accounted for late.
    sample["cpu_us"] = (cpu_seconds(fleet) - before) * 1e6 / (operations or sample["operations"])
    return sample


def redis_benchmark(port, test, requests, clients=50, pipeline=1, keys=0, size=3):
    """`test`: one of its own by name, or the words of a call, in which __rand_int__ is below `keys`."""
    command = ["redis-benchmark", "-p", str(port), "-n", str(requests), "-c", str(clients),
               "-P", str(pipeline), "-d", str(size), "--precision", "3"]
    if keys:
        command += ["-r", str(keys)]
    command += ["-t", test] if isinstance(test, str) else test
    output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
    return parse_benchmark(output)


def parse_benchmark(output):
    """The full report of redis-benchmark; its short forms leave out p99.9."""
    output = output.replace("\r", "\n")
    throughput = re.search(r"throughput summary: ([\d.]+)", output)
    summary = re.search(r"avg +min +p50 +p95 +p99 +max\s+([\d. ]+)", output)
    if not throughput or not summary:
        raise RuntimeError("redis-benchmark: " + output[-500:])
    _, _, p50, _, p99, _ = map(float, summary.group(1).split())
    by_percentile = output.split("Latency by percentile distribution:")[1]
    steps = re.findall(r"([\d.]+)% <= ([\d.]+) milliseconds", by_percentile)
    p999 = next(float(ms) for percent, ms in steps if float(percent) >= 99.9)
    return Sample(rps=float(throughput.group(1)), p50=p50, p99=p99, p999=p999)


def _client_command(nodes: str, options: Options, preset: str = "release") -> list[str]:
    command = [os.path.join(ROOT, "build", preset, "tests", "drivers", "bench_client"), "--nodes", nodes]
    for name, value in options.items():
        command += ["--" + name.replace("_", "-"), str(value)]
    return command


def bench_client(fleet_nodes, preset="release", tolerated=(), **options):
    """Raises an error if a reply was one, unless the first such reply starts with one of `tolerated`."""
    command = _client_command(fleet_nodes, options, preset)
    result = json.loads(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    if result["errors"] and not result["first_error"].startswith(tolerated):
        raise RuntimeError(f"bench_client: {result['errors']} errors: {result['first_error']}")
    return Sample({name: result[name] for name in ("operations", "rps", "p50", "p99", "p999", "max", "errors")})


@contextlib.contextmanager
def probe(nodes: str, **options: Any) -> Iterator[Sample]:
    """Runs bench_client during the block, and then fills the sample. It counts errors, and prints the first."""
    sample = Sample()
    with subprocess.Popen(_client_command(nodes, options | {"until_eof": 1}), stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as client:
        time.sleep(0.05)  # It must have connected before the block begins.
        yield sample
        sample.update(json.loads(client.communicate()[0]))
    if error := sample.pop("first_error"):
        print(f"bench_client: {error}", file=sys.stderr)


def for_seconds(fleet: Fleet, nodes: str, seconds: float, **options: Any) -> Sample:
    """Runs bench_client against `nodes` for a fixed time, and adds the CPU of the whole fleet."""
    return with_cpu(fleet, None, lambda: bench_client(nodes, seconds=seconds, **options))


def fill(fleet_nodes, keys, key_bytes=16, value_bytes=32, cluster=0):
    """Writes each key once."""
    bench_client(fleet_nodes, requests=keys, keys=keys, sequential=0 if cluster else 1,
                 pipeline=64, connections=4, key_bytes=key_bytes, value_bytes=value_bytes,
                 cluster=cluster)


def interleaved(rounds, contestants, run):
    """Runs `run(name, fleet)` in turn for all, the first changing from round to round; medians."""
    samples = {name: [] for name in contestants}
    names = list(contestants)
    for number in range(rounds):
        for name in names[number % len(names):] + names[:number % len(names)]:
            samples[name].append(run(name, contestants[name]))
    return {name: median(found) for name, found in samples.items()}
