"""Clusters that mix this version with the last release, which RELEASED_SERVER names.

tests/run campaign check=faults upgrade=yes checks the same upgrade under load.
"""

import sys

from fixture import AWAITING_LEADERS, ThreeNodes, pipeline
from loomtools import forwarding, resp, server
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING, Deployment
from released import RELEASED, replace

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
TIMEOUTS = (*ELECTING, *AWAITING_LEADERS)
LIBRARY = "#!lua name=kept\nredis.register_function('kept', function() return 7 end)"
WRITES = ("INCR {}string", "HINCRBYFLOAT {}hash f 0.5", "HSETEX {}hash EX 9000 FIELDS 1 g x", "RPUSH {}list a b",
          "LMOVE {}list {}moved LEFT RIGHT", "SADD {}set a b c", "SPOP {}set", "ZINCRBY {}zset 1 a",
          "XADD {}stream * a b", "XADD {}jobs 1-* a b", "XNACK {}jobs g FAIL IDS 1 1-0 FORCE",
          "XCLAIM {}jobs g c 0 1-0", "PFADD {}hll a", "COPY {}hash {}copy REPLACE", "RENAME {}copy {}renamed",
          "EXPIRE {}string 9000", "EVAL \"return redis.call('incr', KEYS[1])\" 1 {}script")
NEWER_WRITES = (
    "JSON.SET {}json $ [1]", "JSON.NUMINCRBY {}json $[0] 2", "BF.ADD {}bloom a", "VADD {}vectors VALUES 2 1 0 a",
    "MSET {}one 1 {}two 2", "CACHE.TAG {}one old", "RENAME {}one {}three", "CACHE.INVALIDATE old")


def write_commands(node: server.Server) -> dict[bytes, int]:
    """The arity of each command that may write."""
    return {row[0]: abs(row[1]) for row in node.call("COMMAND") if "write" in row[2]}


