"""What a cache's default compression saves and costs on real text, in full control groups, beside the peers."""

import argparse
import array
import contextlib
import itertools
import lzma
import pathlib
import random
import tempfile
import time
from collections.abc import Iterator, Mapping, Sequence

from .. import growing, resp, server
from ..container import container
from ..deployment import Deployment
from ..server import Server
from ..wait import wait_until
from . import ceiling, measure, peers, real_text
from .stampede import QUERY_S
from .table import Table

ON, OFF = "default", "compression no"
ROOMY = 5  # A system that does not compress gets so many containers, to hold the same keys.
IDLE_SECONDS = 11  # A leader compresses a value after ten.
SECONDS = 4.0  # Of one run.
VALUE_BYTES = 1000
ZIPF: measure.Options = {"operation": "get", "zipf": 0.99, "write_percent": 10}
NEW_KEYS: measure.Options = {"operation": "set", "keys": 1 << 40}
ONLY_WRITES = "SET of new keys, never read"
TEXT_LOADS = {"hot GET, pipelined": {"operation": "get", "hottest": 1000, "pipeline": 16},
              "Zipf, 10 % writes": ZIPF, "SET of new keys": NEW_KEYS, ONLY_WRITES: NEW_KEYS}
NOISE_LOADS = {"SET of random bytes": NEW_KEYS}
SERIAL_LOADS = {"serial, Zipf": ZIPF, "serial, SET of new keys": NEW_KEYS}
Record = tuple[str, bytes]  # A value with its kind.


def _fleet(options: argparse.Namespace, system: str, settings: Sequence[str], copies: bool) -> Deployment:
    """With copies, LoomCache has three nodes and a peer has two."""
    folder = tempfile.mkdtemp(dir=options.dir)
    if system in (ON, OFF):
        own = [*settings, *(("--compression", "no") if system == OFF else ())]
        return Deployment(server.loomcache_path(), own, profile="cache", threads=1, directory=folder,
                          view="one-redis" if copies else "single")
    own = ["--save", "", "--maxmemory-policy", "allkeys-lru", "--repl-diskless-sync-delay", "0", *settings]
    fleet = Deployment(peers.chosen(options.peer)[system], own, nodes=1 + copies, directory=folder)
    for replica in fleet.servers[1:]:
        replica.command += ["--replicaof", f"127.0.0.1 {fleet.first_port}"]
    return fleet


@contextlib.contextmanager
def _system(options: argparse.Namespace, system: str, *settings: str, copies: bool = False,
            containers: int = 1) -> Iterator[Deployment]:
    fleet = _fleet(options, system, settings, copies)
    with contextlib.ExitStack() as stack:
        for node in fleet.servers:
            stack.enter_context(container(node, containers * options.container_mb << 20))
        yield stack.enter_context(fleet)


def _resident(fleet: Deployment) -> int:
    return sum(node.rss_bytes() for node in fleet.servers)


def _evicted(fleet: Deployment) -> int:
    return sum(int(node.info("stats")["evicted_keys"]) for node in fleet.servers)


def _let_compression_follow(fleet: Deployment) -> None:
    """A cache that is filled at full speed evicts instead."""
    def compressed_keys() -> int:
        return sum(int(node.info("compression").get("compression_keys", 0)) for node in fleet.servers)

    before, now = -1, compressed_keys()
    while now > before:
        time.sleep(0.15 if now else 0.02)
        before, now = now, compressed_keys()


def _write(node: Server, records: Sequence[Record], numbers: range) -> None:
    """The values repeat under new keys. A dictionary holds too little of them to gain from that."""
    with resp.Connection(node.port, timeout=120) as client:
        for first in range(0, len(numbers), 500):
            batch = [(number, *records[number % len(records)]) for number in numbers[first:first + 500]]
            client.socket.sendall(b"".join(b"*3\r\n$3\r\nSET\r\n$%d\r\n%b\r\n$%d\r\n%b\r\n" % (
                len(key := f"{kind}:{number}".encode()), key, len(value), value) for number, kind, value in batch))
            replies = b""
            while replies.count(b"\n") < len(batch):
                replies += client.socket.recv(1 << 16) or b"-closed\n"
            if replies != b"+OK\r\n" * len(batch):
                raise RuntimeError(f"SET has failed: {replies.replace(b'+OK', b'').strip()[:100]!r}")


def _step_keys(options: argparse.Namespace, records: Sequence[Record]) -> int:
    """So many keys have a twentieth of a container as text."""
    return (options.container_mb << 20) // 20 * len(records) // sum(len(value) + 50 for _, value in records)


