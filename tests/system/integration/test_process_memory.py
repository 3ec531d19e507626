"""maxmemory-process, activedefrag and `profile cache` in real processes. Takes the program, then unittest's options."""

import contextlib
import pathlib
import signal
import sys
import unittest

from loomtools import memory_load, resp, server
from loomtools.deployment import Deployment
from loomtools.memory_load import MB, memory_info
from loomtools.wait import wait_until

LIMIT = 128 * MB
CONTAINER = LIMIT * 100 // 85  # The smallest one in which the profile would choose that limit.
CACHE = ["--profile", "cache", "--maxmemory-process", str(LIMIT)]
PATIENT = ["--election-timeout-ms", "5000", "--cluster-election-wait", "60000"]


class ProcessMemory(unittest.TestCase):
    def start(self, *settings: str) -> server.Server:
        return self.enterContext(Deployment(sys.argv[1], settings)).servers[0]

    def writer(self, node: server.Server) -> memory_load.Writer:
        writer = memory_load.Writer(node.port)
        self.addCleanup(writer.close)
        return writer

    def test_a_cache_fits_its_limit_when_sizes_shift_and_clients_are_slow(self) -> None:
        node = self.start(*CACHE)
        writer = self.writer(node)
        writer.fill(LIMIT, 2000)
        clients = memory_load.slow_clients(node.port)
        for client in clients:
            self.addCleanup(client.close)
        for _ in range(200):
            writer.fill(MB // 2, 30000)
            writer.connection.call("SET", "page", memory_load.PAGE)
            # The subscribers share one copy, which must outgrow their eighth of the limit.
            writer.connection.call("PUBLISH", "news", 3 * memory_load.PAGE)
            for client in clients:
                client.step()
        self.assertLess(node.peak_rss_bytes(), CONTAINER)
        self.assertEqual(writer.errors, [])
        self.assertGreater(memory_info(node.port)["evicted_clients"], 0)
        for client in clients:
            client.close()

        def is_full_of_data() -> bool:
            writer.fill(4 * MB, 30000)
            return memory_info(node.port)["process_memory_data"] > LIMIT // 2
        wait_until(is_full_of_data, 120, "the keys get their memory back")
        files = pathlib.Path(node.directory).rglob("*")
        self.assertLess(sum(file.stat().st_size for file in files if file.name != "reserve"), MB)

    def test_garbage_of_scripts_and_tracked_keys_leave_the_memory_to_the_keys(self) -> None:
        node = self.start(*CACHE)
        client = self.enterContext(resp.Connection(node.port, timeout=120))
        client.call("EVAL", "local t = {} for i = 1, 30 do t[i] = string.rep('x', 1000000) .. i end return 1", 0)
        self.assertLess(memory_info(node.port)["used_memory_lua"], 8 * MB)
        client.call("CLIENT", "TRACKING", "on")
        client.call("MGET", *range(40000))
        wait_until(lambda: memory_info(node.port)["tracking_total_keys"] == LIMIT // 4096, 120,
                   "the table of tracked keys shrinks")

    def test_without_eviction_it_answers_oom_until_keys_are_deleted(self) -> None:
        node = self.start(*CACHE, "--maxmemory-policy", "noeviction", "--activedefrag", "no")
        writer = self.writer(node)
        writer.fill(LIMIT + 20 * MB, 3000)
        self.assertEqual({error[:4] for error in writer.errors}, {b"-OOM"})
        self.assertLess(node.peak_rss_bytes(), CONTAINER)
        full = memory_info(node.port)
        uses = [size for name, size in full.items() if name.startswith("process_memory_")]
        self.assertAlmostEqual(sum(uses), full["used_memory_rss"], delta=LIMIT // 10)
        self.assertEqual(full["evicted_keys"], 0)

        # Larger values fit only after the holes have been closed.
        writer.connection.call("DEL", *(f"key:{number:012}" for number in range(50000) if number % 4))

        def is_full_again() -> bool:
            writer.fill(MB, 20000)
            return memory_info(node.port)["used_memory_dataset"] > full["used_memory_dataset"] * 3 // 4
        wait_until(is_full_again, 120, "the deleted keys make room")
        self.assertLess(node.peak_rss_bytes(), CONTAINER)

    def test_deleted_streams_and_vector_sets_make_room_for_other_values(self) -> None:
        scripts = {"streams": "redis.call('XADD', key, '*', 'f', string.rep('x', 300)) "
                              "redis.call('XGROUP', 'CREATE', key, 'g', 0) "
                              "redis.call('XREADGROUP', 'GROUP', 'g', 'c', 'STREAMS', key, '>')",
                   "vector sets": "for n = 1, 3 do redis.call('VADD', key, 'VALUES', 2, n, 1, 'element' .. n) end"}
        for name, script in scripts.items():
            with self.subTest(name):
                node = self.start(*CACHE, "--maxmemory-policy", "noeviction")
                writer = self.writer(node)
                for first in range(0, 200_000, 1000):
                    writer.connection.send_all([("EVAL", f"local key = KEYS[1] {script}", 1, first + number)
                                                for number in range(1000)])
                    if any([writer.connection.read_or_error() for _ in range(1000)]):
                        break
                full = memory_info(node.port)["used_memory_dataset"]
                self.assertGreater(full, LIMIT // 2)
                shown = memory_info(node.port)
                self.assertGreater(shown["used_memory"] / shown["maxmemory"], 0.9)  # As a monitor computes it.
                for first in range(0, 200_000, 4000):
                    writer.connection.call("DEL", *(key for key in range(first, first + 4000) if key % 4))

                def is_filled_again() -> bool:
                    writer.fill(MB, 8000)
                    return memory_info(node.port)["used_memory_dataset"] > full * 3 // 5
                wait_until(is_filled_again, 60, "the deleted keys make room")

    def test_activedefrag_frees_the_pages_of_every_replica_and_changes_no_value(self) -> None:
        cluster = self.enterContext(Deployment.partitioned(
            sys.argv[1], ["--profile", "cache", "--activedefrag", "no", *PATIENT]))
        writer = self.writer(cluster.servers[0])
        writer.fill(24 * MB, 1500)
        keys = [f"key:{number:012}" for number in range(24 * MB // 1500)]
        writer.connection.call("DEL", *(key for number, key in enumerate(keys) if number % 8))
        values = writer.connection.call("MGET", *keys[::8])

        def holes() -> list[int]:
            return [memory_info(port)["process_memory_fragmentation"] for port in cluster.ports]
        wait_until(lambda: max(holes()) > 12 * MB, 120, "the deletions leave holes")
        self.assertEqual(cluster.total("active_defrag_hits"), 0)
        writer.connection.call("CONFIG", "SET", "activedefrag", "yes")
        wait_until(lambda: max(holes()) < 6 * MB, 120, "all nodes have closed them")
        self.assertEqual(writer.connection.call("MGET", *keys[::8]), values)
        metrics = cluster.servers[0].page("/metrics")
        self.assertIn("\nloomcache_defrag_moves_total ", metrics)
        for name in ('loomcache_memory_use_bytes{use="data"}', "loomcache_memory_process_max_bytes",
                     "loomcache_memory_data_max_bytes"):
            self.assertRegex(metrics, rf"\n{name} [1-9]")

    def test_a_follower_never_holds_its_old_keys_beside_a_snapshot(self) -> None:
        cluster = self.enterContext(Deployment.partitioned(sys.argv[1], [*CACHE, "--partitions", "1", *PATIENT]))
        leader = cluster.leader_of("key")
        follower = next(node for node in cluster.servers if node is not leader)
        writer = self.writer(leader)
        writer.fill(LIMIT, 30000)
        follower.signal(signal.SIGSTOP)
        self.addCleanup(follower.signal, signal.SIGCONT)
        writer.fill(LIMIT // 2, 30000)
        follower.signal(signal.SIGCONT)

        def has_caught_up() -> bool:
            with contextlib.suppress(resp.ReplyError), resp.Connection(follower.port, timeout=120) as connection:
                writer.connection.call("SET", "last", "1")
                connection.call("READONLY")
                return connection.call("GET", "last") == b"1" and writer.connection.call("WAIT", 2, 1000) == 2
            return False
        wait_until(has_caught_up, 120, "the follower catches up")
        self.assertIn("receives a snapshot", follower.log())
        self.assertGreater(memory_info(follower.port)["used_memory_dataset"], LIMIT // 8)
        self.assertLess(max(node.peak_rss_bytes() for node in cluster.servers), CONTAINER)


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
