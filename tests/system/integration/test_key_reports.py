"""CACHE.REPORT, HOTKEYS and their metrics on real servers. Takes the program, then unittest's arguments."""

import contextlib
import random
import signal
import sys
import unittest
from collections.abc import Iterator
from typing import Any

from loomtools import case, forwarding, resp, server
from loomtools.deployment import Deployment
from loomtools.resp import fields
from loomtools.wait import wait_until


def column(report: dict[str, Any], rows: str, name: str) -> list[Any]:
    return [fields(row)[name] for row in report[rows]]


class OneServer(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["--save", "", "--appendonly", "no", "--http-data", "yes"]
        [self.server] = self.enterContext(Deployment(sys.argv[1], settings, threads=2, serves=["http"])).servers
        self.port = self.server.port
        self.call = self.enterContext(resp.Connection(self.port, timeout=60)).call

    def report(self, *what: object) -> dict[str, Any]:
        return fields(self.call("CACHE.REPORT", *what))

    def metrics(self) -> dict[str, float]:
        lines = [line.rsplit(" ", 1) for line in self.server.page("/metrics").splitlines() if line[0] != "#"]
        return {name: float(value) for name, value in lines}

    def test_the_curve_tells_how_much_memory_a_loop_needs(self) -> None:
        self.assertEqual(self.report("MISSES")["curve"], [])
        self.call("CONFIG", "SET", "maxmemory", 110_000, "maxmemory-policy", "allkeys-random")
        for turn in range(3):
            if turn == 1:
                self.call("CONFIG", "RESETSTAT")
                wait_until(lambda: self.report("MISSES")["lookups"] == 0, 60, "the counts are reset")
            for key in range(300):
                if self.call("GET", key) is None:
                    self.call("SET", key, random.Random(key).randbytes(1000))
        report = self.report("MISSES")
        curve = dict(zip(column(report, "curve", "size"), map(float, column(report, "curve", "miss-ratio"))))
        self.assertGreater(float(report["miss-ratio"]), 0.7)
        self.assertAlmostEqual(curve[b"1"], float(report["miss-ratio"]), delta=0.02)
        self.assertGreater(curve[b"2"], 0.7)
        self.assertLess(curve[b"4"], 0.01)
        metrics = self.metrics()
        self.assertAlmostEqual(metrics['loomcache_miss_curve_misses{size="2"}']
                               / metrics["loomcache_miss_curve_lookups"], curve[b"2"], delta=0.01)

    def test_scripts_and_leases_are_sampled_but_hidden_items_are_not_listed(self) -> None:
        self.call("EVAL", "redis.call('set', KEYS[1], 'v') return redis.call('get', KEYS[1])", 1, "script:1")
        self.assertEqual(self.call("CACHE.GET", "leased:1", "LEASE", 3_600_000)[0], b"miss")
        rows = {row["prefix"]: row for row in map(fields, self.report("PREFIXES")["prefixes"])}
        self.assertEqual({name: (row["hits"], row["misses"], row["keys"]) for name, row in rows.items()},
                         {b"script:": (1, 0, 1), b"leased:": (0, 1, 0)})
        self.assertEqual(column(self.report("LARGE"), "keys", "key"), [b"script:1"])
        self.assertEqual((self.report("LARGE")["sampled-keys"], self.metrics()['loomcache_keys{db="0"}']), (1, 1))

    def test_a_user_sees_only_the_names_that_it_may_read(self) -> None:
        self.call("ACL", "SETUSER", "joe", "on", ">secret", "+@all", "~own:*", "%W~drop:*", "~cut:*a")
        self.call("HOTKEYS", "START", "METRICS", 2, "CPU", "NET")
        for key in ("own:1", "drop:1", "other:1", "cut:" + "a" * 2000 + "b"):
            self.call("SET", key, "v")
        self.assertEqual(len(self.report("HOT")["keys"]), 4)
        self.call("AUTH", "joe", "secret")
        self.assertEqual(column(self.report("HOT"), "keys", "key"), [b"own:1"])
        self.assertEqual(column(self.report("LARGE"), "keys", "key"), [b"own:1"])
        self.assertEqual(column(self.report("PREFIXES"), "prefixes", "prefix"), [b"own:"])
        tracked = fields(self.call("HOTKEYS", "GET")[0])
        self.assertEqual((tracked["by-cpu-time-us"][::2], tracked["by-net-bytes"][::2]), ([b"own:1"], [b"own:1"]))

    def test_metrics_name_only_configured_prefixes(self) -> None:
        self.call("CONFIG", "SET", "report-prefixes", "a{b}: unused:")
        self.call("MSET", "a{b}:1", "v", "private:1", "v")
        self.call("MGET", "a{b}:1", "a{b}:2", "a{b}:3", "private:1")
        metrics = self.metrics()
        self.assertEqual([metrics[f'loomcache_prefix_{name}{{prefix="a{{b}}:"}}']
                          for name in ("hits_total", "misses_total", "keys")], [1, 2, 1])
        self.assertEqual(metrics['loomcache_prefix_bytes{prefix="unused:"}'], 0)
        self.assertEqual([name for name in metrics if "private" in name], [])

    def test_an_http_request_counts_for_its_own_key_only(self) -> None:
        self.call("SET", "k", "v")
        self.server.page("/v1/keys/k")
        self.assertEqual(column(self.report("HOT"), "keys", "key"), [b"k"])

    def test_hotkeys_counts_a_large_reply_in_full(self) -> None:
        self.call("SET", "k", "x" * 1_000_000)
        self.call("HOTKEYS", "START", "METRICS", 1, "NET")
        self.call("GET", "k")
        size = len(resp.encode(["GET", "k"])) + len("$1000000\r\n\r\n") + 1_000_000
        self.assertEqual(fields(self.call("HOTKEYS", "GET")[0])["by-net-bytes"], [b"k", size])

    def test_bad_input_is_refused(self) -> None:
        for words, error in ((("CACHE.REPORT", "HOT", "COUNT", 65), "between 1 and 64"),
                             (("CACHE.REPORT", "LARGE", "COUNT"), "syntax"),
                             (("CACHE.REPORT", "MISSES", 1), "wrong number"),
                             (("CACHE.SAMPLE", "a", "b"), "unknown command"),
                             (("CONFIG", "SET", "report-prefixes", "é"), "ASCII"),
                             (("CONFIG", "SET", "report-prefixes", " ".join(map(str, range(33)))), "at most 32")):
            with self.subTest(words), self.assertRaisesRegex(resp.ReplyError, error):
                self.call(*words)


class ThreeNodes(unittest.TestCase):
    """Leaders may move and nodes may be slow at any time, so each expectation is awaited."""

    KEYS = [forwarding.key_in(partition, "user:") for partition in range(forwarding.PARTITIONS)]

    @contextlib.contextmanager
    def started(self, *arguments: str) -> Iterator[None]:
        with Deployment.partitioned(sys.argv[1], ["--appendonly", "no", *arguments], threads=2,
                                    until="answering") as fleet:
            self.nodes = fleet.servers
            yield

    def run_at_leader(self, *command: object) -> None:
        def has_run(node: server.Server) -> bool:
            with contextlib.suppress(resp.ReplyError):
                node.call(*command, timeout=60)
                return True
            return False
        wait_until(lambda: any(map(has_run, self.nodes)), 120, f"{command[:2]} runs")

    def check_reports(self, node: server.Server) -> None:
        def has_all() -> bool:
            hot, large, prefixes, misses = (fields(node.call("CACHE.REPORT", *what, timeout=60)) for what in (
                ("HOT", "COUNT", 64), ("LARGE", "COUNT", 64), ("PREFIXES",), ("MISSES",)))
            return (all((each["complete"], each["nodes"]) == (1, 3) for each in (hot, large, prefixes, misses))
                    and set(column(hot, "keys", "key")) == set(map(str.encode, self.KEYS))
                    and column(large, "keys", "key") == [key.encode() for key in reversed(self.KEYS)]
                    and column(prefixes, "prefixes", "keys") == [len(self.KEYS)]
                    and misses["bytes"] > 2 << len(self.KEYS) and misses["curve"] != [])
        wait_until(has_all, 120, f"{node.name} reports on all keys")

    def fill(self) -> None:
        """Only a leader's reads make a curve, and each key is larger than the one before it."""
        for index, key in enumerate(self.KEYS):
            self.run_at_leader("SET", key, "x" * int(100 * 1.6 ** index))
            for _ in range(8):
                self.run_at_leader("GET", key)

    def track(self, *options: object) -> dict[str, Any]:
        """Runs a session, again if a node was too slow for it, and returns its result."""
        result: dict[str, Any] = {}

        def is_whole() -> bool:
            with contextlib.suppress(resp.ReplyError):
                self.nodes[0].call("HOTKEYS", "STOP", timeout=60)
                self.nodes[0].call("HOTKEYS", "START", "METRICS", 1, "NET", "COUNT", 64, *options, timeout=60)
                for key in self.KEYS:
                    self.run_at_leader("STRLEN", key)
                self.nodes[1].call("HOTKEYS", "STOP", timeout=60)
                result.clear()
                result.update(fields((self.nodes[2].call("HOTKEYS", "GET", timeout=60) or [[]])[0]))
            return result.get("tracking-active") == 0 and "missing-nodes" not in result
        wait_until(is_whole, 120, "all nodes take part in a session")
        return result

    def test_one_redis_reports_on_all_nodes(self) -> None:
        with self.started("--cluster-view", "one-redis"):
            self.fill()
            self.check_reports(self.nodes[1])
            self.assertEqual(set(self.track()["by-net-bytes"][::2]), set(map(str.encode, self.KEYS)))

            def has_seen_a_script_across_partitions() -> bool:
                keys = [forwarding.key_in(partition, "script:") for partition in (0, 9)]
                self.run_at_leader("EVAL", "return redis.call('mget', KEYS[1], KEYS[2])", 2, *keys)
                hot, prefixes = (fields(self.nodes[2].call("CACHE.REPORT", what, "COUNT", 64, timeout=60))
                                 for what in ("HOT", "PREFIXES"))
                return (keys[1].encode() in column(hot, "keys", "key")
                        and b"script:" in column(prefixes, "prefixes", "prefix"))
            wait_until(has_seen_a_script_across_partitions, 120, "the script's keys are reported")

    def test_redis_cluster_reports_on_all_nodes_and_names_a_silent_one(self) -> None:
        with self.started("--cluster-view", "redis-cluster"):
            self.fill()
            for node in self.nodes:
                self.check_reports(node)
            slots = [forwarding.slot_of(key) for key in self.KEYS[:2]]
            tracked = self.track("SLOTS", 2, *slots)
            self.assertEqual(tracked["selected-slots"], [[slot] for slot in slots])
            self.assertEqual(set(tracked["by-net-bytes"][::2]), set(map(str.encode, self.KEYS[:2])))

            silent = self.nodes.pop()
            name = silent.call("CLUSTER", "MYID", timeout=60)
            silent.signal(signal.SIGSTOP)
            try:
                report = fields(self.nodes[0].call("CACHE.REPORT", "HOT", timeout=120))
                self.assertEqual(report["complete"], 0)
                self.assertIn(name, report["missing-nodes"])
                self.assertIn(name, fields(self.nodes[0].call("HOTKEYS", "GET", timeout=120)[0])["missing-nodes"])
                self.nodes[0].call("HOTKEYS", "START", "METRICS", 1, "CPU", timeout=120)
                with self.assertRaisesRegex(resp.ReplyError, "only on the nodes that answered"):
                    self.nodes[0].call("HOTKEYS", "STOP", timeout=120)
            finally:
                silent.kill()

            def has_failed_over() -> bool:
                report = fields(self.nodes[0].call("CACHE.REPORT", "LARGE", "COUNT", 64, timeout=60))
                return report["missing-nodes"] == [name] and len(report["keys"]) == len(self.KEYS)
            wait_until(has_failed_over, 120, "the new leaders report the keys")
            for node in self.nodes:
                node.kill()


class Frequencies(case.Case):
    def test_the_key_with_half_of_the_reads_has_the_highest_frequency(self) -> None:
        client = self.connect(self.deploy(profile="cache").servers[0])
        client.call_all([("SET", number, "x") for number in range(500)])
        for _ in range(40):
            client.call_all([("GET", key) for number in range(500) for key in (number, 0)])
        hottest, *others = client.call_all([("OBJECT", "FREQ", number) for number in range(500)])
        self.assertGreater(hottest, max(others))


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
