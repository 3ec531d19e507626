"""Search indexes and old JSON arrive from Redis, and indexes go back to it and on to replicas."""

import json
import pathlib
import random
import sys

import fixture
from loomtools import case, resp, server
from loomtools.deployment import Deployment
from redis_stack import Item, block, counted, key, log, master, module, plain_index, rdb
from test_indexes import copy, url

NUMBER: list[Item] = ["n", 0, 2, 0, -1]
PERSON = key(b"p:1", "ReJSON-RL", 3, b'{"age":30}')
PEOPLE = ("FT.CREATE people ON JSON PREFIX 2 p: q: SCORE 0.5 LANGUAGE german STOPWORDS 1 der SCHEMA "
          "$.age AS age NUMERIC SORTABLE UNF $.bio AS bio TEXT WEIGHT 2.5 NOSTEM WITHSUFFIXTRIE "
          "$.job AS job TAG CASESENSITIVE SEPARATOR ; INDEXEMPTY INDEXMISSING $.id TAG $.at GEO SORTABLE NOINDEX "
          "$.a VECTOR FLAT 6 TYPE BFLOAT16 DIM 3 DISTANCE_METRIC IP "
          "$.b[*] VECTOR HNSW 10 TYPE FLOAT64 DIM 4 DISTANCE_METRIC COSINE M 8 EF_RUNTIME 50")
ALIAS = "FT.ALIASADD all people"
CHANGES = log("SELECT 0", "_FT._CREATEIFNX new SCHEMA t TAG", "MULTI", "HSET h t x", "FT._ALIASADDIFNX a people",
              "EXEC", "FT.ALIASUPDATE a new", *["FT._ALTERIFNX a SCHEMA ADD n NUMERIC"] * 2,
              "FT._ALIASADDIFNX b new", *["FT._ALIASDELIFX b"] * 2, "FT._CREATEIFNX old SCHEMA t TAG",
              "FT._ALIASADDIFNX c old", *["_FT._DROPINDEXIFX old _FORCEKEEPDOCS"] * 2,
              "FT._CREATEIFNX shapes SCHEMA s GEOSHAPE", "FT._DROPIFX shapes", "SELECT 1", "FLUSHDB", "SELECT 0")
CHANGED = ["FT.CREATE new SCHEMA t TAG n NUMERIC", PEOPLE, "FT.ALIASADD a new", ALIAS]


def people(version: int) -> list[Item]:
    capacity = [1024] * (version <= 24)
    fields: list[list[Item]] = [
        ["age", 1, "$.age", 2, 0x21, 0], ["bio", 1, "$.bio", 1, 0x42, -1, 0, 2.5],
        ["job", 1, "$.job", 8, 0x300, -1, 1, b";"], ["$.id", 0, 8, 0, -1, 0, b"\0"], ["$.at", 0, 4, 5, 1],
        ["$.a", 0, 16, 0, -1, 6, 0, 2, 3, 1, *[0] * (version >= 21), *capacity * 2],
        ["$.b[*]", 0, 16, 0, -1, 32, *([2, 1, 0] if version >= 22 else [1]), 1, 4, 2, *[1] * (version >= 21),
         *capacity, 8, 200, 50, *[0.01] * (version >= 25), *[0] * (version >= 27)]]
    return ["people", 0x9c05b, *counted(fields), "JSON", 2, "p:", "q:", 0, 0, 0, 0, 0.5, 9, *[0] * (version >= 24),
            1, b"der", -1000, 1, "all"]


def definitions(node: server.Server) -> list[str]:
    return [b" ".join(words).decode() for words in node.answers("FT._LIST", "DEFINITIONS") or []]


def run(node: server.Server, *lines: str) -> None:
    for line in lines:
        node.call(*line.split())


class Moves(fixture.Backups, case.Case):
    def starting_with(self, contents: bytes, name: str = "dump.rdb") -> server.Server:
        node: server.Server = self.enterContext(Deployment(sys.argv[1], [], until="created")).servers[0]
        pathlib.Path(node.directory, name).write_bytes(contents)
        node.start().wait_ready()
        return node

    def restore(self, node: server.Server, *records: bytes) -> str:
        """Returns the notes."""
        return " ".join(self.succeeds(node, "restore", "-", "--overwrite", "--yes", given=rdb(*records))["notes"])

    def assert_arrived(self, node: server.Server, expected: list[str]) -> None:
        self.assertEqual(definitions(node), expected)
        self.assertEqual(node.call("FT.SEARCH", "all", "@age:[18 99]", "NOCONTENT"), [1, b"p:1"])


