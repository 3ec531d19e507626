"""The forms of query in Redis's quick start, query tutorials and command reference, on a catalog of tents."""

import json
import math
import shlex
import struct
from typing import Any

from loomtools import resp, server
from loomtools.case import main
from search_model import blob, pairs
from test_search import Searching, run_all
from test_search_commands import described, keys_of, run

TENTS = [
    ("Nordvik", "Fjell", 270, "new", "-0.12,51.50", "A small tent for kids, with light poles"),
    ("Alpenglow", "Ridge Two", 1200, "used", "2.35,48.85", "Optimized for rough weather on high ridges"),
    ("Quiet Pines", "Hollow", 815, "used", "-0.30,51.45", "A family shelter. Kids love its small porch"),
    ("Nordvik", "Horizon", 500, "new", "13.40,52.52", "Folding poles make weather less rough"),
    ("Dunecraft", "Oasis", 3200, "refurbished", "12.49,41.90", "This folding pavilion shades a kid or twenty")]
DEFINITION = """FT.CREATE index ON JSON PREFIX 1 tent: SCORE 1.0 SCHEMA $.brand AS brand TEXT WEIGHT 1.0
    $.model AS model TEXT WEIGHT 1.0 $.description AS description TEXT WEIGHT 1.0 $.price AS price NUMERIC
    $.condition AS condition TAG SEPARATOR , $.store AS store GEO $.seller AS seller TAG
    $.vector AS vector VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2"""

# The arguments of FT.SEARCH, and the numbers of the tents that it finds.
TUTORIALS = {
    "quick start": {
        "* LIMIT 0 10": "01234", "@model:Fjell": "0", "'@brand:\"Quiet Pines\"'": "2",
        "'folding @price:[1000 4000]'": "4", "@description:%pavillion%": "4", "@description:%%pavillon%%": "4"},
    "exact match": {
        "'@price:[270 270]'": "0", "@price:[270] DIALECT 2": "0", "@price==270 DIALECT 2": "0",
        "* FILTER price 270 270": "0", "@condition:{new}": "03", "'@description:\"rough weather\"'": "1",
        "'@seller:{\"shop1@example.com\"}' DIALECT 2": "1", r"'@seller:{shop2\@example\.com}'": "2"},
    "range": {
        "'@price:[500 1000]'": "23", "* FILTER price 500 1000": "23", "* FILTER price (1200 +inf": "4",
        "'@price:[-inf 2000]' SORTBY price LIMIT 0 2": "03", "* FILTER price 0 900 FILTER price 300 inf": "23"},
    "full text": {
        "'@description: kids'": "024", "'@model: ho*'": "23", "*vik": "03", "*eat*": "13", "%optamized%": "1",
        "%optamised%": "", "%%optamised%%": "1", "%%%uptamised%%%": "1", "%$w% PARAMS 2 w Fjäll DIALECT 2": "0",
        "\"w'h?l*w'\" DIALECT 2": "2", "\"@condition:{w'*e?'}\" DIALECT 2": "01234", "kids VERBATIM": "02"},
    "places": {"'@store:[-0.17 51.55 20 mi]'": "02", "porch GEOFILTER store -0.17 51.55 20 mi": "2"},
    "combined": {
        "'@price:[500 1000] @condition:{new}'": "3", "'kids (@price:[500 1000] @condition:{used})'": "2",
        "'(kids | small) @condition:{used}'": "2", "'@description:(kids | small) @condition:{new | used}'": "02",
        "'@price:[500 1000] -@condition:{new}'": "2", "'poles ~light'": "03"},
    "distance of words": {
        "'rough weather' SLOP 0": "1", "'rough weather' SLOP 1": "13", "'weather rough' SLOP 1 INORDER": "3",
        "'kids small' INORDER": "2", "'small kids' SLOP 1": "0", "'small kids' SLOP -1": "02",
        "'(rough weather) => { $weight: 2.0; $slop: 1; $inorder: true; }'": "1",
        "'(rough weather)=>{$slop: 1}' SLOP 0": "13"}}


