"""Eviction in a cluster: across partitions and threads, on followers, and beside the last release."""

import random
import sys
import unittest
from collections.abc import Sequence
from functools import partial

from fixture import ThreeNodes, pipeline
from loomtools import forwarding, resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.wait import wait_until
from released import RELEASED

MB = 1 << 20
LIMIT = 8 * MB
VALUE = random.Random(1).randbytes(2000)  # It does not shrink.
BATCH = 50
CACHE = ("--appendonly", "no", "--save", "", "--maxmemory", str(LIMIT))


def names(prefix: str, count: int) -> list[str]:
    return [f"{prefix}:{number}" for number in range(count)]


def each(client: resp.Connection, command: str, keys: Sequence[str], *rest: object) -> list[object]:
    replies = []
    for first in range(0, len(keys), BATCH):
        batch = keys[first:first + BATCH]
        client.send_all((command, key, *rest) for key in batch)
        replies += [client.read() for _ in batch]
    return replies


def is_stored(client: resp.Connection, keys: Sequence[str]) -> bool:
    """Sets the keys in one pipeline. Raises any error but TRYAGAIN."""
    client.send_all(("SET", key, VALUE) for key in keys)
    replies = [client.read_or_error() for _ in keys]
    stored = [resp.checked(reply) for reply in replies if not str(reply).startswith("TRYAGAIN")]
    return len(stored) == len(keys)


def read_and_fill(client: resp.Connection, keys: Sequence[str]) -> int:
    """Returns the hits."""
    missing = [key for key, size in zip(keys, each(client, "STRLEN", keys)) if size == 0]
    each(client, "SET", missing, VALUE)
    return len(keys) - len(missing)


def data_bytes(node: server.Server) -> int:
    return int(node.info()["used_memory_dataset"])


