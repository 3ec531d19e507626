"""Tiering on three nodes that act as one Redis. tiering_fixture.py names the arguments."""

import os
import re
import time
import unittest

from loomtools import forwarding, growing, resp
from loomtools.case import WAIT_SECONDS
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.server import Server
from loomtools.wait import poll, wait_until
from tiering_fixture import DAMAGED, MB, SCALE, VALUE_BYTES, Tiered, damage, figure, key, main, value

KEYS = range(1500 * SCALE)
FEW = range(200)


class Cluster(Tiered):
    def cluster(self, mode: str, *arguments: str, partitions: int = 1) -> Deployment:
        return self.deploy(*STEADY, "--tiering", mode, *arguments, view="one-redis", partitions=partitions, spare=1)

    def wait_at_rest(self, fleet: Deployment) -> None:
        wait_until(lambda: growing.is_at_rest(fleet.servers), 240, "the cluster is at rest")

    def assert_replicas_equal(self, fleet: Deployment, partitions: int = 1) -> None:
        """A pass has no result for a partition whose leader moves meanwhile, so it may be repeated."""
        def verify() -> str:
            return str([node.call("CLUSTER", "VERIFY") for node in fleet.servers])

        def has_result(text: str) -> bool:
            return text.count(equal) == partitions or bool(re.search("differing=[1-9]", text))
        equal = "replicas=3 equal=2 differing=0 silent=0"
        text = poll(verify, has_result, WAIT_SECONDS)
        self.assertEqual(text.count(equal), partitions, text)

    def wait_cold(self, nodes: list[Server], count: float) -> None:
        for node in nodes:
            self.wait_figure(node, "cold_keys", least=count)


