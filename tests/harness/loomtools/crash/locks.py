"""Watches the locks of transactions across partitions, through INFO."""

import threading
import time

from .. import resp, server

SAMPLE_SECONDS = 0.05


def _figures(node: server.Server) -> dict[str, int]:
    """Empty if the node does not answer."""
    try:
        text = node.call("INFO", "transactions", timeout=0.5).decode()
    except (OSError, resp.ReplyError):
        return {}
    pairs = (line.removeprefix("transactions_").split(":") for line in text.splitlines() if ":" in line)
    return {name: int(value) for name, value in pairs}


def wait_for_all(nodes: list[server.Server], name: str, value: int, seconds: float) -> str | None:
    """Returns None once the figure has this value on every node, or else the reason."""
    deadline = time.monotonic() + seconds
    for node in nodes:
        while (found := _figures(node).get(name)) != value:
            if time.monotonic() > deadline:
                return f"{node.name} has transactions_{name}:{found}"
            time.sleep(SAMPLE_SECONDS)
    return None


class LockWatch:
    """Samples the age of the oldest lock, which bounds the time by which a lock has outlived its coordinator.

    A new leader counts the age from its election.
    """

    def __init__(self, nodes: list[server.Server]) -> None:
        self._oldest_ms = [0] * len(nodes)
        self._over = threading.Event()
        # One for each node, so that a paused node does not hide the others.
        self._threads = [threading.Thread(target=self._sample, args=each, daemon=True) for each in enumerate(nodes)]
        for thread in self._threads:
            thread.start()

    def _sample(self, index: int, node: server.Server) -> None:
        while not self._over.wait(SAMPLE_SECONDS):
            self._oldest_ms[index] = max(self._oldest_ms[index], _figures(node).get("oldest_lock_ms", 0))

    def stop(self) -> float:
        """Returns the highest age in seconds."""
        self._over.set()
        for thread in self._threads:
            thread.join()
        return max(self._oldest_ms, default=0) / 1000