class Eviction(ThreeNodes):
    def start_cache(self, policy: str, partitions: int, *arguments: str) -> resp.Connection:
        settings = [*STEADY, *CACHE, "--maxmemory-policy", policy, *arguments]
        self.fleet = self.enterContext(Deployment.with_sentinel(sys.argv[1], settings, partitions))
        return self.connect(self.fleet.servers[0])

    def upgrade_first(self) -> server.Server:
        node: server.Server = self.fleet.servers[0]
        node.stop()
        node.command[0] = sys.argv[1]
        node.start().wait_ready()
        self.fleet.wait_healed()
        return node

    def wait_within_limit(self) -> None:
        self.eventually(lambda: [size for size in map(data_bytes, self.fleet.servers) if size > LIMIT], [])

    def check_hot_partition(self, policy: str, threads: int) -> None:
        client = self.start_cache(policy, 16, "--threads", str(threads))
        each(client, "SET", names("cold", 5000), VALUE)
        if policy == "allkeys-lru":  # It cannot tell the keys of one second apart.
            written = int(client.call("TIME")[0])
            wait_until(lambda: int(client.call("TIME")[0]) > written, WAIT_SECONDS, "a second passes")
        hot = names("{tenant}", 1500)  # Six times the partition's equal share.
        self.eventually(lambda: read_and_fill(client, hot) > 1400, True)
        self.wait_within_limit()
        self.assertEqual(client.call("SET", "large", b"x" * MB), "OK")
        self.wait_within_limit()
        self.assertEqual(client.call("STRLEN", "large"), MB)

    def test_a_hot_partition_and_a_large_value_displace_cold_keys(self) -> None:
        self.check_hot_partition("allkeys-lru", threads=1)

    def test_they_do_so_across_threads_under_lhd(self) -> None:
        self.check_hot_partition("allkeys-lhd", threads=4)

    def test_without_a_policy_one_partition_may_fill_the_node_and_no_more(self) -> None:
        client = self.start_cache("noeviction", 16)

        def outcome(key: str) -> str | None:
            try:
                return str(client.call("SET", key, VALUE))
            except resp.ReplyError as error:
                self.assertRegex(str(error), "^OOM")
                return "full" if max(map(data_bytes, self.fleet.servers)) > 0.95 * LIMIT else None
        outcomes = (wait_until(partial(outcome, key), WAIT_SECONDS, "a node with room takes a write")
                    for key in names("{tenant}", 2 * LIMIT // len(VALUE)))
        self.assertTrue("full" in outcomes)
        self.assertLess(max(map(data_bytes, self.fleet.servers)), 1.01 * LIMIT)

    def test_a_value_that_can_never_fit_fails_its_whole_transaction(self) -> None:
        client = self.start_cache("allkeys-lru", 16)
        huge = b"x" * (LIMIT + MB)
        client.call("MSET", "a", "old", "b", "old", "c", "old")
        for command in (("MSET", "a", "new", "b", huge), ("MSET", "a", huge, "b", huge, "c", "new"),
                        ("EVAL", "redis.call('set', 'a', 'new') redis.call('set', 'b', ARGV[1])", 2, "a", "b", huge)):
            self.refused("^OOM", client, *command)
            self.assertEqual(client.call("MGET", "a", "b", "c"), [b"old"] * 3)

    def test_a_new_limit_acts_before_its_reply_and_lets_transactions_delete(self) -> None:
        for partitions in 1, 16:
            client = self.start_cache("noeviction", partitions)
            keys = names("key", 100)
            for _ in range(5):
                self.assertEqual(each(client, "SET", keys, VALUE), ["OK"] * len(keys))
                client.call("CONFIG", "SET", "maxmemory", 1)
                self.refused("^OOM", client, "SET", keys[0], VALUE)
                self.assertEqual(pipeline(client, "MULTI", "DEL key:1", "UNLINK key:2", "EXEC")[-1], [1, 1])
                client.call("BLPOP", "absent", 0.3)  # The nodes announce their limits meanwhile.
                client.call("CONFIG", "SET", "maxmemory", 0)

    def test_a_full_leader_queues_no_script_that_may_write(self) -> None:
        self.start_cache("noeviction", 1)
        client = self.connect(self.fleet.master())
        pipeline(client, "SET key 1", "CONFIG SET maxmemory 1")
        self.refused("^OOM", client, "SET", "key", 2)
        client.call("MULTI")
        self.refused("^OOM", client, "EVAL", "return redis.call('set', KEYS[1], 2)", 1, "key")
        self.refused("^EXECABORT", client, "EXEC")

    def test_a_lower_limit_evicts_little_more_than_it_must(self) -> None:
        client = self.start_cache("allkeys-lru", 16)
        for _ in range(3):
            client.call("CONFIG", "SET", "maxmemory", 0)
            each(client, "SET", names("key", 7000), VALUE)
            client.call("CONFIG", "SET", "maxmemory", LIMIT)
            self.wait_within_limit()
            client.call("BLPOP", "absent", 0.5)
            self.assertGreater(min(map(data_bytes, self.fleet.servers)), 0.8 * LIMIT)

    def test_a_split_leaves_a_hash_tag_that_does_not_fit_twice(self) -> None:
        client = self.start_cache("allkeys-lru", 2)
        keys = names("{queue}", 2400)
        each(client, "SET", keys, VALUE)
        client.call("CLUSTER", "PARTITIONS", 6)
        self.eventually(lambda: {b"partitions:6", b"slot_moves:0"} <=
                        set(client.call("CLUSTER", "REBALANCE", "STATUS").split()), True)
        self.assertEqual(client.call("DBSIZE"), len(keys))

    def test_followers_know_which_keys_were_read(self) -> None:
        self.start_cache("allkeys-lhd", 1)
        leader = self.fleet.master()
        followers = [node for node in self.fleet.servers if node is not leader]
        client = self.connect(leader)
        each(client, "SET", ["read"], VALUE)

        def followers_know() -> bool:
            client.call("GET", "read")
            each(client, "SET", names("filler", 10), VALUE)
            return all(self.stale_frequency(node, "read") > 5 for node in followers)  # A new key has 5.
        self.eventually(followers_know, True)

    def stale_frequency(self, node: server.Server, key: str) -> int:
        with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
            client.call("READONLY")
            return int(client.call("OBJECT", "FREQ", key) or 0)

    @unittest.skipUnless(RELEASED, "RELEASED_SERVER is not set")
    def test_nodes_of_the_last_release_stay_within_their_limit(self) -> None:
        settings = [*forwarding.FOR_TESTS, *STEADY, *ELECTING, *CACHE, "--maxmemory-policy", "allkeys-lru"]
        self.fleet = self.enterContext(Deployment.partitioned(RELEASED, settings))
        client = self.connect(self.upgrade_first())
        keys = names("key", 8000)
        for first in range(0, len(keys), BATCH):
            # The last release is not optimised, so on a busy machine a pipeline's locks may expire.
            wait_until(partial(is_stored, client, keys[first:first + BATCH]), WAIT_SECONDS, "the keys are stored")
        self.wait_within_limit()
        self.eventually(lambda: min(map(data_bytes, self.fleet.servers)) > LIMIT // 2, True)


if __name__ == "__main__":
    main()
