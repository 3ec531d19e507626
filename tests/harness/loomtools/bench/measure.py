"""Runs one client against one system, and reads what it cost the servers."""

import contextlib
import json
import os
import pathlib
import random
import re
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ..server import ROOT, TICKS_PER_SECOND, Fleet, Server

Options = dict[str, Any]  # Of bench_client.
QUIET_CORES, QUIET_STEP_SECONDS, QUIET_WAIT_SECONDS = 0.15, 0.03, 2.0


class Sample(dict):
    """Figures of one run by name: rps, p50, p99, p999 (ms), cpu_us (per operation)."""


def median(samples):
    """Of each figure, over all samples. It adds the range of the CPU."""
    found = Sample({name: statistics.median(sample[name] for sample in samples) for name in samples[0]})
    if "cpu_us" in found:
        times = [sample["cpu_us"] for sample in samples]
        found.update(cpu_us_min=min(times), cpu_us_max=max(times))
    return found


def cpu_seconds(system: Fleet | Server) -> float:
    """The CPU time of all threads, including those that have ended, and of children such as Redis's AOF rewrite."""
    if isinstance(system, Fleet):
        return sum(map(cpu_seconds, system.servers))
    pid = system.process.pid
    stat = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    seconds = _process_seconds(pid) + (int(stat[13]) + int(stat[14])) / TICKS_PER_SECOND  # cutime and cstime.
    with contextlib.suppress(OSError):  # A child may just have ended, and some kernels do not list children.
        children = pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
        seconds += sum(_process_seconds(int(child)) for child in children)
    return seconds


def user_and_kernel_ticks(fleet: Fleet) -> tuple[int, int]:
    """The kernel samples these, so only their proportion over a second or more is of use."""
    stats = [pathlib.Path(f"/proc/{node.process.pid}/stat").read_text().rsplit(")", 1)[1].split()
             for node in fleet.servers]
    return sum(int(stat[11]) for stat in stats), sum(int(stat[12]) for stat in stats)


def kernel_share(fleet: Fleet, before: tuple[int, int]) -> float:
    """Of the CPU time since `user_and_kernel_ticks` has returned `before`."""
    user, kernel = (now - then for now, then in zip(user_and_kernel_ticks(fleet), before))
    return kernel / max(user + kernel, 1)


def _process_seconds(pid: int) -> float:
    """Reads the clock of clock_getcpuclockid(3). It counts nanoseconds, whereas /proc counts in steps of 10 ms."""
    return time.clock_gettime(~pid << 3 | 2)


def quiet_cpu_seconds(fleet: Fleet) -> float:
    """Reads the CPU time once replicas have caught up and background work has ended, or after QUIET_WAIT_SECONDS."""
    deadline = time.monotonic() + QUIET_WAIT_SECONDS
    used = cpu_seconds(fleet)
    while True:
        time.sleep(QUIET_STEP_SECONDS)
        earlier, used = used, cpu_seconds(fleet)
        if used - earlier < QUIET_CORES * QUIET_STEP_SECONDS or time.monotonic() > deadline:
            return used


def with_all_cpu(fleet: Fleet, run: Callable[[], Sample]) -> Sample:
    """Like `with_cpu`, but includes the work that the run leaves behind, and excludes what earlier ones left."""
    before = quiet_cpu_seconds(fleet)
    ticks = user_and_kernel_ticks(fleet)
    sample = run()
    sample["cpu_us"] = (quiet_cpu_seconds(fleet) - before) * 1e6 / sample["operations"]
    sample["kernel_us"] = sample["cpu_us"] * kernel_share(fleet, ticks)
    return sample


def with_cpu(fleet, operations, run):
    """Runs `run`, and adds the CPU that all servers of the fleet spent per operation."""
    before = cpu_seconds(fleet)
    sample = run()
    time.sleep(0.02)  # The last ticks are accounted for late.
    sample["cpu_us"] = (cpu_seconds(fleet) - before) * 1e6 / (operations or sample["operations"])
    return sample


