"""Shows that a container of 1.3 times the data is enough for a store of three nodes.

A client overwrites the keys throughout, while the nodes save, one restarts, and the partitions split. No write may be
refused or lost, and no node may exceed its container. The size of the data is `used_memory_dataset`.
"""

import argparse
import collections
import concurrent.futures
import sys
import threading
from collections.abc import Sequence

import fixture
from fixture import MB
from loomtools import growing, resp
from loomtools.deployment import Deployment
from loomtools.wait import wait_until
from values import element

STEPS = ("overwrite", "save", "restart", "split", "save", "compare")
BATCH = 100


class Store:
    def __init__(self, options: argparse.Namespace, fleet: Deployment, client: resp.Connection) -> None:
        self.options, self.fleet, self.client = options, fleet, client
        self.versions: dict[int, int] = {}  # By key: the number of its last acknowledged write.
        self.writes = 0
        self.refusals: collections.Counter[str] = collections.Counter()

    def data_bytes(self) -> int:
        return int(self.fleet.servers[0].info("memory")["used_memory_dataset"])

    def write(self, keys: Sequence[int]) -> None:
        numbered = list(enumerate(keys, self.writes))
        self.writes += len(keys)
        self.client.send_all(("SET", key, element(number, self.options.element_bytes)) for number, key in numbered)
        for number, key in numbered:
            if (reply := self.client.read_or_error()) == "OK":
                self.versions[key] = number
            else:
                self.refusals[str(reply)] += 1

    def overwrite_batch(self) -> None:
        self.write([number * 1_000_003 % len(self.versions) for number in range(self.writes, self.writes + BATCH)])

    def fill(self) -> None:
        while self.data_bytes() * self.options.factor < self.options.limit_mb * MB:
            self.write(range(self.writes, self.writes + 5 * BATCH))
            if self.refusals:
                raise RuntimeError(f"with {self.data_bytes() // MB} MB of data: {dict(self.refusals)}")

    def overwrite(self) -> None:
        for _ in range(len(self.versions) // BATCH + 1):
            self.overwrite_batch()

    def save(self) -> None:
        for node in self.fleet.servers:
            fixture.save(node, self.options.timeout)

    def restart(self) -> None:
        node = self.fleet.servers[-1]
        node.stop()
        node.start().wait_ready(self.options.timeout)
        self.wait_at_rest()

    def split(self) -> None:
        first, wanted = self.fleet.servers[0], 2 * self.options.partitions
        first.call("CLUSTER", "PARTITIONS", wanted)
        self.wait_at_rest()
        if (status := growing.fields(first, "CLUSTER", "REBALANCE", "STATUS")).get("partitions") != str(wanted):
            raise RuntimeError(f"the split has not happened: {status}")

    def wait_at_rest(self) -> None:
        wait_until(lambda: self.peak() and growing.is_at_rest(self.fleet.servers), 5 * self.options.timeout,
                   "the nodes are at rest")

    def compare(self) -> None:
        for first in range(0, len(self.versions), BATCH):
            keys = range(first, min(first + BATCH, len(self.versions)))
            for key, value in zip(keys, self.client.call_all([("GET", key) for key in keys])):
                if value != element(self.versions[key], self.options.element_bytes):
                    raise RuntimeError(f"the key {key} has lost write {self.versions[key]}")
        for node in self.fleet.servers:
            lines = node.call("CLUSTER", "VERIFY", timeout=self.options.timeout)
            if "mismatches=0 silent=0" not in str(lines[-1]):
                raise RuntimeError(lines)

    def peak(self) -> int:
        return max(fixture.peak_of(node, self.options) for node in self.fleet.servers)

    def take(self, step: str) -> None:
        def keep_writing() -> None:
            while step in ("save", "restart", "split") and not stopping.wait(BATCH / self.options.writes):
                self.overwrite_batch()

        stopping, writes = threading.Event(), self.writes
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(keep_writing)
            try:
                getattr(self, step)()
            finally:
                stopping.set()
            writer.result()
        print(f"| {step} | {self.data_bytes() // MB} | {self.peak() // MB} | {self.writes - writes} "
              f"| {self.refusals.total()} |", flush=True)
        for node in self.fleet.servers:
            node.reset_peak_rss()


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--factor", type=float, default=1.3, help="the container's size divided by the data's")
    parser.add_argument("--partitions", type=int, default=16, help="before the split, which doubles them")
    parser.add_argument("--writes", type=int, default=5000, help="most writes in a second beside another step")
    options = parser.parse_args()
    fixture.enter()
    findings, steps = fixture.Findings(), list(STEPS)
    print("| step | data MB | peak MB | writes | refused |\n" + "| --- " * 5 + "|")
    while steps:
        step = "fill"
        try:
            with fixture.contained(options, view="forwarding", partitions=options.partitions) as fleet:
                fixture.start(fleet)
                with resp.Connection(fleet.ports[0], timeout=options.timeout) as client:
                    store = Store(options, fleet, client)
                    store.take(step)
                    while steps:
                        store.take(step := steps.pop(0))
                        if store.refusals:
                            findings.add(step, dict(store.refusals))
                            store.refusals.clear()
        except fixture.FAILURES as error:
            findings.add(step, error)
            if step == "fill":
                break
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
