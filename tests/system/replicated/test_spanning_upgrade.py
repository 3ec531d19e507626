"""A rolling upgrade from the last released commit without transactions across partitions."""

import subprocess
import sys

from fixture import ThreeNodes, main, pipeline, server
from spanning import A, B, NEAR_A, forwarding, transaction

COMMIT = "de0cd8b"
INCREMENT = "return redis.call('incr', KEYS[1])"


class Upgrade(ThreeNodes):
    def test_transactions_begin_with_the_last_upgrade(self) -> None:
        before = subprocess.check_output([f"{server.ROOT}/tests/drivers/build-released", COMMIT], text=True).strip()
        cluster = self.enterContext(forwarding.Cluster(before))
        for upgraded in cluster.servers:
            for node in cluster.servers:
                client = self.connect(node)
                self.assertEqual(pipeline(client, f"MSET {A} 1 {B} 2", f"MGET {A} {B}"), ["OK", [b"1", b"2"]])
                self.assertEqual(client.call("EVAL", INCREMENT, 1, B), 3)
                self.assertEqual(transaction(client, f"INCR {A}", f"DEL {NEAR_A}"), [2, 0])
                self.refused("^CROSSSLOT", client, "RENAME", A, B)
                self.assertEqual(pipeline(client, "SWAPDB 0 1", "DBSIZE", "FLUSHALL"), ["OK", 0, "OK"])
                client.call("SET", A, "kept")
            upgraded.stop()
            upgraded.command[0] = sys.argv[1]
            upgraded.start()
            cluster.wait_complete()
        self.eventually(lambda: cluster.total("transactions_enabled"), 3)
        for node in cluster.servers:
            self.assertEqual(transaction(self.connect(node), f"RENAME {A} {B}", f"COPY {B} {A}", f"GET {A}"),
                             ["OK", 1, b"kept"])


if __name__ == "__main__":
    main()
