"""Three nodes with several partitions and cluster-forward, which clients use like one Redis."""

import binascii
import collections
import itertools
import tempfile
from collections.abc import Sequence
from typing import Any

from . import resp, server
from .ports import free_ports

NODES = 3
PARTITIONS = 16
SLOTS = 16384
FOR_TESTS = ("--threads", "2", "--cluster-share-notifications", "yes", "--cluster-election-wait", "10000")
# An overloaded machine stalls a node for longer than the default timeouts. That must not move the leader that a test
# has looked up, or make a command give up.
STEADY = ("--election-timeout-ms", "20000", "--phi-acceptable-pause-ms", "20000", "--cluster-election-wait", "60000")


def slot_of(key: str) -> int:
    tag = key.partition("{")[2].partition("}")
    hashed = tag[0] if tag[0] and tag[1] else key
    return binascii.crc_hqx(hashed.encode("latin-1"), 0) % SLOTS


def partition_of(key: str) -> int:
    return slot_of(key) * PARTITIONS // SLOTS


def key_in(partition: int, prefix: str = "key") -> str:
    """A key of that partition, without a hash tag."""
    return next(key for number in itertools.count() if partition_of(key := f"{prefix}{number}") == partition)


def leaders(port: int) -> list[tuple[int, int, int]]:
    """Ranges of slots as that node knows them, in any view: (first slot, last slot, port of the leader)."""
    members = [line.split() for line in resp.call_once(port, "CLUSTER", "MEMBERS").decode().splitlines()]
    return sorted((int(slots.split("-")[0]), int(slots.split("-")[-1]), int(member[1].split("@")[0].split(":")[-1]))
                  for member in members for slots in member[8:])


def leader_of(fleet: server.Fleet, key: str) -> server.Server:
    return fleet.by_port(next(port for first, last, port in leaders(fleet.servers[0].port)
                              if first <= slot_of(key) <= last))


def _field(reply: list[Any], name: bytes) -> Any:
    return dict(zip(reply[::2], reply[1::2])).get(name)


def _has_preferred_leaders(port: int) -> bool:
    """Whether the balancer has nothing to return to a first replica. Shares can be even before its last transfer."""
    try:
        status = resp.call_once(port, "OVERVIEW", "STATUS")
    except resp.ReplyError as error:
        return "unknown command" in str(error)  # Release 0.1.0 cannot tell.
    first = 1 if _field(_field(status, b"cluster"), b"view") == b"one-redis" else 0
    return all(_field(each, b"leader") == _field(_field(each, b"replicas")[0], b"node")
               for each in _field(status, b"partitions")[first:] if _field(each, b"slots"))


def wait_balanced(ports: Sequence[int], master_stays: bool = False) -> None:
    """Waits until all nodes name the same leaders, and each leads its share. No leadership moves after that.

    With `master_stays`, any node may lead partition 0, because one Redis does not move it back after a failover.
    """
    def is_balanced() -> bool:
        views = [leaders(port) for port in ports]
        led = collections.Counter(dict.fromkeys(ports, 0))
        for first, last, leader in views[0]:
            led[leader] += last - first + 1
        share = SLOTS // int(resp.call_once(ports[0], "CONFIG", "GET", "partitions")[1])
        if master_stays and views[0]:
            led[views[0][0][2]] -= share
            led[min(led, key=led.__getitem__)] += share
        return (all(view == views[0] for view in views) and led.total() == SLOTS
                and max(led.values()) - min(led.values()) <= share and all(map(_has_preferred_leaders, ports)))
    server.wait_until(is_balanced, 120, "each node leads its share of the partitions")


def wait_for_transactions(ports: Sequence[int]) -> None:
    server.wait_until(lambda: all(resp.info(port).get("transactions_enabled") != "0" for port in ports), 120,
                      "transactions across partitions start")


class Cluster(server.Fleet):
    """Starts when it is entered. HTTP ports follow `ports`."""

    def __init__(self, program: str, arguments: Sequence[str] = (), forwards: bool = True) -> None:
        super().__init__([], tempfile.mkdtemp(prefix="loomcache-forwarding-"))
        self.forwards = forwards
        base = free_ports(2 * NODES)
        self.ports = list(range(base, base + NODES))
        settings = ["--cluster-enabled", "yes", "--cluster-forward", "yes" if forwards else "no",
                    "--partitions", str(PARTITIONS),
                    "--seeds", ",".join(f"127.0.0.1:{port + 10000}" for port in self.ports),
                    "--bootstrap-expect", str(NODES), "--save", "", *arguments]
        for port in self.ports:
            self.servers.append(server.Server(f"node {port}", program, port, f"{self.directory}/{port}",
                                              [*settings, "--http-port", str(port + NODES)]))

    def __enter__(self) -> Any:
        with self.starting():
            for each in self.servers:
                each.start()
            self.wait_complete()
            if self.forwards:
                wait_for_transactions(self.ports)
        return self

    def wait_complete(self) -> None:
        for each in self.servers:
            each.wait_ready()
        self.wait_healed()
        wait_balanced(self.ports)

    def leader_of(self, key: str) -> server.Server:
        return leader_of(self, key)

    def total(self, field: str) -> int:
        """The sum of a field of INFO over all nodes."""
        return sum(int(resp.info(port)[field]) for port in self.ports)
