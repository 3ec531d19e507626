"""What the tests of commands across partitions share: one cluster for each test class."""

import sys
from typing import Any

from fixture import ThreeNodes
from loomtools import forwarding, resp, server
from loomtools.deployment import STEADY, Deployment

# Keys of four different partitions, and another one of the first.
A, B, C, D = (forwarding.key_in(partition, name) for partition, name in zip((1, 5, 10, 14), "abcd"))
NEAR_A = forwarding.key_in(1, "near")


class Spanning(ThreeNodes):
    cluster: Deployment
    runs_in_any_shape = False
    arguments: tuple[str, ...] = ()

    @classmethod
    def setUpClass(cls) -> None:
        deploy: Any = Deployment.any_shape if cls.runs_in_any_shape else Deployment
        arguments = ["--save", "", *forwarding.FOR_TESTS, *STEADY, *cls.arguments]
        cls.cluster = cls.enterClassContext(deploy(
            sys.argv[1], arguments, view="forwarding", partitions=forwarding.PARTITIONS, serves=["http"]))

    def setUp(self) -> None:
        self.cluster.wait_for("complete")  # A node that an earlier test has slowed may have handed over.
        self.wait_blocked(0)  # The nodes may not have noticed yet that an earlier test's clients have left.
        self.clients = [self.connect(node) for node in self.cluster.servers[:3]]
        self.client, self.second, self.third = self.clients
        self.client.call("FLUSHALL")

    def tearDown(self) -> None:
        self.eventually(lambda: self.cluster.total("transactions_locking"), 0)

    def configure(self, name: str, value: object) -> None:
        for node in self.cluster.servers:
            self.addCleanup(node.call, "CONFIG", "SET", name, node.call("CONFIG", "GET", name)[1])
            node.call("CONFIG", "SET", name, value)

    def wait_blocked(self, count: int) -> None:
        self.eventually(lambda: self.cluster.total("blocked_clients"), count)

    def block(self, node: server.Server, *command: object) -> resp.Connection:
        """Returns a new client once the leaders have queued its command."""
        before = self.cluster.total("blocked_clients")
        client = self.connect(node)
        client.send(*command)
        self.wait_blocked(before + 1)
        node.call("EXISTS", A, B, C, D)  # It takes the same links as the waits.
        return client


def transaction(client: resp.Connection, *commands: str) -> Any:
    client.socket.sendall("".join(f"{each}\r\n" for each in ("MULTI", *commands, "EXEC")).encode())
    for _ in range(len(commands) + 1):
        client.read()
    return client.read()
