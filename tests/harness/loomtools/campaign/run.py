"""What a check gets: the shape, the command line, and the rounds to play."""

import argparse
import os
import time
from collections.abc import Iterator

from .. import server, tiering
from .shapes import Shape

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
WORK_LENGTH = 5  # A run of `work` is so many times as long, because each of its rounds takes seconds.


def planned_seconds(shape: Shape, options: argparse.Namespace) -> float:
    return float(options.seconds * (WORK_LENGTH if shape.check == "work" else 1))


class Run:
    def __init__(self, shape: Shape, options: argparse.Namespace) -> None:
        self.shape, self.options, self.seed = shape, options, options.seed
        self.binary = os.path.abspath(options.binary or server.loomcache_path(options.preset))
        self.settings = ["--threads", str(shape.threads), *options.settings.split()]  # For every node of ours.
        self.seconds = planned_seconds(shape, options)
        self.begun = 0  # The rounds so far.
        self._deadline: float | None = None

    def force_features(self, with_tiering: bool = True) -> None:
        """From now on, our servers compress every value and move it to disk, as far as the shape asks for that."""
        features = {"COMPRESSION": self.shape.compression, "TIERING": self.shape.tiering and with_tiering}
        tiering.force_everywhere([name for name, is_on in features.items() if is_on])

    def is_over(self, rounds_min: int) -> bool:
        """The time counts from the first call, so that a slow start shortens no run."""
        if self.options.rounds is not None:
            return bool(self.begun >= self.options.rounds)
        self._deadline = self._deadline or time.monotonic() + self.seconds
        return self.begun >= rounds_min and time.monotonic() >= self._deadline

    def rounds(self, rounds_min: int) -> Iterator[int]:
        """Their numbers. A run that is limited by time has at least `rounds_min`, to meet each kind of round."""
        if self.options.round:
            yield from self.options.round
            return
        while not self.is_over(rounds_min):
            self.begun += 1
            yield self.begun - 1

    def aged_role(self) -> str:
        """A key of aged.servers.ROLES."""
        return ("tiered-" if self.shape.tiering else "") + self.shape.aged