class Upgrade(ThreeNodes):
    def write_through_all(self, fleet: Deployment, partitions: int) -> None:
        for node in fleet.servers:
            client = self.connect(node)
            for prefix in "abcd":
                pipeline(client, *(command.replace("{}", prefix) for command in WRITES + NEWER_WRITES))
            self.eventually(lambda: "node-silent" in str(client.call("OVERVIEW", "STATUS")), False)
            self.assertEqual(client.call("FCALL", "kept", 0), 7)
            self.assertEqual(client.call("AUTH", "kept", "secret"), "OK")
        self.assertIsNone(why_replicas_differ(fleet, partitions))

    def search_through_all(self, fleet: Deployment, new: server.Server) -> None:
        client, keys = self.connect(new), [f"doc:{number}" for number in range(20)]
        pipeline(client, "FT.CREATE index PREFIX 1 doc: SCHEMA title TEXT n NUMERIC",
                 *(f"HSET {key} title chair n {number}" for number, key in enumerate(keys)))
        for node in fleet.servers:
            self.eventually(lambda: node.answers("FT.SEARCH", "index", "chair", "SORTBY", "n", "LIMIT", 0, 0), [20])
            paged = self.connect(node)
            page, cursor = paged.call(*"FT.AGGREGATE index * LOAD 1 @n SORTBY 1 @n MAX 20 WITHCURSOR COUNT 12".split())
            rows = page[1:] + paged.call("FT.CURSOR", "READ", "index", cursor)[0][1:]
            self.assertEqual([int(row[1]) for row in rows], list(range(20)))
            self.assertEqual(paged.call(*"FT.SEARCH index * FILTER n 0 4 LIMIT 0 0".split()), [5])
        client.call("FT.SYNUPDATE", "index", "seats", "chair", "stool")
        for node in fleet.servers:
            self.eventually(lambda: node.answers("FT.SEARCH", "index", "stool", "LIMIT", 0, 0), [20])
        client.call("FT.DROP", "index")
        self.assertEqual(client.call("EXISTS", *keys), 0)

    def scan_and_report_through_all(self, fleet: Deployment) -> None:
        """Each page of a script goes through another node."""
        clients = [self.connect(node) for node in fleet.servers]
        keys = {f"scanned:{number}".encode() for number in range(400)}
        clients[0].call("MSET", *(word for key in keys for word in (key, 1)))
        script = "return redis.call('scan', ARGV[1], 'match', 'scanned:*', 'count', 50)"
        for callers in clients[:1], clients:
            cursor, seen = b"0", set[bytes]()
            for number in range(100):
                cursor, page = callers[number % len(callers)].call("EVAL", script, 0, cursor)
                seen.update(page)
                if cursor == b"0":
                    break
            self.assertEqual((cursor, seen), (b"0", keys))
        for client in clients:
            for report in "HOT", "SPANNING":
                self.eventually(lambda: resp.fields(client.call("CACHE.REPORT", report))["missing-nodes"], [])

    def upgrade(self, fleet: Deployment, partitions: int) -> None:
        first, second, third = fleet.servers
        first.call("FUNCTION", "LOAD", LIBRARY)
        first.call("ACL", "SETUSER", "kept", "on", ">secret", "+@all", "-documents.change", "~*")
        for prefix in "abcd":
            first.call("XGROUP", "CREATE", f"{prefix}jobs", "g", 0, "MKSTREAM")
        self.write_through_all(fleet, partitions)

        replace(fleet, first, sys.argv[1])
        self.write_through_all(fleet, partitions)
        self.scan_and_report_through_all(fleet)
        self.search_through_all(fleet, new=first)
        # An old follower would stop at the effect of such a command.
        known = write_commands(second)
        for name, arity in write_commands(first).items():
            if name not in known:
                self.refused("once all nodes run a version that knows it", first, name, *["1"] * (arity - 1))

        replace(fleet, second, sys.argv[1])
        self.write_through_all(fleet, partitions)
        replace(fleet, third, sys.argv[1])
        self.write_through_all(fleet, partitions)
        self.assertEqual(resp.call_once(third.port, "MGET", "astring", "dscript"), [b"12", b"12"])

        add = ("XADD", "astream", "IDMP", "p", "m", "*", "a", "b")
        third.call(*add)
        self.assertEqual(first.call(*add), second.call(*add))
        third.call("CACHE.TAG", "astring", "t")
        self.assertEqual(first.call("CACHE.INVALIDATE", "t"), 1)
        third.call("BF.ADD", "filter", "x")
        self.assertEqual(first.call("BF.EXISTS", "filter", "x"), 1)

    def test_one_redis(self) -> None:
        self.upgrade(self.enterContext(Deployment.with_sentinel(RELEASED, TIMEOUTS)), 1)

    def test_a_cache_compresses_only_once_no_node_is_old(self) -> None:
        fleet = self.enterContext(Deployment.with_sentinel(
            RELEASED, [*TIMEOUTS, "--maxmemory", "4mb", "--maxmemory-policy", "allkeys-lru"]))
        self.connect(fleet.master()).call_all([("SET", number, "x" * 1000) for number in range(5000)])
        for node in fleet.servers:
            self.assertEqual([each.info("compression")["compression_mode"] for each in fleet.servers], ["no"] * 3)
            replace(fleet, node, sys.argv[1])
        for node in fleet.servers:
            self.eventually(lambda: int(node.info("compression").get("compression_keys", 0)) > 0, True)

    def test_forwarding(self) -> None:
        cluster = self.enterContext(Deployment.partitioned(RELEASED, [*forwarding.FOR_TESTS, *TIMEOUTS]))
        self.upgrade(cluster, forwarding.PARTITIONS)


if __name__ == "__main__":
    if not RELEASED:
        print("skipped: export RELEASED_SERVER=$(tests/run install released)")
        sys.exit(SKIPPED)
    main()
