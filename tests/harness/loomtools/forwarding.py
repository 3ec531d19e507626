"""The partitions of a cluster: which one holds a key, and which node leads it."""

import binascii
import collections
import itertools
from collections.abc import Sequence
from typing import Any

from . import resp
from .wait import wait_until

NODES = 3
PARTITIONS = 16
SLOTS = 16384
FOR_TESTS = ("--threads", "2", "--cluster-share-notifications", "yes", "--cluster-election-wait", "10000")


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


def _field(reply: list[Any], name: bytes) -> Any:
    return dict(zip(reply[::2], reply[1::2])).get(name)


def _has_preferred_leaders(port: int) -> bool:
    """Whether the balancer has nothing to return to a first replica. Shares can be even before its last transfer."""
    try:
        status = resp.call_once(port, "OVERVIEW", "STATUS")
    except resp.ReplyError:
        return False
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
    wait_until(is_balanced, 120, "each node leads its share of the partitions")


def wait_for_transactions(ports: Sequence[int]) -> None:
    wait_until(lambda: all(resp.info(port).get("transactions_enabled") != "0" for port in ports), 120,
               "transactions across partitions start")
