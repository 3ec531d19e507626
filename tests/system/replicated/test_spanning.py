"""Commands, transactions and scripts whose keys lie in several partitions."""

import concurrent.futures
import itertools
import signal
from typing import Any

from fixture import pipeline
from loomtools import forwarding, resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING
from loomtools.wait import wait_until
from spanning import A, B, C, D, NEAR_A, Spanning, transaction

LISTS = f"RPUSH {A} 3 1 2; RPUSH {B} x"
SETS = f"SADD {A} 1 2 3; SADD {B} 2 3 4"
SORTED = f"ZADD {A} 1 x 2 y; ZADD {B} 10 y 20 z"
PLACES = f"GEOADD {A} 13.36 38.11 Palermo 15.08 37.5 Catania"
# The preparation, the command and its reply, and a read with its reply.
FAMILIES = [
    (f"SET {A} 0", f"MSET {A} 1 {B} 2 {C} 3", "OK", f"MGET {C} {D} {A}", ["3", None, "1"]),
    (f"SET {D} 0", f"MSETNX {A} 1 {B} 2", 1, f"MGET {A} {B}", ["1", "2"]),
    (f"SET {B} 0", f"MSETNX {A} 1 {B} 2", 0, f"MGET {A} {B}", [None, "0"]),
    (LISTS, f"DEL {A} {B} {C}", 2, "DBSIZE", 0),
    (LISTS, f"UNLINK {A} {C}", 1, f"EXISTS {A} {B} {B}", 2),
    (f"SET {A} 1 PXAT 4000000000000", f"RENAME {A} {B}", "OK", f"PEXPIRETIME {B}", 4000000000000),
    (LISTS, f"RENAMENX {A} {B}", 0, f"LLEN {A}", 3),
    (LISTS, f"RENAMENX {A} {C}", 1, "KEYS [ac]*", [C]),
    (LISTS, f"COPY {A} {B} REPLACE", 1, f"LRANGE {B} 0 -1", ["3", "1", "2"]),
    (LISTS, f"COPY {A} {B} DB 1", 1, f"MOVE {B} 1", 0),
    (SETS, f"SMOVE {A} {B} 1", 1, f"SDIFF {B} {A}", ["1", "4"]),
    (LISTS, f"LMOVE {A} {B} LEFT RIGHT", "3", f"LRANGE {B} 0 -1", ["x", "3"]),
    (LISTS, f"RPOPLPUSH {B} {A}", "x", f"EXISTS {B}", 0),
    (LISTS, f"BLMOVE {A} {C} RIGHT LEFT 0", "2", f"LLEN {C}", 1),
    (LISTS, f"LMPOP 3 {C} {A} {B} LEFT COUNT 2", [A, ["3", "1"]], f"LLEN {A}", 1),
    (LISTS, f"BRPOP {C} {B} {A} 0", [B, "x"], f"LLEN {A}", 3),
    (SORTED, f"BZPOPMAX {C} {B} {A} 0", [B, "z", "20"], f"ZCARD {B}", 1),
    (SORTED, f"ZMPOP 2 {C} {A} MIN", [A, [["x", "1"]]], f"ZCARD {A}", 1),
    (SETS, f"SINTERSTORE {C} {A} {B}", 2, f"SINTER {A} {B} {C}", ["2", "3"]),
    (SETS, f"SUNIONSTORE {A} {A} {B}", 4, f"SINTERCARD 2 {A} {B}", 3),
    (SETS, f"SDIFFSTORE {C} {A} {B}", 1, f"SUNION {C} {D}", ["1"]),
    (SORTED, f"ZUNIONSTORE {C} 2 {A} {B} WEIGHTS 2 1", 3, f"ZSCORE {C} y", "14"),
    (SORTED, f"ZINTERSTORE {C} 2 {A} {B}", 1, f"ZINTER 2 {A} {C} WITHSCORES", ["y", "14"]),
    (SORTED, f"ZDIFFSTORE {C} 2 {A} {B}", 1, f"ZUNION 2 {B} {C}", ["x", "y", "z"]),
    (SORTED, f"ZRANGESTORE {C} {B} 0 0", 1, f"ZDIFF 2 {B} {C}", ["z"]),
    (PLACES, f"GEOSEARCHSTORE {B} {A} FROMLONLAT 15 37 BYRADIUS 100 km", 1, f"ZRANGE {B} 0 -1", ["Catania"]),
    (PLACES, f"GEORADIUS {A} 15 37 300 km STORE {B}", 2, f"ZINTERCARD 2 {A} {B}", 2),
    (f"PFADD {A} x y; PFADD {B} y z", f"PFMERGE {C} {A} {B}", "OK", f"PFCOUNT {C} {D}", 3),
    (f"MSET {A} abc {B} ABd", f"BITOP OR {C} {A} {B}", 3, f"LCS {A} {C}", "ab"),
    (LISTS, f"SORT {A} STORE {B}", 3, f"LRANGE {B} 0 -1", ["1", "2", "3"]),
    (f"{LISTS}; MSET w1 9 w2 8 w3 7 n1 one n3 three", f"SORT {A} BY w* GET n*", ["three", None, "one"],
     f"SORT_RO {A} BY w*", ["3", "2", "1"]),
    (f"XADD {A} 1 f v; XADD {B} 2 g w", f"XREAD STREAMS {B} {C} {A} 0 0 0",
     [[B, [["2-0", ["g", "w"]]]], [A, [["1-0", ["f", "v"]]]]], f"XREAD STREAMS {A} {B} $ $", None),
    (f"XADD {A} 1 f v; XGROUP CREATE {A} g 0; XGROUP CREATE {B} g 0 MKSTREAM",
     f"XREADGROUP GROUP g c STREAMS {B} {A} > >", [[A, [["1-0", ["f", "v"]]]]], f"XACK {A} g 1-0", 1),
]
# It writes before it finds out that it needs the key that KEYS[1] names.
FOLLOW = ("redis.call('incr', KEYS[1] .. ':runs') redis.call('rpush', ARGV[1], 'x') redis.call('publish', 'news', 'x')"
          " return redis.call('incr', redis.call('get', KEYS[1]))")
