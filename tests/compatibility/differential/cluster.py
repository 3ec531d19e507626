"""A local cluster of three nodes that can be killed and restarted."""

import os
import pathlib
import re
import subprocess
import sys
import time

from wire import Connection, Lost

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "harness"))
from loomtools import process  # noqa: E402
from loomtools.ports import free_ports  # noqa: E402

NODES = 3
PARTITIONS = 4
ENCODINGS = [
    [],
    ["--hash-max-listpack-entries", "2", "--zset-max-listpack-entries", "2", "--set-max-intset-entries", "2",
     "--list-max-listpack-size", "2"],
    ["--hash-max-listpack-value", "1", "--zset-max-listpack-value", "1", "--list-max-listpack-size", "-1",
     "--set-max-intset-entries", "0"],
]


class Cluster:
    def __init__(self, binary, folder, first=None):
        """`first`: another program for the first node."""
        self.binaries = [first or binary, *[binary] * (NODES - 1)]
        self.folder, self.base = folder, free_ports(NODES)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self.killed: set[int] = set()
        for i in range(NODES):
            os.mkdir(f"{folder}/{i}")
            self.start(i)

    def start(self, i):
        seeds = ",".join(f"127.0.0.1:{self.base + n + 10000}" for n in range(NODES))
        words = [self.binaries[i], "--port", str(self.base + i), "--dir", f"{self.folder}/{i}",
                 "--cluster-enabled", "yes", "--seeds", seeds, "--bootstrap-expect", str(NODES),
                 "--partitions", str(PARTITIONS), "--checkpoint-wal-size", "8mb",
                 "--wal-segment-size", "4mb", *ENCODINGS[i]]
        with open(f"{self.folder}/{i}/output", "ab") as output:
            self.processes[i] = subprocess.Popen(words, stdout=output, stderr=output)
        self.killed.discard(i)

    def kill(self, i):
        process.kill(self.processes[i], f"node {i}")
        self.killed.add(i)

    def stop(self):
        """Stops all nodes concurrently. Skips the exit check for nodes that the test killed and did not restart."""
        running = {i: self.processes[i] for i in range(NODES) if i not in self.killed}
        for one in running.values():
            process.ask_to_stop(one)
        for i, one in running.items():
            process.check_stopped(one, f"node {i}")

    def output(self, i):
        return pathlib.Path(f"{self.folder}/{i}/output").read_text(errors="replace")

    def client(self, i):
        return Connection(self.base + i)

    def wait_ready(self):
        """Waits until every partition has a leader and every node is reachable."""
        deadline = time.monotonic() + 60
        while time.monotonic() < deadline:
            for i, one in self.processes.items():
                if one.poll() is not None:
                    raise SystemExit(f"node {i} has ended:\n{self.output(i)[-3000:]}")
            try:
                leading = 0
                for i in range(NODES):
                    text = self.client(i).ask("INFO")[1].decode()
                    leading += int(re.search(r"partitions_leading:(\d+)", text).group(1))
                    leading -= 100 * int(re.search(r"loading:(\d+)", text).group(1))
                if leading == PARTITIONS:
                    return
            except (OSError, Lost, AttributeError, IndexError):
                pass
            time.sleep(0.05)
        raise SystemExit("the cluster does not get ready")
