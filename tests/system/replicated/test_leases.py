"""Leases and tags with real processes: waiting clients, all partitions, restarts and failover."""

from fixture import ThreeNodes, pipeline
from loomtools import resp, server
from loomtools.case import main
from loomtools.deployment import ELECTING
from spanning import A, B, C, D, Spanning, transaction

HOUR_MS = 3_600_000
WAIT = ("LEASE", HOUR_MS, "WAIT", HOUR_MS)


def fill(client: resp.Connection, count: int, prefix: str = "key") -> None:
    pipeline(client, *(f"CACHE.SET {prefix}:{number} v TAGS 1 t" for number in range(count)))


class Partitions(Spanning):
    runs_in_any_shape = True

    def test_waiters_get_the_value_or_one_of_them_the_lease(self) -> None:
        token = self.client.call("CACHE.GET", A, *WAIT)[2]
        self.assertIsNone(self.second.call("CACHE.GET", A, "WAIT", 1))
        waiters = [self.block(node, "CACHE.GET", A, *WAIT) for node in self.cluster.servers]
        self.assertEqual(self.third.call("CACHE.INVALIDATE", "t"), 0)
        self.assertIsNone(self.second.call("CACHE.SET", A, "old", "LEASE", token, "TAGS", 1, "t"))
        token = waiters[0].read()[2]
        self.assertEqual(self.second.call("CACHE.RENEW", A, token, 1), 1)  # Its holder dies.
        token = waiters[1].read()[2]
        self.assertEqual(self.third.call("CACHE.SET", A, "new", "LEASE", token, "TAGS", 1, "t"), "OK")
        self.assertEqual(waiters[2].read(), [b"fresh", b"new", None])

    def test_an_invalidation_covers_all_partitions_of_its_database_in_pipeline_order(self) -> None:
        fill(self.client, 2000)
        self.assertEqual(pipeline(self.third, "SELECT 1", "CACHE.SET other v TAGS 1 t"), ["OK", "OK"])
        self.assertEqual(pipeline(self.second, f"CACHE.SET {A} v TAGS 1 t", "CACHE.INVALIDATE t", f"GET {A}", "DBSIZE"),
                         ["OK", 2001, None, 0])
        self.assertEqual(self.third.call("DBSIZE"), 1)

    def test_a_user_invalidates_only_the_keys_that_it_may_write(self) -> None:
        self.client.call("ACL", "SETUSER", "shop", "on", "nopass", "+@all", "~shop:*", "%R~key:*")
        fill(self.client, 40)
        fill(self.client, 50, "shop")
        for node in self.cluster.servers:
            self.eventually(lambda: b"shop" in node.call("ACL", "USERS"), True)
        self.second.call("AUTH", "shop", "any")
        self.assertEqual(self.second.call("CACHE.INVALIDATE", "t"), 50)
        self.refused("NOPERM", self.second, "CACHE.TAG", "key:1", "mine")
        self.assertEqual(self.client.call("DBSIZE"), 40)

    def test_tags_follow_their_key_through_transactions_and_scripts(self) -> None:
        self.assertEqual(transaction(self.client, f"HSET {A} f {'v' * 9000}", f"CACHE.TAG {A} t", f"SET {C} 1"),
                         [1, 1, "OK"])
        self.second.call("RENAME", A, B)
        script = "redis.call('cache.tag', KEYS[1], 'u') return redis.call('cache.tag', KEYS[2], 'u')"
        self.assertEqual(self.third.call("EVAL", script, 2, B, C), 1)
        self.assertEqual(self.client.call("CACHE.TAGS", B), [b"t", b"u"])
        self.assertEqual(self.client.call("CACHE.INVALIDATE", "u", "STALE", HOUR_MS), 2)
        script = "return {redis.call('exists', KEYS[1], KEYS[2]), redis.call('incr', KEYS[2])}"
        self.assertEqual(self.third.call("EVAL", script, 2, B, C), [0, 1])
        self.assertEqual(self.client.call("GET", C), b"1")

    def test_tags_follow_a_hash_with_expiring_fields(self) -> None:
        pipeline(self.client, f"HSET {A} f 1 g 2", f"HEXPIRE {A} 9000 FIELDS 1 f", f"CACHE.TAG {A} t")
        self.client.call("RENAME", A, B)
        self.assertEqual(pipeline(self.client, "CACHE.INVALIDATE t", "DBSIZE"), [1, 0])

    def test_notes_of_large_values_and_leases_work_in_a_workspace(self) -> None:
        large = "v" * 9000
        move = f"RENAME {B} {C}", f"RENAME {C} {B}"
        pipeline(self.client, f"SET {B} 1", f"CACHE.SET {A} {large} TAGS 1 t")
        transaction(self.second, f"MSETEX 1 {A} {large} KEEPTTL", f"CACHE.TAG {A} u", *move)
        self.assertEqual(self.client.call("CACHE.INVALIDATE", "t", "STALE", HOUR_MS), 1)
        token = self.client.call("CACHE.GET", A, *WAIT)[2].decode()
        self.assertEqual(transaction(self.second, f"GET {A}", f"CACHE.GET {A}", *move)[:2],
                         [None, [b"stale", large.encode(), None]])
        for _ in "large", "missing":
            self.assertEqual(transaction(self.third, f"CACHE.SET {A} v LEASE {token} TAGS 1 t", *move)[0], "OK")
            self.assertEqual(self.client.call("COPY", A, D), 1)
            self.assertEqual(self.client.call("CACHE.INVALIDATE", "t"), 2)
            token = self.client.call("CACHE.GET", A, *WAIT)[2].decode()
        self.client.call("CACHE.INVALIDATE", "t")
        self.assertIsNone(transaction(self.third, f"CACHE.SET {A} v LEASE {token} TAGS 1 t", *move)[0])

    def test_a_tracking_client_hears_of_an_invalidation(self) -> None:
        listener = self.connect(self.cluster.servers[0])
        self.client.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        keys = {key.encode() for key in (A, B, C, D)}
        for key in keys:
            self.second.call("CACHE.SET", key, "v", "TAGS", 1, "t")
            self.client.call("CACHE.GET", key)
        self.second.call("CACHE.INVALIDATE", "t", "STALE", HOUR_MS)
        while keys:
            keys -= set(listener.read()[2] or [])
        self.assertIsNone(self.client.call("GET", A))

    def test_a_lease_does_not_break_a_watch_for_good(self) -> None:
        self.client.call("CACHE.GET", A, *WAIT)
        self.second.call("WATCH", A)
        self.assertEqual(transaction(self.second, f"GET {A}"), [None])
        self.assertEqual(self.third.call("CACHE.GET", A), [b"miss", None, None])


