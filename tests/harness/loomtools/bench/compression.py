"""What `compression yes` saves and costs on real text, in control groups, beside the peers."""

import argparse
import array
import contextlib
import lzma
import pathlib
import tempfile
import time
from collections.abc import Iterator, Sequence

from .. import resp, server
from ..container import container
from ..deployment import Deployment
from ..server import Server
from . import measure, peers, real_text
from .table import Table

ON, OFF = "compression yes", "compression no"
CONTAINER_BYTES = 2 << 30
IDLE_SECONDS = 11  # A leader compresses a value after ten.
SECONDS = 4.0  # Of one run.
FULL_BYTES, ZIPF_KEYS = 64 << 20, 500_000
LOADS: dict[str, measure.Options] = {
    "hot GET": {"operation": "get", "hottest": 1000},
    "hot SET": {"operation": "set", "hottest": 1000},
    "hot GET, pipelined": {"operation": "get", "hottest": 1000, "pipeline": 16},
    "Zipf, 10 % writes": {"operation": "get", "zipf": 0.99, "write_percent": 10},
    "SET of new keys": {"operation": "set"},
    "SET of random bytes": {"operation": "set", "values": "random"},
}
LOADS_WITHOUT_IO_URING = {"Zipf, without io_uring": LOADS["Zipf, 10 % writes"]}


@contextlib.contextmanager
def _systems(options: argparse.Namespace, *settings: str, ours: Sequence[str] = (),
             replicated: bool = False) -> Iterator[dict[str, Deployment]]:
    """Replicated, LoomCache has three nodes and a peer has two."""
    fleets = {name: Deployment(server.loomcache_path(), [*f"--{name}".split(), *settings, *ours], profile="cache",
                               threads=1, view="one-redis" if replicated else "single",
                               directory=tempfile.mkdtemp(dir=options.dir))
              for name in (ON, OFF)}
    for name, program in peers.chosen(options.peer).items():
        fleet = fleets[name] = Deployment(
            program, ["--save", "", "--maxmemory-policy", "allkeys-lru", "--repl-diskless-sync-delay", "0", *settings],
            nodes=1 + replicated, directory=tempfile.mkdtemp(dir=options.dir))
        for replica in fleet.servers[1:]:
            replica.command += ["--replicaof", f"127.0.0.1 {fleet.first_port}"]
    with contextlib.ExitStack() as stack:
        for fleet in fleets.values():
            for node in fleet.servers:
                stack.enter_context(container(node, CONTAINER_BYTES))
            stack.enter_context(fleet)
        yield fleets


def _resident(fleet: Deployment) -> int:
    return sum(node.rss_bytes() for node in fleet.servers)


def _memory(options: argparse.Namespace, table: Table, name: str, kinds: dict[str, list[bytes]], copies: bool) -> None:
    commands = [("SET", f"{kind}:{number}", value) for kind in kinds for number, value in enumerate(kinds[kind])]
    with _systems(options, replicated=copies) as fleets:
        empty = {system: _resident(fleet) for system, fleet in fleets.items()}
        for fleet in fleets.values():
            with resp.Connection(fleet.master().port, timeout=60) as client:
                for first in range(0, len(commands), 50):
                    client.call_all(commands[first:first + 50])
        time.sleep(IDLE_SECONDS)
        for _ in range(4):  # Freed pages return to the kernel a second later.
            measure.quiet_cpu_seconds(fleets[ON])
            time.sleep(1)
        for system, fleet in fleets.items():
            table.line({"values": name, "system": system, "keys": len(commands),
                        "mean bytes": sum(len(each[2]) for each in commands) // len(commands),
                        "growth MB": (_resident(fleet) - empty[system]) / 1e6, "resident MB": _resident(fleet) / 1e6,
                        "used_memory MB": fleet.total("used_memory") / 1e6})


def _cpu(options: argparse.Namespace, table: Table, values: Sequence[bytes], loads: dict[str, measure.Options],
         ours: Sequence[str] = ()) -> None:
    if not any(map(options.wants, loads)):
        return
    text = pathlib.Path(options.dir, "text")
    text.write_bytes(b"".join(values))
    shape: measure.Options = {"text": text, "value_bytes": 1000, "keys": ZIPF_KEYS}
    with _systems(options, "--maxmemory", str(FULL_BYTES), ours=ours) as fleets:
        for fleet in fleets.values():
            measure.bench_client(fleet.nodes(), requests=ZIPF_KEYS // 3, sequential=1, pipeline=16, **shape)
            measure.bench_client(fleet.nodes(), requests=ZIPF_KEYS, zipf=0.99, pipeline=16, **shape)
        for name in filter(options.wants, loads):
            for fleet in fleets.values():  # The cache turns over to this work.
                measure.bench_client(fleet.nodes(), requests=ZIPF_KEYS // 3, **shape, **loads[name] | {"pipeline": 16})

            def run(_: str, fleet: Deployment) -> measure.Sample:
                return measure.with_all_cpu(fleet, lambda: measure.bench_client(
                    fleet.nodes(), seconds=SECONDS * options.scale, **shape, **loads[name]))

            for system, sample in measure.interleaved(options.rounds, fleets, run).items():
                table.line({"work": name, "system": system, "CPU us/op": sample["cpu_us"],
                            "least": sample["cpu_us_min"], "most": sample["cpu_us_max"], "p99 ms": sample["p99"],
                            "misses %": 100 * sample["misses"] / sample["operations"]})


def _replay(node: Server, trace: Sequence[int], values: Sequence[bytes]) -> float:
    """Returns the misses in percent."""
    misses = 0
    with resp.Connection(node.port) as client:
        for first in range(0, len(trace), 20):
            keys = list(dict.fromkeys(trace[first:first + 20]))
            hits = client.call_all([("GETRANGE", f"page:{key}", 0, 0) for key in keys])
            fills = [("SET", f"page:{key}", values[key % len(values)]) for key, hit in zip(keys, hits) if not hit]
            client.call_all(fills)
            misses += len(fills)
    return 100 * misses / len(trace)


def _misses(options: argparse.Namespace, table: Table, path: pathlib.Path, values: Sequence[bytes]) -> None:
    """LoomCache's process gets the resident memory that the smallest peer takes for about 3,500 values."""
    trace = array.array("I", lzma.decompress(path.read_bytes()))
    with _systems(options) as fleets:
        limit = ["maxmemory", 3500 * sum(map(len, values)) // len(values)]
        for system, fleet in reversed(fleets.items()):
            node = fleet.servers[0]
            if system == OFF:
                limit = ["maxmemory-process", min(_resident(fleets[name]) for name in fleets.keys() - {ON, OFF})]
            node.call("CONFIG", "SET", *limit)
            table.line({"trace": path.name, "system": system, "misses %": _replay(node, trace, values),
                        "resident MB": _resident(fleet) / 1e6})


def compression(options: argparse.Namespace, table: Table) -> None:
    kinds = real_text.kinds()
    for name, chosen in *((kind, {kind: kinds[kind]}) for kind in kinds), ("mixed", kinds), ("copies", kinds):
        if options.wants(name):
            _memory(options, table, name, chosen, copies=name == "copies")
    _cpu(options, table, kinds["JSON"], LOADS)
    _cpu(options, table, kinds["JSON"], LOADS_WITHOUT_IO_URING, ours=["--io-uring", "no"])
    for path in options.trace:
        _misses(options, table, path, kinds["HTML"])
