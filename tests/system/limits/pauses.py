"""Measures the most CPU time that an event loop spends between its answers to two PINGs."""

import contextlib
import multiprocessing
import os
import time
from typing import Any

from fixture import loop_cpu_ns
from loomtools import resp


class PauseProbe:
    """Runs in a process of its own, so that the test's threads do not delay it.

    The result is an upper bound. It includes the millisecond between two PINGs. Without the right to real-time
    priority, it also includes what the loop does while the probe waits for a processor.
    """

    def __init__(self, port: int) -> None:
        context = multiprocessing.get_context("fork")
        self.port = port
        self.pid: Any = context.RawValue("q", 0)
        self.longest_ns: Any = context.RawValue("q", 0)
        self.process = context.Process(target=self._run, daemon=True)

    def __enter__(self) -> "PauseProbe":
        self.process.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.join()

    def watch(self, pid: int) -> None:
        self.longest_ns.value, self.pid.value = 0, pid

    def finish(self) -> float:
        """Returns the longest time since `watch`, in milliseconds."""
        if not self.pid.value:
            return 0.0
        time.sleep(0.01)  # The step's last piece of work may have delayed a PING that is not counted yet.
        self.pid.value = 0
        return float(self.longest_ns.value / 1e6)

    def _run(self) -> None:
        with contextlib.suppress(PermissionError):
            os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
        while multiprocessing.parent_process().is_alive():
            time.sleep(0.002)
            if pid := self.pid.value:
                with contextlib.suppress(OSError):  # The node does not listen yet, or has been killed.
                    self._ping(pid)

    def _ping(self, pid: int) -> None:
        with resp.Connection(self.port, timeout=600) as client:
            last = loop_cpu_ns(pid)
            while self.pid.value == pid:
                client.send("PING")
                client.read_or_error()
                now = loop_cpu_ns(pid)
                self.longest_ns.value, last = max(self.longest_ns.value, now - last), now
                time.sleep(0.001)
