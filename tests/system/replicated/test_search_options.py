"""The options that applications pass to FT.CREATE and to their queries, on one server and across partitions."""

from typing import Any

from loomtools import case
from search_model import blob, pairs
from test_search_commands import described, run


class OneServer(case.Case):
    shape: dict[str, Any] = {}

    def test_options(self) -> None:
        nodes = self.deploy(**self.shape).servers
        self.client, self.second = self.connect(nodes[0]), self.connect(nodes[-1])
        for name in sorted(name for name in dir(self) if name.startswith("check_")):
            with self.subTest(name):
                self.client.call("FLUSHALL")
                getattr(self, name)()

    def found(self, words: str) -> str:
        return b" ".join(run(self.second, f"FT.SEARCH index {words} NOCONTENT")[1:]).decode()

    def check_each_document_has_its_score(self) -> None:
        run(self.client, "FT.CREATE index SCORE 0.5 SCORE_FIELD rank SCHEMA text TEXT", "HSET a text x rank 0.1",
            "HSET b text x rank bad", "HSET c text x rank 0.9")
        self.assertEqual([self.found("x"), self.found("*")], ["c b a"] * 2)
        run(self.client, "HDEL a rank")
        self.assertEqual(self.found("x"), "c a b")

    def check_each_document_has_its_language(self) -> None:
        run(self.client, "FT.CREATE index ON JSON LANGUAGE_FIELD $.in SCHEMA $.text AS text TEXT",
            """JSON.SET a $ '{"text":"katzen"}'""", """JSON.SET b $ '{"text":"katzen","in":"German"}'""")
        self.assertEqual(self.found("katze LANGUAGE german"), "b")
        run(self.client, """JSON.SET a $.in '"german"'""", "JSON.DEL b $.in")
        self.assertEqual(self.found("katze LANGUAGE german"), "a")
        run(self.client, "DEL a b", """JSON.SET c $ '{"text":"hunde","in":"german"}'""")
        self.assertEqual(self.found("katze LANGUAGE german"), "")
        self.refused("No such language", self.second, "FT.SEARCH", "index", "x", "LANGUAGE", "klingon")

    def check_options_that_save_redis_work(self) -> None:
        run(self.client, "FT.CREATE index INDEXALL ENABLE NOOFFSETS NOFIELDS SCHEMA v VECTOR "
                         "SVS-VAMANA 10 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 GRAPH_MAX_DEGREE 40 COMPRESSION LVQ8",
            "HSET a v aaa@", "HSET b v zzz@")
        self.assertEqual(self.found("'*=>[KNN 1 @v $v SEARCH_WINDOW_SIZE 20]' PARAMS 2 v yyy@ DIALECT 2"), "b")
        info = described(self.second)
        self.assertEqual(info["index_options"], [b"NOFIELDS", b"NOOFFSETS", b"NOHL"])
        self.assertEqual(pairs(info["attributes"][0])["served_by"], b"HNSW")

    def check_a_parameter_may_have_escapes(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA text TEXT tag TAG", r"HSET a text 'e\-mail' tag e-mail")
        for query in "$w", "@tag:{$w}":
            for word in "e-mail", r"e\-mail":
                self.assertEqual(self.found(f"{query} PARAMS 2 w '{word}' DIALECT 2"), "a")

    def check_a_row_joins_the_group_of_each_value(self) -> None:
        run(self.client, "FT.CREATE index ON JSON SCHEMA $.tags[*] AS tags TAG",
            """JSON.SET a $ '{"tags":["x","y,]","x"]}'""", """JSON.SET b $ '{"tags":["y,]"]}'""")
        rows = run(self.second, "FT.AGGREGATE index * GROUPBY 1 @tags REDUCE COUNT 0 DIALECT 3")[1:]
        self.assertEqual({row[1]: row[3] for row in rows}, {b'["x"]': b"1", b'["y,]"]': b"2"})

    def check_tags_do_not_rank_a_hybrid_query(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA text TEXT tag TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 "
                         "DISTANCE_METRIC L2")
        for number in range(9):
            self.client.call("HSET", number, "text", "x" + " y" * number, "tag", number // 8, "v", blob([number]))
        plain, filtered = [
            pairs(self.second.call("FT.HYBRID", "index", "SEARCH", text, "VSIM", "@v", blob([0])))["results"]
            for text in ("x", "x @tag:{0|1}")]
        self.assertEqual(plain, filtered)

    def check_explain_follows_the_default_dialect(self) -> None:
        run(self.client, "FT.CREATE index SCHEMA text TEXT")
        for dialect, tree in ((2, b"INTERSECT {\n  NOT{\n    x\n  }\n  PREFIX{y*}\n}\n"),
                              (1, b"NOT{\n  INTERSECT {\n    x\n    PREFIX{y*}\n  }\n}\n")):
            run(self.client, f"FT.CONFIG SET DEFAULT_DIALECT {dialect}")
            self.eventually(lambda: run(self.second, "FT.CONFIG GET *"), [[b"DEFAULT_DIALECT", b"%d" % dialect]])
            self.assertEqual(run(self.second, "FT.EXPLAIN index '-x y*' VERBATIM"), tree)
        self.refused("between 1 and 4", self.client, "FT.CONFIG", "SET", "DEFAULT_DIALECT", 5)

    def check_a_denied_command_is_denied_under_its_newer_names(self) -> None:
        for older, line in ("ft.dropindex", "ft.drop index"), ("restore", "restore.piece key 1 0 1 x"):
            verdicts = [run(self.client, f"ACL SETUSER ann {rules}", f"ACL DRYRUN ann {line}") == "OK"
                        for rules in ("reset ~* +@all", f"-{older}", f"+{line.split()[0]}")]
            self.assertEqual(verdicts, [True, False, True])


class Cluster(OneServer):
    shape = {"view": "one-redis", "partitions": 4}


if __name__ == "__main__":
    case.main()
