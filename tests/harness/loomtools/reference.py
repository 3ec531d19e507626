"""The redis-server that replies are compared with."""

import os
import re
import shutil
import subprocess

REDIS = ("Redis", 8, 8)  # LoomCache answers as this version does.
VALKEY = ("Valkey", 9, 1)  # It adds the commands and arguments of this one.
Series = tuple[str, int, int]


def series(program: str) -> Series | None:
    """A server's product, major and minor version, or None if it is missing or prints no such version."""
    if not shutil.which(program):
        return None
    found = re.match(r"(\w+) server v=(\d+)\.(\d+)", subprocess.check_output([program, "--version"], text=True))
    return (found[1], int(found[2]), int(found[3])) if found else None


def find(wanted: Series) -> str | None:
    """The server of that series in REDIS_PEERS (see tests/run install redis-peers), or on the PATH."""
    programs = [*filter(None, os.environ.get("REDIS_PEERS", "").split(":")), "redis-server", "valkey-server"]
    return next((program for program in programs if series(program) == wanted), None)


def choose() -> str:
    """Redis 8.8 if it is there, and otherwise the distribution's."""
    return find(REDIS) or "redis-server"


def is_comparable(program: str = "redis-server") -> bool:
    """Whether it is a Redis whose differences from us are known. Prints the reason if not."""
    found = series(program)
    if found is not None and ("Redis", 7, 0) <= found <= REDIS:
        return True
    print(f"skipped: comparing replies needs Redis 7.0 to {REDIS[1]}.{REDIS[2]}, and {program} is not one of them")
    return False
