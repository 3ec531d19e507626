"""The traffic on the master in tests/run campaign check=replication."""

import contextlib
import fnmatch
from collections.abc import Iterator
from typing import Any

from calls import DYING, PAUSE, Calls, Step
from databases import between_databases
from replies import in_any_order
from wire import Connection

# Effects that the other rounds avoid or undo, because they differ between independent servers.
UNPREDICTABLE = [*DYING, "set <k> <v> px <soon>", "spop <k> ?2", "xadd <x> * a <v>", "xadd <x> maxlen ~ 2 * a <v>",
                 "incrbyfloat <k> <f>", "restore <k> 0|100000 <dump> replace"]
KEYLESS = ["function load ?replace <library>", "function load replace <library>", "function delete lib1|lib2",
           "publish news <v>", "script flush"]
RARE = ["flushall ?async", "flushdb ?async", "function flush"]  # They erase the evidence of a difference.
BLOCKING = ["blpop <k> <k> 0.02", "blmove <k> <k> left right 0.02", "bzpopmin <k> 0.02", "blmpop 0.02 1 <k> left",
            "xreadgroup group <group> <c> block 20 streams <x> >"]
BATCH = 100


class ReplicatedCalls(Calls):
    @staticmethod
    def aftermath(words: list[str]) -> Iterator[Step]:
        """A replica must reproduce random outcomes too, so they are kept."""
        return iter(())


def damages_hll(words: list[str]) -> bool:
    return words[0].lower() in ("setrange", "setbit", "bitfield") and any(word.startswith("hll") for word in words[1:2])


class CallsForRedis(ReplicatedCalls):
    """Omits the calls after which a Redis 7.0 master differs even from a Redis replica."""

    def one(self) -> list[str]:
        words = super().one()
        # SORT ... STORE is replicated verbatim, but ties depend on the hash seed. If all operations of a BITFIELD
        # fail, it still grows the string and is not replicated. Nor is a PFADD that finds damage after an element.
        while in_any_order(words) or {"bitfield", "fail"} <= {word.lower() for word in words} or damages_hll(words):
            words = super().one()
        return words


class Traffic:
    def __init__(self, port: int, commands: dict[str, Any], patterns: str | None, master_is_ours: bool) -> None:
        self.port = port
        self.commands = dict(sorted(commands.items()))  # Redis's order changes with each start, defeating the seed.
        self.generator = ReplicatedCalls if master_is_ours else CallsForRedis
        self.only = patterns and (lambda name: any(fnmatch.fnmatch(name, one) for one in patterns.split(",")))
        self.history: list[Step] = []  # Since the last comparison.
        self.sent = 0

    def seed(self, seed: str) -> None:
        self.calls = self.generator(seed, self.commands, only=self.only)
        self.random = self.calls.random

    @contextlib.contextmanager
    def in_flight(self) -> Iterator[None]:
        """Sends a batch, and a blocking call from a second client. Reads the replies when the context ends."""
        select = Step(["SELECT", self.random.choice("0001")])
        batch = [step for _ in range(BATCH) for step in self.steps() if step.words != PAUSE]
        with contextlib.ExitStack() as stack:
            for steps in ([select, self.one_of(BLOCKING)], [select, *batch]):
                client = stack.enter_context(contextlib.closing(Connection(self.port, timeout=60)))
                wires = [words for step in steps for words in step.wires()]
                self.history += steps
                self.sent += len(wires)
                client.send_all([*wires, ["PING", "=end="]])
                stack.callback(client.read_until, "=end=")
            yield

    def run(self) -> None:
        with self.in_flight():
            pass

    def one_of(self, patterns: list[str]) -> Step:
        return Step(self.calls.from_pattern(self.random.choice(patterns)))

    def between_databases(self) -> list[str]:
        words = between_databases(self.calls)
        return self.between_databases() if words == ["flushdb"] else words

    def steps(self) -> list[Step]:
        chance = self.random.random()
        if chance < 0.0005:
            return [self.one_of(RARE)]
        if chance < 0.01:
            return [self.one_of(KEYLESS)]
        if chance < 0.02:
            return [Step(self.between_databases())]
        if chance < 0.025:
            return [Step([self.calls.one(), self.between_databases(), self.calls.one()], transaction=True)]
        if chance < 0.06:
            return [self.one_of(UNPREDICTABLE)]
        if chance < 0.12:  # No other call overwrites this key, so a lost or repeated part of the stream stays visible.
            return [Step(["INCR", "campaign:count"])]
        return list(self.calls.steps())

    def about(self, word: str) -> list[str]:
        """Returns the recent steps that contain the word or affect whole databases."""
        wanted = {word.lower(), "select", "swapdb", "flushdb", "flushall"}
        return [step.text()[:300] for step in self.history
                if any(each.lower() in wanted for words in step.wires() for each in words)][-40:]
