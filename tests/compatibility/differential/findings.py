"""Collects each distinct difference once, with the fewest calls that reproduce it."""

import dataclasses
import os
import time

import accepted
from replies import kind_of_difference, name_of, show

SHOWN = 400  # Characters shown of a reply, around the first difference.


@dataclasses.dataclass
class Difference:
    command: str
    kind: str  # Equal for duplicates of one difference.
    theirs: tuple
    ours: tuple
    command_is_guess: bool = False  # The last call's command is assumed until the steps are minimized.

    @staticmethod
    def of(words, theirs, ours):
        return Difference(name_of(words), kind_of_difference(theirs, ours), theirs, ours)

    def reason(self) -> str | None:
        """Why the difference is intended, if it is."""
        return accepted.why(self.command, self.kind, self.theirs)

    def key(self) -> tuple[str, str, bool]:
        """An intended difference must not hide another one of its kind."""
        return self.command, self.kind, self.reason() is not None

    def is_that(self, other):
        return other is not None and other.kind == self.kind and (
            self.command_is_guess or other.command == self.command)


@dataclasses.dataclass
class Finding:
    difference: Difference
    where: str
    steps: list
    count: int = 1

    def text(self):
        what, calls = self.difference, "\n".join(f"    {step.text()[:300]}" for step in self.steps)
        theirs, ours = (show(reply, None) for reply in (what.theirs, what.ours))
        alike = len(os.path.commonprefix((theirs, ours)))
        cut = max(0, alike - 100) if max(len(theirs), len(ours)) > SHOWN else 0
        return f"{what.command}: {what.kind} ({self.where})\n{calls}\n" + "\n".join(
            f"  {who} {'… ' if cut else ''}{text[cut:cut + SHOWN]}"
            for who, text in (("redis:", theirs), ("here: ", ours)))


class Findings:
    def __init__(self):
        self.all = {}

    def add(self, difference, steps, find, where, seconds=4):
        """Records a difference that `find(steps)` reported, and calls `find` again to minimize the steps."""
        if self.is_known(difference):
            return

        def shows(some):
            return bool(some) and difference.is_that(find(some))

        if not difference.command_is_guess and difference.reason():
            steps = []  # The calls of an intended difference are not shown, and minimizing them takes seconds.
        elif shows(steps):
            steps = shrink(steps, shows, seconds)
            again = find(steps)
            difference = again if difference.is_that(again) else difference
            if self.is_known(difference):
                return
        else:
            where += ", and not again when repeated; the last calls were"
            steps = steps[-12:]
        finding = Finding(difference, where, steps)
        self.all[difference.key()] = finding
        reason = difference.reason()
        print(f"{difference.command} differs on purpose: {reason}" if reason else finding.text(), flush=True)

    def is_known(self, difference):
        """Also counts the occurrence if the difference is known."""
        known = self.all.get(difference.key())
        if known and not difference.command_is_guess:
            known.count += 1
        return known is not None and not difference.command_is_guess


def shrink(steps, shows, seconds):
    """Fewer steps for which `shows` still holds."""
    deadline = time.monotonic() + seconds
    size = max(1, len(steps) // 2)
    while True:
        at, shrunk = 0, False
        while at < len(steps) and time.monotonic() < deadline:
            rest = steps[:at] + steps[at + size :]
            if shows(rest):
                steps, shrunk = rest, True
            else:
                at += size
        if time.monotonic() >= deadline or size == 1 and not shrunk:
            return steps
        size = max(1, size // 2)
