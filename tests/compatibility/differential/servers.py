"""The two servers that are compared, and one connection to each of them in each protocol."""

import contextlib
import itertools
import time
from collections.abc import Iterator

from loomtools.deployment import Deployment
from wire import Connection, Lost, parse_all


class Server:
    """A server, or a cluster that acts as one. Each new connection goes to the next node."""

    def __init__(self, *ports: int, fleet: Deployment | None = None) -> None:
        self.port, self.ports, self.turns, self.fleet = ports[0], ports, itertools.cycle(ports), fleet
        self.is_one_redis = not fleet or fleet.view != "forwarding"  # Each node reports the keys and clients of all.

    def next_port(self) -> int:
        return next(self.turns)

    def revive(self) -> bool:
        """Restarts a single server and returns True if it had exited."""
        if not self.fleet or len(self.ports) > 1 or (node := self.fleet.servers[0]).is_running():
            return False
        node.process = None  # The caller reports its end.
        node.start().wait_ready()
        return True


@contextlib.contextmanager
def running(program: str, *arguments: str, port: int | None = None) -> Iterator[Server]:
    with Deployment(program, ["--appendonly", "no", "--save", "", *arguments], port=port) as fleet:
        yield Server(*fleet.ports, fleet=fleet)


class Pair:
    """The reference first, then ours."""

    def __init__(self, *servers):
        self.servers, self.connections = servers, {}
        self.slowest_ms = 0.0  # The longest exchange since the last flush.

    def connect(self, protocol):
        return [Connection(server.next_port(), protocol) for server in self.servers]

    def both(self, protocol=2):
        if protocol not in self.connections:
            self.connections[protocol] = self.connect(protocol)
        return self.connections[protocol]

    def exchange(self, calls, protocol=2):
        """Sends the calls to both servers concurrently, and returns their replies as bytes."""
        return self.exchange_each([calls, calls], protocol)

    def exchange_each(self, calls_of_each, protocol=2):
        """Like exchange, with different calls for each server."""
        connections, began = self.both(protocol), time.monotonic()
        for connection, calls in zip(connections, calls_of_each):
            connection.send_all([*calls, ["PING", "=end="]])
        data = []
        for server, connection in zip(self.servers, connections):
            try:
                data.append(connection.read_until("=end="))
            except Lost as lost:
                lost.port = server.port
                raise
        self.slowest_ms = max(self.slowest_ms, (time.monotonic() - began) * 1000)
        return data

    def on_all_nodes(self, calls: list[list[str]]) -> list[bytes]:
        """Like exchange, for calls that concern only the node that gets them. Joins a server's replies."""
        def ask(port: int) -> bytes:
            with contextlib.closing(Connection(port)) as connection:
                return connection.exchange(calls)
        if all(len(server.ports) == 1 for server in self.servers):
            return self.exchange(calls)
        return [b"".join(map(ask, server.ports)) for server in self.servers]

    def keyspace_info(self) -> list[bytes]:
        """INFO keyspace of each server, joined if its nodes count only their own keys."""
        calls = [["INFO", "keyspace"]]
        return self.exchange(calls) if self.servers[1].is_one_redis else self.on_all_nodes(calls)

    def ask(self, calls, protocol=2):
        return self.parsed(self.exchange(calls, protocol))

    def ask_each(self, calls_of_each, protocol=2):
        return self.parsed(self.exchange_each(calls_of_each, protocol))

    @staticmethod
    def parsed(data):
        return [parse_all(part) for part in data]

    def keys(self):
        """The names that each server holds, sorted."""
        return [sorted(item[1].decode("latin-1") for item in replies[0][1]) for replies in self.ask([["KEYS", "*"]])]

    def flush(self):
        self.exchange([["FLUSHALL"]])
        self.slowest_ms = 0.0

    def reset(self):
        """Reconnects after a lost connection. Restarts the servers that have exited and returns their ports."""
        for pair in self.connections.values():
            for connection in pair:
                connection.close()
        self.connections = {}
        return [server.port for server in self.servers if server.revive()]
