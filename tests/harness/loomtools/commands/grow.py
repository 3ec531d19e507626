"""Grows a single server into a cluster, and checks that nothing is lost.

The server grows to 3 nodes, then to 6, and shrinks to 3. Clients that know no cluster run counters, lists,
transactions, scripts and a blocked consumer against the first node, and check each acknowledged write. Fails on any
error outside the one restart, on a lost or doubled write, and on uneven memory.

With --caches, a cache grows from one node to three while it splits, again and again. Fails if that gets stuck or loses
a key. The data is kept beside the program, because a file system in memory hides the races with slow syncs.
"""

import argparse
import os
import sys
import tempfile
import time
from collections.abc import Callable

from loomtools import growing, own_network, resp, server
from loomtools.wait import wait_until

VALUE_BYTES = 1000
BATCH = 100
PARTITIONS_MIN = 12
UNEVEN_MAX = 0.15
CACHE_KEYS = [f"key:{number}".encode() for number in range(2000)]
STUCK_SECONDS = 180


def value_of(key: int) -> bytes:
    return (b"%010d" % key) * (VALUE_BYTES // 10)


class Run:
    def __init__(self, nodes: growing.Nodes, batches: int) -> None:
        self.nodes = nodes
        self.batches = [range(batch * BATCH, (batch + 1) * BATCH) for batch in range(batches)]
        self.clients = growing.clients(nodes.first_port)
        self.faults: list[str] = []

    def partitions(self) -> int:
        return int(growing.fields(self.nodes.servers[0], "CLUSTER", "STATUS")["cluster_partitions"])

    def wait_for_clients(self) -> None:
        """Each client completes a write that began after this call."""
        goals = [client.done + 2 for client in self.clients]
        wait_until(lambda: all(client.done >= goal for client, goal in zip(self.clients, goals)), 120,
                   "all clients write")

    def phase(self, what: str, act: Callable[[], object]) -> None:
        begin, before = time.monotonic(), sum(client.done for client in self.clients)
        for client in self.clients:
            client.pause_s = 0
        act()
        self.nodes.wait_at_rest()
        self.wait_for_clients()
        peak = max(node.peak_rss_bytes() for node in self.nodes.servers)
        print(f"{what}: {time.monotonic() - begin:.1f} s, {self.partitions()} partitions, "
              f"{sum(client.done for client in self.clients) - before} writes, "
              f"longest pause {max(client.pause_s for client in self.clients) * 1000:.0f} ms, "
              f"peak RSS of a node so far {peak >> 20} MB", flush=True)

    def restart(self) -> None:
        for client in self.clients:
            client.restarting = True
        self.nodes.make(0, "--cluster-allow-join", "yes").start().wait_ready()
        self.wait_for_clients()
        for client in self.clients:
            client.restarting = False

    def add(self, count: int) -> None:
        present = len(self.nodes.servers)
        for node in [self.nodes.joiner(number, through=number % present).start() for number in range(present, count)]:
            node.wait_ready()

    def set_partitions(self, count: int) -> None:
        self.nodes.servers[0].call("CLUSTER", "PARTITIONS", count, timeout=60)
        wait_until(lambda: self.partitions() == count, 600, f"there are {count} partitions")

    def check_evenness(self) -> None:
        def uneven() -> float:
            used = [int(resp.info(node.port)["used_memory_dataset"]) for node in self.nodes.servers]
            return max(abs(each * len(used) / sum(used) - 1) for each in used)
        try:
            wait_until(lambda: uneven() <= UNEVEN_MAX, 30, "memory is even")  # Moved keys are deleted in slices.
        except TimeoutError as error:
            self.faults.append(str(error))
        print(f"used_memory_dataset is within {uneven():.1%} of even", flush=True)

    def check_keys(self) -> None:
        with resp.Connection(self.nodes.servers[-1].port, timeout=60) as connection:
            for keys in self.batches:
                if connection.call("MGET", *(f"key:{key}" for key in keys)) != [value_of(key) for key in keys]:
                    self.faults.append(f"keys from {keys[0]} on are wrong")

    def play(self) -> None:
        with resp.Connection(self.nodes.make(0).start().wait_ready().port, timeout=60) as connection:
            for keys in self.batches:
                connection.call("MSET", *(word for key in keys for word in (f"key:{key}", value_of(key))))
        for client in self.clients:
            client.start()
        self.wait_for_clients()
        self.phase("the restart", self.restart)
        self.phase("1 to 3 nodes", lambda: self.add(3))
        self.phase("3 to 6 nodes", lambda: self.add(6))
        if self.partitions() < PARTITIONS_MIN:
            self.phase(f"CLUSTER PARTITIONS {PARTITIONS_MIN}", lambda: self.set_partitions(PARTITIONS_MIN))
        self.check_evenness()
        self.phase("6 to 3 nodes", lambda: self.nodes.shrink(3))
        if self.partitions() != 1:
            self.phase("CLUSTER PARTITIONS 1", lambda: self.set_partitions(1))
        self.check_keys()

    def finish(self) -> None:
        for client in self.clients:
            client.stopping.set()
        for client in filter(growing.Client.is_alive, self.clients):
            client.join()
        errors = [error for client in self.clients for error in client.errors]
        wrong = [write for client in self.clients for write in client.wrong]
        print(f"{len(errors)} errors outside the restart, {len(wrong)} lost, doubled or torn writes")
        self.faults += errors[:10] + wrong[:10]
        for fault in self.faults:
            print(fault)


def has_grown(nodes: growing.Nodes) -> bool:
    status = growing.fields(nodes.servers[0], "CLUSTER", "REBALANCE", "STATUS")
    return status.get("partitions") == str(PARTITIONS_MIN) and growing.is_at_rest(nodes.servers)


def grow_cache(program: str, directory: str) -> None:
    with growing.Nodes(program, ["--profile", "cache", "--maxmemory-process", "300mb"], directory) as nodes:
        nodes.keep = True
        first = nodes.make(0, "--cluster-allow-join", "yes").start()
        nodes.wait_at_rest()
        first.wait_ready().call("MSET", *(word for key in CACHE_KEYS for word in (key, key * 100)))
        for number in (1, 2):
            nodes.joiner(number).start()
        # Three nodes that show one Redis do not split by themselves.
        wait_until(lambda: int(growing.fields(first, "CLUSTER", "STATUS").get("cluster_known_nodes", 1)) > 1,
                   STUCK_SECONDS, "a node joins")
        wait_until(lambda: first.answers("CLUSTER", "PARTITIONS", PARTITIONS_MIN) == "OK", STUCK_SECONDS,
                   "the split begins")
        wait_until(lambda: has_grown(nodes), STUCK_SECONDS, f"the cache in {directory} has grown")
        with resp.Connection(nodes.servers[-1].port, timeout=60) as client:
            values = client.call("MGET", *CACHE_KEYS)
        assert values == [key * 100 for key in CACHE_KEYS], f"keys are lost in {directory}"
        nodes.keep = False


def grow_caches(program: str, times: int) -> None:
    own_network.enter()
    for number in range(times):
        began = time.monotonic()
        grow_cache(program, tempfile.mkdtemp(prefix="grow-caches-", dir=os.path.dirname(program)))
        print(f"growth {number + 1} took {time.monotonic() - began:.1f} s", flush=True)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--preset", default="release")
    parser.add_argument("--server", help="the program, instead of the preset's")
    parser.add_argument("--megabytes", type=int, default=200, help="of data before the first step")
    parser.add_argument("--caches", type=int, metavar="TIMES", help="grow so many caches instead")
    parser.add_argument("--keep", action="store_true", help="keep data and logs")
    parser.add_argument("settings", nargs="*", help="for all nodes, after --")
    options = parser.parse_args()
    program = options.server or server.loomcache_path(options.preset)
    if options.caches:
        grow_caches(os.path.abspath(program), options.caches)
        return 0
    settings = ["--wal-segment-size", "8mb", *options.settings]
    with growing.Nodes(program, settings) as nodes:
        nodes.keep = options.keep
        if options.keep:
            print(f"data and logs are in {nodes.directory}")
        run = Run(nodes, options.megabytes * 1_000_000 // (VALUE_BYTES * BATCH))
        try:
            run.play()
        finally:
            run.finish()
    return 1 if run.faults else 0


if __name__ == "__main__":
    sys.exit(main())
