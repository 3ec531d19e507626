"""A well-behaved connection that runs beside the random ones and checks every reply."""

import random
import threading
import time
from collections.abc import Callable
from typing import Any

from .. import resp
from .scene import ANSWER_SECONDS, Scene, connect

KEYS = 4
BATCH = 12
# Errors that are allowed while leaderships move. After UNCERTAIN a write may have happened.
REFUSALS = ("MOVED", "CLUSTERDOWN", "TRYAGAIN", "LOADING", "EXECABORT", "NOREPLICAS", "UNCERTAIN")
SCRIPT = "return {ARGV[1], redis.call('get', KEYS[1])}"


class Wrong(AssertionError):
    """The server sent an incorrect reply."""


class Value:
    """One key and its possible values. Each value is a number that is written once."""

    def __init__(self, name: str, scene: Scene) -> None:
        self.name, self.scene = name, scene
        self.newest = 0
        self.known: set[int | None] = {None}
        self.known_since = 0.0
        self.uncertain: set[int | None] = set()  # Writes of unknown outcome, which may still take effect.

    def next(self) -> int:
        self.newest += 1
        return self.newest

    def was_written(self, number: int, since: float) -> None:
        self.known, self.known_since = {number}, since

    def may_be_written(self, number: int) -> None:
        self.uncertain.add(number)

    def was_read(self, reply: Any, since: float) -> None:
        number = None if reply is None else int(reply)
        wiped = self.scene.wipes.since(self.known_since) and (number is None or 0 < number <= self.newest)
        if number not in self.known | self.uncertain and not wiped:
            raise Wrong(f"{self.name} holds {number}, and not one of {self.known | self.uncertain}")
        self.known, self.known_since = {number}, since


class Control(threading.Thread):
    def __init__(self, number: int, scene: Scene) -> None:
        super().__init__(name=f"control connection {number}", daemon=True)
        self.scene = scene
        self.random = random.Random(f"{scene.seed}/control/{number}")
        self.values = [Value(f"{{control:{number}}}:{i}", scene) for i in range(KEYS)]
        self.port = scene.ports[number % len(scene.ports)]
        self.connection: resp.Connection | None = None
        self.expected: list[tuple[list[str], Callable[[Any], object]]] = []
        self.refused = 0
        self.sent_at = 0.0

    def run(self) -> None:
        try:
            while not self.scene.is_calm.is_set():
                self.round()
                time.sleep(self.random.choice((0, 0.001, 0.02)))
            self.check_calm()
        except Exception as error:  # No exception may be lost with the thread.
            self.scene.fail(f"{self.name}, port {self.port}: {type(error).__name__}: {error}")

    def check_calm(self) -> None:
        """After the disturbances have ended, every call must get the correct reply."""
        deadline = time.monotonic() + ANSWER_SECONDS
        while True:
            self.refused = 0
            self.round()
            if self.refused == 0:
                return
            if time.monotonic() > deadline:
                raise Wrong(f"refused for {ANSWER_SECONDS:.0f} s")
            time.sleep(0.05)

    def round(self) -> None:
        """Sends one pipeline. A single server must answer every call, whereas a cluster node may disconnect."""
        self.expected = []
        for _ in range(self.random.randrange(1, BATCH)):
            self.random.choice((self.echo, self.write, self.read, self.transaction, self.script))()
        done = 0
        try:
            if self.connection is None or self.connection.socket.getpeername()[1] != self.port:
                self.connect()
            self.sent_at = time.monotonic()
            for words, _ in self.expected:
                self.connection.send(*words)
            for _, check in self.expected:
                check(self.answer())
                done += 1
        except TimeoutError:
            raise Wrong(f"no answer in {ANSWER_SECONDS:.0f} s to {self.expected[done][0]}") from None
        except OSError as error:
            if not self.scene.is_cluster:
                raise Wrong(f"the connection was lost before the answer to {self.expected[done][0]}: {error}") from None
            self.lose(self.expected[done:])
        self.scene.count(checked=done)

    def connect(self) -> None:
        if self.connection is not None:
            self.connection.close()
        self.connection = None
        self.connection = connect(self.port)
        self.scene.count(connections=1)

    def lose(self, unanswered: list[tuple[list[str], Callable[[Any], object]]]) -> None:
        self.refused += 1
        for _, check in unanswered:
            check(resp.ReplyError("UNCERTAIN the connection was lost"))
        if self.connection is not None:
            self.connection.close()
        self.connection = None
        self.port = self.random.choice(self.scene.ports)
        time.sleep(0.02)

    def answer(self) -> Any:
        assert self.connection is not None
        try:
            return self.connection.read()
        except resp.ReplyError as error:
            return error

    def was_refused(self, reply: Any) -> bool:
        """Whether the reply is an allowed refusal. Any other error is a failure."""
        if not isinstance(reply, resp.ReplyError):
            return False
        if str(reply).startswith(("OOM", "EXECABORT")) and self.scene.wipes.since(self.sent_at):
            return True
        if not self.scene.is_cluster or not str(reply).startswith(REFUSALS):
            raise Wrong(f"an error instead of an answer: {reply}")
        self.refused += 1
        if str(reply).startswith("MOVED"):
            self.move(int(str(reply).rsplit(":", 1)[1]))
        return True

    def move(self, port: int) -> None:
        """Directs the next pipeline to `port`, if it belongs to one of our servers."""
        if port not in self.scene.ports:
            raise Wrong(f"sent to port {port}, which is no node's")
        self.port = port

    def expect(self, words: list[str], check: Callable[[Any], object]) -> None:
        self.expected.append((words, check))

    def echo(self) -> None:
        marker = f"marker-{self.random.randrange(1 << 60)}"
        self.expect(["ECHO", marker], lambda reply: self.must_be(reply, marker.encode()))

    def write(self) -> None:
        value = self.random.choice(self.values)
        number = value.next()
        self.expect(["SET", value.name, str(number)], lambda reply: self.wrote(reply, value, number, "OK"))

    def read(self) -> None:
        value = self.random.choice(self.values)
        self.expect(["GET", value.name],
                    lambda reply: self.was_refused(reply) or value.was_read(reply, self.sent_at))

    def transaction(self) -> None:
        value = self.random.choice(self.values)
        number = value.next()
        self.expect(["MULTI"], lambda reply: self.must_be(reply, "OK"))
        for words in (["SET", value.name, str(number)], ["GET", value.name]):
            self.expect(words, lambda reply: self.must_be(reply, "QUEUED"))
        self.expect(["EXEC"], lambda reply: self.wrote(reply, value, number, ["OK", str(number).encode()]))

    def script(self) -> None:
        value = self.random.choice(self.values)
        marker = f"marker-{self.random.randrange(1 << 60)}"

        def check(reply: Any) -> None:
            if not self.was_refused(reply):
                self.must_be(reply[0], marker.encode())
                value.was_read(reply[1] if len(reply) > 1 else None, self.sent_at)
        self.expect(["EVAL", SCRIPT, "1", value.name, marker], check)

    def must_be(self, reply: Any, wanted: Any) -> None:
        if not self.was_refused(reply) and reply != wanted:
            raise Wrong(f"{reply!r} instead of {wanted!r}")

    def wrote(self, reply: Any, value: Value, number: int, wanted: Any) -> None:
        if self.was_refused(reply):
            if str(reply).startswith("UNCERTAIN"):
                value.may_be_written(number)
            return
        self.must_be(reply, wanted)
        value.was_written(number, self.sent_at)
