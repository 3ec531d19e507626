"""A misbehaving client: one connection after another, each of which ends in another way."""

import itertools
import re
import select
import socket
import struct
import threading
import time
from typing import Any

from .calls import PASSWORD, USERS, RandomCalls
from .replies import Malformed, ReplyStream
from .scene import ANSWER_SECONDS, Scene

STUCK_SECONDS = 0.3  # If the server accepts no byte for this long, it is waiting for this client to read.
KEY_TAGS = 8
GARBAGE = (b"*-1\r\n", b"\r\n\r\n", b"*3\r\n$3\r\nSET\r\n$-5\r\n", b"*1\r\n:1\r\n", b"GET \"a\r\n", b"*99999999\r\n",
           b"\0" * 40 + b"\r\n")
BATCH_SIZES = (1, 1, 1, 2, 3, 8, 30, 100)


def encode(words: list[str]) -> bytes:
    encoded = [word.encode("latin-1", "replace") for word in words]
    return b"*%d\r\n" % len(encoded) + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in encoded)


class Unanswered(AssertionError):
    """The server has stopped replying but keeps the connection open."""


class RandomClient(threading.Thread):
    def __init__(self, number: int, scene: Scene, commands: dict[str, Any]) -> None:
        super().__init__(name=f"random client {number}", daemon=True)
        self.number, self.scene = number, scene
        tags = KEY_TAGS if scene.is_cluster and not scene.spans else 0
        self.calls = {port: RandomCalls(commands, scene.clients[port], tags) for port in scene.ports}

    def run(self) -> None:
        for life in itertools.count():
            self.scene.hold_still()
            if self.scene.is_ended.is_set():
                return
            seed = f"{self.scene.seed}/{self.number}/{life}"
            port = self.scene.ports[(self.number + life) % len(self.scene.ports)]
            try:
                Life(self.scene, self.calls[port], port, seed).run()
            except OSError:
                self.scene.is_ended.wait(0.01)  # Closed, or refused while the server starts.
            except (Malformed, Unanswered) as error:
                self.scene.fail(f"{self.name}, connection {life}: {error}")


