"""Restarts and damage of a single server with tiering. tiering_fixture.py names the arguments."""

import contextlib
import pathlib
import subprocess

from loomtools.server import Server
from tiering_fixture import DAMAGED, VALUE_BYTES, Tiered, damage, figure, key, main, value, value_files

CACHE = ("--profile", "cache")
FEW = range(200)


class WarmStop(Tiered):
    def setUp(self) -> None:
        self.node = self.single(*CACHE)
        self.write(self.node, FEW)

    def shut_down(self, *options: str) -> None:
        with contextlib.suppress(ConnectionError):
            self.node.call("SHUTDOWN", *options)
        self.node.check_ended(wait=True)

    def restart(self) -> int:
        """Returns the number of keys."""
        return int(self.node.start().wait_ready().call("DBSIZE"))

    def test_keys_return_but_none_that_was_deleted_or_invalidated(self) -> None:
        self.node.call("CACHE.TAG", key(0), "red")
        self.node.call("CACHE.TAG", key(1), "blue")
        self.force(self.node)
        self.node.call("DEBUG", "TIERING", "AUTO")
        self.node.call("CACHE.INVALIDATE", "red")
        self.node.call("DEL", key(2))
        self.write(self.node, [3], version=1)
        self.node.stop()
        self.assertEqual(self.restart(), len(FEW) - 2)
        self.assertEqual(self.node.call("CACHE.INVALIDATE", "blue"), 1)
        self.shut_down()
        self.restart()
        self.assertEqual(self.missing(self.node, FEW[:3]), [0, 1, 2])
        self.assert_has(self.node, [3], version=1)
        self.assert_has(self.node, FEW[4:])

    def test_an_earlier_save_brings_back_no_deleted_key(self) -> None:
        self.node.call("SAVE")
        self.node.call("DEL", key(0))
        self.node.stop()
        self.assertEqual(self.restart(), len(FEW) - 1)

    def test_a_cache_that_has_saved_comes_back_current_or_empty(self) -> None:
        for mode in "yes", "no":
            self.node = self.single(*CACHE, "--tiering", mode, "--rdb-save", "on-command")
            self.write(self.node, FEW)
            self.node.call("SAVE")
            for number, stop in enumerate([self.node.stop, lambda: self.shut_down("SAVE")], 1):
                self.node.call("DEL", key(number))
                stop()
                self.assertEqual(self.restart(), len(FEW) - number)
            self.node.kill()
            self.assertEqual(self.restart(), 0)
            self.node.stop()
            self.node.command += ["--import", f"{self.node.directory}/dump.rdb"]
            self.assertEqual(self.restart(), len(FEW))
            self.node.kill()
            self.assertEqual(self.restart(), 0)

    def test_a_kill_leaves_nothing(self) -> None:
        self.force(self.node)
        self.node.kill()
        self.assertEqual(self.restart(), 0)
        self.eventually(lambda: value_files(self.node), [])

    def test_a_kill_after_a_warm_start_leaves_nothing(self) -> None:
        self.node.stop()
        self.assertEqual(self.restart(), len(FEW))
        self.node.call("DEL", key(0))
        self.node.kill()
        self.assertEqual(self.restart(), 0)

    def test_nosave_leaves_nothing_also_after_a_warm_start(self) -> None:
        self.node.stop()
        self.assertEqual(self.restart(), len(FEW))
        self.shut_down("NOSAVE")
        self.assertEqual(self.restart(), 0)

    def test_a_deleted_key_does_not_return_after_tiering_was_switched_off(self) -> None:
        self.force(self.node)
        self.node.call("CONFIG", "SET", "tiering", "no")
        self.eventually(lambda: value_files(self.node), [])
        self.node.call("DEL", key(0))
        self.node.stop()
        self.restart()
        self.assertIn(0, self.missing(self.node, FEW))


