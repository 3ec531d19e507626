"""Compression on full servers and clusters. The arguments are the server and loomcache-admin."""

import functools
import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
from collections.abc import Iterable

from loomtools import case, growing, resp
from loomtools.deployment import ELECTING, Deployment
from loomtools.server import Server
from loomtools.wait import poll, wait_until

MB = 1 << 20
ON = ("--compression", "yes", "--save", "")
ROUNDS = int(os.environ.get("LOOM_ROUNDS", "1"))
BATCH = 100


@functools.cache
def words_of(kind: int) -> list[str]:
    chance = random.Random(kind)
    return ["".join(chance.choices("abcdefghijklmnopqrstuvwxyz", k=chance.randint(5, 14))) for _ in range(400)]


@functools.cache
def value(number: int, kind: int = 0) -> bytes:
    """About 2 kB that shrink to a quarter, but only with a dictionary for their kind."""
    words = words_of(kind)
    return json.dumps(dict(zip(words, random.Random(number).choices(words, k=75)), id=number)).encode()


def figure(node: Server, name: str) -> int:
    return int(node.info("compression").get("compression_" + name, 0))


class Compressing(case.Case):
    def start(self, *settings: str, view: str = "single") -> Deployment:
        self.kinds: dict[int, int] = {}  # Of each acknowledged key.
        return self.deploy(*ON, *settings, view=view, serves=["http"], spare=1)

    def write(self, node: Server, numbers: range, kind: int = 0) -> bool:
        """Returns False once the server is full."""
        with resp.Connection(node.port, timeout=120) as client:
            for first in range(0, len(numbers), BATCH):
                batch = numbers[first:first + BATCH]
                client.send_all(("SET", f"doc:{each}", value(each, kind)) for each in batch)
                replies = {each: client.read_or_error() for each in batch}
                errors = {each: str(reply) for each, reply in replies.items() if isinstance(reply, resp.ReplyError)}
                self.kinds |= {each: kind for each in batch if each not in errors}
                self.assertEqual([text for text in errors.values() if not text.startswith("OOM")], [])
                if errors:
                    return False
        return True

    def fill(self, node: Server, kind: int = 0) -> None:
        self.assertFalse(self.write(node, range(max(self.kinds, default=0) + 1, 10_000_000), kind))

    def delete(self, node: Server, numbers: Iterable[int]) -> None:
        with resp.Connection(node.port, timeout=120) as client:
            client.call_all([("DEL", f"doc:{each}") for each in numbers if self.kinds.pop(each) >= 0])

    def assert_has_all(self, node: Server) -> None:
        numbers = list(self.kinds)
        with resp.Connection(node.port, timeout=120) as client:
            for first in range(0, len(numbers), BATCH):
                batch = numbers[first:first + BATCH]
                found = client.call_all([("GET", f"doc:{each}") for each in batch])
                self.assertEqual([each for each, got in zip(batch, found) if got != value(each, self.kinds[each])], [])


