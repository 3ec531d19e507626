"""Checks that WATCH and client-side caching report the same changes on both servers."""

from across_nodes import REPEATS, Listener, eventually
from findings import Difference
from replies import name_of
from wire import parse_all
from words import ANY_KEY

ROUNDS = 12
PREPARATION = 12  # Calls that fill keys before they are watched.


class Watching:
    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0
        self.random = calls.random

    def round(self):
        """Watches few keys at a time, because among many, one would always change."""
        for _ in range(ROUNDS):
            self.keys = self.random.sample(ANY_KEY, 3)
            steps = self.calls.batch(PREPARATION)
            found = self.difference(steps)
            if found:
                self.calls.tire_of(found.command)
                where = f"{' '.join(self.keys)} are watched before the last call"
                self.findings.add(found, steps, self.difference, where)

    def difference(self, steps, repeats=REPEATS):
        """Returns the difference in what watchers see of the last call, if any."""
        *before, last = steps
        self.pair.flush()
        self.pair.exchange([call for step in before for call in step.wires()])
        self.compared += 2
        transactions, caches = self.pair.connect(2), self.pair.connect(3)
        for connection in transactions:
            connection.exchange([["WATCH", *self.keys]])
        if "client|tracking" not in self.calls.missing:
            for connection in caches:
                connection.exchange([["CLIENT", "TRACKING", "ON"], ["EXISTS", *self.keys]])
        self.pair.exchange(last.wires())
        outcomes = [parse_all(connection.exchange([["MULTI"], ["EXEC"]])) for connection in transactions]
        listeners = [Listener(connection) for connection in caches]
        heard = [listeners[0].pushes()]
        heard.append(eventually(heard[0], listeners[1].pushes, lambda: repeats > 0 and listeners[1].has_dropped_all()))
        for connection in (*transactions, *caches):
            connection.close()
        command = name_of(last.command())
        if outcomes[0] != outcomes[1]:
            return Difference(command, "EXEC after WATCH", (b"*", outcomes[0]), (b"*", outcomes[1]))
        if heard[0] != heard[1] and repeats and listeners[1].has_dropped_all():
            return self.difference(steps, repeats - 1)
        if heard[0] != heard[1]:
            return Difference(command, "invalidated keys", (b"+", " ".join(heard[0]).encode()),
                              (b"+", " ".join(heard[1]).encode()))
        return None
