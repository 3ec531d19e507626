"""Rounds in which several clients, each on another node, must see one server: tracking, Pub/Sub, settings and more.

A round is a list of steps, each a client's call or an observation. It is played with Redis first. Nodes tell each
other asynchronously, so ours may take a moment until an observation equals Redis's.
"""

import collections
import contextlib
import dataclasses
import re
from collections.abc import Callable, Iterator
from typing import Any

from calls import Calls, Step
from findings import Difference, Findings
from loomtools.wait import poll
from messages import FILLER
from replies import name_of, same
from servers import Pair, Server
from wire import FLUSHERS, Connection, parse_all

CLIENTS = 6
KEYS = "a1|a2|a3|b1|b2|c1"
CHANNELS = "news|nature|chat"
WAIT_S = 20
# On a busy machine a node may stall for a second, and caching clients are then rightly told to drop all copies.
REPEATS = 5
# BCAST is answered after a round trip to each thread of each node, behind the messages that are under way.
ROUND_TRIP = [["CLIENT", "TRACKING", "ON", "BCAST", "PREFIX", "unused"], ["CLIENT", "TRACKING", "OFF"]]


def eventually(wanted: Any, observe: Callable[[], Any], is_futile: Callable[[], bool]) -> Any:
    """Repeats the observation until it is as wanted, or waiting is futile or over. Returns the last one."""
    return poll(observe, lambda seen: seen == wanted or is_futile(), WAIT_S, pause_max=0.005)


class Listener:
    """A RESP3 client that keeps pushed messages apart from messages import FILLER
from replies."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.heard: list[tuple] = []

    def call(self, *calls: list[str]) -> list[tuple]:
        replies = parse_all(self.connection.exchange(calls))
        self.heard += [reply for reply in replies if reply[0] == b">"]
        return [reply for reply in replies if reply[0] != b">"]

    def has_dropped_all(self) -> bool:
        return any(push[1][1][0] == b"_" for push in self.heard if push[1][0][1] == b"invalidate")

    def pushes(self) -> list[str]:
        """All messages so far, sorted."""
        self.call()
        return sorted(map(repr, self.heard))


@dataclasses.dataclass
class ClientStep(Step):
    client: int = 0

    def text(self) -> str:
        return f"client {self.client}: {super().text()}"


class AcrossNodes:
    """Subclasses name the calls, and say what to observe after each."""

    patterns: tuple[str, ...] = ()
    cleanup: list[list[str]] = []
    plays, length = 3, 25

    def __init__(self, pair: Pair, calls: Calls, findings: Findings) -> None:
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        raise NotImplementedError

    def wires(self, step: ClientStep) -> list[list[str]]:
        return step.wires()

    def draw(self) -> ClientStep:
        return ClientStep(self.calls.from_pattern(self.calls.random.choice(self.patterns)),
                          client=self.calls.random.randrange(CLIENTS))

    def settle(self, step: ClientStep) -> None:
        """Waits for effects of the step that no observation shows, and that could overlap the next step."""
        self.pair.on_all_nodes(ROUND_TRIP)

    def round(self) -> None:
        if self.calls.only:
            return
        for _ in range(self.plays):
            steps = [self.draw() for _ in range(self.length)]
            if found := self.difference(steps):
                self.findings.add(found, steps, self.difference, "clients on different nodes", seconds=20)
                break
        self.pair.on_all_nodes(self.cleanup)

    @contextlib.contextmanager
    def connect(self, server: Server) -> Iterator[list[Listener]]:
        with contextlib.ExitStack() as stack:
            ports = [server.ports[number % len(server.ports)] for number in range(CLIENTS)]
            yield [Listener(stack.enter_context(contextlib.closing(Connection(port, 3)))) for port in ports]

    def difference(self, steps: list[ClientStep], repeats: int = REPEATS) -> Difference | None:
        self.pair.flush()
        self.pair.on_all_nodes(self.cleanup)
        redis, loomcache = self.pair.servers
        with self.connect(redis) as theirs, self.connect(loomcache) as ours:
            def starts_again() -> bool:
                return repeats > 0 and any(map(Listener.has_dropped_all, ours))
            # The first observation waits until the clients of earlier plays are gone.
            for step in [ClientStep(["PING"]), *steps]:
                self.compared += 2
                a, b = (clients[step.client].call(*self.wires(step))[-1:] for clients in (theirs, ours))
                if len(a) != len(b) or not all(same(step.command(), *both) for both in zip(a, b)):
                    return Difference.of(step.command(), (b"*", a), (b"*", b))
                wanted = self.observe(redis, theirs, step)
                seen = eventually(wanted, lambda: self.observe(loomcache, ours, step), starts_again)
                if seen != wanted and starts_again():
                    break
                if seen != wanted:
                    return Difference(name_of(step.command()), f"other {type(self).__name__}",
                                      (b"+", repr(wanted).encode()), (b"+", repr(seen).encode()))
                self.settle(step)
            else:
                return None
        return self.difference(steps, repeats - 1)


class Tracking(AcrossNodes):
    patterns = ("client tracking on ?noloop", "client tracking on ?noloop", "client tracking on optin|optout",
                "client tracking on bcast ?noloop", "client tracking on bcast prefix a|b",
                f"get {KEYS}", f"get {KEYS}", f"mget {KEYS} {KEYS} {KEYS}", f"exists {KEYS} {KEYS}",
                f"eval_ro return(redis.call('get',KEYS[1])) 1 {KEYS}", f"set {KEYS} <i>", f"incr {KEYS}",
                f"mset {KEYS} 1 {KEYS} 2", f"del {KEYS} {KEYS}", f"rename {KEYS} {KEYS}",
                f"eval redis.call('set',KEYS[1],1);redis.call('set',ARGV[1],1) 1 {KEYS} {KEYS}")
    length = 50

    def wires(self, step: ClientStep) -> list[list[str]]:
        """Each MGET opts in, and each EXISTS opts out, where the client's mode allows it."""
        # Redis would tell a key once for each prefix, and ignores NOLOOP for the changes of a script.
        if "bcast" in step.words and "prefix" not in step.words or step.words[0] == "eval":
            return [["CLIENT", "TRACKING", "OFF"], step.words]
        choice = {"mget": "yes", "exists": "no"}.get(step.words[0])
        return [["CLIENT", "CACHING", choice], step.words] if choice else [step.words]

    def settle(self, step: ClientStep) -> None:
        """A client that switches tracking on would hear of a write that its partitions are still finishing."""
        if step.words[0] != "client":  # The next step tests that the reply to BCAST is enough.
            self.pair.exchange([["EXISTS", *KEYS.split("|")]])
            super().settle(step)

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        """The keys that each client was told to forget, and how often. Partitions do not join their keys."""
        for client in clients:
            client.call()
        return [sorted(key for push in client.heard for _, key in push[1][1][1] if not key.startswith(FILLER))
                for client in clients]