class Single(Compressing):
    def test_a_full_cache_holds_more_and_reading_every_key_evicts_next_to_none(self) -> None:
        node = self.start("--profile", "cache", "--maxmemory", "8mb").servers[0]
        self.assertTrue(self.write(node, range(30_000)))
        keys = node.call("DBSIZE")
        self.assertGreater(keys * len(value(0)), 2 * 8 * MB)
        script = "local n = 0 for _, key in ipairs(redis.call('keys', '*')) do n = n + #redis.call('get', key) end"
        node.call("EVAL", script, 0)
        self.connect(node).call_all([("GETRANGE", f"doc:{each}", 0, 0) for each in range(30_000)])
        self.assertGreater(node.call("DBSIZE"), 0.98 * keys)

    @case.measures_memory
    def test_a_full_store_keeps_everything_without_the_setting_until_it_fits_plain(self) -> None:
        node = self.start("--maxmemory-process", "80mb").servers[0]
        self.fill(node)
        self.assertGreater(len(self.kinds) * len(value(0)), 60 * MB)
        node.kill()
        node.command += ["--compression", "no"]
        node.start().wait_ready()
        self.assert_has_all(node)
        self.assertLess(node.peak_rss_bytes(), 88 * MB)
        self.assertEqual(node.info("compression")["compression_mode"], "ending")
        self.refused("OOM", node, "SET", "more", value(0))
        self.delete(node, list(self.kinds)[2000:])
        self.eventually(lambda: node.info("compression")["compression_mode"], "no")
        self.assert_has_all(node)

    @case.measures_memory
    def test_work_on_many_keys_does_not_empty_a_cache(self) -> None:
        node = self.start("--profile", "cache", "--maxmemory-process", "80mb").servers[0]
        client, names = self.connect(node), [f"doc:{each}" for each in range(3000)]
        for number, name in enumerate(names):
            client.call_all([("SET", name, value(number) * 30), ("HSET", "h" + name, "text", value(number) * 15)])
        self.refused("OOM", client, "MGET", *names)
        client.call("EVAL", "for i = 0, 2999 do redis.call('hincrby', 'hdoc:' .. i, 'reads', 1) end", 0)
        self.assertEqual(node.call("DBSIZE"), 2 * len(names))

    def test_reads_between_writes_do_not_lift_the_limit_of_a_store(self) -> None:
        node = self.start("--maxmemory", "8mb").servers[0]
        self.fill(node)
        client = self.connect(node)
        for number in range(100):
            names = [f"doc:{each}" for each in range(number % 10 * 500, number % 10 * 500 + 500)]
            client.send_all([("SUNION", *names), ("SET", number, random.Random(number).randbytes(30_000))])
            for _ in range(2):
                client.read_or_error()
        self.assertLess(node.call("EXISTS", *range(100)), 30)

    @case.measures_memory
    def test_field_deadlines_do_not_take_the_room_for_reads_from_a_full_store(self) -> None:
        node = self.start("--maxmemory-process", "80mb").servers[0]
        client, names = self.connect(node), [f"hash:{each}" for each in range(10_000)]
        for number, name in enumerate(names):
            client.call("HSET", name, "text", value(number))
        self.fill(node)
        for name in names:
            client.send("HEXPIRE", name, 9999, "FIELDS", 1, "text")
            if (reply := client.read_or_error()) != [1]:
                self.assertRegex(str(reply), "^OOM")
                break
        replies = client.call_all([("MULTI",), *(("HGET", name, "text") for name in names[-300:]), ("EXEC",)])
        self.assertEqual(replies[-1][-1], value(len(names) - 1))

    def test_a_cache_loses_no_key_to_a_lower_limit_that_comes_with_the_setting(self) -> None:
        node = self.start("--profile", "cache", "--compression", "no").servers[0]
        self.write(node, range(20_000))
        node.call("CONFIG", "SET", "compression", "yes", "maxmemory", "20mb")
        wait_until(lambda: int(node.info("memory")["used_memory_dataset"]) < 20 * MB, 60, "the values fit")
        self.assert_has_all(node)

    def test_a_backup_that_fits_only_compressed_is_restored(self) -> None:
        source, target = (self.start("--maxmemory", "8mb", "--compression", mode).servers[0] for mode in ("yes", "no"))
        self.assertTrue(self.write(source, range(8000)))
        for node, command in (source, "backup"), (target, "restore"):
            subprocess.run([sys.argv[2], "--address", f"127.0.0.1:{node.port}", command, source.directory + "/backup"],
                           check=True, capture_output=True, stdin=subprocess.DEVNULL)
        self.assert_has_all(target)

    def test_reports_show_the_gain_and_sizes_of_keys_do_not(self) -> None:
        node = self.start("--compression", "no", "--report-prefixes", "doc:").servers[0]
        self.write(node, range(3000))
        node.call("SET", "doc:short", value(0)[:300])

        def sizes() -> list[int]:
            return [node.call("MEMORY", "USAGE", key) for key in ("doc:1", "doc:short")]

        def reported_ratio() -> float:
            row = resp.fields(resp.fields(node.call("CACHE.REPORT", "COMPRESSION"))["prefixes"][0])
            return float(row["compressed-bytes"] / row["plain-bytes"])

        plain_sizes, estimate = sizes(), reported_ratio()
        node.call("CONFIG", "SET", "compression", "yes")
        wait_until(lambda: figure(node, "keys") == 3001 and reported_ratio() < 0.4, 60, "all have the dictionary")
        self.assertLess(estimate, 0.45)
        self.assertEqual(sizes(), plain_sizes)
        self.assertIn("prefix=doc:,keys=", node.info("compression")["compression_prefix0"])
        self.assertIn('loomcache_compression_plain_bytes{prefix="doc:"}', node.page("/metrics"))
        node.call("FLUSHALL")
        self.eventually(lambda: figure(node, "dictionary_bytes"), 0)

    def test_a_tenant_sees_no_total_that_would_confirm_a_guess(self) -> None:
        node = self.start().servers[0]
        self.write(node, range(100))
        for name, keys, sees in ("tenant", "~doc:own:*", False), ("monitor", "resetkeys", True), ("app", "~*", True):
            node.call("ACL", "SETUSER", name, "on", ">secret", "+@all", keys)
            client = self.connect(node)
            client.call("AUTH", name, "secret")
            for text in client.call("INFO", "ALL"), client.call("EVAL", "return redis.call('info')", 0):
                self.assertIn(b"maxmemory_policy:", text)
                for field in b"used_memory", b"process_memory", b"compressed_bytes":
                    self.assertEqual(field in text, sees, field)
            for command in ("MEMORY STATS", "MEMORY DOCTOR", "MEMORY MALLOC-STATS", "OVERVIEW STATUS",
                            "OVERVIEW HISTORY", "CACHE.REPORT MISSES", "CACHE.REPORT LARGE", "CACHE.REPORT PREFIXES"):
                client.send(*command.split())
                self.assertEqual(str(client.read_or_error()).startswith("NOPERM"), not sees, command)


