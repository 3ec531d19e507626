"""Runs `profile cache` in a small container under a hostile load, and prints its memory and disk use.

  tests/run measure memory-limit                  one server, ten minutes, 512 MB
  tests/run measure memory-limit --nodes 3 --settings --appendonly yes

A writer changes the size of its values every 30 seconds. Slow clients ask for much and read little. A single server has
a Redis replica that never reads. In a cluster, the third node is killed, restarted, stopped and continued, after each
fifth of the time.

Each server runs in a new control group below this process's own. If that is refused, it gets the same limit as a
setting. The exit code is 1 if a server was killed, or has exceeded the container's size.
"""

import argparse
import contextlib
import pathlib
import signal
import statistics
import sys
import time
from typing import Any

from loomtools import memory_load, resp, server
from loomtools.container import container
from loomtools.deployment import Deployment
from loomtools.memory_load import MB

SIZES = (200, 4000, 500, 30000, 100, 1500, 200000, 900)
PHASE_SECONDS = 30
STEP_SECONDS = 0.05


class Figures:
    """Those of one node, over all of its processes."""

    def __init__(self, node: server.Server) -> None:
        self.node = node
        self.peak = 0
        self.shares: list[float] = []  # Of data in the resident memory, since the first eviction.
        self.data: list[int] = []
        self.disk_peak = 0
        self.written: dict[int, int] = {}  # By process id.
        self.info: dict[str, int] = {}

    def sample(self, is_full: bool) -> None:
        if not self.node.is_running():
            raise RuntimeError(f"{self.node.name} has ended: {self.node.tail()}")
        self.peak = max(self.peak, self.node.peak_rss_bytes())
        pid = self.node.process.pid
        self.written[pid] = int(pathlib.Path(f"/proc/{pid}/io").read_text().split("write_bytes:")[1].split()[0])
        with contextlib.suppress(OSError):  # A file may vanish, and a restarted node does not listen at once.
            files = pathlib.Path(self.node.directory).rglob("*")
            self.disk_peak = max(self.disk_peak, sum(file.stat().st_blocks * 512 for file in files))
            self.info = memory_load.memory_info(self.node.port)
            if is_full:
                self.data.append(self.info["used_memory_dataset"])
                self.shares.append(self.info["used_memory_dataset"] / self.info["used_memory_rss"])

    def row(self) -> str:
        shares, data = self.shares or [0.0], self.data or [0]
        return (f"| {self.node.name} | {self.peak // MB} | {statistics.median(data) / MB:.0f} "
                f"| {statistics.median(shares):.0%} | {min(shares):.0%} | {self.info['evicted_clients']} "
                f"| {sum(self.written.values()) // MB} | {self.disk_peak // MB} | {self.node.cpu_seconds():.0f} |")


def disturb(node: server.Server, fifth: int) -> bool:
    """Returns whether the node runs afterwards."""
    if fifth == 2:
        node.start()
    elif fifth in (1, 3, 4):
        node.kill({1: signal.SIGKILL, 3: signal.SIGSTOP, 4: signal.SIGCONT}[fifth])
    return fifth not in (1, 3)


def run(options: argparse.Namespace, nodes: list[server.Server]) -> list[Figures]:
    port = nodes[0].port
    figures = [Figures(node) for node in nodes]
    writer = memory_load.Writer(port)
    clients = [] if options.calm else memory_load.slow_clients(port)
    if len(nodes) == 1 and not options.calm:
        clients.append(memory_load.SlowClient(port, resp.encode(["PSYNC", "?", "-1"]), 0))
    began, fifth, sampled, last_runs = time.monotonic(), 0, 0, True
    while (elapsed := time.monotonic() - began) < options.seconds:
        if len(nodes) > 1 and not options.calm and int(5 * elapsed / options.seconds) > fifth:
            fifth += 1
            last_runs = disturb(nodes[-1], fifth)
        size = SIZES[int(elapsed / PHASE_SECONDS) % len(SIZES)]
        writer.write(max(1, int(STEP_SECONDS * min(options.writes, options.rate_mb * MB / size))), size)
        for client in clients:
            client.step()
        with contextlib.suppress(resp.ReplyError):
            writer.connection.call("SET", "page", memory_load.PAGE, "NX")
            writer.connection.call("PUBLISH", "news", memory_load.PAGE[:16 << 10])
        if elapsed >= sampled + 1:
            sampled = int(elapsed)
            for each in figures if last_runs else figures[:-1]:
                each.sample(is_full=figures[0].info.get("evicted_keys", 0) > 0)
            if options.verbose:
                uses = {name[15:]: size // MB for name, size in figures[0].info.items() if "process_memory_" in name}
                print(sampled, size, [each.info["used_memory_rss"] // MB for each in figures], uses, flush=True)
        time.sleep(max(0.0, began + elapsed + STEP_SECONDS - time.monotonic()))
    for client in clients:
        client.close()
    time.sleep(2)  # The commands of closed clients still run.
    for each in figures:
        each.sample(is_full=False)
    print(f"{writer.written // MB} MB were written. {len(writer.errors)} writes failed:",
          sorted({error.split()[0].decode() for error in writer.errors}))
    return figures


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--program", default=server.loomcache_path())
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--limit-mb", type=int, default=512, help="the size of each container")
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--rate-mb", type=int, default=10, help="most MB written in a second")
    parser.add_argument("--writes", type=int, default=20000, help="most writes in a second")
    parser.add_argument("--calm", action="store_true", help="without slow clients and dead peers")
    parser.add_argument("--verbose", action="store_true", help="print the first node's memory every second")
    parser.add_argument("--settings", nargs=argparse.REMAINDER, default=[], help="more arguments for the servers")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The control groups must be removed.
    deploy: Any = Deployment if options.nodes == 1 else Deployment.partitioned
    fleet = deploy(options.program, options.settings, profile="cache")
    with contextlib.ExitStack() as stack:
        enforced = all([stack.enter_context(container(node, options.limit_mb * MB)) for node in fleet.servers])
        stack.enter_context(fleet)
        stack.callback(fleet.servers[-1].signal, signal.SIGCONT)
        print(f"The limit of {options.limit_mb} MB is", "a control group's." if enforced else "only a setting.")
        figures = run(options, fleet.servers)
        print("| node | peak MB | median data MB | median share of data | least share | clients closed "
              "| disk written MB | peak disk MB | CPU s |\n" + "| --- " * 9 + "|")
        print("\n".join(each.row() for each in figures))
    return 0 if all(each.peak <= options.limit_mb * MB for each in figures) else 1


if __name__ == "__main__":
    sys.exit(main())