class Life:
    """One connection."""

    def __init__(self, scene: Scene, calls: RandomCalls, port: int, seed: str) -> None:
        self.scene, self.calls, self.port = scene, calls, port
        self.random = calls.seed(seed)
        self.replies = ReplyStream()
        self.reads = True
        self.may_answer = True  # False after sending something that may prevent further replies.
        self.said: list[str] = []
        self.socket = socket.socket()
        if self.random.random() < 0.3:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def run(self) -> None:
        with self.socket:
            self.socket.settimeout(ANSWER_SECONDS)
            self.socket.connect(("127.0.0.1", self.port))
            self.scene.count(connections=1)
            self.introduce()
            self.socket.setblocking(False)
            for _ in range(self.random.choice((1, 3, 10, 30))):
                self.scene.hold_still()
                self.reads = self.random.random() < 0.8
                self.say(self.batch())
            self.random.choice(self.ENDINGS)(self)

    def introduce(self) -> None:
        """Publishes the connection's id, so that other clients can kill it."""
        self.socket.sendall(b"CLIENT ID\r\n")
        answer = re.fullmatch(rb":(\d+)\r\n", self.socket.recv(100))
        if answer:  # Else it was refused: too many clients, or the server is not ready.
            self.scene.clients[self.port].append(int(answer[1]))
        if self.random.random() < 0.3:
            self.say(encode(["AUTH", self.random.choice(USERS), PASSWORD]))

    def batch(self) -> bytes:
        if self.random.random() < 0.02:
            return self.long_pipeline()
        wire = b""
        for _ in range(self.random.choice(BATCH_SIZES)):
            words = self.calls.next()
            self.scene.count(commands=1)
            self.said.append(" ".join(words)[:100])
            self.may_answer &= not self.calls.may_wait_forever(words)
            is_plain = all(word.isalnum() for word in words)
            inline = is_plain and self.random.random() < 0.5
            wire += " ".join(words).encode("latin-1") + b"\r\n" if inline else encode(words)
        if self.random.random() < 0.01:
            self.may_answer = False
            self.said.append("garbage")
            wire += self.random.choice(GARBAGE)
        return wire

    def long_pipeline(self) -> bytes:
        """Returns a pipeline whose replies exceed what the server can send before this client reads."""
        count = self.random.choice((1000, 10_000))
        self.scene.count(commands=count + 1)
        self.said.append(f"{count} times GET")
        return encode(["SET", "{t0}page", "x" * 1000]) + encode(["GET", "{t0}page"]) * count

    def say(self, wire: bytes) -> None:
        """Sends the bytes at once, or split into separate packets."""
        count = self.random.choice((0, 0, 0, 1, 2, 10, 40))
        cuts = sorted(self.random.randrange(1, len(wire)) for _ in range(count if len(wire) > 1 else 0))
        pause = self.random.choice((0, 0, 0, 0.001, 0.01))
        for begin, end in itertools.pairwise([0, *cuts, len(wire)]):
            if not self.send(wire[begin:end]):
                return
            time.sleep(pause if cuts else 0)

    def send(self, data: bytes) -> bool:
        """Returns False once the server accepts no more. Reads meanwhile, if this client reads at all."""
        rest, last = memoryview(data), time.monotonic()
        while rest:
            readable, writable, _ = select.select([self.socket] if self.reads else [], [self.socket], [], STUCK_SECONDS)
            if readable:
                self.read()
            if writable:
                rest = rest[self.socket.send(rest[:1 << 20]):]
            if readable or writable:
                last = time.monotonic()
            elif not self.reads or not self.may_answer or self.scene.is_stopping.is_set():
                self.may_answer = False  # The truncated command will never be completed.
                return False
            elif time.monotonic() - last > ANSWER_SECONDS:
                raise self.unanswered()
        return True

    def read(self) -> None:
        data = self.socket.recv(1 << 18)
        if not data:
            raise ConnectionError("closed")
        self.replies.feed(data)

    def read_on(self, marker: bytes = b"") -> None:
        """Reads until `marker` arrives. Raises OSError if the server closes the connection."""
        deadline = time.monotonic() + ANSWER_SECONDS
        while not marker or not self.replies.ends_with(marker):
            if self.scene.is_stopping.is_set():
                return
            if select.select([self.socket], [], [], 1)[0]:
                self.read()
                deadline = time.monotonic() + ANSWER_SECONDS
            elif time.monotonic() > deadline:
                raise self.unanswered()

    def unanswered(self) -> Unanswered:
        return Unanswered(f"no answer in {ANSWER_SECONDS:.0f} s after {'; '.join(self.said[-30:])}")

    def leave(self) -> None:
        """Closes the socket, regardless of unread replies and incomplete commands."""

    def leave_amid_a_command(self) -> None:
        self.send(b"*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$100\r\nabc")

    def reset(self) -> None:
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))

    def half_close(self) -> None:
        self.socket.shutdown(socket.SHUT_WR)
        self.reads = True
        self.read_on()

    def quit_and_go_on(self) -> None:
        """Sends more bytes after QUIT."""
        self.send(encode(["QUIT"]))
        for _ in range(5):
            time.sleep(self.random.choice((0, 0.001, 0.01)))
            self.send(b"PING\r\n")

    def fall_silent(self) -> None:
        """Reads nothing for a while."""
        time.sleep(0.5)

    def hear_all(self) -> None:
        """A client that keeps reading must get its replies, unless the server closes the connection."""
        if not self.may_answer:
            return
        self.reads = True
        marker = f"end-{self.random.randrange(1 << 30)}"
        if self.send(encode(["RESET"]) + encode(["ECHO", marker])):
            self.read_on(f"\r\n{marker}\r\n".encode())

    ENDINGS = (leave, leave_amid_a_command, reset, half_close, quit_and_go_on, fall_silent, hear_all, hear_all,
               hear_all)