def _fill(options: argparse.Namespace, fleet: Deployment, records: Sequence[Record]) -> tuple[int, int]:
    """Writes until the cache evicts. Returns the keys and the resident bytes just before that."""
    step, last = _step_keys(options, records), (0, 0)
    for keys in itertools.count(step, step):
        _write(fleet.master(), records, range(keys - step, keys))
        _let_compression_follow(fleet)
        if _evicted(fleet) != 0:
            break
        last = keys, _resident(fleet)
    return last


def _memory(options: argparse.Namespace, table: Table, name: str, records: Sequence[Record], copies: bool) -> None:
    with _system(options, ON, copies=copies) as fleet:
        keys, resident = _fill(options, fleet, records)
    found = {ON: resident}
    for system in peers.chosen(options.peer):
        with _system(options, system, copies=copies, containers=ROOMY) as fleet:
            _write(fleet.master(), records, range(keys))
            _let_compression_follow(fleet)
            found[system] = _resident(fleet)
    for system, resident in found.items():
        table.line({"values": name, "system": system, "keys": keys, "resident MB": resident / 1e6,
                    "mean bytes": sum(len(value) for _, value in records) // len(records)})


def _restart_seconds(fleet: Deployment) -> float:
    """A single server stops in order, and loads what it has saved. A follower crashes, and gets a snapshot."""
    node = (fleet.replicas() or fleet.servers)[0]
    if len(fleet.servers) == 1:
        node.call("SAVE", timeout=600)
        node.stop()
    else:
        node.kill()
    began = time.monotonic()
    node.start().wait_ready(600)
    wait_until(lambda: int(node.info("memory")["process_memory_data"]) > 1 << 20, 600, "it has loaded")
    if len(fleet.servers) > 1:
        wait_until(lambda: growing.is_at_rest(fleet.servers), 600, "it votes")
    return time.monotonic() - began


def _restarts(options: argparse.Namespace, table: Table, name: str, records: Sequence[Record]) -> None:
    """Both get the keys that fill the cache: with compression, or for a row `plain` without."""
    copies, fits_plain = name.startswith("return"), name.endswith("plain")
    settings, keys = (() if copies else ("--save", "3600 1000000000")), 0
    for system in (OFF, ON) if fits_plain else (ON, OFF):
        containers = ROOMY if system == OFF and not fits_plain else 1
        with _system(options, system, *settings, copies=copies, containers=containers) as fleet:
            for first in range(0, keys, step := _step_keys(options, records)):
                _write(fleet.master(), records, range(first, first + step))
                _let_compression_follow(fleet)
            keys = keys or _fill(options, fleet, records)[0]
            time.sleep(IDLE_SECONDS)
            held = fleet.master().call("DBSIZE")
            seconds = _restart_seconds(fleet)
            time.sleep(IDLE_SECONDS)
            files = pathlib.Path(fleet.master().directory, "checkpoints").glob("*.sst")
            table.line({"restart": name, "system": system, "keys": held, "seconds": seconds,
                        "checkpoints MB": sum(file.stat().st_size for file in files) / 1e6,
                        "evicted %": 100 * (held - fleet.master().call("DBSIZE")) / held})


@contextlib.contextmanager
def _full_caches(options: argparse.Namespace, shape: measure.Options,
                 *settings: str) -> Iterator[dict[str, Deployment]]:
    """A peer's keys get as much memory as LoomCache's. Each has most of the hot keys, and others at random."""
    step = (options.container_mb << 20) // 20 // VALUE_BYTES
    with contextlib.ExitStack() as stack:
        fleets = {name: stack.enter_context(_system(options, name, *settings))
                  for name in (ON, OFF, *peers.chosen(options.peer))}
        for name in fleets.keys() - {ON, OFF}:
            fleets[name].master().call("CONFIG", "SET", "maxmemory", fleets[OFF].master().info("memory")["maxmemory"])
        for fleet in fleets.values():
            steps = 25 if shape.get("values") == "random" else 90
            for seed in range(1, steps):
                measure.bench_client(fleet.nodes(), requests=step, pipeline=16, seed=seed, **shape,
                                     zipf=0.99 if seed > steps * 2 // 3 else 0)
                _let_compression_follow(fleet)
        yield fleets


def _cpu(options: argparse.Namespace, table: Table, shape: measure.Options,
         loads: Mapping[str, measure.Options]) -> None:
    if not any(map(options.wants, loads)):
        return
    with _full_caches(options, shape) as fleets:
        for name in filter(options.wants, loads):
            if name == ONLY_WRITES:  # The cache turns over to this work.
                measure.bench_client(fleets[ON].nodes(), requests=2 * shape["keys"], pipeline=16, **shape | loads[name])

            def run(_: str, fleet: Deployment) -> measure.Sample:
                sample = measure.with_all_cpu(fleet, lambda: measure.bench_client(
                    fleet.nodes(), seconds=SECONDS * options.scale, seed=time.monotonic_ns(), **shape | loads[name]))
                return measure.Sample(sample, miss_share=sample["misses"] / sample["operations"])

            for system, sample in measure.interleaved(options.rounds, fleets, run).items():
                table.line({"work": name, "system": system, "CPU us/op": sample["cpu_us"],
                            "least": sample["cpu_us_min"], "most": sample["cpu_us_max"], "ops/s": sample["rps"],
                            "p99 ms": sample["p99"], "misses %": 100 * sample["miss_share"],
                            "CPU us/hit": sample["cpu_us"] / (1 - sample["miss_share"]),
                            "with a database ms": sample["p50"] + 1000 * QUERY_S * sample["miss_share"],
                            "keys": fleets[system].master().call("DBSIZE")})


def _serial(options: argparse.Namespace, table: Table, shape: measure.Options) -> None:
    if not any(map(options.wants, SERIAL_LOADS)):
        return
    machine = ceiling.Machine(options)
    with _full_caches(options, shape, *machine.thread_settings) as fleets, machine.for_clients():
        for name in filter(options.wants, SERIAL_LOADS):
            load = shape | SERIAL_LOADS[name]
            row = ceiling.Row(load["operation"], load=tuple(load.items()))
            for system, sample in ceiling.measure_row(options, machine, row, fleets).items():
                table.line({"serial work": name.removeprefix("serial, "), "system": system,
                            "serial us": sample["serial_us"] * (1 - load.get("write_percent", 0) / 100)})


def _replay(node: Server, trace: Sequence[int], values: Sequence[bytes]) -> float:
    """Returns the share of misses."""
    misses = 0
    with resp.Connection(node.port) as client:
        for first in range(0, len(trace), 20):
            keys = list(dict.fromkeys(trace[first:first + 20]))
            hits = client.call_all([("GET", f"page:{key}") for key in keys])
            fills = [("SET", f"page:{key}", values[key % len(values)]) for key, hit in zip(keys, hits) if not hit]
            client.call_all(fills)
            misses += len(fills)
    return misses / len(trace)


def _misses(options: argparse.Namespace, table: Table, path: pathlib.Path, values: Sequence[bytes]) -> None:
    """LoomCache's process gets the resident memory that the smallest peer takes for about 3,500 values."""
    trace = array.array("I", lzma.decompress(path.read_bytes()))
    limit = ["maxmemory", 3500 * sum(map(len, values)) // len(values)]
    residents: list[int] = []
    for system in *peers.chosen(options.peer), OFF, ON:
        with _system(options, system) as fleet:
            if system == OFF:
                limit = ["maxmemory-process", min(residents)]
            fleet.master().call("CONFIG", "SET", *limit)
            began = time.monotonic()
            missed = _replay(fleet.master(), trace, values)
            request_s = (time.monotonic() - began) / len(trace) + missed * QUERY_S
            residents.append(_resident(fleet))
            table.line({"trace": path.name, "system": system, "misses %": 100 * missed,
                        "resident MB": residents[-1] / 1e6, "with a database ms": 1000 * request_s})


def compression(options: argparse.Namespace, table: Table) -> None:
    kinds = real_text.kinds()
    records = {kind: [(kind, value) for value in values] for kind, values in kinds.items()}
    mixed = list(itertools.chain.from_iterable(records.values()))
    records |= {"short": [("short", value) for value in real_text.short_values()], "mixed": mixed, "copies": mixed}
    for name, chosen in records.items():
        random.Random(1).shuffle(chosen)
        if options.wants(name):
            _memory(options, table, name, chosen, copies=name == "copies")
    for name in filter(options.wants, ("restart, plain", "restart", "return, plain", "return")):
        _restarts(options, table, name, mixed)
    text = pathlib.Path(options.dir, "text")
    text.write_bytes(b"".join(kinds["JSON"]))
    shape: measure.Options = {"value_bytes": VALUE_BYTES, "keys": 4000 * options.container_mb}
    _cpu(options, table, shape | {"text": text}, TEXT_LOADS)
    _cpu(options, table, shape | {"values": "random"}, NOISE_LOADS)
    _serial(options, table, shape | {"text": text})
    for path in options.trace:
        _misses(options, table, path, kinds["HTML"])
