"""Measures throughput and latency before, during and after a burst of five times the capacity.

    tests/run measure overload build/release/tests/bench_client \\
        build/release/loomcache valkey-server

Pipelines are due at fixed times. Each connection has at most one outstanding, and one that finds no free connection
is shed. A pipeline is useful if it is answered without an error within a second. A light client sends GETs meanwhile.
Three nodes of LoomCache replicate each write; three of Valkey are masters without replicas.
"""

import argparse
import json
import os
import subprocess
import tempfile
import time
from typing import IO, NamedTuple

from loomtools import real_redis
from loomtools.deployment import Deployment

PHASES = {"before": 0.5, "during": 5, "after": 0.5}
PHASE_SECONDS = 3
WINDOW_SECONDS = 0.1
PIPELINE = 16
# The script costs a server much more than the generator, which shares the processors. It must have no spaces.
COMMANDS = "EVAL table.sort({string.rep('loom',16):byte(1,-1)})return(redis.call('incr',KEYS[1])) 1 __key__"


class Sample(NamedTuple):
    due: float
    seconds: float
    errors: float


def p99_ms(samples: list[Sample], begin: float, seconds: float) -> float:
    waits = sorted(each.seconds for each in samples if begin <= each.due < begin + seconds)
    return waits[len(waits) * 99 // 100] * 1000 if waits else float("inf")


def recovery(samples: list[Sample]) -> str:
    """The time from the burst's end until three windows in a row have at most twice the earlier p99."""
    limit = 2 * p99_ms(samples, 0, PHASE_SECONDS)
    calm = [p99_ms(samples, 2 * PHASE_SECONDS + i * WINDOW_SECONDS, WINDOW_SECONDS) <= limit
            for i in range(round(PHASE_SECONDS / WINDOW_SECONDS))]
    return next((f"{i * WINDOW_SECONDS:.1f} s" for i in range(len(calm) - 2) if all(calm[i:i + 3])), "never")


def elections(fleet: Deployment) -> int:
    if len(fleet.servers) == 1 or "http" not in fleet.serves:
        return 0
    return sum(int(line.split()[-1]) for node in fleet.servers for line in node.page("/metrics").splitlines()
               if "raft_elections_won_total" in line and not line.startswith("#"))


def read_samples(output: IO[str]) -> list[Sample]:
    output.seek(0)
    *lines, summary = output
    if error := json.loads(summary)["first_error"]:
        print(f"first error: {error}")
    return [Sample(*map(float, line.split())) for line in lines]


def measure(name: str, fleet: Deployment, options: argparse.Namespace) -> None:
    routes = len(fleet.servers) > 1 and fleet.view != "forwarding"
    client = [options.generator, "--nodes", fleet.nodes(), "--cluster", str(int(routes)), "--keys", "10000"]
    greedy = [*client, "--commands", options.commands, "--pipeline", str(PIPELINE)]
    capacity = json.loads(subprocess.check_output([*greedy, "--connections", "48", "--seconds", "2"]))["rps"]
    rates = ",".join(str(capacity * factor) for factor in PHASES.values())
    timed = ["--seconds", str(PHASE_SECONDS * len(PHASES)), "--phases"]
    observed = []
    with tempfile.TemporaryFile("w+") as heavy_output, tempfile.TemporaryFile("w+") as light_output:
        with (subprocess.Popen([*greedy, "--connections", options.connections, *timed, rates], stdout=heavy_output),
              subprocess.Popen([*client, "--operation", "get", "--connections", "48", *timed, "200"],
                               stdout=light_output)):
            began, won = time.monotonic(), elections(fleet)
            for number in range(len(PHASES)):
                for node in fleet.servers:
                    node.reset_peak_rss()
                time.sleep(max(0, began + (number + 1) * PHASE_SECONDS - time.monotonic()))
                peak = max(node.peak_rss_bytes() for node in fleet.servers)
                earlier, won = won, elections(fleet)
                observed.append(f"{peak / 1e6:.0f} MB | {won - earlier}")
        heavy, light = read_samples(heavy_output), read_samples(light_output)
    for number, (phase, factor) in enumerate(PHASES.items()):
        begin = number * PHASE_SECONDS
        useful = sum(begin <= each.due + each.seconds < begin + PHASE_SECONDS
                     for each in heavy if each.seconds <= 1 and not each.errors)
        print(f"| {name} | {phase} | {capacity * factor:,.0f} | {useful * PIPELINE / PHASE_SECONDS:,.0f} "
              f"| {p99_ms(heavy, begin, PHASE_SECONDS):.1f} ms | {p99_ms(light, begin, PHASE_SECONDS):.1f} ms "
              f"| {observed[number]} | {recovery(heavy) if phase == 'after' else ''} |", flush=True)


def deploy(program: str, nodes: int, view: str) -> Deployment:
    if os.path.basename(program) in ("redis-server", "valkey-server"):
        return real_redis.single(program=program) if nodes == 1 else real_redis.Cluster(program=program)
    return Deployment(program, real_redis.IN_MEMORY, view="single" if nodes == 1 else view, nodes=nodes, threads=1,
                      partitions=0 if nodes == 1 else 6, serves=["http"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("generator")
    parser.add_argument("programs", nargs="+")
    parser.add_argument("--nodes", type=int, nargs="+", choices=[1, 3], default=[1, 3])
    parser.add_argument("--view", choices=["redis-cluster", "forwarding"], default="redis-cluster")
    parser.add_argument("--connections", default="300")
    parser.add_argument("--commands", default=COMMANDS)
    options = parser.parse_args()
    print("| system | phase | offered/s | useful/s | p99 | light p99 | peak of a node | elections | back after |")
    print("| --- " * 9 + "|")
    for nodes in options.nodes:
        for program in options.programs:
            with deploy(program, nodes, options.view) as fleet:
                measure(f"{nodes} x {os.path.basename(program)}", fleet, options)


if __name__ == "__main__":
    main()
