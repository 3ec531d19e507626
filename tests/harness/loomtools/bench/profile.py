"""Samples the servers of a run with perf, and prints where their time goes."""

import contextlib
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections.abc import Iterator

from ..server import Fleet

LINES = 45


@contextlib.contextmanager
def profiled(fleet: Fleet, title: str, lines: int = LINES) -> Iterator[None]:
    """Prints the shares of the threads, the libraries and the functions to stderr after the block."""
    if not shutil.which("perf"):
        raise RuntimeError("--profile needs perf, from the package linux-perf")
    pids = ",".join(str(node.process.pid) for node in fleet.servers)
    with tempfile.TemporaryDirectory() as folder:
        record = ["perf", "record", "--quiet", "--event", "cpu-clock", "--output", f"{folder}/data", "--pid", pids]
        with subprocess.Popen(record) as perf:
            try:
                yield
            finally:
                perf.send_signal(signal.SIGINT)
        print(f"Profile of {title}:", file=sys.stderr)
        for key, count in ("comm", 4), ("dso", 4), ("symbol", lines):
            report = subprocess.run(["perf", "report", "--stdio", "--input", f"{folder}/data", "--sort", key],
                                    check=True, capture_output=True, text=True).stdout
            for share, name in re.findall(r"^ +([\d.]+%) +(.{,90}?)(?: {3}.*|\(.*)?$", report, re.MULTILINE)[:count]:
                print(f"{share:>8}  {name}", file=sys.stderr)
            print(file=sys.stderr)
