"""Clusters from before 0.3.0 reach this version through 0.3.0, without adopting a feature on the way."""

import importlib
import json
import os
import pathlib
import sys
import tarfile
import unittest

from fixture import AWAITING_LEADERS, ThreeNodes, pipeline
from loomtools import forwarding, server
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING, Deployment
from released import OLDEST, RELEASED, replace, restart_as

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
TIMEOUTS = (*ELECTING, *AWAITING_LEADERS)
DATA = pathlib.Path(os.environ.get("LOOMCACHE_RELEASED", f"{server.ROOT}/../shared/released"))
REFUSAL = "is refused: it runs version 0.2.0 or older: upgrade all such nodes to 0.3.0 first"
A, B = forwarding.key_in(0, "chain"), forwarding.key_in(forwarding.PARTITIONS - 1, "chain")


def refusals(node: server.Server) -> int:
    return node.log().count(REFUSAL)


class Chain(ThreeNodes):
    def roll(self, cluster: Deployment, program: str, nodes: list[server.Server]) -> None:
        for replaced in nodes:
            replace(cluster, replaced, program)
            for node in cluster.servers:
                replies = pipeline(self.connect(node), f"MSET {A} 1 {B} 2", f"INCR {A}", f"RENAME {A} {B}",
                                   f"MGET {A} {B}", f"DEL {A} {B}")
                self.assertEqual(replies, ["OK", 2, "OK", [None, b"2"], 1])

    def adopt_features(self, cluster: Deployment) -> None:
        """TRYAGAIN shows that the cluster has not adopted the command's feature before."""
        node = cluster.servers[0]
        for command in ("XADD", A, "IDMP", "p", "m", "*", "a", "b"), ("CACHE.TAG", A, "t"), ("BF.ADD", B, "x"):
            self.refused("^TRYAGAIN", node, *command)
            self.eventually(lambda: node.answers(*command) is not None, True)
        self.assertIsNone(why_replicas_differ(cluster, int(node.call("CONFIG", "GET", "partitions")[1])))


class FromData(Chain):
    def test_a_cluster_that_0_1_0_formed_rolls_from_the_last_release(self) -> None:
        sys.path.append(str(DATA))
        check = importlib.import_module("check")
        cluster = Deployment.partitioned(RELEASED, TIMEOUTS)
        with tarfile.open(DATA / "d67bffc/data.tar.xz") as archive:
            archive.extractall(cluster.directory, [each for each in archive if each.name.startswith("cluster-killed")])
            for number, node in enumerate(cluster.servers, 1):
                os.rename(f"{cluster.directory}/cluster-killed-{number}", node.directory)
        self.enterContext(cluster)
        self.roll(cluster, sys.argv[1], cluster.servers)
        client = check.Client(cluster.ports[0])
        self.enterContext(client.socket)
        self.assertEqual(check.state_of_cluster([client]),
                         json.loads((DATA / "d67bffc/expected.json").read_text())["cluster"])
        self.adopt_features(cluster)


@unittest.skipUnless(OLDEST, "export OLDEST_SERVER=$(tests/drivers/build-released 85347d2)")
class FromProcesses(Chain):
    def test_0_2_0_is_refused_until_it_runs_the_last_release(self) -> None:
        cluster = self.enterContext(Deployment.partitioned(OLDEST, [*forwarding.FOR_TESTS, *TIMEOUTS]))
        early, between, old = cluster.servers
        keys = [forwarding.key_in(partition) for partition in range(forwarding.PARTITIONS)]
        self.roll(cluster, RELEASED, [early, between])

        restart_as(early, sys.argv[1])
        self.eventually(lambda: refusals(early), 1)
        for key in keys:  # Only this node reaches every leader.
            self.eventually(lambda: between.answers("SET", key, "kept"), "OK")
        members = early.call("CLUSTER", "MEMBERS").splitlines()
        name = old.call("CLUSTER", "MYID")
        self.assertIn(b"disconnected", next(line for line in members if line.startswith(name)))

        self.roll(cluster, RELEASED, [old])
        self.roll(cluster, sys.argv[1], [between, old])
        self.assertEqual([refusals(node) for node in cluster.servers], [1, 0, 0])
        self.assertEqual(early.call("MGET", *keys), [b"kept"] * len(keys))

        # The way back is still open, also with a value that is stored in chunks.
        large = os.urandom(2 << 20)
        client = self.connect(early)
        client.call("SET", "large", large)
        self.eventually(lambda: client.call("WAIT", 2, 100), 2)
        for node in cluster.servers:
            self.save(node)
        for program in OLDEST, sys.argv[1]:
            cluster.stop()
            for node in cluster.servers:
                node.command[0] = program
                node.start()
            cluster.wait_for("complete")
            self.assertTrue(early.call("GET", "large") == large)
        self.assertIsNone(why_replicas_differ(cluster, forwarding.PARTITIONS))


if __name__ == "__main__":
    if not RELEASED or ("FromProcesses" not in sys.argv and not DATA.is_dir()):
        print("skipped: set RELEASED_SERVER and LOOMCACHE_RELEASED; see docs/development/building.md")
        sys.exit(SKIPPED)
    main()