NOW = "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end"
TRANSFER = "redis.call('decrby', KEYS[1], ARGV[1]) return redis.call('incrby', KEYS[2], ARGV[1])"


def text(reply: Any) -> Any:
    if isinstance(reply, list):
        return list(map(text, reply))
    return reply.decode() if isinstance(reply, bytes) else reply


class Commands(Spanning):
    def test_a_transaction_commits_in_one_round_and_logs_its_values_once(self) -> None:
        first, second = "x" * 400_000, "y" * 400_000

        def bytes_of_one_round() -> int | None:
            """A writer that stalls causes a second attempt, which takes two rounds and sends the values again."""
            self.assertEqual(self.client.call("WAIT", 2, 0), 2)
            commits = self.cluster.total("transactions_one_round_commits")
            sent = self.cluster.total("total_net_repl_output_bytes")
            self.client.call("MSET", A, first, B, second)
            self.assertEqual(self.client.call("WAIT", 2, 0), 2)
            if self.cluster.total("transactions_one_round_commits") == commits:
                return None
            return self.cluster.total("total_net_repl_output_bytes") - sent
        sent = wait_until(bytes_of_one_round, WAIT_SECONDS, "a commit in one round")
        # Each value goes to two followers, and perhaps to its leader first.
        self.assertLess(sent, 3.5 * (len(first) + len(second)))
        self.assertIsNone(why_replicas_differ(self.cluster, forwarding.PARTITIONS))

    def test_each_family_works_alone_in_a_transaction_and_in_a_script(self) -> None:
        ways = {"alone": lambda client, command: client.call(*command.split()),
                "MULTI": lambda client, command: transaction(client, command)[0],
                "Lua": lambda client, command: client.call("EVAL", "return redis.call(unpack(ARGV))", 0,
                                                           *command.split())}
        clients = itertools.cycle(self.clients)
        for (preparation, command, reply, read, found), way in itertools.product(FAMILIES, ways):
            if way == "Lua" and command.startswith(("BLMOVE", "BRPOP", "BZPOPMAX")):
                continue  # Redis 7.0 does not allow them in scripts.
            with self.subTest(command=command, way=way):
                pipeline(next(clients), "FLUSHALL", *preparation.split("; "))
                self.assertEqual(text(ways[way](next(clients), command)), reply)
                self.assertEqual(text(next(clients).call(*read.split())), found)
                next(clients)  # The next case starts on another node.

    def test_a_failed_command_leaves_the_rest_of_its_transaction_in_effect(self) -> None:
        first, failed, last = transaction(self.client, f"SET {A} x", f"LMOVE {A} {B} LEFT LEFT", f"INCR {C}")
        self.assertEqual((first, last), ("OK", 1))
        self.assertRegex(str(failed), "^WRONGTYPE")
        self.refused("^boom", self.client, "EVAL", "redis.call('incr', KEYS[2]) return {err='boom'}", 2, A, C)
        self.assertEqual(self.second.call("MGET", A, C), [b"x", b"2"])

    def test_a_change_of_any_watched_key_fails_the_transaction(self) -> None:
        for client, change in itertools.product(self.clients, (None, f"SET {A} 1", f"SET {D} 1", f"MSET {B} 1 {D} 1",
                                                               f"RENAME {A} {D}", "FLUSHALL", "SWAPDB 0 1")):
            for commands in ([f"INCR {B}", f"INCR {C}"], [f"COPY {A} {C}"], [f"INCR {A}"], ["PING"]):
                with self.subTest(change=change, commands=commands):
                    pipeline(client, f"DEL {C} {D}", f"SET {A} 0", f"WATCH {A} {D}")
                    pipeline(self.third, change or "PING")
                    self.assertEqual(transaction(client, *commands) is None, change is not None)
                    self.assertTrue(change is None or not client.call("EXISTS", C))

    def test_watches_of_other_clients_never_fail_a_transaction(self) -> None:
        self.client.call("WATCH", A)
        self.second.call("WATCH", *(f"{{{A}}}{n}" for n in range(20_001)))
        self.assertEqual(transaction(self.client, f"SET {A} 1"), ["OK"])
        self.assertEqual(transaction(self.second, f"SET {A} 2"), ["OK"])

    def test_the_leader_forgets_watches_however_they_end(self) -> None:
        for node, ending in itertools.product(self.cluster.servers, (
                ["UNWATCH"], ["MULTI", "DISCARD"], ["RESET"], ["QUIT"], ["MULTI", f"GET {B}", "EXEC"],
                [f"SET {B} 1", "MULTI", f"INCR {C}", "EXEC"])):
            client = self.connect(node)
            client.call("WATCH", A, B)
            self.assertGreaterEqual(self.cluster.total("forwarded_watches"), 2)
            pipeline(client, *ending)
            self.eventually(lambda: self.cluster.total("forwarded_watches"), 0)

    def test_a_key_keeps_its_lfu_counter_when_it_is_moved_or_replaced(self) -> None:
        for name, value in (("maxmemory-policy", "allkeys-lfu"), ("lfu-log-factor", 0), ("lfu-decay-time", 0)):
            self.configure(name, value)
        for create, (command, key, database) in itertools.product(
                (f"SET {A} 1", f"HSETEX {A} EX 1000 FIELDS 1 f v", f"RPUSH {A} 1"),
                ((f"RENAME {A} {NEAR_A}", NEAR_A, 0), (f"RENAME {A} {B}", B, 0), (f"RENAMENX {A} {B}", B, 0),
                 (f"MOVE {A} 1", A, 1), ("SWAPDB 0 1", A, 1), (f"SUNIONSTORE {A} {NEAR_A}", A, 0),
                 (f"SUNIONSTORE {A} {C}", A, 0))):
            with self.subTest(create=create, command=command):
                pipeline(self.client, "SELECT 0", "FLUSHALL", create, f"SADD {NEAR_A} m", f"SADD {C} m",
                         *[f"TOUCH {A}"] * 30)
                pipeline(self.client, command, f"SELECT {database}")
                self.assertGreaterEqual(self.client.call("OBJECT", "FREQ", key), 35)

    def test_a_watched_key_that_expires_fails_the_transaction(self) -> None:
        pipeline(self.client, f"SET {A} 1 PX 100000", f"WATCH {A} {B}")
        self.second.call("PEXPIRE", A, 1)
        self.eventually(lambda: self.second.call("EXISTS", A), 0)
        self.assertIsNone(transaction(self.client, f"INCR {C}"))

    def test_readers_never_see_part_of_a_transfer(self) -> None:
        accounts = (A, B, C, D)
        self.client.call("MSET", *(word for key in accounts for word in (key, 100)))

        def run(number: int) -> None:
            with resp.Connection(self.cluster.ports[number % 3], timeout=WAIT_SECONDS) as client:
                for source, target in list(itertools.permutations(accounts, 2))[number % 2::2] * 4:
                    if number < 2:
                        client.call("EVAL", TRANSFER, 2, source, target, 7)
                    elif number < 4:
                        transaction(client, f"DECRBY {source} 3", f"INCRBY {target} 3")
                    else:
                        client.call("WATCH", source, target)
                        one, other = map(int, client.call("MGET", source, target))
                        transaction(client, f"SET {source} {one - 1}", f"SET {target} {other + 1}")
                    self.assertEqual(sum(map(int, client.call("MGET", *accounts))), 400)
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(run, range(6)))

    def test_a_script_that_finds_undeclared_keys_takes_effect_once(self) -> None:
        subscriber = self.connect(self.cluster.servers[0])
        subscriber.call("SUBSCRIBE", "news", "end")
        subscriber.read()
        pointer = f"{{{A}}}"
        for client, target in itertools.product(self.clients, (NEAR_A, B)):
            client.call("SET", pointer, target)
            client.call("EVAL", FOLLOW, 1, pointer, A)
        self.assertEqual(self.client.call("MGET", f"{pointer}:runs", NEAR_A, B), [b"6", b"3", b"3"])
        self.assertEqual(self.client.call("LLEN", A), 6)
        self.assertEqual([subscriber.read()[1] for _ in range(6)], [b"news"] * 6)
        self.client.call("PUBLISH", "end", "")
        self.assertEqual(subscriber.read()[1], b"end")

    def test_a_script_that_starts_again_does_not_trigger_its_own_watch(self) -> None:
        script = f"EVAL \"redis.call('incr', KEYS[1]) return redis.call('incr', '{B}')\" 1 {A}"
        for count, client in enumerate(self.clients, start=1):
            client.call("WATCH", A)
            self.assertEqual(transaction(client, f"INCR {NEAR_A}", script), [count, count])
        self.assertEqual(self.client.call("GET", A), b"3")

    def test_a_script_that_starts_again_restores_a_large_value(self) -> None:
        self.client.call("RPUSH", A, *range(20_000))
        script = f"return redis.call('rpush', '{B}', redis.call('lpop', KEYS[1]))"
        self.assertEqual([client.call("EVAL", script, 1, A) for client in self.clients], [1, 2, 3])
        self.assertEqual(text(pipeline(self.client, f"LRANGE {B} 0 -1", f"LLEN {A}")), [["0", "1", "2"], 19_997])

    def test_a_script_follows_a_chain_of_keys_and_sees_whole_databases(self) -> None:
        pipeline(self.client, *(f"SET link{number} link{number + 1}" for number in range(40)))
        chain = "local key = 'link0' while true do local to = redis.call('getdel', key)" \
                " if not to then return key end redis.call('set', 'seen:' .. key, 1) key = to end"
        self.assertEqual(self.second.call("EVAL", chain, 0), b"link40")
        sweep = "return {redis.call('dbsize'), redis.call('del', unpack(redis.call('keys', 'seen:link1*')))}"
        self.assertEqual(self.third.call("EVAL", sweep, 0), [40, 11])
        self.assertEqual(self.client.call("DBSIZE"), 29)

    def test_functions_and_loaded_scripts_work_through_every_node(self) -> None:
        self.client.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=bank\nredis.register_function('transfer',"
                                                        f" function(KEYS, ARGV) {TRANSFER} end)")
        digest = self.client.call("SCRIPT", "LOAD", TRANSFER)
        for client in self.clients:
            client.call("FCALL", "transfer", 2, A, B, 1)
            client.call("EVALSHA", digest, 2, B, C, 1)
        self.assertEqual(self.client.call("MGET", A, B, C), [b"-3", b"0", b"3"])
        self.refused("Write commands are not allowed", self.client, "EVALSHA_RO", digest, 2, A, B, 1)

    def test_a_pipeline_keeps_its_order(self) -> None:
        append = f"EVAL \"return redis.call('append', '{C}', redis.call('get', KEYS[1]))\" 1 {B}"
        for client in self.clients:
            commands = [f"SET {C} ''"]
            replies: list[object] = ["OK"]
            for n in range(10):
                commands += [f"SET {A} {n}", f"RENAME {A} {B}", append, f"STRLEN {C}", f"MSET {A} a {B} b",
                             f"MSET {B} {n} {D} d", f"GET {B}", f"MGET {A} {B}", "MULTI", f"DEL {A}", f"INCR {B}",
                             "EXEC", "DBSIZE", f"RPUSH {A} x", f"BLPOP {NEAR_A}x {A} 0", f"EXISTS {A}"]
                replies += ["OK", "OK", n + 1, n + 1, "OK", "OK", str(n), ["a", str(n)], "OK", "QUEUED", "QUEUED",
                            [1, n + 1], 3, 1, [A, "x"], 0]
            self.assertEqual(text(pipeline(client, *commands, f"GET {C}")), [*replies, "0123456789"])

    def test_blocked_clients_are_served_in_the_order_of_their_arrival(self) -> None:
        keys = [(A, B), (B,), (C, B, D), (B, A), (B,), (D, B)]
        waiting = [self.block(node, "BLPOP", *its, 0) for node, its in zip(self.cluster.servers * 2, keys)]
        self.client.call("RPUSH", B, 0)
        self.assertEqual(text(waiting[0].read()), [B, "0"])
        self.client.call("RPUSH", B, 1, 2, 3, 4, 5, 6)
        self.assertEqual([text(each.read()) for each in waiting[1:]], [[B, str(n)] for n in range(1, 6)])
        self.assertEqual(self.client.call("LRANGE", B, 0, -1), [b"6"])

    def test_a_later_client_does_not_take_an_element_that_an_earlier_one_is_owed(self) -> None:
        near, nearer = NEAR_A, forwarding.key_in(1, "other")
        cases: list[tuple[list[list[str]], list[str]]] = [
            ([[A, B], [A, near]], [A, near]),
            ([[A, B], [near, A], [near, nearer]], [A, near, nearer]),
            ([[A, B], [A, near], [near, nearer]], [A, near, nearer]),
            ([[B, A], [A], [A, near]], [B, A, near])]
        cases += 8 * [([[A, B], [A, near, B]], [A, near])]  # Two coordinators would race.
        for waits, served in cases:
            with self.subTest(waits=waits):
                waiting = [self.block(node, "BLPOP", *keys, 0) for node, keys in zip(self.cluster.servers, waits)]
                pushes = [f"RPUSH {key} x" for key in (A, B, near, nearer) if key in served]
                pipeline(self.client, "MULTI", *pushes, "EXEC")
                self.assertEqual([text(each.read())[0] for each in waiting], served)

    def test_pops_of_two_types_do_not_hold_each_other(self) -> None:
        pops = [["BLPOP", A, B], ["BLPOP", NEAR_A, A], ["BZPOPMIN", A, NEAR_A], ["BLPOP", A], ["BZPOPMIN", NEAR_A]]
        waiting = [self.block(self.cluster.servers[at % 3], *pop, 0) for at, pop in enumerate(pops)]
        pipeline(self.client, "MULTI", f"RPUSH {A} 1 2 3", f"ZADD {NEAR_A} 1 m 2 n", "EXEC")
        self.assertEqual([text(waiting[at].read())[:2] for at in (0, 3, 4)], [[A, "1"], [A, "2"], [NEAR_A, "m"]])
        for each in waiting[1:3]:
            self.assertRegex(str(each.read_or_error()), "^WRONGTYPE")

    def test_an_expired_key_holds_no_pop(self) -> None:
        for node in self.cluster.servers:
            node.call("DEBUG", "SET-ACTIVE-EXPIRE", 0)
            self.addCleanup(node.call, "DEBUG", "SET-ACTIVE-EXPIRE", 1)
        pops = [["BLPOP", A, B], ["BLPOP", A, B], ["BZPOPMIN", A, NEAR_A], ["BLPOP", NEAR_A, A], ["BZPOPMIN", NEAR_A]]
        waiting = [self.block(self.cluster.servers[0], *pop, 0) for pop in pops]
        pipeline(self.client, "MULTI", f"RPUSH {A} 1 2 3 4", f"PEXPIRE {A} 1", f"ZADD {NEAR_A} 1 m 2 n", "EXEC")
        self.assertEqual(text(waiting[-1].read())[0], NEAR_A)

    def test_a_blocked_client_gets_wrongtype_once_a_later_key_has_data(self) -> None:
        waiting = self.block(self.cluster.servers[0], "BLPOP", A, B, 0)
        self.client.call("SET", A, 1)
        self.client.call("RPUSH", B, 1)
        self.assertRegex(str(waiting.read_or_error()), "^WRONGTYPE")
        self.assertEqual(self.client.call("LLEN", B), 1)

    def test_a_blocked_client_times_out_or_is_unblocked(self) -> None:
        self.assertEqual(pipeline(self.client, f"BLPOP {A} {B} 0.05", f"XREAD BLOCK 50 STREAMS {A} {B} $ $",
                                  f"BZPOPMIN {A} {B} 0.05", f"BLMOVE {A} {B} LEFT LEFT 0.05"), [None] * 4)
        number = self.client.call("CLIENT", "ID")
        self.client.send("BLPOP", A, B, 0)
        self.wait_blocked(1)
        self.assertEqual(self.cluster.servers[0].call("CLIENT", "UNBLOCK", number, "ERROR"), 1)
        self.assertRegex(str(self.client.read_or_error()), "^UNBLOCKED")
        self.wait_blocked(0)

    def test_a_blocked_client_that_leaves_takes_no_element(self) -> None:
        for node in self.cluster.servers:
            leaving = self.block(node, "BLPOP", A, B, 0)
            staying = self.block(node, "BLMOVE", B, C, "LEFT", "LEFT", 0)
            leaving.close()
            self.wait_blocked(1)
            self.client.call("RPUSH", B, "x", "y")
            self.assertEqual(staying.read(), b"x")
            self.assertEqual(self.client.call("LPOP", B), b"y")

    def test_competing_workers_get_each_element_once(self) -> None:
        def work(number: int) -> list[bytes]:
            with resp.Connection(self.cluster.ports[number % 3], timeout=WAIT_SECONDS) as client:
                return list(iter(lambda: client.call("BLPOP", A, B, C, 0)[1], b"stop"))
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            taken = pool.map(work, range(6))
            for number in range(100):
                self.client.call("RPUSH", (A, B)[number % 2], number)
            self.client.call("RPUSH", C, *["stop"] * 6)
            self.assertEqual(sorted(map(int, itertools.chain(*taken))), list(range(100)))

    def test_stream_readers_wait_for_several_partitions(self) -> None:
        pipeline(self.client, f"XADD {B} 1 old v", f"XGROUP CREATE {A} g $ MKSTREAM", f"XGROUP CREATE {B} g $")
        readers = [self.block(node, "XREAD", "BLOCK", 0, "STREAMS", A, B, "$", "$") for node in self.cluster.servers]
        first, second = (self.block(node, "XREADGROUP", "GROUP", "g", "c", "BLOCK", 0, "STREAMS", A, B, ">", ">")
                         for node in self.cluster.servers[:2])
        self.client.call("XADD", B, 2, "new", "v")
        for reader in (*readers, first):
            self.assertEqual(text(reader.read()), [[B, [["2-0", ["new", "v"]]]]])
        self.wait_blocked(1)
        self.client.call("XGROUP", "DESTROY", A, "g")
        self.assertRegex(str(second.read_or_error()), "^NOGROUP")

    def test_one_entry_reaches_the_readers_of_all_groups(self) -> None:
        groups = [f"g{number}" for number in range(6)]
        pipeline(self.client, *(f"XGROUP CREATE {key} {group} $ MKSTREAM" for key in (A, B) for group in groups))
        readers = [self.block(node, "XREADGROUP", "GROUP", group, "c", "BLOCK", 0, "STREAMS", A, B, ">", ">")
                   for node, group in zip(itertools.cycle(self.cluster.servers), groups)]
        self.client.call("XADD", A, 1, "new", "v")
        for reader in readers:
            self.assertEqual(text(reader.read()), [[A, [["1-0", ["new", "v"]]]]])

    def test_a_killed_script_does_not_start_again(self) -> None:
        self.configure("busy-reply-threshold", 700)  # Longer than the lease of its locks.
        other = self.connect(self.cluster.servers[0])
        self.client.send("EVAL", "while true do end", 2, A, B)
        self.eventually(lambda: "slow script" in self.cluster.servers[0].tail(), True)
        self.assertEqual(other.call("SCRIPT", "KILL"), "OK")
        self.assertRegex(str(self.client.read_or_error()), "^ERR Script killed by user")
        self.assertEqual(self.client.call("MSET", A, 1, B, 2), "OK")

    def test_swapdb_and_flushall_are_atomic(self) -> None:
        keys = [f"key{number}" for number in range(50)]
        cycle = ["MSET " + " ".join(f"{key} 1" for key in keys), "SWAPDB 0 1", "SWAPDB 0 1", "FLUSHALL"]
        seen = set()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            for _ in range(100):
                changes = pool.submit(pipeline, self.second, *cycle * 10)
                while not changes.done():
                    seen.add(self.client.call("EXISTS", *keys))
                self.assertEqual(changes.result(), ["OK"] * 40)
                if len(seen) > 1:  # The reads have overlapped the changes.
                    break
        self.assertEqual(seen, {0, 50})
        self.assertEqual(transaction(self.client, f"SET {A} 1", "SWAPDB 0 2", "DBSIZE", "SELECT 2", f"RENAME {A} {B}",
                                     "KEYS *", "FLUSHDB", f"SET {C} 1", "DBSIZE"),
                         ["OK", "OK", 0, "OK", "OK", [B.encode()], "OK", "OK", 1])

    def test_key_permissions_apply_to_every_key_of_a_script(self) -> None:
        self.client.call("ACL", "SETUSER", "teller", "on", ">secret", "+@all", f"~{A}", f"~{B}", f"%R~{C}")
        self.addCleanup(self.cluster.servers[0].call, "ACL", "DELUSER", "teller")
        self.client.call("SET", D, "hidden")
        for client in self.clients:
            self.eventually(lambda: b"teller" in client.call("ACL", "USERS"), True)
            client.call("AUTH", "teller", "secret")
            client.call("EVAL", TRANSFER, 2, A, B, 1)
            self.refused("^NOPERM", client, "EVAL", TRANSFER, 2, A, D, 1)
            self.refused("^NOPERM", client, "RENAME", A, C)
            self.assertIsNone(client.call("EVAL", f"return redis.call('get', '{C}')", 2, A, B))
            for declared, call in itertools.product(([A], [A, B]), (f"'get', '{D}'", f"'set', '{C}', 1")):
                self.refused("ACL failure", client, "EVAL", f"return redis.call({call})", len(declared), *declared)
        self.assertEqual(self.client.call("MGET", A, B, C), [b"-3", b"3", None])

    def test_maxmemory_refuses_growth_in_all_partitions_or_in_none(self) -> None:
        pipeline(self.client, f"SADD {A} x", f"SADD {B} y", f"SET {NEAR_A} {'x' * 20_000}")
        full = self.cluster.leader_of(A)
        everywhere = [word for partition in range(forwarding.PARTITIONS) for word in (forwarding.key_in(partition), 1)]
        self.addCleanup(self.eventually, lambda: refusal(full, "MSET", *everywhere), "OK")
        self.addCleanup(full.call, "CONFIG", "SETLOCAL", "maxmemory", 0)
        full.call("CONFIG", "SETLOCAL", "maxmemory-policy", "noeviction", "maxmemory", 1)
        self.eventually(lambda: str(refusal(full, "SADD", A, "x"))[:3], "OOM")
        for client in self.clients:
            self.refused("^OOM", client, "MSET", C, 1, D, 1, NEAR_A, 1)
            self.refused("^OOM", client, "SUNIONSTORE", A, A, B)
            self.refused("^OOM", client, "EVAL", TRANSFER, 2, C, NEAR_A, 1)
            self.assertEqual(client.call("EVAL", "return redis.call('sunion', KEYS[1], KEYS[2])[2] and 2", 2, A, B), 2)
        self.assertEqual(self.client.call("DEL", A, B, C, D), 2)
        # The other leaders learn of the limit later. They must not begin to apply it in the next test.
        for key in everywhere[::2]:
            self.eventually(lambda: str(refusal(full, "SET", key, 1))[:3], "OOM")

    def test_a_key_does_not_expire_in_the_middle_of_a_script(self) -> None:
        slow = (f"{NOW} local before, began = redis.call('incr', KEYS[1]), now() while now() < began + 150 do end"
                " redis.call('incr', KEYS[2]) return {before, redis.call('incr', KEYS[1])}")
        for client in self.clients:
            client.call("SET", A, 10, "PX", 100)
            before, after = client.call("EVAL", slow, 2, A, B)
            self.assertEqual(after, before + 1)
            self.assertEqual(client.call("GET", A), None if before == 11 else b"2")
        self.assertEqual(self.client.call("GET", B), b"3")

    def test_a_transaction_never_revives_an_expiring_key(self) -> None:
        for lifetime_ms in list(range(1, 11)) * 3:
            self.client.call("SET", B, 10, "PX", lifetime_ms)
            _, value, deadline, again = transaction(self.second, f"INCR {A}", f"INCR {B}", f"PEXPIRETIME {B}",
                                                    f"INCR {B}")
            self.assertIn((value, deadline > 0, again), ((11, True, 12), (1, False, 2)))
            self.eventually(lambda: self.third.call("GET", B), None if value == 11 else b"2")

    def test_a_subscriber_gets_the_notifications_of_all_partitions(self) -> None:
        self.configure("notify-keyspace-events", "Kg")
        self.client.call("MSET", A, 1, C, 1)
        subscribers = [self.connect(node) for node in self.cluster.servers]
        for subscriber in subscribers:
            subscriber.call("PSUBSCRIBE", "__keyspace@0__:*")
        transaction(self.client, f"RENAME {A} {B}", f"DEL {C}")
        for subscriber in subscribers:
            heard = {(channel.split(":")[1], event) for *_, channel, event in (text(subscriber.read()) for _ in "123")}
            self.assertEqual(heard, {(A, "rename_from"), (B, "rename_to"), (C, "del")})

    def test_a_notification_reaches_each_forwarding_node_once_without_sharing(self) -> None:
        self.configure("notify-keyspace-events", "Kg")
        self.configure("cluster-share-notifications", "no")
        self.client.call("SET", A, 1)
        leader = self.cluster.leader_of(A)
        subscribers = {node: self.connect(node) for node in self.cluster.servers}
        for subscriber in subscribers.values():
            subscriber.call("SUBSCRIBE", f"__keyspace@0__:{A}")
        leader.call("DEL", A)
        self.assertEqual([subscriber.read()[2] for subscriber in subscribers.values()], [b"del"] * 3)
        leader.call("PUBLISH", f"__keyspace@0__:{A}", "end")
        self.assertEqual([subscriber.read()[2] for subscriber in subscribers.values()], [b"end"] * 3)

    def test_a_message_never_overtakes_the_write_before_it(self) -> None:
        victim = self.cluster.leader_of(A)
        node = next(each for each in self.cluster.servers if each is not victim)
        client, subscriber = self.connect(node), self.connect(node)
        subscriber.call("SUBSCRIBE", "news")
        victim.signal(signal.SIGSTOP)
        try:
            client.socket.sendall(f"PUBLISH news first\r\nSET {A} 1\r\nPUBLISH news last\r\n".encode())
            self.assertEqual(client.read(), 1)
            node.call("PUBLISH", "news", "between")
        finally:
            victim.signal(signal.SIGCONT)
        self.assertEqual([subscriber.read()[2] for _ in range(3)], [b"first", b"between", b"last"])

    def test_sharded_channels_of_any_slots_combine(self) -> None:
        self.client.call("SSUBSCRIBE", A, B)
        self.client.read()
        self.second.call("SPUBLISH", B, "x")
        self.assertEqual(text(self.client.read()), ["smessage", B, "x"])

    def test_wait_covers_every_partition_of_a_transaction(self) -> None:
        self.assertEqual(pipeline(self.client, f"MSET {A} 1 {B} 1", f"RENAME {A} {C}", "WAIT 2 0"), ["OK", "OK", 2])

    def test_a_node_that_does_not_forward_redirects_and_refuses(self) -> None:
        self.configure("cluster-view", "redis-cluster")
        leader = self.cluster.leader_of(A)
        for node, client in zip(self.cluster.servers, self.clients):
            for command in (f"MSET {A} 1 {B} 1", f"RENAME {A} {NEAR_A}", f"BLPOP {A} {B} 0", f"EVAL x 2 {A} {B}"):
                self.refused("^CROSSSLOT", client, *command.split())
            if node is leader:
                self.refused("non local key", client, "EVAL", f"return redis.call('get', '{B}')", 1, A)
                with self.assertRaisesRegex(resp.ReplyError, "^CROSSSLOT"):
                    transaction(client, f"GET {A}", f"GET {NEAR_A}")
            else:
                self.refused(f"^MOVED .*:{leader.port}", client, "GET", A)

    def test_info_and_metrics_count_the_transactions_that_a_node_coordinates(self) -> None:
        def counts() -> list[int]:
            return [int(resp.info(port)["transactions_committed"]) for port in self.cluster.ports]
        before = counts()
        self.second.call("MSET", A, 1, B, 1)
        self.second.call("RENAME", A, C)
        transaction(self.second, f"INCR {A}", f"INCR {NEAR_A}")
        self.second.call("EVAL", TRANSFER, 2, A, NEAR_A, 1)
        self.assertEqual([now - then for now, then in zip(counts(), before)], [0, 2] + [0] * (len(before) - 2))
        for node, count in zip(self.cluster.servers, counts()):
            self.assertIn(f"\nloomcache_transactions_committed_total {count}\n", node.page("/metrics"))
        self.assertEqual(self.cluster.total("transactions_enabled"), len(before))
        self.assertEqual(self.cluster.total("transactions_uncertain"), 0)


class KilledLeader(Spanning):
    arguments = ELECTING

    def test_transactions_take_effect_once_and_blocked_clients_wait_on(self) -> None:
        victim = self.cluster.leader_of(A)
        node = next(each for each in self.cluster.servers if each is not victim)
        queue = f"{{{A}}}:queue"
        waiting = [self.block(node, "BLPOP", queue, 0), self.block(node, "BLPOP", C, queue, 0)]
        client = self.connect(node)
        victim.signal(signal.SIGSTOP)
        command: Any
        for command in (["MULTI"], ["INCR", A], ["EXEC"], ["EVAL", TRANSFER, 2, NEAR_A, A, 1], ["MSET", A, 1, B, 1]):
            client.send(*command)
        self.assertEqual([client.read(), client.read()], ["OK", "QUEUED"])
        victim.kill()
        self.assertEqual([client.read() for _ in range(3)], [[1], 2, "OK"])
        client.call("RPUSH", queue, "x", "y")
        self.assertCountEqual([each.read()[1] for each in waiting], [b"x", b"y"])
        victim.start().wait_ready()


def refusal(node: server.Server, *command: object) -> Any:
    with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
        client.send(*command)
        return client.read_or_error()


if __name__ == "__main__":
    main()
