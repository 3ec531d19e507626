"""The state that all threads of a run share."""

import contextlib
import threading
import time
from collections.abc import Iterator

from .. import resp

ANSWER_SECONDS = 60.0  # Generous, because it only detects replies that never come.
UNCERTAIN_SECONDS = 5.0  # A lost connection's requests take effect within this time, or never.


def connect(port: int) -> resp.Connection:
    """A connection that keeps within all limits, so that the server has no reason to close it."""
    connection = resp.Connection(port, timeout=ANSWER_SECONDS)
    try:
        connection.call("CLIENT", "NO-EVICT", "ON")
    except resp.ReplyError as error:  # Too many clients, or not ready yet.
        connection.close()
        raise ConnectionError(str(error)) from error
    return connection


class Wipes:
    """Tracks the periods in which keys may have been removed, or swapped in from another database."""

    def __init__(self) -> None:
        self._running = 0
        self._last_end = 0.0
        self._gate = threading.Lock()

    @contextlib.contextmanager
    def one(self, settling_seconds: float = 0.0) -> Iterator[None]:
        with self._gate:
            self._running += 1
        try:
            yield
        except OSError:  # The command may still take effect.
            self._last_end = time.monotonic() + UNCERTAIN_SECONDS
            raise
        finally:
            self._last_end = max(self._last_end, time.monotonic() + settling_seconds)
            self._running -= 1

    @contextlib.contextmanager
    def held_off(self) -> Iterator[bool]:
        """No wipe begins meanwhile. Yields whether the earlier ones are over."""
        with self._gate:
            yield not self.since(time.monotonic())

    def since(self, moment: float) -> bool:
        return self._running > 0 or self._last_end >= moment


class Scene:
    def __init__(self, seed: int, directory: str, ports: list[int], view: str) -> None:
        self.seed = seed
        self.directory = directory  # Data and logs, which stay there after a failure.
        self.ports = ports
        self.view = view  # At the start.
        self.is_cluster = view != "single"
        self.spans = view in ("forwarding", "one-redis")  # The keys of random calls then have no hash tags.
        self.wipes = Wipes()
        self.clients: dict[int, list[int]] = {port: [] for port in ports}  # Client ids that may be killed.
        self.connections = 0
        self.commands = 0
        self.checked = 0  # Replies verified as correct.
        self.failures: list[str] = []
        # The final phases, in order: random clients pause, servers are stopped under renewed load, servers have exited.
        self.is_calm = threading.Event()
        self.is_stopping = threading.Event()
        self.is_ended = threading.Event()
        self._lock = threading.Lock()

    def hold_still(self) -> None:
        if self.is_calm.is_set():
            self.is_stopping.wait()

    def fail(self, what: str) -> None:
        if not self.is_stopping.is_set():
            self.failures.append(what)

    def count(self, connections: int = 0, commands: int = 0, checked: int = 0) -> None:
        with self._lock:
            self.connections += connections
            self.commands += commands
            self.checked += checked
