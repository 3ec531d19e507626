"""The calls of Spring Session, StackExchange.Redis and rueidis, as their sources make them: replayed_rounds.py NAME

These libraries are not in Debian, npm or conda-forge. Each class also makes the decisions that its library makes.
"""

import collections
import contextlib
import itertools
import select
import time
from typing import Any

import rounds
from loomtools import resp
from rounds import ALL_PORTS, PORTS


class Connection(resp.Connection):
    """Reads RESP3 too. It keeps pushes, and in RESP2 the messages of subscriptions, in `pushes`."""

    def __init__(self, port: int) -> None:
        super().__init__(port, timeout=60)
        self.file = self.socket.makefile("rb", buffering=1)  # So that select sees all that is unread.
        self.pushes: list[list[Any]] = []

    def read_or_error(self) -> Any:
        def convert(kind: bytes, content: Any) -> Any:
            return None if kind == b"_" else content if kind in b"%>" else resp.value_of(kind, content)
        return resp.read_reply(self.file, convert)

    def reply(self) -> Any:
        while self.file.peek(1)[:1] == b">":
            self.pushes.append(self.read())
        reply = self.read_or_error()
        if isinstance(reply, resp.ReplyError) and str(reply).startswith("LOADING"):
            raise ConnectionError(str(reply))
        return reply

    def pipeline(self, *commands: tuple[object, ...]) -> list[Any]:
        """Errors are returned as replies."""
        self.send_all(commands)
        return [self.reply() for _ in commands]

    def call(self, *arguments: object) -> Any:
        return resp.checked(self.pipeline(arguments)[0])

    def take_pushes(self) -> list[list[Any]]:
        while select.select([self.socket], [], [], 0)[0]:
            self.pushes.append(self.read())
        pushes, self.pushes = self.pushes, []
        return pushes


class Replay:
    """After a lost connection, the next round opens all connections again."""

    def __init__(self) -> None:
        self.connections = contextlib.ExitStack()
        self.is_connected = False

    def open(self, port: int) -> Connection:
        return self.connections.enter_context(Connection(port))

    def connect(self) -> None:
        raise NotImplementedError

    def play(self, number: int) -> str:
        raise NotImplementedError

    def __call__(self, number: int) -> str:
        if not self.is_connected:
            self.connections.close()
            self.connect()
        self.is_connected = False
        result = self.play(number)
        self.is_connected = True
        return result


