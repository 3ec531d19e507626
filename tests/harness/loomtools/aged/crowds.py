"""From one to thousands of clients each send a whole pipeline before they read, as blocking libraries do."""

import collections
import contextlib
import pathlib
import random
import selectors
import signal
import socket
import threading
import time
from collections.abc import Callable

from .. import resp
from .scene import END, END_REPLY, Finding, Inconclusive, Scene
from .servers import Role
from .values import MB, any_magnitude, often_large, promised_bytes

CLIENTS_PER_MB = 8
CONNECTION_BYTES = 16 << 10
SMALL_WINDOW_BYTES = 4096
WATCH_SECONDS = 0.25
STALL_SECONDS = 0.1
MISS = b"$-1\r\n"


class Crowd:
    """One client's replies take at most a tenth of the memory, and those of all clients half of it.

    The requests may take more, because a server need not keep a request that it has run.
    """

    def __init__(self, chance: random.Random, memory: int, _: Role) -> None:
        self.writes = chance.random() < 0.35
        self.clients = 1 if chance.random() < 0.3 else often_large(chance, 2, CLIENTS_PER_MB * memory // MB)
        each = often_large(chance, 16, min(memory // 10, (4 * memory if self.writes else memory // 2) // self.clients))
        # A single client tends to a long pipeline, and a crowd to large values.
        size = each // often_large(chance, 1, each) if self.clients == 1 else often_large(chance, 1, each)
        size = min(size, promised_bytes(memory))
        self.key, self.value = "k" * any_magnitude(chance, 8, 256), chance.randbytes(size)
        self.depth = max(1, min(each // (size + 8), memory // 2 // self.clients // (len(self.key) + 32)))
        self.late_seconds = chance.choice([0, 0.2, 2])
        self.has_small_window = chance.random() < 0.5 and each < MB

    def __str__(self) -> str:
        return (f"{self.clients} clients send {self.depth} {'SET' if self.writes else 'GET'} of {len(self.value)} B"
                f" with a key of {len(self.key)} B, and read {self.late_seconds} s later"
                + " through a small window" * self.has_small_window)

    def _connect(self, port: int, stack: contextlib.ExitStack, timeout: int) -> socket.socket:
        client = stack.enter_context(socket.socket())
        if self.has_small_window:
            client.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, SMALL_WINDOW_BYTES)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 64 << 10)
        client.settimeout(timeout)
        client.connect(("127.0.0.1", port))
        client.setblocking(False)
        return client

    def _verdict(self, data: bytearray) -> str:
        right = b"+OK\r\n" if self.writes else b"$%d\r\n%s\r\n" % (len(self.value), self.value)
        hits = data.count(right)
        if data == right * hits + MISS * (0 if self.writes else self.depth - hits) + END_REPLY:
            if hits == self.depth:
                return "right"
            if hits < self.depth and not self.writes:
                return "miss"
        return f"got {bytes(data.replace(right, b'')[:80].splitlines()[0])!r}"

    def _serve(self, port: int, timeout: int, watch: Callable[[], None] = lambda: None,
               before_sending: Callable[[], None] = lambda: None) -> collections.Counter[str]:
        """Counts the clients by their outcome."""
        write = ("SET", self.key, self.value)
        request = memoryview(resp.encode(write if self.writes else ("GET", self.key)) * self.depth + END)
        outcomes: collections.Counter[str] = collections.Counter()
        with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
            unsent = {self._connect(port, stack, timeout): request for _ in range(self.clients)}
            resp.call_once(port, *write, timeout=timeout)
            before_sending()
            for client in unsent:
                selector.register(client, selectors.EVENT_WRITE, client)
            late: collections.deque[tuple[float, socket.socket]] = collections.deque()
            received: dict[socket.socket, bytearray] = collections.defaultdict(bytearray)

            def advance(client: socket.socket) -> str | None:
                if unsent[client]:
                    unsent[client] = unsent[client][client.send(unsent[client]):]
                    if not unsent[client]:
                        selector.unregister(client)
                        late.append((time.monotonic() + self.late_seconds, client))
                    return None
                if not (more := client.recv(1 << 16)):
                    return "were disconnected"
                received[client] += more
                return self._verdict(received.pop(client)) if received[client].endswith(END_REPLY) else None

            progressed = watched = time.monotonic()
            while outcomes.total() < self.clients and (now := time.monotonic()) < progressed + timeout:
                while late and late[0][0] <= now:
                    client = late.popleft()[1]
                    selector.register(client, selectors.EVENT_READ, client)
                for ready, _ in selector.select(0.05):
                    progressed = now
                    try:
                        outcome = advance(ready.data)
                    except ConnectionError:
                        outcome = "were disconnected"
                    if outcome:
                        outcomes[outcome] += 1
                        selector.unregister(ready.data)
                if now > watched + WATCH_SECONDS:
                    watch()
                    watched = time.monotonic()
        return outcomes + collections.Counter({f"waited for {timeout} s": self.clients - outcomes.total()})

    def run(self, scene: Scene) -> None:
        peaks = [0]
        # Connections take their memory from the keys, and a store that is too full refuses any SET.
        scene.fleet.fill_up(free_bytes=3 * len(self.value) + self.writes * self.clients * CONNECTION_BYTES)
        outcomes = self._serve(scene.port, scene.timeout, lambda: peaks.append(unreclaimable_bytes(scene)),
                               lambda: None if self.writes else stall(scene))
        if wrong := [f"{count} clients {what}" for what, count in outcomes.items() if what not in ("right", "miss")]:
            # The right replies are known, so Redis only has to show that a server can do this.
            theirs = self._serve(scene.redis.ports[0], scene.timeout)
            if set(theirs) - {"right", "miss"}:
                raise Inconclusive(f"{', '.join(wrong)}, and in Redis {dict(theirs)}")
            raise Finding(", ".join(wrong))
        scene.excuse_by_eviction(min(1, outcomes["miss"]), "the key is lost")
        if max(peaks) > scene.fleet.limit_bytes:
            raise Finding(f"the heap and the unread requests took {max(peaks) // MB} MB")


def stall(scene: Scene) -> None:
    """The node then finds the requests of all clients at once, as on a busy machine."""
    node = scene.fleet.by_port(scene.port)
    node.signal(signal.SIGSTOP)
    threading.Timer(STALL_SECONDS, node.signal, [signal.SIGCONT]).start()


def unreclaimable_bytes(scene: Scene) -> int:
    """The node's heap and unread requests. Control groups of version 1 do not charge the latter."""
    status = pathlib.Path(f"/proc/{scene.fleet.by_port(scene.port).process.pid}/status").read_text().splitlines()
    sockets = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    # The kernel may list a socket twice if others open or close meanwhile.
    unread = {row[2]: int(row[4].split(":")[1], 16) for row in sockets if row[1].endswith(f":{scene.port:04X}")}
    return sum(int(line.split()[1]) << 10 for line in status if line.startswith("RssAnon")) + sum(unread.values())
