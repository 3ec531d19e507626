"""The systems of the scenario tiering. Each server runs in a control group of its own, so its page cache counts."""

import argparse
import contextlib
import dataclasses
import functools
import json
import os
import pathlib
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from typing import Any

from .. import container, real_redis, server
from ..deployment import Deployment
from ..server import Server
from . import measure, peers

MB, MIB = 1_000_000, 1 << 20
NO_LIMIT = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
IN_FLIGHT = 32  # Reads of fio, and connections of a client.
SETTLE_SECONDS = 300
KVROCKS = os.path.join(server.ROOT, "build", "peers", "kvrocks", "bin", "kvrocks")


@dataclasses.dataclass(frozen=True)
class System:
    name: str
    create: Callable[..., Deployment]  # Takes the keyword `directory`, and starts nothing.
    limit_bytes: int = NO_LIMIT  # Of each server.
    tiering: str = ""  # The setting of LoomCache. A peer has none.
    is_store: bool = False  # It has its data after a restart.

    @property
    def is_tiered(self) -> bool:
        return self.tiering not in ("", "no")

    @contextlib.contextmanager
    def running(self, options: argparse.Namespace) -> Iterator[Deployment]:
        fleet = self.create(directory=tempfile.mkdtemp(dir=options.dir))
        with contextlib.ExitStack() as stack:
            for node in fleet.servers:
                if not stack.enter_context(container.container(node, self.limit_bytes)):
                    raise RuntimeError("cannot create a control group with a memory limit")
            yield stack.enter_context(fleet)


class MemcachedServer(Server):
    def answers(self, *command: object) -> str | None:
        """Stands in for PING, which memcached lacks."""
        with contextlib.suppress(OSError), socket.create_connection((self.host, self.port), timeout=2) as connection:
            connection.sendall(b"version\r\n")
            return "PONG" if connection.recv(100).startswith(b"VERSION") else None
        return None


