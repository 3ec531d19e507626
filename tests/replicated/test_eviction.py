"""Eviction in a cluster: across partitions and threads, after a failover, and beside the last release."""

import os
import sys
import unittest
from collections.abc import Sequence

from fixture import ELECTING, STEADY, WAIT_SECONDS, ThreeNodes, info, main, replicated, resp, server

MB = 1 << 20
LIMIT = 8 * MB
VALUE = b"x" * 2000
RELEASED = os.environ.get("RELEASED_SERVER", "")


def names(prefix: str, count: int) -> list[str]:
    return [f"{prefix}:{number}" for number in range(count)]


def each(client: resp.Connection, command: str, keys: Sequence[str], *rest: object) -> list[object]:
    replies = []
    for first in range(0, len(keys), 50):
        batch = keys[first:first + 50]
        client.socket.sendall(b"".join(resp.encode((command, key, *rest)) for key in batch))
        replies += [client.read() for _ in batch]
    return replies


def read_and_fill(client: resp.Connection, keys: Sequence[str]) -> int:
    """Returns the hits."""
    missing = [key for key, size in zip(keys, each(client, "STRLEN", keys)) if size == 0]
    each(client, "SET", missing, VALUE)
    return len(keys) - len(missing)


def data_bytes(node: server.Server) -> int:
    return int(info(node)["used_memory_dataset"])


class Eviction(ThreeNodes):
    def start_cache(self, policy: str, partitions: int, *arguments: str, program: str = "") -> resp.Connection:
        settings = [*STEADY, "--appendonly", "no", "--save", "", "--maxmemory", str(LIMIT), "--maxmemory-policy",
                    policy, *arguments]
        self.fleet = self.enterContext(replicated.LoomCache(program or sys.argv[1], settings, partitions))
        return self.connect(self.fleet.servers[0])

    def wait_within_limit(self) -> None:
        self.eventually(lambda: [size for size in map(data_bytes, self.fleet.servers) if size > LIMIT], [])

    def check_hot_partition(self, policy: str, threads: int) -> None:
        client = self.start_cache(policy, 16, "--threads", str(threads))
        each(client, "SET", names("cold", 5000), VALUE)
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
        keys = iter(names("{tenant}", 100_000))

        def is_full() -> bool:
            try:
                for _ in range(200):
                    client.call("SET", next(keys), VALUE)
            except resp.ReplyError as error:
                self.assertRegex(str(error), "^OOM")
                return max(map(data_bytes, self.fleet.servers)) > 0.95 * LIMIT
            return False
        server.wait_until(is_full, WAIT_SECONDS, "writes are refused")
        self.assertLess(max(map(data_bytes, self.fleet.servers)), 1.01 * LIMIT)

    def test_a_new_leader_knows_which_keys_were_read(self) -> None:
        self.start_cache("allkeys-lhd", 1, *ELECTING)
        leader = self.fleet.master()
        followers = [node for node in self.fleet.servers if node is not leader]
        client = self.connect(leader)
        each(client, "SET", ["read", *names("other", 100)], VALUE)

        def followers_know() -> bool:
            client.call("GET", "read")
            each(client, "EXISTS", names("other", 10))
            each(client, "SET", names("filler", 10), VALUE)
            return all(self.stale_frequency(node, "read") > self.stale_frequency(node, "other:50") for node in followers)
        self.eventually(followers_know, True)

    def stale_frequency(self, node: server.Server, key: str) -> int:
        with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
            client.call("READONLY")
            return int(client.call("OBJECT", "FREQ", key) or 0)

    @unittest.skipUnless(RELEASED, "RELEASED_SERVER is not set")
    def test_nodes_of_the_last_release_stay_within_their_limit(self) -> None:
        self.start_cache("allkeys-lru", 16, program=RELEASED)
        new, old, _ = self.fleet.servers
        new.stop()
        new.command[0] = sys.argv[1]
        new.start().wait_ready()
        self.fleet.wait_complete()
        self.assertEqual(new.call("CONFIG", "SET", "maxmemory-policy", "volatile-lhd"), "OK")
        self.eventually(lambda: info(old)["maxmemory_policy"], "volatile-lru")
        each(self.connect(new), "SET", names("key", 8000), VALUE, "EX", 9000)
        self.wait_within_limit()
        self.assertGreater(data_bytes(old), LIMIT // 2)


if __name__ == "__main__":
    main()
