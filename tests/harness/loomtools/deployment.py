"""Starts the servers of a test or a measurement, in any shape. docs/development/write-a-test.md describes its use."""

import contextlib
import os
import tempfile
from collections.abc import Sequence
from typing import Any, Literal, TypeVar

from . import forwarding, replicated
from .ports import BUS_OFFSET, free_ports
from .server import Fleet, Server
from .wait import wait_until

START_SECONDS = 240
# An overloaded machine stalls a node for longer than the default timeouts. That must not move the leader that a test
# has looked up, or make a command give up.
STEADY = ("--election-timeout-ms", "20000", "--phi-acceptable-pause-ms", "20000", "--cluster-election-wait", "60000")
# These outlast most stalls, and still replace a killed leader soon.
ELECTING = ("--election-timeout-ms", "2000", "--phi-acceptable-pause-ms", "1500")
VIEWS = {"redis-cluster": (), "forwarding": ("--cluster-view", "forwarding"),
         "one-redis": ("--cluster-view", "one-redis")}
Stage = Literal["created", "started", "answering", "healed", "settled", "complete"]
Self = TypeVar("Self", bound="Deployment")


class Deployment(Fleet):
    """Starts when it is entered, and waits for the stage `until`. Before that, a test may change commands and folders.

    `arguments` override the shape. What neither names is left to the server, which also reads LOOMCACHE_ variables.
    Each name in `serves`, such as "http", gives every node that port. `spare` reserves ports for nodes that are added.
    """

    def __init__(self, program: str, arguments: Sequence[str] = (), *, view: str = "single", nodes: int | None = None,
                 partitions: int = 0, profile: str = "", threads: int = 0, serves: Sequence[str] = (), spare: int = 0,
                 until: Stage = "complete", directory: str = "", port: int | None = None, network: Any = None) -> None:
        super().__init__([], directory or tempfile.mkdtemp(prefix="loomcache-"))
        if nodes is None:
            nodes = 1 if view == "single" else forwarding.NODES
        self.program, self.view, self.partitions, self.serves = program, view, partitions, serves
        self.until, self.network, self.capacity = until, network, nodes + spare
        self.first_port = port or free_ports(self.capacity * (1 + len(serves)))
        self.hosts = network.addresses if network else ["127.0.0.1"] * self.capacity
        self.arguments = [] if view == "single" else self.cluster_settings(nodes, view)
        for name, value in ("--partitions", partitions), ("--profile", profile), ("--threads", threads):
            self.arguments += [name, str(value)] if value else []
        self.arguments += arguments
        for number in range(nodes):
            self.make(number)

    @classmethod
    def any_shape(cls, program: str, arguments: Sequence[str] = (), **options: Any) -> "Deployment":
        """For tests that need no particular shape. LOOM_SHAPE, such as `view=one-redis,nodes=5`, replaces theirs."""
        for word in filter(None, os.environ.get("LOOM_SHAPE", "").split(",")):
            name, value = word.split("=")
            options[name] = int(value) if value.isdigit() else value
        return cls(program, [*(STEADY if options.get("view") in VIEWS else ()), *arguments], **options)

    @classmethod
    def partitioned(cls, program: str, arguments: Sequence[str] = (), view: str = "forwarding",
                    **options: Any) -> "Deployment":
        """Has the partitions that `forwarding.key_in` assumes, and HTTP ports."""
        return cls(program, ["--save", "", *arguments], view=view, partitions=forwarding.PARTITIONS, serves=["http"],
                   **options)

    @classmethod
    def with_sentinel(cls, program: str, arguments: Sequence[str] = (), partitions: int = 1,
                      serves: Sequence[str] = ()) -> "Deployment":
        """Looks like a master with two replicas and three Sentinels."""
        return cls(program, arguments, view="one-redis", partitions=partitions, serves=["sentinel", *serves])

    def _served_ports(self, number: int) -> dict[str, int]:
        return {name: self.first_port + number + self.capacity * row for row, name in enumerate(self.serves, 1)}

    def seeds(self, count: int) -> str:
        return ",".join(f"{host}:{self._served_ports(number).get('cluster', self.first_port + number + BUS_OFFSET)}"
                        for number, host in enumerate(self.hosts[:count]))

    def cluster_settings(self, count: int, view: str = "redis-cluster") -> list[str]:
        """The arguments with which the first `count` nodes form a cluster."""
        return ["--cluster-enabled", "yes", "--seeds", self.seeds(count), "--bootstrap-expect", str(count),
                *VIEWS[view]]

    def new_server(self, *arguments: Any) -> Server:
        """A subclass can return its own kind of Server."""
        return Server(*arguments)

    def make(self, number: int, *arguments: str, program: str = "") -> Server:
        """Returns a node that is not started. It replaces the earlier one of that number, and keeps its data."""
        assert number < self.capacity, "no spare port"
        port, served = self.first_port + number, self._served_ports(number)
        listening = [word for name in served for word in (f"--{name}-port", str(served[name]))]
        node = self.new_server(f"node {number + 1}", program or self.program, port,
                               self.directory if self.capacity == 1 else f"{self.directory}/node-{number + 1}",
                               [*listening, *self.arguments, *arguments], self.hosts[number],
                               self.network.wrapper(number) if self.network else ())
        node.ports = served
        if port in self.ports:
            self.by_port(port).stop()
        self.servers[:] = sorted([node, *(each for each in self.servers if each.port != port)], key=lambda n: n.port)
        return node

    def __enter__(self: Self) -> Self:
        with contextlib.ExitStack() as cleanup:
            cleanup.push(self)  # No caller stops the servers if their start fails.
            self.start()
            cleanup.pop_all()
        return self

    def start(self) -> None:
        if self.until != "created":
            for node in self.servers:
                node.start()
            self.wait_for(self.until)

    def wait_for(self, stage: Stage) -> None:
        if stage == "started":
            return
        for node in self.servers:
            node.wait_ready(START_SECONDS)
        if stage == "answering" or self.view == "single":
            return
        self.wait_healed(START_SECONDS)
        if stage == "settled":
            self.wait_settled()
        if stage == "complete" and self.partitions != 1:
            forwarding.wait_balanced(self.ports, master_stays=self.view == "one-redis")
            if self.view != "redis-cluster":
                forwarding.wait_for_transactions(self.ports)
        if stage == "complete" and "sentinel" in self.serves:
            replicated.wait_complete(self.servers)

    def master(self) -> Server:
        def only_master() -> Server | None:
            found = self.with_role(b"master")
            return found[0] if len(found) == 1 else None
        return wait_until(only_master, 120, "one master")

    def with_role(self, role: bytes) -> list[Server]:
        return [node for node in self.servers if (node.answers("ROLE") or [None])[0] == role]

    def replicas(self) -> list[Server]:
        master = self.master()
        return [node for node in self.servers if node is not master]

    def leader_of(self, key: str) -> Server:
        slot = forwarding.slot_of(key)
        return self.by_port(next(port for first, last, port in forwarding.leaders(self.ports[0])
                                 if first <= slot <= last))

    def total(self, field: str) -> int:
        """The sum of a field of INFO over all nodes."""
        return sum(int(node.info()[field]) for node in self.servers)
