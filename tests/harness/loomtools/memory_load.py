"""Clients that press on a server's memory: a writer whose sizes shift, and clients that hardly read."""

import contextlib
import itertools
import os
import socket
from collections.abc import Iterator

from . import resp

MB = 1 << 20
PAGE = os.urandom(64 << 10)


def memory_info(port: int) -> dict[str, int]:
    """The integer fields of INFO."""
    lines = resp.call_once(port, "INFO", "memory", "stats", timeout=120).decode().splitlines()
    fields = (line.partition(":") for line in lines)
    return {name: int(value) for name, _, value in fields if value.isdigit()}


def dump_of(client: resp.Connection, value: bytes) -> bytes:
    """Works in a full store too, because the script begins with a deletion."""
    script = "redis.call('del', KEYS[1]) redis.call('set', KEYS[1], ARGV[1]) " \
             "local dump = redis.call('dump', KEYS[1]) redis.call('del', KEYS[1]) return dump"
    return bytes(client.call("EVAL", script, 1, "dumped", value))


def fill_reserve(client: resp.Connection, keys: Iterator[bytes], value: bytes) -> list[bytes]:
    """Fills a store that has refused one kind of write until it refuses all. Returns the keys that it has added."""
    dump = dump_of(client, value)
    added: list[bytes] = []
    while batch := list(itertools.islice(keys, 1 + (64 << 10) // (len(value) + 500))):
        client.send_all([("RESTORE", key, 0, dump) for key in batch])
        added += [key for key in batch if client.read_or_error() == "OK"]
        if not added:
            break
        client.send("SETNX", added[-1], "")
        if client.read_or_error() != 0:
            break
    return added


class Writer:
    """Writes new keys whose values do not compress."""

    def __init__(self, port: int) -> None:
        self.connection = resp.Connection(port, timeout=120)
        self.noise = os.urandom(4 * MB)
        self.numbers = itertools.count()
        self.written = 0
        self.errors: list[bytes] = []

    def close(self) -> None:
        self.connection.close()

    def write(self, count: int, size: int) -> None:
        form = b"*3\r\n$3\r\nSET\r\n$16\r\nkey:%%012d\r\n$%d\r\n%%s\r\n" % size
        places = ((number, number * size % (3 * MB)) for number in itertools.islice(self.numbers, count))
        self.connection.socket.sendall(b"".join(form % (number, self.noise[at:at + size]) for number, at in places))
        replies = [self.connection.file.readline() for _ in range(count)]
        if b"" in replies:
            raise ConnectionError("the server closed the writer's connection")
        self.errors += [reply for reply in replies if reply != b"+OK\r\n"]
        self.written += count * size

    def fill(self, total_bytes: int, size: int) -> None:
        count = max(1, min(1000, MB // 4 // size))
        for _ in range(0, total_bytes, count * size):
            self.write(count, size)


class SlowClient:
    """Sends `request`, and reads `read_bytes` in each step. It connects again when it was closed."""

    def __init__(self, port: int, request: bytes, read_bytes: int) -> None:
        self.port = port
        self.request = request
        self.read_bytes = read_bytes
        self.socket: socket.socket | None = None
        self.unsent = memoryview(b"")

    def close(self) -> None:
        if self.socket is not None:
            self.socket.close()
        self.socket = None

    def step(self) -> None:
        if self.socket is None:
            self.socket = socket.create_connection(("127.0.0.1", self.port), 120)
            self.socket.setblocking(False)
            self.unsent = memoryview(self.request)
        try:
            with contextlib.suppress(BlockingIOError):
                self.unsent = self.unsent[self.socket.send(self.unsent[:256 << 10]):]
                if self.read_bytes:
                    self.socket.recv(self.read_bytes)
            if self.socket.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1) != b"\1":  # Not established.
                self.close()
        except ConnectionError:
            self.close()


def slow_clients(port: int) -> list[SlowClient]:
    """Twenty ask for 300 MB each, twenty subscribe to `news`, and two never finish a huge SET."""
    unfinished = b"*3\r\n$3\r\nSET\r\n$4\r\nhuge\r\n$400000000\r\n" + bytes(100 * MB)
    return ([SlowClient(port, resp.encode(["GET", "page"]) * 5000, 1024) for _ in range(20)]
            + [SlowClient(port, resp.encode(["SUBSCRIBE", "news"]), 256) for _ in range(20)]
            + [SlowClient(port, unfinished, 0) for _ in range(2)])
