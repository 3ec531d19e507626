"""The paced clients of tests/run soak. Their data is bounded, so whatever keeps growing belongs to the server."""

import collections
import random
import threading
import time

from . import resp

POOL = random.Random(1).randbytes(1 << 20)
TIMEOUT_SECONDS = 300
PAUSE_SECONDS = 0.1
TRANSIENT_ERRORS = {"LOADING", "TRYAGAIN", "UNCERTAIN", "CLUSTERDOWN"}
RATE_LIMITER = "redis.call('INCR', KEYS[2]) redis.call('EXPIRE', KEYS[2], 30) return redis.call('INCR', KEYS[1])"


class Client:
    """Works through one node. It checks a key whenever it changes it, because a later write would hide a lost one."""

    def __init__(self, port: int, seed: int) -> None:
        self.port, self.chance = port, random.Random(seed)
        self.step = 0
        self.counted: collections.Counter[str] = collections.Counter()  # The last acknowledged value of each counter.
        self.tried: collections.Counter[str] = collections.Counter()
        self.stored: dict[str, bytes] = {}
        self.uncertain: dict[str, set[int]] = collections.defaultdict(set)  # Hashes of unacknowledged values.
        self.errors: collections.Counter[str] = collections.Counter()
        self.timings: collections.deque[tuple[float, float]] = collections.deque()  # The start and end of each step.

    def connect(self) -> resp.Connection:
        return resp.Connection(self.port, timeout=TIMEOUT_SECONDS)

    def run(self, is_over: threading.Event) -> None:
        mix = 3 * [self.session, self.document] + 2 * [self.script, self.transaction, self.stream, self.queue]
        mix += [self.publish, self.abandon, self.large_value]
        while not is_over.wait(0.5):
            try:
                with self.connect() as link:
                    while not is_over.wait(self.chance.uniform(0, 2 * PAUSE_SECONDS)):
                        self.step += 1
                        began = time.monotonic()
                        self.chance.choice(mix)(link)
                        self.timings.append((began, time.monotonic()))
            except resp.ReplyError as error:
                if (code := str(error).split()[0]) not in TRANSIENT_ERRORS:
                    raise
                self.errors[code] += 1
            except ConnectionError:
                self.errors["connection"] += 1

    def key(self, kind: str, count: int) -> str:
        return f"{kind}:{self.port}:{self.chance.randrange(count)}"

    def new_key(self, kind: str) -> str:
        return f"{kind}:{self.port}:{self.step}"

    def value(self, size_max: int) -> bytes:
        return b"%d/" % self.step + POOL[-self.chance.randint(1, size_max):]

    def next_counter(self) -> str:
        key = self.key("counter", 20)
        self.tried[key] += 1
        return key

    def check_increment(self, key: str, found: int) -> None:
        assert found > self.counted[key], f"{key} lost a write: {found} follows {self.counted[key]}"
        assert found <= self.tried[key], f"{key} is {found} after {self.tried[key]} increments"
        self.counted[key] = found

    def check_value(self, key: str, found: bytes | None) -> None:
        assert found == self.stored.get(key) or hash(found) in self.uncertain[key], \
            f"{key} lost a write: {found!r:.20} instead of {self.stored.get(key)!r:.20}"

    def check_all(self) -> None:
        with self.connect() as link:
            for key in self.stored:
                self.check_value(key, link.call("GET", key))
            for key, least in self.counted.items():
                assert least <= int(link.call("GET", key) or 0) <= self.tried[key], f"{key} lost or repeated a write"

    def overwrite(self, link: resp.Connection, key: str, value: bytes) -> None:
        try:
            self.check_value(key, link.call("SET", key, value, "GET"))
        except (resp.ReplyError, ConnectionError):
            self.uncertain[key].add(hash(value))
            raise
        self.stored[key] = value

    def document(self, link: resp.Connection) -> None:
        self.overwrite(link, self.key("document", 200), self.value(8000))

    def large_value(self, link: resp.Connection) -> None:
        self.overwrite(link, self.key("large", 6), self.value(len(POOL)))

    def session(self, link: resp.Connection) -> None:
        key = self.new_key("session")
        link.call_all([("SET", key, self.value(2000), "EX", 30), ("GETEX", key, "EX", 60)])

    def script(self, link: resp.Connection) -> None:
        key = self.next_counter()
        self.check_increment(key, link.call("EVAL", RATE_LIMITER, 2, key, self.new_key("rate")))

    def transaction(self, link: resp.Connection) -> None:
        key = self.next_counter()
        replies = link.call_all([("MULTI",), ("INCR", key), ("ZADD", "recent", time.time(), self.new_key("visit")),
                                 ("ZREMRANGEBYRANK", "recent", 0, -500), ("EXEC",)])
        self.check_increment(key, resp.checked(replies[-1][0]))

    def stream(self, link: resp.Connection) -> None:
        link.call("XADD", "events", "MAXLEN", "~", 500, "*", "body", self.value(500))
        for _, entries in link.call("XREADGROUP", "GROUP", "readers", self.port, "STREAMS", "events", ">") or []:
            link.call("XACK", "events", "readers", *(entry[0] for entry in entries))

    def queue(self, link: resp.Connection) -> None:
        link.call_all([("LPUSH", "tasks", self.value(500)), ("BRPOP", "urgent", "tasks", 1)])

    def publish(self, link: resp.Connection) -> None:
        with self.connect() as subscriber:
            subscriber.call("SUBSCRIBE", self.new_key("channel"))
            link.call("PUBLISH", self.new_key("channel"), self.value(500))

    def abandon(self, link: resp.Connection) -> None:
        """Closes a connection that watches a key and is blocked."""
        with self.connect() as visitor:
            visitor.call("WATCH", self.new_key("watched"))
            visitor.send("BLPOP", self.new_key("empty"), 0)
            link.call("EXISTS", self.new_key("empty"))
