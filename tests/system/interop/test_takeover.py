"""The first start loads Redis's files, and --import loads a given file."""

import os
import pathlib
import signal

import samples
from loomtools import dataset
from loomtools.case import main
from loomtools.interop import PEERS, REDIS, WAIT_SECONDS, Case, Node, is_redis6
from loomtools.wait import wait_until

DEBIAN = pathlib.Path("/etc/redis/redis.conf")
MANY_KEYS = 300_000


def rdb(*records: bytes) -> bytes:
    """Returns a file of version 9 without a checksum, which starts with the key "good"."""
    return b"REDIS0009\xfe\x00\x00\x04good\x01v" + b"".join(records) + b"\xff" + bytes(8)


def redis_files(folder: pathlib.Path) -> dict[pathlib.Path, tuple[int, int]]:
    files = [file for pattern in ("*.rdb", "*.aof", "appendonlydir/*") for file in folder.glob(pattern)]
    return {file: (hash(file.read_bytes()), file.stat().st_mtime_ns) for file in files}


class FileCase(Case):
    def left_by_redis(self, *settings: str, peer: str = REDIS) -> tuple[pathlib.Path, dataset.Dataset]:
        """Returns the folder and data of a stopped Redis. With an AOF, its RDB file is out of date."""
        redis = self.redis(*settings, peer=peer)
        samples.fill(redis)
        redis.run("SAVE")
        if redis.info()["aof_enabled"] == "1":
            redis.run("BGREWRITEAOF")
            self.wait_info(redis, aof_rewrite_in_progress=0, aof_rewrite_scheduled=0)
            samples.change(redis)
        data = redis.data()
        redis.run("CONFIG SET save ''")
        redis.stop()
        (redis.path / "log").unlink()
        self.fleet.servers.remove(redis)
        return redis.path, data

    def folder_with(self, contents: bytes) -> pathlib.Path:
        folder = self.folder()
        (folder / "dump.rdb").write_bytes(contents)
        return folder

    def assert_does_not_start(self, node: Node, *patterns: str) -> None:
        before = redis_files(node.path)
        (node.path / "log").write_text("")
        node.start().may_fail = True
        self.assertEqual(node.process.wait(WAIT_SECONDS), 1, node.tail())
        for pattern in patterns:
            self.assertRegex(node.log(), pattern)
        self.assertEqual(redis_files(node.path), before)


