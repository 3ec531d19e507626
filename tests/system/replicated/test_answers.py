"""The values, scores and rights of search and JSON, on one server and beside the last release."""

import json
import math
import pathlib
import random
import re
import shlex
import sys
import unittest
from typing import Any

from loomtools import resp
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import STEADY, Deployment
from released import OLDEST, RELEASED
from search_model import blob, pairs
from test_search import Searching, run_all
from test_search_commands import described, keys_of, run

MARK = b"\xef\xbb\xbf"
WORD = r"[?(@.name =~ '^\w+$')]"
PEOPLE = json.dumps([{"name": name, "n": 1, "list": [1, {"name": name, "list": [1, 2, 3]}, 3]}
                     for name in ("Müller", "a b", "Ann", "Ørn")])
# Version 0.2.0 would compute something else from each of these.
WRITES = (("JSON.SET", f"${WORD}.n", 5), ("JSON.MSET", f"${WORD}.n", 6), ("JSON.NUMINCRBY", f"${WORD}.n", 1),
          ("JSON.NUMINCRBY", "$..n", 2 ** 63), ("JSON.STRAPPEND", f"${WORD}['name','name','n']", '"x"'),
          ("JSON.ARRINSERT", f"$..{WORD}.list", 0, 0), ("JSON.ARRTRIM", f"$..{WORD}.list", 1, 1),
          ("JSON.ARRPOP", f"$..{WORD}.list", 0), ("JSON.MERGE", f"${WORD}", "null"), ("JSON.CLEAR", f"${WORD}"),
          ("JSON.DEL", f"$..{WORD}"), ("JSON.DEL", r"$[?(@.name =~ '^[\w ]+$')]"))


def nested(depth: int) -> str:
    return "[" * depth + "0" + "]" * depth


def write_people(client: resp.Connection) -> None:
    for number, (command, path, *rest) in enumerate(WRITES):
        client.call("JSON.SET", f"people:{number}", "$", PEOPLE)
        client.call(command, f"people:{number}", path, *rest)


def read_people(client: resp.Connection) -> list[Any]:
    return run_all(client, [("JSON.GET", f"people:{number}") for number in range(len(WRITES))])


def scores(client: resp.Connection, query: str) -> dict[str, float]:
    reply = client.call("FT.SEARCH", "index", query, "NOCONTENT", "WITHSCORES", "LIMIT", 0, 100, "DIALECT", 2)
    return {key: float(score) for key, score in pairs(reply[1:]).items()}


