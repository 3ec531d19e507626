"""Three nodes in three zones, 1 ms apart each way: latency, and the bytes that cross between zones.

A zone is a network namespace with one node and one client. A client of LoomCache talks to the node of its own zone,
and a client of a peer to the master.
"""

import argparse
import contextlib
import dataclasses
import functools
import pathlib
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from .. import forwarding, real_redis
from ..crash import network as switch, sandbox
from ..deployment import Deployment
from ..server import Server
from ..wait import wait_until
from . import measure, peers
from .overhead import KEYS, START_SECONDS, Contestants
from .real_programs import SYNCED
from .side_by_side import partitions_of
from .table import Table, show

DELAY_US = 1000
REQUESTS = 600  # Of each client in one run.
STORED_KEYS = 300
REACHABLE = ("--protected-mode", "no")


@dataclasses.dataclass(frozen=True)
class Row:
    name: str
    load: measure.Options
    is_read: bool = False


ROWS = (
    Row("GET", {"operation": "get", "value_bytes": 100, "keys": STORED_KEYS}, is_read=True),
    Row("GET of 10 kB", {"operation": "get", "value_bytes": 10_000, "keys": STORED_KEYS}, is_read=True),
    Row("SET", {"operation": "set", "value_bytes": 100, "keys": KEYS}),
    Row("MSET of 10", {"commands": "MSET" + " __key__ __value__" * 10, "value_bytes": 100, "keys": KEYS}),
    Row("script on two keys", {"operation": "transfer-script", "partitions": forwarding.PARTITIONS, "keys": KEYS}),
)


def zones(options: argparse.Namespace, table: Table) -> None:
    """Runs this program again in namespaces of its own, where it measures only this scenario."""
    if not sandbox.is_inside():
        if reason := sandbox.why_not():
            raise RuntimeError(reason)
        if subprocess.run(["unshare", "--mount", "--net", "env", f"{sandbox.MARK}=yes", sys.executable,
                           *sys.argv]).returncode != 0:
            raise RuntimeError("see above")
        return
    sandbox.prepare()
    rows = [row for row in ROWS if options.wants(row.name)]
    with contextlib.closing(switch.Network(forwarding.NODES, "release", seed=1)) as network:
        network.set(switch.between(network.nodes, network.nodes), delay_us=DELAY_US)
        # One system runs at a time, because the namespaces' counters would include the others' heartbeats.
        for name, system in _systems(options, network) if rows else ():
            with system as (fleet, targets):
                for row in rows:
                    found = measure.median([_run(options, row, fleet, targets) for _ in range(options.rounds)])
                    by_zone = " / ".join(show(found[f"p50 {zone}"]) for zone in network.nodes)
                    table.line({"across zones": row.name, "system": name, "partitions": partitions_of(fleet),
                                "mean ms": found["mean"], "p50 ms in each zone": by_zone,
                                "highest p99 ms": found["p99"], "bytes between zones": found["bytes"]})


# The servers, and the one that each zone's client talks to.
System = tuple[Deployment, list[Server]]


def _systems(options: argparse.Namespace,
             network: switch.Network) -> Iterator[tuple[str, contextlib.AbstractContextManager[System]]]:
    deploy = functools.partial(Deployment, nodes=forwarding.NODES, network=network, until="created")
    for name, (program, *settings) in Contestants(options).with_variants().items():
        for suffix, partitions in ("", forwarding.PARTITIONS), (", default", 0):
            yield name + suffix, _cluster(deploy(program, [*REACHABLE, *settings], view="one-redis",
                                                 partitions=partitions, directory=tempfile.mkdtemp(dir=options.dir)))
    for name, program in peers.chosen(options.peer).items():
        arguments = [*real_redis.IN_MEMORY, *SYNCED, *REACHABLE, "--repl-diskless-sync-delay", "0"]
        yield name, _replicated(deploy(program, arguments, directory=tempfile.mkdtemp(dir=options.dir)))


@contextlib.contextmanager
def _cluster(fleet: Deployment) -> Iterator[System]:
    with fleet:
        for zone, node in enumerate(fleet.servers):
            node.command += ["--node-zone", f"zone-{zone + 1}"]
            node.start()
        fleet.wait_for("settled")
        wait_until(lambda: all(node.info().get("transactions_enabled") != "0" for node in fleet.servers),
                   START_SECONDS, "transactions across partitions start")
        yield fleet, fleet.servers


@contextlib.contextmanager
def _replicated(fleet: Deployment) -> Iterator[System]:
    master, *replicas = fleet.servers
    with fleet:
        master.start().wait_ready()
        for node in replicas:
            node.command += ["--replicaof", f"{master.host} {master.port}"]
            node.start().wait_ready()
        peers.wait_in_step(fleet, len(replicas))
        yield fleet, [master] * len(fleet.servers)


def _run(options: argparse.Namespace, row: Row, fleet: Deployment, targets: list[Server]) -> measure.Sample:
    """Each client sends the same number of requests, one at a time."""
    requests = max(20, int(REQUESTS * options.scale))

    def run_client(zone: int) -> measure.Sample:
        return measure.bench_client(f"{targets[zone].host}:{targets[zone].port}", wrapper=fleet.network.wrapper(zone),
                                    connections=1, requests=requests, seed=zone + 1, **row.load)

    targets[0].call("FLUSHALL")
    if row.is_read:
        measure.for_each_key(f"{targets[0].host}:{targets[0].port}", "SET __key__ __value__", row.load["keys"],
                             value_bytes=row.load["value_bytes"])
    measure.quiet_cpu_seconds(fleet)
    before = _bytes_between_zones(fleet)
    with ThreadPoolExecutor(len(targets)) as pool:
        found = list(pool.map(run_client, range(len(targets))))
    return measure.Sample({f"p50 {zone}": sample["p50"] for zone, sample in enumerate(found)},
                          bytes=(_bytes_between_zones(fleet) - before) / (requests * len(found)),
                          mean=statistics.mean(1000 / sample["rps"] for sample in found),
                          p99=max(sample["p99"] for sample in found))


def _bytes_between_zones(fleet: Deployment) -> int:
    """Counts IP packets with their headers. Traffic within a zone uses the loopback device."""
    total = 0
    for node in fleet.servers:
        devices = pathlib.Path(f"/proc/{node.process.pid}/net/dev").read_text()
        total += int(devices.split(f"{switch.DEVICE}:")[1].split()[8])  # Sent bytes.
    return total
