"""The servers that LoomCache is compared with: redis-server, and those in REDIS_PEERS (see tests/run install)."""

import os
import re
import subprocess

from ..server import Fleet
from ..wait import wait_until

OLDEST = 7  # REDIS_PEERS also has Redis 6, for tests of compatibility.


def installed() -> dict[str, str]:
    """Programs by names such as "Valkey 9.1". The first one is redis-server."""
    programs: dict[str, str] = {}
    for program in ("redis-server", *filter(None, os.environ.get("REDIS_PEERS", "").split(":"))):
        banner = subprocess.run([program, "--version"], check=True, capture_output=True, text=True).stdout
        version = re.match(r"(\w+) server v=(\d+)\.(\d+)", banner)
        if not version:
            raise RuntimeError(f"{program} is neither Redis nor Valkey: {banner.strip()}")
        if not programs or int(version[2]) >= OLDEST:
            programs.setdefault(f"{version[1]} {version[2]}.{version[3]}", program)
    return programs


def chosen(pattern: str | None) -> dict[str, str]:
    """Those whose names contain the pattern. Without a pattern, the last one."""
    programs = installed()
    if not pattern:
        return dict([programs.popitem()])
    if found := {name: program for name, program in programs.items() if re.search(pattern, name, re.IGNORECASE)}:
        return found
    raise RuntimeError(f"--peer matches none of {', '.join(programs)}; tests/run install redis-peers installs more")


def wait_in_step(fleet: Fleet, replicas: int) -> None:
    """Waits until that many servers follow a master, and have written their first AOF if they keep one."""
    wanted = {"master_link_status": "up", "aof_rewrite_in_progress": "0", "aof_rewrite_scheduled": "0"}
    wait_until(lambda: sum(wanted.items() <= node.info().items() for node in fleet.servers) == replicas, 120,
               "replicas are in step")
