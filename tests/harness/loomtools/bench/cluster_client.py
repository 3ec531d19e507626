"""Writes of a cluster client: three nodes with three copies, against three masters with one replica each."""

import argparse
import functools

from .. import forwarding, real_redis
from ..deployment import STEADY, Deployment
from . import measure, peers, side_by_side
from .overhead import ONE_THREAD
from .side_by_side import Row, Setup
from .table import Table


class WithReplicas(real_redis.Cluster):
    """Has started once its replicas are in step."""

    def __init__(self, directory: str, *arguments: str, program: str) -> None:
        super().__init__(directory, "--repl-diskless-sync-delay", "0", *arguments, replicas=1, program=program)

    def start(self) -> None:
        super().start()
        peers.wait_in_step(self, forwarding.NODES)


def _setup(profile: str, *peer_settings: str) -> Setup:
    shape = {"view": "redis-cluster", "profile": profile, "partitions": forwarding.PARTITIONS}
    return Setup((*ONE_THREAD, *STEADY, "--save", ""), shape, WithReplicas, peer_settings)


def cluster_client(options: argparse.Namespace, table: Table) -> None:
    cache, store = _setup("cache"), _setup("store", "--appendonly", "yes", "--appendfsync", "everysec")
    side_by_side.compare(options, table, [
        Row("cluster SET of 4 kB, cache", cache, functools.partial(_set, 4000), 1.3),
        Row("cluster SET of 4 kB, store", store, functools.partial(_set, 4000), 1.8),
        Row("cluster SET of 100 bytes, store", store, functools.partial(_set, 100), 1.3),
    ])


def _set(size: int, options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
    masters = fleet.with_role(b"master") if isinstance(fleet, WithReplicas) else fleet.servers
    for node in masters:
        node.call("FLUSHALL")
    nodes = ",".join(f"{node.host}:{node.port}" for node in masters)
    return measure.with_all_cpu(fleet, lambda: measure.bench_client(
        nodes, cluster=1, seconds=side_by_side.SECONDS * options.scale, **side_by_side.values(size)))
