"""Splits and merges partitions for as long as a campaign runs, whatever the faults."""

import contextlib
import random
import re
import threading
import time
from collections.abc import Iterator

from .. import resp
from .cluster import Node

# A merged partition is retired only after it has forgotten its transactions, which takes a minute.
REST_SECONDS = 180


def _status(node: Node) -> dict[str, str]:
    """Empty if the node does not answer."""
    return resp.parse_info(node.answers("CLUSTER", "STATUS" if node.one_redis else "INFO") or b"")


class Reshaper:
    """Keeps asking any node for a number of partitions between 1 and `partitions_max`."""

    def __init__(self, nodes: list[Node], partitions_max: int, seed: int) -> None:
        self._nodes = nodes
        self._partitions_max = partitions_max
        self._choice = random.Random(seed)
        self._asking = threading.Lock()
        self._over = threading.Event()
        self._thread = threading.Thread(target=self._keep_asking, daemon=True)

    def __enter__(self) -> "Reshaper":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self._over.set()
        self._thread.join()

    def _keep_asking(self) -> None:
        while not self._over.wait(self._choice.uniform(0.3, 2)):
            count = 1 if self._choice.random() < 0.2 else self._choice.randint(1, self._partitions_max)
            with self._asking, contextlib.suppress(OSError, resp.ReplyError):
                self._choice.choice(self._nodes).call("CLUSTER", "PARTITIONS", str(count), timeout=2)

    @contextlib.contextmanager
    def at_rest(self) -> Iterator[int | None]:
        """Asks for nothing meanwhile. Yields the number of partitions, or None if the moves do not end."""
        with self._asking:
            yield self._wait_for_rest()

    def _wait_for_rest(self) -> int | None:
        deadline = time.monotonic() + REST_SECONDS
        while time.monotonic() < deadline:
            views = {(each.get("cluster_slot_moves"), each.get("cluster_partitions", ""))
                     for each in map(_status, self._nodes)}
            moves, partitions = views.pop()
            if moves == "0" and not views:
                return int(partitions)
            time.sleep(0.2)
        return None

    def count_moves(self) -> int:
        """Counts the moves that a target has logged as received."""
        epochs: set[bytes] = set()
        for node in self._nodes:
            with open(node.log_path, "rb") as log:
                epochs.update(re.findall(rb"has received slots \S+ epoch=(\d+)", log.read()))
        return len(epochs)