class Cluster(Compressing):
    @case.measures_memory
    def test_a_full_store_survives_kills_and_lost_disks_while_its_data_changes(self) -> None:
        fleet = self.start("--maxmemory-process", "80mb", *ELECTING, view="one-redis")
        self.fill(fleet.master())
        for kind in range(1, ROUNDS + 1):
            self.delete(fleet.master(), list(self.kinds)[::3])
            self.fill(fleet.master(), kind)
            for loses_disk in False, True:
                node = fleet.master()
                node.kill()
                if loses_disk:
                    shutil.rmtree(node.directory)
                    os.mkdir(node.directory)
                fleet.master()
                node.start()
                wait_until(lambda: node.answers("PING") and figure(node, "keys") > 0.9 * len(self.kinds), 120,
                           "it has the keys again")
                wait_until(lambda: growing.is_at_rest(fleet.servers), 120, "it votes")
            self.assert_has_all(fleet.master())
            for node in fleet.servers:
                self.assertLess(node.peak_rss_bytes(), 88 * MB)
                self.assertNotIn("does not fit into memory", node.log())
            print(f"round {kind}: {len(self.kinds)} keys", flush=True)

    @case.measures_memory
    def test_a_script_across_partitions_deletes_strings_without_expanding_them(self) -> None:
        fleet = self.deploy(*ON, "--maxmemory-process", "100mb", view="one-redis", partitions=4)
        client = self.connect(fleet.master())
        keys = [f"doc:{number}" for number in range(3000)]
        for number, key in enumerate(keys):
            client.call("SET", key, value(number) * 30)
        self.assertEqual(client.call("EVAL", "return redis.call('get', KEYS[1])", 9, *keys[:9]), value(0) * 30)
        self.assertEqual(client.call("EVAL", "return redis.call('del', unpack(KEYS))", len(keys), *keys), len(keys))

    def test_a_full_store_splits_onto_a_fourth_node(self) -> None:
        self.split("--maxmemory", "24mb")

    @case.measures_memory
    def test_a_store_of_full_processes_splits_onto_a_fourth_node(self) -> None:
        self.split("--maxmemory-process", "96mb")  # 80 MB, and the pool.

    def split(self, *limit: str) -> None:
        fleet = self.start(*limit, *ELECTING, view="one-redis")
        self.fill(fleet.master())
        node = fleet.make(3).start().wait_ready()
        has_share = poll(lambda: figure(node, "keys") > len(self.kinds) / 2 and growing.is_at_rest(fleet.servers),
                         bool, 240)
        self.assertTrue(has_share, growing.fields(node, "CLUSTER", "REBALANCE", "STATUS"))
        self.assertTrue(self.write(fleet.master(), range(1_000_000, 1_002_000)))
        self.assert_has_all(node)


