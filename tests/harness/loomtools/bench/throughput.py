"""Throughput, latency and CPU per operation, against redis-server on one node and on three."""

import argparse
import contextlib
import os
import subprocess
from collections.abc import Iterator
from typing import Any

from .. import real_redis, resp, server
from ..deployment import Deployment
from . import measure, peers
from .table import Table

IN_MEMORY = ("--appendonly", "no", "--save", "")
ALWAYS = ("--appendonly", "yes", "--appendfsync", "always", "--save", "")


@contextlib.contextmanager
def _with_peers(options: argparse.Namespace, settings: tuple[str, ...]) -> Iterator[dict[str, Deployment]]:
    """A single LoomCache ("ours"), redis-server ("theirs"), and further peers by their names."""
    _, *further = peers.installed().items()
    with contextlib.ExitStack() as stack:
        fleets = {"ours": stack.enter_context(
            Deployment(server.loomcache_path(), settings, threads=1, directory=os.path.join(options.dir, "loom")))}
        for name, program in (("theirs", "redis-server"), *further):
            fleets[name] = stack.enter_context(
                real_redis.single(os.path.join(options.dir, name.replace(" ", "-")), *settings, program=program))
        yield fleets


def _show_peers(table: Table, scenario: str, operation: str, found: dict[str, measure.Sample]) -> None:
    ours = found.pop("ours")
    for name, theirs in found.items():
        table.rows(scenario, operation, ours, theirs, None if name == "theirs" else f"{scenario} (against {name})")


def _single(options, scenario, settings, table, pipeline, operations, requests, keys):
    with _with_peers(options, settings) as fleets:
        if keys:  # The same names that redis-benchmark -r makes.
            for fleet in fleets.values():
                measure.bench_client(fleet.nodes(), requests=keys, keys=keys, sequential=1,
                                     pipeline=64, connections=4, key_bytes=16, value_bytes=3)
        for operation in operations:
            def run(_, fleet, operation=operation):
                return measure.with_cpu(fleet, requests, lambda: measure.redis_benchmark(
                    fleet.servers[0].port, operation, requests, pipeline=pipeline, keys=keys))
            _show_peers(table, scenario, operation, measure.interleaved(options.rounds, fleets, run))


def memory_p1(options, table):
    _single(options, "memory-p1", IN_MEMORY, table, 1, ("set", "get"),
            options.scaled(200_000), 0)


def memory_p16(options, table):
    _single(options, "memory-p16", IN_MEMORY, table, 16, ("set", "get"),
            options.scaled(2_000_000), 1_000_000)


# In this order: each finds what those before it have made.
TYPES = {
    "lpush": "lpush list:__rand_int__ element",
    "lrange": "lrange list:__rand_int__ 0 9",
    "lpop": "lpop list:__rand_int__",
    "sadd": "sadd set:__rand_int__ member:__rand_int__",
    "hset": "hset hash:__rand_int__ field value",
    "zadd": "zadd zset 1 member:__rand_int__",
    "zrange": "zrange zset 0 9",
    "xadd": "xadd stream:__rand_int__ * field value",
    "eval": "eval return(redis.call('incr',KEYS[1])) 1 counter:__rand_int__",
}


def types(options, table):
    """One call of each type of value, and a script."""
    requests = options.scaled(500_000)
    with _with_peers(options, IN_MEMORY) as fleets:
        for name, call in TYPES.items():
            found = measure.interleaved(
                options.rounds, fleets,
                lambda _, fleet, call=call: measure.with_cpu(fleet, requests, lambda: measure.redis_benchmark(
                    fleet.servers[0].port, call.split(" "), requests, pipeline=16, keys=100_000)))
            _show_peers(table, "types", name, found)


def always_p1(options, table):
    _single(options, "always-p1", ALWAYS, table, 1, ("set",), options.scaled(200_000), 0)


def always_p16(options, table):
    _single(options, "always-p16", ALWAYS, table, 16, ("set",),
            options.scaled(1_000_000), 0)


def _cluster(options: argparse.Namespace, name: str, *settings: str, **shape: Any) -> Deployment:
    return Deployment(server.loomcache_path(), ["--save", "", *settings], view="redis-cluster", threads=1,
                      until="settled", directory=os.path.join(options.dir, name), **shape)


