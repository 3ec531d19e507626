"""Runs a section within its deadline, keeps what it printed, and reads the tables in that."""

import contextlib
import dataclasses
import json
import os
import re
import shlex
import signal
import subprocess
import tempfile
from collections.abc import Sequence
from pathlib import Path

CLEANUP_SECONDS = 60

Line = dict[str, str]  # The cells of a printed table's row, by the names of their columns.


class Failed(Exception):
    """Says why a command has given no result."""


@dataclasses.dataclass(frozen=True)
class Result:
    """One run of a section."""

    command: str
    version: str
    date: str
    machine: str
    output: str

    def lines(self, first_column: str) -> list[Line]:
        """The rows of all printed tables that begin with this column. There is at least one."""
        rows = rows_of(self.output)
        found: list[Line] = []
        columns = [""]
        for row, following in zip(rows, rows[1:] + [[]]):
            if set(following) == {"---"}:
                columns = row
            elif set(row) != {"---"} and columns[0] == first_column:
                found.append(dict(zip(columns, row, strict=True)))
        if not found:
            raise LookupError(f"no table begins with the column {first_column!r}")
        return found


def rows_of(text: str) -> list[list[str]]:
    """The cells of each line that belongs to a Markdown table."""
    return [[cell.strip() for cell in line.strip()[1:-1].split("|")]
            for line in text.splitlines() if line.startswith("|")]


def save(runs: Sequence[Result], path: Path) -> None:
    path.write_text(json.dumps([dataclasses.asdict(each) for each in runs], indent=2) + "\n")


def load(folder: Path) -> dict[str, list[Result]]:
    """The runs of each section, by its name."""
    return {path.stem: [Result(**each) for each in json.loads(path.read_text())] for path in folder.glob("*.json")}


def number(cell: str) -> float:
    """The first number in a cell such as "1,200" or "1.31 (missed)"."""
    found = re.search(r"\d[\d,]*(\.\d+)?(e[-+]\d+)?", cell)
    if not found:
        raise ValueError(f"{cell!r} has no number")
    return float(found[0].replace(",", ""))


def machine() -> str:
    model = re.search(r"^model name\s*: (.+)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    name = re.sub(r"\((R|TM)\)| Processor| CPU", "", model[1]) if model else os.uname().machine
    return f"{len(os.sched_getaffinity(0))} cores of {name}"


def run(command: str, deadline_seconds: float, out: Path, err: Path) -> str:
    """Returns the standard output. No process of the command's group outlives the call, nor does a temporary file."""
    with out.open("w") as stdout, err.open("w") as stderr, tempfile.TemporaryDirectory(prefix="measure-") as folder:
        try:
            process = subprocess.Popen(shlex.split(command), stdin=subprocess.DEVNULL, stdout=stdout, stderr=stderr,
                                       env=os.environ | {"TMPDIR": folder}, start_new_session=True)
        except OSError as error:
            raise Failed(str(error)) from error
        try:
            code = process.wait(deadline_seconds)
        except subprocess.TimeoutExpired:
            raise Failed(f"it has not ended within {deadline_seconds:g} s; see {out} and {err}") from None
        finally:
            _end_group(process)
    if code != 0:
        raise Failed(f"its exit code is {code}; see {out} and {err}")
    return out.read_text()


def _end_group(process: subprocess.Popen[bytes]) -> None:
    """SIGINT comes first, so that a script removes its control groups and stops the programs in other sessions."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGINT)
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(CLEANUP_SECONDS)
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()