class Search(Searching):
    def setUp(self) -> None:
        self.node = self.start_any("--appendonly", "no")[-1]
        self.client = self.connect(self.node)

    def column(self, clauses: str, name: str = "x") -> str:
        rows = run(self.client, f"FT.AGGREGATE index * {clauses}")[1:]
        return " ".join(pairs(row)[name].decode() for row in rows)

    def test_a_document_is_as_near_as_its_nearest_vector(self) -> None:
        space = "TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"
        run(self.client, f"FT.CREATE index ON JSON SCHEMA $[*] AS flat VECTOR FLAT 6 {space} "
                         f"$[*] AS graph VECTOR HNSW 10 {space} M 4 EF_CONSTRUCTION 16")
        chance = random.Random(1)
        stored: dict[str, list[list[int]]] = {}

        def hits(query: str, point: list[int]) -> list[tuple[float, str]]:
            reply = self.client.call("FT.SEARCH", "index", query + "=>{$YIELD_DISTANCE_AS: far}", "SORTBY", "far",
                                     "RETURN", 1, "far", "PARAMS", 2, "v", blob(point), "DIALECT", 2)
            return [(float(fields[1]), key.decode()) for key, fields in zip(reply[1::2], reply[2::2])]

        recalled = 0
        for _ in range(3):
            for key in map(str, chance.sample(range(300), 150)):
                x, y = chance.randrange(300), chance.randrange(300)
                stored[key] = stored.get(key, [])[:chance.randrange(4)] + [
                    [x + chance.randrange(20), y + chance.randrange(20)] for _ in range(chance.choice((0, 1, 2, 9)))]
                self.client.call("JSON.SET", key, "$", json.dumps(stored[key]))
            for key in chance.sample(sorted(stored), 10):
                del stored[key]
                self.client.call("DEL", key)
            self.assertEqual(keys_of(self.client, "*"), sorted(stored))
            self.eventually(lambda: described(self.client)["unlinked_vectors"], 0)
            for _ in range(10):
                x, y = point = [chance.randrange(300), chance.randrange(300)]
                right = sorted((min((a - x) ** 2 + (b - y) ** 2 for a, b in vectors), key)
                               for key, vectors in stored.items() if vectors)
                self.assertEqual(hits("*=>[KNN 3 @flat $v]", point), right[:3])
                self.assertEqual(hits("@graph:[VECTOR_RANGE 900 $v]", point),
                                 [hit for hit in right[:10] if hit[0] <= 900])
                found = set(hits("*=>[KNN 3 @graph $v]", point))
                self.assertEqual(len(found.intersection(right)), 3)
                recalled += len(found.intersection(right[:3]))
        self.assertGreater(recalled, 70)

    def test_an_aggregation_computes_with_the_first_match_in_each_dialect(self) -> None:
        run(self.client, "FT.CREATE index ON JSON SCHEMA $.n[*] AS n NUMERIC $.t AS t TAG SORTABLE $.b AS b TAG")
        for key, numbers, tag, paid in ("a", [9, 500], "Red", True), ("b", [10], "Red", False), ("c", [90], '",', None):
            self.client.call("JSON.SET", key, "$", json.dumps({"n": numbers, "t": tag, "b": paid}))
        for dialect in 1, 2, 3, 4:
            for clauses, expected in (
                    ("GROUPBY 0 REDUCE SUM 1 @n AS x", "109"), ("GROUPBY 0 REDUCE AVG 1 @b AS x", "0.5"),
                    ("SORTBY 2 @n DESC", "c b a"), ("SORTBY 2 @n DESC MAX 2", "c b"), ("FILTER @n>50", "c"),
                    ("FILTER @b", "a"), ("FILTER @b==0", "b"), ("FILTER !exists(@b)", "c"),
                    ("FILTER '@t==\"Red\"'", "a b"), ("APPLY upper(@t) AS x", 'RED RED ",'),
                    ("GROUPBY 1 @t REDUCE COUNT 0 AS x", "1 2")):
                with self.subTest(clauses, dialect=dialect):
                    self.assertEqual(self.column(f"LOAD 3 @__key AS x {clauses} DIALECT {dialect}"), expected)
        self.assertEqual(self.column("LOAD 1 @n DIALECT 3", "n"), "[9,500] [10] [90]")
        self.assertEqual(self.column("GROUPBY 1 @n DIALECT 3", "n"), "[9] [10] [90] [500]")
        self.assertEqual(self.column("LOAD 1 @b DIALECT 3", "b"), "[true] [false] [null]")
        self.assertEqual(self.column("LOAD 3 $.n AS all APPLY @all+1 AS x DIALECT 3"), "10 11 91")
        self.assertEqual(run(self.client, "FT.SEARCH index @b:{false} RETURN 1 b")[2], [b"b", b"0"])

    def test_a_sortable_field_of_a_hash_is_in_lower_case_unless_it_is_loaded(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA c AS tag TAG SORTABLE c AS text TEXT SORTABLE c AS plain TAG "
            "c AS raw TAG SORTABLE UNF c AS cased TAG CASESENSITIVE SORTABLE", "HSET a c Évora", "HSET b c ÉVORA")
        for name in "tag", "text", "plain", "raw", "cased":
            self.assertEqual(self.column(f"GROUPBY 1 @{name}", name),
                             "évora" if name in ("tag", "text") else "ÉVORA Évora")
            self.assertEqual(self.column(f"LOAD 1 @{name} GROUPBY 1 @{name}", name), "ÉVORA Évora")

    def test_tags_and_exact_words_are_terms_of_the_score(self) -> None:
        """All texts have the same length, so a term adds only its rarity."""
        run(self.client, "FT.CREATE index SCHEMA text TEXT tag TAG", "HSET a text 'run far' tag free,free",
            "HSET b text 'runs far' tag free", "HSET c text 'running far' tag gold,good")
        one, two, three = (math.log(1 + (3.5 - count) / (count + 0.5)) for count in (1, 2, 3))
        for query, expected in (
                ("far", (three, three, three)), ("running", (three, three, three + one)),
                ("run", (three + one, three, three)), ("far ~@tag:{gold}", (three, three, three + one)),
                ("@tag:{free|gold|good|none}", (two, two, 2 * one)), ("@tag:{free|go*}", (two, two, 1)),
                ("@tag:{free} | (@tag:{gold})=>{$weight:10}", (two, two, 10 * one)), ("-@tag:{none}", (1, 1, 1)),
                ("far | (runs @tag:{gold})", (three, three, 2 * three + one))):
            with self.subTest(query):
                found = scores(self.client, query)
                for key, score in zip("abc", expected):
                    self.assertAlmostEqual(found[key], score)

    def test_a_user_changes_only_the_indexes_over_its_own_keys(self) -> None:
        self.client.call("ACL", "SETUSER", "shop", "on", "nopass", "+@all", "~shop:*", "%R~open:*", "~hr:", "~hr:?",
                         r"~star\*", "(+get ~hr:*)", "(+@search ~t[12]:*)")
        for name in "hr", "open":
            run(self.client, f"FT.CREATE {name} PREFIX 1 {name}: SCHEMA a TAG", f"FT.ALIASADD {name}-alias {name}")
        shop = self.connect(self.node)
        run(shop, "AUTH shop any", "FT.CREATE own PREFIX 2 shop:a t1: SCHEMA a TAG", "FT.ALIASADD mine own",
            "FT.CREATE view PREFIX 1 open: SCHEMA a TAG")
        before = run(self.client, "FT._LIST DEFINITIONS")
        lines = [f"FT.CREATE new {prefixes} SCHEMA a TAG"
                 for prefixes in ("", "PREFIX 1 hr:", "PREFIX 2 shop: hr:", "PREFIX 1 shop", "PREFIX 1 star*")]
        lines += ["FT.ALIASADD new hr", "FT.ALIASUPDATE mine hr"]
        for name in "hr", "open":
            lines += [f"FT.ALTER {name} SCHEMA ADD b TAG", f"FT.ALTER {name}-alias SCHEMA ADD c TAG",
                      f"FT.ALIASUPDATE {name}-alias own", f"FT.ALIASDEL {name}-alias", f"FT.DROPINDEX {name}"]
        for line in lines:
            with self.subTest(line):
                self.refused("^NOPERM", shop, *shlex.split(line))
        self.assertEqual(run(self.client, "FT._LIST DEFINITIONS"), before)
        run(shop, "FT.ALTER mine SCHEMA ADD b TAG", "FT.ALIASUPDATE mine own", "FT.ALIASDEL mine", "FT.DROPINDEX own")


