"""FT.AGGREGATE's functions and cursors, FT.HYBRID, and queries in transactions."""

import collections
import itertools
import math
import random
import shlex
import time
from collections.abc import Iterator, Sequence
from typing import Any

import redis
from loomtools import forwarding, resp, server
from loomtools.case import main
from loomtools.deployment import ELECTING
from search_model import blob
from test_search import FAULT_ERRORS, Searching, run_all
from test_search_commands import run

Row = dict[str, Any]
VISITS = 300


def rows_in(reply: list[Any]) -> list[Row]:
    return [{name: value.decode() if isinstance(value, bytes) else value for name, value in resp.fields(row).items()}
            for row in reply[1:]]


def typed(client: resp.Connection, *command: object) -> Any:
    """Returns each value with its type in RESP."""
    client.send(*command)
    return resp.read_reply(client.file, lambda kind, content: (kind, content))


def pages(pool: Sequence[resp.Connection], line: str) -> Iterator[list[Row]]:
    """Sends each command through the next connection."""
    command = ["FT.AGGREGATE", "visits", *shlex.split(line)]
    for client in itertools.cycle(pool):
        page, cursor = client.call(*command)
        yield rows_in(page)
        if cursor == 0:
            return
        command = ["FT.CURSOR", "READ", "visits", cursor]


def numbers_in(all_pages: Iterator[list[Row]]) -> list[int]:
    return [int(row["n"]) for page in all_pages for row in page]


class Visiting(Searching):
    def fill(self, nodes: Sequence[server.Server]) -> None:
        self.nodes, chance = nodes, random.Random(7)
        self.pool = [self.connect(node) for node in nodes]
        self.client, self.second = self.pool[0], self.connect(nodes[-1])
        self.visits: list[Row] = [
            {"n": n, "url": chance.choice(["home", "about us", "shop"]), "user": chance.randrange(20),
             "time": 1_703_980_000 + chance.randrange(200_000), "country": chance.choice(["pt", "jp", "ke"]),
             "place": f"10,{n / 100}"} for n in range(VISITS)]
        run(self.client, "FLUSHALL", "FT.CREATE visits PREFIX 1 v: SCHEMA n NUMERIC url TEXT SORTABLE user TAG "
                                     "time NUMERIC SORTABLE country TAG SORTABLE place GEO")
        self.client.call_all([("HSET", f"v:{each['n']}", *itertools.chain(*each.items())) for each in self.visits])

    def rows(self, line: str) -> list[Row]:
        return rows_in(run(self.second, "FT.AGGREGATE visits " + line))

    def open(self, options: str = "") -> Any:
        return run(self.client, f"FT.AGGREGATE visits * SORTBY 1 @n WITHCURSOR COUNT 1 {options}")[1]


