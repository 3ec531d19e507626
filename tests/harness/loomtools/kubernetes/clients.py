"""Clients that write through a Service, count their errors, and remember each write that was acknowledged."""

import contextlib
import itertools
import ssl
import threading
import time
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..resp import Connection, ReplyError

WRITERS = 4
PAUSE_SECONDS = 0.2
CLOSED = "connection closed"


@dataclass
class Service:
    host: str
    password: str
    authority: Path | None  # With one, clients use TLS.

    def connect(self, host: str) -> Connection:
        connection = Connection(6380 if self.authority else 6379, host, timeout=30)
        if self.authority:
            connection.file.close()
            context = ssl.create_default_context(cafile=self.authority)
            connection.socket = context.wrap_socket(connection.socket, server_hostname=self.host)
            connection.file = connection.socket.makefile("rb")
        connection.call("AUTH", self.password)
        return connection


class Client:
    """Follows MOVED, and repeats nothing else. After a broken connection, the next call connects again."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._connections: dict[str, Connection] = {}

    def call(self, *command: str) -> Any:
        host = self._service.host
        for _ in range(5):
            try:
                if host not in self._connections:
                    self._connections[host] = self._service.connect(host)
                return self._connections[host].call(*command)
            except ReplyError as error:
                if not str(error).startswith("MOVED "):
                    raise
                host = str(error).split()[2].rpartition(":")[0]
            except OSError:
                self.close()
                raise
        raise ReplyError("MOVED five times")

    def close(self) -> None:
        while self._connections:
            self._connections.popitem()[1].close()


def kind_of(error: Exception) -> str:
    is_closed = isinstance(error, (ConnectionError, ssl.SSLEOFError)) and not isinstance(error, ConnectionRefusedError)
    return CLOSED if is_closed else str(error)[:60]


@dataclass
class Tally:
    errors: list[str] = field(default_factory=list)
    gaps: list[float] = field(default_factory=list)  # For each write, the seconds since its writer's previous one.

    def __str__(self) -> str:
        return (f"{len(self.gaps)} writes, longest gap {max(self.gaps, default=0):.1f} s, "
                f"errors: {dict(Counter(self.errors)) or 'none'}")


class Ledger:
    """Each key is written once, and has its name as its value."""

    def __init__(self) -> None:
        self.keys: list[str] = []
        self._numbers = itertools.count()

    def write(self, client: Client) -> None:
        key = f"written:{next(self._numbers)}"
        client.call("SET", key, key)
        self.keys.append(key)

    @contextlib.contextmanager
    def writing(self, service: Service, reconnects: bool = False) -> Iterator[Tally]:
        """With `reconnects`, each write has a new connection."""
        tally, stop = Tally(), threading.Event()

        def keep_writing() -> None:
            last = time.monotonic()
            with contextlib.closing(Client(service)) as client:
                while not stop.is_set():
                    try:
                        self.write(client)
                        tally.gaps.append(time.monotonic() - last)
                        last = time.monotonic()
                    except (ReplyError, OSError) as error:
                        tally.errors.append(kind_of(error))
                    if reconnects:
                        client.close()
                    stop.wait(PAUSE_SECONDS)

        writers = [threading.Thread(target=keep_writing) for _ in range(WRITERS)]
        for writer in writers:
            writer.start()
        try:
            yield tally
        finally:
            stop.set()
            for writer in writers:
                writer.join()

    def take_lost(self, service: Service) -> int:
        """Reads every key, forgets those that are missing, and returns their number."""
        kept = []
        with service.connect(service.host) as connection, contextlib.closing(Client(service)) as client:
            for first in range(0, len(self.keys), 200):
                batch = self.keys[first:first + 200]
                for key in batch:
                    connection.send("GET", key)
                for key in batch:
                    value = connection.read_or_error()
                    if isinstance(value, ReplyError):
                        value = client.call("GET", key)
                    if value is not None:
                        assert value == key.encode(), f"{key} has the value {value!r}"
                        kept.append(key)
        lost, self.keys = len(self.keys) - len(kept), kept
        return lost