class Json(Searching):
    def test_integers_above_63_bits_are_exact_or_overflow(self) -> None:
        node = self.start_any()[-1]
        for command, a, b, result in (
                ("INCR", 2 ** 63, 1, 2 ** 63 + 1), ("INCR", 2 ** 63, -1, 2 ** 63 - 1), ("INCR", 0, 2 ** 63, 2 ** 63),
                ("MULT", 2 ** 63, -1, -2 ** 63), ("POW", 2 ** 64 - 1, 1, 2 ** 64 - 1), ("POW", -1, 2 ** 63 + 1, -1),
                ("POW", -2, 63, -2 ** 63), ("INCR", 2 ** 64 - 1, 1, None), ("INCR", 2 ** 63 - 1, 1, None),
                ("MULT", 2 ** 64 - 1, 2 ** 64 - 1, None), ("MULT", 2 ** 63 + 1, -1, None), ("POW", 2, 2 ** 63, None)):
            node.call("JSON.SET", "k", "$", a)
            if result is None:
                self.refused("overflow", node, f"JSON.NUM{command}BY", "k", ".", b)
            else:
                self.assertEqual(node.call(f"JSON.NUM{command}BY", "k", ".", b), b"%d" % result)
            self.assertEqual(node.call("JSON.GET", "k"), b"%d" % (a if result is None else result))

    def test_the_classes_of_patterns_know_unicode(self) -> None:
        node = self.start_any()[-1]
        texts = ["Müller", "Ann_1", "東京", "٤٢", "a\u00a0b", "é-é", "€", "]é", "é\\w", "\U0001fae8"]
        for pattern in (r"^\w+$", r"\W", r"^\d+$", r"^\D+$", r"\s", r"^\S+$", r"^[\w-]+$", r"[^\w\s]", r"^[\w\W]+$",
                        r"^[^\W\d]{2,}$", r"[^\S\n]", r"^[]\w]+$", r"\\w", r"^\w{2,32}$", r"(?i)^mÜ\w"):
            node.call("JSON.SET", "k", "$", json.dumps({"texts": texts, "pattern": pattern}))
            for operand in json.dumps(pattern, ensure_ascii=False), "$.pattern":
                found = json.loads(node.call("JSON.GET", "k", f"$.texts[?(@ =~ {operand})]".encode()))
                self.assertEqual(found, [text for text in texts if re.search(pattern, text)], pattern)
        self.refused("too much work", node, "JSON.GET", "k", r"$.texts[?(@ =~ '\w{1000}')]")

    def test_the_log_gives_the_same_documents_again(self) -> None:
        node = self.start_alone("--appendonly", "yes")
        write_people(self.connect(node))
        before = read_people(self.connect(node))
        self.assertEqual([person["n"] for person in json.loads(before[0])], [5, 1, 5, 5])
        node.kill()
        self.assertEqual(read_people(self.connect(node.start().wait_ready())), before)

    def test_clients_write_only_what_redis_loads(self) -> None:
        node = self.start_any()[-1]
        node.call("JSON.SET", "k", "$", nested(127))
        for command in "JSON.SET", "JSON.MSET", "JSON.MERGE", "JSON.ARRAPPEND":
            self.refused("recursion limit", node, command, "new", "$", nested(128))
            self.refused("recursion limit", node, command, "k", "$[0]", nested(127))
            self.refused("byte order mark", node, command, "k", "$", MARK + b"1")

    def test_a_log_may_have_128_levels_and_a_byte_order_mark(self) -> None:
        node = self.new_server("--appendonly", "yes")
        pathlib.Path(node.directory, "appendonly.aof").write_bytes(
            resp.encode(["JSON.SET", "k", "$", MARK + nested(128).encode()]))
        node.start().wait_ready().call("RESTORE", "copy", 0, node.call("DUMP", "k"))
        self.assertEqual(node.call("JSON.NUMINCRBY", "copy", "[0]" * 128, 1), b"1")