class OneServer(Visiting):
    def start_nodes(self) -> list[server.Server]:
        return self.start_any()

    def test_aggregations(self) -> None:
        nodes = self.start_nodes()
        for check in (self.check_dates, self.check_distances, self.check_reducers, self.check_pages,
                      self.check_changes_between_pages, self.check_ends, self.check_rights, self.check_transactions,
                      self.check_hybrid, self.check_dropped_index):
            with self.subTest(check.__name__):
                self.fill(nodes)
                check()

    def check_dates(self) -> None:
        """The kinds of queries in Redis's guide to aggregations, and in its tutorials."""
        users = collections.defaultdict(set)
        for each in self.visits:
            users[time.strftime("%Y-%m-%dT%H:00:00Z", time.gmtime(each["time"]))].add(each["user"])
        for hour in "'@time - (@time % 3600)'", "hour(@time)":
            self.assertEqual(self.rows(f"* APPLY {hour} AS hour GROUPBY 1 @hour REDUCE COUNT_DISTINCT 1 @user AS users "
                                       "SORTBY 2 @hour ASC MAX 100 APPLY timefmt(@hour) AS hour"),
                             [{"hour": text, "users": str(len(users[text]))} for text in sorted(users)])

        days = collections.Counter((each["time"] // 86400 * 86400, each["country"])
                                   for each in self.visits if each["url"] == "about us")
        self.assertEqual(self.rows("@url:about APPLY day(@time) AS day GROUPBY 2 @day @country REDUCE count 0 AS c "
                                   "SORTBY 4 @day ASC @country ASC MAX 100"),
                         [{"day": str(key[0]), "country": key[1], "c": str(days[key])} for key in sorted(days)])

        months = collections.Counter(time.strftime("%Y-%m", time.gmtime(each["time"])) for each in self.visits)
        self.assertEqual(self.rows("* APPLY year(@time) AS y APPLY 'monthofyear(@time) + 1' AS m GROUPBY 2 @y @m "
                                   "REDUCE COUNT 0 AS c FILTER @y==2024"),
                         [{"y": "2024", "m": "1", "c": str(months["2024-01"])}])

    def check_distances(self) -> None:
        for arguments in "@place,10,1", '@place,"10,1"', "10,1,@place":
            rows = self.rows(f"'@place:[10 1 50 km]' LOAD 2 @place @n APPLY 'geodistance({arguments})' AS d "
                             "SORTBY 2 @d @n MAX 3")
            self.assertEqual([(row["n"], row["d"]) for row in rows],
                             [("100", "0"), ("99", "1112.26"), ("101", "1112.26")])

    def check_reducers(self) -> None:
        rows = self.rows("* GROUPBY 1 @country REDUCE QUANTILE 2 @n 0.5 AS median REDUCE RANDOM_SAMPLE 2 @n 9 AS some")
        self.assertEqual(len(rows), 3)
        for row in rows:
            numbers = [each["n"] for each in self.visits if each["country"] == row["country"]]
            self.assertEqual(int(row["median"]), numbers[math.ceil(len(numbers) / 2) - 1])
            self.assertEqual(len(set(map(int, row["some"])) & set(numbers)), 9)

    def check_pages(self) -> None:
        for line in ("*", "* LOAD *", "nothing LOAD *", "* LOAD 2 @url @__key SORTBY 2 @time DESC LIMIT 5 100",
                     "about|home ADDSCORES LOAD 1 @n LIMIT 0 41", "* LOAD * APPLY @n%7 AS n FILTER @n>2 SORTBY 1 @n",
                     "* SORTBY 1 @user LIMIT 3 1000000 APPLY upper(@url) AS u",
                     "* GROUPBY 2 @user @country REDUCE TOLIST 1 @n AS all APPLY null AS none"):
            rows = self.rows(line)
            self.assertEqual(list(pages(self.pool, line + " WITHCURSOR COUNT 20")),
                             [rows[first:first + 20] for first in range(0, len(rows) or 1, 20)], line)

        cursor = self.open()
        typed(self.second, "HELLO", 3)
        self.assertEqual(typed(self.second, "FT.CURSOR", "READ", "visits", cursor, "COUNT", 2)[1][0],
                         typed(self.second, *"FT.AGGREGATE visits * SORTBY 1 @n LIMIT 1 2".split()))
        self.assertEqual(len(rows_in(run(self.client, f"FT.CURSOR READ visits {cursor}")[0])), 2)
        run(self.second, f"FT.CURSOR DEL visits {cursor}")

    def check_changes_between_pages(self) -> None:
        reading = pages(self.pool, "'@n:[0 6]' LOAD 1 @note SORTBY 1 @n WITHCURSOR COUNT 2")
        self.assertEqual(next(reading), [{"n": "0"}, {"n": "1"}])
        run(self.client, "DEL v:2", "HSET v:3 n 99", "HSET v:4 note new", "DEL v:6", "HSET v:new n 5")
        self.assertEqual(list(reading), [[{"n": "4", "note": "new"}, {"n": "5"}], []])

    def check_ends(self) -> None:
        deleted, finished, idle = self.open(), self.open(), self.open("MAXIDLE 1")
        self.assertEqual(run(self.second, f"FT.CURSOR DEL visits {deleted}"), "OK")
        self.assertEqual(run(self.second, f"FT.CURSOR READ visits {finished} COUNT {VISITS - 1}")[1], 0)
        self.eventually(
            lambda: resp.fields(resp.fields(run(self.client, "FT.INFO visits"))["cursor_stats"])["index_total"], 0)
        for client, action, cursor in itertools.product(self.pool, ("READ", "DEL"), (deleted, finished, idle)):
            self.refused("Cursor not found", client, "FT.CURSOR", action, "visits", cursor)
        self.refused("unknown command", self.client, "FT.CURSOR-STEP", "")

    def check_rights(self) -> None:
        def allow(pattern: str) -> None:
            for node in self.nodes:
                node.call("ACL", "SETUSER", "ann", "reset", "on", "nopass", "+@all", pattern)
        allow("~v:1?")
        run(self.client, "AUTH ann any")
        read = ("FT.CURSOR", "READ", "visits", self.open(), "COUNT", 100)
        self.refused("Cursor not found", self.second, *read)
        run(self.second, "AUTH ann any")
        allow("~v:?5")
        self.assertEqual(rows_in(self.second.call(*read)[0]), [{"n": "15"}])
        self.assertEqual(run(self.second, "MULTI", "FT.SEARCH visits * LIMIT 0 0", "EXEC"), [[9]])

    def check_transactions(self) -> None:
        find, found = "FT.SEARCH visits rare NOCONTENT", [1, b"v:1"]
        self.assertEqual(run(self.second, "MULTI", find, "HSET v:1 url rare", find, "EXEC"), [[0], 0, found])
        self.assertEqual(run(self.second, "MULTI", find, "SCRIPT FLUSH", "DEL v:1", "EXEC"), [found, "OK", 1])
        self.assertEqual(run(self.second, "HSET v:1 url rare", "MULTI", "EXISTS v:1", find, "DEL v:1", find, "EXEC"),
                         [1, found, 1, [0]])
        replies = run_all(self.second, [tuple(line.split()) for line in (
            "HSET v:1 url rare", "MULTI", find, "FT.SEARCH absent *", "FT.INFO visits", "EXEC", "DEL v:1")])[-2]
        self.assertEqual(replies[0], found)
        self.assertIn("no such index", str(replies[1]))
        self.assertEqual(resp.fields(replies[2])["num_docs"], VISITS)

        cursor = self.open()
        read = f"FT.CURSOR READ visits {cursor}"
        run(self.second, "WATCH v:2")
        run(self.client, "HSET v:2 note changed")
        self.assertIsNone(run(self.second, "MULTI", read, "EXEC"))
        self.assertEqual([rows_in(page) for page, _ in run(self.second, "MULTI", read, read, "EXEC")],
                         [[{"n": "2"}], [{"n": "3"}]])

        with redis.Redis("127.0.0.1", self.nodes[-1].port) as library:
            pipeline = library.pipeline().hset("v:1", "url", "rare").execute_command(*find.split())
            self.assertEqual(pipeline.execute(), [1, found])

    def check_dropped_index(self) -> None:
        cursor = self.open()
        self.assertEqual(run(self.second, "FT.DROPINDEX visits", f"FT.CURSOR DEL visits {cursor}"), "OK")

    def check_hybrid(self) -> None:
        run(self.client, "FT.CREATE both PREFIX 1 v: SCHEMA n NUMERIC url TEXT "
                         "at AS a-t VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 "
                         "at AS angle VECTOR FLAT 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC COSINE")
        self.client.call_all([("HSET", f"v:{n}", "at", blob([n, 1])) for n in range(40)])

        def hybrid(line: str) -> list[Row]:
            reply = self.second.call("FT.HYBRID", "both", "SEARCH", *shlex.split(line), "PARAMS", 2, "v", blob([0, 1]))
            self.assertEqual(reply[::2], ["total_results", "results", "warnings", "execution_time"])
            return rows_in([reply[1], *reply[3]])

        def assert_fused(line: str, *sides: dict[str, float]) -> None:
            sums = {key: sum(side.get(key, 0) for side in sides) for key in itertools.chain(*sides)}
            rows = hybrid(line)
            self.assertEqual([row["__key"] for row in rows], sorted(sums, key=lambda key: (-sums[key], key))[:10])
            for row in rows:
                self.assertAlmostEqual(float(row["__score"]), sums[row["__key"]])
        query = "'(shop|home) @n:[0 50]'"
        hits = run(self.client, f"FT.SEARCH both {query} WITHSCORES NOCONTENT LIMIT 0 20 DIALECT 2")
        text = [(key.decode(), float(score)) for key, score in zip(hits[1::2], hits[2::2])]
        assert_fused(f"{query} VSIM @a-t $v", {key: 1 / (61 + rank) for rank, (key, _) in enumerate(text)},
                     {f"v:{n}": 1 / (61 + n) for n in range(10)})
        assert_fused(f"{query} VSIM @a-t $v RANGE 4 RADIUS 9.5 EPSILON 0.1 FILTER @n>0 COMBINE LINEAR 4 ALPHA 1 BETA 8",
                     dict(text), {f"v:{n}": 8 / (1 + n * n) for n in (1, 2, 3)})
        assert_fused("nothing VSIM @a-t $v KNN 4 K 5 EF_RUNTIME 50 FILTER 3 @n>6 POLICY ADHOC "
                     "COMBINE RRF 4 WINDOW 2 CONSTANT 1", {"v:7": 1 / 2, "v:8": 1 / 3})
        assert_fused("nothing VSIM @angle $v KNN 2 K 2 COMBINE LINEAR 2 BETA 1", {"v:0": 1, "v:1": 0.5 + 0.125 ** 0.5})
        self.assertEqual(hybrid("nothing YIELD_SCORE_AS t VSIM @a-t $v RANGE 2 RADIUS 4 YIELD_SCORE_AS s COMBINE RRF 4 "
                                "CONSTANT 1 YIELD_SCORE_AS c LOAD 1 @n APPLY @s*10 AS x SORTBY 2 @n DESC LIMIT 0 1"),
                         [{"s": "0.2", "c": "0.25", "n": "2", "x": "2"}])
        self.assertEqual(hybrid("@n>297 VSIM @a-t $v GROUPBY 0 REDUCE COUNT 0 AS c"), [{"c": "12"}])
        slow = "+".join(["abs(@n)"] * 100)  # The hits take several slices.
        self.assertEqual(hybrid(f"* VSIM @a-t $v COMBINE RRF 2 WINDOW 999 NOSORT APPLY {slow} AS x "
                                "GROUPBY 0 REDUCE SUM 1 @x AS c"), [{"c": str(100 * sum(range(VISITS)))}])
        nearest = self.second.call("FT.AGGREGATE", "both", "*=>[KNN 40 @angle $v]", "APPLY", "+".join([slow] * 3),
                                   "AS", "x", "PARAMS", 2, "v", blob([0, 1]), "DIALECT", 2)
        self.assertEqual([int(row["x"]) for row in rows_in(nearest)], [300 * n for n in range(40)])
        whole = self.second.call("FT.HYBRID", "both", "SEARCH", "nothing", "VSIM", "@a-t", blob([5, 1]), "LOAD", "*")
        self.assertEqual(resp.fields(whole[3][0]), resp.fields(run(self.client, "HGETALL v:5")))

        modern = self.connect(self.nodes[-1])
        typed(modern, "HELLO", 3)
        kind, items = typed(modern, *"FT.HYBRID both SEARCH nothing VSIM @a-t".split(), blob([5, 1]), "LOAD", 1, "@n")
        self.assertEqual([kind, *(item[0] for item in items[1::2])], [b"%", b":", b"*", b"*", b","])
        self.assertEqual(items[3][1][0], (b"%", [(b"$", b"n"), (b"$", b"5")]))

        for error, line in (*((word, f"@a-t $v {word}") for word in ("WITHCURSOR", "EXPLAINSCORE")),
                            ("no parameter", "@a-t $missing"), ("rename", "@a-t $v YIELD_SCORE_AS s LOAD 3 @s AS t"),
                            ("VECTOR", "@n $v"), ("RADIUS", "@a-t $v RANGE 0"), ("Syntax", "@a-t $v FILTER x)|(y"),
                            ("10000", "@a-t $v COMBINE RRF 2 WINDOW 10001"), ("taken", "@a-t $v YIELD_SCORE_AS n")):
            self.assertRaisesRegex(resp.ReplyError, error, hybrid, "shop VSIM " + line)
        for node in self.nodes:
            node.call("ACL", "SETUSER", "bob", "on", "nopass", "+@all", "~v:33")
        run(self.second, "AUTH bob any")
        self.assertEqual(hybrid("* VSIM @a-t $v LOAD 1 @n"), [{"n": "33"}])


class Cluster(OneServer):
    def start_nodes(self) -> list[server.Server]:
        return list(self.start_cluster("--threads", "2").servers)

    def test_a_cursor_outlives_a_split_and_a_leader_but_not_its_node(self) -> None:
        cluster = self.start_cluster(*ELECTING)
        self.fill(cluster.servers)
        cursor = self.open()
        numbers = [0]

        def read() -> bool:
            try:
                page = self.pool[1].call("FT.CURSOR", "READ", "visits", cursor, "COUNT", 100)[0]
                numbers.extend(int(row["n"]) for row in rows_in(page))
                return True
            except resp.ReplyError as error:
                self.assertRegex(str(error), FAULT_ERRORS)
                return False
        self.client.call("CLUSTER", "PARTITIONS", forwarding.PARTITIONS + 1)
        self.eventually(read, True)
        settled = {f"partitions:{forwarding.PARTITIONS + 1}", "slot_moves:0", "rebalance_state:idle"}
        self.eventually(lambda: settled - set(run(self.client, "CLUSTER REBALANCE STATUS").decode().split()), set())
        self.eventually(read, True)
        lost = run(self.second, "FT.AGGREGATE visits * WITHCURSOR COUNT 1")[1]
        cluster.servers[-1].kill()
        self.eventually(read, True)
        self.assertEqual(numbers, list(range(VISITS)))
        self.refused("Cursor not found", self.client, "FT.CURSOR", "READ", "visits", lost)


class Alone(Visiting):
    def test_a_query_in_a_transaction_uses_the_database_of_its_position(self) -> None:
        self.fill([self.start_alone()])
        count = "FT.SEARCH visits * LIMIT 0 0"
        replies = run_all(self.client, [tuple(line.split()) for line in (
            "MULTI", count, "SELECT 1", "SET key 1", count, "EXEC")])[-1]
        self.assertEqual(replies[:3], [[VISITS], "OK", "OK"])
        self.assertIn("no such index", str(replies[3]))
        self.assertEqual(self.client.call("DBSIZE"), 1)

    def test_a_cursor_has_more_rows_than_one_reply_may(self) -> None:
        self.fill([self.start_alone("--appendonly", "no")])
        count = 101_000
        for first in range(0, count, 1000):
            self.client.call("EVAL", "for n = ARGV[1], ARGV[1] + 999 do redis.call('hset', 'v:' .. n, 'n', n) end",
                             0, first)
        self.refused("WITHCURSOR", self.client, "FT.AGGREGATE", "visits", "*", "TIMEOUT", 0)
        for clauses in "SORTBY 1 @n", "GROUPBY 1 @n":
            numbers = numbers_in(pages(self.pool, f"* {clauses} WITHCURSOR COUNT 7500 TIMEOUT 0"))
            self.assertTrue(numbers == list(range(count)), clauses)

    def test_a_cursor_cannot_make_millions_of_groups_from_few_matches(self) -> None:
        self.fill([self.start_alone()])
        numbers = ",".join(map(str, range(75)))
        self.refused("16 groups for each match", self.client, "FT.AGGREGATE", "visits", "*", "APPLY",
                     f"split('{numbers}')", *"AS a APPLY @a AS b GROUPBY 3 @n @a @b WITHCURSOR TIMEOUT 0".split())

    def test_open_cursors_hold_no_documents_and_a_failed_read_loses_no_row(self) -> None:
        """The 20 results have 600 MB, which is more than a node's cursors may hold."""
        self.fill([self.start_alone("--appendonly", "no")])
        self.client.call_all([("HSET", f"v:{n}", "body", "x" * 100_000) for n in range(VISITS)])
        line = "FT.AGGREGATE visits * LOAD * APPLY @user+1 AS next SORTBY 1 @n WITHCURSOR COUNT 1"
        read = ("FT.CURSOR", "READ", "visits", run(self.client, *[line] * 20)[1], "COUNT", 3)
        run(self.client, "HSET v:2 user none")
        self.refused("to a number", self.client, *read)
        run(self.client, "HSET v:2 user 1")
        self.assertEqual([(row["n"], len(row["body"])) for row in rows_in(self.client.call(*read)[0])],
                         [(n, 100_000) for n in "123"])


if __name__ == "__main__":
    main()
