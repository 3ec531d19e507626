"""The two servers that are compared, and one connection to each of them in each protocol."""

import contextlib
import itertools
import re
import time
from collections.abc import Iterator, Sequence

from loomtools import tiering
from loomtools.aged.servers import FILLER_DATABASE, Filled
from loomtools.deployment import Deployment
from wire import FLUSHERS, Connection, Lost, parse_all

TIERING = ("--tiering", "yes")


class Server:
    """A server, or a cluster that acts as one. Each new connection goes to the next node."""

    def __init__(self, *ports: int, fleet: Deployment | None = None) -> None:
        self.port, self.ports, self.turns, self.fleet = ports[0], ports, itertools.cycle(ports), fleet
        self.is_one_redis = not fleet or fleet.view != "forwarding"  # Each node reports the keys and clients of all.

    def next_port(self) -> int:
        return next(self.turns)

    @contextlib.contextmanager
    def forcing_to_disk(self, command: Sequence[str] = tiering.FORCE) -> Iterator[None]:
        """Meanwhile, all values leave the memory of all nodes before each request. The server needs TIERING."""
        with contextlib.closing(tiering.Flusher(self.ports, command)) as flusher:
            FLUSHERS.update(dict.fromkeys(self.ports, flusher))
            try:
                yield
            finally:
                FLUSHERS.clear()

    def revive(self) -> bool:
        """Restarts a single server and returns True if it had exited."""
        if not self.fleet or len(self.ports) > 1 or (node := self.fleet.servers[0]).is_running():
            return False
        node.process = None  # The caller reports its end.
        node.start().wait_ready()
        return True


@contextlib.contextmanager
def running(program: str, *arguments: str) -> Iterator[Server]:
    with Deployment(program, ["--appendonly", "no", "--save", "", *arguments]) as fleet:
        yield Server(*fleet.ports, fleet=fleet)


def single_steps(calls: list[list[str]]) -> Iterator[slice]:
    """Divides the calls into single ones and whole transactions."""
    first = 0
    for at, call in enumerate(calls):
        if calls[first] != ["MULTI"] or call == ["EXEC"] or at + 1 == len(calls):
            yield slice(first, at + 1)
            first = at + 1


class Pair:
    """The reference first, then ours."""

    def __init__(self, *servers):
        self.servers, self.connections = servers, {}
        self.slowest_ms = 0.0  # The longest exchange since the last flush.
        self.is_aged = isinstance(servers[-1].fleet, Filled)

    def allows(self, text: str) -> bool:
        """Whether a round may use this pattern or setting. Aged servers keep their limits and policies."""
        return not (self.is_aged and "maxmemory" in text)

    def is_filler(self, database: int) -> bool:
        return self.is_aged and database == FILLER_DATABASE

    def restoring(self, settings: dict[str, str]) -> list[str]:
        return ["CONFIG", "SET", *(word for each in settings.items() if self.allows(each[0]) for word in each)]

    def emptying(self) -> list[list[str]]:
        """The calls that delete all keys but the filler."""
        if not self.is_aged:
            return [["FLUSHALL"]]
        used = {0, *map(int, re.findall(rb"db(\d+):", b"".join(self.keyspace_info())))} - {FILLER_DATABASE}
        return [call for database in sorted(used, reverse=True) for call in (["SELECT", str(database)], ["FLUSHDB"])]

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
        if not FLUSHERS:
            return self.exchange_at_once(calls_of_each, protocol)
        data = [b"" for _ in self.servers]
        for step in single_steps(calls_of_each[0]):  # Redis waits too, so that deadlines pass at the same step.
            try:
                replies = self.exchange_at_once([calls[step] for calls in calls_of_each], protocol)
            except Lost as lost:
                lost.data = data[-1] + lost.data
                raise
            data = [before + more for before, more in zip(data, replies)]
        return data

    def exchange_at_once(self, calls_of_each, protocol):
        connections, data = self.both(protocol), []
        with self.as_one_exchange():
            # Ours comes first, because its values may have to go to disk before it gets the calls.
            for connection, calls in reversed(list(zip(connections, calls_of_each))):
                connection.send_all([*calls, ["PING", "=end="]])
            for server, connection in zip(self.servers, connections):
                try:
                    data.append(connection.read_until("=end="))
                except Lost as lost:
                    lost.port = server.port
                    raise
        return data

    @contextlib.contextmanager
    def as_one_exchange(self) -> Iterator[None]:
        """Both servers run the same calls meanwhile, so the deadlines that they set may differ by this time."""
        began = time.monotonic()
        yield
        self.slowest_ms = max(self.slowest_ms, (time.monotonic() - began) * 1000)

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
        self.exchange(self.emptying())
        self.slowest_ms = 0.0

    def reset(self):
        """Reconnects after a lost connection. Restarts the servers that have exited and returns their ports."""
        for pair in self.connections.values():
            for connection in pair:
                connection.close()
        self.connections = {}
        return [server.port for server in self.servers if server.revive()]
