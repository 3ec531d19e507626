"""A StatefulSet that grows and shrinks under load."""

import collections
import concurrent.futures
import os
import shutil
import time

from .. import resp
from ..crash_client import CrashClient
from ..wait import wait_until
from . import formation
from .outages import formed
from .stateful_set import PORT

PARTITIONS = 16
FACTOR = 3


def placement(pod):
    """Returns the nodes that hold each partition, identified by its middle slot."""
    slots = resp.call_once(PORT, "CLUSTER", "SLOTS", host=pod.address)
    holders = {}
    for partition in range(PARTITIONS):
        middle = partition * 16384 // PARTITIONS + 16384 // PARTITIONS // 2
        entry = next(entry for entry in slots if entry[0] <= middle <= entry[1])
        holders[partition] = {node[2].decode() for node in entry[2:]}
    return holders


def ids(pods):
    return {pod.call("CLUSTER", "MYID").decode() for pod in pods}


def moved(before, after):
    return sum(len(after[partition] - before[partition]) for partition in before)


def least(before, names):
    """Returns the fewest moves that leave replicas only on `names`, and no node with more than its share."""
    share = -(-PARTITIONS * FACTOR // len(names))
    held = collections.Counter(name for holders in before.values() for name in holders)
    outside = sum(count for name, count in held.items() if name not in names)
    return outside + sum(max(0, held[name] - share) for name in names)


def grow_and_shrink(scene):
    """3 to 5 and back to 3: no failed request, no lost write, and how much was moved."""
    # Clients use IP addresses, because dnsmasq restarts on each change and would lose their queries.
    with formed(scene, partitions=PARTITIONS, endpoint_type="ip") as pods:
        nodes = ",".join(f"{pod.address}:{PORT}" for pod in pods.pods)
        with CrashClient(nodes, preset=scene.preset, partitions=PARTITIONS, patient=4, impatient=0,
                         attempts=5, seed=scene.choice.randrange(1 << 30)) as client:
            phase(scene, client, "3 nodes", lambda: time.sleep(4))
            before = placement(pods.pods[0])
            phase(scene, client, "3 to 5 nodes", lambda: grow(pods))
            names = ids(pods.running())
            after = placement(pods.pods[0])
            scene.say(f"replicas moved: {moved(before, after)}, least possible: {least(before, names)}")
            before = after
            phase(scene, client, "5 to 3 nodes", lambda: shrink(pods))
            names = ids(pods.running())
            after = placement(pods.pods[0])
            scene.say(f"replicas moved: {moved(before, after)}, least possible: {least(before, names)}")
        formation.one_cluster(pods)


def phase(scene, client, what, act):
    client.call("start")
    begin = time.monotonic()
    act()
    seconds = time.monotonic() - begin
    time.sleep(0.5)
    load = client.call("stop")
    verdict = client.verify()
    wrong = {key: verdict[key] for key in ("lost", "applied_twice", "refused_yet_applied", "torn",
                                           "unreadable") if verdict[key]}
    latency = load["latency_us"]
    pause = max(gap["seconds"] for gap in load["gaps"])
    scene.say(f"{what}: {seconds:.1f} s, {load['acknowledged']} done, refused {load['refused']}, "
              f"unknown {load['unknown']}; p50 {latency['p50'] / 1000:.1f} ms, p99 "
              f"{latency['p99'] / 1000:.1f} ms, max {latency['max'] / 1000:.1f} ms, longest pause "
              f"{pause * 1000:.0f} ms")
    for attempts in load["failures"][:5]:
        scene.say("  failed: " + "; ".join(
            f"at {since - begin:.3f} s +{took * 1000:.1f} ms {node}: {error}"
            for since, took, node, error in attempts))
    if wrong:
        raise AssertionError(f"{what}: {wrong}")
    if load["refused"] or load["unknown"]:
        scene.missed += 1


def grow(pods):
    new = pods.scale(5)[3:]
    for pod in new:
        pod.start()
    for pod in new:
        pod.node.wait_ready()
    wait_placed(pods, 5)


def shrink(pods):
    """Drains all leaving pods concurrently, then stops and forgets them, as k8s/scale does."""
    staying, leaving = pods.pods[:3], pods.pods[3:]
    names = [pod.call("CLUSTER", "MYID").decode() for pod in leaving]

    def drain(name):
        return resp.call_once(PORT, "CLUSTER", "DRAIN", name, host=staying[0].address, timeout=120)
    with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
        answers = list(pool.map(drain, names))
    if set(answers) != {"OK"}:
        raise AssertionError(f"CLUSTER DRAIN answered {answers}")
    for pod, name in reversed(list(zip(leaving, names))):
        pod.stop()
        shutil.rmtree(pod.volume)
        os.makedirs(pod.volume)
        pods.pods.remove(pod)
        if staying[0].call("CLUSTER", "FORGET", name) != "OK":
            raise AssertionError(f"{pod.name} cannot be forgotten")
    wait_placed(pods, len(staying), staying)


def wait_placed(pods, count, on=None):
    """Waits until only the pods in `on` hold replicas, and none has more than its share."""
    on = on or pods.running()
    names = ids(on)

    def placed():
        return least(placement(on[0]), names) == 0 and all(
            pod.cluster_info().get("cluster_unsettled_groups") == "0" for pod in on)
    wait_until(placed, 120, f"all is placed on {count} nodes")
