"""The network between the nodes: a namespace each, joined by the switch of tests/harness/crash/network/.

Ports of the switch: node i (from 0) is port i; the clients, in the namespace of this program, are the
last one.
"""

import os
import subprocess

from ..server import ROOT

DEVICE = "loom0"


class Network:
    def __init__(self, nodes, preset, seed):
        self.nodes = range(nodes)
        self.clients = nodes
        self.names = [f"node-{i + 1}" for i in self.nodes]
        self.addresses = [f"10.77.0.{i + 1}" for i in self.nodes] + ["10.77.0.100"]
        self.touched = set()
        for name in self.names:
            subprocess.run(["ip", "netns", "add", name], check=True)
        program = os.path.join(ROOT, "build", preset, "tests", "crash_network")
        places = [f"/run/netns/{name}" for name in self.names] + [""]
        ports = [f"{address}={place}" for address, place in zip(self.addresses, places)]
        self.process = subprocess.Popen(
            ["setpriv", "--pdeathsig", "KILL", program, str(seed), *ports], stdin=subprocess.PIPE,
            stdout=subprocess.PIPE, text=True)
        if self.process.stdout.readline() != "ready\n":
            raise RuntimeError("the switch did not start")
        for where, address in zip([*(["-n", name] for name in self.names), []], self.addresses):
            self._configure(where, address)

    @staticmethod
    def _configure(where, address):
        for command in (["link", "set", "lo", "up"],
                        ["addr", "add", f"{address}/24", "dev", DEVICE],
                        ["link", "set", DEVICE, "mtu", "1500", "txqueuelen", "10000", "up"]):
            subprocess.run(["ip", *where, *command], check=True)

    def close(self):
        self.process.stdin.close()
        self.process.wait()

    def wrapper(self, node):
        """Returns the command prefix that runs a program in a node's namespace."""
        return ["nsenter", f"--net=/run/netns/{self.names[node]}"]

    def peers(self, node):
        return [other for other in self.nodes if other != node]

    def set(self, pairs, **conditions):
        """Replaces the link conditions of these directed pairs."""
        settings = " ".join(f"{name}={float(value):.6f}" for name, value in conditions.items())
        pairs = list(pairs)
        self.process.stdin.write("".join(f"link {a} {b} {settings}\n" for a, b in pairs))
        self.process.stdin.flush()
        for _ in pairs:
            answer = self.process.stdout.readline()
            if answer != "ok\n":
                raise RuntimeError(f"the switch refused {settings!r}: {answer!r}")
        self.touched.update(pairs)

    def cut(self, pairs):
        self.set(pairs, cut=1)

    def heal(self):
        self.set(self.touched)
        self.touched = set()


def both_ways(pairs):
    return [pair for a, b in pairs for pair in ((a, b), (b, a))]


def between(group, others):
    """Returns all directed pairs between `group` and `others`, in both directions."""
    return both_ways((a, b) for a in group for b in others if a != b)