class FromRedis(Moves):
    def test_old_json_loads(self) -> None:
        text = 'a"\n\u00e9' * 30_000
        tree: list[Item] = [0x20, 2, 0x80, b'"', 0x40, 7, 1, 0x10, b"1", 0x10, b"0", 8, -5, 4, 2.0, 2, b"", 0x20, 0,
                            0x80, b"t", 2, text.encode()]
        records = [key(b"a", "ReJSON-RL", 0, *tree), key(b"b", "ReJSON-RL", 0, 8, 7),
                   key(b"c", "ReJSON-RL", 2, b"[1]", 0), key(b"d", "ReJSON-RL", 2, b"[2]", 1, b"d", b"index")]
        whole = json.dumps({'"': [None, True, False, -5, 2.0, "", {}], "t": text}, separators=(",", ":"),
                           ensure_ascii=False).encode()
        node = self.starting_with(rdb(*records))
        self.assertEqual([node.call("JSON.GET", name) for name in "abcd"], [whole, b"7", b"[1]", b"[2]"])
        self.restore(node, *records)
        malformed: list[list[Item]] = [[3, 0], [4, float("nan")], [2, b"\xff"], [0x40, 2**60, 1], [0x20, 1, 2, b"n", 1],
                                       [*[0x40, 1] * 9999, 1], [1, 1]]
        for items in malformed:
            self.file.write_bytes(rdb(key(b"a", "ReJSON-RL", 0, *items)))
            self.fails("malformed", node, "restore", self.file, "--check")

    def test_each_version_of_the_layout_is_read(self) -> None:
        node = self.single()
        no_dictionaries = b"\xf7" + module("scdtype00", 0, 1) + b"\xf7" + module("scdtype00", 0, 2, 0)
        for version in range(20, 28):
            self.assertEqual(self.restore(node, block(version, people(version)), PERSON, no_dictionaries), "")
            self.assert_arrived(node, [PEOPLE, ALIAS])
        self.restore(node, block(17, ["a", 0x1053, 1, "t", 8, 0, -1, 0, b",", "HASH", 1, "", 0, 1, "__language",
                                      1, "__score", 1, "__payload", 1.0, 0, -1, 0]),
                     block(18, ["b", 0x353, 1, *NUMBER, "HASH", 1, "", 0, 0, 0, 0, 1.0, 0, 0, 9_000_000, 0]))
        self.assertEqual(definitions(node),
                         ["FT.CREATE a ON HASH SCHEMA t TAG", "FT.CREATE b ON HASH TEMPORARY 9000 SCHEMA n NUMERIC"])

    def test_what_follows_synonyms_is_read(self) -> None:
        index: list[Item] = ["a", 0x153, 1, *NUMBER, "HASH", 1, "", 0, 0, 0, 0, 1.0, 0,
                             2, "boy", 1, "g", "child", 2, "g", "h", -1000, 1, "b"]
        self.assertIn("FT.ALIASADD b a", definitions(self.starting_with(rdb(block(23, index)))))

    def test_no_layout_keeps_the_keys_from_loading(self) -> None:
        node = self.single()
        for unknown in block(28, people(27)), block(23, people(23)[:-1]), block(23, [*people(23), 1.0]):
            self.assertIn("unknown layout", self.restore(node, unknown, PERSON))
            self.assertEqual((node.call("DBSIZE"), definitions(node)), (1, []))
        chance, blocks = random.Random(1), []
        others: list[Item] = [0, 1, 2, 16, -1, 0x1ff, "", b"", "x", float("nan")]
        for _ in range(2000):
            items = people(27)
            items[chance.randrange(len(items))] = chance.choice(others)
            blocks.append(block(27, items))
        self.assertEqual(self.succeeds(node, "restore", "-", "--check", given=rdb(*blocks, PERSON))["keys"], 1)

    def test_a_file_and_later_changes_arrive_in_every_way(self) -> None:
        file = rdb(block(23, people(23)), PERSON)
        self.assert_arrived(self.starting_with(file), [PEOPLE, ALIAS])
        flush = log("FLUSHDB", PEOPLE, 'JSON.SET p:1 $ {"age":30}', "FT.ALIASADD all people")
        flushed = rdb(block(23, plain_index(23, "flushed", NUMBER)))
        target = self.single()
        for base, changes in (file, CHANGES), (flushed, flush + CHANGES):
            stream = changes + log("SET last 1")
            loaded = self.starting_with(base + stream, "appendonly.aof")
            self.assert_arrived(loaded, CHANGED)
            self.assertNotIn("GEOSHAPE", loaded.log())
            self.file.write_bytes(base + stream)
            port = self.enterContext(master(base, stream))
            for source in str(self.file), f"redis://127.0.0.1:{port}":
                target.call("FLUSHALL")
                ended = copy(source, url(target))
                self.assertEqual(ended.returncode, 0, ended.stderr)
                self.assert_arrived(target, CHANGED)
            replica = self.single("--replicaof", f"127.0.0.1 {port}")
            self.eventually(lambda: replica.answers("GET", "last"), b"1")
            self.assert_arrived(replica, CHANGED)
            self.assertEqual([node.call("DBSIZE") for node in (loaded, target, replica)], [3, 3, 3])

    def test_an_index_that_has_skipped_its_initial_scan_loads_and_can_be_copied(self) -> None:
        plain = "FT.CREATE new PREFIX 1 skipinitialscan SCHEMA t TAG"
        loaded = self.starting_with(log(plain.replace("SCHEMA", "SKIPINITIALSCAN SCHEMA")), "appendonly.aof")
        target = self.single()
        ended = copy(url(loaded), url(target))
        self.assertEqual((ended.returncode, definitions(target)), (0, [plain]), ended.stderr)

    def test_a_replica_names_what_it_leaves_out(self) -> None:
        stream = log("FT._CREATEIFNX brief TEMPORARY 9 SCHEMA t TAG", "FT.ALIASUPDATE all brief", "FT.DICTADD d word",
                     "FT._ALTERIFNX people SCHEMA ADD $.s GEOSHAPE", "FT._ALTERIFNX people", "FT.DROP", "SET last 1")
        port = self.enterContext(master(rdb(block(23, people(23))), stream))
        replica = self.single("--replicaof", f"127.0.0.1 {port}")
        self.eventually(lambda: replica.answers("GET", "last"), b"1")
        self.assertEqual(definitions(replica), [PEOPLE])
        self.eventually(lambda: "FT.DROP" in replica.log(), True)
        self.assertRegex(replica.log(), '(?s)TEMPORARY index: "brief".*"all".*FT.DICTADD.*"people".*GEOSHAPE')

    def test_one_refusal_lists_everything_and_its_advice_works(self) -> None:
        vamana: list[Item] = ["v", 0, 16, 0, -1, 8, 2, 3, 0, 0, 2, 0, 0, 0, 32, 200, 0, 10, 0.01]
        near = ("FT.CREATE near ON HASH SCHEMA v VECTOR SVS-VAMANA 12 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 "
                "GRAPH_MAX_DEGREE 32 CONSTRUCTION_WINDOW_SIZE 200 SEARCH_WINDOW_SIZE 10")
        indexes = block(25, plain_index(25, "areas", ["s", 0, 32, 0, -1, 1]), plain_index(25, "near", vamana),
                        people(25))
        node = self.starting_with(rdb(indexes, PERSON))
        self.assert_arrived(node, [near, PEOPLE, ALIAS])
        self.assertRegex(node.log(), '"areas".*GEOSHAPE')

        file = rdb(indexes, key(b"t1", "TSDB-TYPE", 8, 1), PERSON, b"\0\1s\1v", key(b"g", "graphdata", 1, b"x"),
                   key(b"t2", "TSDB-TYPE", 8, 1.0))
        everything = ('graphdata: 1, such as key "g".*time series.*: 2, such as key "t1".*"areas".*GEOSHAPE.*'
                      'loomcache-copy-from-redis')
        self.file.write_bytes(file)
        self.fails(everything, node, "restore", self.file, "--check")
        node.call("REPLICAOF", "127.0.0.1", self.enterContext(master(file, b"")))
        self.eventually(lambda: "cannot be moved" in node.log(), True)
        self.assertRegex(node.log(), everything)

        target = self.single()
        ended = copy(str(self.file), url(target))
        self.assertEqual((ended.returncode, ended.stderr.count("not copied: ")), (1, 4), ended.stderr)
        self.assert_arrived(target, [near, PEOPLE, ALIAS])