def redis_benchmark(port, test, requests, clients=50, pipeline=1, keys=0, size=3, arguments=()):
    """`test`: one of its own by name, or the words of a call, in which __rand_int__ is below `keys`."""
    command = ["redis-benchmark", "-p", str(port), "-n", str(requests), "-c", str(clients),
               "-P", str(pipeline), "-d", str(size), "--precision", "3", *arguments]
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
    _, _, p50, _, p99, worst = map(float, summary.group(1).split())
    by_percentile = output.split("Latency by percentile distribution:")[1]
    steps = re.findall(r"([\d.]+)% <= ([\d.]+) milliseconds", by_percentile)
    p999 = next(float(ms) for percent, ms in steps if float(percent) >= 99.9)
    return Sample(rps=float(throughput.group(1)), p50=p50, p99=p99, p999=p999, max=worst)


def _client_command(nodes: str, options: Options, preset: str = "release") -> list[str]:
    command = [os.path.join(ROOT, "build", preset, "tests", "bench_client"), "--nodes", nodes]
    for name, value in options.items():
        command += ["--" + name.replace("_", "-"), str(value)]
    return command


def bench_client(fleet_nodes, preset="release", tolerated=(), wrapper=(), **options):
    """Raises an error for a wrong value, and for error replies unless the first starts with one of `tolerated`."""
    command = [*wrapper, *_client_command(fleet_nodes, options, preset)]
    result = json.loads(subprocess.run(command, check=True, capture_output=True, text=True).stdout)
    if result["errors"] and not result["first_error"].startswith(tolerated):
        raise RuntimeError(f"bench_client: {result['errors']} errors: {result['first_error']}")
    return _sample_of(result)


def _sample_of(result: dict[str, Any]) -> Sample:
    if result["wrong_values"]:
        raise RuntimeError(f"bench_client: {result['wrong_values']} wrong values")
    return Sample({name: result[name]
                   for name in ("operations", "rps", "p50", "p99", "p999", "max", "errors", "misses")})


class Request(NamedTuple):
    due: float  # In seconds since the start.
    latency: float  # In seconds.
    errors: float


def timeline(nodes: str, rate: float, seconds: float, **options: Any) -> tuple[Sample, list[Request]]:
    """Sends at a fixed rate, and sheds requests while all connections are busy. It only counts errors."""
    command = _client_command(nodes, options | {"phases": rate, "seconds": seconds})
    *lines, result = subprocess.run(command, check=True, capture_output=True, text=True).stdout.splitlines()
    return _sample_of(json.loads(result)), [Request(*map(float, line.split())) for line in lines]


@contextlib.contextmanager
def probe(nodes: str, **options: Any) -> Iterator[Sample]:
    """Runs bench_client during the block, and then fills the sample. It counts errors, and prints the first."""
    sample = Sample()
    with subprocess.Popen(_client_command(nodes, options | {"until_eof": 1}), stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as client:
        time.sleep(0.05)  # It must have connected before the block begins.
        yield sample
        sample.update(json.loads(client.communicate()[0].splitlines()[-1]))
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


def for_each_key(nodes: str, commands: str, keys: int, **options: Any) -> None:
    """Sends the commands once for each key, in order."""
    bench_client(nodes, commands=commands, requests=keys, keys=keys, sequential=1, connections=1, pipeline=50,
                 **options)


def interleaved(rounds, contestants, run):
    """Runs `run(name, fleet)` in turn for all, the first changing from round to round; medians."""
    samples = {name: [] for name in contestants}
    names = list(contestants)
    first = random.randrange(len(names))  # Otherwise one system would go first in every run of one round.
    for number in range(first, first + rounds):
        for name in names[number % len(names):] + names[:number % len(names)]:
            samples[name].append(run(name, contestants[name]))
    return {name: median(found) for name, found in samples.items()}
