"""A continuous backup restores any moment, and says what it lacks."""

import contextlib
import datetime
import pathlib
import re
import shutil
import time
import unittest

import fixture
from loomtools import case, forwarding, resp
from loomtools.server import Server
from loomtools.wait import wait_until
from test_cluster import ACCOUNTS, BALANCE, Transfers

LIBRARY = "#!lua name=shop\nredis.register_function('hello', function() return 'hi' end)"
LOGGED = ("--appendonly", "yes")


class Follower(fixture.Job):
    """loomcache-admin backup --continuous."""

    def __init__(self, test: fixture.Backups, node: Server, *options: object, folder: object = None) -> None:
        self.node = node
        self.folder = pathlib.Path(str(folder or test.folder / "backups"))
        super().__init__(test, node, "backup", "--continuous", "--into", self.folder, "--interval", 1, *options)

    def pieces(self, suffix: str) -> list[pathlib.Path]:
        return sorted(self.folder.glob(f"*{suffix}"))

    def await_moment(self, moment: str) -> None:
        wanted = re.sub("[-:]", "", moment).replace(" ", "T")
        wait_until(lambda: any(piece.name.split("-")[-1] > wanted for piece in self.pieces(".changes")),
                   fixture.WAIT_SECONDS, f"the backup reaches {moment}")


def digests(node: Server) -> dict[tuple[int, bytes], object]:
    """Each key's value, deadline and tags."""
    found: dict[tuple[int, bytes], object] = {}
    with resp.Connection(node.port, timeout=fixture.WAIT_SECONDS) as client:
        for database in range(3):
            client.call("SELECT", database)
            for key in client.call("KEYS", "*"):
                found[database, key] = (client.call("DUMP.DIGEST", key), client.call("PEXPIRETIME", key),
                                        sorted(client.call("CACHE.TAGS", key)))
    return found


def write_all_types(client: resp.Connection, name: str) -> None:
    client.call_all([
        ("SET", f"{name}:string", "a", "EX", 100000), ("RPUSH", f"{name}:list", "c", "a", "b"),
        ("HSETEX", f"{name}:hash", "EX", 100000, "FIELDS", 1, "f", "v"), ("SADD", f"{name}:set", 1, 2, 3),
        ("ZADD", f"{name}:zset", 1, "a"), ("XADD", f"{name}:stream", "*", "f", "v"),
        ("XGROUP", "CREATE", f"{name}:stream", "g", 0), ("JSON.SET", f"{name}:json", "$", '{"n":1}'),
        ("BF.ADD", f"{name}:bloom", "a"), ("CACHE.SET", f"{name}:tagged", "v", "EX", 100000, "TAGS", 1, name)])