class Auto(Compressing):
    """Nothing sets `compression` here."""

    def start(self, *settings: str, view: str = "single") -> Deployment:
        self.kinds = {}
        return self.deploy("--profile", "cache", *settings, view=view, spare=1)

    def write_slowly(self, fleet: Deployment, count: int, budget_bytes: int) -> None:
        """A cache evicts when writes outrun the background."""
        def has_followed(node: Server) -> bool:
            return int(node.info("memory")["used_memory_dataset"]) < budget_bytes * 0.85

        for first in range(0, count, 500):
            self.assertTrue(self.write(fleet.master(), range(first, first + 500)))
            wait_until(lambda: all(map(has_followed, fleet.servers)), 60, "the values are compressed")

    def test_a_cache_compresses_only_once_it_is_short_of_memory(self) -> None:
        fleet = self.start("--maxmemory", "16mb")
        node = fleet.servers[0]
        self.write(node, range(4000))
        self.assert_has_all(node)
        self.assertEqual((node.info("compression")["compression_mode"], figure(node, "keys")), ("auto", 0))
        self.write_slowly(fleet, 14_000, 16 * MB)
        for _ in range(2):
            self.assert_has_all(node)
            self.assertEqual(node.call("MGET", "doc:1", "absent", "doc:1", "doc:1"), [value(1), None, *[value(1)] * 2])
        self.assertEqual(node.info("stats")["evicted_keys"], "0")
        node.call("FLUSHALL")
        self.eventually(lambda: figure(node, "dictionary_bytes"), 0)

    def test_a_server_that_may_not_evict_or_is_told_no_does_not_compress(self) -> None:
        for settings in ("--maxmemory-policy", "noeviction"), ("--compression", "no"):
            node = self.start("--maxmemory", "4mb", *settings).servers[0]
            self.write(node, range(5000))
            self.assertEqual(node.info("compression"), {"compression_mode": "no"})
            self.assertLess(node.call("DBSIZE") * len(value(0)), 4 * MB)

    def test_data_that_does_not_shrink_keeps_its_room(self) -> None:
        def keys_held(*settings: str) -> int:
            node = self.start("--maxmemory", "8mb", *settings).servers[0]
            for first in range(0, 60_000, 1000):
                self.connect(node).call_all([("SET", f"blob:{each}", random.Random(each).randbytes(300))
                                             for each in range(first, first + 1000)])
            return int(node.call("DBSIZE"))

        self.assertGreater(keys_held(), 0.99 * keys_held("--compression", "no"))

    def test_a_restart_and_a_restore_keep_keys_that_fit_only_compressed(self) -> None:
        fleet, target = self.start("--maxmemory", "32mb", "--save", "3600 1"), self.start("--maxmemory", "32mb")
        self.write_slowly(fleet, 25_000, 32 * MB)
        source = fleet.servers[0]
        source.stop()
        source.start().wait_ready()
        files = pathlib.Path(source.directory, "checkpoints").glob("*.sst")
        self.assertLess(sum(file.stat().st_size for file in files), 32 * MB)
        self.assert_has_all(source)
        for node, command in (source, "backup"), (target.servers[0], "restore"):
            subprocess.run([sys.argv[2], "--address", f"127.0.0.1:{node.port}", command, source.directory + "/backup"],
                           check=True, capture_output=True, stdin=subprocess.DEVNULL)
        self.kinds = dict.fromkeys(range(25_000), 0)
        self.assert_has_all(target.servers[0])

    def test_the_replay_of_a_log_evicts_no_key_that_has_fitted(self) -> None:
        fleet = self.start("--maxmemory", "16mb", "--appendonly", "yes")
        self.write_slowly(fleet, 14_000, 16 * MB)
        node = fleet.servers[0]
        node.kill()
        node.start().wait_ready()
        self.assert_has_all(node)

    def test_a_tenant_sees_the_memory_and_a_right_guess_shrinks_no_more(self) -> None:
        fleet = self.start("--maxmemory", "16mb", "--enable-debug-command", "yes")
        node = fleet.servers[0]
        node.call("ACL", "SETUSER", "tenant", "on", ">secret", "+@all", "~doc:own:*", "%W~doc:drop:*")
        self.write_slowly(fleet, 10_000, 16 * MB)
        client = self.connect(node)
        client.call("AUTH", "tenant", "secret")
        self.assertIn(b"used_memory:", client.call("INFO", "memory"))
        client.call("MEMORY", "STATS")
        node.call("DEBUG", "COMPRESSION", "FORCE")
        wait_until(lambda: figure(node, "keys") == 10_000, 60, "all values are compressed")

        def bytes_of(key: str, guess: bytes) -> int:
            keys, before = figure(node, "keys"), figure(node, "compressed_bytes")
            client.call("SET", key, guess)
            wait_until(lambda: figure(node, "keys") > keys, 60, "it is compressed")
            return figure(node, "compressed_bytes") - before

        client.call("SET", "doc:drop:1", value(1))  # It stays plain.
        self.assertGreater(bytes_of("doc:own:right", value(1)), 0.8 * bytes_of("doc:own:wrong", value(1, kind=1)))
        self.assertEqual(figure(node, "keys"), 10_002)

    @case.measures_memory
    def test_a_crashed_node_returns_to_a_full_cache_that_evicts_next_to_nothing(self) -> None:
        fleet = self.start("--maxmemory-process", "120mb", *ELECTING, view="one-redis")
        self.write_slowly(fleet, 45_000, int(fleet.master().info("memory")["maxmemory_data"]))
        self.assertTrue(self.write(fleet.master(), range(45_000, 90_000)))
        keys, node = fleet.master().call("DBSIZE"), fleet.master()
        node.kill()
        fleet.master()
        node.start()
        wait_until(lambda: node.answers("PING") and figure(node, "keys") > keys / 2, 120, "it has the keys again")
        wait_until(lambda: growing.is_at_rest(fleet.servers), 120, "it votes")
        self.assertGreater(fleet.master().call("DBSIZE"), 0.85 * keys)
        for each in fleet.servers:
            self.assertLess(each.peak_rss_bytes(), 128 * MB)
            self.assertNotIn("does not fit into memory", each.log())


if __name__ == "__main__":
    case.main(programs=2)