class Memcached(Deployment):
    """One worker, as LoomCache has. Its file may take twice the data, and its items 70 % of the container."""

    def __init__(self, program: str, limit_bytes: int, data_bytes: int, directory: str) -> None:
        super().__init__(program, directory=directory)
        page_mib = 64 if data_bytes >= 1000 * MB else 8
        file_mib = max(2 * data_bytes // MIB, 16 * page_mib)
        self.servers[0].command = [
            program, "-l", "127.0.0.1", "-p", str(self.first_port), "-t", "1",
            "-m", str(limit_bytes * 7 // 10 // MIB), *(("-u", "root") if os.geteuid() == 0 else ()),
            "-o", f"ext_page_size={page_mib},ext_path={directory}/extstore:{file_mib}M,ext_threads=4",
            # By default it is slow to start writing, and to find memory for the keys of cold values. It then evicts.
            "-o", "ext_max_sleep=10000,slab_automove_window=3"]

    def new_server(self, *arguments: Any) -> Server:
        return MemcachedServer(*arguments)


@functools.cache
def skip(what: str, reason: str) -> None:
    """Prints each reason once."""
    print(f"skipped {what}: {reason}", file=sys.stderr)


def _has_tiering(program: str) -> bool:
    return subprocess.run([program, "--help", "tiering"], capture_output=True).returncode == 0


def untiered(options: argparse.Namespace, *settings: str, **shape: Any) -> list[System]:
    """This build and --before, with all their data in memory and no limit."""
    builds = {"tiering no": server.loomcache_path()} | ({"before": options.before} if options.before else {})
    return [System(name, functools.partial(Deployment, program, ["--save", "", *settings], **shape),
                   tiering="no", is_store=True) for name, program in builds.items()]


def tiered(options: argparse.Namespace, mode: str, limit_bytes: int, *settings: str, **shape: Any) -> list[System]:
    """This build, and each --variant of it."""
    program = server.loomcache_path()
    if not _has_tiering(program):
        skip(f"tiering {mode}", f"{program} has no such setting")
        return []
    return [System(f"tiering {mode} {variant}".strip(),
                   functools.partial(Deployment, program,
                                     ["--save", "", "--tiering", mode, *settings, *variant.split()], **shape),
                   limit_bytes, mode, is_store="--profile cache" not in variant)
            for variant in ("", *options.variant)]


def _is_wanted(options: argparse.Namespace, peer: str) -> bool:
    return re.search(options.peer or "", peer, re.IGNORECASE) is not None


def peers_in_memory(options: argparse.Namespace, create: Callable[..., Deployment]) -> list[System]:
    """Those of Redis and Valkey that --peer names, by default Valkey."""
    names = {name: program for name, program in peers.installed().items()
             if re.search(options.peer or "valkey", name, re.IGNORECASE)}
    if not names and _is_wanted(options, "Valkey"):
        skip("Valkey", "it is not in REDIS_PEERS; see tests/run install redis-peers")
    return [System(name, functools.partial(create, program=program)) for name, program in names.items()]


def redis_cluster(directory: str, program: str) -> Deployment:
    return real_redis.Cluster(directory, "--repl-diskless-sync-delay", "0", replicas=1, program=program)


def peers_on_disk(options: argparse.Namespace, limit_bytes: int, data_bytes: int) -> list[System]:
    found = []
    if _is_wanted(options, "memcached"):
        if program := shutil.which("memcached"):
            found.append(System("memcached", functools.partial(Memcached, program, limit_bytes, data_bytes),
                                limit_bytes))
        else:
            skip("memcached", "it is not on PATH; Debian has a package")
    if _is_wanted(options, "Kvrocks"):
        if program := shutil.which("kvrocks") or shutil.which(KVROCKS):
            # Its default caches are made for a far larger machine, and it keeps old logs for replicas.
            settings = ["--bind", "127.0.0.1", "--log-dir", "stdout",
                        "--rocksdb.wal_ttl_seconds", "0", "--rocksdb.wal_size_limit_mb", "0",
                        "--rocksdb.block_cache_size", str(limit_bytes // 4 // MIB),
                        "--rocksdb.write_buffer_size", str(min(64, max(1, limit_bytes // 16 // MIB)))]
            found.append(System("Kvrocks", functools.partial(Deployment, program, settings), limit_bytes,
                                is_store=True))
        else:
            skip("Kvrocks", f"it is neither on PATH nor at {KVROCKS}; conda-forge has a package")
    return found


def _numbers(path: pathlib.Path) -> dict[str, int]:
    """Reads a file of the kernel that has a name and a number in each line."""
    return {name.rstrip(":"): int(number) for name, number in map(str.split, path.read_text().splitlines())}


def container_bytes(node: Server) -> int:
    """All that the kernel charges to the node, which includes the page cache."""
    limit_file = container.limit_file_of(node)
    name = "memory.current" if limit_file.name == "memory.max" else "memory.usage_in_bytes"
    return int(limit_file.with_name(name).read_text())


def kills(node: Server) -> int:
    """How often the kernel has killed the node for lack of memory."""
    limit_file = container.limit_file_of(node)
    name = "memory.events" if limit_file.name == "memory.max" else "memory.oom_control"
    return _numbers(limit_file.with_name(name))["oom_kill"]


def disk_traffic(node: Server) -> tuple[int, int]:
    """Bytes that the process has read from disks and written to them. Pages deleted while dirty do not count."""
    counts = _numbers(pathlib.Path(f"/proc/{node.process.pid}/io"))
    return counts["read_bytes"], counts["write_bytes"] - counts["cancelled_write_bytes"]


def device_reads(directory: str) -> int | None:
    """Reads by all processes from the folder's device. The kernel has no such count for one process."""
    device = os.stat(directory).st_dev
    stat = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
    return int(stat.read_text().split()[0]) if stat.exists() else None


def _files(directory: str) -> list[str]:
    return [os.path.join(folder, name) for folder, _, names in os.walk(directory) for name in names]


def disk_bytes(directory: str) -> int:
    """The blocks that the folder's files take, so the holes of a sparse file do not count."""
    total = 0
    for path in _files(directory):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


def drop_page_cache(directory: str) -> None:
    """Only of this folder's files. Their server must have ended."""
    for path in _files(directory):
        with open(path, "rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def settle(fleet: Deployment) -> None:
    """Waits for a second without background work, such as compaction, which would count against the next run."""
    deadline = time.monotonic() + SETTLE_SECONDS
    while time.monotonic() < deadline:
        before = measure.cpu_seconds(fleet)
        time.sleep(1)
        if measure.cpu_seconds(fleet) - before < measure.QUIET_CORES / 3 * len(fleet.servers):
            return
    print(f"the servers are still busy after {SETTLE_SECONDS} s", file=sys.stderr)


def fio_reads_per_second(directory: str, file_bytes: int, seconds: float) -> float | None:
    """Random reads of 4 KiB past the page cache."""
    if not shutil.which("fio"):
        skip("fio", "it is not on PATH; Debian has a package")
        return None
    with tempfile.TemporaryDirectory(dir=directory) as folder:
        output = subprocess.run(
            ["fio", "--name=reads", f"--directory={folder}", f"--size={max(1, file_bytes // MIB)}m", "--rw=randread",
             "--bs=4k", "--direct=1", "--ioengine=libaio", f"--iodepth={IN_FLIGHT}", "--time_based",
             f"--runtime={int(seconds * 1000)}ms", "--output-format=json"],
            check=True, capture_output=True, text=True).stdout
    return float(json.loads(output[output.index("{"):])["jobs"][0]["read"]["iops"])