class Continuous(fixture.Backups):
    def follow(self, node: Server, *options: object) -> Follower:
        follower = Follower(self, node, *options)
        follower.await_log("Stored a base")
        return follower

    def moment_of(self, node: Server, text: str) -> str:
        """The time that the audit trail shows for the newest entry with this text."""
        lines = self.run_admin(node, "audit", "--match", text).stdout.decode().splitlines()
        return lines[-1][:len("2027-01-10 14:05:00.000000")]

    def mark(self, follower: Follower) -> str:
        """Returns the present moment, once the backup has it."""
        follower.node.call("CLIENT", "KILL", "ID", time.monotonic_ns())
        moment = self.moment_of(follower.node, "kill")
        follower.await_moment(moment)
        return moment

    def restored(self, follower: Follower, moment: str, *options: object) -> Server:
        target = self.single()
        self.succeeds(target, "restore", "--latest", follower.folder, "--until", moment, *options)
        return target

    def test_the_moment_before_a_flush_has_every_value_user_function_and_index(self) -> None:
        source = self.single(*LOGGED)
        with resp.Connection(source.port, timeout=fixture.WAIT_SECONDS) as client:
            write_all_types(client, "unchanged")
            write_all_types(client, "old")
            client.call("SET", "large", b"x" * (20 << 20))
            follower = self.follow(source)
            write_all_types(client, "new")
            client.call_all([
                ("APPEND", "old:string", "b"), ("SPOP", "old:set"), ("LMOVE", "old:list", "new:list", "LEFT", "LEFT"),
                ("RENAME", "old:tagged", "renamed"), ("MOVE", "old:zset", 1), ("JSON.NUMINCRBY", "old:json", "$.n", 1),
                ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "old:stream", ">"), ("BF.ADD", "old:bloom", "b"),
                ("SET", "brief", 5, "PX", 500), ("PERSIST", "brief"), ("CACHE.INVALIDATE", "new"),
                ("SET", "uploaded", b"y" * (20 << 20)), ("FUNCTION", "LOAD", LIBRARY),
                ("ACL", "SETUSER", "shop", "on", ">secret", "+get"),
                ("FT.CREATE", "words", "PREFIX", 1, "new:hash", "SCHEMA", "f", "TAG")])
        wait_until(lambda: b"shop" in self.output(follower, self.mark(follower)).read_bytes(), fixture.WAIT_SECONDS,
                   "the definitions are stored")
        expected = digests(source)
        source.call("FLUSHALL")
        source.call("SET", "later", 1)
        self.mark(follower)

        target = self.restored(follower, self.moment_of(source, "flushall"))
        self.assertEqual(digests(target), expected)
        self.assertEqual(target.call("FCALL", "hello", 0), b"hi")
        self.assertIn(b"shop", target.call("ACL", "USERS"))
        self.assertEqual(target.call("FT.SEARCH", "words", "@f:{v}", "NOCONTENT"), [1, b"new:hash"])

        self.succeeds(source, "restore", "--latest", follower.folder, "--until", self.moment_of(source, "flushall"),
                      "--match", "renamed")
        self.assertCountEqual(source.call("KEYS", "*"), [b"later", b"renamed"])

    def output(self, follower: Follower, moment: str) -> pathlib.Path:
        self.succeeds(follower.node, "restore", "--latest", follower.folder, "--until", moment, "--output", self.file)
        return self.file

    def test_some_keys_come_back_while_clients_write_them(self) -> None:
        source = self.single(*LOGGED)
        source.call("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)))
        follower = self.follow(source)
        moment = self.mark(follower)
        transfers = Transfers(source.port)
        transfers.start()
        self.addCleanup(transfers.stop)
        transfers.wait_for_more()
        report = self.succeeds(source, "restore", "--latest", follower.folder, "--until", moment, "--match", "*")
        self.assertEqual(report["keys"], len(ACCOUNTS))

    def test_changes_may_use_keys_that_they_do_not_name(self) -> None:
        source = self.single(*LOGGED)
        source.call("MSET", "weight:a", 2, "weight:b", 1)
        source.call("RPUSH", "list", "a", "b")
        follower = self.follow(source)
        for change in (("SORT", "list", "BY", "weight:*", "STORE", "sorted"), ("SWAPDB", 0, 2), ("FLUSHDB",)):
            source.call(*change)
            self.assertEqual(digests(self.restored(follower, self.mark(follower))), digests(source))

    def test_a_value_whose_pieces_surround_the_base_is_whole(self) -> None:
        source = self.single(*LOGGED)
        # A string's encoding is one byte for its type, and then its bytes.
        source.call("RESTORE.PIECE", "key", 1, 0, 7, b"\0abc")
        follower = self.follow(source)
        source.call("RESTORE.PIECE", "key", 1, 4, 7, b"def")
        self.assertEqual(source.call("RESTORE.FINISH", "key", 1, 7), 1)
        self.assertEqual(self.restored(follower, self.mark(follower)).call("GET", "key"), b"abcdef")

    def test_it_continues_after_its_crash_and_the_servers_without_a_new_base(self) -> None:
        source = self.single(*LOGGED, "--appendfsync", "always")
        follower = self.follow(source)
        source.call("RPUSH", "list", "before")
        follower.kill()
        fixture.fill(source, 20_000, b"v" * 200)
        source.call("RPUSH", "list", "meanwhile")
        source.call("SAVE")  # Without a reader, this would release the log.
        source.kill()
        source.start().wait_ready()
        follower = Follower(self, source)
        follower.await_log("Continuing after")
        target = self.restored(follower, self.mark(follower))
        self.assertEqual(target.call("LRANGE", "list", 0, -1), [b"before", b"meanwhile"])
        self.assertEqual(target.call("DBSIZE"), 20_001)
        self.assertEqual(len(follower.pieces(".rdb")), 1)

    def test_a_gap_is_named_and_a_new_base_follows(self) -> None:
        source = self.single(*LOGGED)
        follower = self.follow(source)
        source.call("SET", "key", "before")
        before = self.mark(follower)
        follower.stop()
        self.assertEqual(source.call("CHANGES", "FORGET", "loomcache"), "OK")
        source.call("SET", "key", "after")
        inside = self.moment_of(source, "forget")
        follower = self.follow(source)
        self.assertIn("The changes end at", follower.log())
        self.assertEqual(self.restored(follower, before).call("GET", "key"), b"before")
        self.assertEqual(self.restored(follower, self.mark(follower)).call("GET", "key"), b"after")
        self.fails("do not reach that moment. The newest moment before that is", source, "restore", "--latest",
                   follower.folder, "--until", inside, "--check")
        notes = self.succeeds(source, "restore", "--latest", follower.folder, "--check")["notes"]
        self.assertRegex(notes[0], "It can restore the moments from .* to .*, and from .* to ")
        follower.stop()
        follower.pieces(".rdb")[-1].unlink()
        self.fails("the newest changes have no base. The newest moment before that is", source, "restore", "--latest",
                   follower.folder, "--overwrite", "--yes")

    def test_a_damaged_or_missing_piece_is_named_with_the_newest_moment(self) -> None:
        source = self.single(*LOGGED)
        follower = self.follow(source)
        counts = []
        for _ in range(3):
            source.call("INCR", "count")
            self.mark(follower)
            counts.append(len(follower.pieces(".changes")))
        follower.stop()
        piece = follower.pieces(".changes")[counts[0]]
        whole = piece.read_bytes()
        for damaged, message in ((whole[:-1] + bytes([whole[-1] ^ 1]), f"{piece.name} is damaged"),
                                 (None, "changes from .* to .* are missing")):
            piece.unlink()
            if damaged:
                piece.write_bytes(damaged)
            target = self.single()
            self.fails(message, target, "restore", "--latest", follower.folder, "--check")
            text = self.run_admin(target, "restore", "--latest", follower.folder).stderr.decode()
            self.assertRegex(text, message)
            self.assertEqual(target.call("DBSIZE"), 0)
            (newest,) = re.findall(r"newest moment before that is (\S+ [\d:]+\.\d+)", text)
            self.assertEqual(self.restored(follower, newest).call("GET", "count"), b"1")
        follower = self.follow(source, "--new-base")
        self.assertEqual(self.restored(follower, self.mark(follower)).call("GET", "count"), b"3")

    def test_it_prunes_and_falls_back_on_an_older_base(self) -> None:
        source = self.single(*LOGGED)
        follower = self.follow(source, "--keep-for", "2s")
        first = follower.pieces(".rdb")[0], follower.pieces(".changes")[0]
        (follower.folder / "notes.txt").touch()
        wait_until(lambda: source.call("INCR", "count") and not any(piece.exists() for piece in first),
                   fixture.WAIT_SECONDS, "the first pieces are deleted")
        follower.stop()
        follower = Follower(self, source)
        self.mark(follower)
        follower.stop()
        self.assertTrue((follower.folder / "notes.txt").exists())
        newest = follower.pieces(".rdb")[-1]
        newest.write_bytes(newest.read_bytes()[:-3])
        target = self.single()
        notes = self.succeeds(target, "restore", "--latest", follower.folder)["notes"]
        self.assertIn(newest.name, " ".join(notes))
        self.assertEqual(target.call("GET", "count"), source.call("GET", "count"))

    def test_the_cluster_knows_how_far_it_reaches(self) -> None:
        source = self.single(*LOGGED)

        def findings(*options: str) -> str:
            return self.run_admin(source, "check", *options).stdout.decode()
        self.succeeds(source, "backup", self.file)
        self.assertIn("backup --continuous", findings("--production"))
        follower = self.follow(source)
        wait_until(lambda: "backup --continuous" not in findings("--production"), fixture.WAIT_SECONDS, "it is known")
        follower.stop()
        source.call("CHANGES", "STORED", "loomcache", int(time.time() - 3600) * 1000)
        self.assertIn("The continuous backup loomcache lacks the last 60 minutes", findings())
        source.call("CHANGES", "FORGET", "loomcache")
        self.assertNotIn("continuous backup", findings())

    def test_the_manuals_user_suffices(self) -> None:
        source = self.single(*LOGGED)
        manual = (pathlib.Path(__file__).parents[3] / "docs/operate/undo.md").read_text()
        source.call("ACL", "SETUSER", *re.findall("^user (backup .*)", manual, re.MULTILINE)[0].split())
        (self.folder / "password").write_text("a-long-password")
        follower = self.follow(source, "--user", "backup", "--password-file", self.folder / "password")
        self.mark(follower)
        follower.stop()
        self.assertEqual(len(follower.log().splitlines()), 1, follower.log())
        shutil.rmtree(follower.folder)
        source.call("ACL", "SETUSER", "backup", "-sync")
        self.fails("Give the user .*sync", source, "backup", "--continuous", "--into", follower.folder,
                   "--name", "second", "--user", "backup", "--password-file", self.folder / "password")

    def test_what_cannot_work_is_refused(self) -> None:
        source = self.single(*LOGGED)
        into = ("backup", "--continuous", "--into", self.folder)
        self.fails("needs appendonly yes", self.single("--appendonly", "no"), *into)
        self.fails("--keep-for takes", source, *into, "--keep-for", "7")
        self.fails("excludes --keep", source, *into, "--keep", 7)
        self.fails("--match can be given only once", source, "restore", self.file, "--match", "a", "--match", "b")
        self.fails("needs --continuous", source, "backup", "--into", self.folder, "--keep-for", "1d")
        self.fails("no continuous backup", source, "restore", "--latest", self.folder, "--until", "2027-01-01 10:00")
        follower = self.follow(source)
        latest = ("restore", "--latest", follower.folder, "--check", "--until")
        self.fails("--until takes a time", source, *latest, "yesterday")
        self.fails("no such moment. It can restore the moments from", source, *latest, "2020-01-01 10:00")
        moment = datetime.datetime.fromisoformat(self.mark(follower) + "Z")
        self.succeeds(source, *latest, moment.astimezone(datetime.timezone(datetime.timedelta(hours=2))).isoformat())
        Follower(self, source, folder=self.folder / "other").await_log("another continuous backup has had the name")
        self.mark(follower)
        self.assertNotIn("The changes end", follower.log())

    @unittest.skipUnless(shutil.which("rclone"), "needs rclone")
    def test_a_remote_holds_it(self) -> None:
        source, target = self.single(*LOGGED), self.single()
        remote = f":local:{self.folder}/remote"
        follower = Follower(self, source, "--keep-for", "2s", folder=remote)
        follower.await_log("Stored a base")
        follower.folder = self.folder / "remote"
        first = follower.pieces(".rdb")[0]
        wait_until(lambda: source.call("INCR", "count") and not first.exists(), fixture.WAIT_SECONDS, "it prunes")
        self.mark(follower)
        follower.stop()
        self.succeeds(target, "restore", "--latest", remote, "--check")
        self.succeeds(target, "restore", "--latest", remote)
        self.assertEqual(target.call("GET", "count"), source.call("GET", "count"))

    def test_each_moment_of_a_cluster_is_whole_through_a_failover_a_split_and_a_merge(self) -> None:
        with fixture.running(3, *LOGGED, "--cluster-view", "forwarding", "--partitions", "3",
                             *fixture.ELECTING) as fleet, contextlib.ExitStack() as cleanup:
            forwarding.wait_for_transactions(fleet.ports)
            victim = fleet.leader_of(ACCOUNTS[0])
            node, other = [each for each in fleet.servers if each is not victim]
            node.call("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)), timeout=60)
            follower = self.follow(node)
            transfers = Transfers(other.port)
            transfers.start()
            cleanup.callback(transfers.stop)
            moments = []
            for partitions in (5, 2, None):
                if partitions:
                    self.succeeds(node, "partitions", partitions, "--yes")
                else:
                    victim.kill()
                transfers.wait_for_more()
                moments.append(self.mark(follower))
            transfers.stop()
            node.call("SWAPDB", 0, 1, timeout=60)
            expected = digests(node)
            node.call("EVAL", "return redis.call('FLUSHALL')", 0, timeout=60)
            after = self.mark(follower)
            for moment in moments:
                balances = self.restored(follower, moment).call("MGET", *ACCOUNTS)
                self.assertEqual(sum(map(int, balances)), BALANCE * len(ACCOUNTS))
            self.assertEqual(digests(self.restored(follower, self.moment_of(node, "flushall"))), expected)
            self.assertEqual(self.restored(follower, after).call("DBSIZE"), 0)
            self.assertEqual(len(follower.pieces(".rdb")), 1, follower.log())


if __name__ == "__main__":
    case.main(programs=2)
