"""Faults as data: a name, the requirements, the expected availability, and a generator that injects the fault.

The generator injects the fault and yields (description, duration in seconds). When resumed, it repairs the fault or
takes the next step. The round repairs anything that is left.
"""

import dataclasses
import glob
import os
import random
import re
import subprocess
from typing import Callable

from ..campaign.run import Run
from ..server import ROOT
from . import disk_faults, network_faults, process_faults

# The expected availability during a fault.
SERVES = "serves"  # Every partition, after at most a failover.
STOPS = "stops"  # Some partitions have no majority, or clients cannot reach it.


@dataclasses.dataclass(frozen=True)
class Fault:
    name: str
    service: str
    act: Callable
    about: str
    needs: frozenset = frozenset()  # Keys of _MISSING.
    nodes: int = 3  # The minimum cluster size.


def _fault(name, service, act, about, *needs, nodes=3):
    return Fault(name, service, act, about, frozenset(needs), nodes)


_n, _p, _d = network_faults, process_faults, disk_faults

TABLE = (
    _fault("isolate-leader", SERVES, _n.isolate_leader,
           "a leader is cut off from the other nodes, its clients still reach it", "network"),
    _fault("vanish-leader", SERVES, _n.vanish_leader,
           "a leader is cut off from everybody: no packet, no FIN", "network"),
    _fault("isolate-node", SERVES, _n.isolate_node, "a node is cut off from the others", "network"),
    _fault("halves", SERVES, _n.halves, "a minority is cut off from a majority", "network"),
    _fault("scatter", STOPS, _n.scatter, "every node is alone", "network"),
    _fault("cut-link", SERVES, _n.cut_link,
           "two nodes do not see each other, all others see both", "network"),
    _fault("ring", STOPS, _n.ring, "every node sees its two neighbours only", "network", nodes=4),
    _fault("bridge", SERVES, _n.bridge, "two halves, and one node that sees both", "network", nodes=5),
    _fault("deaf-leader", SERVES, _n.deaf_leader, "a leader is heard and hears no node", "network"),
    _fault("mute-leader", SERVES, _n.mute_leader, "a leader hears all and is not heard", "network"),
    _fault("one-way-link", SERVES, _n.one_way_link, "one direction of one link is gone", "network"),
    _fault("flapping-node", SERVES, _n.flapping_node,
           "a node comes and goes several times a second or so", "network"),
    _fault("flapping-links", STOPS, _n.flapping_links, "random links come and go", "network"),
    _fault("slow-links", SERVES, _n.slow_links, "all links between nodes: 60 +- 40 ms", "network"),
    _fault("slow-leader", SERVES, _n.slow_leader, "links of a leader: 150 +- 100 ms", "network"),
    _fault("narrow-links", SERVES, _n.narrow_links, "all links between nodes: 512 kbit/s", "network"),
    _fault("lossy-links", SERVES, _n.lossy_links, "all links lose 5 to 25 % of packets", "network"),
    _fault("lossy-leader", SERVES, _n.lossy_leader, "a leader's links lose 40 %", "network"),
    _fault("shuffling-links", SERVES, _n.shuffling_links,
           "all links duplicate 20 %, reorder 25 %, delay 5 +- 5 ms", "network"),
    _fault("small-packets-only", SERVES, _n.small_packets_only,
           "around a leader, what exceeds 600 bytes vanishes", "network"),
    _fault("lossy-clients", SERVES, _n.lossy_clients,
           "clients' links lose 10 % and delay 20 +- 20 ms", "network"),
    _fault("cut-clients", STOPS, _n.cut_clients, "clients reach no node", "network"),
    _fault("pause-leader", SERVES, _p.pause_leader, "SIGSTOP of a leader, 0.8 to 3 s"),
    _fault("suspend-leader", SERVES, _p.suspend_leader,
           "a leader's machine is suspended for 0.8 to 3 s", "clock"),
    _fault("pause-majority", STOPS, _p.pause_majority, "SIGSTOP of a majority, then SIGCONT"),
    _fault("pause-all", STOPS, _p.pause_all, "SIGSTOP of all nodes, SIGCONT one by one"),
    _fault("stutter", SERVES, _p.stutter, "a leader stops and goes on, again and again"),
    _fault("kill-leader", SERVES, _p.kill_leader, "kill -9 of a leader"),
    _fault("kill-node", SERVES, _p.kill_node, "kill -9 of any node"),
    _fault("kill-in-a-row", SERVES, _p.kill_in_a_row,
           "one node is killed again at random points of its start"),
    _fault("kill-minority", SERVES, _p.kill_minority, "kill -9 of two of five", nodes=5),
    _fault("kill-majority", STOPS, _p.kill_majority, "kill -9 of a majority at once"),
    _fault("kill-all", STOPS, _p.kill_all, "kill -9 of all nodes at once"),
    _fault("kill-beside-slow", STOPS, _p.kill_beside_slow,
           "a follower stands still while the leader is killed"),
    _fault("kill-isolated", SERVES, _p.kill_isolated,
           "a leader is cut off, writes on, is killed and comes back", "network"),
    _fault("stop-node", SERVES, _p.stop_node, "SIGTERM of a node"),
    _fault("rolling-restart", SERVES, _p.rolling_restart, "SIGTERM and start of every node in turn"),
    _fault("upgrade-node", SERVES, _p.upgrade_node, "a node of the last release restarts with this version", "upgrade"),
    _fault("crash-at-failpoint", SERVES, _p.crash_at_failpoint,
           "a node ends at a named point of its code", "failpoints"),
    _fault("crash-at-step", SERVES, _p.crash_at_step,
           "coordinators end after each step of a transaction in turn", "transactions"),
    _fault("crash-in-move", SERVES, _p.crash_in_move, "nodes end at each step of a move of slots in turn", "moves"),
    _fault("clock-jump", SERVES, _p.clock_jump, "a node's wall clock jumps by 3 s to 1 h", "clock"),
    _fault("clocks-apart", SERVES, _p.clocks_apart, "all wall clocks differ, by up to an hour", "clock"),
    _fault("clock-strobe", SERVES, _p.clock_strobe, "a node's wall clock jumps 20 times a second",
           "clock"),
    _fault("disk-full", SERVES, _d.disk_full, "a node's disk is full for a while", "small disk"),
    _fault("disk-full-restart", SERVES, _d.disk_full_restart,
           "a node with a full disk is killed and started", "small disk"),
    _fault("disk-replaced", SERVES, _d.disk_replaced,
           "a node is killed and comes back with an empty disk"),
    _fault("disk-damaged", SERVES, _d.disk_damaged,
           "a bit flips in the middle of a killed node's log"),
)
BY_NAME = {fault.name: fault for fault in TABLE}

