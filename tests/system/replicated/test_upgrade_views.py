"""A cluster of the last release that has a removed switch rolls to this version, while a client scans it."""

import subprocess
import sys

from fixture import AWAITING_LEADERS, ThreeNodes
from loomtools.case import main
from loomtools.deployment import ELECTING, Deployment
from released import RELEASED, replace

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
KEYS = {f"key:{number}".encode() for number in range(600)}


class RemovedSwitches(ThreeNodes):
    def roll(self, old: list[str], new: list[str], one_redis: bool) -> None:
        fleet = Deployment(RELEASED, [*ELECTING, *AWAITING_LEADERS], view="redis-cluster")
        for node in fleet.servers:
            node.one_redis = one_redis
            node.configure(*old)
        self.enterContext(fleet)
        fleet.servers[0].call("MSET", *(word for key in KEYS for word in (key, 1)))
        cursor, seen = b"0", set()
        for node in fleet.servers:
            for asked in fleet.servers:
                cursor, keys = asked.call("SCAN", cursor, "COUNT", 10)
                self.assertNotEqual(cursor, b"0")
                seen.update(keys)
            refused = subprocess.run([sys.argv[1], "--check-config", *node.command[1:]], capture_output=True, text=True,
                                     timeout=60, check=False)
            self.assertEqual(refused.returncode, 1)
            self.assertIn(f"'{new[0]}'", refused.stdout + refused.stderr)
            node.configure(*new)
            replace(fleet, node, sys.argv[1])
        while cursor != b"0":
            cursor, keys = fleet.servers[0].call("SCAN", cursor, "COUNT", 100)
            seen.update(keys)
        self.assertEqual(seen, KEYS)

    def test_cluster_forward(self) -> None:
        self.roll(["cluster-forward yes", "partitions 4"], ["cluster-view forwarding", "partitions 4"], one_redis=False)

    def test_cluster_standalone(self) -> None:
        self.roll(["cluster-standalone yes"], ["cluster-view one-redis", "partitions 1"], one_redis=True)


if __name__ == "__main__":
    if not RELEASED:
        print("skipped: export RELEASED_SERVER=$(tests/run install released)")
        sys.exit(SKIPPED)
    main()
