"""What the Python applications that work in rounds share.

tests/harness/loomtools/comparison.py describes their interface.
"""

import itertools
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import TypeVar

from loomtools.wait import poll

PORTS, ALL_PORTS, CLUSTER_PORTS = ([int(port) for port in os.environ[name].split()]
                                   for name in ("PORTS", "ALL_PORTS", "CLUSTER_PORTS"))
WAIT_SECONDS = 20

T = TypeVar("T")
Round = Callable[[int], str]
Errors = tuple[type[Exception], ...]


def repeating(errors: Errors, call: Callable[[], T]) -> T:
    """Repeats the call until it raises none of `errors`."""
    while True:
        try:
            return call()
        except errors as error:
            print("error", repr(error), flush=True)
            time.sleep(0.1)


def awaiting(expected: T, read: Callable[[], T]) -> T:
    """Reads until the value is as expected, or for WAIT_SECONDS. Returns the last value."""
    return poll(read, lambda value: value == expected, WAIT_SECONDS, pause_max=0.005)


def caching_round(number: int, write: Callable[[dict[str, str]], object], count_hits: Callable[[list[str]], int],
                  read: Callable[[list[str]], list[str]]) -> str:
    """Changes one of ten groups of keys, so most of the client's copies were made several rounds ago."""
    keys = [f"price:{number % 10}:{index}" for index in range(30)]
    write(dict.fromkeys(keys, str(number)))
    stale = awaiting(0, lambda: sum(value != str(number) for value in read(keys)))
    return f"{stale} stale, {awaiting(len(keys), lambda: count_hits(keys))} cached"


def main(applications: dict[str, Callable[[], Round]], errors: Errors) -> None:
    """Repeats a round that raises one of `errors`."""
    play = applications[sys.argv[1]]()
    for number in itertools.count():
        if number >= int(pathlib.Path("rounds").read_text()):
            return
        print("result", repeating(errors, lambda: play(number)), flush=True)
        time.sleep(0.02)
