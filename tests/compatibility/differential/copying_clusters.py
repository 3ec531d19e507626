"""Tests tools/copy-from-redis with clusters, and with LoomCache as the source."""

import os
import random
import sys
from unittest import mock

from copying_fixture import FORWARDING, PEERS, SEED, Copying, fill, main, owners, run, run_in_cluster, slot_of, wait
from copying_live import fragile_writes, syncs
from loomtools import server
from loomtools.server import Server

COUNTERS = [f"INCR n{n}" for n in range(300)]
ONE_REDIS = "--cluster-view one-redis --partitions 1"


def leader(nodes: list[Server]) -> Server:
    found: list[Server] = []

    def is_found() -> bool:
        found.extend(node for node in nodes if node.info()["role"] == "master")
        return bool(found)
    wait(is_found, "a leader")
    return found[0]


def kill_and_heal(node: Server, others: list[Server]) -> None:
    node.kill()
    wait(lambda: all(each.cluster_is_ok() and node.port not in owners(each).values() for each in others), "elections")


class Clusters(Copying):
    def test_a_cluster_takes_any_command_and_survives_a_failover(self) -> None:
        self.follow_through_failover(self.loomcache_cluster())

    def test_a_forwarding_cluster_takes_any_command_and_survives_a_failover(self) -> None:
        self.follow_through_failover(self.loomcache_cluster(FORWARDING))

    def test_a_forwarding_cluster_keeps_the_order_of_commands_across_partitions(self) -> None:
        old, new = self.redis(), self.loomcache_cluster(FORWARDING)
        tool = self.follow(old, new[0])
        steps = ("RPUSH queue{0} done next", "LMOVE queue{0} work{0} LEFT RIGHT", "LREM work{0} 1 done")
        run(old, *[step.format(n) for n in range(50) for step in steps])
        tool.finish()
        self.assert_same(old, new)
        # Repairs keep up with a busy queue, and transactions across partitions would not.
        self.assertEqual([node.info()["transactions_committed"] for node in new], ["0"] * 3)

    def follow_through_failover(self, new: list[Server]) -> None:
        old, chance = self.redis(), random.Random(SEED)
        fill(old)
        tool = self.follow(old, new[0])
        run(old, *fragile_writes(chance, 500), "SWAPDB 0 1", "FLUSHDB", *fragile_writes(chance, 500), "WAIT 1 0")
        with tool.paused():
            run(old, *[f"INCR c{n % 999}" for n in range(20_000)])
        wait(lambda: new[0].answers("KEYS", "c*"), "writes are in flight")
        kill_and_heal(new[0], new[1:])
        run(old, *fragile_writes(chance, 500))
        tool.finish()
        self.assert_same(old, new[1:])

    def test_three_nodes_as_one_target_survive_the_loss_of_the_named_one(self) -> None:
        old, new, chance = self.redis(), self.loomcache_cluster(ONE_REDIS), random.Random(SEED)
        first = leader(new)
        tool = self.follow(old, first)
        run(old, *fragile_writes(chance, 3000))
        first.kill()
        run(old, *fragile_writes(chance, 500))
        tool.finish()
        self.assert_same(old, leader([node for node in new if node is not first]))

    def test_flush_failover_and_slot_migration_at_the_source(self) -> None:
        for program in PEERS:
            with self.subTest(program):
                (first, second, third, spare), new = self.redis_cluster(1, program), self.loomcache()
                spare.call("CLUSTER", "REPLICATE", first.call("CLUSTER", "MYID"))
                wait(lambda: spare.info()["master_link_status"] == "up", "the replica")
                run_in_cluster(first, COUNTERS)
                tool = self.follow(first, new)
                second.call("FLUSHALL")
                run_in_cluster(first, COUNTERS[:100])
                run(first, "INCR b", "WAIT 2 0")
                first.kill()
                spare.call("CLUSTER", "FAILOVER", "TAKEOVER")
                tool.says("has replaced the master")
                run_in_cluster(spare, COUNTERS[:100])
                tool.finish()
                self.assert_same([spare, second, third], new)

                tool = self.follow(second, new, "--replace")
                self.migrate("a", third, second)
                self.assertIn("slots of the old cluster have moved", tool.ends(1))

    def migrate(self, key: str, giver: Server, taker: Server) -> None:
        slot = slot_of(key)
        taker.call("CLUSTER", "SETSLOT", slot, "IMPORTING", giver.call("CLUSTER", "MYID"))
        run(giver, f"SET {key} 1", ["CLUSTER", "SETSLOT", slot, "MIGRATING", taker.call("CLUSTER", "MYID")],
            f"MIGRATE 127.0.0.1 {taker.port} {key} 0 9000")


