"""Pods restart with new addresses, without data, or with another pod's data, while DNS fails or is wrong."""

import contextlib
import re
import threading
import time

from .. import resp
from ..wait import wait_until
from . import formation
from .stateful_set import PORT, StatefulSet, name_of


class Writer:
    """Writes rising numbers and records the acknowledged ones. Addresses pods by name, as a client would."""

    KEYS = 64

    def __init__(self, pods):
        self.pods = pods
        self.acknowledged = [0] * self.KEYS
        self.sent = [0] * self.KEYS
        self.stopping = False
        self.count = 0
        self.thread = threading.Thread(target=self._write, daemon=True)
        self.thread.start()

    def stop(self):
        self.stopping = True
        self.thread.join()
        if self.count == 0:
            raise AssertionError("nothing was acknowledged")

    def _write(self):
        value = 0
        while not self.stopping:
            value += 1
            key = value % self.KEYS
            self.sent[key] = value
            if call(self.pods, "SET", f"key:{key}", value) == "OK":
                self.acknowledged[key] = value
                self.count += 1
            else:
                time.sleep(0.02)

    def check(self):
        """Checks that every key has its last acknowledged value or a later one."""
        for key in range(self.KEYS):
            wait_until(lambda k=key: self._is_right(k), 20, f"key:{key} is right")

    def _is_right(self, key):
        reply = call(self.pods, "GET", f"key:{key}")
        if reply is False:
            return False
        value = int(reply or 0)
        if not self.acknowledged[key] <= value <= self.sent[key]:
            raise AssertionError(f"key:{key} is {value}, acknowledged was {self.acknowledged[key]}")
        return True


def call(pods, *command):
    """Sends the command through any pod and follows MOVED. Returns False if no pod could run it."""
    for pod in pods.running():
        host = pod.address
        for _ in range(4):
            try:
                return resp.call_once(PORT, *command, host=host, timeout=2.0)
            except resp.ReplyError as error:
                if not str(error).startswith("MOVED "):
                    break
                host = str(error).split()[2].rsplit(":", 1)[0]
            except OSError:
                break
    return False


@contextlib.contextmanager
def formed(scene, count=3, **options):
    with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset, **options) as pods:
        pods.scale(count)
        pods.start_all()
        pods.wait_whole()
        yield pods


def nothing_is_lost(pods, writer):
    """Stops the load, and checks that acknowledged writes survive and that the nodes form one cluster."""
    writer.stop()
    writer.check()
    formation.one_cluster(pods)


def back_with_new_address(scene, times=3):
    """Under load, a pod stops in a different way each time, and restarts at a new address with its volume."""
    with formed(scene) as pods:
        writer = Writer(pods)
        for how in ("stop", "kill", "crash"):
            worst = 0.0
            for turn in range(times):
                pod = pods.pods[turn % 3]
                time.sleep(0.5)
                getattr(pod, how)()
                time.sleep(2)
                begin = time.monotonic()
                pod.start()
                pods.wait_whole()
                worst = max(worst, time.monotonic() - begin)
            scene.report(f"back with a new address after {how}, worst of {times}", worst, 2)
        nothing_is_lost(pods, writer)
        scene.say(f"{writer.count} writes were acknowledged, and none is lost")


def back_at_once_with_stale_dns(scene):
    """DNS still has the old address, as a cache would, while the pod is back at another one."""
    with formed(scene) as pods:
        for how in ("kill", "crash"):
            pod = pods.pods[0]
            old = pod.address
            getattr(pod, how)()
            scene.dns.set(pod.name, old)
            begin = time.monotonic()
            pod.start(announced=False)
            pods.wait_whole()
            scene.report(f"back at once after {how}, DNS has the old address", time.monotonic() - begin, 5)
            scene.dns.set(pod.name, pod.address)


def all_at_once(scene):
    """The usual outage: all pods restart, and all have new addresses."""
    with formed(scene) as pods:
        writer = Writer(pods)
        for how in ("stop", "kill", "crash"):
            time.sleep(0.5)
            together = [threading.Thread(target=getattr(pod, how)) for pod in pods.pods]
            for thread in together:
                thread.start()
            for thread in together:
                thread.join()
            time.sleep(0.5)
            pods.start_all()
            begin = time.monotonic()
            pods.wait_whole()
            scene.report(f"all back with new addresses after {how}", time.monotonic() - begin, 15)
        nothing_is_lost(pods, writer)
        scene.say(f"{writer.count} writes were acknowledged, and none is lost")


def all_at_once_with_stale_dns(scene, stale_seconds=5):
    """All pods restart at new addresses, while DNS or a cache still serves the old ones for a time."""
    with formed(scene) as pods:
        old = {pod.name: pod.address for pod in pods.pods}
        for pod in pods.pods:
            pod.crash()
        scene.dns.replace(old)
        for pod in pods.pods:
            pod.start(announced=False)
        begin = time.monotonic()
        time.sleep(stale_seconds)
        scene.dns.replace({pod.name: pod.address for pod in pods.pods})
        pods.wait_whole()
        scene.report(f"all back with new addresses, DNS knows after {stale_seconds} s",
                     time.monotonic() - begin, 15)


