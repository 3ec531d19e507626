"""Tests tools/copy-from-redis with a Redis that blocks PSYNC and CONFIG, as managed services do.

    tests/run tests/compatibility/differential/copying_blocked.py --binary build/release/loomcache

Exits with 1 if something was not copied that should have been.
"""

import argparse
import contextlib
import re
import shutil
import signal
import subprocess
import sys

from copying_fixture import tool_beside
from servers import running
from wire import Connection

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
RENAMED = ("--rename-command", "CONFIG", "", "--rename-command", "PSYNC", "")
DENIED = ("--user", "default", "on", "nopass", "~*", "&*", "+@all", "-config", "-psync")
FALLBACK = re.compile(r".* refuses PSYNC .* SCAN and DUMP. This misses FLUSHALL.*\n")
UNFOLLOWED = "does not tell of changes"


class Case:
    """A source server with these options, and a target server."""

    def __init__(self, binary: str, stack: contextlib.ExitStack, *options: str) -> None:
        self.tool = tool_beside(binary)
        self.ports = [stack.enter_context(each).port for each in (running("redis-server", *options), running(binary))]
        self.old, self.new = (Connection(port) for port in self.ports)
        self.old.ask("SET", "before", "1")

    def copy(self, *options: str) -> subprocess.Popen[str]:
        urls = [f"redis://127.0.0.1:{port}" for port in self.ports]
        return subprocess.Popen([self.tool, *urls, *options], stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                text=True)

    def keys(self) -> set[bytes]:
        return {key for _, key in self.new.ask("KEYS", "*")[1]}


def follows(case: Case) -> list[str]:
    """Events are on already: changes are copied."""
    copying = case.copy("--follow")
    for line in copying.stdout:
        if line.startswith("in step"):
            break
    case.old.ask("RPUSH", "meanwhile", "1")
    copying.send_signal(signal.SIGINT)
    errors = copying.communicate(timeout=60)[1]
    if copying.returncode != 0 or not FALLBACK.fullmatch(errors) or case.keys() != {b"before", b"meanwhile"}:
        return [f"exit code {copying.returncode}, {errors!r}, keys {case.keys()}"]
    left = case.old.ask("DBSIZE")
    return [] if left == (b":", b"2") else [f"the old server holds {left} keys"]


def copies_once(case: Case) -> list[str]:
    """If events are off or incomplete, the tool says so and copies the data once, even with --follow."""
    copying = case.copy("--follow")
    errors = copying.communicate(timeout=60)[1]
    if copying.returncode != 0 or UNFOLLOWED not in errors or case.keys() != {b"before"}:
        return [f"exit code {copying.returncode}, {errors!r}, keys {case.keys()}"]
    return []


CASES = (
    (follows, (*RENAMED, "--notify-keyspace-events", "AE")),
    (follows, (*DENIED, "--notify-keyspace-events", "Eg$lshzt")),
    (copies_once, RENAMED),
    (copies_once, (*DENIED, "--notify-keyspace-events", "E$")),
)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--binary", required=True)
    options = parser.parse_args()
    if shutil.which("redis-server") is None:
        return SKIPPED
    failed = False
    for check, words in CASES:
        with contextlib.ExitStack() as stack:
            for fault in check(Case(options.binary, stack, *words)):
                print(f"{check.__name__}, {' '.join(words)}: {fault}")
                failed = True
    return failed


if __name__ == "__main__":
    sys.exit(main())
