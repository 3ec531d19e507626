"""The two servers that are compared, and one connection to each of them in each protocol."""

import contextlib
import itertools
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from wire import Connection, Lost, parse_all

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
from loomtools import forwarding, process, replicated  # noqa: E402
from loomtools.ports import free_ports  # noqa: E402


def free_port():
    return free_ports(1)


class Server:
    """Starts a server process, or uses the server already on the port if there is no binary."""

    def __init__(self, binary, port, folder=None, *more):
        self.port, self.process = port, None
        self.ports = [port]  # Of all nodes. Each has statistics of its own.
        self.is_one_redis = True  # Then each node reports the keys and the clients of all.
        self.output = pathlib.Path(folder or "/tmp") / "output"
        self.words = [binary, "--port", str(port), "--dir", str(folder), "--appendonly", "no", "--save", "",
                      *more]
        if binary:
            self.start()

    def start(self):
        with open(self.output, "ab") as output:
            self.process = subprocess.Popen(self.words, stdout=output, stderr=output)
        deadline = time.monotonic() + 30
        while time.monotonic() < deadline and self.process.poll() is None:
            with contextlib.suppress(OSError, Lost):
                if Connection(self.port, timeout=1).ask("PING") == (b"+", b"PONG"):
                    return
            time.sleep(0.05)
        self.process.kill()
        self.process.wait()
        raise SystemExit(f"{self.words[0]} does not answer: {self.output.read_text()[-1000:]}")

    def next_port(self) -> int:
        return self.port

    def revive(self):
        """Restarts the process and returns True if it had exited."""
        if self.process is None or self.process.poll() is None:
            return False
        self.start()
        return True

    def stop(self):
        if self.process is not None:
            process.stop(self.process, self.words[0])


@contextlib.contextmanager
def running(program: str, *arguments: str, port: int | None = None) -> Iterator[Server]:
    """A server in a temporary folder."""
    with tempfile.TemporaryDirectory(prefix="loomcache-diff-") as folder:
        server = Server(program, port or free_port(), folder, *arguments)
        try:
            yield server
        finally:
            server.stop()


class ThreeNodes(Server):
    """A cluster that acts as one server. Each new connection goes to the next node."""

    def __init__(self, fleet: replicated.Replicated | forwarding.Cluster) -> None:
        super().__init__(None, fleet.ports[0])
        self.ports, self.turns = fleet.ports, itertools.cycle(fleet.ports)
        self.is_one_redis = not isinstance(fleet, forwarding.Cluster)

    def next_port(self) -> int:
        return next(self.turns)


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
            connection.send([*calls, ["PING", "=end="]])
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
