"""A master with two replicas and Sentinel: as LoomCache in the view as one Redis, or as Redis."""

import pathlib
import tempfile
from collections.abc import Sequence
from typing import Any

from . import forwarding, server
from .ports import free_ports

NODES = 3
NAME = "mymaster"


def fields(reply: list[bytes]) -> dict[str, str]:
    """An instance as SENTINEL describes it."""
    return {name.decode(): value.decode() for name, value in zip(reply[::2], reply[1::2])}


class Replicated(server.Fleet):
    """Starts when it is entered. The first NODES servers hold the data, and the last NODES are Sentinels."""

    def __init__(self) -> None:
        super().__init__([], tempfile.mkdtemp(prefix="loomcache-replicated-"))
        base = free_ports(2 * NODES)
        self.ports = list(range(base, base + NODES))
        self.sentinel_ports = [port + NODES for port in self.ports]

    def __enter__(self) -> Any:
        with self.starting():
            for each in self.servers:
                each.start()
            for each in self.servers:
                each.wait_ready()
            self.wait_complete()
        return self

    def with_role(self, role: bytes) -> list[server.Server]:
        return [node for node in self.servers[:NODES] if (node.answers("ROLE") or [None])[0] == role]

    def master(self) -> server.Server:
        found: list[server.Server] = []

        def is_unique() -> bool:
            found[:] = self.with_role(b"master")
            return len(found) == 1
        server.wait_until(is_unique, 120, "one master")
        return found[0]

    def replicas(self) -> list[server.Server]:
        master = self.master()
        return [node for node in self.servers[:NODES] if node is not master]

    def is_complete(self) -> bool:
        """Every Sentinel sees the master, its replicas and the other Sentinels as healthy."""
        for sentinel in self.servers[-NODES:]:
            replicas, others = (sentinel.answers("SENTINEL", kind, NAME) or [] for kind in ("REPLICAS", "SENTINELS"))
            states = [(each["flags"], each.get("master-link-status")) for each in map(fields, replicas + others)]
            if states != [("slave", "ok")] * (NODES - 1) + [("sentinel", None)] * (NODES - 1):
                return False
        return True

    def wait_complete(self) -> None:
        server.wait_until(self.is_complete, 120, "a master with all its replicas")


class LoomCache(Replicated):
    """With `shows_cluster`, `cluster_ports` show Redis Cluster."""

    def __init__(self, program: str, arguments: Sequence[str] = (), partitions: int = 1,
                 shows_cluster: bool = False) -> None:
        super().__init__()
        self.partitions = partitions
        self.cluster_ports = [free_ports(1) for _ in self.ports if shows_cluster]
        seeds = ",".join(f"127.0.0.1:{port + 10000}" for port in self.ports)
        for index, port in enumerate(self.ports):
            settings = ["--cluster-standalone", "yes", "--seeds", seeds,
                        "--sentinel-port", str(self.sentinel_ports[index])]
            if partitions > 1:
                settings += ["--partitions", str(partitions)]
            if shows_cluster:
                settings += ["--redis-cluster-port", str(self.cluster_ports[index])]
            self.servers.append(
                server.Server(f"node {port}", program, port, f"{self.directory}/{port}", [*settings, *arguments]))

    def wait_complete(self) -> None:
        if self.partitions > 1:
            for each in self.servers:
                each.wait_ready()
            self.wait_healed()
            forwarding.wait_balanced(self.ports, master_stays=True)
            forwarding.wait_for_transactions(self.ports)
        super().wait_complete()

    def leader_of(self, key: str) -> server.Server:
        return forwarding.leader_of(self, key)


class Redis(Replicated):
    """Sentinel has its default timeouts."""

    def __init__(self) -> None:
        super().__init__()
        first = f"127.0.0.1 {self.ports[0]}"
        for port in self.ports:
            self.add(port, "" if port == self.ports[0] else f"replicaof {first}")
        for port in self.sentinel_ports:
            self.add(port, f"sentinel monitor {NAME} {first} 2", "--sentinel")

    def add(self, port: int, setting: str, *arguments: str) -> None:
        added = server.Server(f"redis-server {port}", "redis-server", port, f"{self.directory}/{port}", arguments)
        file = pathlib.Path(added.directory, "redis.conf")
        file.write_text(f"bind 127.0.0.1\n{setting}\n")
        added.command.insert(1, str(file))
        self.servers.append(added)
