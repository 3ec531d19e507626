"""The servers that LoomCache is compared with: redis-server, and those in REDIS_PEERS (tests/drivers/redis-peers)."""

import os
import re
import subprocess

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
