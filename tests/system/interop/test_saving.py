"""SAVE, BGSAVE and save points write an RDB file that Redis loads."""

import time

import samples
from loomtools.case import main
from loomtools.interop import Case, Node, targets
from samples import Ledger


def flush(node: Node) -> None:
    node.run("FLUSHALL", "FUNCTION FLUSH")


class Saving(Case):
    def assert_saved(self, node: Node, name: str = "dump.rdb") -> None:
        self.assert_data(self.redis_with(node.path / name), node.data())

    def bgsave(self, node: Node, status: str = "ok") -> None:
        node.run("BGSAVE")
        self.wait_info(node, rdb_bgsave_in_progress=0, rdb_last_bgsave_status=status)

    def past_lastsave(self, node: Node) -> int:
        """Returns LASTSAVE once a new save would change it."""
        last: int = node.call("LASTSAVE")
        self.eventually(lambda: time.time() > last + 1.05)
        return last

    def test_each_peer_loads_the_file(self) -> None:
        ours = self.loomcache()
        samples.fill(ours)
        ours.run("SAVE")
        for peer in targets():
            with self.subTest(peer):
                self.assert_data(self.redis_with(ours.path / "dump.rdb", peer), ours.data())

    def test_every_file_is_complete(self) -> None:
        for settings in (["appendonly no", 'save ""'], ["threads 2", "rdbcompression no"]):
            with self.subTest(settings):
                ours = self.loomcache("dbfilename backup.rdb", *settings)
                for write in (flush, samples.fill, samples.change, flush):
                    write(ours)
                    ours.run("SAVE")
                    self.assert_saved(ours, "backup.rdb")
                    ours.crash_and_restart()
                self.assertEqual([file.name for file in ours.path.glob("*.rdb*") if file.is_file()], ["backup.rdb"])

    def test_the_file_is_of_one_moment_under_writes(self) -> None:
        ours = self.loomcache()
        samples.write_bulk(ours, 16, keys=256)
        ledger = Ledger(self.connect(ours))
        with samples.repeating(ledger.step):
            for _ in range(3):
                ledger.wait_for_more(samples.ACCOUNTS)
                acknowledged = ledger.total
                self.bgsave(ours)
                self.assertGreaterEqual(Ledger.audit(self.redis_with(ours.path / "dump.rdb")), acknowledged)

    def test_the_file_is_current_right_after_a_checkpoint_of_the_log(self) -> None:
        ours = self.loomcache("checkpoint-wal-size 1mb", "rdbcompression no")
        keys, megabyte = range(40), bytes(1 << 20)
        # Some saves begin between the end of such a checkpoint and the next tick.
        for pause_ms in range(0, 40, 2):
            for _ in range(68):  # The log also keeps 64 MiB for followers.
                ours.call("SET", "log", megabyte)
            time.sleep(pause_ms / 1000)
            mark = b"mark %02d" % pause_ms
            for key in keys:
                ours.call("SETRANGE", key, 300_000, mark)
            ours.run("SAVE")
            self.assertEqual((ours.path / "dump.rdb").read_bytes().count(mark), len(keys))

    def test_a_backup_job_copies_current_data_after_a_takeover(self) -> None:
        redis = self.redis()
        samples.fill(redis)
        redis.run("SAVE")
        redis.stop()
        original = (redis.path / "dump.rdb").read_bytes()
        ours = self.loomcache("appendonly no", folder=redis.path)
        samples.change(ours)
        samples.write_bulk(ours, 16, keys=256)
        last, saves = self.past_lastsave(ours), int(ours.info()["rdb_saves"])
        self.assertNotEqual(ours.info()["rdb_changes_since_last_save"], "0")
        ours.run("BGSAVE")
        self.eventually(lambda: ours.call("LASTSAVE") > last)
        self.assert_saved(ours)
        self.wait_info(ours, rdb_last_save_time=ours.call("LASTSAVE"), rdb_changes_since_last_save=0,
                       rdb_saves=saves + 1, rdb_current_bgsave_time_sec=-1, total_forks=0)
        ours.run("SAVE")
        self.assertEqual((ours.path / "dump.rdb.redis").read_bytes(), original)

    def test_the_file_is_replaced_atomically(self) -> None:
        ours = self.loomcache()
        ours.run("SET a 1", "SAVE")
        file = ours.path / "dump.rdb"
        old = file.read_bytes()
        with open(file, "rb") as reader:
            samples.write_bulk(ours, 32, keys=512)
            ours.run("BGSAVE")
            ours.crash_and_restart()
            self.assertIn(self.redis_with(file).call("DBSIZE"), (1, 513))
            ours.run("SAVE")
            self.assertEqual(reader.read(), old)

    def test_a_failure_is_reported_and_leaves_lastsave(self) -> None:
        ours = self.loomcache('save ""')
        obstacle = ours.path / "dump.rdb"  # A directory also stops root, whereas permissions do not.
        obstacle.mkdir()
        ours.run("SET a 1")
        last = self.past_lastsave(ours)
        self.refused("ERR", ours, "SAVE")
        self.bgsave(ours, "err")
        self.assertEqual(ours.call("LASTSAVE"), last)
        self.assertIn("dump.rdb", ours.log())
        obstacle.rmdir()
        self.bgsave(ours)
        self.assert_saved(ours)

    def test_save_points_and_shutdown_write_the_file(self) -> None:
        for setting in ("appendonly no", "appendonly yes", "shutdown-on-sigterm save"):
            ours = self.loomcache("save 1 2", setting)
            ours.run("SET a 1", "SET b 2")
            self.eventually((ours.path / "dump.rdb").exists)
            self.assert_saved(ours)
            ours.run("SET c 3")
            data = ours.data()
            ours.stop()
            self.assert_data(self.redis_with(ours.path / "dump.rdb"), data)

    def test_rdb_save_limits_when_the_file_is_written(self) -> None:
        for value, after_save in (("on-command", True), ("no", False)):
            with self.subTest(value):
                ours = self.loomcache(f"rdb-save {value}", "save 1 1", "appendonly no")
                ours.run("SET a 1")
                self.wait_info(ours, checkpoints=2, rdb_bgsave_in_progress=0)
                self.assertEqual(ours.info()["rdb_changes_since_last_save"], "1" if after_save else "0")
                self.assertFalse((ours.path / "dump.rdb").exists())
                ours.run("CONFIG SET save '3600 1'", "SET a 2", "SAVE")
                self.assertEqual((ours.path / "dump.rdb").exists(), after_save)
                ours.crash_and_restart()
                self.assertEqual(ours.call("GET", "a"), b"2")


if __name__ == "__main__":
    main()
