"""Limits a server's memory with a new control group below this process's own."""

import contextlib
import os
import pathlib
from collections.abc import Iterator

from . import server


def own_control_group() -> tuple[pathlib.Path, str]:
    """Its folder, and the name of the file with the limit."""
    lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
    paths = {controller: path for _, controller, path in lines}
    if "memory" in paths:
        return pathlib.Path("/sys/fs/cgroup/memory" + paths["memory"]), "memory.limit_in_bytes"
    return pathlib.Path("/sys/fs/cgroup" + paths[""]), "memory.max"


def limit_file_of(node: server.Server) -> pathlib.Path:
    parent, name = own_control_group()
    return parent / f"loomcache-{os.getpid()}-{node.port}" / name


@contextlib.contextmanager
def container(node: server.Server, limit_bytes: int, percent: int = 90) -> Iterator[bool]:
    """Makes the node start within the limit. Yields whether the kernel enforces it.

    Otherwise the node gets `percent` of the limit as a setting, and the caller should check its peak.
    """
    limit_file = limit_file_of(node)
    group = limit_file.parent
    with contextlib.ExitStack() as cleanup:
        try:
            group.mkdir()
            cleanup.callback(group.rmdir)
            limit_file.write_text(str(limit_bytes))
            node.command[:0] = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', str(group / "cgroup.procs")]
            enforced = True
        except OSError:
            node.command += ["--maxmemory-process", str(limit_bytes * percent // 100)]
            enforced = False
        yield enforced
