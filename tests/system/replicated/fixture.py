"""What the tests of the view as one Redis share. Each file takes the program, then unittest's arguments."""

import sys
from typing import Any

from loomtools import case, resp, server
from loomtools.deployment import STEADY, Deployment

AWAITING_LEADERS = ("--cluster-election-wait", "30000")  # Commands outlast an election on a slow disk.


class ThreeNodes(case.Case):
    def start(self, *arguments: str) -> None:
        self.fleet = self.enterContext(Deployment.with_sentinel(sys.argv[1], [*STEADY, *arguments]))
        self.leader = self.fleet.master()
        self.follower, self.other = self.fleet.replicas()

    def sentinel(self, node: server.Server) -> resp.Connection:
        return self.connect(node, "sentinel")

    def save(self, node: server.Server) -> None:
        """Repeats SAVE, which a follower refuses while it receives a snapshot."""
        client = self.connect(node)

        def reply() -> Any:
            client.send("SAVE")
            return client.read_or_error()
        self.eventually(reply, "OK")

    def wait_blocked(self, count: int) -> None:
        self.eventually(lambda: self.fleet.total("blocked_clients"), count)


def own_hits(node: server.Server) -> int:
    """The hits of the reads that the node has served itself."""
    shown = node.info()
    return int(shown["keyspace_hits"]) - int(shown["keyspace_forwarded_hits"])


def pipeline(client: resp.Connection, *commands: str) -> list[Any]:
    """Sends inline commands in one write."""
    client.socket.sendall("".join(f"{command}\r\n" for command in commands).encode())
    return [client.read() for _ in commands]