# Why a fault is left out; None if it is not.
_MISSING = {
    "network": "needs network namespaces",
    "clock": "needs the preloaded clock, which sanitizers do not take",
    "small disk": "needs a mount of its own",
    "failpoints": "needs a server with failpoints",
    "transactions": "needs transactions=yes and failpoints",
    "moves": "needs moves=yes and failpoints",
    "upgrade": "needs upgrade=yes",
}


def has_failpoints(program: str) -> bool:
    return subprocess.run([program, "--check-config"], env={**os.environ, "LOOMCACHE_FAILPOINTS": "wal.rotate=crash"},
                          capture_output=True, check=False, timeout=120).returncode == 0


def failpoint_names(run: Run) -> list[str]:
    """The failpoints that the sources name, if every node has them and the load can reach them."""
    names = set()
    if not run.shape.upgrade and has_failpoints(run.binary):
        for folder in ("raft", "storage", "server"):
            for path in glob.glob(os.path.join(ROOT, folder, "**", "*.cc"), recursive=True):
                with open(path, encoding="utf-8") as source:
                    for argument in re.findall(r"Failpoint\(([^()]*)\)", source.read()):
                        names.update(re.findall(r'"([^"]+)"', argument))
    is_reached = {"transaction": run.shape.transactions, "slots": run.shape.moves}
    return sorted(name for name in names if is_reached.get(name.split(".")[0], True))


def offers(run: Run, has_network: bool, failpoints: list[str]) -> frozenset[str]:
    """Returns the requirements of faults that this run meets."""
    is_met = {"network": has_network, "small disk": has_network, "clock": run.options.preset not in ("asan", "tsan"),
              "failpoints": failpoints, "transactions": failpoints and run.shape.transactions,
              "moves": failpoints and run.shape.moves, "upgrade": run.shape.upgrade}
    return frozenset(need for need in is_met if is_met[need])


def why_not(fault, offers, nodes):
    if nodes < fault.nodes:
        return f"needs {fault.nodes} nodes"
    missing = sorted(fault.needs - offers)
    return _MISSING[missing[0]] if missing else None


class Scene:
    """The cluster and context that a fault acts on."""

    def __init__(self, cluster, choice: random.Random, failpoints):
        self.cluster = cluster
        self.network = cluster.network
        self.nodes = cluster.servers
        self.choice = choice
        self.failpoints = failpoints

    def leader(self):
        """Returns the leader of some partition, and that partition."""
        ranges = sorted(self.cluster.slot_ranges())
        if not ranges:
            return self.node(), "leader unknown"
        first, last, ports = self.choice.choice(ranges)
        return self.cluster.by_port(ports[0]), f"leader of slots {first}-{last}"

    def node(self):
        return self.choice.choice(self.nodes)

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def majority(self):
        return self.choice.sample(self.nodes, len(self.nodes) // 2 + 1)

    def seconds(self, least, most):
        return self.choice.uniform(least, most)
