"""A cluster that 0.1.0 formed rolls from the last release to this version, without adopting a feature on the way."""

import importlib
import json
import os
import pathlib
import sys
import tarfile

from fixture import AWAITING_LEADERS, ThreeNodes, pipeline
from loomtools import forwarding, server
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING, Deployment
from released import RELEASED, replace

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
TIMEOUTS = (*ELECTING, *AWAITING_LEADERS)
DATA = pathlib.Path(os.environ.get("LOOMCACHE_RELEASED", f"{server.ROOT}/../shared/released"))
A, B = forwarding.key_in(0, "chain"), forwarding.key_in(forwarding.PARTITIONS - 1, "chain")


class Chain(ThreeNodes):
    def roll(self, cluster: Deployment) -> None:
        for replaced in cluster.servers:
            replace(cluster, replaced, sys.argv[1])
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

    def test_a_cluster_that_0_1_0_formed_rolls_from_the_last_release(self) -> None:
        sys.path.append(str(DATA))
        check = importlib.import_module("check")
        cluster = Deployment.partitioned(RELEASED, TIMEOUTS)
        with tarfile.open(DATA / "d67bffc/data.tar.xz") as archive:
            archive.extractall(cluster.directory, [each for each in archive if each.name.startswith("cluster-killed")])
            for number, node in enumerate(cluster.servers, 1):
                os.rename(f"{cluster.directory}/cluster-killed-{number}", node.directory)
        self.enterContext(cluster)
        self.roll(cluster)
        client = check.Client(cluster.ports[0])
        self.enterContext(client.socket)
        self.assertEqual(check.state_of_cluster([client]),
                         json.loads((DATA / "d67bffc/expected.json").read_text())["cluster"])
        self.adopt_features(cluster)


if __name__ == "__main__":
    if not RELEASED or not DATA.is_dir():
        print("skipped: set RELEASED_SERVER and LOOMCACHE_RELEASED; see docs/development/building.md")
        sys.exit(SKIPPED)
    main()
