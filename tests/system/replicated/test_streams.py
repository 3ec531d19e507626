"""Stream reads that wait or span partitions, and the state of streams across a failover."""

from typing import Any

from fixture import ThreeNodes, pipeline
from loomtools.case import main
from loomtools.deployment import ELECTING
from spanning import A, B, C, NEAR_A, Spanning

PLACEMENTS = ((A, NEAR_A), (A, B))  # In one partition, and in two.


def ids(reply: Any) -> list[tuple[str, list[str]]]:
    return [(key.decode(), [entry[0].decode() for entry in entries]) for key, entries in reply]


class Reads(Spanning):
    runs_in_any_shape = True

    def prepare(self, *keys: str) -> None:
        pipeline(self.client, "FLUSHALL", *(f"XGROUP CREATE {key} g $ MKSTREAM" for key in keys))

    def test_plus_reads_or_awaits_the_last_entry(self) -> None:
        reader = self.block(self.cluster.servers[1], "XREAD", "BLOCK", 0, "STREAMS", A, B, "+", "+")
        self.client.call("EVAL", "for i = 1, 2 do redis.call('xadd', KEYS[1], i, 'f', 'v') end", 1, B)
        self.assertEqual(ids(reader.read()), [(B, ["2-0"])])
        self.client.call("XADD", A, 7, "f", "v")
        self.assertEqual(ids(self.third.call("XREAD", "STREAMS", A, C, B, "+", "+", "+")),
                         [(A, ["7-0"]), (B, ["2-0"])])

    def test_a_history_of_trimmed_entries_holds_up_no_later_read(self) -> None:
        self.prepare(A)
        pipeline(self.client, f"XADD {A} 1 f v", f"XREADGROUP GROUP g c STREAMS {A} >", f"XADD {A} MAXLEN 1 2 f v")
        self.assertEqual(ids(self.client.call("XREADGROUP", "GROUP", "g", "c", "STREAMS", A, 0)), [(A, ["1-0"])])
        self.assertEqual(self.third.call("XLEN", A), 1)
        self.client.call("EVAL", "redis.call('xreadgroup', 'group', 'g', 'c', 'streams', KEYS[1], 0)", 1, A)
        self.assertEqual(self.third.call("XLEN", A), 1)

    def test_a_blocked_claim_gets_idle_and_released_entries(self) -> None:
        for first, second in PLACEMENTS:
            with self.subTest(second):
                self.prepare(first, second)
                pipeline(self.client, f"XADD {second} 1 f v", f"XREADGROUP GROUP g slow STREAMS {second} >")
                options = ("BLOCK", 0, "STREAMS", first, second, ">", ">")
                claimed = self.second.call("XREADGROUP", "GROUP", "g", "c", "CLAIM", 300, *options)
                self.assertEqual(ids(claimed), [(second, ["1-0"])])
                reader = self.block(self.cluster.servers[2], "XREADGROUP", "GROUP", "g", "d", "CLAIM", 10**9, *options)
                self.client.call("XNACK", second, "g", "FAIL", "IDS", 1, 1)
                self.assertEqual(ids(reader.read()), [(second, ["1-0"])])

    def test_a_read_creates_its_consumer_before_it_waits(self) -> None:
        for keys in PLACEMENTS:
            with self.subTest(keys):
                self.prepare(*keys)
                reader = self.block(self.cluster.servers[1],
                                    "XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", *keys, ">", ">")
                self.assertIsNone(self.third.call("XREADGROUP", "GROUP", "g", "d", "STREAMS", *keys, ">", ">"))
                for key in keys:
                    self.assertEqual([each[1] for each in self.client.call("XINFO", "CONSUMERS", key, "g")],
                                     [b"c", b"d"])
                self.client.call("DEL", keys[1])
                self.assertRegex(str(reader.read_or_error()), f"^NOGROUP No such key '{keys[1]}'")

    def test_producers_move_with_their_stream(self) -> None:
        added = self.client.call("XADD", A, "IDMP", "p", "m", "*", "f", "v")
        self.client.call("RENAME", A, B)
        self.assertEqual(self.second.call("XADD", B, "IDMP", "p", "m", "*", "f", "v"), added)
        script = "return {redis.call('xadd', KEYS[1], 'idmp', 'p', 'm', '*', 'f', 'v'), redis.call('xlen', KEYS[2])}"
        self.assertEqual(self.third.call("EVAL", script, 2, B, C), [added, 0])
        self.assertEqual(self.client.call("XLEN", B), 1)


class Failover(ThreeNodes):
    def test_the_next_leader_knows_messages_and_releases(self) -> None:
        self.start(*ELECTING)
        add = "XADD s IDMPAUTO p * f v"
        added = pipeline(self.connect(self.leader), "XGROUP CREATE s g $ MKSTREAM", "XCFGSET s IDMP-DURATION 9000",
                         add)[-1]
        self.leader.call("XNACK", "s", "g", "FAIL", "IDS", 1, added, "FORCE")
        self.leader.kill()
        self.eventually(lambda: self.follower.answers("SET", "k", 1), "OK")
        self.assertEqual(pipeline(self.connect(self.follower), add, "XPENDING s g - + 9", "XINFO CONSUMERS s g"),
                         [added, [[added, b"", -1, 0]], []])


if __name__ == "__main__":
    main()
