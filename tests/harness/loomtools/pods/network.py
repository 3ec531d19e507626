"""The pods' network: a bridge, a namespace and an address for each pod, and their DNS server.

To be used inside of crash/sandbox.py's namespaces only: it replaces /etc/resolv.conf there.
"""

import os
import subprocess
import threading

BRIDGE = "pods0"
GATEWAY = "10.88.0.1"
NAMESPACE = "default"
DOMAIN = "cluster.local"
SERVICE = "loomcache-headless"
SERVICE_NAME = f"{SERVICE}.{NAMESPACE}.svc.{DOMAIN}"
BUS_PORT = 16379


def run(*command):
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)


class Network:
    """Assigns and withdraws addresses. No address is reused."""

    def __init__(self, directory):
        run("ip", "link", "add", BRIDGE, "type", "bridge")
        run("ip", "addr", "add", f"{GATEWAY}/16", "dev", BRIDGE)
        run("ip", "link", "set", BRIDGE, "up")
        self._use_dns(directory)
        self.made = 0

    @staticmethod
    def _use_dns(directory):
        """Writes resolv.conf as the kubelet does for a pod."""
        path = os.path.join(directory, "resolv.conf")
        with open(path, "w", encoding="ascii") as file:
            file.write(f"nameserver {GATEWAY}\n"
                       f"search {NAMESPACE}.svc.{DOMAIN} svc.{DOMAIN} {DOMAIN}\noptions ndots:5\n")
        run("mount", "--bind", path, os.path.realpath("/etc/resolv.conf"))

    def attach(self):
        """A new namespace with a new address: (namespace, address)."""
        self.made += 1
        name = f"pod-{self.made}"
        address = f"10.88.{1 + self.made // 250}.{1 + self.made % 250}"
        outside = f"veth{self.made}"
        run("ip", "netns", "add", name)
        run("ip", "link", "add", outside, "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", outside, "master", BRIDGE, "up")
        run("ip", "-n", name, "link", "set", "lo", "up")
        run("ip", "-n", name, "addr", "add", f"{address}/16", "dev", "eth0")
        run("ip", "-n", name, "link", "set", "eth0", "up")
        run("ip", "-n", name, "route", "add", "default", "via", GATEWAY)
        return name, address

    @staticmethod
    def unplug(name):
        """Simulates the loss of the pod's machine. Packets in flight are lost, and peers are not notified."""
        run("ip", "link", "del", "veth" + name.removeprefix("pod-"))

    @staticmethod
    def cut(name):
        """Silently drops all of the pod's packets."""
        run("ip", "link", "set", "veth" + name.removeprefix("pod-"), "nomaster")

    @staticmethod
    def mend(name):
        run("ip", "link", "set", "veth" + name.removeprefix("pod-"), "master", BRIDGE)

    @staticmethod
    def detach(name):
        subprocess.run(["ip", "link", "del", "veth" + name.removeprefix("pod-")], check=False,
                       stderr=subprocess.DEVNULL)
        run("ip", "netns", "del", name)


class Dns:
    """A dnsmasq that knows only the pods of the headless service. It reads SRV records only at startup, so every change
    restarts it, and DNS is down for a few milliseconds."""

    def __init__(self, directory, ttl_s=5):
        self.directory = directory
        self.ttl_s = ttl_s
        self.has_srv = True
        self.process = None
        self.lock = threading.Lock()
        self.addresses = {}
        self._restart()

    def set(self, pod, address):
        with self.lock:
            self.addresses[pod] = address
            self._restart()

    def remove(self, pod):
        with self.lock:
            if self.addresses.pop(pod, None):
                self._restart()

    def replace(self, addresses):
        with self.lock:
            self.addresses = dict(addresses)
            self._restart()

    def stop(self):
        if self.process is not None:
            self.process.kill()
            self.process.wait()
            self.process = None

    def start(self):
        """Restarts the server after stop()."""
        with self.lock:
            self._restart()

    def _restart(self):
        self.stop()
        path = os.path.join(self.directory, "dnsmasq.conf")
        with open(path, "w", encoding="ascii") as file:
            file.write(f"no-resolv\nno-hosts\nlocal=/{DOMAIN}/\nlocal-ttl={self.ttl_s}\n"
                       f"listen-address={GATEWAY}\nbind-interfaces\nuser=root\npid-file=\n")
            for pod, address in self.addresses.items():
                file.write(f"host-record={pod}.{SERVICE_NAME},{address}\n"
                           f"host-record={SERVICE_NAME},{address}\n")
                if self.has_srv:
                    file.write(f"srv-host=_bus._tcp.{SERVICE_NAME},{pod}.{SERVICE_NAME},{BUS_PORT}\n")
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", "dnsmasq", "--keep-in-foreground",
             "--log-facility=-", f"--conf-file={path}"], stderr=subprocess.PIPE, text=True)
        for line in self.process.stderr:
            if "started" in line:
                break
        threading.Thread(target=self.process.stderr.read, daemon=True).start()
