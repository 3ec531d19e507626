"""Forces values to disk or compresses them: with LOOM_TIERING=force and LOOM_COMPRESSION=force in every LoomCache."""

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


def force_everywhere(features: Sequence[str]) -> None:
    """Forces them in the servers that this process starts from now on."""
    os.environ.update(("LOOM_" + name, "force") for name in features)


def forced_features(program: str) -> list[str]:
    is_peer = os.path.basename(program).startswith(("redis", "valkey"))
    return [name for name in ("COMPRESSION", "TIERING") if os.environ.get("LOOM_" + name) == "force" and not is_peer]


def environment_for(features: Sequence[str]) -> dict[str, str]:
    """A test's own arguments override it."""
    return {"LOOMCACHE_" + name: "yes" for name in (*features, "ENABLE_DEBUG_COMMAND") if features}


def force_when_ready(process: subprocess.Popen[Any], host: str, port: int, command: Sequence[str],
                     features: Sequence[str]) -> None:
    """Does not wait, because a test may expect the start to fail or to take long."""
    login = [("AUTH", command[command.index("--requirepass") + 1])] if "--requirepass" in command else []

    def force() -> None:
        # Polling the process here would reap it behind its owner's back.
        while process.returncode is None:
            with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(port, host, FORCE_SECONDS) as client:
                client.call_all([*login, *(("DEBUG", name, "FORCE") for name in features)])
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
