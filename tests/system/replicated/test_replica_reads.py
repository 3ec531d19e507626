"""Reads through a follower: large replies come from its own replica, and a fresh CACHE.GET is a read."""

import sys

from loomtools import resp
from loomtools.case import Case, main
from loomtools.deployment import STEADY, Deployment

VALUE = b"v" * 10_000


class OneRedis(Case):
    cluster: Deployment

    @classmethod
    def setUpClass(cls) -> None:
        cluster = Deployment(sys.argv[1], ["--save", "", *STEADY], view="one-redis", threads=2)
        for number in range(3):
            cluster.make(number, "--node-zone", f"zone-{number}")
        cls.cluster = cls.enterClassContext(cluster)

    def setUp(self) -> None:
        self.master, self.follower = self.cluster.master(), self.cluster.replicas()[0]
        self.client = self.connect(self.follower)
        self.client.call("FLUSHALL")

    def is_repeated(self, *command: object) -> bool:
        """Compares the reply with the leader's, and returns whether the follower's replica has made it."""
        before = int(self.follower.info()["replica_reads"])
        self.assertEqual(self.client.call(*command), self.master.call(*command))
        return int(self.follower.info()["replica_reads"]) > before

    def test_three_nodes_begin_with_one_partition(self) -> None:
        self.assertEqual(self.client.call("CONFIG", "GET", "partitions"), [b"partitions", b"1"])

    def test_large_replies_come_from_the_own_replica_and_count_once(self) -> None:
        self.client.call_all([("SET", "string", VALUE), ("RPUSH", "list", VALUE), ("HSET", "packed", *range(100))])
        for command in (("GET", "string"), ("CACHE.GET", "string"), ("MGET", "absent", "string"),
                        ("LRANGE", "list", 0, -1), ("HGETALL", "packed")):
            self.eventually(lambda: self.is_repeated(*command), True)
        self.assertFalse(self.is_repeated("STRLEN", "string"))
        self.assertFalse(self.is_repeated("HSCAN", "packed", 0))
        for node in self.cluster.servers:
            node.call("CONFIG", "RESETSTAT")
        self.client.call_all([("GET", "string")] * 10)
        self.eventually(lambda: self.cluster.total("keyspace_hits"), 10)

    def test_the_fields_of_a_large_hash_keep_the_order_of_the_leader(self) -> None:
        self.client.call("HSET", "table", "large", VALUE, *range(400))
        self.eventually(lambda: self.is_repeated("HGET", "table", "large"), True)
        self.assertFalse(self.is_repeated("HVALS", "table"))

    def test_the_idle_times_of_consumers_come_from_the_leader(self) -> None:
        self.client.call("XGROUP", "CREATE", "stream", "group", "$", "MKSTREAM")
        self.client.call_all([("XGROUP", "CREATECONSUMER", "stream", "group", name) for name in range(20)])
        self.client.call("SET", "string", VALUE)
        self.eventually(lambda: self.is_repeated("GET", "string"), True)
        before = self.follower.info()["replica_reads"]
        self.assertEqual(len(self.client.call("XINFO", "CONSUMERS", "stream", "group")), 20)
        self.assertEqual(self.follower.info()["replica_reads"], before)

    def test_a_read_sees_the_write_before_it(self) -> None:
        writer = self.connect(self.master)
        for number in range(300):
            value = b"%d" % number + VALUE
            writer.call("SET", "key", value)
            for _ in range(number % 3):  # These tell the follower of the commit.
                writer.call("INCR", "other")
            self.assertEqual(self.client.call("GET", "key"), value)

    def test_a_pipeline_of_hits_and_misses_grants_each_lease_once(self) -> None:
        self.client.call("SET", "hit", "v")
        for client in self.client, self.connect(self.master):
            client.call("DEL", "miss")
            hit, first, second, after = client.call_all([("CACHE.GET", key) for key in ("hit", "miss", "miss", "hit")])
            self.assertEqual([hit, second, after], [[b"fresh", b"v", None], [b"miss", None, None], hit])
            self.assertEqual(client.call("CACHE.SET", "miss", "v", "LEASE", first[2]), "OK")

    def test_a_fresh_value_is_read_while_writes_are_refused(self) -> None:
        self.client.call("SET", "hit", "v", "EX", 1000)
        self.addCleanup(self.master.call, "CONFIG", "SET", "min-replicas-to-write", 0)
        self.master.call("CONFIG", "SET", "min-replicas-to-write", 3)
        client: resp.Connection
        for client in self.client, self.connect(self.master):
            self.refused("NOREPLICAS", client, "CACHE.GET", "miss")
            self.refused("NOREPLICAS", client, "CACHE.GET", "hit", "EARLY", 2_000_000)
            for options in (), ("WAIT", 1000), ("EARLY", 1000):
                self.assertEqual(client.call("CACHE.GET", "hit", *options), [b"fresh", b"v", None])


if __name__ == "__main__":
    main()
