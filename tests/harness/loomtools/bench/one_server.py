"""A single server against a peer without a log: with its default settings, and over TLS without a log."""

import argparse
import csv
import functools
import subprocess

from .. import real_redis
from ..deployment import Deployment
from . import measure, side_by_side
from .side_by_side import Load, Row, Setup
from .table import Table

SUITE_REQUESTS = 20_000  # For each test of redis-benchmark.
TLS_REQUESTS = 160_000
TLS_CLIENTS, TLS_KEYS, TLS_BYTES = 20, 10_000, 1000


def one_server(options: argparse.Namespace, table: Table) -> None:
    defaults = Setup((), {}, real_redis.single)
    settings = tls_settings(options.dir)
    tls = Setup((*real_redis.IN_MEMORY, *settings), {"serves": ["tls"]}, _with_tls_port, settings)
    side_by_side.compare(options, table, [
        Row("all of redis-benchmark", defaults, _suite, 0.9),
        Row("SET of 30 kB, one server", defaults, Load("SET __key__ __value__", side_by_side.values(30_000)), 1.8),
        Row("SET of 1 kB over TLS", tls, functools.partial(_over_tls, "set"), 0.9),
        Row("GET of 1 kB over TLS", tls, functools.partial(_over_tls, "get"), 0.9),
    ])


def tls_settings(folder: str) -> list[str]:
    subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key -out cert"
                   " -subj /CN=bench".split(), cwd=folder, check=True, capture_output=True)
    return ["--tls-cert-file", f"{folder}/cert", "--tls-key-file", f"{folder}/key", "--tls-auth-clients", "no"]


def _with_tls_port(directory: str, *arguments: str, program: str) -> Deployment:
    return Deployment(program, [*real_redis.IN_MEMORY, *arguments], serves=["tls"], directory=directory)


def _suite(options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
    """The latencies are those of the slowest test."""
    node, requests = fleet.servers[0], options.scaled(SUITE_REQUESTS)

    def run() -> measure.Sample:
        output = subprocess.run(["redis-benchmark", "-p", str(node.port), "-n", str(requests), "--csv"],
                                check=True, capture_output=True, text=True).stdout
        tests = list(csv.DictReader(output.splitlines()))
        return measure.Sample(operations=requests * len(tests),
                              rps=len(tests) / sum(1 / float(test["rps"]) for test in tests),
                              p99=max(float(test["p99_latency_ms"]) for test in tests),
                              max=max(float(test["max_latency_ms"]) for test in tests))
    node.call("FLUSHALL")
    return measure.with_all_cpu(fleet, run)


def _over_tls(test: str, options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
    """Subtracts the CPU of a run that only connects, because the handshakes would dominate a short run."""
    def run(requests: int) -> measure.Sample:
        return measure.with_all_cpu(fleet, lambda: measure.Sample(measure.redis_benchmark(
            fleet.servers[0].ports["tls"], test, requests, TLS_CLIENTS, keys=TLS_KEYS, size=TLS_BYTES,
            arguments=["--tls", "--cacert", f"{options.dir}/cert"]), operations=requests))

    measure.fill(fleet.nodes(), TLS_KEYS, value_bytes=TLS_BYTES)  # The same names that redis-benchmark makes.
    run(TLS_CLIENTS)  # The first handshakes of a process cost more.
    requests = options.scaled(TLS_REQUESTS)
    handshakes_us, sample = run(TLS_CLIENTS)["cpu_us"] * TLS_CLIENTS, run(TLS_CLIENTS + requests)
    return measure.Sample(rps=sample["rps"], p99=sample["p99"], kernel_us=sample["kernel_us"],
                          cpu_us=(sample["cpu_us"] * sample["operations"] - handshakes_us) / requests)