class PubSub(AcrossNodes):
    patterns = (f"subscribe {CHANNELS} ?{CHANNELS}", f"unsubscribe {CHANNELS}", "psubscribe n*|c*",
                "punsubscribe n*|c*", f"ssubscribe {CHANNELS}", f"sunsubscribe {CHANNELS}",
                f"publish {CHANNELS} <r>", f"spublish {CHANNELS} <r>",
                f"eval return(redis.call('publish',ARGV[1],1)) 0 {CHANNELS}")

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        names = CHANNELS.split("|")
        counts = [client.call(["PUBSUB", "NUMSUB", *names], ["PUBSUB", "SHARDNUMSUB", *names], ["PUBSUB", "NUMPAT"])
                  for client in clients[:3]]
        lists = [sorted(reply[1]) for client in clients[3:]
                 for reply in client.call(["PUBSUB", "CHANNELS"], ["PUBSUB", "SHARDCHANNELS", "n*"])]
        return counts, lists, [client.pushes() for client in clients]


class Settings(AcrossNodes):
    DEFAULTS = {"maxmemory-policy": "noeviction", "notify-keyspace-events": "", "hash-max-listpack-entries": "512",
                "slowlog-max-len": "128", "timeout": "0"}
    patterns: tuple[str, ...] = (
        "config set maxmemory-policy allkeys-lru|volatile-ttl|noeviction",
        "config set notify-keyspace-events KEA|Ex|Kg", "config set hash-max-listpack-entries 0|1|512",
        "config set slowlog-max-len 5|128|x timeout 0|1000", f"hset {KEYS} a 1 b 2", f"del {KEYS}",
        f"object encoding {KEYS}")
    plays = 1

    def __init__(self, pair: Pair, calls: Calls, findings: Findings) -> None:
        super().__init__(pair, calls, findings)
        self.patterns = tuple(filter(pair.allows, self.patterns))
        self.cleanup = [pair.restoring(self.DEFAULTS)]

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        names = list(filter(self.pair.allows, self.DEFAULTS))
        return [client.call(*(["CONFIG", "GET", name] for name in names)) for client in clients[:3]]


