"""Calls on keys in 16 databases, mixed with the commands that work between them."""

import collections
import re
import time
from collections.abc import Sequence

from calls import Calls, Step
from contents import differing
from data import BATCH, Data
from findings import Difference
from servers import Pair
from words import ANY_KEY

DATABASES = 16
BATCHES = 40
BETWEEN = ("select {db}", "select {db}", "select {db}", "move {key} {db}", "move {key} {db}",
           "copy {key} {key} db {db}", "swapdb {db} {other}", "dbsize", "keys *", "flushdb")


def between_databases(calls: Calls, databases: Sequence[int] = range(DATABASES)) -> list[str]:
    first, second = calls.random.choices([*databases, DATABASES], k=2)  # The last does not exist.
    return calls.random.choice(BETWEEN).format(db=first, other=second, key=calls.random.choice(ANY_KEY)).split(" ")


def key_counts(info: bytes, pair: Pair) -> bytes:
    counts: collections.Counter[int] = collections.Counter()
    for database, keys in re.findall(rb"db(\d+):keys=(\d+)", info):
        counts[int(database)] += int(keys)
    return b" ".join(b"db%d:keys=%d" % each for each in sorted(counts.items()) if not pair.is_filler(each[0]))


class Databases(Data):
    def databases(self) -> list[int]:
        return [database for database in range(DATABASES) if not self.pair.is_filler(database)]

    def round(self) -> None:
        self.protocol = self.random.choice((2, 3))
        steps = []
        for _ in range(BATCHES):
            words = [between_databases(self.calls, self.databases()) for _ in range(3)]
            steps += [Step(words, transaction=True)] if self.random.random() < 0.2 else map(Step, words)
            steps += self.calls.batch(10)
        if found := self.difference(steps):
            self.findings.add(found, steps, self.difference, f"RESP{self.protocol}")
        self.pair.reset()

    def difference(self, steps: list[Step]) -> Difference | None:
        self.pair.reset()
        self.pair.flush()
        # In one long pipeline, a cluster would fall seconds behind Redis, and so would its deadlines.
        for at in range(0, len(steps), BATCH):
            for _, found in self.differences(steps[at:at + BATCH]):
                if self.changes(found.command) or not found.reason():
                    return found
        for database in self.databases():
            self.compared += 1
            self.pair.exchange([["SELECT", str(database)]])
            if key_and_values := differing(self.pair):
                return Difference("select", "other contents", *key_and_values[1:])
        return self.other_counts()

    def other_counts(self) -> Difference | None:
        for _ in range(200):
            theirs, ours = (key_counts(info, self.pair) for info in self.pair.keyspace_info())
            if theirs == ours:
                return None
            time.sleep(0.05)  # An expired key counts until its server's next expiry cycle.
        return Difference("select", "other INFO keyspace", (b"+", theirs), (b"+", ours))
