"""Checks that no node of a cluster ever takes more than maxmemory plus 128 MB, and prints the figures.

Each case starts three nodes and writes new keys with values that do not compress, so eviction keeps the data at
maxmemory. A peer that is killed or stopped misses the writes. It then returns, and must catch up within the same bound.
"""

import argparse
import binascii
import itertools
import os
import signal
import sys

from loomtools import forwarding, resp, server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

MB = 1 << 20
OVERHEAD_MB = 128
PIPELINE_BYTES = 2 * MB
PEERS = ("healthy", "killed", "stopped")
DEFAULT_SAVE_POINTS = "3600 1 300 100 60 10000"


class Writer:
    """Sends pipelines of SET to the leaders. Failed writes are not counted, and refresh the routes."""

    def __init__(self, nodes: list[server.Server], value_bytes: int) -> None:
        self.connections = {node.port: resp.Connection(node.port, timeout=300) for node in nodes}
        self.first_port = nodes[0].port
        self.value_bytes = value_bytes
        self.noise = os.urandom(PIPELINE_BYTES + value_bytes)
        self.numbers = itertools.count()
        self.ports = [self.first_port] * forwarding.SLOTS
        self.errors = 0
        self.route()

    def route(self) -> None:
        for first, last, ports in resp.slot_ranges(self.first_port, timeout=300):
            port = ports[0] if ports[0] in self.connections else self.first_port
            self.ports[first:last + 1] = [port] * (last + 1 - first)

    def write_pipelines(self) -> int:
        """Returns the number of acknowledged writes."""
        form = b"*3\r\n$3\r\nSET\r\n$16\r\n%%s\r\n$%d\r\n%%s\r\n" % self.value_bytes
        pipelines: dict[int, list[bytes]] = {port: [] for port in self.connections}
        for at in range(0, PIPELINE_BYTES, self.value_bytes):
            key = b"key:%012d" % next(self.numbers)
            port = self.ports[binascii.crc_hqx(key, 0) % forwarding.SLOTS]
            pipelines[port].append(form % (key, self.noise[at:at + self.value_bytes]))
        for port, commands in pipelines.items():
            self.connections[port].socket.sendall(b"".join(commands))
        replies = [self.connections[port].file.readline() for port, commands in pipelines.items() for _ in commands]
        if b"" in replies:
            raise ConnectionError("a node closed the connection")
        acknowledged = replies.count(b"+OK\r\n")
        self.errors += len(replies) - acknowledged
        return acknowledged

    def write(self, total_bytes: int) -> None:
        missing = total_bytes // self.value_bytes
        for number in itertools.count():
            missing -= self.write_pipelines()
            if missing <= 0:
                return
            if self.errors > 10 * total_bytes // self.value_bytes:
                raise RuntimeError("most writes fail")
            if number % 16 == 0:
                self.route()


def data_mb(node: server.Server) -> int:
    with resp.Connection(node.port, timeout=300) as connection:
        text = connection.call("INFO", "memory").decode()
    return int(text.partition("used_memory_dataset:")[2].split()[0]) // MB


def run_case(options: argparse.Namespace, partitions: int, appendonly: str, peer: str) -> int:
    """Prints a row of the table, and returns the highest peak in MB."""
    settings = ["--partitions", str(partitions), "--appendonly", appendonly, "--save", DEFAULT_SAVE_POINTS,
                "--maxmemory", f"{options.maxmemory_mb}mb", "--maxmemory-policy", "allkeys-lru", *options.settings]
    with Deployment.partitioned(options.program, settings) as cluster:
        nodes, third = cluster.servers, cluster.servers[2]
        writing = nodes if peer == "healthy" else nodes[:2]
        if peer != "healthy":
            third.kill(signal.SIGKILL if peer == "killed" else signal.SIGSTOP)
            wait_until(lambda: all(ports[0] != third.port for _, _, ports in resp.slot_ranges(nodes[0].port)),
                       300, "the other nodes lead")
        writer = Writer(writing, options.value_bytes)
        try:
            writer.write(options.write_mb * MB)
            data = data_mb(nodes[0])
            resident = [node.rss_bytes() // MB for node in writing]
            peaks = [node.peak_rss_bytes() // MB for node in writing]
        finally:
            third.signal(signal.SIGCONT)
        if peer == "killed":
            third.start().wait_ready(300)
        wait_until(lambda: all(node.passes_readiness() and abs(data_mb(node) - data_mb(nodes[0])) <= 1
                               for node in nodes),
                   600, "all nodes have the data")
        final_peaks = [node.peak_rss_bytes() // MB for node in nodes]
        for node in nodes:
            node.kill()  # SIGTERM would first save every partition.
    columns = [" / ".join(map(str, figures)) for figures in (resident, peaks, final_peaks)]
    print(f"| {partitions} | {appendonly} | {peer} | {data} | {' | '.join(columns)} | {writer.errors} |", flush=True)
    return max(final_peaks)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--maxmemory-mb", type=int, default=128)
    parser.add_argument("--write-mb", type=int, default=1024)
    parser.add_argument("--value-bytes", type=int, default=1000)
    parser.add_argument("--partitions", type=int, nargs="+", default=[16, 256])
    parser.add_argument("--appendonly", nargs="+", choices=("yes", "no"), default=["yes", "no"])
    parser.add_argument("--peer", nargs="+", choices=PEERS, default=PEERS)
    parser.add_argument("--settings", nargs=argparse.REMAINDER, default=[], help="more arguments for the nodes")
    options = parser.parse_args()
    print("| partitions | appendonly | third node | data | resident | peak | peak when all have caught up | errors |")
    print("| --- " * 8 + "|")
    cases = itertools.product(options.partitions, options.appendonly, options.peer)
    peak = max(run_case(options, *case) for case in cases)
    limit = options.maxmemory_mb + OVERHEAD_MB
    print(f"The largest node took {peak} MB. The limit is {limit} MB.")
    return 0 if peak <= limit else 1


if __name__ == "__main__":
    sys.exit(main())