class Followers(Cluster):
    def test_small_changes_do_not_make_them_rewrite_large_values(self) -> None:
        fleet = self.cluster("followers")
        client, follower = self.connect(fleet.master()), fleet.replicas()[0]
        client.call_all([("RPUSH", key(each), *map(value, range(50))) for each in range(30)])
        self.wait_cold([follower], 25)
        before, began = figure(follower, "written_bytes"), time.monotonic()
        for each in range(600):
            client.call_all([("RPUSH", key(each % 30), "x"), ("WAIT", 2, 0)])
        self.assertLess(figure(follower, "written_bytes") - before, (8 + time.monotonic() - began) * MB)

    def test_each_node_leads_some_of_the_default_partitions(self) -> None:
        fleet = self.deploy(*STEADY, "--tiering", "followers", "--partitions", "auto", view="one-redis")
        self.write(fleet.servers[0], KEYS)
        self.wait_cold(fleet.servers, len(KEYS) / 4)

    def test_they_change_cold_values_and_one_of_them_takes_over(self) -> None:
        fleet = self.cluster("followers", *ELECTING)
        leader, followers = fleet.master(), fleet.replicas()
        self.write(leader, KEYS)
        client = self.connect(leader)
        client.call_all([("HSET", f"hash:{each}", "old", value(each)) for each in FEW])
        self.wait_cold(followers, 0.95 * (len(KEYS) + len(FEW)))
        self.assertEqual(figure(leader, "cold_keys"), 0)

        client.call_all([("APPEND", key(each), "tail") for each in FEW])
        client.call_all([("HSET", f"hash:{each}", "new", each) for each in FEW])
        for node in followers:
            self.wait_figure(node, "disk_reads", least=1)
        self.assert_replicas_equal(fleet)
        self.assertEqual([figure(node, "disk_hits") for node in followers], [0, 0])
        self.assertEqual([figure(node, "blocking_reads") for node in fleet.servers], [0, 0, 0])

        leader.kill()
        successor = fleet.master()
        client = self.connect(successor)
        self.assertEqual(client.call("MGET", *map(key, FEW)), [value(each) + b"tail" for each in FEW])
        self.assertEqual(client.call_all([("HMGET", f"hash:{each}", "old", "new") for each in FEW]),
                         [[value(each), b"%d" % each] for each in FEW])
        self.wait_figure(successor, "cold_keys", most=0)  # It warms also the values that nobody asks for.
        self.assert_has(successor, KEYS[len(FEW):])
        leader.start().wait_ready()
        self.wait_cold([leader], 0.9 * len(KEYS))
        self.assert_replicas_equal(fleet)

    @unittest.skipIf(os.environ.get("LOOM_SANITIZER") == "thread", "its allocator reports no holes")
    def test_they_close_the_holes_of_dropped_values(self) -> None:
        fleet = self.cluster("no", "--appendfsync", "everysec")
        leader, follower = fleet.master(), fleet.replicas()[0]
        client = self.connect(leader)
        for first in range(0, 40_000, 1000):  # Every fourth value stays in memory, and keeps its slab.
            client.call_all([("SET", key(each), value(each)[:1000]) if each % 4 else
                             ("HSETEX", key(each), "EX", 1000, "FIELDS", 1, "field", value(each)[:1000])
                             for each in range(first, first + 1000)])
        leader.call("CONFIG", "SET", "tiering", "followers")
        self.eventually(lambda: int(follower.info()["active_defrag_hits"]) > 1000, True)

    def test_cold_values_reach_a_new_node_and_new_partitions(self) -> None:
        fleet = self.cluster("followers")
        leader, (leaving, staying) = fleet.master(), fleet.replicas()
        self.write(leader, KEYS)
        # A leader keeps 64 MB of its log, from which a new node would need no snapshot.
        self.connect(leader).call_all([("SET", "filler", bytes(MB))] * 70 + [("DEL", "filler")])
        # So the snapshot and the split must read from a disk, even if a slow leader hands over during the filler.
        self.force(*fleet.servers)
        self.wait_cold(fleet.servers, 0.95 * len(KEYS))
        self.assert_replicas_equal(fleet)  # No follower holds the log back, so the next checkpoint releases it.
        self.write(leader, [0])
        self.force(*fleet.servers)

        new = fleet.make(3).start().wait_ready()
        self.wait_at_rest(fleet)
        leader.call("CLUSTER", "DRAIN", leaving.call("CLUSTER", "MYID"), timeout=240)
        self.wait_cold([new], 0.95 * len(KEYS))
        self.assertIn("receives a snapshot", new.log())
        self.assert_replicas_equal(fleet)

        leader.call("CLUSTER", "PARTITIONS", 3)
        self.eventually(lambda: growing.fields(leader, "CLUSTER", "STATUS")["cluster_partitions"], "3")
        self.wait_at_rest(fleet)
        self.assert_has(new, KEYS)
        self.assertEqual(staying.call("DBSIZE"), len(KEYS))
        self.assert_replicas_equal(fleet, partitions=3)
        self.assert_never_blocked(leader, staying, new)
        for node in leader, staying, new:  # A split leaves no second copy behind.
            self.wait_figure(node, "disk_bytes", most=1.5 * len(KEYS) * VALUE_BYTES)
        self.wait_figure(leaving, "disk_bytes", most=0)


class Handovers(Cluster):
    def check_that_the_successor_has_the_hot_values(self, fleet: Deployment) -> None:
        leader, hot = fleet.master(), KEYS[:100]
        self.write(leader, KEYS)
        self.wait_cold(fleet.replicas(), 0.5 * len(KEYS))
        written = int(time.time())
        wait_until(lambda: time.time() > written + 2, WAIT_SECONDS, "the clock of accesses has advanced")
        self.assert_has(leader, hot)
        for node in fleet.replicas():
            with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
                client.call("READONLY")
                self.eventually(lambda: client.call("OBJECT", "IDLETIME", key(hot[-1])) <
                                time.time() - written - 1, True)
        leader.call("CLUSTER", "HANDOVER", leader.call("CLUSTER", "MYID"))
        successor = fleet.master()
        self.assert_has(successor, hot)
        self.force(successor)
        self.assertLess(figure(successor, "disk_hits"), len(hot) / 5)

    def test_a_cold_follower_loads_its_values_first(self) -> None:
        self.check_that_the_successor_has_the_hot_values(self.cluster("followers"))

    def test_a_full_follower_makes_room_for_the_hot_values(self) -> None:
        self.check_that_the_successor_has_the_hot_values(self.cluster("yes", "--maxmemory", str(2 * MB * SCALE)))

    def test_a_failover_by_sentinel_warms_one_follower(self) -> None:
        fleet = self.deploy(*STEADY, "--tiering", "followers", view="one-redis", partitions=1, serves=["sentinel"])
        leader, followers = fleet.master(), fleet.replicas()
        self.write(leader, KEYS)
        self.wait_cold(followers, 0.95 * len(KEYS))
        self.connect(leader, "sentinel").call("SENTINEL", "FAILOVER", "mymaster")
        followers.remove(fleet.master())
        self.assertGreater(figure(followers[0], "cold_keys"), len(KEYS) / 2)

    def test_a_cache_comes_back_warm_when_all_nodes_were_stopped(self) -> None:
        fleet = self.cluster("followers", "--profile", "cache", *ELECTING, partitions=4)
        self.write(fleet.servers[0], KEYS)
        fleet.servers[0].stop()
        fleet.servers[1].call("DEL", key(0))
        for node in fleet.servers[1:]:
            node.ask_to_stop()
        for node in fleet.servers[1:]:
            node.check_ended(wait=True)
        fleet.start()
        self.assertEqual(self.missing(fleet.servers[0], KEYS), [0])
        self.assert_replicas_equal(fleet, partitions=4)


