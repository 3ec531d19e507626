"""The rounds for a cluster that forwards, where one command may need several partitions."""

import collections
import contextlib
import dataclasses
import re
import time
from typing import Any

from calls import Calls, Step
from findings import Difference
from loomtools import forwarding
from messages import MARK, Messages, as_deleted, is_untimely, without_kind
from replies import name_of, same
from servers import Server
from sessions import Sessions
from waiting import Waiting, is_answered
from wire import Connection, Lost, parse_all
from words import ANY_KEY, Key

# Each call is in ARGV behind its length.
SCRIPT = ("local replies, at = {}, 1 while ARGV[at] do local last = at + ARGV[at]"
          " replies[#replies + 1] = redis.pcall(unpack(ARGV, at + 1, last)) at = last + 1 end return replies")
KEY_OF_EACH_PARTITION = [forwarding.key_in(partition) for partition in range(forwarding.PARTITIONS)]
# It waits for the locks of earlier transactions, and for the entries that they have written.
BARRIER = ["EXISTS", *ANY_KEY, "flat", "l1", "l2", "l3", "z1", "z2", "x1", "x2"]
SEVERAL_READY = "several keys became ready at once"
MOVES = ("blmove", "brpoplpush")


@dataclasses.dataclass
class Script(Step):
    """The calls of a transaction in one script, which declares only some of their keys."""

    declared: list[str] = dataclasses.field(default_factory=list)

    def wires(self) -> list[list[str]]:
        calls = [word for words in self.words for word in (str(len(words)), *words)]
        return [["EVAL", SCRIPT, str(len(self.declared)), *self.declared, *calls]]

    def difference(self, theirs: list, ours: list) -> tuple | None:
        (a,), (b,) = theirs, ours
        if not isinstance(a[1], list) or not isinstance(b[1], list) or len(a[1]) != len(b[1]):
            return None if a == b else (["eval"], a, b)
        return next((each for each in zip(self.words, a[1], b[1]) if not same(*each)), None)


class SpanningCalls(Calls):
    """Adds more transactions, and scripts that use undeclared keys after they have written."""

    def steps(self) -> Any:
        how = self.random.random()
        if how > 0.2:
            yield from super().steps()
            return
        step, *aftermath = self.transaction(self.one())
        if how < 0.12 and all(map(self.suits_scripts, step.words)):
            keys: list[str] = [word for words in step.words for word in words if isinstance(word, Key)]
            step = Script(step.words, transaction=True, declared=keys[:self.random.choice((0, 1, 1, 2, len(keys)))])
        yield from (step, *aftermath)


class SessionsWithoutPushes(Sessions):
    """Invalidations may follow later replies, and a flush sends one for each partition. Tracking compares them."""

    def converse(self, port: int, steps: list[Step]) -> dict[int, list]:
        return {at: [one for one in replies if one[0] != b">" or one[1][0][1] != b"invalidate"]
                for at, replies in super().converse(port, steps).items()}


class MessagesByKey(Messages):
    """Partitions send their notifications independently, so only those of one key have an order."""

    def difference(self, steps: list[Step]) -> Difference | None:
        self.pair.flush()
        self.pair.on_all_nodes([BARRIER, ["CONFIG", "SET", "notify-keyspace-events", self.classes]])
        self.compared += len(steps)
        with contextlib.ExitStack() as stack:
            subscribers = [stack.enter_context(contextlib.closing(each)) for each in self.pair.connect(self.protocol)]
            for subscriber in subscribers:
                subscriber.exchange([["PSUBSCRIBE", "*"]])
            self.pair.exchange([*(call for step in steps for call in step.wires()), BARRIER])
            self.pair.exchange([["EVAL", f"redis.call('publish', 'marks', '{MARK}')", "1", key]
                                for key in KEY_OF_EACH_PARTITION])
            theirs, ours = map(heard_by_key, subscribers)
        self.pair.on_all_nodes([["CONFIG", "SET", "notify-keyspace-events", ""]])
        normal = as_deleted if any(step.dying for step in steps) else repr
        for key in sorted(theirs.keys() | ours.keys()):
            if normal(theirs[key]) != normal(ours[key]):
                return Difference(name_of(steps[-1].command()), "other messages", (b"*", theirs[key]),
                                  (b"*", ours[key]), command_is_guess=True)
        return None


