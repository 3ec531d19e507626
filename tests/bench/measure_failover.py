"""Measures how long writes pause when a leader is killed, and during a rolling restart.

A cluster client writes to three local nodes, with one writer per partition. --times kills the node that leads the most
partitions and measures their longest pause. --rolling-restart stops (SIGTERM) and restarts each node under load, and
waits for the cluster to heal in between. All replies are checked afterwards.
"""

import argparse
import os
import subprocess
import sys
import time

from loomtools import resp, server
from loomtools.crash_client import CrashClient
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

PARTITIONS = 16
WRONG = ("lost", "applied_twice", "refused_yet_applied", "torn", "unreadable")


def percentile(values, percent):
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(len(ordered) * percent / 100))]


def leader_and_its_partitions(fleet):
    """The node that leads the most, and which partitions (by their middle slot) it leads."""
    led = {}
    for first, last, ports in resp.slot_ranges(fleet.servers[0].port):
        for partition in range(PARTITIONS):
            middle = partition * 16384 // PARTITIONS + 16384 // PARTITIONS // 2
            if first <= middle <= last:
                led.setdefault(ports[0], []).append(partition)
    port = max(led, key=lambda p: len(led[p]))
    return fleet.by_port(port), led[port]


def whole(fleet):
    """Waits until every node runs, follows, is fit to lead, and knows a leader for every partition."""
    fleet.wait_healed()
    wait_until(lambda: all(b"cluster_node_unfit:no" in (node.answers("CLUSTER", "INFO") or b"")
                           for node in fleet.servers), 60, "every node is fit to lead")
    fleet.wait_settled(quiet_seconds=1.2)


def show_failures(load, begin):
    """Each command that was not acknowledged, with every answer it got."""
    for attempts in load["failures"]:
        print("  not acknowledged: " + "; ".join(
            f"{since - begin:.4f} s +{seconds * 1000:.1f} ms {node}: {error}"
            for since, seconds, node, error in attempts), flush=True)


class Outcome:
    """The failures of all rounds."""

    def __init__(self):
        self.wrong = dict.fromkeys(WRONG, 0)
        self.acknowledged = 0
        self.unknown = 0
        self.refused = 0

    def add(self, load, verdict):
        self.acknowledged += load["acknowledged"]
        self.unknown += load["unknown"]
        self.refused += load["refused"]
        for name in WRONG:
            self.wrong[name] += verdict[name]

    def show(self):
        print(f"acknowledged {self.acknowledged}, failed: refused {self.refused}, unknown {self.unknown}; "
              + ", ".join(f"{name} {count}" for name, count in self.wrong.items()))
        return sum(self.wrong.values())


def kill_leaders(options, fleet, client):
    pauses, outcome = [], Outcome()
    for number in range(options.times):
        whole(fleet)
        client.call("start")
        time.sleep(options.load_seconds / 4)
        victim, partitions = leader_and_its_partitions(fleet)
        victim.kill()
        time.sleep(options.load_seconds * 3 / 4)
        load = client.call("stop")
        victim.start().wait_ready()
        whole(fleet)
        outcome.add(load, client.verify())
        client.call("forget")
        pause = max(load["gaps"][p]["seconds"] for p in partitions)
        pauses.append(pause)
        print(f"kill {number + 1}: {pause:.3f} s over {len(partitions)} partitions", flush=True)
    print(f"failover after kill -9, {options.times} times: p50 {percentile(pauses, 50):.3f} s, "
          f"p99 {percentile(pauses, 99):.3f} s, max {max(pauses):.3f} s")
    wrong = outcome.show()
    return wrong == 0 and percentile(pauses, 99) <= options.failover_max


def rolling_restarts(options, fleet, client):
    pauses, outcome = [], Outcome()
    for number in range(options.rolling_restart):
        whole(fleet)
        client.call("start")
        begin = time.monotonic()
        time.sleep(0.5)
        stops = []
        for node in fleet.servers:
            stops.append(time.monotonic() - begin)
            node.stop()
            node.start().wait_ready()
            whole(fleet)
        load = client.call("stop")
        outcome.add(load, client.verify())
        client.call("forget")
        worst = max(load["gaps"], key=lambda gap: gap["seconds"])
        pauses.append(worst["seconds"])
        print(f"rolling restart {number + 1}: longest pause {worst['seconds'] * 1000:.0f} ms at "
              f"{worst['since'] - begin:.2f} s; refused {load['refused']} {load['refusal']}, "
              f"unknown {load['unknown']}; stopped at "
              + ", ".join(f"{at:.1f}" for at in stops) + " s", flush=True)
        show_failures(load, begin)
    print(f"rolling restart, {options.rolling_restart} times: longest pause p50 "
          f"{percentile(pauses, 50) * 1000:.0f} ms, max {max(pauses) * 1000:.0f} ms")
    wrong = outcome.show()
    failed = outcome.refused + outcome.unknown
    return wrong == 0 and failed == 0 and max(pauses) <= options.restart_max


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--times", type=int, default=0, help="kill a leader so often")
    parser.add_argument("--rolling-restart", type=int, default=0, help="restart all nodes so often")
    parser.add_argument("--load-seconds", type=float, default=4.0, help="of load around each kill")
    parser.add_argument("--clients", type=int, default=4, help="of each load, beside one writer a partition")
    parser.add_argument("--failover-max", type=float, default=1.0, help="seconds allowed at the 99th percentile")
    parser.add_argument("--restart-max", type=float, default=0.1, help="seconds allowed in a rolling restart")
    parser.add_argument("--base-port", type=int, default=0, help="0: any that are free")
    parser.add_argument("--preset", default="release")
    parser.add_argument("--keep", action="store_true", help="the nodes' folders, with their logs")
    parser.add_argument("--no-build", action="store_true")
    parser.add_argument("arguments", nargs="*", help="of loomcache, after --")
    options = parser.parse_args()
    if options.times + options.rolling_restart == 0:
        parser.error("say --times or --rolling-restart")
    if not options.no_build:
        subprocess.run([os.path.join(server.ROOT, "tools", "build"), options.preset, "loomcache",
                        "crash_client"], check=True)
    fine = True
    with Deployment(server.loomcache_path(options.preset), options.arguments, view="redis-cluster", until="settled",
                    port=options.base_port) as fleet, \
            CrashClient(fleet.nodes(), preset=options.preset, partitions=PARTITIONS,
                        patient=options.clients, impatient=0, attempts=5) as client:
        fleet.keep = options.keep
        if options.keep:
            print(f"folders: {fleet.directory}")
        if options.rolling_restart:
            fine = rolling_restarts(options, fleet, client) and fine
        if options.times:
            fine = kill_leaders(options, fleet, client) and fine
    return 0 if fine else 1


if __name__ == "__main__":
    sys.exit(main())
