"""A single server that grows into a cluster, and clients that check every write meanwhile."""

import concurrent.futures
import threading
import time
from collections.abc import Callable, Sequence

from . import resp, server
from .deployment import Deployment
from .wait import wait_until

NODES_MAX = 6


def fields(node: server.Server, *command: str, password: str = "") -> dict[str, str]:
    """Returns the lines `name:value` of a reply, or nothing if the node does not give one."""
    try:
        with resp.Connection(node.port, host=node.host) as connection:
            if password:
                connection.call("AUTH", password)
            return resp.parse_info(connection.call(*command))
    except (OSError, resp.ReplyError):
        return {}


def is_at_rest(nodes: Sequence[server.Server], password: str = "") -> bool:
    """Whether these are all members, agree on the registry, and have nothing left to move."""
    wanted = {"cluster_state": "ok", "cluster_known_nodes": str(len(nodes)), "cluster_unsettled_groups": "0",
              "cluster_lost_replicas": "0", "cluster_slot_moves": "0", "rebalance_state": "idle"}
    states = [fields(node, "CLUSTER", "STATUS", password=password) |
              fields(node, "CLUSTER", "REBALANCE", "STATUS", password=password) for node in nodes]
    return (all(wanted.items() <= state.items() for state in states)
            and len({state["cluster_registry_revision"] for state in states}) == 1)


class Nodes(Deployment):
    """Local servers, of which the first begins as a single one."""

    def __init__(self, program: str, arguments: Sequence[str], directory: str = "") -> None:
        super().__init__(program, ["--bind", "127.0.0.1", *arguments], nodes=0, spare=NODES_MAX, directory=directory)

    def joiner(self, number: int, *arguments: str, through: int = 0) -> server.Server:
        return self.make(number, "--cluster-join", f"127.0.0.1:{self.first_port + through}", *arguments)

    def wait_at_rest(self, seconds: float = 240, password: str = "") -> None:
        wait_until(lambda: is_at_rest(self.servers, password), seconds, f"{len(self.servers)} nodes are at rest")

    def shrink(self, count: int) -> None:
        """Removes the last nodes as k8s/scale does."""
        first, leaving = self.servers[0], self.servers[count:]
        names = [node.call("CLUSTER", "MYID") for node in leaving]
        with concurrent.futures.ThreadPoolExecutor(len(names)) as pool:
            list(pool.map(lambda name: first.call("CLUSTER", "DRAIN", name, timeout=600), names))
        for node, name in zip(leaving, names):
            node.stop()
            self.servers.remove(node)
            first.call("CLUSTER", "FORGET", name)


class Client(threading.Thread):
    """Repeats a numbered write on one connection, and knows no cluster.

    `write` returns how many such writes the server has now applied. So each reply shows whether all earlier ones took
    effect exactly once. A write without a reply may or may not have.
    """

    def __init__(self, name: str, port: int, write: Callable[[resp.Connection], int]) -> None:
        super().__init__(name=name, daemon=True)
        self.port = port
        self.write = write
        self.stopping = threading.Event()
        self.restarting = False  # Errors are expected until the next success on a new connection.
        self.done = 0
        self.errors: list[str] = []
        self.wrong: list[str] = []
        self.pause_s = 0.0
        self._applied = 0
        self._unknown = 0

    def run(self) -> None:
        while not self.stopping.is_set():
            try:
                with resp.Connection(self.port, timeout=60) as connection:
                    self._write_on(connection)
            except (OSError, resp.ReplyError) as error:
                if not self.restarting:
                    self.errors.append(f"{self.name}: {error!r}")
                time.sleep(0.05)

    def _write_on(self, connection: resp.Connection) -> None:
        connection.call("PING")
        while not self.stopping.is_set():
            begin = time.monotonic()
            self._unknown += 1
            applied = self.write(connection)
            if not self._applied < applied <= self._applied + self._unknown:
                self.wrong.append(f"{self.name}: {applied} after {self._applied}")
            self._applied, self._unknown = applied, 0
            self.done += 1
            if not self.restarting:
                self.pause_s = max(self.pause_s, time.monotonic() - begin)
            time.sleep(0.002)


def _same(values: Sequence[object]) -> int:
    """Returns the number that all keys of an atomic write hold, or -1 if it was torn."""
    for value in values:
        if isinstance(value, resp.ReplyError):
            raise value
    return values[0] if isinstance(values[0], int) and len(set(values)) == 1 else -1


def _transaction(connection: resp.Connection) -> int:
    connection.call("MULTI")
    for key in range(3):
        connection.call("INCR", f"multi:{key}")
    return _same(connection.call("EXEC"))


def _script(connection: resp.Connection) -> int:
    text = "return {redis.call('incr', KEYS[1]), redis.call('incr', KEYS[2])}"
    return _same(connection.call("EVAL", text, 2, "script:a", "script:b"))


def _hand_over(connection: resp.Connection) -> int:
    """A blocked consumer moves each element to a second list, whose length counts them."""
    port = connection.socket.getpeername()[1]
    with resp.Connection(port, timeout=60) as consumer:
        consumer.send("BLMOVE", "queue", "consumed", "LEFT", "RIGHT", 30)
        time.sleep(0.02)  # The consumer is blocked most of the time, so moves of its slot meet it.
        connection.call("RPUSH", "queue", "x")
        if consumer.read() != b"x":
            return -1
    return int(connection.call("LLEN", "consumed"))


def clients(port: int) -> list[Client]:
    def command(*words: str) -> Callable[[resp.Connection], int]:
        return lambda connection: int(connection.call(*words))
    writes: dict[str, Callable[[resp.Connection], int]] = {
        "transaction": _transaction, "script": _script, "consumer": _hand_over}
    for key in range(2):
        writes[f"counter {key}"] = command("INCR", f"counter:{key}")
        writes[f"list {key}"] = command("RPUSH", f"list:{key}", "x")
    return [Client(name, port, write) for name, write in writes.items()]