class Takeover(FileCase):
    def take_over(self, *settings: str, peer: str = REDIS) -> None:
        folder, data = self.left_by_redis(*settings, peer=peer)
        before = redis_files(folder)
        ours = self.loomcache(*settings, folder=folder)
        self.assert_data(ours, data, is_redis6(peer))
        ours.kill()
        self.assertEqual(redis_files(folder), before)
        for file in before:  # The checkpoint alone must have the data now.
            file.unlink()
        self.assert_data(ours.start().wait_ready(), data, is_redis6(peer))

    def test_debians_configuration(self) -> None:
        if not os.access(DEBIAN, os.R_OK):
            self.skipTest(f"{DEBIAN} is not readable")
        private = ["daemonize no", 'logfile ""', "pidfile redis.pid"]
        lines = [line for line in DEBIAN.read_text().splitlines()
                 if not line.startswith(("dir ", "logfile ", "pidfile ", "unixsocket "))]
        for appendonly in ("no", "yes"):
            with self.subTest(appendonly=appendonly):
                self.take_over(*lines, *private, f"appendonly {appendonly}")

    def test_files_of_each_peer(self) -> None:
        for peer in PEERS:
            for settings in (["appendonly no"], ["appendonly yes"], ["appendonly yes", "aof-use-rdb-preamble no"]):
                with self.subTest(peer=peer, settings=settings):
                    self.take_over(*settings, peer=peer)

    def test_a_leftover_marker_replaces_no_data(self) -> None:
        ours = self.loomcache()
        ours.run("SET a 1", "SAVE", "SET b 1")
        (ours.path / "importing").touch()
        ours.crash_and_restart()
        self.assertEqual(ours.call("DBSIZE"), 2)

    def test_a_backup_that_replaces_the_dump_is_reported_and_kept(self) -> None:
        ours = self.loomcache()
        ours.run("SET a 1", "SAVE")
        backup = (ours.path / "dump.rdb").rename(ours.path / "backup")
        contents = backup.read_bytes()
        ours.run("SET a 2", "SAVE", "SET a 3", "SAVE")
        ours.crash_and_restart()
        self.assertNotIn("is not read", ours.log())
        backup.rename(ours.path / "dump.rdb")
        ours.crash_and_restart()
        self.assertIn("is not read", ours.log())
        ours.run("SAVE")
        self.assertEqual([file.read_bytes() for file in ours.path.glob("dump.rdb.*")], [contents])

    def stopped_with_backup(self, *settings: str) -> Node:
        ours = self.loomcache(*settings)
        ours.run("SET saved 1", "SAVE")
        backup = (ours.path / "dump.rdb").read_bytes()
        ours.run("FLUSHDB", "SET later 1", "SAVE")
        ours.stop()
        (ours.path / "dump.rdb").write_bytes(backup)
        return ours

    def test_appendonly_decides_about_a_dump_that_was_replaced_after_a_stop(self) -> None:
        for appendonly, key in (("no", b"saved"), ("yes", b"later")):
            ours = self.stopped_with_backup(f"appendonly {appendonly}", "save 3600 1")
            self.assertEqual(ours.start().wait_ready().call("KEYS", "*"), [key])
            ours.run("CONFIG SET rdb-save no", "SET next 1", "SAVE")
            ours.crash_and_restart()
            self.assertCountEqual(ours.call("KEYS", "*"), [key, b"next"])

    def test_a_server_without_a_log_loads_a_dump_that_was_replaced_after_a_crash(self) -> None:
        ours = self.loomcache("appendonly no", "save 3600 1")
        ours.run("SET saved 1", "SAVE")
        backup = (ours.path / "dump.rdb").read_bytes()
        ours.crash_and_restart()
        ours.run("FLUSHDB", "SET later 1", "SAVE")
        ours.kill()
        (ours.path / "dump.rdb").write_bytes(backup)
        self.assertEqual(ours.start().wait_ready().call("KEYS", "*"), [b"saved"])
        ours.run("CONFIG SET rdb-save no", "SET next 1", "SAVE")
        (ours.path / "dump.rdb").chmod(0o600)
        ours.crash_and_restart()
        self.assertEqual(ours.call("DBSIZE"), 2)

    def test_a_server_without_a_log_saves_after_flushall(self) -> None:
        ours = self.loomcache("appendonly no", "save 3600 1")
        ours.run("SET saved 1", "SAVE", "FLUSHALL", "CONFIG RESETSTAT")
        wait_until(lambda: "saved keys=0" in ours.log(), WAIT_SECONDS, "the flush is saved")
        ours.crash_and_restart()
        self.assertEqual(ours.call("DBSIZE"), 0)

    def test_a_new_cluster_does_not_start_empty_beside_a_dump(self) -> None:
        folder, _ = self.left_by_redis("appendonly no")
        node = self.node(self.program, "cluster-enabled yes", folder=folder)
        node.command += ["--seeds", f"127.0.0.1:{node.port}"]
        for _ in range(2):
            self.assert_does_not_start(node, "loomcache-copy-from-redis")

    def test_without_appendonly_the_operator_decides_about_a_replaced_dump(self) -> None:
        ours = self.stopped_with_backup()
        self.assert_does_not_start(ours, "was replaced")
        (ours.path / "dump.rdb").unlink()
        self.assertEqual(ours.start().wait_ready().call("KEYS", "*"), [b"later"])

    def test_a_second_move_does_not_serve_the_data_of_the_first(self) -> None:
        redis = self.redis("appendonly yes")
        redis.run("SET a 1")
        redis.stop()
        ours = self.loomcache("appendonly yes", folder=redis.path)
        ours.stop()
        for file in ours.path.glob("appendonlydir/*"):
            file.touch()
        self.assertEqual(ours.start().wait_ready().call("GET", "a"), b"1")
        ours.stop()
        redis.start().wait_ready().run("SET a 2")
        redis.stop()
        self.assert_does_not_start(ours, "append-only files")
        (ours.path / "appendonlydir").rename(ours.path / "moved")
        self.assertEqual(ours.start().wait_ready().call("GET", "a"), b"1")

    def test_the_dump_of_another_instance_in_the_folder_is_no_restore(self) -> None:
        folder = self.folder()
        for visits in (1, 2):
            for name in ("appendonly", "other"):
                ours = self.loomcache("appendonly no", "save 3600 1", f"appendfilename {name}.aof", folder=folder)
                self.assertEqual(ours.call("INCR", name), visits)
                ours.run("FLUSHALL", f"SET {name} {visits}")
                ours.stop()

    def test_an_aof_with_renamed_commands(self) -> None:
        settings = ["appendonly yes", "rename-command INCR bump"]
        redis = self.redis(*settings)
        redis.run("bump a")
        redis.stop()
        self.assertEqual(self.loomcache(*settings, folder=redis.path).call("GET", "a"), b"1")

    def test_other_names_and_formats(self) -> None:
        self.take_over("appendonly no", "dbfilename other.rdb", "rdbchecksum no", "rdbcompression no")
        self.take_over("appendonly yes", "appendfilename other.aof", "aof-timestamp-enabled yes", "io-threads 2")

    def test_a_configuration_without_appendonly_loads_the_rdb_file(self) -> None:
        self.take_over()

    def test_appendonly_no_ignores_the_aof(self) -> None:
        folder, _ = self.left_by_redis("appendonly yes")
        self.assert_data(self.loomcache("appendonly no", folder=folder), self.redis_with(folder / "dump.rdb").data())

    def test_deadlines_of_hash_fields(self) -> None:
        capable = [peer for peer in PEERS if self.redis(peer=peer).call("COMMAND", "INFO", "HPEXPIREAT") != [None]]
        if not capable:
            self.skipTest("no peer has deadlines of hash fields")
        for peer, appendonly in ((peer, appendonly) for peer in capable for appendonly in ("no", "yes")):
            with self.subTest(peer=peer, appendonly=appendonly):
                redis = self.redis(f"appendonly {appendonly}", peer=peer)
                for key, value in (("small", "x"), ("large", "x" * 100)):
                    redis.run(f"HSET {key} a {value} b 2", f"HPEXPIREAT {key} {samples.FAR_MS} FIELDS 1 a", "SAVE")
                redis.stop()
                ours = self.loomcache(f"appendonly {appendonly}", folder=redis.path)
                self.assertEqual(ours.run("HPEXPIRETIME small FIELDS 2 a b", "HPEXPIRETIME large FIELDS 2 a b"),
                                 [[samples.FAR_MS, -1]] * 2)

    def test_expired_keys_are_dropped_and_info_counts_them(self) -> None:
        folder = self.folder_with(rdb(b"\xfc" + (1000).to_bytes(8, "little") + b"\x00\x03old\x01v"))
        ours = self.loomcache("appendonly no", folder=folder)
        self.assertEqual(ours.call("KEYS", "*"), [b"good"])
        self.wait_info(ours, loading=0, rdb_last_load_keys_loaded=1, rdb_last_load_keys_expired=1)
        self.assertIn("dump.rdb", ours.log())

    def test_idle_times_and_frequencies_are_kept(self) -> None:
        contents = rdb(b"\xf8\x80" + (90_000).to_bytes(4, "big") + b"\x00\x04idle\x01v", b"\xf9\xc8\x00\x03hot\x01v")
        for policy, command, least in (("lru", "OBJECT IDLETIME idle", 80_000), ("lfu", "OBJECT FREQ hot", 150)):
            ours = self.loomcache(f"maxmemory-policy allkeys-{policy}", folder=self.folder_with(contents))
            self.assertGreater(ours.run(command)[0], least)

    def test_only_the_first_start_imports(self) -> None:
        ours = self.loomcache("appendonly yes", folder=self.left_by_redis("appendonly yes")[0])
        self.assertEqual(ours.run("FCALL first_incr 1 new"), [1])
        samples.change(ours)
        data = ours.data()
        ours.crash_and_restart()
        self.assert_data(ours, data)
        ours.run("FLUSHALL")
        ours.crash_and_restart()
        self.assertEqual(ours.call("DBSIZE"), 0)

    def start_loading(self, contents: bytes) -> Node:
        """Returns a server that has read a part of the file. Reading the rest would take it 20 s or more."""
        ours = self.node(self.failpoints_program, folder=self.folder_with(contents))
        ours.start({"LOOMCACHE_FAILPOINTS": "import.read=sleep:1000"})
        self.eventually(lambda: ours.answers("INFO", "server") is not None)
        self.eventually(lambda: int(ours.info().get("loading_loaded_bytes", 0)) > 0)
        self.wait_info(ours, loading=1, loading_total_bytes=len(contents))
        self.refused("^LOADING", ours, "GET key:1")
        return ours

    def test_an_interrupted_import_is_repeated(self) -> None:
        redis = self.redis()
        redis.run(f"DEBUG POPULATE {MANY_KEYS}", "SAVE")
        for number in (signal.SIGKILL, signal.SIGTERM):
            with self.subTest(signal=number):
                ours = self.start_loading((redis.path / "dump.rdb").read_bytes())
                ours.kill(number)
                ours.start().wait_ready()
                self.assertEqual(ours.run("DBSIZE", "GET key:77"), [MANY_KEYS, b"value:77"])
                ours.kill()