class Damage(Tiered):
    def damaged(self, *arguments: str) -> Server:
        node = self.single(*arguments)
        self.write(node, FEW)
        self.force(node)
        for number in 0, 1:
            damage(node, value(number))
        return node

    def test_a_store_replies_with_an_error_until_the_key_is_written_or_deleted(self) -> None:
        node = self.damaged()
        for command in "GET key:0", "APPEND key:0 x", "MGET key:2 key:0", "EVAL return(redis.call('get','key:0')) 0":
            with self.subTest(command):
                self.refused(DAMAGED, node, *command.split())
        self.assertGreater(figure(node, "read_errors"), 0)
        self.assert_has(node, FEW[2:])
        node.kill()
        self.refused(DAMAGED, node.start().wait_ready(), "GET", key(0))
        self.write(node, [0])
        self.assertEqual(node.call("DEL", key(1)), 1)
        self.force(node)
        self.assertEqual(self.missing(node, FEW), [1])

    def test_a_cache_misses(self) -> None:
        node = self.damaged(*CACHE)
        self.assertEqual(node.call("APPEND", key(1), "new"), 3)
        self.assertEqual(self.missing(node, [0, *FEW[2:]]), [0])
        self.assertEqual(node.call("EXISTS", key(0)), 0)

    def test_a_store_starts_although_its_log_changes_a_damaged_value(self) -> None:
        node = self.single()
        self.write(node, FEW)
        self.force(node)
        node.call("DEBUG", "TIERING", "AUTO")
        node.call("APPEND", key(0), "tail")
        node.call("APPEND", key(1), "tail")
        node.kill()
        files = {path: path.read_bytes() for path in value_files(node)}
        for number in 0, 1:
            damage(node, value(number))
        node.start().wait_ready()
        for path, intact in files.items():  # The old value must not return with its file.
            path.write_bytes(intact)
        for name in key(0), key(1):
            self.refused(DAMAGED, node, "GET", name)
        self.assertEqual(node.call("UNREADABLE", "KEYS"), [[0, b"key:0"], [0, b"key:1"]])
        self.eventually(lambda: "unreadable-keys" in str(node.call("OVERVIEW", "STATUS")), True)
        self.refused("", node, "SAVE")
        self.assertEqual([path.name for path in pathlib.Path(node.directory).glob("dump*")], ["dump.rdb.incomplete"])
        node.kill()
        self.refused(DAMAGED, node.start().wait_ready(), "GET", key(0))
        self.assertEqual(node.call("UNREADABLE", "DELETE"), 2)
        self.assertEqual(self.missing(node, FEW), [0, 1])
        self.assertEqual(node.call("SAVE"), "OK")

    def test_a_replay_keeps_results_whose_inputs_and_old_values_are_damaged(self) -> None:
        node = self.single()
        client = self.connect(node)
        long, later = "x" * 1000, 99999999999999
        inputs = [f"SADD set {long} a b", "SADD other a c", f"ZADD zset 1 {long} 2 a", f"SET string {long}",
                  f"RPUSH list {long} a b", f"HSET hash a {long} b 2", f"GEOADD geo 1 1 {long}", "PFADD log a b",
                  "CMS.INITBYDIM counts 100 4", "CMS.INCRBY counts a 3", "TDIGEST.CREATE digest",
                  "TDIGEST.ADD digest 1 2 3", f'JSON.SET json $ ["{long}"]', f"SET tagged {long} PXAT {later}",
                  "CACHE.TAG tagged red", "XADD stream 1-1 a b"]
        members, scores, elements = "SORT ? ALPHA", "ZRANGE ? 0 -1 WITHSCORES", "LRANGE ? 0 -1"
        changes = [  # `?` is a key of its own, and the last command reads it.
            *((f"S{name}STORE ? set other", members) for name in ("UNION", "INTER", "DIFF")),
            *((f"Z{name}STORE ? 2 zset other", scores) for name in ("UNION", "INTER", "DIFF")),
            ("ZRANGESTORE ? zset 0 -1", scores), ("GEOSEARCHSTORE ? geo FROMLONLAT 1 1 BYRADIUS 1 km", scores),
            ("SORT list ALPHA STORE ?", elements), ("SORT list BY nosort GET # STORE ?", elements),
            ("BITOP NOT ? string", "GET ?"), ("DEL ?", "PFADD ? c", f"PEXPIREAT ? {later}", "PFMERGE ? log",
                                              "EVAL return{redis.call('pfcount',KEYS[1]),"
                                              "redis.call('pexpiretime',KEYS[1])} 1 ?"),
            ("DEL ?", "CMS.INITBYDIM ? 100 4", "CMS.MERGE ? 1 counts", "CMS.QUERY ? a"),
            ("DEL ?", "TDIGEST.MERGE ? 1 digest", "TDIGEST.MAX ?"), ("COPY json ? REPLACE", "JSON.GET ?"),
            ("COPY tagged ? REPLACE", "CACHE.TAGS ?"), ("COPY tagged ? REPLACE", "PEXPIRETIME ?"),
            ("COPY stream ? REPLACE", "XRANGE ? - +"),
            (f"HPEXPIREAT hash {later} FIELDS 1 b", "COPY hash ? REPLACE", "HPEXPIRETIME ? FIELDS 2 a b"),
            ("COPY string ? DB 1", "DEL ?", "SELECT 1", "MOVE ? 0", "SELECT 0", "GET ?"),
            ("EVAL return(redis.call('sunionstore',KEYS[1],'set')) 1 ?", members),
            ("DEL ?", "LMOVE list ? LEFT LEFT", elements), ("DEL ?", "BRPOPLPUSH list ? 1", elements),
            ("DEL ?", "SMOVE set ? a", members)]
        commands = [[each.replace("?", key(number)).split() for each in change]
                    for number, change in enumerate(changes)]
        for command in inputs:
            client.call(*command.split())
        self.write(node, range(len(changes)))
        self.force(node)
        node.call("DEBUG", "TIERING", "AUTO")
        expected = [[client.call(*command) for command in change][-1] for change in commands]
        node.kill()
        for path in value_files(node):
            path.write_bytes(bytes(path.stat().st_size))
        self.refused(DAMAGED, node.start().wait_ready(), "GET", "string")
        for change, reply in zip(commands, expected):
            with self.subTest(change):
                self.assertEqual(node.call(*change[-1]), reply)

    def test_a_store_waits_for_a_file_that_its_log_needs(self) -> None:
        node = self.single()
        self.write(node, FEW)
        node.call("SAVE")
        node.call("APPEND", key(0), "tail")
        node.kill()
        [path] = value_files(node)
        away = path.rename(pathlib.Path(node.directory, "away"))
        node.start()
        self.eventually(lambda: node.answers("INFO") is not None, True)
        self.wait_figure(node, "read_errors", least=2)
        away.rename(path)
        self.assertEqual(node.wait_ready().call("GET", key(0)), value(0) + b"tail")

    def test_a_cache_starts_without_its_files(self) -> None:
        node = self.damaged(*CACHE)
        node.stop()
        for path in value_files(node):
            path.unlink()
        self.assertEqual(self.missing(node.start().wait_ready(), FEW), list(FEW))

    def test_a_file_that_is_cut_short_costs_only_the_values_at_its_end(self) -> None:
        node = self.damaged(*CACHE)
        largest = max(value_files(node), key=lambda path: path.stat().st_size)
        with largest.open("r+b") as file:
            file.truncate(largest.stat().st_size - 10 * VALUE_BYTES)
        self.assertIn(len(self.missing(node, FEW)), range(10, 14))


