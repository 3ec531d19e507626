"""Every family's values through any node, across partitions, and across failures. The commands come from
tests/compatibility/families/samples."""

from typing import Any

from fixture import ThreeNodes, pipeline
from loomtools import families, server
from loomtools.case import main
from loomtools.deployment import ELECTING
from loomtools.families import SAMPLES, lines_of
from spanning import A, B, C, Spanning, transaction


class AcrossPartitions(Spanning):
    runs_in_any_shape = True
    arguments = ("--enable-debug-command", "yes")

    def test_a_value_is_renamed_and_copied_to_other_partitions(self) -> None:
        for family in SAMPLES:
            with self.subTest(family):
                pipeline(self.client, "FLUSHALL", *lines_of(family, A, range(3)))
                kind, before = self.client.call("TYPE", A), self.client.call("DUMP", A)
                self.second.call("RENAME", A, B)
                self.assertEqual(self.third.call("COPY", B, C), 1)
                self.assertEqual([self.client.call("TYPE", key) for key in (A, B, C)], ["none", kind, kind])
                self.client.call("RESTORE", A, 0, before)
                replies = [pipeline(self.second, *lines_of(family, key, range(3, 5))) for key in (A, B, C)]
                self.assertEqual(replies, [replies[0]] * 3)

    def test_a_transaction_changes_values_of_two_partitions(self) -> None:
        for family in SAMPLES:
            with self.subTest(family):
                self.client.call("FLUSHALL")
                alone = pipeline(self.client, *lines_of(family, C, range(3)))
                for rounds, expected in ((range(1), alone[:1]), (range(1, 3), alone[1:])):
                    commands = [line for key in (A, B) for line in lines_of(family, key, rounds)]
                    self.assertEqual(transaction(self.second, *commands), expected * 2)

    def test_a_script_sees_the_type_of_a_large_value_in_another_partition(self) -> None:
        self.client.call("BF.RESERVE", A, 0.001, 1_000_000)
        script = """redis.call('set', KEYS[2], 1)
                    redis.call('expire', KEYS[1], 1000)
                    return {redis.call('type', KEYS[1]).ok, redis.call('bf.add', KEYS[1], 'x'),
                            redis.call('type', KEYS[1]).ok}"""
        self.assertEqual(self.second.call("EVAL", script, 2, A, B), [b"MBbloom--", 1, b"MBbloom--"])
        self.assertEqual(self.third.call("BF.EXISTS", A, "x"), 1)

    def test_a_script_scans_for_the_type_of_a_large_value(self) -> None:
        pipeline(self.client, f"BF.RESERVE {A} 0.001 100000", f"CF.RESERVE {B} 100000")
        script = """redis.call('set', KEYS[1], redis.call('bf.add', KEYS[2], 'x'))
                    return redis.call('scan', 0, 'count', 1000, 'type', 'mbbloom--')[2]"""
        self.assertEqual(self.second.call("EVAL", script, 2, C, A), [A.encode()])
        self.assertEqual(pipeline(self.third, f"GET {C}", f"BF.CARD {A}"), [b"1", 1])

    def test_a_script_moves_and_replaces_large_values(self) -> None:
        pipeline(self.client, f"BF.RESERVE {A} 0.001 100000", f"CF.RESERVE {B} 100000", f"CF.RESERVE {C} 100000")
        script = """redis.call('bf.add', KEYS[1], 'x')
                    redis.call('rename', KEYS[1], KEYS[2])
                    redis.call('del', KEYS[3])
                    redis.call('bf.add', KEYS[3], 'y')
                    return {redis.call('type', KEYS[1]).ok, redis.call('type', KEYS[2]).ok,
                            redis.call('type', KEYS[3]).ok, redis.pcall('cf.add', KEYS[2], 'z').err:sub(1, 9)}"""
        self.assertEqual(self.second.call("EVAL", script, 3, A, B, C),
                         [b"none", b"MBbloom--", b"MBbloom--", b"WRONGTYPE"])
        self.assertEqual(pipeline(self.third, f"BF.MEXISTS {B} x y", f"BF.MEXISTS {C} x y"), [[1, 0], [0, 1]])

    def test_commands_on_several_keys_span_partitions(self) -> None:
        self.client.call("JSON.MSET", A, "$", '{"n":1}', B, "$", '{"n":2}')
        self.assertEqual(self.second.call("JSON.MGET", A, B, C, "$.n"), [b"[1]", b"[2]", None])
        self.assertEqual(transaction(self.third, f"JSON.SET {B} $.n 3", f"JSON.MGET {B} {A} {B} .n"),
                         ["OK", [b"3", b"1", b"3"]])
        self.refused("JSON Path error", self.second, "JSON.MGET", A, B, "$[")
        pipeline(self.client, "FLUSHALL", *(f"CMS.INITBYDIM {key} 100 4" for key in (A, B, C)),
                 f"CMS.INCRBY {A} x 2", f"CMS.INCRBY {B} x 3", f"CMS.MERGE {C} 2 {A} {B}")
        self.assertEqual(self.third.call("CMS.QUERY", C, "x"), [5])
        pipeline(self.client, "FLUSHALL", *(f"TDIGEST.CREATE {key}" for key in (A, B)),
                 f"TDIGEST.ADD {A} 2", f"TDIGEST.ADD {B} 3", f"TDIGEST.MERGE {C} 2 {A} {B}")
        self.assertEqual(pipeline(self.third, f"TDIGEST.MIN {C}", f"TDIGEST.MAX {C}"), [b"2", b"3"])


class Failures(ThreeNodes):
    def digests(self, node: server.Server) -> dict[str, Any]:
        return families.digests(node.port, "large")

    def check_survival(self, *arguments: str) -> None:
        self.start(*ELECTING, "--enable-debug-command", "yes", *arguments)
        self.leader.call("BF.RESERVE", "large", 0.001, 2_000_000)
        families.play(self.follower.port, range(3))
        for node in self.fleet.servers:
            self.save(node)
        self.leader.call("BF.ADD", "large", "x")
        families.play(self.follower.port, range(3, 6))
        before = self.digests(self.leader)
        self.leader.kill()
        self.eventually(lambda: self.follower.answers("SET", "other", 1), "OK")
        self.assertEqual(self.digests(self.fleet.master()), before)

        families.play(self.other.port, range(6, 8))
        self.leader.start().wait_ready()
        self.eventually(lambda: self.leader.answers("DEBUG", "DIGEST"), self.fleet.master().call("DEBUG", "DIGEST"))
        self.eventually(lambda: self.fleet.master().answers("WAIT", 2, 100), 2)
        before = self.digests(self.fleet.master())
        self.fleet.master().kill()
        self.eventually(lambda: self.leader.answers("SET", "other", 2), "OK")
        self.assertEqual(self.digests(self.fleet.master()), before)

    def test_values_survive_two_failovers_with_a_log(self) -> None:
        self.check_survival()

    def test_values_survive_two_failovers_without_a_log(self) -> None:
        self.check_survival("--appendonly", "no")

    def test_values_are_evicted_at_the_memory_limit(self) -> None:
        self.start("--maxmemory-policy", "allkeys-lru")
        client = self.connect(self.follower)
        families.play(self.follower.port, range(3))
        self.assertEqual(client.call("DBSIZE"), len(SAMPLES))
        client.call("CONFIG", "SET", "maxmemory", 1)
        self.eventually(lambda: client.call("DBSIZE"), 0)


if __name__ == "__main__":
    main()
