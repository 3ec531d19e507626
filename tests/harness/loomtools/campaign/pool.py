"""Runs seeds of the campaign side by side, each in a process of its own."""

import concurrent.futures
import contextlib
import os
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from .run import SKIPPED
from .shapes import Shape

STOP_SECONDS = 60
SHOWN_LINES = 60


class Pool:
    def __init__(self, command: Sequence[str], logs: Path, seconds_max: Callable[[Shape], float],
                 stops_at_finding: bool) -> None:
        self._command, self._logs, self._seconds_max = command, logs, seconds_max
        self._stops_at_finding = stops_at_finding
        self._stopping = threading.Event()

    def run(self, shapes: Mapping[int, Shape], jobs: int) -> int:
        """`shapes` has the shape of each seed. Returns the exit code."""
        self._logs.mkdir(parents=True, exist_ok=True)
        with concurrent.futures.ThreadPoolExecutor(jobs) as threads:
            try:
                codes = dict(zip(shapes, threads.map(self._play, shapes, shapes.values())))
            finally:
                self._stopping.set()
        failed = [seed for seed, code in codes.items() if code not in (0, SKIPPED, None)]
        skipped = [seed for seed, code in codes.items() if code == SKIPPED]
        print(f"{list(codes.values()).count(0)} runs passed; skipped: {skipped or 'none'}; failed: {failed or 'none'}")
        return 1 if failed else SKIPPED if skipped else 0

    def _play(self, seed: int, shape: Shape) -> int | None:
        """Returns the exit code, or None if the campaign has stopped first. Keeps the log unless the run passes."""
        if self._stopping.is_set():
            return None
        log, began = self._logs / f"{seed}.log", time.monotonic()
        with log.open("w") as output, subprocess.Popen(
                [*self._command, "--seed", str(seed), "--runs", "1"], stdin=subprocess.DEVNULL, stdout=output,
                stderr=subprocess.STDOUT, start_new_session=True) as process:
            code = self._wait(process, began + self._seconds_max(shape))
        if code is None and self._stopping.is_set():
            return None
        verdict = {0: "passed", SKIPPED: "skipped", None: "FAILED, since it does not end"}.get(code, "FAILED")
        lines = [f"seed {seed} {verdict} after {time.monotonic() - began:.0f} s: {shape}"]
        if code == 0:
            log.unlink()
        else:
            lines += [*log.read_text(errors="replace").splitlines()[-SHOWN_LINES:], f"the whole output is in {log}"]
        print("\n    ".join(lines), flush=True)
        if code not in (0, SKIPPED) and self._stops_at_finding:
            self._stopping.set()
        return 1 if code is None else code

    def _wait(self, process: "subprocess.Popen[bytes]", deadline: float) -> int | None:
        """Returns None if the run had to be ended. Either way, none of its servers is left."""
        while process.poll() is None and time.monotonic() < deadline and not self._stopping.wait(0.2):
            pass
        code = process.poll()
        process.terminate()
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(STOP_SECONDS)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        return code
