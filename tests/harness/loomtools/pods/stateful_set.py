"""A StatefulSet of LoomCache pods: each has a name and a volume that stay, and an address that does not."""

import concurrent.futures
import os
import re
import shutil
import signal
import time

from .. import resp, server
from ..wait import wait_until
from .network import NAMESPACE, SERVICE, SERVICE_NAME

PORT = 6379


class Pod:
    def __init__(self, ordinal, owner):
        self.name = f"loomcache-{ordinal}"
        self.owner = owner
        self.volume = os.path.join(owner.directory, self.name)
        self.node = None
        self.place = None
        self.address = None

    def start(self, announced=True):
        """Starts the pod at a new address, and publishes it in DNS if `announced`."""
        network = self.owner.network
        self.place, self.address = network.attach()
        wrapper = ["setpriv", "--pdeathsig", "KILL", "nsenter", f"--net=/run/netns/{self.place}"]
        self.node = server.Server(self.name, self.owner.program, PORT, self.volume,
                                  self.owner.arguments, host=self.address, wrapper=wrapper)
        if announced:
            self.owner.dns.set(self.name, self.address)
        self.node.start({"HOSTNAME": self.name, "POD_NAMESPACE": NAMESPACE, **self.owner.environment})
        return self

    def _is_gone(self):
        self.owner.dns.remove(self.name)
        self.owner.network.detach(self.place)
        self.place = self.address = None

    def stop(self):
        """As `kubectl delete pod`."""
        if self.node is not None and self.place is not None:
            self.node.stop()
            self._is_gone()

    def crash(self):
        """Simulates a machine crash: peers receive no FIN or RST."""
        self.owner.network.unplug(self.place)
        self.node.kill(signal.SIGKILL)
        self._is_gone()

    def kill(self):
        """kill -9: the kernel closes its connections."""
        self.node.kill(signal.SIGKILL)
        self._is_gone()

    def empty_volume(self):
        shutil.rmtree(self.volume)
        os.makedirs(self.volume)

    def call(self, *command):
        return self.node.answers(*command)

    def cluster_info(self):
        text = self.call("CLUSTER", "INFO")
        if not isinstance(text, bytes):
            return {}
        return dict(line.split(":", 1) for line in text.decode().splitlines() if ":" in line)

    def log(self):
        with open(os.path.join(self.volume, "log"), encoding="utf-8", errors="replace") as file:
            return file.read()

    def cluster_id(self):
        with open(os.path.join(self.volume, "node.meta"), encoding="utf-8", errors="replace") as file:
            found = re.search(r"^cluster_id=([0-9a-f]{40})$", file.read(), re.MULTILINE)
        return found[1] if found else None


class StatefulSet:
    def __init__(self, directory, network, dns, preset, expect=3, partitions=16, endpoint_type="hostname",
                 extra=()):
        self.directory = directory
        self.network = network
        self.dns = dns
        self.program = server.loomcache_path(preset)
        self.arguments = ["--partitions", str(partitions), "--wal-segment-size", "4mb", *extra]
        self.environment = {
            "LOOMCACHE_CLUSTER_ENABLED": "yes",
            "LOOMCACHE_PROTECTED_MODE": "no",
            "LOOMCACHE_DISCOVERY": "dns",
            "LOOMCACHE_DISCOVERY_DNS_SERVICE": SERVICE,
            "LOOMCACHE_BOOTSTRAP_EXPECT": str(expect),
            "LOOMCACHE_CLUSTER_PREFERRED_ENDPOINT_TYPE": endpoint_type,
        }
        self.pods = []

    def __enter__(self):
        return self

    def __exit__(self, kind, *_):
        running = [pod for pod in self.pods if pod.node is not None and pod.place is not None]
        try:
            server.Fleet([pod.node for pod in running], self.directory).stop(kind is not None)
        finally:
            for pod in running:
                self.network.detach(pod.place)
            self.dns.replace({})
        if kind is None:
            shutil.rmtree(self.directory, ignore_errors=True)

    def scale(self, count):
        """Sets the number of pods. New pods are not started."""
        while len(self.pods) < count:
            pod = Pod(len(self.pods), self)
            os.makedirs(pod.volume, exist_ok=True)
            self.pods.append(pod)
        return self.pods[:count]

    def running(self):
        return [pod for pod in self.pods if pod.place is not None]

    def start_all(self, pods=None):
        for pod in pods or self.pods:
            pod.start()

    def is_whole(self, members=None):
        """Whether all pods form one cluster of `members` nodes, with all partitions served and all replicas placed."""
        pods = self.running()
        with concurrent.futures.ThreadPoolExecutor(len(pods)) as pool:
            states = list(pool.map(Pod.cluster_info, pods))
        wanted = {"cluster_state": "ok", "cluster_lost_replicas": "0", "cluster_unsettled_groups": "0",
                  "cluster_known_nodes": str(members or len(pods))}
        return (all(state.get(key) == value for state in states for key, value in wanted.items())
                and len({state["cluster_registry_revision"] for state in states}) == 1
                and all(serves(pod, min(3, members or len(pods))) for pod in pods))

    def wait_whole(self, seconds=60, members=None):
        """Waits for is_whole, and returns the seconds that it took."""
        begin = time.monotonic()
        try:
            wait_until(lambda: self.is_whole(members), seconds, "the cluster is whole")
        except TimeoutError:
            for pod in self.running():
                print(f"--- {pod.name} {pod.address} {pod.cluster_info()}\n{pod.node.tail()}")
            raise
        return time.monotonic() - begin

    def clusters(self):
        return {pod.cluster_id() for pod in self.pods}


def name_of(pod):
    return f"{pod.name}.{SERVICE_NAME}"


def serves(pod, replicas):
    """Whether the pod reaches all peers, knows every slot's leader, and its followers have all writes so far."""
    try:
        with resp.Connection(PORT, host=pod.address, timeout=2.0) as connection:
            links = [line.split()[7] for line in connection.call("CLUSTER", "NODES").decode().splitlines()]
            slots = connection.call("CLUSTER", "SLOTS")
            if set(links) != {"connected"} or sum(last - first + 1 for first, last, *_ in slots) != 16384:
                return False
            own = connection.call("CLUSTER", "MYID")
            leads = any(leader[2] == own for _, _, leader, *_ in slots)
            return not leads or connection.call("WAIT", replicas - 1, 300) == replicas - 1
    except (OSError, ConnectionError, resp.ReplyError):
        return False