def addresses_change_hands(scene):
    """All pods restart, and for a time DNS maps each name to another pod's address."""
    with formed(scene) as pods:
        for pod in pods.pods:
            pod.kill()
        for pod in pods.pods:
            pod.start(announced=False)
        addresses = [pod.address for pod in pods.pods]
        scene.dns.replace({pod.name: addresses[(i + 1) % 3] for i, pod in enumerate(pods.pods)})
        begin = time.monotonic()
        pods.wait_whole()
        scene.report("each name stands for another pod's address", time.monotonic() - begin, 15)
        scene.dns.replace({pod.name: pod.address for pod in pods.pods})
        time.sleep(2)
        pods.wait_whole()
        formation.one_cluster(pods)


def empty_volume(scene):
    """A pod restarts without its data and replaces its previous incarnation."""
    with formed(scene) as pods:
        writer = Writer(pods)
        time.sleep(0.5)
        pod = pods.pods[1]
        pod.kill()
        pod.empty_volume()
        begin = time.monotonic()
        pod.start()
        pods.wait_whole(members=3)
        scene.report("a pod with an empty volume is whole", time.monotonic() - begin, 30)
        nothing_is_lost(pods, writer)


def swapped_volumes(scene):
    """Two pods restart with each other's volumes. The id on the disk identifies a node."""
    with formed(scene) as pods:
        writer = Writer(pods)
        time.sleep(0.5)
        first, second = pods.pods[:2]
        for pod in (first, second):
            pod.kill()
        first.volume, second.volume = second.volume, first.volume
        begin = time.monotonic()
        for pod in (first, second):
            pod.start()
        pods.wait_whole()
        scene.report("two pods with each other's volume", time.monotonic() - begin, 15)
        nothing_is_lost(pods, writer)


def lying_dns(scene):
    """Wrong or missing DNS answers do not affect a formed cluster."""
    with formed(scene) as pods:
        writer = Writer(pods)
        known = {pod.name: pod.address for pod in pods.pods}
        lies = {
            "nobody": {},
            "only the first": {pods.pods[0].name: known[pods.pods[0].name]},
            "strangers": {f"stranger-{i}": f"10.88.200.{i + 1}" for i in range(100)},
        }
        for what, records in lies.items():
            scene.dns.replace(records)
            watch(pods, writer, f"DNS names {what}", 7)
        # The count includes the pods that DNS listed before its answers became wrong.
        if not re.search(r" 10[1-3] nodes are known", pods.pods[0].log()):
            raise AssertionError("a hundred records were not read")
        scene.dns.stop()
        watch(pods, writer, "DNS is down", 7)
        scene.dns.replace(known)
        writer.stop()
        writer.check()
        scene.say(f"{writer.count} writes were acknowledged, and none is lost")


def watch(pods, writer, what, seconds):
    """Checks that membership is stable, no link breaks, and writes continue. Leaders may change, because a busy machine
    causes that regardless of DNS."""
    until = time.monotonic() + seconds
    before = writer.count, broken_links(pods)
    while time.monotonic() < until:
        for pod in pods.pods:
            info = pod.cluster_info()
            if info and (info["cluster_known_nodes"], info["cluster_registry_revision"]) != ("3", "1"):
                raise AssertionError(f"{what}: {info}")
        time.sleep(0.2)
    pods.wait_whole()
    if writer.count == before[0]:
        raise AssertionError(f"{what}: nothing is written any more")
    if broken_links(pods) != before[1]:
        raise AssertionError(f"{what}: a link broke")


def broken_links(pods):
    return [pod.log().count("is not connected any more") for pod in pods.pods]


def two_clusters_meet(scene):
    """DNS lists the pods of both clusters under each service. The clusters stay apart and log it once."""
    with formed(scene) as pods:
        for pod in pods.pods:  # Otherwise nodes without a cluster would join this one.
            pod.kill()
        with StatefulSet(scene.folder(), scene.network, scene.dns, scene.preset) as others:
            others.scale(3)
            for i, pod in enumerate(others.pods):
                pod.name = f"other-{i}"
            others.start_all()
            others.wait_whole()
            pods.start_all()
            pods.wait_whole()
            time.sleep(8)
            for cluster in (pods, others):
                cluster.wait_whole(members=3)
                formation.one_cluster(cluster)
            if pods.clusters() & others.clusters():
                raise AssertionError("two clusters became one")
            said = [pod.log().count("belongs to another cluster") for pod in pods.pods + others.pods]
            if not all(1 <= count <= 3 for count in said):
                raise AssertionError(f"each node refuses three, and says so once for each: {said}")
            scene.say(f"two clusters that meet stay apart; said by each node: {said} times")


def announced_names(scene):
    """Clients are given the pods' host names."""
    with formed(scene) as pods:
        slots = pods.pods[0].call("CLUSTER", "SLOTS")
        hosts = {node[0].decode() for _, _, *nodes in slots for node in nodes}
        wanted = {name_of(pod).removesuffix(".cluster.local") for pod in pods.pods}
        if hosts != wanted:
            raise AssertionError(f"CLUSTER SLOTS names {hosts}")


def addresses_only(scene):
    """Without SRV records, discovery uses the service's address records."""
    scene.dns.has_srv = False
    try:
        with formed(scene) as pods:
            for pod in pods.pods:
                pod.kill()
            pods.start_all()
            begin = time.monotonic()
            pods.wait_whole()
            formation.one_cluster(pods)
            scene.report("all back with new addresses, no SRV records", time.monotonic() - begin, 15)
    finally:
        scene.dns.has_srv = True
