"""Cluster formation: pods with empty volumes start in every order, with DNS early, late or silent."""

import itertools
import os
import time

from .stateful_set import StatefulSet


def one_cluster(pods):
    """Checks that no pod has founded a separate cluster."""
    ids = pods.clusters()
    if len(ids) != 1 or None in ids:
        raise AssertionError(f"not one cluster but {ids}")


def form(scene, order, pauses, dns_lags=None):
    """Starts the pods in this order. `pauses` are the delays before each start, and `dns_lags` the delays until DNS
    lists each pod. Returns the seconds from the last start until the cluster is healthy."""
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset) as pods:
        pods.scale(len(order))
        due = []
        last = time.monotonic()
        for ordinal, pause, lag in zip(order, pauses, dns_lags or [None] * len(order)):
            _sleep_and_announce(pause, due, scene.dns)
            pod = pods.pods[ordinal].start(announced=lag is None)
            last = time.monotonic()
            if lag is not None:
                due.append((last + lag, pod))
        _sleep_and_announce(max([at - time.monotonic() for at, _ in due], default=0), due, scene.dns)
        pods.wait_whole()
        ready = time.monotonic()
        one_cluster(pods)
        return ready - last


def _sleep_and_announce(seconds, due, dns):
    until = time.monotonic() + max(seconds, 0)
    for at, pod in sorted(due, key=lambda entry: entry[0]):
        if at <= until:
            time.sleep(max(at - time.monotonic(), 0))
            dns.set(pod.name, pod.address)
            due.remove((at, pod))
    time.sleep(max(until - time.monotonic(), 0))


def each_order(scene):
    """Pods one after another, each known to DNS as soon as it has an address."""
    for order in itertools.permutations(range(3)):
        seconds = form(scene, order, [0, 0.3, 0.3])
        scene.report(f"order {'-'.join(map(str, order))}", seconds)


def at_random(scene, times):
    seconds = []
    for _ in range(times):
        order = random_order(scene.choice)
        pauses = [0] + [scene.choice.uniform(0, 2) for _ in order[1:]]
        lags = [scene.choice.choice([None, scene.choice.uniform(0, 1.5)]) for _ in order]
        seconds.append(form(scene, order, pauses, lags))
        what = "-".join(map(str, order)) + " pauses " + " ".join(f"{p:.1f}" for p in pauses[1:]) + \
            " DNS after " + " ".join("0" if lag is None else f"{lag:.1f}" for lag in lags)
        scene.report(what, seconds[-1])
    ordered = sorted(seconds)
    scene.say(f"{times} times at random: median {ordered[len(ordered) // 2]:.2f} s, "
              f"most {ordered[-1]:.2f} s, always one cluster")


def random_order(choice):
    order = list(range(3))
    choice.shuffle(order)
    return order


def nobody_in_dns(scene):
    """DNS answers NXDOMAIN, then lists only some pods. No cluster may form before three have met."""
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset) as pods:
        pods.scale(3)
        for pod in pods.pods:
            pod.start(announced=False)
        time.sleep(2)
        assert_none(pods)
        scene.dns.set(pods.pods[0].name, pods.pods[0].address)  # All pods now reach the first one.
        begin = time.monotonic()
        pods.wait_whole()
        one_cluster(pods)
        scene.report("NXDOMAIN for 2 s, then one of three is named", time.monotonic() - begin)


def assert_none(pods):
    ids = {pod.cluster_id() for pod in pods.pods if os.path.exists(os.path.join(pod.volume, "node.meta"))}
    if ids - {None}:
        raise AssertionError(f"somebody founded a cluster alone: {ids}")


def two_of_three(scene):
    """Two pods wait for the third, however long that takes."""
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset) as pods:
        pods.scale(3)
        pods.start_all(pods.pods[:2])
        time.sleep(3)
        assert_none(pods)
        begin = time.monotonic()
        pods.pods[2].start()
        pods.wait_whole()
        one_cluster(pods)
        scene.report("two wait for 3 s, then the third", time.monotonic() - begin)


def dns_is_down(scene):
    """No DNS server at all when the pods start."""
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset) as pods:
        pods.scale(3)
        scene.dns.stop()
        for pod in pods.pods:
            pod.start(announced=False)
        time.sleep(3)
        assert_none(pods)
        scene.dns.replace({pod.name: pod.address for pod in pods.pods})
        begin = time.monotonic()
        pods.wait_whole()
        one_cluster(pods)
        scene.report("DNS down for 3 s, then up", time.monotonic() - begin)
