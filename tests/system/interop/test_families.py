"""The values of families in RDB files and in the replication stream."""

import shutil

from loomtools import families
from loomtools.case import main
from loomtools.interop import PEERS, Node, replicaof
from test_takeover import FileCase, rdb

LETTERS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"


def module_id(name: str, version: int) -> bytes:
    number = sum(LETTERS.index(letter) << 58 - 6 * at for at, letter in enumerate(name))
    return b"\x81" + (number | version).to_bytes(8, "big")


class Families(FileCase):
    def wait_same(self, master: Node, replica: Node) -> None:
        self.eventually(lambda: families.digests(replica.port), families.digests(master.port))
        self.assertEqual(replica.call("DBSIZE"), len(families.SAMPLES))

    def test_our_rdb_file_loads(self) -> None:
        ours = self.loomcache()
        for rounds in range(1), range(1, 6):
            families.play(ours.port, rounds)
            folder = self.folder()
            shutil.copy(self.download(ours), folder / "dump.rdb")
            self.wait_same(ours, self.loomcache(folder=folder))

    def test_a_replica_gets_the_values_by_file_and_by_stream(self) -> None:
        master = self.loomcache()
        families.play(master.port, range(3))
        replica = self.loomcache("appendonly yes", "appendfsync always", replicaof(master))
        self.wait_same(master, replica)
        families.play(master.port, range(3, 6))
        self.wait_same(master, replica)
        master.call("FLUSHALL")
        families.play(master.port, range(2))
        self.wait_same(master, replica)
        replica.crash_and_restart()
        self.wait_same(master, replica)
        self.assertEqual(master.synchronisations()[0], 1)

    def test_a_replica_gets_tags_by_stream_and_redis_ignores_them(self) -> None:
        master = self.loomcache()
        replica, redis = self.loomcache(replicaof(master)), self.redis(replicaof(master))
        for each in replica, redis:
            self.wait_info(each, master_link_status="up")
        master.run("CACHE.SET a v TAGS 1 t", "SADD b x", "CACHE.TAG b t", "RENAME b c",
                   "XADD s 5 f v", "CACHE.TAG s t",
                   "CACHE.SET d v TAGS 1 t", "CACHE.SET d v TAGS 1 other", "SET last 1")
        for each in replica, redis:
            self.eventually(lambda: each.call("DBSIZE"), 5)
        self.assertEqual(replica.run("REPLICAOF NO ONE", "CACHE.INVALIDATE t", "EXISTS d last")[1:], [3, 2])
        self.assertNotIn("CRITICAL", redis.log())

    def test_a_redis_without_the_modules_keeps_the_other_writes_of_a_transaction(self) -> None:
        master = self.loomcache()
        replica = self.redis(replicaof(master))
        self.wait_info(replica, master_link_status="up")
        master.run("MULTI", "SET a 1", "SET b 2", "BF.ADD filter x", "JSON.SET document $ 1", "SET c 3", "EXEC")
        self.eventually(lambda: replica.call("MGET", "a", "b", "c"), [b"1", b"2", b"3"])
        self.assertEqual(replica.call("DBSIZE"), 3)

    def test_vector_sets_travel_to_and_from_redis(self) -> None:
        def elements(node: Node) -> dict[bytes, bytes | None]:
            return {name: node.call("VGETATTR", "v", name) for name in node.call("VRANDMEMBER", "v", 1000)}

        def play(node: Node, rounds: range) -> None:
            client = self.connect(node)
            for line in families.lines_of("vectorset", "v", rounds):
                client.socket.sendall(f"{line}\r\n".encode())
                client.read()

        capable = [peer for peer in PEERS if self.redis(peer=peer).call("COMMAND", "INFO", "vadd")[0]]
        if not capable:
            self.skipTest("no peer has vector sets")
        for peer in capable:
            for master, replica in (self.loomcache(), self.redis(peer=peer)), (self.redis(peer=peer), self.loomcache()):
                with self.subTest(master=master.name):
                    play(master, range(3))
                    replica.run(replicaof(master))
                    self.wait_info(replica, master_link_status="up")
                    play(master, range(3, 6))
                    self.eventually(lambda: elements(replica), elements(master))
                    self.assertEqual(master.synchronisations()[0], 1)

    def test_types_that_are_missing_here_are_refused_by_name(self) -> None:
        for value, pattern in ((b"\x07\x01k" + module_id("bloomfltr", 1) + b"\0", "Valkey's Bloom filter.*bloomfltr"),
                               (b"\x07\x01k" + module_id("TSDB-TYPE", 8) + b"\0", "time series.*TSDB-TYPE"),
                               (b"\x1c\x01k\0", "an array")):
            with self.subTest(pattern):
                folder = self.folder_with(rdb(value).replace(b"REDIS0009", b"REDIS0014"))
                self.assert_does_not_start(self.node(self.program, folder=folder), pattern)

    def test_the_log_says_what_to_do_about_the_indexes_of_redis(self) -> None:
        indexes = b"\xf7" + module_id("ft_index0", 27) + b"\x02\x01" + b"\x02\x01\x05\x03idx\x00"
        ours = self.loomcache(folder=self.folder_with(rdb(indexes, b"\x00\x05after\x01v")))
        self.assertEqual(ours.call("MGET", "good", "after"), [b"v", b"v"])
        self.assertRegex(ours.log(), "ft_index0.*Run FT.CREATE again")


if __name__ == "__main__":
    main()
