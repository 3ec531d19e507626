"""The nodes under test: processes that can be killed or paused, and given a full disk or a shifted clock."""

import mmap
import os
import pathlib
import shutil
import signal
import struct
import subprocess
import time
from typing import Any

from .. import replicated, resp, server
from ..campaign.run import Run
from ..deployment import Deployment

SMALL_DISK_MB = 512


class Node(server.Server):
    def __init__(self, index, clock, name, program, port, directory, arguments, host, wrapper):
        super().__init__(name, program, port, os.path.join(directory, "data"), arguments, host,
                         [*wrapper, "setpriv", "--pdeathsig", "KILL"])
        self.index = index
        self.upgraded_command: list[str] | None = None  # Set while the node runs the released program.
        self.small_disk = False
        self.environment = {}
        self.suspended = 0.0  # Seconds, in all.
        self.log_path = pathlib.Path(directory, "log")  # Outside the data, so that a full disk does not silence it.
        if clock:
            self._make_clock(os.path.join(directory, "clock"), clock)

    def _make_clock(self, path, library):
        with open(path, "wb") as file:
            file.write(bytes(mmap.PAGESIZE))
        with open(path, "r+b") as file:
            self.offset = mmap.mmap(file.fileno(), mmap.PAGESIZE)
        self.environment = {"LD_PRELOAD": library, "LOOM_CRASH_CLOCK": path}

    def start(self, environment=None):
        if self.is_running():  # An overlapping fault has started it. A second process would replace its handle.
            return self
        return self.spawn({**self.environment, **(environment or {})})

    def set_clock(self, seconds):
        """Sets how far the node's wall clock is ahead of ours."""
        struct.pack_into("<q", self.offset, 0, int(seconds * 1e9))

    def suspend(self):
        self.signal(signal.SIGSTOP)
        self.suspended_at = time.monotonic()

    def resume(self):
        """As after a suspend of its machine: CLOCK_MONOTONIC has not counted the time."""
        # The process may have run briefly after the signal, and its monotonic clock must not go back.
        self.suspended += time.monotonic() - self.suspended_at - 0.02
        struct.pack_into("<q", self.offset, 8, int(self.suspended * 1e9))
        self.signal(signal.SIGCONT)

    def has_clock(self):
        return bool(self.environment)

    def shrink_disk(self):
        """Puts the data on a small disk of its own, which fill_disk can fill."""
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={SMALL_DISK_MB}m", "tmpfs",
                        self.directory], check=True)
        self.small_disk = True

    def remove_small_disk(self, keep):
        """Discards the disk's contents unless `keep` is set."""
        if not self.small_disk:
            return
        if keep:
            shutil.copytree(self.directory, self.directory + ".kept", dirs_exist_ok=True)
        subprocess.run(["umount", self.directory], check=False)
        if keep:
            os.rmdir(self.directory)
            os.rename(self.directory + ".kept", self.directory)

    def fill_disk(self):
        """Leaves no byte free."""
        with open(os.path.join(self.directory, "filler"), "ab", buffering=0) as filler:
            piece = bytes(1 << 20)
            while piece:
                try:
                    filler.write(piece)
                except OSError:
                    piece = piece[:len(piece) // 2]

    def free_disk(self):
        path = os.path.join(self.directory, "filler")
        if os.path.exists(path):
            os.remove(path)

    def empty_disk(self):
        for name in os.listdir(self.directory):
            path = os.path.join(self.directory, name)
            shutil.rmtree(path) if os.path.isdir(path) else os.remove(path)

    def mend(self):
        """Undoes all faults and makes sure that the node runs."""
        self.signal(signal.SIGCONT)
        if self.has_clock():
            self.set_clock(0)
        if self.small_disk:
            self.free_disk()
        if not self.is_running():
            self.start()


class Cluster(Deployment):
    """Network faults require `network`."""

    def __init__(self, run: Run, directory: str, network: Any) -> None:
        options, shape = run.options, run.shape
        library = f"{server.ROOT}/build/{options.preset}/tests/libcrash_clock.so"
        self.clock = library if options.preset not in ("asan", "tsan") else None
        released = os.environ["RELEASED_SERVER"] if shape.upgrade else None
        settings = ["--protected-mode", "no", "--wal-segment-size", "1mb", "--checkpoint-wal-size", "8mb"]
        if shape.view == "one-redis":
            settings += ["--replication-factor", str(shape.nodes)]
        super().__init__(released or run.binary, [*settings, *run.settings], view=shape.view, nodes=shape.nodes,
                         partitions=shape.partitions, until="settled", directory=directory, network=network)
        self.keep = True  # Keep the files until the run is known to have passed.
        for node in self.servers:
            if released:
                node.upgraded_command = [run.binary if word == released else word for word in node.command]
            if network and (options.memory_disks or node is self.servers[-1]):
                node.shrink_disk()

    def new_server(self, *arguments: Any) -> Node:
        return Node(len(self.servers), self.clock, *arguments)

    def __exit__(self, kind=None, *arguments):
        try:
            self.stop(kind is not None)
        finally:
            if self.network:
                self.network.close()
            for node in self.servers:
                node.remove_small_disk(self.keep)
            super().__exit__(kind, *arguments)

    def slot_ranges(self):
        """Returns the slot map of the first node that answers."""
        for node in self.servers:
            if node.is_running():
                try:
                    if node.one_redis:
                        return self.only_range(node)
                    return resp.slot_ranges(node.port, host=node.host, timeout=2.0)
                except (OSError, ConnectionError, resp.ReplyError):
                    pass
        return []

    def only_range(self, asked: server.Server) -> list[tuple[int, int, list[int]]]:
        leader = int(replicated.fields(asked.call("SENTINEL", "MASTER", replicated.NAME, timeout=2.0))["port"])
        return [(0, 16383, [leader, *(node.port for node in self.servers if node.port != leader)])]

    def mend(self):
        if self.network:
            self.network.heal()
        for node in self.servers:
            node.mend()
