"""Deployments of redis-server, to compare with. They are in memory unless the arguments say otherwise."""

import subprocess

from . import replicated
from .deployment import Deployment, Stage
from .server import Server
from .wait import wait_until

IN_MEMORY = ("--save", "", "--appendonly", "no")


def single(directory: str = "", *arguments: str, program: str = "redis-server") -> Deployment:
    return Deployment(program, [*IN_MEMORY, *arguments], directory=directory)


class Replicated(Deployment):
    """The first server is the master of two replicas."""

    def __init__(self, directory: str, *arguments: str, program: str = "redis-server") -> None:
        super().__init__(program, [*IN_MEMORY, "--repl-diskless-sync-delay", "0", *arguments], nodes=3,
                         directory=directory)
        for replica in self.servers[1:]:
            replica.command += ["--replicaof", f"127.0.0.1 {self.first_port}"]

    def start(self) -> None:
        super().start()
        # A replica ignores SIGTERM while it writes its first AOF.
        wanted = {"master_link_status": "up", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0"}
        wait_until(lambda: all(wanted.items() <= replica.info().items() for replica in self.servers[1:]), 30,
                   "replicas are in step")


class Cluster(Deployment):
    """Three masters, each with that many replicas."""

    def __init__(self, directory: str = "", *arguments: str, replicas: int = 0, program: str = "redis-server") -> None:
        super().__init__(program, [*IN_MEMORY, "--cluster-enabled", "yes", *arguments], nodes=3 * (1 + replicas),
                         directory=directory)

    def start(self) -> None:
        super().start()
        subprocess.run(["redis-cli", "--cluster", "create", *self.nodes().split(","), "--cluster-replicas",
                        str(len(self.servers) // 3 - 1), "--cluster-yes"], check=True, stdout=subprocess.DEVNULL)
        self.wait_healed()


class WithSentinel(Deployment):
    """A master, two replicas, and then three Sentinels. All have their default settings."""

    def __init__(self) -> None:
        super().__init__("redis-server", ["--bind", "127.0.0.1"], nodes=6)
        first = f"127.0.0.1 {self.first_port}"
        for node, sentinel in zip(self.servers, self.servers[3:]):
            node.ports["sentinel"] = sentinel.port
            node.configure("" if node.port == self.first_port else f"replicaof {first}")
            sentinel.configure(f"sentinel monitor {replicated.NAME} {first} 2")
            sentinel.command.append("--sentinel")

    def replicas(self) -> list[Server]:
        return super().replicas()[:2]

    def wait_for(self, stage: Stage) -> None:
        super().wait_for(stage)
        replicated.wait_complete(self.servers[3:])
