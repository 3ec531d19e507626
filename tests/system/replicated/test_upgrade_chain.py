"""Clusters roll from the last release to this version under load, also those that 0.2.0 formed without all features."""

import contextlib
import hashlib
import itertools
import json
import pathlib
import re
import sys
import tarfile
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from fixture import AWAITING_LEADERS, ThreeNodes, pipeline
from loomtools import resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING, Deployment
from loomtools.wait import wait_until
from released import RELEASED

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
ARGUMENTS = ("--save", "", *ELECTING, *AWAITING_LEADERS)
PARTITIONS = 3  # As in the archive.
ARCHIVE = pathlib.Path(server.ROOT, "tests/compatibility/upgrades/fixtures/85347d2.tar.xz")
FEATURES = 13


def stored_features(node: server.Server) -> int:
    """The number of features in the registry on the node's disk."""
    meta = pathlib.Path(node.directory, "node.meta").read_text()
    registry = bytes.fromhex(max(re.findall("[0-9a-f]+", meta), key=len)).decode()
    return len(re.findall("^feature-names=(.*)", registry, re.M)[0].split(","))


def restart(node: server.Server, program: str) -> None:
    node.stop()
    node.command[0] = program
    node.start().wait_ready()


class Writers:
    """Each node gets a client that writes pairs of keys, most of which span partitions."""

    def __init__(self) -> None:
        self.acknowledged: list[str] = []
        self.ended = threading.Event()

    def write(self, node: server.Server) -> None:
        for number in itertools.count():
            if self.ended.wait(0.01):
                return
            name = f"{node.port}:{number}"
            with contextlib.suppress(OSError, resp.ReplyError):
                node.call("MSET", f"left:{name}", name, f"right:{name}", name)
                self.acknowledged.append(name)

    def wait_for_more(self) -> None:
        wanted = len(self.acknowledged) + 30
        wait_until(lambda: len(self.acknowledged) >= wanted, WAIT_SECONDS, "writes are acknowledged")


