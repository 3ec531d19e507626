"""The nodes under test: processes that can be killed or paused, and given a full disk or a shifted clock."""

import mmap
import os
import shutil
import signal
import struct
import subprocess
import time

from .. import replicated, resp, server
from ..ports import free_ports

SMALL_DISK_MB = 512


class Node(server.Server):
    def __init__(self, index, program, host, port, directory, arguments, wrapper, clock):
        super().__init__(f"node {index + 1}", program, port, os.path.join(directory, "data"),
                         arguments, host=host,
                         wrapper=[*wrapper, "setpriv", "--pdeathsig", "KILL"])
        self.index = index
        self.upgraded_command: list[str] | None = None  # Set while the node runs the released program.
        self.small_disk = False
        self.environment = {}
        self.suspended = 0.0  # Seconds, in all.
        self.log_path = os.path.join(directory, "log")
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
        # Keep the log file outside the data directory, so that a full disk does not silence it.
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                env={**os.environ, **self.environment, **(environment or {})})
        return self

    def tail(self):
        with open(self.log_path, "rb") as log:
            return log.read()[-2000:].decode(errors="replace")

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


class Cluster(server.Fleet):
    def __init__(self, nodes, directory, network):
        super().__init__(nodes, directory)
        self.network = network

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


def start(options, directory, network):
    """Starts a cluster and waits until it is ready. Network faults require `network`."""
    tools = os.path.join(server.ROOT, "build", options.preset, "tests", "drivers")
    base = options.port or free_ports(options.nodes)
    hosts = network.addresses if network else ["127.0.0.1"] * options.nodes
    seeds = ",".join(f"{hosts[i]}:{base + i + 10000}" for i in range(options.nodes))
    arguments = ["--cluster-enabled", "yes", "--discovery", "static", "--seeds", seeds,
                 "--bootstrap-expect", str(options.nodes), "--protected-mode", "no",
                 "--wal-segment-size", "1mb", "--checkpoint-wal-size", "8mb",
                 "--partitions", str(options.partitions), *options.extra]
    clock = os.path.join(tools, "libcrash_clock.so") if options.preset not in ("asan", "tsan") else None
    program = options.program or server.loomcache_path(options.preset)
    nodes = []
    for i in range(options.nodes):
        folder = os.path.join(directory, f"node-{i + 1}")
        os.makedirs(folder, exist_ok=True)
        wrapper = network.wrapper(i) if network else []
        nodes.append(Node(i, options.released or program, hosts[i], base + i, folder,
                          arguments, wrapper, clock))
        if options.released:
            nodes[i].upgraded_command = [program if word == options.released else word for word in nodes[i].command]
    if network:
        for node in nodes if options.memory_disks else nodes[-1:]:
            node.shrink_disk()
    cluster = Cluster([node.start() for node in nodes], directory, network)
    try:
        for node in nodes:
            node.wait_ready()
        cluster.wait_healed()
        cluster.wait_settled()
    except BaseException as error:
        cluster.keep = True
        cluster.__exit__(type(error))
        raise
    return cluster
