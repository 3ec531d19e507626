"""Measures how long the way back from a flush takes.

    tests/run tests/system/backup/measure_undo.py SERVER_PROGRAM ADMIN_PROGRAM MEGABYTES

The data are values of 1,000 bytes of hexadecimal digits. Both servers have them in their base, and then take writes of
half that size to random keys. REDIS_PEERS names Valkey.
"""

import contextlib
import functools
import os
import pathlib
import random
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

from loomtools import own_network, resp
from loomtools.bench.table import Table
from loomtools.ports import free_ports
from loomtools.wait import wait_until

VALUE_BYTES = 1000
LOGGED = ("--appendonly", "yes", "--appendfsync", "everysec", "--save", "")
WAIT_SECONDS = 1800


def answers(port: int) -> bool:
    with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(port) as client:
        return client.call("DBSIZE") is not None
    return False


@contextlib.contextmanager
def running(program: str, folder: pathlib.Path, *arguments: str) -> Iterator[tuple[int, int]]:
    """Yields the port and the process id, once the server has loaded its data."""
    folder.mkdir(exist_ok=True)
    port = free_ports(1)
    with subprocess.Popen([program, "--port", str(port), "--bind", "127.0.0.1", "--dir", folder, *arguments],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: answers(port), WAIT_SECONDS, f"{program} has loaded")
            yield port, process.pid
        finally:
            process.kill()


def admin(port: int, *arguments: object) -> list[str]:
    return [sys.argv[2], "--address", f"127.0.0.1:{port}", "--timeout", str(WAIT_SECONDS), *map(str, arguments)]


def output_of(port: int, *arguments: object) -> str:
    return subprocess.run(admin(port, *arguments), capture_output=True, text=True, check=True).stdout


@contextlib.contextmanager
def backing_up(port: int, folder: pathlib.Path) -> Iterator[None]:
    with subprocess.Popen(admin(port, "backup", "--continuous", "--into", folder, "--interval", 1),
                          stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: list(folder.glob("*.rdb")), WAIT_SECONDS, "there is a base")
            yield
        finally:
            process.terminate()


def write(port: int, keys: list[int], seed: int) -> None:
    chance = random.Random(seed)
    with resp.Connection(port, timeout=WAIT_SECONDS) as client:
        for first in range(0, len(keys), 1000):
            client.call_all([("SET", f"key:{key}", chance.randbytes(VALUE_BYTES // 2).hex())
                             for key in keys[first:first + 1000]])


def call(port: int, *words: object) -> object:
    with resp.Connection(port, timeout=WAIT_SECONDS) as client:
        return client.call(*words)


def digest(port: int) -> object:
    return call(port, "DEBUG", "DIGEST")


def seconds_of(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def valkey_replays(folder: pathlib.Path, keys: list[int], changed: list[int]) -> float:
    program = next(path for path in os.environ["REDIS_PEERS"].split(":") if "valkey" in path)
    arguments = (*LOGGED, "--auto-aof-rewrite-percentage", "0")
    with running(program, folder, *arguments) as (port, _):
        write(port, keys, seed=1)
        call(port, "BGREWRITEAOF")
        wait_until(lambda: "aof_rewrite_in_progress:0" in str(call(port, "INFO")), WAIT_SECONDS, "the rewrite ends")
        write(port, changed, seed=2)
    began = time.monotonic()
    with running(program, folder, *arguments):
        return time.monotonic() - began


def measure_undo(folder: pathlib.Path, megabytes: int) -> None:
    keys = list(range(megabytes * 1_000_000 // VALUE_BYTES))
    changed = random.Random(0).choices(keys, k=len(keys) // 2)
    peer = valkey_replays(folder / "valkey", keys, changed)
    ours = functools.partial(running, sys.argv[1])
    debug = ("--enable-debug-command", "local")
    backups = folder / "backups"
    with ours(folder / "source", *LOGGED, *debug) as (port, _):
        write(port, keys, seed=1)
        with backing_up(port, backups):
            write(port, changed, seed=2)
            expected = digest(port)
            call(port, "FLUSHALL")
            moment = re.findall(r"^\S+ \S+", output_of(port, "audit", "--match", "flushall"), re.MULTILINE)[-1]
            name = re.sub("[-:]", "", moment).replace(" ", "T")
            wait_until(lambda: any(each.name.split("-")[-1] > name for each in backups.glob("*.changes")),
                       WAIT_SECONDS, "the flush is stored")
        restore = ("restore", "--latest", backups, "--until", moment)
        into_server = seconds_of(lambda: output_of(port, *restore))
        assert digest(port) == expected
    (folder / "beside").mkdir()
    began = time.monotonic()
    output_of(port, *restore, "--output", folder / "beside/dump.rdb")
    to_file = time.monotonic() - began
    with ours(folder / "beside", "--appendonly", "no", "--save", "", *debug) as (port, _):
        to_start = time.monotonic() - began
        assert digest(port) == expected
    table = Table()
    for title, seconds in (("Valkey replays its append-only file", peer), ("restore --output", to_file),
                           ("that, and a new server loads the file", to_start),
                           ("restore into the running server", into_server)):
        table.line({"way back": title, "s": seconds, "÷ Valkey": seconds / peer})


if __name__ == "__main__":
    own_network.enter()
    with tempfile.TemporaryDirectory() as temporary:
        measure_undo(pathlib.Path(temporary), int(sys.argv[3]))
