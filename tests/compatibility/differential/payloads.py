"""Values move from one server to the other, both ways, by DUMP and RESTORE."""

from contents import READ, canonical, reading
from findings import Difference

ROUNDS = 6
CALLS = 80


class Payloads:
    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0

    def round(self):
        if {"dump", "restore"} & self.calls.missing:
            return
        for _ in range(ROUNDS):
            steps = self.calls.batch(CALLS)
            found = self.difference(steps)
            if found:
                self.findings.add(found, steps, self.difference, "DUMP, and RESTORE in the other server")

    def difference(self, steps):
        """Finds a value that the other server does not restore unchanged."""
        self.pair.flush()
        self.pair.exchange([call for step in steps for call in step.wires()])
        connections = self.pair.both()
        held = [self.values(connection) for connection in connections]
        for source, values, target in zip(("Redis", "LoomCache"), held, reversed(connections)):
            self.compared += len(values)
            for key, (kind, value, payload) in values.items():
                if (said := target.ask("RESTORE", f"moved:{key}", "0", payload))[0] == b"-":
                    return Difference("dump", f"a {kind.decode()} of {source} is refused", (b"+", b"OK"), said)
                there = target.ask(*reading(kind, f"moved:{key}"))
                if canonical(kind, there) != canonical(kind, value):
                    return Difference("dump", f"a {kind.decode()} of {source} becomes another", value, there)
        return None

    @staticmethod
    def values(connection):
        """Type, contents and payload of each key."""
        values = {}
        for _, name in connection.ask("KEYS", "*")[1]:
            key = name.decode("latin-1")
            kind = connection.ask("TYPE", key)[1]
            if kind in READ:
                payload = connection.ask("DUMP", key)[1].decode("latin-1")
                values[key] = (kind, connection.ask(*reading(kind, key)), payload)
        return values