class FromLoomCache(Moves):
    def test_a_backup_has_the_format_of_redis_only_on_request(self) -> None:
        node = self.single()
        run(node, PEOPLE, ALIAS, "FT.CREATE plain SCHEMA n NUMERIC", 'JSON.SET p:1 $ {"age":30}')
        expected = block(23, people(23), plain_index(23, "plain", NUMBER))
        self.succeeds(node, "backup", self.file)
        self.assertNotIn(expected[:10], self.file.read_bytes())
        self.succeeds(node, "backup", self.file, "--redis-indexes")
        self.assertIn(expected, self.file.read_bytes())
        self.assert_arrived(self.starting_with(self.file.read_bytes()), definitions(node))
        run(node, "FT.CREATE odd LANGUAGE porter SCHEMA t TEXT")
        self.fails('"porter" of the index "odd"', node, "backup", self.file, "--redis-indexes")

    def test_the_stream_has_the_commands_of_redis(self) -> None:
        node = self.single("--repl-ping-replica-period", "3600")
        run(node, "FT.CREATE a SCHEMA t TAG")
        link = self.connect(node)
        link.send("SYNC")
        while not (header := link.file.readline().strip()):
            pass
        link.file.read(int(header[1:]))
        run(node, "FT.CREATE brief TEMPORARY 9999 SCHEMA t TAG", "FT.ALTER a SCHEMA ADD n NUMERIC", "FT.ALIASADD b a",
            "FT.DROPINDEX a")
        for line in ("FT._CREATEIFNX a SCHEMA t TAG", "FT._ALTERIFNX a SCHEMA ADD n NUMERIC", "FT.ALIASUPDATE b a",
                     "FT._ALIASDELIFX b", "FT._DROPINDEXIFX a _FORCEKEEPDOCS"):
            self.assertEqual(link.read(), line.encode().split())

    def test_a_replica_catches_up_on_withheld_changes(self) -> None:
        node = self.single("--repl-search-indexes", "no")
        run(node, "FT.CREATE altered SCHEMA t TAG", "FT.CREATE dropped SCHEMA t TAG", "SET step 1")
        replica = self.single("--replicaof", f"127.0.0.1 {node.port}")
        self.eventually(lambda: replica.answers("GET", "step"), b"1")
        before = definitions(node)
        run(node, "FT.ALTER altered SCHEMA ADD n NUMERIC", "FT.DROPINDEX dropped", PEOPLE, ALIAS, "SET step 2")
        self.eventually(lambda: replica.answers("GET", "step"), b"2")
        self.assertEqual(definitions(replica), before)
        run(node, "CONFIG SET repl-search-indexes yes")
        self.eventually(lambda: definitions(replica), definitions(node))

    def test_the_synchronisation_of_another_replica_does_not_prolong_wait(self) -> None:
        node = self.single("--repl-ping-replica-period", "3600")
        run(node, "FT.CREATE a SCHEMA t TAG")
        link, other, client = (self.connect(node) for _ in range(3))
        link.send("PSYNC", "?", "-1")
        lines = (line for line in link.file if line.strip())
        offset = int(next(lines).split()[2])
        link.file.read(int(next(lines)[1:]))
        client.call("SET", "k", "v")
        client.send("WAIT", 1, 0)
        while (command := link.read())[0] != b"REPLCONF":
            offset += len(resp.encode(command))
        other.send("SYNC")
        self.assertEqual(link.read()[0], b"FT._CREATEIFNX")
        link.send("REPLCONF", "ACK", offset)
        self.assertEqual(client.read(), 1)

    def test_replicas_follow_random_changes(self) -> None:
        fleet = self.deploy(*fixture.ELECTING, view="one-redis", partitions=1)
        source = fleet.master()
        first = self.single("--replicaof", f"127.0.0.1 {fleet.replicas()[0].port}")
        second = self.single("--replicaof", f"127.0.0.1 {first.port}")
        run(source, "SET step start")
        self.eventually(lambda: second.answers("GET", "step"), b"start")
        chance = random.Random(1)
        for step in range(60):
            one, other = chance.sample("abc", 2)
            line = chance.choice([f"FT.CREATE {one} SCHEMA f{step} TAG", f"FT.ALTER {one} SCHEMA ADD f{step} TEXT",
                                  f"FT.ALIASUPDATE {one} {other}"] * 3 +
                                 [f"FT.ALIASDEL {one}", f"FT.DROPINDEX {one} DD", "FLUSHALL",
                                  "EVAL redis.call('flushall') 0"])
            try:
                run(source, line)
            except resp.ReplyError as error:
                self.assertRegex(str(error), "Index already|Unknown|Alias")
            source.call("SET", "step", step)
            self.eventually(lambda: (second.answers("GET", "step"), definitions(second)),
                            (b"%d" % step, definitions(source)))
        first.kill()
        run(source, "FLUSHALL", PEOPLE, ALIAS, 'JSON.SET p:1 $ {"age":30}')
        first.start().wait_ready()
        self.eventually(lambda: (first.answers("EXISTS", "p:1"), definitions(first)), (1, [PEOPLE, ALIAS]))


if __name__ == "__main__":
    case.main(programs=2)
