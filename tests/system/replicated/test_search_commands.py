"""The life of a search index, its scores, rights, memory and limits."""

import random
import shlex
import threading
from typing import Any

from loomtools import resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.wait import wait_until
from search_model import WORDS, blob, pairs
from test_search import Searching, run_all

SCHEMA = "PREFIX 1 doc: SCHEMA text TEXT number NUMERIC tag TAG"
VECTOR = "vector VECTOR HNSW 6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2"


def run(client: resp.Connection, *lines: str) -> Any:
    """Returns the last reply."""
    return [client.call(*shlex.split(line)) for line in lines][-1]


def keys_of(client: resp.Connection, query: str, index: str = "index") -> list[str]:
    total, *keys = client.call("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 100_000)
    assert total == len(keys), total
    return sorted(key.decode() for key in keys)


def used_bytes(node: server.Server) -> int:
    return int(node.info()["used_memory_dataset"])


def described(client: resp.Connection, index: str = "index") -> dict[str, Any]:
    return pairs(client.call("FT.INFO", index))


class OneServer(Searching):
    """Each case defines an index through `client`, and uses it through `second`."""

    def start_nodes(self) -> list[server.Server]:
        return self.start_any()

    def test_indexes(self) -> None:
        self.nodes = self.start_nodes()
        for check in (self.check_key_patterns, self.check_dropping, self.check_flushes, self.check_alter,
                      self.check_aliases, self.check_temporary, self.check_queries_beside_writes,
                      self.check_slow_queries):
            with self.subTest(check.__name__):
                self.client, self.second = self.connect(self.nodes[0]), self.connect(self.nodes[-1])
                run(self.client, "FLUSHALL", f"FT.CREATE index {SCHEMA}", "HSET doc:a:1 text red number 1 extra x",
                    "HSET doc:a:2 text green number 2", "HSET doc:b:3 text red number 3", "HSET outside text red")
                check()

    def check_key_patterns(self) -> None:
        for node in self.nodes:
            node.call("ACL", "SETUSER", "ann", "on", "nopass", "+@all", "~doc:a:1", "%R~doc:a:2", "%W~doc:b:*")
            node.call("ACL", "SETUSER", "bob", "on", "nopass", "+@all", "-@search", "~*")
        run(self.second, "AUTH ann any")
        self.refused("NOPERM", self.second, "FT.CREATE", "brief", "TEMPORARY", 1, "SCHEMA", "text", "TEXT")
        self.assertEqual(keys_of(self.second, "*"), ["doc:a:1", "doc:a:2"])
        self.assertEqual(keys_of(self.second, "red"), ["doc:a:1"])
        self.assertEqual(run(self.second, "FT.AGGREGATE index * GROUPBY 0 REDUCE SUM 1 @number AS sum")[1],
                         [b"sum", b"3"])
        self.assertEqual(described(self.second)["num_docs"], 2)

        cursor = run(self.second, "FT.AGGREGATE index * LOAD 1 @number WITHCURSOR COUNT 1")[1]
        self.refused("Cursor not found", self.client, "FT.CURSOR", "READ", "index", cursor)
        self.assertEqual(self.second.call("FT.CURSOR", "DEL", "index", cursor), "OK")
        self.refused("NOPERM", self.second, "FT.DROPINDEX", "index", "DD")  # Ann may not write doc:a:2.
        run(self.client, "FT.CREATE hers PREFIX 1 doc:b: SCHEMA text TEXT")
        run(self.second, "FT.DROPINDEX hers DD")
        self.assertEqual(sorted(self.client.call("KEYS", "doc:*")), [b"doc:a:1", b"doc:a:2"])
        run(self.second, "AUTH bob any")
        self.refused("NOPERM", self.second, "FT.SEARCH", "index", "*")

    def check_dropping(self) -> None:
        self.refused("^Index already exists", self.second, "FT.CREATE", "index", *SCHEMA.split())
        run(self.client, "FT.DROPINDEX index")
        self.refused("no such index", self.second, "FT.SEARCH", "index", "*")
        self.refused("^Unknown Index name$", self.second, "FT.DROPINDEX", "index")
        self.assertEqual(self.second.call("DBSIZE"), 4)
        run(self.client, "SET doc:string x", f"FT.CREATE index {SCHEMA}", "FT.DROPINDEX index DD")
        self.assertEqual(sorted(self.second.call("KEYS", "*")), [b"doc:string", b"outside"])
        self.assertEqual(self.second.call("FT._LIST"), [])

    def check_flushes(self) -> None:
        for flush in ["FLUSHALL"], ["FLUSHDB ASYNC"], ["MULTI", "FLUSHALL", "EXEC"]:
            run(self.client, "FT.ALIASADD alias index", *flush)
            self.assertEqual(self.second.call("FT._LIST"), [])
            run(self.client, f"FT.CREATE index {SCHEMA}", "HSET doc:new text red")
            self.assertEqual(keys_of(self.second, "red"), ["doc:new"])
        run(self.client, "EVAL \"redis.call('flushall')\" 0")
        self.assertEqual(keys_of(self.second, "*"), [])

        run(self.client, "HSET doc:kept text red")
        for node in self.nodes:
            node.call("CONFIG", "SET", "min-replicas-to-write", 5)
        self.refused("NOREPLICAS", self.client, "FLUSHALL")
        for node in self.nodes:
            node.call("CONFIG", "SET", "min-replicas-to-write", 0)
        self.eventually(lambda: self.second.call("FT._LIST"), [b"index"])
        self.assertEqual(keys_of(self.second, "red"), ["doc:kept"])

    def check_alter(self) -> None:
        self.refused("field type", self.client, "FT.ALTER", "index", "SCHEMA", "ADD", "NOINDEX", "extra", "TAG")
        self.refused("Unknown field", self.second, "FT.SEARCH", "index", "@extra:{x}")
        run(self.client, "FT.ALTER index SCHEMA ADD extra TAG")
        self.assertEqual(keys_of(self.second, "@extra:{x} red"), ["doc:a:1"])
        self.refused("Duplicate field", self.second, "FT.ALTER", "index", "SCHEMA", "ADD", "extra", "TEXT")

    def check_aliases(self) -> None:
        run(self.client, "FT.CREATE second PREFIX 1 outside SCHEMA text TEXT", "FT.ALIASADD alias index")
        self.assertEqual(keys_of(self.second, "red", "alias"), ["doc:a:1", "doc:b:3"])
        self.refused("Alias already exists", self.second, "FT.ALIASADD", "alias", "second")
        run(self.client, "FT.ALIASUPDATE alias second")
        self.assertEqual(keys_of(self.second, "red", "alias"), ["outside"])
        run(self.client, "FT.ALIASDEL alias")
        self.refused("no such index", self.second, "FT.SEARCH", "alias", "*")
        run(self.client, "FT.ALIASADD alias second", "FT.DROPINDEX second")
        self.refused("Alias does not exist", self.second, "FT.ALIASDEL", "alias")

    def check_temporary(self) -> None:
        run(self.client, "FT.CREATE brief PREFIX 1 doc:a: TEMPORARY 1 SCHEMA text TEXT")
        self.eventually(lambda: self.second.call("FT._LIST"), [b"index"])
        self.assertEqual(keys_of(self.second, "*"), ["doc:b:3"])

    def check_slow_queries(self) -> None:
        """The query compares 4,000 parts with a million words, which would take minutes."""
        text = " ".join(f"word{number}" for number in range(5000))
        run_all(self.client, [("HSET", f"doc:{number}", "text", text[number:number + 4000]) for number in range(2000)])
        self.assertEqual(len(keys_of(self.client, "*")), 2003)
        query = ["FT.SEARCH", "index", "|".join(f"*x{number}*" for number in range(4000)), "TIMEOUT"]
        operator = self.connect(self.nodes[-1])
        operator.call("SLOWLOG", "RESET")

        def logged() -> list[bytes]:
            return [entry[3][-1] for entry in operator.call("SLOWLOG", "GET") if entry[3][0] == b"FT.SEARCH"]
        self.refused("Timeout limit", self.second, *query, 50)
        self.assertEqual(logged(), [b"50"])

        identity = self.second.call("CLIENT", "ID")
        self.second.send(*query, 0)
        self.eventually(lambda: b"cmd=ft.search" in operator.call("CLIENT", "LIST", "ID", identity), True)
        self.assertEqual(operator.call("HGET", "doc:a:1", "text"), b"red")
        operator.call("CLIENT", "KILL", "ID", identity)
        self.eventually(logged, [b"0", b"50"])

    def check_queries_beside_writes(self) -> None:
        """A query of several steps finds each key once that matches all the time, also if it is rewritten."""
        steady = sorted(f"doc:steady:{number}" for number in range(3000))
        run_all(self.client, [("HSET", key, "tag", "x", "text", "one") for key in steady])
        stop = threading.Event()

        def write() -> None:
            chance = random.Random(1)
            while not stop.is_set():
                run_all(self.client, [("HSET", chance.choice(steady), "text", chance.choice(WORDS), "number", 1),
                                      ("HSET", f"doc:brief:{chance.randrange(50)}", "tag", "x"),
                                      ("DEL", f"doc:brief:{chance.randrange(50)}")])
        writer = threading.Thread(target=write)
        writer.start()
        try:
            for query in ["@tag:{x}", "-@tag:{y}", "*"] * 2:
                found = keys_of(self.second, query)
                self.assertEqual(len(found), len(set(found)))
                self.assertEqual([key for key in found if "steady" in key], steady)
        finally:
            stop.set()
            writer.join()


class Cluster(OneServer):
    def start_nodes(self) -> list[server.Server]:
        return list(self.start_cluster().servers)

    def test_indexes(self) -> None:
        super().test_indexes()
        with self.subTest("scores"):
            self.check_scores()

    def check_scores(self) -> None:
        chance = random.Random(1)
        writes = [("HSET", f"doc:{number}", "text", " ".join(chance.choices(WORDS, k=chance.randint(1, 9))),
                   "tag", ",".join(chance.choices(WORDS, k=3))) for number in range(200)]
        clients = self.connect(self.start_alone()), self.client
        for client in clients:
            run(client, "FLUSHALL", f"FT.CREATE index {SCHEMA}")
            run_all(client, writes)
        for query in ("red", "running apples", "red | green", '"red apple"', "app*", "red ~green", "green -red",
                      "run ~@tag:{red}", "@tag:{red|green|run|app*}"):
            alone, spread = (client.call("FT.SEARCH", "index", query, "WITHSCORES", "NOCONTENT", "LIMIT", 0, 30,
                                         "DIALECT", 2) for client in clients)
            self.assertEqual(alone, spread, query)
            scores = list(map(float, alone[2::2]))
            self.assertEqual(scores, sorted(scores, reverse=True))
            self.assertGreater(scores[0], scores[-1], query)


class Alone(Searching):
    def test_an_index_is_built_in_the_background_and_counts_as_memory(self) -> None:
        node = self.start_alone("--appendonly", "no")
        client, chance, count = self.connect(node), random.Random(1), 3000
        run_all(client, [("HSET", f"doc:{number}", "text", f"word{number}", "number", number,
                          "vector", blob([chance.randrange(100) for _ in range(4)])) for number in range(count)])
        run(client, "HSET doc:bad number none")
        before = used_bytes(node)

        client.call("FT.CREATE", "index", *SCHEMA.split(), *VECTOR.split())
        shares = []

        def is_built() -> bool:
            shown = described(client)
            shares.append(float(shown["percent_indexed"]))
            self.assertEqual(shown["indexing"], int(shares[-1] < 1))
            return shown["indexing"] == 0 and shown["unlinked_vectors"] == 0
        wait_until(is_built, WAIT_SECONDS, "the index is built")
        self.assertEqual(shares, sorted(shares))
        shown = described(client)
        self.assertEqual((shown["num_docs"], shown["hash_indexing_failures"]), (count, 1))
        self.assertEqual(pairs(shown["Index Errors"])["last indexing error key"], b"doc:bad")
        size = float(shown["total_index_memory_sz_mb"]) * (1 << 20)
        self.assertGreater(size, 50 * count)
        self.assertAlmostEqual(used_bytes(node) - before, size, delta=size / 10)
        run(client, "FT.DROPINDEX index")
        self.eventually(lambda: used_bytes(node) - before < size / 10, True)

    def test_eviction_frees_about_as_much_as_the_limit_asks_for(self) -> None:
        node = self.start_alone("--appendonly", "no", "--maxmemory-policy", "allkeys-lru")
        client, count = self.connect(node), 5000
        run(client, f"FT.CREATE index {SCHEMA}")
        run_all(client, [("HSET", f"doc:{number}", "text", f"word{number}") for number in range(count)])
        self.assertEqual(len(keys_of(client, "*")), count)
        limit = used_bytes(node) * 8 // 10
        client.call("CONFIG", "SET", "maxmemory", limit)
        self.eventually(lambda: used_bytes(node) < 1.01 * limit, True)  # The figure includes the definitions.
        self.assertGreater(client.call("DBSIZE"), count // 2)

    def test_an_index_that_exceeds_the_memory_limit_stops_writes_but_not_queries(self) -> None:
        node = self.start_alone("--appendonly", "no")
        client, count = self.connect(node), 2000
        run_all(client, [("HSET", f"doc:{number}", "text", " ".join(f"w{number}x{word}" for word in range(10)))
                         for number in range(count)])
        client.call("CONFIG", "SET", "maxmemory", used_bytes(node) + 500_000)
        run(client, f"FT.CREATE index {SCHEMA}")
        self.assertEqual(len(keys_of(client, "w*")), count)  # It has more words than a query looks up.
        self.assertEqual(keys_of(client, "*1999x*"), ["doc:1999"])
        self.eventually(lambda: node.answers("SET", "key", 1), None)
        self.refused("^OOM", client, "SET", "key", 1)
        run(client, "FT.DROPINDEX index")
        self.eventually(lambda: node.answers("SET", "key", 1), "OK")

    def test_an_index_that_would_empty_a_cache_stops_and_resumes_with_more_memory(self) -> None:
        node = self.start_alone("--appendonly", "no", "--maxmemory-policy", "allkeys-lru", "--tiering", "no")
        client, count = self.connect(node), 20_000
        run_all(client, [("HSET", f"doc:{number}", "text", " ".join(f"w{number}x{word}" for word in range(10)),
                          "rest", "x" * 500) for number in range(count)])
        client.call("CONFIG", "SET", "maxmemory", used_bytes(node))
        run(client, f"FT.CREATE index {SCHEMA}")

        def status() -> object:
            return pairs(described(client)["Index Errors"])["background indexing status"]
        self.eventually(status, b"OOM failure")
        self.refused("^OOM The index has stopped", client, "FT.SEARCH", "index", "*")
        self.assertGreater(client.call("DBSIZE"), count // 2)
        client.call("CONFIG", "SET", "maxmemory", 0)
        self.eventually(status, b"OK")
        self.assertEqual(client.call("FT.SEARCH", "index", "*", "LIMIT", 0, 0), [client.call("DBSIZE")])

    def test_a_stopped_index_is_dropped_with_exactly_its_documents(self) -> None:
        node = self.start_alone("--appendonly", "no", "--maxmemory-policy", "volatile-lru")
        client = self.connect(node)
        run_all(client, [("HSET", f"doc:{number}", "text", " ".join(f"w{number}x{word}" for word in range(40)))
                         for number in range(5000)])
        run_all(client, [("HSET", "doc:unfit", "n", "none"), ("SET", "doc:string", 1), ("HSET", "other", "n", 1),
                         ("HSET", "doc:filtered", "hold", 1)])
        client.call("CONFIG", "SET", "maxmemory", used_bytes(node) + 100_000)
        run(client, "FT.CREATE index PREFIX 1 doc: FILTER !exists(@hold) SCHEMA text TEXT n NUMERIC")
        self.eventually(lambda: pairs(described(client)["Index Errors"])["background indexing status"], b"OOM failure")
        run(client, "FT.DROPINDEX index DD")
        self.assertEqual(sorted(client.call("KEYS", "*")), [b"doc:filtered", b"doc:string", b"doc:unfit", b"other"])

    def test_synonyms_and_filters_reach_a_replica(self) -> None:
        master = self.start_alone()
        definitions = run(self.connect(master), f"FT.CREATE index FILTER @number>1 {SCHEMA}",
                          "FT.SYNUPDATE index b red pink", "FT.SYNUPDATE index a oak", "HSET doc:1 text red number 1",
                          "HSET doc:2 text red number 2", "FT._LIST DEFINITIONS")
        replica = self.start_alone("--replicaof", f"127.0.0.1 {master.port}")
        self.eventually(lambda: replica.answers("FT.SEARCH", "index", "pink", "NOCONTENT"), [1, b"doc:2"])
        self.assertEqual(replica.call("FT._LIST", "DEFINITIONS"), definitions)

    def test_the_slow_log_has_each_query_once(self) -> None:
        client = self.connect(self.start_alone("--slowlog-log-slower-than", "0"))
        run(client, f"FT.CREATE index {SCHEMA}", "FT.SEARCH index *")
        self.refused("no such index", client, "FT.AGGREGATE", "other", "*")
        self.assertEqual([entry[3][0] for entry in client.call("SLOWLOG", "GET", 3)],
                         [b"FT.AGGREGATE", b"FT.SEARCH", b"FT.CREATE"])

    def test_only_database_0_has_indexes(self) -> None:
        client = self.connect(self.start_alone())
        run(client, f"FT.CREATE index {SCHEMA}", "HSET doc:0 text red", "SELECT 1", "HSET doc:1 text red")
        self.refused("db != 0", client, "FT.CREATE", "second", *SCHEMA.split())
        self.refused("no such index", client, "FT.SEARCH", "index", "*")
        for line, keys in (("MOVE doc:1 0", ["doc:0", "doc:1"]), ("FLUSHDB", ["doc:0", "doc:1"]), ("SWAPDB 0 1", []),
                           ("SWAPDB 0 1", ["doc:0", "doc:1"])):
            run(client, "SELECT 1", line, "SELECT 0")
            self.assertEqual(keys_of(client, "red"), keys, line)

    def test_what_is_missing_or_beyond_a_limit_is_refused_by_name(self) -> None:
        client = self.connect(self.start_alone())
        run(client, f"FT.CREATE index {SCHEMA} {VECTOR}")
        for error, line in (
                ("Syntax error", "FT.CREATE new FILTER @a> SCHEMA a TAG"),
                ("NOFREQS", "FT.CREATE new NOFREQS SCHEMA a TAG"),
                ("GEOSHAPE", "FT.CREATE new SCHEMA a GEOSHAPE"),
                ("PHONETIC", "FT.CREATE new SCHEMA a TEXT PHONETIC dm:en"),
                ("INT32", f"FT.CREATE new SCHEMA {VECTOR.replace('FLOAT32', 'INT32')}"),
                ("32768", f"FT.CREATE new SCHEMA {VECTOR.replace('DIM 4', 'DIM 32769')}"),
                ("1024", "FT.CREATE new SCHEMA " + " ".join(f"f{number} TAG" for number in range(1025))),
                ("1024", f"FT.CREATE {'n' * 1025} SCHEMA a TAG"),
                ("SKIPINITIALSCAN", "FT.CREATE new SKIPINITIALSCAN SCHEMA a TAG"),
                ("SKIPINITIALSCAN", "FT.SYNUPDATE index group SKIPINITIALSCAN red"),
                ("SYNONYMS", "FT.CREATE new SYNONYMS group 1 red SCHEMA a TAG"),
                ("128 bytes", "FT.SYNUPDATE index group ''"),
                ("Too many synonyms", "FT.SYNUPDATE index group " + " ".join(map(str, range(4097)))),
                ("`none`", "FT.SEARCH index red HIGHLIGHT FIELDS 1 none"),
                ("SLOP", "FT.SEARCH index red SLOP -2"),
                ("NUMERIC", "FT.SEARCH index red FILTER text 1 2"),
                ("numeric range", "FT.SEARCH index red FILTER number 1 2]"),
                ("GEOFILTER", "FT.SEARCH index red GEOFILTER number 1 2"),
                ("HAMMING", "FT.SEARCH index red SCORER HAMMING"),
                ("BM25STD.NORM", "FT.SEARCH index red SCORER BM25STD.NORM WITHSCORES SORTBY number"),
                ("^Syntax error", "FT.SEARCH index (red"),
                ("128", f"FT.SEARCH index {'(' * 200}red{')' * 200}"),
                ("4096", f"FT.SEARCH index {'red|' * 5000}red"),
                ("1000000", "FT.SEARCH index * LIMIT 0 1000001"),
                ("blob size", "FT.SEARCH index '*=>[KNN 1 @vector $v]' PARAMS 2 v short DIALECT 2"),
                ("(?i)FT.DICTADD", "FT.DICTADD words red"),
                ("not allowed from script", "EVAL \"return redis.call('ft.search', 'index', '*')\" 0")):
            with self.subTest(error):
                self.refused(error, client, *shlex.split(line))
        self.assertEqual(client.call("FT._LIST"), [b"index"])
        client.call("MULTI")
        self.refused("transaction", client, "FT.DROPINDEX", "index")


if __name__ == "__main__":
    main()