class Transactions(AcrossNodes):
    """They mix commands on keys with changes of the scripts and functions that those run. WATCH aborts some."""

    DIGEST = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"  # Of `return 1`.
    LIBRARY = "#!lua\\x20name=lib\nredis.register_function('f',function()return({})end)"
    LOAD = f"function load replace {LIBRARY.format(1)}|{LIBRARY.format(2)}|{LIBRARY.format(3)}"
    QUEUED = ("script load return\\x201", "script flush", f"evalsha {DIGEST} 1 {KEYS}", LOAD, LOAD, "function flush",
              f"fcall f 1 {KEYS}", f"fcall f 1 {KEYS}", f"incr {KEYS}", f"get {KEYS}", "client setname joe|ann")
    patterns = (f"watch {KEYS} {KEYS}", f"incr {KEYS}")
    cleanup = [["FUNCTION", "FLUSH"], ["SCRIPT", "FLUSH"]]
    plays, length = 1, 80

    def draw(self) -> ClientStep:
        chance = self.calls.random
        if chance.random() < 0.4:
            return super().draw()
        while True:
            queued = [self.calls.from_pattern(each) for each in chance.choices(self.QUEUED, k=chance.randrange(1, 9))]
            # docs/reference/limits.md: such a change cannot run between two commands that depend on it.
            names = " ".join(words[0] for words in queued)
            if not re.search("fcall.*function.*fcall|evalsha.*script.*evalsha", names):
                return ClientStep(queued, transaction=True, client=chance.randrange(CLIENTS))

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        return [client.call(["SCRIPT", "EXISTS", self.DIGEST], ["FUNCTION", "LIST", "WITHCODE"], ["CLIENT", "GETNAME"])
                for client in clients]


class Statistics(AcrossNodes):
    patterns: tuple[str, ...] = (
        f"get {KEYS}", f"mget {KEYS} {KEYS} {KEYS}", f"set {KEYS} <v> ?ex ?1000", f"incr {KEYS}",
        f"mset {KEYS} 1 {KEYS} 2", f"del {KEYS} {KEYS}", f"exists {KEYS} {KEYS}", f"lpush {KEYS} a",
        f"rename {KEYS} {KEYS}", f"eval return(redis.call('get',ARGV[1])) 1 {KEYS} {KEYS}",
        "client setname worker1|worker2|worker3")
    cleanup = [["CONFIG", "RESETSTAT"]]
    COUNTED = {pattern.split(" ")[0].encode() for pattern in patterns} - {b"client"}

    def __init__(self, pair: Pair, calls: Calls, findings: Findings) -> None:
        super().__init__(pair, calls, findings)
        ports = pair.servers[1].ports
        if len(ports) > 1 and ports[0] in FLUSHERS:  # A read across partitions that waits for the disk runs twice.
            self.patterns = tuple(each for each in self.patterns if not each.startswith(("mget", "exists")))

    def observe(self, server: Server, clients: list[Listener], step: ClientStep) -> Any:
        """Sums the counters over the nodes, and reads keys and clients from each node."""
        sums: collections.Counter[bytes] = collections.Counter()
        for client in clients[:len(server.ports)]:
            text = client.call(["INFO", "stats", "commandstats"])[0][1]
            lookups = re.findall(rb"(keyspace_hits|keyspace_misses):(\d+)", text)
            sums.update({name: int(count) for name, count in lookups})
            for name, calls, failed in re.findall(rb"cmdstat_(\w+):calls=(\d+).*failed_calls=(\d+)", text):
                if name in self.COUNTED:
                    sums.update({name: int(calls), name + b" failed": int(failed)})
        views = []
        for client in clients[:3] if self.pair.servers[1].is_one_redis else []:
            (_, keys), (_, listed) = client.call(["INFO", "keyspace"], ["CLIENT", "LIST"])
            counts = re.findall(rb"db(\d+):(keys=\d+,expires=\d+)", keys)
            views.append(([each for each in counts if not self.pair.is_filler(int(each[0]))],
                          sorted(re.findall(rb" name=(worker\d)", listed))))
        return sorted((+sums).items()), views