class OneServer(Searching):
    """Each check writes through `client`, and asks through `second`."""

    def start_nodes(self) -> list[server.Server]:
        return self.start_any()

    def test_examples(self) -> None:
        self.nodes = self.start_nodes()
        for check in (self.check_tutorials, self.check_vectors_and_groups, self.check_items_of_hits, self.check_scorers,
                      self.check_excerpts, self.check_tag_values, self.check_unindexed_fields, self.check_drop,
                      self.check_integer_vectors, self.check_filtered_indexes, self.check_synonyms,
                      self.check_many_words, self.check_large_documents, self.check_long_tags):
            with self.subTest(check.__name__):
                self.client, self.second = self.connect(self.nodes[0]), self.connect(self.nodes[-1])
                run(self.client, "FLUSHALL")
                check()

    def add_tents(self) -> None:
        run(self.client, DEFINITION)
        for number, tent in enumerate(TENTS):
            fields = dict(zip(("brand", "model", "price", "condition", "store", "description"), tent))
            self.client.call("JSON.SET", f"tent:{number}", ".", json.dumps(
                {**fields, "seller": f"shop{number}@example.com", "vector": [number, 0]}))

    def search(self, arguments: str, *more: object) -> Any:
        return self.second.call("FT.SEARCH", "index", *shlex.split(arguments), *more)

    def check_tutorials(self) -> None:
        self.add_tents()
        for tutorial, examples in TUTORIALS.items():
            for arguments, numbers in examples.items():
                self.assertEqual(sorted(self.search(arguments)[1::2]), [f"tent:{each}".encode() for each in numbers],
                                 f"{tutorial}: {arguments}")

    def check_vectors_and_groups(self) -> None:
        self.add_tents()
        for arguments, numbers in (
                ("'(*)=>[KNN 3 @vector $v]'", "432"), ("'*=>[KNN 2 @vector $v]' FILTER price 0 600", "30"),
                ("'(@price:[500 1000] -@condition:{new})=>[KNN 3 @vector $v]'", "2"),
                ("'@vector:[VECTOR_RANGE 1 $v]=>{$YIELD_DISTANCE_AS: far}' SORTBY far ASC", "43")):
            self.assertEqual(self.search(f"{arguments} DIALECT 2 PARAMS 2 v", blob([4, 0]))[1::2],
                             [f"tent:{each}".encode() for each in numbers], arguments)
        for arguments, column in (
                ("@condition:{new} LOAD 2 __key price APPLY '@price - (@price * 0.1)' AS x", [b"243", b"450"]),
                ("* LOAD 1 price APPLY @price<1000 AS low GROUPBY 1 @condition REDUCE SUM 1 @low AS x",
                 [b"0", b"1", b"2"]),
                ("* APPLY \"'tent'\" AS type GROUPBY 1 @type REDUCE COUNT 0 AS x", [b"5"]),
                ("%Nordvic% LOAD 1 __key GROUPBY 1 @condition REDUCE TOLIST 1 @__key AS x", [[b"tent:0", b"tent:3"]])):
            rows = run(self.second, f"FT.AGGREGATE index {arguments}")[1:]
            self.assertEqual(sorted(pairs(row)["x"] for row in rows), column, arguments)

    def check_items_of_hits(self) -> None:
        self.add_tents()
        self.assertEqual(self.search("* SORTBY price")[2][:3], [b"price", b"270", b"$"])
        self.assertEqual(self.search("Fjell RETURN 3 __key $.model price SORTBY price")[2],
                         [b"price", b"270", b"__key", b"tent:0", b"$.model", b"Fjell"])
        run(self.client, "FLUSHALL", "FT.CREATE index SCHEMA t TEXT n NUMERIC", "HSET a t One n 1.5", "HSET b t Two")
        self.assertEqual(self.search("* SORTBY n WITHSORTKEYS"),
                         [2, b"a", b"#1.5", [b"n", b"1.5", b"t", b"One"], b"b", None, [b"t", b"Two"]])
        self.assertEqual(self.search("* SORTBY t WITHSORTKEYS WITHSCORES NOCONTENT")[1:4], [b"a", b"1", b"$one"])
        self.second.send_all([("HELLO", 3), "FT.SEARCH index * SORTBY n WITHSORTKEYS".split()])
        _, reply = (resp.read_reply(self.second.file, lambda _, content: content) for _ in range(2))
        self.assertEqual(pairs(pairs(reply)["results"][0])["sortkey"], b"#1.5")

    def check_scorers(self) -> None:
        run(self.client, "FT.CREATE index SCORE 0.5 SCHEMA t TEXT u TEXT WEIGHT 4", "HSET a t 'red red oak elm'",
            "HSET b t red u fir", "HSET c t red")

        def scores(arguments: str) -> list[float]:
            found = pairs(self.search(f"{arguments} WITHSCORES NOCONTENT")[1:])
            return [float(found[key]) for key in sorted(found)]
        plain = scores("red")
        cases: tuple[tuple[str, list[float]], ...] = (
                ("red SCORER TFIDF", [1 / 2, 1 / 8, 1 / 2]), ("red SCORER tfidf.docnorm", [1 / 4, 1 / 10, 1 / 2]),
                ("'red oak' SCORER TFIDF", [1]), ("'red elm' SCORER TFIDF", [1 / 2]), ("'red oak' SCORER DISMAX", [3]),
                ("red|fir SCORER DISMAX", [2, 4, 1]), ("red SCORER DOCSCORE", [1 / 2] * 3),
                ("red SCORER BM25", [2 / 4 / 2, 1 / 3 / 2, 1 / 3 / 2]),
                ("red SCORER BM25STD.NORM", [score / max(plain) for score in plain]),
                ("red SCORER BM25STD.TANH", [math.tanh(score / 4) for score in plain]),
                ("red SCORER BM25STD.TANH BM25STD_TANH_FACTOR 9", [math.tanh(score / 9) for score in plain]))
        for arguments, expected in cases:
            for score, wanted in zip(scores(arguments), expected, strict=True):
                self.assertAlmostEqual(score, wanted, msg=arguments)
        run(self.client, "HSET d t 'peak peaks'", "HSET e t peak", "HSET f t peaks")
        both, exact, stem = scores("peak SCORER BM25")  # Redis's quick start expects the tie.
        self.assertEqual((both, 0 < stem <= exact), (exact, True))

    def check_excerpts(self) -> None:
        self.add_tents()
        self.assertEqual(self.search("ridges RETURN 2 model price HIGHLIGHT")[2],
                         [b"model", b"<b>Ridge</b> Two", b"price", b"1200"])
        self.refused("need RETURN", self.second, "FT.SEARCH", "index", "ridges", "HIGHLIGHT")
        body = "one two Owl three four five\n six owls, owl seven eight"
        run(self.client, "FLUSHALL", "FT.CREATE index SCHEMA title TEXT body TEXT",
            f"HSET a title '(The Öl owl!)' body '{body}'")
        for arguments, expected in (
                ("'öl %awl%' HIGHLIGHT FIELDS 1 title TAGS [ ]", ("(The [Öl] [owl]!)", body)),
                ("'@title:owl -(öl none)' HIGHLIGHT", ("(The Öl <b>owl</b>!)", body)),
                ("owl SUMMARIZE FIELDS 1 body LEN 3", ("(The Öl owl!)", "two Owl three... owls, owl seven... ")),
                ("owl SUMMARIZE FRAGS 1 LEN 4 SEPARATOR | HIGHLIGHT TAGS [ ]",
                 ("The Öl [owl]|", "six [owls], [owl] seven|")),
                ("öl SUMMARIZE LEN 7 FRAGS 1", ("The Öl owl... ", "one two Owl three four five six"))):
            self.assertEqual(tuple(text.decode() for text in self.search(arguments)[2][1::2]), expected, arguments)
        self.refused("Too many bytes", self.second, *"FT.SEARCH index owl HIGHLIGHT TAGS [".split(), "]" * 400_000)
        self.client.call("HSET", "a", "body", " " * (1 << 20) + "owl")
        self.refused("Too many bytes", self.second, "FT.SEARCH", "index", "owl", "SUMMARIZE")

    def check_tag_values(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA t TAG INDEXMISSING n NUMERIC", "HSET a t 'Red, dark blue'",
            "HSET b t red,green", "HSET c n 1", "HSET d t gone", "DEL d")
        self.assertEqual(run(self.second, "FT.TAGVALS index t"), [b"dark blue", b"green", b"red"])
        self.refused("Not a tag field", self.second, "FT.TAGVALS", "index", "n")
        self.refused("No such field", self.second, "FT.TAGVALS", "index", "x")
        for node in self.nodes:
            node.call("ACL", "SETUSER", "ann", "on", "nopass", "+@all", "~b")
        self.assertEqual(run(self.second, "AUTH ann any", "FT.TAGVALS index t"), [b"green", b"red"])
        self.refused("NOPERM", self.second, "FT.DROP", "index")
        self.refused("NOPERM", self.second, "FT.SYNUPDATE", "index", "group", "red")

    def check_unindexed_fields(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA t TEXT x TEXT NOINDEX n NUMERIC SORTABLE NOINDEX c TAG NOINDEX",
            "HSET a t red x oak n 1 c y")
        for arguments in "@x:oa*", "'@n:[0 2]'", "@c:{y}", "* FILTER n 0 2", "red INFIELDS 1 x":
            self.assertEqual(self.search(arguments), [0], arguments)
        for query in "red | @n:[0 2]", "@t|x:red", "-@c:{y}":
            self.assertEqual(keys_of(self.second, query), ["a"], query)

    def check_drop(self) -> None:
        for node in self.nodes:
            node.call("ACL", "SETUSER", "bob", "on", "nopass", "+ft.drop", "~tent:*")
        run(self.second, "AUTH bob any")
        for option, left in ("KEEPDOCS", len(TENTS)), ("", 0), ("''", 0):
            self.add_tents()
            run(self.second, f"FT.DROP index {option}")
            self.assertEqual((self.client.call("FT._LIST"), self.client.call("DBSIZE")), ([], left))

    def check_integer_vectors(self) -> None:
        for kind, code, extreme in ("INT8", "2b", -128), ("UINT8", "2B", 255):
            for source in "HASH SCHEMA v", "JSON SCHEMA $ AS v":
                run(self.client, "FLUSHALL", f"JSON.SET json $ [{extreme},1]", "JSON.SET half $ [0.5,1]",
                    "JSON.SET large $ [256,1]",
                    f"FT.CREATE index ON {source} VECTOR HNSW 6 TYPE {kind} DIM 2 DISTANCE_METRIC L2")
                self.client.call("HSET", "hash", "v", struct.pack(code, extreme, 1))
                self.assertEqual(self.search("'*=>[KNN 5 @v $v AS d]' RETURN 1 d PARAMS 2 v", bytes([1, 1]))[::2],
                                 [1, [b"d", b"%d" % (extreme - 1) ** 2]])

    def check_filtered_indexes(self) -> None:
        self.add_tents()
        run(self.client,
            "FT.CREATE cheap ON JSON FILTER '@price<600 && @__key!=\"tent:0\"' SCHEMA $.price AS price NUMERIC")
        self.assertEqual(keys_of(self.second, "*", "cheap"), ["tent:3"])
        condition = '@age>16 && startswith(@name, "G") && !exists(@hold)'
        run(self.client, "FLUSHALL", "HSET a name Gus age 30", "HSET b name Gil age 9", "HSET c name Al age 30",
            f"FT.CREATE index FILTER '{condition}' SCHEMA name TEXT", "HSET d name Gwen")
        self.assertEqual(keys_of(self.second, "*"), ["a"])
        shown = described(self.second)
        self.assertEqual((pairs(shown["index_definition"])["filter"].decode(), shown["hash_indexing_failures"]),
                         (condition, 0))
        run(self.client, "HSET a hold 1", "HSET b age 17")
        self.assertEqual(keys_of(self.second, "*"), ["b"])
        for node in self.nodes:
            node.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
        run(self.client, "HPEXPIRE a 100 FIELDS 1 hold", "HPEXPIRE b 100 FIELDS 1 age")
        self.eventually(lambda: keys_of(self.second, "*"), ["a"])
        run(self.client, "FT.DROPINDEX index DD")
        self.assertEqual(sorted(self.second.call("KEYS", "*")), [b"b", b"c", b"d"])
        for name, (condition, keys) in enumerate((
                ("@age != 30", []), ("@age != NULL", ["c"]),
                ("@x == @y", []), ("!(@age == 30)", ["b", "d"]))):
            run(self.client, f"FT.CREATE missing{name} FILTER '{condition}' SCHEMA name TEXT")
            self.assertEqual(keys_of(self.second, "*", f"missing{name}"), keys, condition)

    def check_synonyms(self) -> None:
        self.add_tents()
        run(self.client, "FT.SYNUPDATE index roofs Tent shelter", "FT.SYNUPDATE index halls pavilion",
            "FT.SYNUPDATE index halls shelter", "FT.ALTER index SCHEMA ADD $.extra AS extra TAG")
        definitions = run(self.second, "FT.SYNUPDATE index roofs tent", "FT._LIST DEFINITIONS")
        self.assertEqual([b" ".join(words) for words in definitions[1:]],
                         [b"FT.SYNUPDATE index halls pavilion shelter", b"FT.SYNUPDATE index roofs shelter tent"])
        run_all(self.client, [("FT.DROPINDEX", "index"), definitions[0]])
        self.assertEqual(run(self.second, "FT.SYNDUMP index"), [])
        run_all(self.client, definitions[1:])
        self.assertEqual(pairs(run(self.second, "FT.SYNDUMP index")),
                         {"pavilion": [b"halls"], "shelter": [b"halls", b"roofs"], "tent": [b"roofs"]})
        self.assertEqual(keys_of(self.second, "tent"), ["tent:0", "tent:2"])
        self.assertEqual(keys_of(self.second, "shelter"), ["tent:0", "tent:2", "tent:4"])
        self.assertEqual(self.search("tent VERBATIM NOCONTENT"), [1, b"tent:0"])
        self.assertIn(b"[family] [shelter]",
                      self.search("'family tent' SLOP 0 RETURN 1 description HIGHLIGHT TAGS [ ]")[2][1])

    def check_many_words(self) -> None:
        """The queries take several steps, and the first clause uses up the look-ups in the dictionary."""
        run(self.client, "FT.CREATE index SCHEMA text TEXT tag TAG")
        run_all(self.client, [("HSET", f"{{a}}{number}", "tag", number, "text",
                               " ".join(f"w{number:04}{letter * 3}" for letter in "abc")) for number in range(1500)])
        near = sorted(f"{{a}}{number}" for number in range(1500)
                      if sum(a != b for a, b in zip(f"{number:04}", "1234")) <= 1)
        for query in "%w1234bbb%", "w'?*c' %w1234bbb%":
            self.assertEqual(keys_of(self.second, query), near)
        self.assertEqual(sorted(map(int, run(self.second, "FT.TAGVALS index tag"))), list(range(1500)))
        late = self.search("*bbb HIGHLIGHT SCORER BM25STD.NORM WITHSCORES LIMIT 100 1")
        self.assertEqual((late[2], pairs(late[3])["text"].count(b"bbb</b>")), (b"1", 1))

    def check_large_documents(self) -> None:
        """A step that is sized for the small documents meets the large ones, and has to end early."""
        run(self.client, "FT.CREATE index SCHEMA text TEXT tag TAG")
        large = range(1000, 1012)
        run_all(self.client, [("HSET", f"{{a}}{number}", "text", "pad " * 60_000 * (number in large) + "red oak")
                              for number in range(2000)])
        for arguments in "'\"red oak\"'", "'red oak' SLOP 0", "'red oak' SCORER TFIDF", "'red oak'":
            reply = self.search(f"{arguments} NOCONTENT LIMIT 0 3000")
            self.assertEqual((reply[0], len(set(reply[1:]))), (2000, 2000), arguments)
        self.client.call("HSET", "long", "tag", "a" * 50_000)
        pattern = f"w'*{'a' * 120}b'"
        self.assertEqual(self.second.call("FT.SEARCH", "index", f"@tag:{{{pattern}}}", "DIALECT", 2), [0])
        self.refused("too much work", self.second, "FT.SEARCH", "index", f"@tag:{{{'|'.join([pattern] * 20)}}}",
                     "DIALECT", 2)

    def check_long_tags(self) -> None:
        """The limit of work is for one document, and not for the dictionary or for all hits."""
        run(self.client, "FT.CREATE index SCHEMA url TAG n NUMERIC")
        run_all(self.client, [("HSET", f"{{a}}{n}", "n", n, "url", f"{n}{'a' * 8100}c") for n in range(30)])
        query = f"@n:[0 30] | @url:{{w'*{'a' * 100}b'}}"
        for options in "LIMIT 0 30 TIMEOUT 0", "SORTBY n WITHSCORES LIMIT 0 30 TIMEOUT 0":
            reply = self.second.call("FT.SEARCH", "index", query, "NOCONTENT", "DIALECT", 2, *options.split())
            self.assertEqual(reply[0], 30, options)


class Cluster(OneServer):
    def start_nodes(self) -> list[server.Server]:
        return list(self.start_cluster().servers)


if __name__ == "__main__":
    main()
