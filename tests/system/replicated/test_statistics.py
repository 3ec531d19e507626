"""A node's statistics describe its own clients, wherever their commands run. And the commands that report on slots."""

import collections
from typing import Any

from fixture import ThreeNodes, pipeline
from loomtools import resp, server
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from spanning import A, B, C, D, NEAR_A, Spanning, transaction
from test_views import KEYS, NODES, PARTITIONS, cluster

READ_TWICE = "redis.call('get', KEYS[1]) return redis.call('get', KEYS[1])"


def fields(node: server.Server) -> collections.Counter[str]:
    """The numbers of INFO, and those of its lists under names like cmdstat_get.calls."""
    found: collections.Counter[str] = collections.Counter()
    for line in node.call("INFO", "stats", "clients", "commandstats", "errorstats").decode().splitlines():
        name, _, value = line.partition(":")
        for key, _, number in (part.rpartition("=") for part in value.split(",")):
            if number.isdigit():
                found[f"{name}.{key}" if key else name] = int(number)
    return found


class Forwarded(Spanning):
    arguments = ("--appendonly", "yes", "--appendfsync", "no")

    def setUp(self) -> None:
        super().setUp()
        self.node = next(each for each in self.cluster.servers if each is not self.cluster.leader_of(A))
        self.client = self.connect(self.node)
        self.client.call("MSET", A, "text", B, 1)
        for each in self.cluster.servers:
            pipeline(self.connect(each), "CONFIG RESETSTAT", "SLOWLOG RESET", "COMMANDLOG RESET large-reply")

    def check(self, expected: dict[str, int]) -> None:
        """The client's node has these figures at once, and the others have none."""
        for node in sorted(self.cluster.servers, key=lambda each: each is not self.node):
            found = fields(node)
            self.assertEqual({name: found[name] for name in expected},
                             expected if node is self.node else dict.fromkeys(expected, 0))

    def test_batches_count_at_the_client(self) -> None:
        self.client.call("GET", A)
        self.check({"keyspace_hits": 1, "keyspace_misses": 0, "cmdstat_get.calls": 1})
        pipeline(self.client, *(f"GET {key}" for key in (A, B, C, D) * 10), f"MGET {A} {C}")
        self.check({"keyspace_hits": 22, "keyspace_misses": 21, "cmdstat_get.calls": 41})

    def test_a_read_across_partitions_notifies_each_miss_once(self) -> None:
        self.configure("notify-keyspace-events", "Em")
        listener, writer = self.connect(self.node), self.connect(self.cluster.leader_of(A))
        listener.call("SUBSCRIBE", "__keyevent@0__:keymiss")
        for _ in range(100):  # A read without locks runs again if A changes meanwhile.
            self.client.send("MGET", A, C)
            for _ in range(5):
                writer.call("SET", A, 1)
            self.client.read()
        self.client.call("GET", f"{{{C}}}last")
        self.assertEqual([listener.read()[2].decode() for _ in range(101)], [C] * 100 + [f"{{{C}}}last"])

    def test_commands_in_scripts_and_transactions_count_at_the_client(self) -> None:
        self.client.call("EVAL", READ_TWICE, 1, A)
        self.check({"keyspace_hits": 2, "cmdstat_get.calls": 2, "cmdstat_eval.calls": 1})
        transaction(self.client, f"GET {A}", f"GET {NEAR_A}")
        self.check({"keyspace_hits": 3, "keyspace_misses": 1, "cmdstat_get.calls": 4})
        transaction(self.client, f"GET {A}", f"INCR {B}", f"GET {C}")
        self.check({"keyspace_hits": 4, "keyspace_misses": 2, "cmdstat_get.calls": 6, "cmdstat_incr.calls": 1})
        self.client.call("EVAL", "redis.call('get', KEYS[1]) return redis.call('get', ARGV[1])", 1, A, C)
        self.check({"keyspace_hits": 5, "keyspace_misses": 3, "cmdstat_get.calls": 8, "cmdstat_eval.calls": 2})

    def test_each_error_counts_once(self) -> None:
        self.refused("^WRONGTYPE", self.client, "EVAL", "return redis.call('llen', KEYS[1])", 1, A)
        self.client.call("EVAL", "redis.pcall('llen', KEYS[1]) redis.pcall('llen')", 1, A)
        transaction(self.client, f"LLEN {A}")
        self.check({"errorstat_WRONGTYPE.count": 3, "errorstat_ERR.count": 1, "total_error_replies": 4,
                    "cmdstat_llen.failed_calls": 3, "cmdstat_llen.rejected_calls": 1, "cmdstat_eval.failed_calls": 1})

    def test_blocked_clients_count_at_their_node(self) -> None:
        self.block(self.node, "BLPOP", NEAR_A, 0)
        self.check({"blocked_clients": 1, "clients_in_timeout_table": 0})
        second = self.block(self.node, "BLPOP", NEAR_A, 1000)
        self.check({"blocked_clients": 2, "clients_in_timeout_table": 1})
        self.assertEqual(self.cluster.total("total_blocking_keys"), 1)
        self.client.call("RPUSH", NEAR_A, 1, 2)
        second.read()
        self.wait_blocked(0)

    def test_the_slow_log_names_the_client(self) -> None:
        self.client.call("CLIENT", "SETNAME", "mine")
        self.configure("slowlog-log-slower-than", 0)
        self.client.call("STRLEN", A)
        self.client.call("EVAL", "for i = 1, 300000 do end", 1, A)
        transaction(self.client, f"TYPE {A}")
        transaction(self.client, f"APPEND {A} x", f"DECR {B}")
        address = "%s:%d" % self.client.socket.getsockname()
        expected = [(name, address.encode(), b"mine") for name in (b"APPEND", b"DECR", b"EVAL", b"STRLEN", b"TYPE")]

        def logged(node: server.Server) -> list[tuple[bytes, bytes, bytes]]:
            entries = [(each[3][0].upper(), each[4], each[5]) for each in node.call("SLOWLOG", "GET", -1)]
            return sorted(each for each in entries if each[0] in (name for name, _, _ in expected))
        for node in self.cluster.servers:
            self.eventually(lambda: logged(node), expected if node is self.node else [])
        micros = next(each[2] for each in self.node.call("SLOWLOG", "GET", -1) if each[3][0] == b"EVAL")
        self.assertGreater(fields(self.node)["cmdstat_eval.usec"], micros // 2)

    def test_large_requests_and_replies_are_logged(self) -> None:
        size = 1 << 20
        for node in self.cluster.servers:
            client = self.connect(node)
            pipeline(client, "COMMANDLOG RESET large-request", "COMMANDLOG RESET large-reply")
            client.call("SET", A, "x" * size)
            client.call("GET", A)
            client.call("EVAL", READ_TWICE, 1, A)
            client.call("ECHO", "x" * size)
            client.call("GET", B)
            replies = client.call("COMMANDLOG", "GET", -1, "large-reply")
            self.assertEqual([(each[3][0], each[2]) for each in replies],
                             [(name, size + 12) for name in (b"ECHO", b"EVAL", b"GET")])
            self.assertEqual([each[3][0] for each in client.call("COMMANDLOG", "GET", 5, "large-request")],
                             [b"ECHO", b"SET"])
        self.refused("type should be", self.client, "COMMANDLOG", "LEN", "fast")

    def test_waitaof_has_the_replicas_sync(self) -> None:
        for client in self.clients:
            self.assertEqual(pipeline(client, f"SET {A} 1", f"MSET {B} 1 {C} 1", "WAITAOF 1 2 0")[-1], [1, 2])
            self.assertEqual(client.call("EVAL", "return redis.call('waitaof', 1, 2, 0)", 0), [0, 0])
        waiting = self.block(self.node, "WAITAOF", 1, 3, 1_000_000)
        self.check({"blocked_clients": 1, "clients_in_timeout_table": 1})
        waiting.close()
        self.wait_blocked(0)

    def test_slots_are_scanned_counted_and_flushed(self) -> None:
        keys = sorted([A.encode(), B.encode(), b"{%s}2" % A.encode(), *KEYS])
        self.client.call("MSET", *(word for key in keys for word in (key, 1)))
        slot = self.client.call("CLUSTER", "KEYSLOT", A)

        def scan(*options: object) -> list[bytes]:
            cursor, found = self.client.call("CLUSTERSCAN", 0, *options)
            while cursor != b"0":
                cursor, more = self.client.call("CLUSTERSCAN", cursor, *options)
                found += more
            return sorted(found)
        self.assertEqual(scan("COUNT", 2), keys)
        self.assertEqual(scan("MATCH", "key:*", "TYPE", "string"), sorted(KEYS))
        self.assertEqual(scan("SLOT", slot), [A.encode(), b"{%s}2" % A.encode()])
        self.refused("Invalid cursor", self.client, "CLUSTERSCAN", 5)

        stats = [each for client in self.clients
                 for each in client.call("CLUSTER", "SLOT-STATS", "SLOTSRANGE", 0, 16383)]
        self.assertEqual((len(stats), sum(each[1][1] for each in stats)), (16384, len(keys)))
        self.assertEqual(self.cluster.leader_of(A).call("CLUSTER", "SLOT-STATS", "ORDERBY", "key-count", "LIMIT", 1),
                         [[slot, [b"key-count", 2]]])
        self.refused("Only KEY-COUNT", self.client, "CLUSTER", "SLOT-STATS", "ORDERBY", "cpu-usec")

        pipeline(self.client, "SELECT 3", f"SET {A} 1", f"SET {NEAR_A} 1")
        self.assertEqual(pipeline(self.client, f"CLUSTER FLUSHSLOT {slot}", "DBSIZE", "SELECT 0", "DBSIZE"),
                         ["OK", 1, "OK", len(keys) - 2])
        follower = self.connect(self.node)
        self.eventually(lambda: pipeline(follower, "READONLY", "SELECT 3", f"EXISTS {A}")[-1], 0)


class OneRedis(ThreeNodes):
    def test_info_keyspace_covers_the_cluster_even_while_nodes_are_down(self) -> None:
        fleet = self.enterContext(cluster("one-redis"))
        first, *others = fleet.servers

        def keyspace(node: server.Server) -> Any:
            return [part for part in node.info().get("db0", "").split(",") if not part.startswith("avg_ttl")]
        expected = [f"keys={len(KEYS)}", "expires=1", "subexpiry=1"]
        first.call("MSET", *(word for key in KEYS[1:] for word in (key, 1)))
        pipeline(self.connect(first), "HSET key:0 f 1", "HEXPIRE key:0 1000 FIELDS 1 f", "EXPIRE key:1 1000")
        for node in fleet.servers:
            self.eventually(lambda: keyspace(node), expected)

        # A cursor leads a cluster client to the leader.
        moved = 0
        for node in fleet.servers:
            client = self.enterContext(resp.Connection(node.ports["redis-cluster"]))
            client.send("CLUSTERSCAN", client.call("CLUSTERSCAN", 0)[0])
            moved += str(client.read_or_error()).startswith("MOVED 0 ")
        self.assertEqual(moved, NODES - 1)

        # The node's own replicas stand in for dead leaders, and learn of a commit only with the next heartbeat.
        self.assertIsNone(why_replicas_differ(fleet, PARTITIONS))
        # Each thread keeps its own last answers, and a connection stays with its thread.
        client = self.connect(first)
        self.eventually(lambda: b"keys=40," in client.call("INFO", "keyspace"), True)
        for node in others[:2]:
            node.kill()
        self.assertIn(b"keys=40,", client.call("INFO", "keyspace"))
        self.eventually(lambda: client.call("CLUSTER", "MEMBERS").count(b"disconnected"), 2)
        self.refused("has no majority", client, "SHUTDOWN", "SAFE")


if __name__ == "__main__":
    main()
