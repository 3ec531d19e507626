"""How long writes pause when a leader goes, suddenly or as planned."""

import signal
import tempfile
import time

from .. import resp, server
from ..crash_client import CrashClient
from ..deployment import Deployment
from . import measure

PARTITIONS = 16


def _leader_and_its_partitions(fleet):
    """The node that leads the most, and which partitions (by their middle slot) it leads."""
    led = {}
    for first, last, ports in resp.slot_ranges(fleet.servers[0].port):
        for partition in range(PARTITIONS):
            middle = partition * 16384 // PARTITIONS + 16384 // PARTITIONS // 2
            if first <= middle <= last:
                led.setdefault(ports[0], []).append(partition)
    port = max(led, key=lambda p: len(led[p]))
    return fleet.by_port(port), led[port]


def _measure(options, table, what, disturb, goal):
    """Writers stay with one partition each; the longest pause of those that lost their leader."""
    pauses, lost = [], 0
    for number in range(options.rounds):
        with Deployment(server.loomcache_path(), view="redis-cluster", until="settled", threads=1,
                        directory=tempfile.mkdtemp(dir=options.dir)) as fleet, \
                CrashClient(fleet.nodes(), partitions=PARTITIONS, patient=3, impatient=0,
                            seed=number + 1) as client:
            time.sleep(1.0)  # Leadership has spread.
            client.begin("load", 8000)
            time.sleep(2.0)
            victim, partitions = _leader_and_its_partitions(fleet)
            disturb(fleet, victim)
            load = client.finish()
            if not victim.is_running():
                victim.start().wait_ready()
            fleet.wait_healed()
            verdict = client.verify()
            lost += verdict["lost"] + verdict["applied_twice"] + verdict["unreadable"]
            pauses.append(measure.Sample(s=max(load["gaps"][p]["seconds"] for p in partitions)))
    table.line({"event": what, "longest pause, s": measure.median(pauses)["s"],
                "in the worst round": max(pause["s"] for pause in pauses), "goal": goal,
                "writes lost or applied twice": str(lost)})


def failover(options, table):
    def kill(_, victim):
        victim.kill()

    def kill_beside_a_stopped_follower(fleet, victim):
        slow = next(s for s in fleet.servers if s is not victim)
        slow.signal(signal.SIGSTOP)
        time.sleep(0.5)
        victim.kill()
        slow.signal(signal.SIGCONT)

    _measure(options, table, "leader killed", kill, "<= 1.5 s")
    _measure(options, table, "leader killed, a follower stopped before", kill_beside_a_stopped_follower, "<= 1.5 s")


def handover(options, table):
    def stop(_, victim):
        victim.signal(signal.SIGTERM)

    _measure(options, table, "planned handover", stop, "<= 0.1 s")
