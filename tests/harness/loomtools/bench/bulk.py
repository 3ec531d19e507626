"""Work on a whole data set of 500 MB times --scale: a restore, a backup, a copy and a restart.

Each is timed beside the peer's way of doing the same. A program given by --before must be in its build folder.
"""

import argparse
import contextlib
import os
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator

from .. import real_redis
from ..deployment import Deployment
from ..server import Server
from ..wait import POLL_SECONDS, wait_until
from . import measure, peers
from .overhead import Contestants
from .rdb import LIMIT_SECONDS, SourceFile
from .table import Table, show_goal, show_ratio

FILE_BYTES = 500_000_000


def _timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def _run(*command: str) -> None:
    done = subprocess.run(command, capture_output=True, text=True, timeout=LIMIT_SECONDS, check=False)
    if done.returncode != 0:
        raise RuntimeError(f"{command[0]}: {done.stdout}{done.stderr}")


class Work:
    """Each row takes a server program, and returns seconds."""

    def __init__(self, options: argparse.Namespace, peer: str) -> None:
        self.folder, self.peer = options.dir, peer
        self.file = SourceFile(options, FILE_BYTES)

    @contextlib.contextmanager
    def _empty(self, program: str, view: str = "single") -> Iterator[Deployment]:
        with Deployment(program, view=view, directory=tempfile.mkdtemp(dir=self.folder)) as fleet:
            yield fleet
            for node in fleet.servers:  # A stop would save the data first.
                node.kill()

    @staticmethod
    def _tool(program: str, name: str) -> str:
        return os.path.join(os.path.dirname(program), "tools", name)

    def _restore_into(self, node: Server, program: str) -> None:
        _run(self._tool(program, "loomcache-admin"), "restore", self.file.path, "--address", f"127.0.0.1:{node.port}")

    def _load_into_peer(self) -> float:
        with self.file.fleet(self.peer) as fleet:
            return self.file.load(fleet.servers[0])

    def restore(self, program: str, view: str = "single") -> float:
        if program == self.peer:
            return self._load_into_peer()
        with self._empty(program, view) as fleet:
            node = fleet.master()
            return _timed(lambda: self._restore_into(node, program))

    def backup(self, program: str) -> float:
        with self.file.fleet(program) as fleet:
            node, path = fleet.servers[0], os.path.join(fleet.directory, "backup.rdb")
            self.file.load(node)
            if program != self.peer:
                return _timed(lambda: _run(self._tool(program, "loomcache-admin"), "backup", path, "--address",
                                           f"127.0.0.1:{node.port}"))
            node.call("CONFIG", "SET", "repl-diskless-sync-delay", "0")
            return _timed(lambda: _run("redis-cli", "-p", str(node.port), "--rdb", path))

    def copy(self, program: str) -> float:
        with self.file.fleet(self.peer) as old, self._empty(program) as new:
            source, target = old.servers[0], new.servers[0]
            self.file.load(source)
            source.call("CONFIG", "SET", "repl-diskless-sync-delay", "0")
            if program != self.peer:
                return _timed(lambda: _run(self._tool(program, "loomcache-copy-from-redis"),
                                           f"redis://127.0.0.1:{source.port}", f"redis://127.0.0.1:{target.port}"))
            target.call("CONFIG", "SET", *(word.removeprefix("--") for word in real_redis.IN_MEMORY))
            target.call("REPLICAOF", "127.0.0.1", source.port)
            return _timed(lambda: wait_until(lambda: target.info("replication")["master_link_status"] == "up",
                                             LIMIT_SECONDS, "the replica is in step", POLL_SECONDS))

    def restart(self, program: str) -> float:
        if program == self.peer:
            return self._load_into_peer()
        with self._empty(program) as fleet:
            node = fleet.servers[0]
            self._restore_into(node, program)
            node.stop()
            return self.file.load(node)


def bulk(options: argparse.Namespace, table: Table) -> None:
    peer_name, peer = peers.chosen(options.peer).popitem()
    work = Work(options, peer)
    rows: dict[str, tuple[Callable[[str], float], float]] = {
        "restore into one server": (work.restore, 2),
        "restore into three nodes": (lambda program: work.restore(program, "one-redis"), 4),
        "backup": (work.backup, 1),
        "copy from the peer": (work.copy, 1),
        "restart": (work.restart, 0.5),
    }
    programs = Contestants(options).builds | {peer_name: peer}
    for row, (run, ratio_max) in rows.items():
        if not options.wants(row):
            continue
        found = measure.interleaved(options.rounds, programs,
                                    lambda _, program, run=run: measure.Sample(seconds=run(program)))
        for name, sample in found.items():
            goal = ("<=", ratio_max) if name == "LoomCache" else None
            table.line({"work": row, "data": work.file.label, "system": name, "s": sample["seconds"],
                        f"against {peer_name}": show_ratio(sample["seconds"] / found[peer_name]["seconds"], goal),
                        "goal": show_goal(goal)})