class Chain(ThreeNodes):
    @contextlib.contextmanager
    def load(self, cluster: Deployment) -> Iterator[Writers]:
        writers = Writers()
        with ThreadPoolExecutor(len(cluster.servers)) as pool:
            running = [pool.submit(writers.write, node) for node in cluster.servers]
            try:
                writers.wait_for_more()
                yield writers
                writers.wait_for_more()
            finally:
                writers.ended.set()
            for each in running:
                each.result()
        names = [name.encode() for name in writers.acknowledged]
        for side in b"left:", b"right:":
            self.assertEqual(cluster.servers[0].call("MGET", *(side + name for name in names)), names)
        self.eventually(lambda: why_replicas_differ(cluster, PARTITIONS), None)

    def formed_by_0_2_0(self) -> Deployment:
        """The last release runs it."""
        cluster = Deployment(RELEASED, ARGUMENTS, view="forwarding", partitions=PARTITIONS, serves=["http"],
                             until="healed")
        with tarfile.open(ARCHIVE) as archive:
            self.shape = json.loads(archive.extractfile("./shapes.json").read())["cluster"]
            for member in archive:
                if member.name.startswith("./cluster/"):
                    member.name = member.name.removeprefix("./cluster/")
                    archive.extract(member, cluster.directory)
        self.enterContext(cluster)
        self.assertLess(stored_features(cluster.servers[0]), FEATURES)
        return cluster

    def assert_has_old_data(self, node: server.Server) -> None:
        client = self.connect(node)
        for read, digest in zip(self.shape["reads"], self.shape["digests"]):
            if read != "DBSIZE":
                self.assertEqual(hashlib.sha1(repr(client.call(*read.split())).encode()).hexdigest()[:12], digest, read)

    def wait_for_version(self, nodes: list[server.Server], version: int) -> None:
        for node in nodes:
            self.eventually(lambda: node.info("cluster")["cluster_protocol_version"], str(version))

    def upgrade(self, cluster: Deployment, node: server.Server) -> None:
        restart(node, sys.argv[1])
        self.eventually(node.passes_readiness, True)
        cluster.wait_for("healed")

    def roll(self, cluster: Deployment) -> None:
        first, second, third = cluster.servers
        with self.load(cluster) as writers:
            self.upgrade(cluster, first)
            self.eventually(lambda: [stored_features(node) for node in cluster.servers], [FEATURES] * 3)
            self.assertEqual(pipeline(self.connect(first), *(f"FT.SUGADD texts:{n} a 1" for n in range(8))), [1] * 8)
            writers.wait_for_more()
            self.upgrade(cluster, second)
            writers.wait_for_more()
            self.wait_for_version([first, second], 1)
            with self.assertRaisesRegex(resp.ReplyError, "once all nodes are upgraded"):
                first.call("DUMP.DIGEST", "absent")
            self.upgrade(cluster, third)
            self.wait_for_version(cluster.servers, 2)
            self.assertIsNone(first.call("DUMP.DIGEST", "absent"))

    def test_a_cluster_of_the_last_release_rolls_and_then_refuses_that_release(self) -> None:
        cluster = self.enterContext(
            Deployment(RELEASED, ARGUMENTS, view="forwarding", partitions=PARTITIONS, serves=["http"], spare=1))
        self.roll(cluster)
        first = cluster.servers[0]
        self.assertIn("loomcache_cluster_protocol_version 2\n", first.page("/metrics"))
        cluster.make(3).start()
        self.eventually(lambda: "is refused: it speaks protocol version 1, and the cluster 2" in first.log(), True)

        first.stop()
        first.command[0] = RELEASED
        first.start().may_fail = True
        self.eventually(first.is_running, False)
        self.assertIn("its cluster document is of version 5", first.log())

    def test_a_node_serves_in_a_cluster_of_the_last_release_although_a_member_is_down(self) -> None:
        cluster = self.enterContext(
            Deployment(RELEASED, ARGUMENTS, view="forwarding", partitions=PARTITIONS, serves=["http"]))
        first, _, away = cluster.servers
        away.stop()
        restart(first, sys.argv[1])
        self.eventually(lambda: first.answers("SET", "key", "value") is not None, True)
        self.assertNotIn("serves no clients until", first.log())

    def test_a_cluster_that_0_2_0_formed_rolls_whatever_cluster_features_says(self) -> None:
        cluster = self.formed_by_0_2_0()
        cluster.servers[0].call("CONFIG", "SET", "cluster-features", "on-demand")
        self.roll(cluster)
        self.assert_has_old_data(cluster.servers[0])
        self.assertNotIn("shared setting", cluster.servers[0].log())

    def test_a_node_that_waits_for_the_features_still_makes_a_majority(self) -> None:
        cluster = self.formed_by_0_2_0()
        first, second, away = cluster.servers
        away.stop()
        with self.load(cluster) as writers:
            restart(first, sys.argv[1])
            writers.wait_for_more()
            self.assertIn("serves no clients until its cluster has adopted pieces,", first.log())
            # The node adopts the features itself if it happens to lead the control group.
            serves = first.answers("SET", "key", "value") is not None or first.passes_readiness()
            explains = "until its cluster has adopted" in str(first.call("OVERVIEW", "STATUS"))
            self.assertTrue(explains and not serves or stored_features(first) == FEATURES)
            restart(second, sys.argv[1])
            self.wait_for_version([first, second], 1)
            writers.wait_for_more()
            away.start().wait_ready()
            cluster.wait_for("healed")
            self.upgrade(cluster, away)
            self.wait_for_version(cluster.servers, 2)
        self.assert_has_old_data(away)

    def test_a_cluster_that_does_not_forward_adopts_transactions(self) -> None:
        cluster = self.enterContext(
            Deployment(RELEASED, ARGUMENTS, view="redis-cluster", partitions=PARTITIONS, serves=["http"]))
        first, second, _ = cluster.servers
        self.assertEqual(second.info()["transactions_enabled"], "0")
        self.upgrade(cluster, first)
        self.assertEqual(stored_features(first), FEATURES)
        self.eventually(lambda: second.info()["transactions_enabled"], "1")


if __name__ == "__main__":
    if not RELEASED:
        print("skipped: export RELEASED_SERVER=$(tests/run install released)")
        sys.exit(SKIPPED)
    main()
