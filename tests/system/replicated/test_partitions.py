"""Keys and databases in a cluster of several partitions."""

import subprocess

from fixture import ThreeNodes, pipeline
from loomtools.case import main
from loomtools.deployment import STEADY

# With two partitions, "a" and "d" are in one, and "b" and "c" in the other. All have different slots.
COPY_SCRIPT = "return redis.call('copy', KEYS[1], ARGV[1], 'replace')"


class Partitions(ThreeNodes):
    def setUp(self) -> None:
        self.fleet = self.deploy(*STEADY, view="forwarding", partitions=2)

    def test_keys_of_any_slots_combine_while_the_node_forwards(self) -> None:
        for node in self.fleet.servers:
            client = self.connect(node)
            self.assertEqual(pipeline(client, "WATCH d", "MULTI", "DEL d", "RPUSH a x", "EXEC")[-1][1], 1)
            self.assertEqual(client.call("EVAL", COPY_SCRIPT, 1, "a", "d"), 1)
            self.assertEqual(client.call("BLPOP", "a", "d", 0), [b"a", b"x"])
            self.assertEqual(client.call("RENAME", "d", "b"), "OK")
            self.assertEqual(client.call("EVAL", COPY_SCRIPT, 1, "b", "d"), 1)
            client.call("CONFIG", "SET", "cluster-view", "redis-cluster")
            self.refused("^CROSSSLOT", client, "RENAME", "d", "a")
            self.refused("^MOVED|same slot", client, "EVAL", COPY_SCRIPT, 1, "a", "d")

    def test_commands_on_a_whole_database_use_the_selected_one(self) -> None:
        client = self.connect(self.fleet.servers[0])
        pipeline(client, "SET c 0", "SELECT 1", "MSET a 1 b 2", "SWAPDB 1 2", "SELECT 2")
        size, keys, (cursor, first) = pipeline(client, "DBSIZE", "KEYS *", "SCAN 0")
        self.assertEqual([size, keys, first], [2, [b"b", b"a"], [b"b"]])
        self.assertEqual(client.call("SCAN", cursor), [b"0", [b"a"]])
        self.assertEqual(sum(int(node.info().get("db2", "keys=0")[5]) for node in self.fleet.servers), 2)
        self.assertEqual(pipeline(client, "FLUSHDB", "DBSIZE", "SELECT 0", "DBSIZE"), ["OK", 0, "OK", 1])
        self.assertEqual(pipeline(client, "MULTI", "SWAPDB 0 1", "DBSIZE", "EXEC")[-1], ["OK", 0])
        pipeline(client, "CONFIG SET cluster-view redis-cluster", "MULTI")
        self.refused("runs in one partition", client, "SWAPDB", 0, 1)

    def test_a_running_cluster_can_change_to_one_redis(self) -> None:
        self.fleet.servers[0].call("MSET", "a", 1, "b", 2)
        for node in self.fleet.servers:
            node.stop()
            node.command += ["--cluster-view", "one-redis"]
            node.start().wait_ready()
        self.assertEqual(self.fleet.master().call("MGET", "a", "b"), [b"1", b"2"])

    def test_wrong_sentinel_settings_are_refused(self) -> None:
        node = self.fleet.servers[0]
        node.stop()
        for more, error in ((["--sentinel-master-name", "a,b"], "must be a word"),
                            (["--cluster-view", "forwarding", "--sentinel-port", "1"],
                             "needs 'cluster-view one-redis'")):
            ended = subprocess.run([*node.command, "--cluster-view", "one-redis", *more],
                                   capture_output=True, text=True, timeout=30, check=False)
            self.assertEqual(ended.returncode, 1)
            self.assertIn(error, ended.stdout + ended.stderr)


if __name__ == "__main__":
    main()
