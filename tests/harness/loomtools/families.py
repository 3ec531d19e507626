"""The commands of tests/compatibility/families/samples, for tests with real servers."""

import pathlib
import re
from typing import Any

from . import resp
from .server import ROOT

SAMPLES = {path.stem: path.read_text().splitlines()
           for path in sorted(pathlib.Path(ROOT, "tests/compatibility/families/samples").glob("*.txt"))}
assert SAMPLES, "tests that loop over the samples would check nothing"


def lines_of(family: str, key: str, rounds: range) -> list[str]:
    """Returns inline commands. Round 0 creates the value."""
    first, *rest = (re.sub(r"(?<= )k(?= |$)", key, line) for line in SAMPLES[family])
    return [line.replace("%", str(number)) for number in rounds for line in (rest if number else [first])]


def play(port: int, rounds: range) -> None:
    """Runs each sample on a key that is named after its family."""
    lines = [line for family in SAMPLES for line in lines_of(family, family, rounds)]
    with resp.Connection(port, timeout=60) as client:
        client.socket.sendall("".join(f"{line}\r\n" for line in lines).encode())
        for _ in lines:
            client.read()


def digests(port: int, *more_keys: str) -> dict[str, Any]:
    """Needs enable-debug-command."""
    return {key: resp.call_once(port, "DEBUG", "DIGEST-VALUE", key) for key in (*SAMPLES, *more_keys)}