class Partitions(Cluster):
    def test_commands_across_partitions_do_not_block(self) -> None:
        fleet = self.cluster("yes", partitions=4)
        client = self.connect(fleet.servers[0])
        a, b, c, d = names = [forwarding.key_in(partition) for partition in range(0, forwarding.PARTITIONS, 4)]
        client.call("MSET", *(word for number, name in enumerate(names) for word in (name, value(number))))
        client.call_all([("SADD", f"{{{name}}}set", value(0), name) for name in (a, d)])
        append = "for _, key in ipairs(KEYS) do redis.call('append', key, 's') end return redis.call('get', ARGV[1])"
        steps: list[tuple[list[tuple[object, ...]], object]] = [
            ([("MGET", *names)], list(map(value, range(4)))),
            ([("MULTI",), ("APPEND", a, "m"), ("GET", b), ("STRLEN", c), ("EXEC",)],
             [VALUE_BYTES + 1, value(1), VALUE_BYTES]),
            ([("EVAL", append, 2, a, b, d)], value(3)),
            ([("SINTER", f"{{{a}}}set", f"{{{d}}}set")], [value(0)]),
            ([("RENAME", a, c)], "OK"),
            ([("COPY", b, d, "REPLACE")], 1),
            ([("MGET", *names)], [None, value(1) + b"s", value(0) + b"ms", value(1) + b"s"])]
        for commands, expected in steps:
            with self.subTest(commands[0][0]):
                self.force(*fleet.servers)
                reads, blocking = fleet.total("tiering_disk_reads"), fleet.total("tiering_blocking_reads")
                self.assertEqual(client.call_all(commands)[-1], expected)
                self.assertGreater(fleet.total("tiering_disk_reads"), reads)
                self.force(*fleet.servers)
                self.assertEqual(fleet.total("tiering_blocking_reads"), blocking)
        self.assert_replicas_equal(fleet, partitions=4)


class Damaged(Cluster):
    def damaged(self, fleet: Deployment, victim: Server) -> None:
        self.write(victim, FEW)
        self.force(*fleet.servers)
        self.wait_cold(fleet.servers, len(FEW))
        damage(victim, value(0))

    def assert_repaired(self, fleet: Deployment, victim: Server, expected: bytes) -> None:
        self.eventually(lambda: figure(victim, "read_errors") > 0, True)
        self.wait_at_rest(fleet)
        self.assert_replicas_equal(fleet)
        with resp.Connection(victim.port, timeout=WAIT_SECONDS) as client:
            self.assertEqual(client.call_all([("READONLY",), ("GET", key(0))])[1], expected)
        self.assert_has(victim, FEW[1:])
        self.assertNotIn("lost a majority", "".join(node.log() for node in fleet.servers))