class Damage(FileCase):
    def test_a_damaged_rdb_file_is_refused_until_it_is_repaired(self) -> None:
        folder, data = self.left_by_redis()
        file = folder / "dump.rdb"
        intact = file.read_bytes()
        ours = self.node(self.program, "appendonly no", folder=folder)
        for contents, pattern in ((intact[:intact.index(b"large-hash") + 100], "large-hash.*offset|offset.*large-hash"),
                                  (intact.replace(b"hello", b"jello"), "checksum"),
                                  (b"REDIS0999" + intact[9:], "999"), (b"something else", "RDB")):
            file.write_bytes(contents)
            self.assert_does_not_start(ours, "dump.rdb", pattern)
        file.write_bytes(intact)
        self.assert_data(ours.start().wait_ready(), data)

    def test_foreign_types_are_refused_with_key_offset_and_advice(self) -> None:
        module = b"\x07\x08stranger\x81" + bytes.fromhex("4e299e47a12cdc03") + b"\x00"
        for record, pattern in ((module, "module"), (b"\x63\x08stranger\x00", "type 99")):
            with self.subTest(pattern):
                ours = self.node(self.program, folder=self.folder_with(rdb(record)))
                self.assert_does_not_start(ours, pattern, "stranger", r"offset[ =]\d+", "(?i)move|delete")
                (ours.path / "dump.rdb").unlink()
                self.assertEqual(ours.start().wait_ready().call("DBSIZE"), 0)

    def test_a_truncated_aof_follows_aof_load_truncated(self) -> None:
        folder, data = self.left_by_redis("appendonly yes")
        with open(next(folder.glob("appendonlydir/*.incr.aof")), "ab") as file:
            file.write(b"*1\r\n$5\r\nMULTI\r\n*2\r\n$4\r\nINCR\r\n$4\r\nlost\r\n*1\r\n$4\r\nEX")
        before = redis_files(folder)
        strict = self.node(self.program, "appendonly yes", "aof-load-truncated no", folder=folder)
        self.assert_does_not_start(strict, "incr.aof")
        self.assert_data(self.loomcache("appendonly yes", folder=folder), data)
        self.assertEqual(redis_files(folder), before)

    def test_a_damaged_end_of_the_aof_follows_aof_load_corrupt_tail_max_size(self) -> None:
        folder, data = self.left_by_redis("appendonly yes")
        with open(next(folder.glob("appendonlydir/*.incr.aof")), "ab") as file:
            file.write(bytes(100))
        before = redis_files(folder)
        strict = self.node(self.program, "appendonly yes", "aof-load-corrupt-tail-max-size 99", folder=folder)
        self.assert_does_not_start(strict, "100 bytes exceed aof-load-corrupt-tail-max-size")
        self.assert_data(self.loomcache("appendonly yes", "aof-load-corrupt-tail-max-size 100", folder=folder), data)
        self.assertEqual(redis_files(folder), before)

    def test_a_wrong_checksum_follows_rdbchecksum(self) -> None:
        folder = self.folder_with(rdb(b"\x00\x01k\x01v")[:-8] + b"12345678")
        self.assert_does_not_start(self.node(self.program, folder=folder), "checksum")
        self.assertEqual(self.loomcache("rdbchecksum no", folder=folder).call("GET", "k"), b"v")

    def test_a_damaged_or_missing_part_of_the_aof_is_refused(self) -> None:
        folder, _ = self.left_by_redis("appendonly yes")
        file = next(folder.glob("appendonlydir/*.incr.aof"))
        intact = file.read_bytes()
        ours = self.node(self.program, "appendonly yes", folder=folder)
        for damage, pattern in ((b"garbage\r\n", "offset"), (b"*2\r\n$6\r\nTS.DEL\r\n$1\r\nk\r\n", "(?i)ts.del")):
            file.write_bytes(intact + damage + intact)
            self.assert_does_not_start(ours, file.name, pattern)
        file.unlink()
        self.assert_does_not_start(ours, file.name)


class Import(FileCase):
    def test_a_file_is_loaded_durably_but_never_over_keys(self) -> None:
        folder, data = self.left_by_redis()
        ours = self.loomcache()
        ours.stop()
        ours.command += ["--import", str(folder / "dump.rdb")]
        self.assert_data(ours.start().wait_ready(), data)
        samples.change(ours)
        data = ours.data()
        ours.crash_and_restart()  # The same file is not imported again.
        self.assert_data(ours, data)
        ours.kill()
        ours.command[-1] = str(self.folder_with(rdb()) / "dump.rdb")
        self.assert_does_not_start(ours, "import", "keys")
        del ours.command[-2:]
        self.assert_data(ours.start().wait_ready(), data)

    def test_a_missing_file_is_refused(self) -> None:
        ours = self.node(self.program)
        ours.command += ["--import", str(ours.path / "missing.rdb")]
        self.assert_does_not_start(ours, "missing.rdb")


if __name__ == "__main__":
    main()