@unittest.skipUnless(OLDEST or RELEASED, "export RELEASED_SERVER=$(tests/run install released)")
class BesideReleases(Searching):
    def test_the_log_and_checkpoint_keep_their_meaning(self) -> None:
        deepest = nested(128 if OLDEST else 127)
        node = self.new_server("--appendonly", "yes")
        node.command[0] = OLDEST or RELEASED
        client = self.connect(node.start().wait_ready())
        run(client, f"JSON.SET saved $ {deepest}", "SAVE", f"JSON.SET logged $ {deepest}")
        write_people(client)
        before = read_people(client)
        node.kill()
        node.command[0] = sys.argv[1]
        self.assertEqual(read_people(self.connect(node.start().wait_ready())), before)
        self.assertEqual(node.call("JSON.MGET", "saved", "logged", "."), [deepest.encode()] * 2)

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_replicas_and_scores_agree_in_a_mixed_cluster(self) -> None:
        cluster = Deployment.partitioned(RELEASED, [*STEADY, "--partitions", "4"])
        cluster.servers[0].command[0] = sys.argv[1]
        clients = [self.connect(node) for node in self.enterContext(cluster).servers]
        write_people(clients[0])
        self.assertIsNone(why_replicas_differ(cluster, 4))
        run(clients[0], "FT.CREATE index SCHEMA text TEXT tag TAG",
            *(f"HSET {number} text running tag a" for number in range(30)))
        for client in clients:
            for query in "running", "@tag:{a}", "run @tag:{a}":
                self.assertEqual(len(set(scores(client, query).values())), 1, query)


if __name__ == "__main__":
    main()
