"""Tiering on a single server. tiering_fixture.py names the arguments."""

import contextlib
import json
import os
import pathlib
import random
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator, Sequence
from typing import Any

from loomtools import case, dataset, families, real_redis, resp
from loomtools.server import Server
from tiering_fixture import MB, SCALE, VALUE_BYTES, Tiered, damage, figure, file_bytes, key, main, value, value_files

CACHE = ("--profile", "cache")
MAXMEMORY = 8 * MB * SCALE
SMALL_MEMORY = ("--maxmemory", str(MAXMEMORY))
MANY = range(5 * MAXMEMORY // VALUE_BYTES)
FEW = range(200)
needs_redis = unittest.skipUnless(shutil.which("redis-server"), "needs redis-server")


class Capacity(Tiered):
    def check_five_times_the_memory(self, node: Server) -> None:
        self.write(node, MANY)
        self.wait_figure(node, "cold_bytes", least=3.9 * MAXMEMORY)
        self.assert_has(node, MANY)
        self.assertEqual(node.info()["evicted_keys"], "0")
        self.wait_figure(node, "disk_hits", least=len(MANY) * 3 // 4)
        self.wait_figure(node, "cold_bytes", least=3.9 * MAXMEMORY)  # The values that were read leave again.
        self.assert_never_blocked(node)

    def test_a_store_holds_five_times_its_memory_also_after_a_kill(self) -> None:
        node = self.single(*SMALL_MEMORY)
        self.check_five_times_the_memory(node)
        node.call("DEBUG", "TIERING", "AUTO")
        self.write(node, MANY[::7], version=1)
        node.call("DEL", *map(key, MANY[1::7]))
        node.call("APPEND", key(2), "tail")
        node.kill()
        node.start().wait_ready()
        self.assert_has(node, MANY[::7], version=1)
        self.assertEqual(self.missing(node, MANY[1::7]), list(MANY[1::7]))
        self.assertEqual(node.call("GET", key(2)), value(2) + b"tail")
        self.assert_has(node, [each for each in MANY[3:] if each % 7 > 1])
        self.wait_figure(node, "cold_bytes", least=3 * MAXMEMORY)

    def test_a_cache_holds_five_times_its_memory(self) -> None:
        self.check_five_times_the_memory(self.single(*CACHE, *SMALL_MEMORY))

    @case.measures_memory
    def test_files_of_redis_load_although_they_exceed_the_memory(self) -> None:
        limit = 64 * MB
        numbers = range(2 * limit // VALUE_BYTES)
        source = self.deploy().servers[0]
        self.write(source, numbers)
        source.call("SAVE")
        dump = pathlib.Path(source.directory, "dump.rdb").read_bytes()
        for name, tail in ("dump.rdb", b""), ("appendonly.aof", b"tail"):
            with self.subTest(name):
                node = self.deploy("--tiering", "yes", "--maxmemory-process", str(limit), "--rdb-save", "no",
                                   until="created").servers[0]
                pathlib.Path(node.directory).mkdir(exist_ok=True)
                pathlib.Path(node.directory, name).write_bytes(
                    dump + (resp.encode(("APPEND", key(0), tail)) if tail else b""))
                node.start().wait_ready()
                self.assertEqual(node.call("GET", key(0)), value(0) + tail)
                node.kill()
                node.start().wait_ready()
                self.assertEqual(node.call("GET", key(0)), value(0) + tail)
                self.assert_has(node, numbers[1:])

    def test_a_store_with_a_full_disk_refuses_writes_until_keys_are_deleted(self) -> None:
        node = self.single(*SMALL_MEMORY, "--tiering-max-disk", str(3 * MAXMEMORY))
        replies = dataset.pipeline(self.connect(node), [("SET", key(each), value(each)) for each in MANY])
        stored = [each for each in MANY if replies[each] == "OK"]
        self.assertEqual({str(reply).split()[0] for reply in replies}, {"OK", "OOM"})
        self.assertGreater(len(stored) * VALUE_BYTES, 1.5 * MAXMEMORY)
        self.assertLess(len(stored) * VALUE_BYTES, 3 * MAXMEMORY)
        self.assertEqual(sorted(set(MANY) - set(self.missing(node, MANY))), stored)
        self.assertLessEqual(file_bytes(node), 3 * MAXMEMORY)
        self.eventually(lambda: f"tiering-max-disk={3 * MAXMEMORY} " in node.log(), True)
        node.call("DEL", *map(key, stored[::2]))
        self.eventually(lambda: node.answers("SET", "new", value(0)), "OK")

    def test_a_cache_with_a_full_disk_evicts_and_follows_a_lower_limit(self) -> None:
        node = self.single(*CACHE, *SMALL_MEMORY, "--tiering-max-disk", str(4 * MAXMEMORY))
        self.write(node, MANY)
        for limit in 4 * MAXMEMORY, 2 * MAXMEMORY:
            node.call("CONFIG", "SET", "tiering-max-disk", limit)
            self.wait_figure(node, "live_bytes", least=limit / 3, most=limit * 0.7)
            self.wait_figure(node, "disk_bytes", most=limit)
            self.assertGreater(len(MANY) - len(self.missing(node, MANY)), limit / 2 / VALUE_BYTES)
        self.eventually(lambda: node.call("DBSIZE") + int(node.info()["evicted_keys"]), len(MANY))

    def test_the_files_stay_small_under_overwrites_and_go_with_their_keys(self) -> None:
        node, numbers = self.single(*SMALL_MEMORY), MANY[:len(MANY) * 3 // 5]
        self.write(node, numbers)
        versions, generator = dict.fromkeys(numbers, 0), random.Random(1)
        for version in range(1, 7):  # Random keys leave live values in every file.
            chosen = generator.sample(numbers, len(numbers) // 3)
            self.write(node, chosen, version)
            versions |= dict.fromkeys(chosen, version)
        self.wait_figure(node, "disk_bytes", most=1.5 * len(numbers) * VALUE_BYTES)
        self.eventually(lambda: file_bytes(node) == figure(node, "disk_bytes"), True)
        for version in range(7):
            self.assert_has(node, [each for each in numbers if versions[each] == version], version)
        node.call("FLUSHALL")
        self.eventually(lambda: value_files(node), [])

    def test_overwrites_stay_within_the_limit_of_the_disk(self) -> None:
        limit = 4 * MAXMEMORY
        node, numbers = self.single(*SMALL_MEMORY, "--tiering-max-disk", str(limit)), MANY[:len(MANY) * 9 // 20]
        self.write(node, numbers)
        generator = random.Random(1)
        for version in range(1, 80):
            self.write(node, generator.sample(numbers, len(numbers) // 40), version)
            self.assertLessEqual(figure(node, "disk_bytes"), limit)

    def test_small_keys_that_nobody_reads_do_not_empty_the_disk(self) -> None:
        node, pages = self.single(*CACHE, "--maxmemory", "4mb"), range(2000)
        self.write(node, pages)
        client = self.connect(node)
        for step in range(40):
            client.call_all([("SET", f"small:{step}:{each}", "x" * 300) for each in range(500)])
            self.missing(node, pages[step % 10::10])
        self.assertLess(len(self.missing(node, pages)), 0.2 * len(pages))

    def test_a_cache_that_may_not_write_keeps_new_keys_in_memory(self) -> None:
        node = self.single(*CACHE, *SMALL_MEMORY, "--tiering-max-write-rate", "1kb")
        self.write(node, MANY[:len(MANY) // 2])
        self.wait_figure(node, "write_limited", least=1)
        new = MANY[-len(MANY) // 9:]
        for _ in range(6):
            self.write(node, self.missing(node, new))
        self.assertLess(len(self.missing(node, new)), 0.05 * len(new))
        self.assertGreater(figure(node, "cold_keys"), len(MANY) / 10)

    def test_overwrites_do_not_exceed_the_write_rate(self) -> None:
        node = self.single(*CACHE, *SMALL_MEMORY, "--tiering-max-write-rate", "1kb")
        self.write(node, MANY)
        self.wait_figure(node, "write_limited", least=1)
        before = figure(node, "written_bytes")
        for version in range(1, 4):
            self.write(node, MANY, version)
        self.assertLess(figure(node, "written_bytes") - before, MAXMEMORY)

    def test_a_disk_that_is_smaller_than_the_memory_costs_no_key(self) -> None:
        for role in CACHE, ():
            node = self.single(*role, *SMALL_MEMORY, "--tiering-max-disk", str(MAXMEMORY // 4))
            self.write(node, numbers := MANY[:len(MANY) // 7])
            self.assert_has(node, numbers)
            self.assertLessEqual(figure(node, "disk_bytes"), MAXMEMORY // 4)

    def test_huge_values_of_each_type_leave_memory_and_return(self) -> None:
        node = self.single("--maxmemory", "8mb")  # These values do not grow with SCALE.
        client, parts = self.connect(node), [value(each) for each in range(600)]
        pairs = [word for pair in enumerate(parts) for word in pair]
        writes: dict[str, Sequence[object]] = {
            "SET": [b"".join(parts)], "APPEND": [b"".join(parts)], "RPUSH": parts, "SADD": parts, "ZADD": pairs,
            "HSET": pairs, "JSON.SET": ["$", json.dumps([part[:2000].hex() for part in parts])]}
        for name, arguments in writes.items():
            client.call(name, name, *arguments)
        self.wait_figure(node, "cold_keys", least=4)
        self.force(node)
        node.kill()
        node.start().wait_ready()
        lengths = {"STRLEN SET": 600 * VALUE_BYTES, "LLEN RPUSH": 600, "SCARD SADD": 600, "ZCARD ZADD": 600,
                   "HLEN HSET": 600}
        self.assertEqual({command: node.call(*command.split()) for command in lengths}, lengths)
        self.assertEqual(figure(node, "disk_reads"), 0)
        self.assertTrue(node.call("GET", "SET") == node.call("GET", "APPEND") == b"".join(parts))
        for command in "LRANGE RPUSH 0 -1", "SMEMBERS SADD", "ZRANGE ZADD 0 -1", "HVALS HSET":
            self.assertTrue(sorted(node.call(*command.split())) == sorted(parts), command)
        self.assertEqual(node.call("JSON.ARRLEN", "JSON.SET"), 600)
        self.assert_never_blocked(node)

    def test_deep_pipelines_of_cold_reads_get_all_their_answers(self) -> None:
        node = self.single(*SMALL_MEMORY)
        self.write(node, MANY)
        clients = [self.connect(node) for _ in range(8)]
        for number, client in enumerate(clients):
            client.send_all([("GETRANGE", key((each + 1300 * number) % len(MANY)), 1, 0) for each in MANY])
        self.assertEqual({client.read_or_error() for client in clients for _ in MANY}, {b""})

    def test_tiering_is_switched_on_and_off_on_existing_data(self) -> None:
        node, numbers = self.single("--tiering", "no"), MANY[:len(MANY) // 2]
        self.write(node, numbers)
        node.call("SAVE")
        self.assertEqual((node.info("tiering"), value_files(node)), ({"tiering_mode": "no"}, []))
        node.call("CONFIG", "SET", "tiering", "yes", "maxmemory", MAXMEMORY)
        self.wait_figure(node, "cold_bytes", least=1.4 * MAXMEMORY)
        self.assert_has(node, numbers)
        node.call("CONFIG", "SET", "maxmemory", 0, "tiering", "no")
        self.eventually(lambda: (node.info("tiering"), value_files(node)), ({"tiering_mode": "no"}, []))
        node.kill()
        self.assert_has(node.start().wait_ready(), numbers)

    def test_a_start_without_tiering_takes_the_values_back(self) -> None:
        node = self.single()
        self.write(node, FEW)
        self.force(node)
        node.kill()
        node.command += ["--tiering", "no"]
        node.start().wait_ready()
        self.eventually(lambda: value_files(node), [])
        self.assert_has(node, FEW)


class Reads(Tiered):
    def setUp(self) -> None:
        self.node = self.single()
        self.client = self.connect(self.node)
        self.write(self.node, FEW)

    @contextlib.contextmanager
    def from_disk(self, what: str) -> Iterator[None]:
        """The block must read from the disk, and the event loop must not wait for that."""
        with self.subTest(what):
            self.force(self.node)
            reads, blocking = figure(self.node, "disk_reads"), figure(self.node, "blocking_reads")
            yield
            self.assertGreater(figure(self.node, "disk_reads"), reads)
            self.force(self.node)
            self.assertEqual(figure(self.node, "blocking_reads"), blocking)

    def test_commands_that_need_no_value_read_nothing(self) -> None:
        self.client.call("CACHE.SET", "tagged", value(0), "TAGS", 1, "red")
        self.force(self.node)
        self.wait_figure(self.node, "cold_keys", least=len(FEW) + 1)
        expected = {"GET absent": None, "EXISTS key:0 key:1": 2, "DEL key:2": 1, "UNLINK key:3": 1, "TTL key:4": -1,
                    "PEXPIREAT key:4 99999999999999": 1, "PEXPIRETIME key:4": 99999999999999, "PERSIST key:4": 1,
                    "EXPIRE key:5 1000": 1, "EXPIRE key:6 -1": 1, "TYPE key:7": "string", "SET key:8 new": "OK",
                    "SETEX key:9 1000 new": "OK", "MSET key:10 new key:11 new": "OK", "SET key:12 new NX": None,
                    "SCAN 0 COUNT 10000 MATCH key:13 TYPE string": [b"0", [b"key:13"]], "KEYS key:14": [b"key:14"],
                    "CACHE.SET key:15 new TAGS 1 blue": "OK", "CACHE.INVALIDATE red": 1, "EXISTS tagged": 0,
                    "STRLEN key:16": VALUE_BYTES, "RENAME key:17 other": "OK", "MOVE key:18 1": 1}
        for command, reply in expected.items():
            with self.subTest(command):
                reads = figure(self.node, "disk_reads")
                self.assertEqual(self.client.call(*command.split()), reply)
                self.assertEqual(figure(self.node, "disk_reads"), reads)
        self.force(self.node)
        self.assertEqual(figure(self.node, "disk_reads"), 0)  # Nor has the checkpoint of these changes.
        self.assert_has(self.node, [0, 1, 4, 5, 7, 12, 13, 14])
        self.assertGreater(figure(self.node, "disk_reads"), 0)

    def test_cold_collections_tell_their_sizes_also_after_a_restart(self) -> None:
        expected = {}
        for count in 3, 700:
            pairs = [word for each in range(count) for word in (each, each)]
            for add, measure in ("RPUSH", "LLEN"), ("SADD", "SCARD"), ("ZADD", "ZCARD"), ("HSET", "HLEN"):
                expected[measure, f"{add}{count}"] = self.client.call(add, f"{add}{count}", *pairs)
        usage = self.node.call("MEMORY", "USAGE", "ZADD700")
        self.force(self.node)
        self.assertAlmostEqual(self.node.call("MEMORY", "USAGE", "ZADD700"), usage, delta=32)
        self.assertEqual({command: self.node.call(*command) for command in expected}, expected)
        self.assertEqual(figure(self.node, "disk_reads"), 0)
        self.node.kill()
        self.node.command += ["--maxmemory", "1"]
        self.node.start().wait_ready()
        self.assertEqual({command: self.node.call(*command) for command in expected}, expected)
        self.assertEqual(figure(self.node, "disk_reads"), 0)

    def test_no_way_to_name_a_key_blocks_the_event_loop(self) -> None:
        keys, values = list(map(key, FEW)), list(map(value, FEW))
        with self.from_disk("pipeline"):
            self.assertEqual(self.client.call_all([("GET", each) for each in keys]), values)
        with self.from_disk("MGET"):
            self.assertEqual(self.client.call("MGET", *keys), values)
        with self.from_disk("MULTI"):
            replies = self.client.call_all([("MULTI",), ("INCR", "runs"), *(("GET", each) for each in keys), ("EXEC",)])
            self.assertEqual(replies[-1], [1, *values])
        # The script starts over for each key, for up to 32 ms in all. A sanitizer makes each run slower.
        count = 3 if "LOOM_SANITIZER" in os.environ else 20
        script = f"""local found = {{redis.call('incr', 'runs')}}
                    for n = 0, {count - 1} do found[n + 2] = redis.call('get', 'key:' .. n) end
                    return found"""
        with self.from_disk("a script with undeclared keys, which writes first"):
            self.assertEqual(self.client.call("EVAL", script, 0), [2, *values[:count]])
        with self.from_disk("the same in MULTI"):
            replies = self.client.call_all([("MULTI",), ("INCR", "runs"), ("EVAL", script, 0), ("EXEC",)])
            self.assertEqual(replies[-1], [3, [4, *values[:count]]])
        self.client.call("RPUSH", "numbers", *FEW)
        self.client.call_all([("HSET", f"weight:{each}", "w", -each) for each in FEW])
        with self.from_disk("SORT"):
            self.assertEqual(self.client.call("SORT", "numbers", "BY", "weight:*->w", "GET", "key:*"), values[::-1])

    def test_an_index_is_built_and_searched_on_cold_documents(self) -> None:
        text = "word " * 200
        self.client.call_all([("HSET", f"hash:{each}", "n", each, "text", text) for each in FEW])
        self.client.call_all([("JSON.SET", f"json:{each}", "$", json.dumps({"n": each, "text": text})) for each in FEW])
        for kind, path, field in ("hash", "n", "text"), ("json", "$.n", "$.text"):
            with self.from_disk(f"FT.CREATE on {kind}"):
                self.client.call("FT.CREATE", kind, "ON", kind, "PREFIX", 1, kind, "SCHEMA", path, "AS", "n", "NUMERIC")
                self.eventually(lambda: self.node.answers("FT.SEARCH", kind, "@n:[0 999]", "LIMIT", 0, 0), [len(FEW)])
            with self.from_disk(f"FT.SEARCH on {kind}"):
                self.assertEqual(self.client.call("FT.SEARCH", kind, "@n:[7 7]", "RETURN", 1, field),
                                 [1, f"{kind}:7".encode(), [field.encode(), text.encode()]])
            with self.subTest(f"deleting and overwriting a document on {kind}"):
                self.client.call_all([("DEL", f"{kind}:8"), ("SET", f"{kind}:9", "string")])
                self.assertEqual(self.client.call("FT.SEARCH", kind, "@n:[8 10]", "NOCONTENT"),
                                 [1, f"{kind}:10".encode()])
        self.assert_never_blocked(self.node)

    def test_each_family_answers_as_in_memory(self) -> None:
        clients = self.client, self.connect(self.single("--tiering", "no"))
        rounds = range(1 + SCALE)
        samples = [families.lines_of(family, family, rounds) for family in families.SAMPLES]
        for step in range(max(map(len, samples))):
            self.force(self.node)
            for line in (lines[step] for lines in samples if step < len(lines)):
                for client in clients:
                    client.socket.sendall(f"{line}\r\n".encode())
                replies = [client.read() for client in clients]
                if "RAND" not in line:
                    self.assertEqual(replies[0], replies[1], line)
        self.assert_never_blocked(self.node)
        self.assertEqual(*(client.call("DEBUG", "DIGEST-VALUE", *families.SAMPLES) for client in clients))


class Copies(Tiered):
    """Everything that reads all data gets the cold values."""

    def setUp(self) -> None:
        self.node = self.single()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write(self.node, FEW)
        many = " ".join(f"{number} member{number}" for number in range(300))
        self.connect(self.node).call_all([shlex.split(command) for command in (
            f"RPUSH list {many}", f"SADD set {many}", f"ZADD zset {many}", f"HSET hash {many}",
            "PEXPIREAT list 99999999999999", "SELECT 3", f"SET other '{many}'")])
        self.expected = self.data(self.node)
        self.force(self.node)
        self.wait_figure(self.node, "cold_keys", least=len(FEW) + 5)

    def data(self, node: Server) -> dataset.Dataset:
        with resp.Connection(node.port, timeout=case.WAIT_SECONDS) as client:
            return dataset.read(client)

    def assert_is_copy(self, node: Server) -> None:
        self.assertEqual(dataset.differences(self.expected, self.data(node)), {})

    def run_tool(self, command: Sequence[object], code: int = 0) -> str:
        ended = subprocess.run(list(map(str, command)), capture_output=True, text=True, timeout=240, check=False)
        self.assertEqual(ended.returncode, code, ended.stdout + ended.stderr)
        return ended.stdout

    def redis(self, *arguments: str) -> Server:
        node: Server = self.enterContext(real_redis.single("", "--enable-debug-command", "yes", *arguments)).servers[0]
        return node

    @needs_redis
    def test_redis_loads_the_file_of_save(self) -> None:
        self.node.call("SAVE")
        self.assert_never_blocked(self.node)
        shutil.copy(pathlib.Path(self.node.directory, "dump.rdb"), self.folder)
        self.assert_is_copy(self.redis("--dir", str(self.folder)))

    @needs_redis
    def test_a_redis_replica_gets_them_and_their_changes(self) -> None:
        self.node.call("CONFIG", "SET", "repl-diskless-sync-delay", 0)
        replica = self.redis("--replicaof", f"127.0.0.1 {self.node.port}")
        self.eventually(lambda: replica.info()["master_link_status"], "up")
        self.assert_is_copy(replica)
        self.node.call("APPEND", key(0), "tail")
        self.eventually(lambda: replica.call("GET", key(0)), value(0) + b"tail")
        self.assert_never_blocked(self.node)

    def test_a_backup_has_them_and_fails_if_one_is_damaged(self) -> None:
        def admin(node: Server, *arguments: object) -> list[object]:
            return [sys.argv[2], "--address", f"127.0.0.1:{node.port}", "--timeout", 60, *arguments]
        target = self.single("--maxmemory", "400kb")
        self.run_tool(admin(self.node, "backup", self.folder / "backup.rdb"))
        self.assert_never_blocked(self.node)
        self.run_tool(admin(target, "restore", self.folder / "backup.rdb"))
        self.assert_is_copy(target)
        damage(self.node, value(0))
        self.run_tool(admin(self.node, "backup", self.folder / "damaged.rdb"), code=1)
        self.assertEqual([path.name for path in self.folder.glob("damaged*")], ["damaged.rdb.incomplete"])

    def test_a_full_store_takes_its_own_backup(self) -> None:
        node = self.single("--maxmemory", "8mb", "--tiering-max-disk", "30mb")
        with self.assertRaisesRegex(resp.ReplyError, "OOM"):
            self.write(node, range(10_000))
        keys, admin = node.call("DBSIZE"), [sys.argv[2], "--address", f"127.0.0.1:{node.port}"]
        self.run_tool([*admin, "backup", self.folder / "full.rdb"])
        self.run_tool([*admin, "restore", self.folder / "full.rdb", "--overwrite", "--yes"])
        self.assertEqual(node.call("DBSIZE"), keys)

    def test_inspect_verifies_the_value_files_and_changes_nothing(self) -> None:
        def inspect(code: int) -> Any:
            return json.loads(self.run_tool([sys.argv[3], self.node.directory, "--verify", "--json"], code))
        self.node.stop()
        files = value_files(self.node)
        self.assertTrue(inspect(code=0)["sound"])
        self.assertEqual(value_files(self.node), files)
        damage(self.node, value(0))
        self.assertFalse(inspect(code=2)["sound"])


if __name__ == "__main__":
    main()
