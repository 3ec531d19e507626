"""What clients, files and replicas see while partitions split and merge."""

import itertools
import re
from typing import Any

import samples
from loomtools import forwarding, resp
from loomtools.case import main
from loomtools.deployment import STEADY
from loomtools.interop import Case, Node, replicaof
from loomtools.wait import wait_until

KEYS = [b"key%d" % n for n in range(300)]
FIELDS = [b"field%d" % n for n in range(600)]


class Scan:
    """A scan that goes on step by step."""

    def __init__(self, node: Node, *command: object) -> None:
        self.node, self.command = node, command
        self.cursor: bytes | None = None
        self.seen: set[bytes] = set()

    def step(self, count: int = 1) -> None:
        if self.cursor != b"0":
            self.cursor, found = self.node.call(*self.command, self.cursor or 0, "COUNT", count)
            self.seen.update(found)

    def finish(self) -> set[bytes]:
        while self.cursor != b"0":
            self.step(100)
        return self.seen


class Moves(Case):
    def start(self) -> None:
        cluster = self.prepare(self.program, arguments=STEADY, view="one-redis", partitions=2, threads=2,
                               serves=["redis-cluster"])
        cluster.start()
        self.nodes, self.cluster_ports = cluster.servers, cluster.ports_of("redis-cluster")
        forwarding.wait_for_transactions(cluster.ports)

    def partitions(self) -> list[tuple[int, int]]:
        """Each node's number of partitions and of outstanding moves."""
        shown = [dict(re.findall(rb"(\w+):(\d+)", node.call("CLUSTER", "STATUS"))) for node in self.nodes]
        return [(int(each[b"cluster_partitions"]), int(each[b"cluster_slot_moves"])) for each in shown]

    def ask_as_cluster_client(self, *command: object) -> Any:
        """Follows the redirections, from a node that may not lead the key."""
        port = self.cluster_ports[0]
        for _ in range(100):
            try:
                return resp.call_once(port, *command)
            except resp.ReplyError as error:
                self.assertRegex(str(error), r"^MOVED \d+ 127.0.0.1:\d+$")
                port = int(str(error).rpartition(":")[2])
        self.fail("the redirections do not end")

    def check_clients(self, key: bytes) -> None:
        node = self.nodes[1]
        self.assertEqual(node.call("DBSIZE"), len(KEYS) + 1)
        self.assertEqual(sorted(node.call("KEYS", "key*")), sorted(KEYS))
        self.assertEqual(self.ask_as_cluster_client("EXISTS", key), 1)
        ranges = sorted(each[:2] for each in resp.call_once(self.cluster_ports[2], "CLUSTER", "SLOTS"))
        self.assertEqual([first for first, _ in ranges] + [16384], [0] + [last + 1 for _, last in ranges])

    def test_nothing_is_missed_or_doubled(self) -> None:
        self.start()
        first, second, third = self.nodes
        first.call("MSET", *itertools.chain.from_iterable((key, 0) for key in KEYS))
        first.call("SADD", "members", *FIELDS)
        replica = self.redis(replicaof(third))
        self.wait_equal(first, replica)
        synchronisations = third.synchronisations()
        scans = {Scan(second, "SCAN"): {*KEYS, b"members"}, Scan(second, "SSCAN", "members"): set(FIELDS)}
        keys, writer = itertools.cycle(KEYS), self.connect(first)
        with samples.repeating(lambda: writer.call("APPEND", next(keys), "x")):
            for count in (5, 1, 3):
                for scan in scans:
                    scan.step()
                first.call("CLUSTER", "PARTITIONS", count)
                second.call("SAVE")
                self.assertEqual(self.redis_with(second.path / "dump.rdb").call("DBSIZE"), len(KEYS) + 1)

                def is_done() -> bool:
                    self.check_clients(next(keys))
                    return self.partitions() == [(count, 0)] * 3
                wait_until(is_done, 120, f"{count} partitions")
        self.assertEqual(writer.call("WAIT", 2, 0), 2)
        for scan, expected in scans.items():
            self.assertEqual(scan.finish(), expected)
        self.wait_equal(first, replica)
        self.assertEqual(third.synchronisations(), synchronisations)
        self.assert_data(self.redis_with(self.download(second)), first.data())
        self.eventually(lambda: third.call("DEBUG", "DIGEST"), replica.call("DEBUG", "DIGEST"))
        self.eventually(lambda: third.info()["db0"].split(",")[0], f"keys={len(KEYS) + 1}")
        slot = forwarding.slot_of("members")
        self.eventually(lambda: sum(resp.call_once(port, "CLUSTER", "COUNTKEYSINSLOT", slot)
                                    for port in self.cluster_ports), 1)


if __name__ == "__main__":
    main()
