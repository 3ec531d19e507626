"""Backups of a single server, and the guards of a restore."""

import operator
import os
import pathlib
import random
import re
import subprocess
import sys
import unittest.mock

import fixture
from loomtools import case, real_redis, reference, resp, server
from loomtools.deployment import STEADY, Deployment
from loomtools.wait import poll, wait_until

LIBRARY = "#!lua name=shop\nredis.register_function('answer', function() return 42 end)"


class OneServer(fixture.Backups):
    def setUp(self) -> None:
        super().setUp()
        self.source = self.single()
        self.target = self.single("--hash-max-listpack-entries", "2", "--list-max-listpack-size", "3")

    def test_all_types_deadlines_tags_and_functions_return(self) -> None:
        many = " ".join(f"{number} m{number}" for number in range(300))
        with resp.Connection(self.source.port) as client:
            client.call_all([command.split() for command in (
                "SET string text PXAT 99999999999999", f"RPUSH list {many}", f"SADD set {many}", f"ZADD zset {many}",
                f"HSET hash {many}", "HPEXPIREAT hash 99999999999999 FIELDS 1 7", "XADD stream 1-1 a b",
                "XGROUP CREATE stream group 0", "XREADGROUP GROUP group reader STREAMS stream >",
                "CACHE.TAG list red blue", "SELECT 3", "SET other 3")])
        self.source.call("FUNCTION", "LOAD", LIBRARY)
        self.assertEqual(self.succeeds(self.source, "backup", self.file)["bytes"], self.file.stat().st_size)
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.assertEqual(self.succeeds(self.target, "restore", self.file)["keys"], 7)
        for command in ("PEXPIRETIME string", "LRANGE list 0 -1", "SCARD set", "ZRANGE zset 0 -1 WITHSCORES",
                        "HPEXPIRETIME hash FIELDS 2 7 8", "XPENDING stream group", "CACHE.TAGS list", "FCALL answer 0"):
            self.assertEqual(self.target.call(*command.split()), self.source.call(*command.split()), command)
        self.assertIn("keys=1,", resp.info(self.target.port)["db3"])

    def fill_for_valkey(self) -> list[str]:
        """Returns reads of all that it has written."""
        later = 99999999999999
        self.source.call("FUNCTION", "LOAD", LIBRARY)
        self.source.call("XADD", "stream", "IDMP", "producer", "message", "*", "a", "b")
        for name, value in ("small", b"x"), ("large", os.urandom(300_000)):  # A large value has its own encoder.
            self.source.call("HSET", name, "a", value, "b", "2")
            self.source.call("HPEXPIREAT", name, later, "FIELDS", 1, "a")
        self.source.call("CACHE.TAG", "small", "red")
        return ["FCALL answer 0", "XRANGE stream - +", "HMGET small a b", "HMGET large a b",
                "HPEXPIRETIME small FIELDS 2 a b", "HPEXPIRETIME large FIELDS 2 a b"]

    def test_a_backup_says_if_valkey_cannot_load_it_and_one_for_valkey_is_restored(self) -> None:
        self.assertNotIn(b"Valkey", self.run_admin(self.source, "backup", self.file).stderr)
        reads = self.fill_for_valkey()
        self.assertRegex(self.run_admin(self.source, "backup", self.file).stderr, b"Valkey cannot load.*--valkey")
        self.fails("--valkey or", self.source, "backup", self.file, "--valkey", "--redis-indexes")
        ended = self.run_admin(self.source, "backup", self.file, "--valkey")
        self.assertEqual((ended.returncode, b"Valkey" in ended.stderr), (0, False), ended.stderr)
        self.succeeds(self.target, "restore", self.file)
        for read in map(str.split, [*reads, "CACHE.TAGS small"]):
            self.assertEqual(self.target.call(*read), self.source.call(*read), read)

    def test_valkey_loads_its_backup_with_the_deadlines_of_fields(self) -> None:
        program = reference.find(reference.VALKEY) or self.skipTest("REDIS_PEERS has no Valkey")
        cluster = self.enterContext(Deployment(sys.argv[1], STEADY, view="forwarding", partitions=2))
        for self.source in self.source, cluster.servers[0]:
            reads = self.fill_for_valkey()
            self.succeeds(self.source, "backup", self.folder / "dump.rdb", "--valkey")
            with real_redis.single("", "--dir", str(self.folder), program=program) as valkey:
                for read in map(str.split, reads):
                    self.assertEqual(valkey.servers[0].call(*read), self.source.call(*read), read)

    def test_users_and_settings_return_without_locking_the_operator_out(self) -> None:
        self.source.call("CONFIG", "SET", "maxmemory", "1gb", "notify-keyspace-events", "Ex")
        self.source.call("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+get", "(~log:* +set)")
        self.source.call("ACL", "SETUSER", "default", "-flushdb")
        self.succeeds(self.source, "backup", self.file)
        report = self.succeeds(self.target, "restore", self.file)
        self.assertEqual(self.target.call("ACL", "GETUSER", "shop"), self.source.call("ACL", "GETUSER", "shop"))
        self.assertEqual(self.target.call("FLUSHDB"), "OK")
        self.assertEqual(self.target.call("CONFIG", "GET", "notify-keyspace-events")[1], b"xE")
        self.assertEqual(self.target.call("CONFIG", "GET", "maxmemory")[1], b"0")
        self.assertRegex("\n".join(report["notes"]), "maxmemory 1073741824")

    def test_a_disabled_default_user_stays_disabled(self) -> None:
        self.succeeds(self.source, "backup", self.file)
        self.target.call("ACL", "SETUSER", "root", "on", ">secret", "~*", "&*", "+@all")
        self.target.call("ACL", "SETUSER", "default", "off")
        with unittest.mock.patch.dict(os.environ, LOOMADMIN_USER="root", LOOMADMIN_PASSWORD="secret"):
            self.succeeds(self.target, "restore", self.file)
        self.assertRaisesRegex(Exception, "NOAUTH", self.target.call, "DBSIZE")

    def test_a_value_above_the_limits_is_found_before_anything_is_deleted(self) -> None:
        for each in (self.source, self.target):
            each.call("CONFIG", "SET", "proto-max-bulk-len", "1mb")
        self.source.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        self.source.call("RPUSH", "list", os.urandom(700_000), os.urandom(700_000))
        self.succeeds(self.source, "backup", self.file)
        self.target.call("SET", "key", "kept")
        self.fails("proto-max-bulk-len", self.target, "restore", self.file, "--overwrite", "--yes")
        self.assertEqual(self.target.call("GET", "key"), b"kept")
        self.target.call("CONFIG", "SET", "proto-max-bulk-len", "2mb")
        self.succeeds(self.target, "restore", self.file, "--overwrite", "--yes")
        self.assertEqual(self.target.call("LLEN", "list"), 2)

    def assert_untouched(self, message: str) -> None:
        self.target.call("SET", "key", "kept")
        self.fails(message, self.target, "restore", self.file, "--overwrite", "--yes")
        self.assertEqual(self.target.call("KEYS", "*"), [b"key"])

    def test_every_limit_of_the_target_is_checked_first(self) -> None:
        self.source.call("RPUSH", "list", *(os.urandom(1 << 20) for _ in range(17)))
        self.succeeds(self.source, "backup", self.file)
        self.target.call("ACL", "SETUSER", "default", "-restore.finish")  # As a target without pieces.
        for name, value, message in (
                ("maxmemory", "8mb", "--no-memory-check"), ("maxmemory-clients", "8mb", "maxmemory-clients"),
                ("client-query-buffer-limit", "8mb", "client-query-buffer-limit"),
                ("client-output-buffer-limit", "normal 8mb 0 0", "client-output-buffer-limit"),
                ("maxmemory-process", "128mb", "maxmemory-clients to 18mb")):
            before = self.target.call("CONFIG", "GET", name)[1]
            self.target.call("SET", "key", "kept")
            self.target.call("CONFIG", "SET", name, value)
            with self.subTest(name):
                self.fails(message, self.target, "restore", self.file, "--overwrite", "--yes")
                self.assertEqual(self.target.call("KEYS", "*"), [b"key"])
            self.target.call("CONFIG", "SET", name, before)
        self.target.call("CONFIG", "SET", "maxmemory-clients", "18mb")
        self.succeeds(self.target, "restore", self.file, "--overwrite", "--yes")

    def test_large_values_need_only_small_buffers(self) -> None:
        parts = [os.urandom(100_000) for _ in range(90)]
        pairs = [each for number, part in enumerate(parts) for each in (str(number).encode(), part)]
        self.source.call("SET", "string", b"".join(parts), "EX", 9000)
        for command, words in (("RPUSH", parts), ("SADD", parts), ("HSET", pairs), ("ZADD", pairs)):
            self.source.call(command, command, *words)
        self.succeeds(self.source, "backup", self.file)
        self.target.call("CONFIG", "SET", "proto-max-bulk-len", "1mb", "maxmemory-clients", "4mb")
        self.succeeds(self.target, "restore", self.file)
        self.assertEqual(self.target.call("LINDEX", "RPUSH", -1), parts[-1])
        self.target.call("LSET", "RPUSH", 50, "other")
        self.fails("not in the backup", self.target, "restore", self.file)
        self.assertNotIn("cmdstat_unlink", str(self.target.call("INFO", "commandstats")))

    @case.measures_memory
    def test_a_restore_holds_a_large_value_at_most_twice(self) -> None:
        for _ in range(200):  # The members are small, so the heap keeps them after they are freed.
            self.source.call("SADD", "set", *(os.urandom(480) for _ in range(1000)))
        self.succeeds(self.source, "backup", self.file)
        with subprocess.Popen(fixture.admin(self.target, "restore", self.file), stdout=subprocess.DEVNULL) as tool:
            has_ended = operator.itemgetter(0)
            pid, status, usage = poll(lambda: os.wait4(tool.pid, os.WNOHANG), has_ended, fixture.WAIT_SECONDS)
            tool.kill()
        self.assertEqual((pid, status), (tool.pid, 0))
        # Two copies and the program take 2.3 times the file.
        self.assertLess(usage.ru_maxrss * 1024, 3 * self.file.stat().st_size)

    def test_missing_rights_are_found_first(self) -> None:
        self.source.call("SET", "other", "1")
        self.source.call("FUNCTION", "LOAD", LIBRARY)
        self.source.call("ACL", "SETUSER", "shop")
        self.succeeds(self.source, "backup", self.file)
        self.enterContext(unittest.mock.patch.dict(os.environ, LOOMADMIN_USER="operator", LOOMADMIN_PASSWORD="pw"))
        for rules in ("~* -restore", "~* -dump", "~* -function|load", "~* -acl|setuser", "~shop:*"):
            self.target.call("ACL", "SETUSER", "operator", "reset", "on", ">pw", "+@all", *rules.split())
            with self.subTest(rules):
                self.assert_untouched("NOPERM")

    def test_invalid_contents_are_found_first(self) -> None:
        def record(kind: int, *texts: bytes) -> bytes:
            return bytes([kind]) + b"".join(bytes([len(text)]) + text for text in texts)

        for contents, message in ((record(0xf5, b"#!lua name=a\n("), "compiling"),
                                  (record(0xfa, b"loomcache-user", b"user a +nothing"), "nothing"),
                                  (record(0xfa, b"loomcache-setting", b"timeout soon"), "timeout"),
                                  (record(16, b"hash", b"no listpack"), "'hash'")):
            self.file.write_bytes(b"REDIS0010" + contents + b"\xff" + bytes(8))
            with self.subTest(message):
                self.assert_untouched(message)

    def test_the_backup_user_of_the_manual_reads_settings_but_no_password(self) -> None:
        without_settings = {name: value for name, value in os.environ.items() if not name.startswith("LOOMCACHE_")}
        with unittest.mock.patch.dict(os.environ, without_settings, clear=True):  # The backup would count them.
            self.source = self.single()
        manual = pathlib.Path(server.ROOT, "docs/operate/backups.md").read_text()
        self.source.call("ACL", "SETUSER", *re.findall("^user (backup .*)", manual, re.MULTILINE)[0].split())
        self.source.call("CONFIG", "SET", "timeout", "777", "requirepass", "hidden")
        with resp.Connection(self.source.port) as client:
            client.call("AUTH", "backup", "a-long-password")
            self.assertRaisesRegex(resp.ReplyError, "NOPERM", client.call, "CONFIG", "GET", "requirepass")
            self.assertNotIn("hidden", str(client.call("OVERVIEW", "SETUP")))
        with unittest.mock.patch.dict(os.environ, LOOMADMIN_USER="backup", LOOMADMIN_PASSWORD="a-long-password"):
            self.succeeds(self.source, "backup", self.file)
        self.assertEqual(self.succeeds(self.target, "restore", self.file)["settings"], 1)
        self.assertEqual(self.target.call("CONFIG", "GET", "timeout")[1], b"777")

    def test_the_configuration_of_a_cluster_still_decides_after_a_restore(self) -> None:
        for name in ("same", "changed", "added"):
            self.source.call("ACL", "SETUSER", name, "on", ">old")
        self.source.call("CONFIG", "SET", "timeout", "777")
        self.succeeds(self.source, "backup", self.file)
        included = self.folder / "included.conf"
        included.write_text("user same on >old\nuser changed on >new\ntimeout 777\n")
        with fixture.running(2, "--include", str(included), "--cluster-view", "one-redis", "--partitions", "1",
                             "--wal-segment-size", "1mb") as fleet:
            node = fleet.servers[0]
            self.succeeds(node, "restore", self.file)
            included.write_text("")
            node.stop()
            node.start().wait_ready(fixture.WAIT_SECONDS)
            self.assertEqual(node.call("ACL", "USERS"), [b"added", b"default"])
            self.assertEqual(node.call("CONFIG", "GET", "timeout")[1], b"0")

    def test_a_link_is_not_replaced(self) -> None:
        (self.folder / "other").write_text("kept")
        self.file.symlink_to("other")
        self.fails("is a link", self.source, "backup", self.file)
        self.assertEqual(self.file.read_text(), "kept")

    def test_a_user_who_may_not_list_users_is_told_what_to_do(self) -> None:
        self.source.call("ACL", "SETUSER", "backup", "on", ">secret", "+sync", "+replconf", "+ping", "+info")
        with unittest.mock.patch.dict(os.environ, LOOMADMIN_USER="backup", LOOMADMIN_PASSWORD="secret"):
            self.fails("--no-users", self.source, "backup", self.file)
            self.assertEqual(os.listdir(self.folder), [])
            self.succeeds(self.source, "backup", self.file, "--no-users", "--no-settings")

    def test_other_keys_are_deleted_only_with_overwrite(self) -> None:
        self.source.call("SET", "key", "old")
        self.succeeds(self.source, "backup", self.file)
        for key in ("key", "extra"):
            self.target.call("SET", key, "new")
            self.fails("--overwrite", self.target, "restore", self.file)
            self.fails("--yes", self.target, "restore", self.file, "--overwrite")
            self.assertEqual(self.target.call("GET", key), b"new")
            self.succeeds(self.target, "restore", self.file, "--overwrite", "--yes")
            self.assertEqual(self.target.call("MGET", "key", "extra"), [b"old", None])

    def test_one_changed_key_among_many_batches_is_found_with_and_without_digests(self) -> None:
        fixture.fill(self.source, 20_000)
        self.succeeds(self.source, "backup", self.file)
        self.succeeds(self.target, "restore", self.file)
        self.assertNotIn("cmdstat_dump", self.target.info("commandstats"))
        value = self.target.call("GET", "key:12345")
        for rule in "+dump.digest", "-dump.digest":
            self.target.call("ACL", "SETUSER", "default", rule)
            for change in ("SETRANGE", "key:12345", 0, "?"), ("EXPIRE", "key:12345", 10_000):
                self.target.call(*change)
                self.fails("keys: 1,", self.target, "restore", self.file)
                self.target.call("SET", "key:12345", value)
            self.assertEqual(self.succeeds(self.target, "restore", self.file)["keys"], 20_000)

    def test_a_damaged_file_changes_nothing(self) -> None:
        self.source.call("SET", "key", "precious")
        whole = self.run_admin(self.source, "backup", "-").stdout
        self.target.call("SET", "key", "kept")
        partial = whole[:9] + b"\xfa\x0floomcache-slots\x050-100\xff" + bytes(8)
        module = whole[:9] + b"\x07\x01k\x01\x00\xff" + bytes(8)
        for damaged, message in ((whole[:-12], "truncated"), (whole.replace(b"precious", b"previous"), "checksum"),
                                 (partial, "only the slots 0-100"), (module, "a module's value")):
            self.file.write_bytes(damaged)
            self.fails(message, self.target, "restore", self.file, "--overwrite", "--yes")
            self.assertEqual(self.target.call("GET", "key"), b"kept")
        self.succeeds(self.target, "restore", "-", "--overwrite", "--yes", given=whole)
        self.assertEqual(self.target.call("GET", "key"), b"precious")

    def test_a_file_of_redis_loads_only_if_the_target_has_its_databases(self) -> None:
        with real_redis.single(str(self.folder / "redis"), "--bind", "127.0.0.1", "--databases", "32",
                               program=reference.choose()) as redis:
            with resp.Connection(redis.servers[0].port) as client:
                client.call_all([command.split() for command in (
                    "SADD set a b", "ZADD zset 1.5 a", "HSET hash a 1 b 2 c 3", "RPUSH list 1 2 3 4", "XADD log * a b",
                    "XGROUP CREATE log group 0", "XREADGROUP GROUP group reader STREAMS log >", "SET gone 1 PX 300",
                    "SELECT 20", "SET far away", "SAVE")])
            os.rename(self.folder / "redis/dump.rdb", self.file)
        self.target.call("SET", "key", "kept")
        self.fails("database 20", self.target, "restore", self.file, "--overwrite", "--yes")
        self.assertEqual(self.target.call("GET", "key"), b"kept")
        roomy = self.single("--databases", "32")
        self.succeeds(roomy, "restore", self.file)
        self.assertEqual(roomy.call("EXISTS", "set", "zset", "hash", "list", "log"), 5)

    def test_a_killed_restore_can_be_repeated(self) -> None:
        fixture.fill(self.source, 10000)
        self.succeeds(self.source, "backup", self.file)
        with subprocess.Popen(fixture.admin(self.target, "restore", self.file), stdout=subprocess.DEVNULL) as restore:
            wait_until(lambda: self.target.call("DBSIZE") > 0, fixture.WAIT_SECONDS, "the first keys")
            restore.kill()
        self.target.call("DEL", "key:7")  # Keys are missing even if the kill came late.
        self.succeeds(self.target, "restore", self.file)
        self.assertEqual(self.target.call("DBSIZE"), 10000)

    def test_the_backup_of_a_cache_makes_no_store_evict(self) -> None:
        self.succeeds(self.single("--profile", "cache", "--tiering-max-disk", "1gb"), "backup", self.file)
        self.assertIn("maxmemory-policy", str(self.succeeds(self.target, "restore", self.file)["notes"]))
        for name, value in ("maxmemory-policy", b"noeviction"), ("tiering-max-disk", b"0"):
            self.assertEqual(self.target.call("CONFIG", "GET", name)[1], value)

    def test_some_keys_return_to_a_cluster_that_keeps_its_others(self) -> None:
        fixture.fill(self.source, 100)
        self.succeeds(self.source, "backup", self.file)
        fleet = self.enterContext(fixture.running(3, *fixture.ELECTING))
        for pattern in "key:1?", "key:2?":
            self.assertEqual(self.succeeds(fleet.servers[0], "restore", self.file, "--match", pattern)["keys"], 10)
        wait_until(lambda: sum(node.call("DBSIZE") for node in fleet.servers) == 20, fixture.WAIT_SECONDS, "20 keys")
        self.fails("no key of the backup matches", fleet.servers[0], "restore", self.file, "--match", "kye:*")

    def test_the_checklist_for_production_asks_for_a_backup(self) -> None:
        for is_open in True, False:
            ended = self.run_admin(self.source, "check", "--production")
            self.assertEqual((ended.returncode, b"no-password" in ended.stdout), (1, True))
            self.assertEqual(b"never-backed-up" in ended.stdout, is_open)
            self.succeeds(self.source, "backup", self.file)

    def test_evicted_keys_fail_the_restore(self) -> None:
        fixture.fill(self.source, 100, random.Random(1).randbytes(100_000))
        self.succeeds(self.source, "backup", self.file)
        self.target.call("CONFIG", "SET", "maxmemory", "4mb", "maxmemory-policy", "allkeys-lru")
        self.fails("evicted keys", self.target, "restore", self.file, "--no-memory-check")

    def test_retention_deletes_only_its_own_files_and_only_after_success(self) -> None:
        others = ["loomcache-2020.rdb", "loomcache-eu-20200101T000000Z.rdb", "loomcache-20200101T000000Z.rdb.keep"]
        for name in [*others, "loomcache-20200101T000000Z.rdb", "loomcache-20200102T000000Z.rdb"]:
            (self.folder / name).touch()
        self.target.call("ACL", "SETUSER", "default", "-sync")
        self.fails("NOPERM", self.target, "backup", "--into", self.folder, "--keep", 1)
        self.assertEqual(len(os.listdir(self.folder)), 5)
        self.source.call("SET", "key", "value")
        newest = os.path.basename(self.succeeds(self.source, "backup", "--into", self.folder, "--keep", 2)["file"])
        self.assertCountEqual(os.listdir(self.folder), [*others, "loomcache-20200102T000000Z.rdb", newest])
        reported = self.source.call("OVERVIEW", "STATUS")
        for field in (b"cluster", b"last-backup", b"bytes"):
            reported = reported[reported.index(field) + 1]
        self.assertEqual(reported, (self.folder / newest).stat().st_size)
        self.assertEqual(self.succeeds(self.target, "restore", "--latest", self.folder)["keys"], 1)


if __name__ == "__main__":
    case.main(programs=2)
