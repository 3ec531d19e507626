"""Installs and runs the programs in tests/compatibility/applications."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterable, Iterator
from typing import Any

from .bench import peers
from .server import ROOT

FOLDER = pathlib.Path(ROOT, "tests/compatibility/applications")
INTERPRETERS = {".py": "/usr/bin/python3", ".mjs": "node", ".rb": "ruby", ".php": "php"}
# Debian's redis-py has no client-side caching, so files with this prefix run in an environment from conda-forge.
NEWER_PYTHON_FILES = "redis_py_"
NEWER_PYTHON_PACKAGES = ("python=3.12", "redis-py=7.4")
NEWER_PYTHON = pathlib.Path(ROOT, "build", "applications", "redis-py-7.4", "bin", "python3")
REFERENCE = "Redis 8.8"


def install_for(files: Iterable[str]) -> None:
    files = list(files)
    packages = json.loads((FOLDER / "package.json").read_text())["dependencies"]
    is_complete = all((FOLDER / "node_modules" / name).exists() for name in packages)
    if any(file.endswith(".mjs") for file in files) and not is_complete:
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"],
                       cwd=FOLDER, check=True)
    if any(file.startswith(NEWER_PYTHON_FILES) for file in files) and not NEWER_PYTHON.exists():
        if not shutil.which("micromamba"):
            sys.exit(f"installing {NEWER_PYTHON_PACKAGES[-1]} needs micromamba on PATH")
        prefix = NEWER_PYTHON.parents[1]
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--root-prefix", prefix.with_name("cache"),
                        "--prefix", prefix, "--override-channels", "--channel", "conda-forge", *NEWER_PYTHON_PACKAGES],
                       stdout=sys.stderr, check=True)


def install_reference() -> str:
    """Returns the program of REFERENCE: from REDIS_PEERS, or else from tests/run install redis-peers."""
    if REFERENCE not in peers.installed():
        os.environ["REDIS_PEERS"] = subprocess.check_output([f"{ROOT}/tests/run", "install", "redis-peers"],
                                                            text=True).strip()
    return peers.installed()[REFERENCE]


@contextlib.contextmanager
def running(file: str, *arguments: object, env: dict[str, str] | None = None,
            **options: Any) -> Iterator[subprocess.Popen]:
    """Adds `env` to the environment. Kills the program and its children at the end."""
    interpreter = NEWER_PYTHON if file.startswith(NEWER_PYTHON_FILES) else INTERPRETERS[pathlib.Path(file).suffix]
    command = [str(each) for each in (interpreter, FOLDER / file, *arguments)]
    env = {**os.environ, **(env or {})}
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True, env=env, **options) as process:
        try:
            yield process
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