class Damage(Damaged):
    def test_a_leader_gets_the_value_from_a_peer(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        self.damaged(fleet, leader := fleet.master())
        self.assertEqual(leader.call("GET", key(0)), value(0))
        self.eventually(lambda: "has repaired a value from a peer" in leader.log(), True)
        self.assert_repaired(fleet, leader, value(0))
        self.assertNotIn("receives a snapshot", leader.log())

    def test_a_repaired_document_enters_its_index(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        leader = fleet.master()
        self.connect(leader).call_all([("HSET", key(each), "colour", "red", "body", value(each)) for each in FEW])
        self.force(*fleet.servers)
        self.wait_cold(fleet.servers, len(FEW))
        for number, node in enumerate(fleet.servers):
            damage(node, value(number)[:200])
        leader.call("FT.CREATE", "index", "SCHEMA", "colour", "TAG")
        self.eventually(lambda: leader.answers("FT.SEARCH", "index", "@colour:{red}", "LIMIT", 0, 0), [len(FEW)])

    def test_a_follower_that_cannot_apply_a_change_gets_its_result(self) -> None:
        fleet = self.cluster("yes")
        self.damaged(fleet, follower := fleet.replicas()[0])
        self.assertEqual(fleet.master().call("APPEND", key(0), "tail"), VALUE_BYTES + 4)
        self.assert_repaired(fleet, follower, value(0) + b"tail")


class Huge(Damaged):
    def test_a_huge_value_is_repaired_verified_and_moved(self) -> None:
        fleet = self.cluster("yes")
        leader, parts = fleet.master(), [value(each) for each in range(800)]
        for name in "ab":
            leader.call("RPUSH", name, *parts)
        self.force(*fleet.servers)
        self.wait_cold(fleet.servers, 2)
        self.assert_replicas_equal(fleet)
        damage(leader, parts[400][:200])
        leader.call("CLUSTER", "PARTITIONS", 2)
        self.wait_at_rest(fleet)
        self.assertTrue(leader.call("LRANGE", "a", 0, -1) == leader.call("LRANGE", "b", 0, -1) == parts)


class SeveralFaults(Damaged):
    def test_each_replica_lacks_another_value(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        self.damaged(fleet, leader := fleet.master())
        for number, node in enumerate(fleet.replicas(), 1):
            damage(node, value(number))
        for number in range(3):
            self.eventually(lambda: leader.answers("GET", key(number)), value(number))
        self.assert_repaired(fleet, leader, value(0))

    def test_a_hash_that_peers_encode_in_another_order_is_repaired(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        leader = fleet.master()
        fields = {b"%d" % each: value(1000 + each) for each in range(20)}
        leader.call("HSET", "hash", *(word for pair in fields.items() for word in pair))
        self.force(*fleet.servers)
        self.wait_cold(fleet.servers, 1)
        damage(leader, value(1000))
        self.assertEqual(leader.call("HMGET", "hash", *fields), list(fields.values()))
        self.eventually(lambda: "has repaired a value from a peer" in leader.log(), True)
        self.assert_replicas_equal(fleet)

    def test_both_followers_cannot_apply_a_change(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        leader, (one, other) = fleet.master(), fleet.replicas()
        self.damaged(fleet, one)
        damage(other, value(0))
        self.assertEqual(leader.call("APPEND", key(0), "tail"), VALUE_BYTES + 4)
        for node in one, other:
            self.assert_repaired(fleet, node, value(0) + b"tail")

    def test_a_value_that_no_replica_has_costs_no_other_key(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        self.damaged(fleet, leader := fleet.master())
        for node in fleet.replicas():
            damage(node, value(0))

        def error() -> str:
            with self.assertRaises(resp.ReplyError) as refusal:
                leader.call("GET", key(0), timeout=WAIT_SECONDS)
            return str(refusal.exception)
        self.assertIn(DAMAGED, poll(error, lambda text: "TRYAGAIN" not in str(text), WAIT_SECONDS))
        self.assert_has(leader, FEW[1:])
        self.write(leader, [0])
        self.assert_repaired(fleet, leader, value(0))

    def test_the_last_peer_repairs_a_leader(self) -> None:
        fleet = self.cluster("yes", *ELECTING)
        self.damaged(fleet, leader := fleet.master())
        (absent := fleet.replicas()[0]).kill()
        self.eventually(lambda: "is suspected" in leader.log(), True)
        self.assert_has(leader, FEW)
        absent.start().wait_ready()
        self.assert_repaired(fleet, leader, value(0))


if __name__ == "__main__":
    main()
