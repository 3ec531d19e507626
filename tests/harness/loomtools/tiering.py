"""Forces values to disk. With LOOM_TIERING=force, every LoomCache that a test starts does so in the background."""

import contextlib
import os
import subprocess
import threading
import time
from collections.abc import Sequence
from typing import Any

from . import resp
from .wait import POLL_SECONDS

FORCE = ("DEBUG", "TIERING", "FORCE")
FORCE_SECONDS = 120
# A test's own arguments override these. Other programs ignore them.
ENVIRONMENT = {"LOOMCACHE_TIERING": "yes", "LOOMCACHE_ENABLE_DEBUG_COMMAND": "yes"}


def is_forced(program: str) -> bool:
    return os.environ.get("LOOM_TIERING") == "force" and os.path.basename(program).startswith("loomcache")


def force_when_ready(process: subprocess.Popen[Any], host: str, port: int, command: Sequence[str]) -> None:
    """Does not wait, because a test may expect the start to fail or to take long."""
    login = [("AUTH", command[command.index("--requirepass") + 1])] if "--requirepass" in command else []

    def force() -> None:
        # Polling the process here would reap it behind its owner's back.
        while process.returncode is None:
            with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(port, host, FORCE_SECONDS) as client:
                client.call_all([*login, FORCE])
                return
            time.sleep(POLL_SECONDS)
    threading.Thread(target=force, daemon=True).start()


class Flusher:
    """Moves every value of these nodes to disk, each time it is called."""

    def __init__(self, ports: Sequence[int], command: Sequence[str] = FORCE) -> None:
        self.ports, self.command = ports, command
        self.clients: list[resp.Connection] = []

    def __call__(self) -> None:
        try:
            self.clients = self.clients or [resp.Connection(port, timeout=FORCE_SECONDS) for port in self.ports]
            for client in self.clients:
                client.send(*self.command)
            for client in self.clients:
                client.read()
        except OSError:
            self.close()  # The next call connects again, so a node may restart.
            raise

    def close(self) -> None:
        while self.clients:
            self.clients.pop().close()