class FromLoomCache(Copying):
    def test_a_single_server(self) -> None:
        old, new, chance = self.loomcache(), self.redis(), random.Random(SEED)
        fill(old)
        tool = self.follow(old, new)
        run(old, *fragile_writes(chance, 500), "SWAPDB 0 1", "FUNCTION FLUSH", "CLIENT KILL TYPE replica")
        fill(old)
        tool.finish()
        self.assertEqual(syncs(old), (1, 1))
        self.assert_same(old, new)
        self.assert_same_extras(old, new)

    def test_keys_keep_their_tags(self) -> None:
        old, new, scanned, redis = self.loomcache(), self.loomcache(), self.loomcache(), self.redis()
        run(old, "SET before 1", "CACHE.TAG before t", "SET overwritten 1", "CACHE.TAG overwritten t")
        to_new, to_redis = self.follow(old, new), self.follow(old, redis)
        run(old, "SET overwritten 2", "MULTI", "INCR after", "CACHE.TAG after t u", "EXEC")
        to_new.finish()
        self.assertIn("without their tags", to_redis.finish())
        self.assert_same(old, redis)
        self.copy(old, scanned, "--scan").ends()
        for node in new, scanned:
            self.assertEqual(run(node, "CACHE.TAGS before", "CACHE.TAGS overwritten", "CACHE.TAGS after"),
                             [[b"t"], [], [b"t", b"u"]])
        run(old, "ACL SETUSER default -cache.tags")
        self.assertRegex(self.copy(old, self.loomcache(), "--scan").ends(), "without their tags.* NOPERM")

    def test_a_cluster_whose_leaders_change(self) -> None:
        old, new = self.loomcache_cluster(FORWARDING), self.redis()
        run(old[0], *COUNTERS)
        tool = self.follow(old[0], new)
        run(old[0], "FLUSHALL", *COUNTERS[:200], "SWAPDB 0 1", *COUNTERS)
        kill_and_heal(old[0], old[1:])
        run(old[1], *COUNTERS[:100], "DEL n150 n151 n152 n153")
        tool.finish()
        self.assert_same(old[1:], new)

    def test_a_copy_that_ends_during_an_election_is_whole(self) -> None:
        old, new = self.loomcache_cluster(f"{FORWARDING} --election-timeout-ms 4000"), self.redis()
        run(old[0], *COUNTERS)
        tool = self.follow(old[0], new)
        kill_and_heal(old[0], old[1:])
        tool.finish()
        self.assertEqual(new.call("DBSIZE"), len(COUNTERS))

    def test_the_end_includes_a_transaction_whose_coordinator_has_died(self) -> None:
        program = os.path.join(os.path.dirname(sys.argv[1]), "tests", "loomcache_failpoints")
        with mock.patch.dict(os.environ, LOOMCACHE_FAILPOINTS="transaction.committed=crash"):
            old = self.loomcache_cluster(f"{FORWARDING} --partitions 2", program)
        server.Fleet(old, "").wait_settled()
        # If it led a partition, the election would delay the end until the transaction is complete.
        coordinator = next(node for node in old if node.port not in owners(node).values())
        coordinator.may_fail, new = True, self.redis()
        tool = self.follow(next(node for node in old if node is not coordinator), new)
        with self.assertRaises(ConnectionError):
            coordinator.call("MSET", "a", 1, "b", 2)
        tool.finish()
        self.assertEqual(new.call("MGET", "a", "b"), [b"1", b"2"])

    def test_one_redis_of_several_partitions_is_a_target_but_no_source(self) -> None:
        old, new = self.redis(), self.loomcache_cluster(f"{ONE_REDIS} --partitions 4")
        old.call("MSET", "a", 1, "b", 2)
        self.copy(old, new[0]).ends(0)
        self.assertEqual([new[1].call("GET", key) for key in "ab"], [b"1", b"2"])
        self.assertIn("cluster-view forwarding", self.copy(new[0], self.redis()).ends(1))

    def test_through_the_master_port_of_a_follower_the_leader_is_copied(self) -> None:
        old = self.deploy(sys.argv[1], "--partitions 1", view="one-redis", serves=["master"], until="healed")
        first, new = leader(old), self.loomcache()
        first.call("SET", "key", "value")
        follower = next(node for node in old if node is not first)
        tool = self.follow(f"redis://127.0.0.1:{follower.ports['master']}", new)
        self.assertEqual([node for node in old if "psync_replica0" in node.info()], [first])
        tool.finish()
        self.assertEqual(new.call("GET", "key"), b"value")

    def test_three_nodes_as_one_with_repairs_under_writes(self) -> None:
        old, new, chance = self.loomcache_cluster(ONE_REDIS), self.loomcache_cluster(), random.Random(SEED)
        first = leader(old)
        others = [node for node in old if node is not first]
        tool = self.follow(others[0], new[0])
        run(first, *fragile_writes(chance, 100))
        first.kill()
        tool.says("has replaced the master")
        for _ in range(200):
            run(others[0], *fragile_writes(chance, 20))
        self.assertNotIn("full resynchronisation", tool.finish())
        self.assert_same(leader(others), new)


if __name__ == "__main__":
    main()