def heard_by_key(subscriber: Connection) -> dict[bytes, list]:
    heard = collections.defaultdict(list)
    for _ in KEY_OF_EACH_PARTITION:
        for reply in parse_all(subscriber.read_until(MARK)):
            if not is_untimely(reply):
                (_, channel), (_, message) = without_kind(reply)[1]
                key = channel.partition(b":")[2] if channel.startswith(b"__keyspace") else message
                heard[key].append(without_kind(reply))
    return heard


@dataclasses.dataclass
class Waiter:
    at: int  # Its step.
    port: int
    connection: Connection
    number: str


class WaitingOnAnyNode(Waiting):
    """A client that waits for several partitions is served after the write, so each step waits for that."""

    def difference(self, steps: list[Step]) -> Difference | None:
        self.pair.flush()
        self.compared += len(steps)
        theirs, served = play(self.pair.servers[0], steps, None)
        ours, _ = play(self.pair.servers[1], steps, served)
        for step, a, b in zip(steps, theirs, ours):
            if len(a) != len(b) or not all(same(step.words, *both) for both in zip(a, b)):
                words = step.words[-1] if step.transaction else step.words
                found = Difference.of(words, *((one[0] if len(one) == 1 else (b"*", one)) for one in (a, b)))
                return dataclasses.replace(found, kind=SEVERAL_READY) if has_race(steps, served) else found
        return None


def has_race(steps: list[Step], served: list[set[int]]) -> bool:
    """Whether a step has filled several keys for blocked clients, itself or through a blocked move."""
    for at, step in enumerate(steps[:len(served)]):
        before = served[at - 1] if at > 0 else set()
        woken = [steps[each].words[0] for each in served[at] - before - {at}]
        is_bulk = step.transaction or "swapdb" in step.words
        if woken and is_bulk or len(woken) > 1 and set(woken) & set(MOVES):
            return True
    return False


def settle(nodes: list[Connection], waiters: list[Waiter], expected: set[int] | None) -> set[int]:
    """Waits until each client is answered or blocked. Returns the steps of the answered ones."""
    deadline = time.monotonic() + 10
    while True:
        answered = {waiter.at for waiter in waiters if is_answered(waiter.connection)}
        texts = b"".join(node.exchange([BARRIER, ["INFO", "clients"]]) for node in nodes)
        blocked = sum(map(int, re.findall(rb"\nblocked_clients:(\d+)", texts)))
        if blocked + len(answered) == len(waiters) and answered >= (expected or set()) or time.monotonic() > deadline:
            for node in nodes:
                node.exchange([BARRIER])
            return answered


def play(server: Server, steps: list[Step], expected: list[set[int]] | None) -> tuple[list, list[set[int]]]:
    """Returns each step's final replies, and which blocking steps were answered after each step."""
    said: list = [None] * len(steps)
    served: list[set[int]] = []
    waiters: list[Waiter] = []
    with contextlib.ExitStack() as stack:
        def connect(port: int, protocol: int = 2) -> Connection:
            return stack.enter_context(contextlib.closing(Connection(port, protocol)))
        nodes = {port: connect(port) for port in server.ports}
        try:
            for at, step in enumerate(steps):
                port = server.next_port()
                if step.about:
                    connection = connect(port, step.about[0])
                    waiters.append(Waiter(at, port, connection, connection.ask("CLIENT", "ID")[1].decode()))
                    connection.send_all([step.words])
                else:
                    said[at] = parse_all(nodes[port].exchange(step.wires()))
                served.append(settle(list(nodes.values()), waiters, expected[at] if expected else None))
            for waiter in waiters:
                how = "TIMEOUT" if len(steps[waiter.at].words) % 2 else "ERROR"
                nodes[waiter.port].ask("CLIENT", "UNBLOCK", waiter.number, how)
                said[waiter.at] = parse_all(waiter.connection.exchange([]))
        except Lost as lost:
            said = [one or [(b"!", str(lost).encode())] for one in said]
    return said, served