class SpringSession(Replay):
    """RedisIndexedSessionRepository. One instance saves sessions, and one on another node handles their events."""

    SESSIONS = "spring:session:sessions:"
    CREATED = "spring:session:event:0:created:"
    KEPT_SECONDS = 300

    def __init__(self) -> None:
        super().__init__()
        self.attempts = itertools.count()
        with Connection(PORTS[0]) as connection:  # Only at the start, so a node that restarts is not told again.
            flags = connection.call("CONFIG", "GET", "notify-keyspace-events")[1].decode()
            connection.call("CONFIG", "SET", "notify-keyspace-events", flags + "Egx")

    def connect(self) -> None:
        self.saver, self.listener, self.handler = self.open(PORTS[0]), self.open(PORTS[1]), self.open(PORTS[1])
        self.listener.pipeline(("SUBSCRIBE", "__keyevent@0__:del"), ("SUBSCRIBE", "__keyevent@0__:expired"),
                               ("PSUBSCRIBE", self.CREATED + "*"))

    def save(self, session: str, seconds: int, **attributes: str) -> None:
        call, now_ms = self.saver.call, int(time.time() * 1000)
        call("HMSET", self.SESSIONS + session, "lastAccessedTime", now_ms, "maxInactiveInterval", seconds,
             *itertools.chain(*attributes.items()))
        if attributes:
            call("SADD", attributes["index"], session)
        minute = f"spring:session:expirations:{((now_ms + seconds * 1000) // 60_000 + 1) * 60_000}"
        call("SADD", minute, f"expires:{session}")
        call("EXPIRE", minute, seconds + self.KEPT_SECONDS)
        if seconds == 0:
            call("DEL", f"{self.SESSIONS}expires:{session}")
        else:
            call("APPEND", f"{self.SESSIONS}expires:{session}", "")
            call("EXPIRE", f"{self.SESSIONS}expires:{session}", seconds)
        call("EXPIRE", self.SESSIONS + session, seconds + self.KEPT_SECONDS)

    def log_in(self, session: str, index: str, seconds: int) -> None:
        """Creates a session, and then changes its ID, as Spring Security does."""
        call, anonymous = self.saver.call, f"{session}-anonymous"
        self.save(anonymous, 1800)
        call("PUBLISH", self.CREATED + anonymous, "attributes")
        for prefix in (self.SESSIONS, f"{self.SESSIONS}expires:"):
            call("RENAME", prefix + anonymous, prefix + session)
        self.save(session, seconds, index=index)

    def log_out(self, session: str, index: str) -> None:
        self.saver.call("SREM", index, session)
        self.saver.call("DEL", f"{self.SESSIONS}expires:{session}")
        self.save(session, 0)

    def handle_events(self, prefix: str, events: collections.Counter[str]) -> int:
        for *_, channel, body in self.listener.take_pushes():
            if channel.decode().startswith(self.CREATED + prefix):
                events["created"] += 1
            elif body.decode().startswith(f"{self.SESSIONS}expires:{prefix}"):
                session = body.decode().rpartition(":")[2]
                fields = self.handler.call("HGETALL", self.SESSIONS + session)
                self.handler.call("SREM", fields[fields.index(b"index") + 1], session)
                events[channel.decode().rpartition(":")[2]] += 1
        return events.total()

    def play(self, number: int) -> str:
        prefix = f"{next(self.attempts)}-"
        index = f"spring:session:index:principal:{prefix}user"
        sessions = [f"{prefix}{each}" for each in range(24)]
        for session in sessions[:16]:
            self.log_in(session, index, 1)
        for session in sessions[16:]:
            self.log_in(session, index, 1800)
            self.log_out(session, index)
        events: collections.Counter[str] = collections.Counter()
        rounds.awaiting(2 * len(sessions), lambda: self.handle_events(prefix, events))
        return (f"{events['created']} created, {events['expired']} expired, {events['del']} deleted,"
                f" {self.saver.call('SCARD', index)} left")


class StackExchange(Replay):
    """Connects to every node, and writes only to one that has called itself a master.

    It reads the roles again when a connection closes or a message arrives on CHANNEL. It also does so once a minute,
    which this replay leaves out, so that a missing signal is a failure.
    """

    CHANNEL = "__Booksleeve_MasterChanged"
    HANDSHAKE = (("CLIENT", "SETNAME", "host(SE.Redis-v2.8)"), ("CLIENT", "SETINFO", "lib-name", "SE.Redis"),
                 ("CLIENT", "ID"), ("CONFIG", "GET", "timeout"), ("CONFIG", "GET", "replica-read-only"),
                 ("CONFIG", "GET", "databases"), ("SENTINEL", "MASTERS"), ("INFO", "replication"), ("INFO", "server"),
                 ("CLUSTER", "NODES"), ("GET", "__Booksleeve_TieBreak"), ("ECHO", "tracer"))

    def connect(self) -> None:
        self.links: list[Connection] = []
        self.masters: list[Connection] = []
        for port in ALL_PORTS:
            with contextlib.suppress(ConnectionRefusedError):
                commands, messages = self.open(port), self.open(port)
                messages.pipeline(self.HANDSHAKE[1], ("SUBSCRIBE", self.CHANNEL))
                *_, sentinel, replication, about, nodes, _, _ = commands.pipeline(*self.HANDSHAKE)
                assert isinstance(sentinel, resp.ReplyError), "it takes the node for a Sentinel"
                assert isinstance(nodes, resp.ReplyError) and b"redis_mode:standalone" in about, "it sees a cluster"
                self.links += [commands, messages]
                self.masters += [commands] * (b"role:master" in replication)

    def master(self) -> Connection:
        def has_master() -> bool:
            if any([link.take_pushes() for link in self.links]):
                self.masters = [link for link in self.links[::2] if b"role:master" in link.call("INFO", "replication")]
            if len(self.links) < 2 * len(ALL_PORTS):  # It keeps trying to reach the missing nodes.
                self.connect_if_all_listen()
            return bool(self.masters)
        assert rounds.awaiting(True, has_master), "it knows no master"
        return self.masters[0]

    def connect_if_all_listen(self) -> None:
        with contextlib.suppress(ConnectionRefusedError):
            for port in ALL_PORTS:
                Connection(port).close()
            self.connections.close()
            self.connect()

    def play(self, number: int) -> str:
        master, keys = self.master(), [f"account:{index}" for index in range(10)]
        master.call("MSET", *itertools.chain(*((key, number) for key in keys)))
        replies = None
        while replies is None:  # A transaction with a condition.
            assert master.pipeline(("WATCH", keys[0]), ("GET", keys[0])) == ["OK", b"%d" % number]
            replies = master.pipeline(("MULTI",), *(("INCR", key) for key in keys[1:]), ("EXEC",))[-1]
        total = sum(map(int, master.call("MGET", *keys))) - number * len(keys)
        return f"{len(replies)} replies, {total} added, {master.call('UNLINK', *keys)} deleted"


