"""Compares what subscribers receive while keys change: keyspace notifications, their order, and published messages."""

import itertools

from calls import Step
from findings import Difference
from loomtools.aged.servers import FILLER_PREFIX
from replies import name_of
from wire import Lost, parse_all

ROUNDS = 4
CALLS = 60
CLASSES = ("KEA", "KEAmn", "EA", "K$gl", "Elshzt", "AKx")
MARK = "=mark="
# The servers detect expired keys at different times.
UNTIMELY = (b"expired",)
FILLER = FILLER_PREFIX.encode()  # Aged servers evict these keys at different times.


class Messages:
    """One subscriber per server receives everything. A mark published after each call delimits its messages."""

    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0
        self.random = calls.random

    def round(self):
        if {"psubscribe", "publish"} & self.calls.missing:
            return
        for _ in range(ROUNDS):
            self.protocol, self.classes = self.random.choice((2, 3)), self.random.choice(CLASSES)
            steps = self.calls.batch(CALLS)
            found = self.difference(steps)
            if found:
                self.calls.tire_of(found.command)
                where = f"psubscribe * in RESP{self.protocol}, notify-keyspace-events {self.classes}"
                self.findings.add(found, steps, self.difference, where)
        self.pair.exchange([["CONFIG", "SET", "notify-keyspace-events", ""]])

    def difference(self, steps):
        """Finds the first call after which the subscribers receive different messages."""
        self.pair.exchange([*self.pair.emptying(), ["CONFIG", "SET", "notify-keyspace-events", self.classes]])
        self.compared += len(steps)
        subscribers = self.pair.connect(self.protocol)
        try:
            for subscriber in subscribers:
                subscriber.exchange([["PSUBSCRIBE", "*"]])
            for step in steps:
                # Here events follow the commit, so that a PUBLISH in the same pipeline would overtake them.
                self.pair.exchange(step.wires())
                self.pair.exchange([["PUBLISH", "marks", MARK]])
            theirs, ours = (heard(subscriber, len(steps)) for subscriber in subscribers)
        finally:
            for subscriber in subscribers:
                subscriber.close()
        for step, a, b in zip(steps, theirs, ours):
            if a != b and not (step.dying and as_deleted(a) == as_deleted(b)):
                return Difference(name_of(step.command()), "other messages", (b"*", a), (b"*", b))
            if may_store_expired(step):
                break
        return None


def may_store_expired(step: Step) -> bool:
    """Redis's MSETEX stores a key whose deadline has passed, and a later command may then report its deletion."""
    words = {word.lower() for wire in step.wires() for word in wire}
    return "msetex" in words and not words.isdisjoint({"exat", "pxat"})


def heard(subscriber, marks):
    """The messages before each mark."""
    said = []
    try:
        for _ in range(marks):
            replies = parse_all(subscriber.read_until(MARK))
            said.append(with_sorted_misses([without_kind(one) for one in replies if not is_untimely(one)]))
    except Lost as lost:
        said.append([(b"!", str(lost).encode())])
    return said


def as_deleted(messages):
    """Redis deletes a key instead if its deadline has passed before it is set, as may happen to one of 1 ms."""
    return repr(messages).replace("expire'", "del'")


def with_sorted_misses(messages):
    """SORT looks up the weights of a set's members in the order of a hash table."""
    runs = itertools.groupby(messages, lambda one: "keymiss" in repr(one))
    return [one for misses, run in runs for one in (sorted(run, key=repr) if misses else run)]


def without_kind(reply):
    return (reply[0], reply[1][2:]) if isinstance(reply[1], list) else reply


def is_untimely(reply):
    """Also matches the first part of a mark that was split."""
    return isinstance(reply[1], list) and any(
        isinstance(item[1], bytes) and (item[1].endswith(UNTIMELY) or FILLER in item[1]) for item in reply[1])