def cluster(options, table):
    """Three nodes, acknowledged by a majority's disks, against a primary, two replicas and WAIT 1."""
    requests = options.scaled(200_000)
    with _cluster(options, "loom") as ours, real_redis.Replicated(os.path.join(options.dir, "redis")) as theirs:
        # A client calls WAIT when SET has been answered; one that sends both at once is rare, and shown too.
        apart = {"follow_up": "WAIT 1 0", "follow_up_apart": 1}
        fleets = {"ours": (ours, {"cluster": 1}), "theirs": (theirs, apart),
                  "at once": (theirs, {"follow_up": "WAIT 1 0"})}

        def run(_, fleet_and_load):
            fleet, load = fleet_and_load
            nodes = fleet.nodes() if "cluster" in load else f"127.0.0.1:{fleet.servers[0].port}"
            return measure.with_cpu(fleet, requests, lambda: measure.bench_client(
                nodes, requests=requests, keys=1_000_000, **load))
        found = measure.interleaved(options.rounds, fleets, run)
        table.rows("cluster", "set", found["ours"], found["theirs"],
                   "three nodes against SET, then WAIT 1")
        table.rows("cluster-at-once", "set", found["ours"], found["at once"],
                   "three nodes against SET and WAIT 1 sent at once")
    _cluster_on_disk(options, table, found["ours"], requests)


def _cluster_on_disk(options, table, ours, requests):
    """Where the server has WAITAOF (Redis 7.2, Valkey): both on disk."""
    with real_redis.Replicated(os.path.join(options.dir, "redis"), *ALWAYS[:2]) as theirs:
        primary = theirs.servers[0].port
        try:
            resp.call_once(primary, "WAITAOF", "1", "1", "1000")
        except resp.ReplyError:
            table.row("three nodes against WAITAOF 1 1", None, ours["rps"],
                      "this server has no WAITAOF", "")
            return
        found = measure.median([
            measure.with_cpu(theirs, requests, lambda: measure.bench_client(
                f"127.0.0.1:{primary}", requests=requests, keys=1_000_000,
                follow_up="WAITAOF 1 1 0")) for _ in range(options.rounds)])
        table.rows("cluster-waitaof", "set", ours, found, "three nodes against WAITAOF 1 1")


def partitions(options, table):
    """16 partitions against one, each acknowledged by its own disk. Both columns are LoomCache's."""
    requests = options.scaled(300_000)

    def start(count):
        return _cluster(options, f"partitions-{count}", "--replication-factor", "1", "--appendfsync", "always", nodes=1,
                        partitions=count)
    with start(16) as many, start(1) as one:
        for pipeline in (1, 16):
            found = measure.interleaved(
                options.rounds, {"many": many, "one": one},
                lambda _, fleet, pipeline=pipeline: measure.with_cpu(
                    fleet, requests, lambda: measure.bench_client(
                        fleet.nodes(), requests=requests, keys=1_000_000, pipeline=pipeline)))
            table.rows("partitions", "set", found["many"], found["one"],
                       f"16 partitions (against 1), pipeline {pipeline}")


def standalone(options: argparse.Namespace, table: Table) -> None:
    """One Redis against a plain cluster of one partition. CPU is the leader's alone."""
    def start(name: str, *settings: str) -> Deployment:
        return _cluster(options, name, *settings, partitions=1)

    def compare(operation: str, pipeline: int, requests: int, through: str) -> None:
        def run(_: str, fleet: Deployment) -> measure.Sample:
            follower, *_others, leader = sorted(
                fleet.servers, key=lambda node: resp.info(node.port)["partitions_leading"])
            port = leader.port if through == "leader" else follower.port
            return measure.with_cpu(leader, requests, lambda: measure.redis_benchmark(
                port, operation, requests, pipeline=pipeline, keys=100_000))
        found = measure.interleaved(options.rounds, {"ours": ours, "plain": plain}, run)
        table.rows("standalone", operation, found["ours"], found["plain"],
                   f"standalone (against a plain cluster), {through}, pipeline {pipeline}")

    with start("standalone", "--cluster-view", "one-redis") as ours, start("plain") as plain:
        for pipeline, requests in ((1, 200_000), (16, 2_000_000)):
            for operation in ("set", "get"):
                compare(operation, pipeline, options.scaled(requests), "leader")
        for node in plain.servers:
            node.call("CONFIG", "SET", "cluster-view", "forwarding")
        for operation in ("set", "get"):
            compare(operation, 1, options.scaled(200_000), "follower")


def suite(options, table):
    """The tests that redis-benchmark runs by default."""
    requests = options.scaled(100_000)

    def run(port):
        output = subprocess.run(["redis-benchmark", "-p", str(port), "-n", str(requests), "--csv"],
                                check=True, capture_output=True, text=True).stdout
        rows = [line.strip('"').split('","') for line in output.splitlines()[1:]]
        return measure.Sample({row[0]: float(row[1]) for row in rows})
    with Deployment(server.loomcache_path(), IN_MEMORY, threads=1, directory=f"{options.dir}/loom") as ours, \
            real_redis.single(os.path.join(options.dir, "redis"), *IN_MEMORY) as theirs:
        found = measure.interleaved(options.rounds, {"ours": ours, "theirs": theirs},
                                    lambda _, fleet: run(fleet.servers[0].port))
    for name, rps in found["theirs"].items():
        table.row(f"suite: {name} ops/s", None, found["ours"].get(name), rps)