class Rueidis(Replay):
    """DoCache with GET and with MGET. The client chooses its mode by whether CLUSTER SLOTS fails."""

    def connect(self) -> None:
        self.cache: dict[str, str] = {}
        self.reader, self.writer = self.open(PORTS[0]), self.open(PORTS[1])
        _, tracking, _ = self.reader.pipeline(("HELLO", 3), ("CLIENT", "TRACKING", "ON", "OPTIN"),
                                              ("CLIENT", "SETINFO", "LIB-NAME", "rueidis"))
        [slots] = self.reader.pipeline(("CLUSTER", "SLOTS"))
        assert tracking == "OK", tracking
        assert isinstance(slots, resp.ReplyError) and "CLUSTER" in str(slots).upper(), "it sees a cluster"

    def invalidate(self, pushes: list[list[Any]]) -> None:
        for _, keys in pushes:
            for key in list(self.cache) if keys is None else map(bytes.decode, keys):
                self.cache.pop(key, None)

    def fetch(self, keys: list[str]) -> list[str]:
        """An invalidation that arrives before the reply does not affect the pending entry."""
        command = ("MGET", *keys) if len(keys) > 1 else ("GET", *keys)
        *_, (*_, found) = self.reader.pipeline(("CLIENT", "CACHING", "YES"), ("MULTI",),
                                               *(("PTTL", key) for key in keys), command, ("EXEC",))
        self.invalidate(self.reader.pushes)
        self.reader.pushes.clear()
        values = [value.decode() for value in (found if len(keys) > 1 else [found])]
        self.cache.update(zip(keys, values))
        return values

    def read(self, keys: list[str]) -> list[str]:
        self.invalidate(self.reader.take_pushes())
        values = {key: self.cache[key] for key in keys if key in self.cache}
        missing = [key for key in keys if key not in values]
        for group in filter(None, (missing[:1], missing[1:2], missing[2:])):
            values.update(zip(group, self.fetch(group)))
        return list(values.values())

    def count_hits(self, keys: list[str]) -> int:
        self.read(keys)
        return len(self.cache.keys() & keys)

    def play(self, number: int) -> str:
        return rounds.caching_round(number, lambda pairs: self.writer.call("MSET", *itertools.chain(*pairs.items())),
                                    self.count_hits, self.read)


if __name__ == "__main__":
    rounds.main({"spring-session": SpringSession, "stackexchange": StackExchange, "rueidis": Rueidis},
                (ConnectionError,))
