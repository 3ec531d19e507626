"""Sends batches of calls that read and change keys, then compares the contents of both servers."""

import re
import time

from calls import Step
from contents import differing
from findings import Difference
from replies import SCANS, is_error, name_of
from wire import Lost, parse_all
from words import ANY_KEY

BATCHES = 12
BATCH = 60
SILENT = b"!"  # The type marker of a missing reply.


class Data:
    """Each round starts with empty servers, so that its findings can be reproduced."""

    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings = pair, calls, findings
        self.random, self.compared = calls.random, 0

    def round(self):
        self.protocol = self.random.choice((2, 3))
        self.pair.flush()
        history = []
        for number in range(BATCHES):
            steps = self.calls.batch(BATCH)
            if self.play(history, steps):
                return
            history += steps
            if self.random.random() < 0.3 and self.scan(history):
                return
            if number % 3 == 2 and self.compare_contents(history):
                return

    def play(self, history, steps):
        """Runs the steps and returns whether the servers' contents now differ."""
        for at, found in self.differences(steps):
            self.calls.tire_of(found.command)
            if not self.findings.is_known(found):
                self.findings.add(found, history + steps[: at + 1], self.last_difference, f"RESP{self.protocol}")
                return True
            if found.ours[0] == SILENT or self.changes(found.command):
                return True
        return False

    def changes(self, name):
        return name not in self.calls.commands or "readonly" not in self.calls.commands[name].flags

    def differences(self, steps):
        """Finds the steps whose replies differ, with their indexes."""
        wires = [words for step in steps for words in step.wires()]
        self.compared += len(wires)
        try:
            data = self.pair.exchange(wires, self.protocol)
            if data[0] == data[1]:
                return
            theirs, ours = map(iter, self.pair.parsed(data))
        except Lost as lost:
            at = min(len(parse_all(lost.data)), len(wires) - 1)
            owners = [n for n, step in enumerate(steps) for _ in step.wires()]
            yield owners[at], Difference.of(wires[at], *self.who_is_silent(lost))
            return
        for at, step in enumerate(steps):
            size = len(step.wires())
            found = step.difference([next(theirs) for _ in range(size)], [next(ours) for _ in range(size)])
            if found:
                yield at, Difference.of(*found)

    def who_is_silent(self, lost):
        """Describes how each server behaved when a reply was missing, and resets both."""
        time.sleep(0.2)  # A crashing server writes its report first.
        ended = lost.port in self.pair.reset()
        said = (SILENT, b"has ended" if ended else str(lost).encode())
        return [said if server.port == lost.port else (b"+", b"answers") for server in self.pair.servers]

    def last_difference(self, steps):
        """Returns the difference between the replies to the last step, if any."""
        self.pair.flush()
        return next((found for at, found in self.differences(steps) if at == len(steps) - 1), None)

    def compare_contents(self, history):
        if differing(self.pair) is None:
            return False
        found = self.other_contents(history)
        if found:
            self.findings.add(found, history, self.other_contents, f"RESP{self.protocol}")
        return True

    def other_contents(self, steps):
        self.replay(steps)
        found = differing(self.pair)
        if found is None:
            return None
        _, theirs, ours = found
        command = name_of(steps[-1].command())
        return Difference(command, "leaves other contents", theirs, ours, command_is_guess=True)

    def replay(self, steps):
        self.pair.flush()
        self.pair.exchange([words for step in steps for words in step.wires()], self.protocol)

    def scan(self, history):
        """Compares a complete scan. Each server may divide it into different steps."""
        name = self.random.choice([name for name in sorted(SCANS) if name not in self.calls.missing])
        words = self.calls.write(name)
        cursor = words[1:2] if name == "scan" else words[2:3]
        if cursor and re.fullmatch(r"-\d+", cursor[0]):
            return False  # Unlike Redis, we take a cursor that a client has stored as a signed number.
        self.calls.used[name] = self.calls.used.get(name, 0) + 1
        self.compared += 1

        def find(steps):
            if steps is not history:
                self.replay(steps)
            theirs, ours = (scan_all(connection, words) for connection in self.pair.both(self.protocol))
            return None if theirs == ours else Difference.of(words, theirs, ours)

        found = find(history)
        if found:
            self.findings.add(found, history, find, f"RESP{self.protocol}, then {' '.join(words)}")
        return found is not None


class Stepwise(Data):
    """Sends each step alone, and reads behind it. In a batch, a later write would release a read that is stuck."""

    def differences(self, steps):
        for at, step in enumerate(steps):
            for _, found in super().differences([step] if step.dying else [step, Step(["EXISTS", *ANY_KEY])]):
                yield at, found


def scan_all(connection, words):
    """Returns the sorted, distinct results of a complete scan, or the error."""
    at = 1 if words[0].lower() == "scan" else 2
    name, *options = (word.lower() for word in words)
    width = 2 if name in ("hscan", "zscan") and not {"novalues", "noscores"} & set(options) else 1
    found = set()
    while True:
        reply = connection.ask(*words)
        if is_error(reply) or len(words) <= at:
            return reply
        cursor, (_, items) = reply[1]
        if name == "zscan" and width == 2:  # Redis prints scores differently in each encoding.
            items[1::2] = [float(score) for _, score in items[1::2]]
        found |= {repr(items[n : n + width]) for n in range(0, len(items), width)}
        if cursor[1] == b"0":
            return (b"*", [(b"$", text.encode()) for text in sorted(found)])
        words = [*words[:at], cursor[1].decode(), *words[at + 1 :]]