class OneServer(ThreeNodes):
    def setUp(self) -> None:
        self.fleet = self.deploy(nodes=0, spare=3)
        self.node = self.launch("--appendonly", "yes", "--notify-keyspace-events", "Exn")
        self.client = self.connect(self.node)

    def launch(self, *arguments: str) -> server.Server:
        return self.fleet.make(len(self.fleet.servers), *arguments).start().wait_ready()

    def test_notes_survive_in_the_checkpoint_and_in_the_log(self) -> None:
        fill(self.client, 10)
        pipeline(self.client, "CACHE.SET stale old TAGS 1 u", f"CACHE.INVALIDATE u STALE {HOUR_MS}", "SAVE")
        fill(self.client, 10, "later")
        token = self.client.call("CACHE.GET", "stale", *WAIT)[2]
        self.node.kill()
        self.node.start()
        self.eventually(lambda: self.node.answers("DBSIZE"), 20)
        self.assertEqual(self.node.call("CACHE.GET", "stale"), [b"stale", b"old", None])
        self.assertEqual(self.node.call("CACHE.INVALIDATE", "t"), 20)
        self.assertEqual(self.node.call("CACHE.SET", "stale", "new", "LEASE", token, "TAGS", 1, "u"), "OK")

    def test_an_unread_key_expires_once_and_a_lease_is_no_event(self) -> None:
        listener = self.connect(self.node)
        listener.call("PSUBSCRIBE", "__keyevent@0__:*")
        pipeline(self.client, "CACHE.GET leased LEASE 1", "CACHE.SET k v PX 1 STALE 300")
        self.eventually(lambda: self.node.info()["expired_keys"], "1")
        self.eventually(lambda: self.client.call("CACHE.GET", "k", "LEASE", 1)[0], b"miss")
        self.client.call("SET", "last", 1)
        self.assertEqual([(event[2].split(b":")[1], event[3]) for event in (listener.read() for _ in range(3))],
                         [(b"new", b"k"), (b"expired", b"k"), (b"new", b"last")])

    def test_a_redis_replica_gets_ordinary_values(self) -> None:
        pipeline(self.client, "CACHE.SET early v TAGS 1 t", "CACHE.SET stale v TAGS 1 u",
                 f"CACHE.GET leased LEASE {HOUR_MS}", f"CACHE.INVALIDATE u STALE {HOUR_MS}")
        replica = self.launch("--replicaof", "127.0.0.1", str(self.node.port))
        self.eventually(lambda: replica.answers("DBSIZE"), 1)
        pipeline(self.client, "CACHE.SET late v TAGS 1 u", f"CACHE.INVALIDATE t STALE {HOUR_MS}", "CACHE.GET other")
        self.eventually(lambda: (replica.call("KEYS", "*"), replica.call("DBSIZE")), ([b"late"], 1))

    def test_a_full_cache_answers_hits_and_evicts_for_a_lease_if_it_may(self) -> None:
        for number in range(30):
            self.client.call("SET", number, "v" * 100_000)
        self.client.call("CONFIG", "SET", "maxmemory", "2mb")
        self.assertEqual(self.client.call("CACHE.GET", 0)[0], b"fresh")
        self.refused("^OOM", self.client, "CACHE.GET", "missing")
        self.client.call("CONFIG", "SET", "maxmemory-policy", "volatile-ttl")
        self.client.call("CONFIG", "SET", "maxmemory", "4mb")
        token = self.client.call("CACHE.GET", "missing", *WAIT)[2]
        for number in range(30, 60):
            self.client.call("SET", number, "v" * 100_000, "EX", 10 * HOUR_MS)
        self.assertEqual(self.client.call("CACHE.SET", "missing", "v", "LEASE", token), "OK")

    def test_an_invalidation_is_refused_where_it_cannot_take_steps(self) -> None:
        self.refused("not allowed from script", self.client, "EVAL", "return redis.call('cache.invalidate', 't')", 0)
        self.refused("syntax", self.client, "CACHE.INVALIDATE", "t", "u")
        self.client.call("MULTI")
        self.refused("not allowed inside a transaction", self.client, "CACHE.INVALIDATE", "t")


class Failover(ThreeNodes):
    def test_the_next_leader_keeps_leases_fences_and_waiters(self) -> None:
        self.start(*ELECTING)
        client = self.connect(self.follower)
        fill(client, 10)
        kept, overtaken = (client.call("CACHE.GET", key, *WAIT)[2] for key in ("kept", "overtaken"))
        client.call("CACHE.INVALIDATE", "u")
        waiter = self.connect(self.other)
        waiter.send("CACHE.GET", "kept", *WAIT)
        self.wait_blocked(1)
        self.leader.kill()
        self.eventually(lambda: self.follower.answers("SET", "k", 1), "OK")
        self.assertIsNone(client.call("CACHE.SET", "overtaken", "old", "LEASE", overtaken, "TAGS", 1, "u"))
        self.assertEqual(client.call("CACHE.SET", "kept", "v", "LEASE", kept, "TAGS", 1, "t"), "OK")
        self.assertEqual(waiter.read(), [b"fresh", b"v", None])
        self.assertEqual(self.other.call("CACHE.INVALIDATE", "t"), 11)


if __name__ == "__main__":
    main()
