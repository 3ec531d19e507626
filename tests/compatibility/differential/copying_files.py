"""Tests tools/copy-from-redis with RDB files and append-only files."""

import os
import pathlib
import struct

from copying_fixture import FORWARDING, LIBRARY, PEERS, Copying, Tool, fill, main, major, run, wait
from loomtools import resp, server
from old_payloads import crc64


def rdb(records: bytes) -> bytes:
    body = b"REDIS0009" + records + b"\xff"
    return body + struct.pack("<Q", crc64(body))


def aof(*commands: str) -> bytes:
    return b"".join(resp.encode(command.split(), "latin-1") for command in commands)


class Files(Copying):
    def file(self, data: bytes, name: str = "data") -> pathlib.Path:
        path = self.folder() / name
        path.write_bytes(data)
        return path

    def test_a_mistake_in_the_arguments_shows_no_password(self) -> None:
        for word, says in (("redis://:sesame@127.0.0.1", "Too many"), ("--password=sesame", "--password"),
                           ("-asesame", "-a")):
            output = Tool(self.folder(), "old", "new", word).ends(2)
            self.assertIn(says, output)
            self.assertNotIn("sesame", output)

    def test_rdb_files_of_all_peers(self) -> None:
        for program in PEERS:
            with self.subTest(program):
                old, new = self.redis("", program), self.loomcache()
                fill(old)
                old.answers("XNACK", "stream3", "g", "FAIL", "IDS", 1, old.call("XPENDING", "stream3", "g")[1])
                for _ in range(2):
                    old.answers("XADD", "stream3", "IDMP", "producer", "message", "*", "f", "v")
                old.call("SAVE")
                self.copy(f"{old.directory}/dump.rdb", new).ends()
                for node in old, new:  # LoomCache gives released entries to a consumer.
                    run(node, "XAUTOCLAIM stream3 g c 0 0")
                self.assert_same(old, new)
                self.assert_same_extras(old, new)

    def test_tags_are_copied_where_they_exist_and_a_partial_file_is_named(self) -> None:
        path = self.file(rdb(b"\xfa\x0floomcache-slots\x040-99" b"\xfa\x0eloomcache-tags\x04\x01t\x01u"
                             b"\x00\x01a\x01v" b"\x00\x01b\x01v"))
        new, redis = self.loomcache(), self.redis()
        self.assertRegex(self.copy(path, new).ends(), 'only the slots "0-99".* overlap.* older values')
        self.assertEqual(run(new, "CACHE.TAGS a", "CACHE.TAGS b"), [[b"t", b"u"], []])
        self.assertIn("without their tags", self.copy(path, redis).ends())
        self.assertEqual(redis.call("MGET", "a", "b"), [b"v", b"v"])

    def test_lru_and_lfu(self) -> None:
        path = self.file(rdb(b"\xf8\x50\x00\x00\x04idle\x01v" b"\xf9\xc8\x00\x03hot\x01v"))
        lru, lfu = (self.loomcache(f"--maxmemory-policy allkeys-{each} --lfu-decay-time 0") for each in ("lru", "lfu"))
        for new in lru, lfu:
            self.copy(path, new).ends()
        self.assertGreater(lru.call("OBJECT", "IDLETIME", "idle"), 4000)
        self.assertEqual(lfu.call("OBJECT", "FREQ", "hot"), 200)

    def test_the_first_version_has_seconds_text_scores_and_no_checksum(self) -> None:
        path = self.file(b"REDIS0001\xfe\x02\xfd\xff\xff\xff\x7f\x01\x01l\x02\x01a\xc0\x07"
                         b"\x03\x01z\x02\x01a\x031.5\x01b\xfe" b"\x09\x01h\x07\x01\x01f\x01\x00v\xff"
                         b"\xfd\x01\x00\x00\x00\x00\x04gone\x01v\xff", "dump.rdb")
        new = self.loomcache()
        self.copy(path, new).ends()
        self.assert_same(self.redis(f"--dir {path.parent}"), new)
        self.assertEqual(run(new, "SELECT 2", "DBSIZE")[1], 3)

    def test_append_only_files_keep_keys_that_were_prolonged(self) -> None:
        for program, preamble in [(PEERS[0], "no"), *((program, "yes") for program in PEERS)]:
            with self.subTest(program=program, preamble=preamble):
                old = self.redis(f"--appendonly yes --appendfsync no --aof-use-rdb-preamble {preamble}", program)
                fill(old)
                hashes = ["hash3", "hash700"] * (major(old) >= 8)
                run(old, "SET kept 1 PX 200", "SET gone 1 PX 200", *[f"HPEXPIRE {h} 200 FIELDS 1 4" for h in hashes],
                    "BGREWRITEAOF", *[f"HPERSIST {h} FIELDS 1 4" for h in hashes], "INCR gone", "INCR kept",
                    "RENAME kept renamed", "EXPIRE renamed 9000", "MULTI", "SELECT 1", "SET a 1 EX 9000", "EXEC",
                    "MOVE a 2", "SET b 1", "FLUSHDB", "SELECT 0", "RPUSH list x",
                    "XADD stream700 MAXLEN ~ 9 LIMIT 200 * limit 1", "SET timer 1 PX 200")
                old.answers("FUNCTION", "LOAD", LIBRARY.format("second", 2))
                wait(lambda: old.info()["aof_rewrite_in_progress"] == "0" and not old.call("GET", "timer"), "rewrite")
                path = f"{old.directory}/{'appendonlydir' if major(old) >= 7 else 'appendonly.aof'}"
                new = self.loomcache()
                for options in (), ("--replace",):
                    self.copy(path, new, *options).ends()
                    self.assert_same(old, new)
                    self.assert_same_extras(old, new)

    def test_swapdb_needs_an_empty_target(self) -> None:
        path, new = self.file(aof("SET a 1 PXAT 4000000000000", "SWAPDB 0 1")), self.loomcache()
        self.copy(path, new).ends()
        self.assertEqual(run(new, "DBSIZE", "SELECT 1", "PEXPIRETIME a"), [0, "OK", 4000000000000])
        self.assertIn("cannot apply SWAPDB", self.copy(path, new, "--replace").ends(1))

    def test_a_cluster_takes_files_but_no_command_across_slots(self) -> None:
        old, new = self.redis("--appendonly yes --appendfsync no"), self.loomcache_cluster()
        fill(old)
        run(old, "BGREWRITEAOF", "MSET a 1 b 2 c 3 d 4", "DEL c d", "MULTI", "INCR a", "INCR b", "EXEC")
        wait(lambda: old.info()["aof_rewrite_in_progress"] == "0", "rewrite")
        self.copy(f"{old.directory}/appendonlydir/appendonly.aof.manifest", new[0]).ends()
        self.assert_same(old, new)
        output = self.copy(self.file(aof("SET a 1", "RENAME a b")), new[0], "--replace").ends(1)
        self.assertRegex(output, 'offset 27, key "a" .* RENAME: CROSSSLOT.* Start a Redis')

    def test_a_forwarding_cluster_takes_commands_across_slots_in_order(self) -> None:
        steps = ("SADD set{0} {0}", "SUNIONSTORE union{0} set{0}", "SET name{0} first PXAT 4000000000000",
                 "SORT union{0} GET name* STORE sorted{0}", "RENAME name{0} renamed{0}", "APPEND renamed{0} x")
        path = self.file(aof(*[step.format(n) for n in range(20) for step in steps], "SWAPDB 0 1"), "appendonly.aof")
        new = self.loomcache_cluster(FORWARDING)
        server.Fleet(new, "").wait_settled()  # A handover may stop the load, as documented.
        self.copy(path, new[0]).ends()
        self.assert_same(self.redis(f"--appendonly yes --dir {path.parent}"), new)

    def test_each_key_goes_to_its_leader(self) -> None:
        """Forwarding limits the size of values, and a user without CONFIG cannot tell whether it is on."""
        path = self.file(aof(*[f"INCR n{n}" for n in range(100)]), "appendonly.aof")
        new = self.loomcache_cluster()
        for node in new:
            node.call("ACL", "SETUSER", "default", "-config")
        self.copy(path, new[0]).ends()
        self.assert_same(self.redis(f"--appendonly yes --dir {path.parent}"), new)

    def test_a_damaged_file_writes_nothing(self) -> None:
        new, good = self.loomcache(), b"\x00\x01a\x01v"
        for data, name, message in (
                (rdb(good).replace(b"v", b"w"), "a", "offset 15: the checksum does not match.* backup"),
                (rdb(good + b"\x00\x01b\x3f"), "a", 'offset 14: the file is truncated.* key "b" '),
                (rdb(good + b"\x1c\x01b\x00"), "a", 'offset 14: key "b" .* unsupported type 28.*; delete'),
                (aof("SET a 1") + b"junk\r\n", "a", 'offset 27, near key "a" .* redis-check-aof'),
                (b"\x1f\x8b", "a", "gzip; decompress"), (b"", "dump.rdb", "is empty"),
                (b"file a", "a.manifest", "line 1"),
                (b"file lost seq 1 type b", "a.manifest", '"lost": No such file')):
            self.assertRegex(self.copy(self.file(data, name), new).ends(1), message)
            self.assertEqual(new.call("DBSIZE"), 0)

    def test_a_modules_value_is_named_and_the_rest_is_loaded(self) -> None:
        new, module = self.loomcache(), b"\x81modulxyz\x02\x01\x05\x01s\x0412345678\x00"
        output = self.copy(self.file(rdb(b"\x07\x01m" + module + b"\xf7" + module + b"\x00\x01a\x01v")), new).ends(1)
        self.assertRegex(output, 'not copied: "m" in database 0: .*module.*offset 9')
        self.assertEqual(new.call("KEYS", "*"), [b"a"])

    def test_an_incomplete_transaction_at_the_end_is_left_out(self) -> None:
        new = self.loomcache()
        data = b"#TS:1\r\n" + aof("INCR a", "SET b 1 PXAT 5", "INCR b", "MULTI", "INCR a", "EXEC")[:-3]
        self.assertIn("incomplete", self.copy(self.file(data), new).ends())
        self.assertEqual(new.call("MGET", "a", "b"), [b"1", None])

    def test_memory_does_not_grow_with_the_file(self) -> None:
        path, new = self.file(b"REDIS0009"), self.loomcache()
        with path.open("r+b") as file:
            for n in range(2000):  # 200 MB of expired keys, which are holes in the file.
                file.seek(100_000 if n else 9, os.SEEK_CUR)
                file.write(b"\xfc" + struct.pack("<q", 1) + b"\x00\x04%04d\x80" % n + struct.pack(">I", 100_000))
            file.seek(100_000, os.SEEK_CUR)
            file.write(b"\xff" + bytes(8))
        tool = self.copy(path, new)
        _, status, usage = os.wait4(tool.process.pid, 0)
        self.assertEqual(status, 0)
        self.assertLess(usage.ru_maxrss, 100_000)


if __name__ == "__main__":
    main()