class Resources(Tiered):
    def wrapped(self, wrapper: list[str], *arguments: str, **shape: object) -> Server:
        fleet = self.deploy("--tiering", "yes", *arguments, until="created", **shape)
        node: Server = fleet.servers[0]
        node.command[:0] = [word.replace("DIR", str(node.directory)) for word in wrapper]
        node.start()
        fleet.wait_for("healed")
        return node

    def with_many_files(self, descriptors: int) -> Server:
        node = self.wrapped(["prlimit", f"--nofile={descriptors}"], *CACHE, "--maxclients", "300",
                            view="one-redis", nodes=1, partitions=16)
        for first in range(0, 4000, 200):  # A partition merges its small files from 49 on.
            self.write(node, range(first, first + 200))
            self.force(node)
        self.assertGreater(len(value_files(node)), 300)
        self.assert_has(node, range(4000))
        return node

    def test_value_files_stay_open_if_descriptors_are_left(self) -> None:
        node = self.with_many_files(descriptors=1000)
        opened = {path.resolve() for path in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir()}
        self.assertGreater(len(opened.intersection(value_files(node))), 300)

    def test_value_files_take_no_descriptors_from_clients(self) -> None:
        node = self.with_many_files(descriptors=430)
        for number in range(290):
            self.assertEqual(self.connect(node).call("GET", key(number)), value(number))

    def test_the_temporary_file_of_a_backup_evicts_nothing(self) -> None:
        own_mounts = ["unshare", "--map-root-user", "--mount"]
        if subprocess.run([*own_mounts, "true"], check=False).returncode != 0:
            self.skipTest("needs a mount namespace")
        node = self.wrapped([*own_mounts, "sh", "-c", 'mount -t tmpfs -o size=200m tmpfs "$0" && exec "$@"', "DIR"],
                            *CACHE, "--maxmemory", "16mb")
        numbers = range(22_500)
        self.write(node, numbers)
        backup = self.connect(node)
        backup.call("REPLCONF", "rdb-only", "1")
        backup.socket.sendall(b"SYNC\r\n")
        self.assertEqual(next(line for line in backup.file if line.strip())[:1], b"$")
        began = int(node.info()["uptime_in_seconds"])
        while int(node.info()["uptime_in_seconds"]) < began + 3:  # The node looks at its disk every second.
            self.assert_has(node, numbers[::20])


if __name__ == "__main__":
    main()
