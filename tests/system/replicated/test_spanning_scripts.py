"""Scripts and commands across partitions, on large values and on many keys."""

import concurrent.futures
import hashlib
import itertools
from typing import Any

from fixture import pipeline
from loomtools import resp
from loomtools.case import main
from spanning import A, B, C, NEAR_A, Spanning


class Scripts(Spanning):
    runs_in_any_shape = True

    def test_a_script_that_rarely_leaves_its_partition_runs_to_its_end(self) -> None:
        self.client.call("RPUSH", A, *["x" * 100] * 200)
        script = "redis.call('rpush', KEYS[1], 'x') return ARGV[1] and redis.call('incr', ARGV[1]) or 0"
        for count, client in enumerate(self.clients, start=1):
            self.assertEqual([client.call("EVAL", script, 1, A) for _ in range(20)], [0] * 20)
            self.assertEqual(client.call("EVAL", script, 1, A, B), count)
        self.assertEqual(self.client.call("LLEN", A), 263)

    def test_a_script_that_meets_a_lock_runs_to_its_end(self) -> None:
        self.client.call("RPUSH", A, *["x" * 100] * 200)
        script = "redis.call('rpush', KEYS[1], 'x') return redis.call('incr', ARGV[1])"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            locking = pool.submit(lambda: [self.second.call("COPY", NEAR_A, B, "REPLACE") for _ in range(100)])
            counts = [self.client.call("EVAL", script, 1, A, NEAR_A) for _ in range(100)]
            locking.result()
        self.assertEqual(counts, list(range(1, 101)))
        self.assertEqual(self.client.call("LLEN", A), 300)

    def test_workers_take_each_job_of_a_long_queue_once(self) -> None:
        self.client.call("LPUSH", A, *range(5000))
        self.client.call("RPUSH", B, *range(-5000, 0))
        take = "local id = redis.call('rpoplpush', KEYS[1], KEYS[2]) redis.call('incr', 'job:' .. id) return id"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            taken = pool.map(lambda client: [int(client.call("EVAL", take, 2, A, B)) for _ in range(30)], self.clients)
            self.assertCountEqual(itertools.chain(*taken), range(90))
        self.assertEqual(pipeline(self.client, f"LLEN {A}", f"LLEN {B}", "DBSIZE"), [4910, 5090, 92])
        self.assertEqual(self.client.call("MGET", *(f"job:{number}" for number in range(90))), [b"1"] * 90)

    def test_a_script_deletes_all_members_of_a_large_set(self) -> None:
        keys = [f"query:{number}" for number in range(20_000)]
        self.client.call("SADD", A, *keys)
        self.client.call("MSET", keys[0], 1, keys[-1], 1)
        script = ("local keys, n = redis.call('smembers', KEYS[1]), redis.call('unlink', KEYS[1])"
                  " for _, key in ipairs(keys) do n = n + redis.call('del', key) end return n")
        self.assertEqual(self.client.call("EVAL", script, 1, A), 3)
        self.assertEqual(self.client.call("DBSIZE"), 0)

    def test_a_script_pages_through_a_large_set(self) -> None:
        keys = [f"query:{number}" for number in range(5000)]
        self.client.call("SADD", A, *keys)
        self.client.call("MSET", keys[0], 1, keys[-1], 1)
        script = ("local cursor, n = '0', 0 repeat local page = redis.call('sscan', KEYS[1], cursor, 'count', 100)"
                  " for _, key in ipairs(page[2]) do n = n + redis.call('del', key) end"
                  " cursor = page[1] until cursor == '0' return n")
        self.assertEqual(self.client.call("EVAL", script, 1, A), 2)

    def test_scripts_and_plain_scans_continue_each_other(self) -> None:
        keys = [f"user:{number}".encode() for number in range(3000)]
        self.client.call("MSET", *(word for key in keys for word in (key, 1)))
        script = ("local page = redis.call('scan', ARGV[1], 'count', 50) for _, key in ipairs(page[2]) do"
                  " local _ = 1 + redis.call('memory', 'usage', key) end return page")
        cursor, seen = b"0", list[bytes]()
        for number in range(200):
            client = self.clients[number % 3]
            cursor, page = (client.call("SCAN", cursor, "COUNT", 50) if number % 2 else
                            client.call("EVAL", script, 0, cursor))
            seen += page
            if cursor == b"0":
                break
        self.assertEqual((cursor, set(seen)), (b"0", set(keys)))

    def test_a_script_scans_its_own_writes_and_deletes_what_it_finds(self) -> None:
        self.client.call("MSET", *(word for number in range(3000) for word in (f"user:{number}", 1)), "other", 1)
        script = ("redis.call('del', 'user:7') for i = 1, 20 do redis.call('set', 'user:new' .. i, 1) end"
                  " local cursor, n = '0', 0 repeat local page = redis.call('scan', cursor, 'match', 'user:*',"
                  " 'count', 500) for _, key in ipairs(page[2]) do n = n + 1 assert(redis.call('del', key) == 1) end"
                  " cursor = page[1] until cursor == '0' return n")
        self.assertEqual(self.client.call("EVAL", script, 0), 3019)
        self.assertEqual(self.client.call("KEYS", "*"), [b"other"])

    def spanning(self, client: resp.Connection, rows: str, name: str) -> dict[bytes, dict[str, Any]]:
        report = resp.fields(client.call("CACHE.REPORT", "SPANNING", "COUNT", 64))
        return {row[name]: row for row in map(resp.fields, report[rows])}

    def test_the_report_names_what_spans_partitions(self) -> None:
        for node in self.cluster.servers:
            node.call("CONFIG", "RESETSTAT")
        users, teams = ([f"{prefix}{number}" for number in range(10)] for prefix in ("user:", "team:"))
        script = "for _, key in ipairs(KEYS) do redis.call('incr', key) end"
        digest = hashlib.sha1(script.encode()).hexdigest()
        self.client.call("FUNCTION", "LOAD", "#!lua name=wide\nredis.register_function('wide', function(_, args)"
                         " return redis.call('mget', unpack(args)) end)")
        with concurrent.futures.ThreadPoolExecutor() as pool:  # Some of these run in groups.
            callers = [self.connect(node) for node in self.cluster.servers[:3] * 3]
            list(pool.map(lambda client: [client.call("EVAL", script, 10, *users) for _ in range(4)], callers))
        self.client.call("EVALSHA", digest.upper(), 10, *users)
        self.second.call("FCALL", "wide", 0, *teams)
        self.second.call("MSET", *(word for number in range(10) for word in (f"page:{number}", 1)))
        self.client.call("EVAL", script + " return 1", 2, "near:{a}1", "near:{a}2")
        for client in self.clients:
            self.eventually(lambda: list(self.spanning(client, "scripts", "script")), [digest.encode(), b"wide"])
            self.eventually(lambda: set(self.spanning(client, "prefixes", "prefix")), {b"user:", b"team:", b"page:"})
        row = self.spanning(self.third, "scripts", "script")[digest.encode()]
        self.assertIn(row["calls"], range(1, 38))  # The counts fade.
        self.assertGreater(float(row["mean-steps"]), 1)

        self.client.call("ACL", "SETUSER", "teams", "on", "nopass", "+@all", "~team:*")
        self.addCleanup(self.client.call, "ACL", "DELUSER", "teams")
        limited = self.connect(self.cluster.servers[0])
        limited.call("AUTH", "teams", "any")
        self.assertEqual(list(self.spanning(limited, "prefixes", "prefix")), [b"team:"])
        self.refused("between 1 and 64", self.client, "CACHE.REPORT", "SPANNING", "COUNT", 65)

    def test_a_cursor_holds_for_the_copy_of_a_value(self) -> None:
        self.client.call("SADD", A, *(f"member:{number}" for number in range(1000)))
        script = ("if ARGV[2] then redis.call('sintercard', 2, unpack(KEYS)) end"
                  " return redis.call('sscan', KEYS[1], ARGV[1])")
        cursor, seen = b"0", set()
        for copies in itertools.cycle([list[int](), [1]]):
            cursor, page = self.client.call("EVAL", script, 2, A, B, cursor, *copies)
            seen.update(page)
            if cursor == b"0":
                break
        self.assertEqual(len(seen), 1000)

    def test_a_function_follows_a_long_chain_of_keys(self) -> None:
        self.client.call("MSET", *(word for n in range(600) for word in (f"link{n}", f"link{n + 1}")))
        self.client.call("FUNCTION", "LOAD", "#!lua name=chain\nredis.register_function('follow', function()"
                         " local key, last = 'link0' while key do key, last = redis.call('getdel', key), key end"
                         " return last end)")
        self.assertEqual(self.client.call("FCALL", "follow", 0), b"link600")
        self.assertEqual(self.client.call("DBSIZE"), 0)

    def test_a_function_that_needs_another_partition_counts_once(self) -> None:
        self.client.call("FUNCTION", "LOAD", "#!lua name=once\nlocal n = 0 redis.register_function('count',"
                         " function(keys, args) n = n + 1 redis.call('incr', keys[1]) redis.call('incr', args[1])"
                         " return n end)")
        for client in self.clients:
            self.assertEqual([client.call("FCALL", "count", 1, A, B) for _ in range(3)], [1, 2, 3])

    def test_a_function_that_differs_in_each_run_ends(self) -> None:
        self.client.call("RPUSH", A, *range(5000))
        library = ("#!lua name=counting\nlocal function fresh() return os.clock() end"
                   " redis.register_function('push', function(keys) return redis.call('rpush', keys[1], fresh()) end)"
                   " redis.register_function('name', function() return redis.call('incr', 'key' .. fresh()) end)")
        self.client.call("FUNCTION", "LOAD", library)
        self.assertEqual(self.client.call("FCALL", "push", 2, A, B), 5001)
        self.refused("^ERR .* undeclared keys .* declare them", self.client, "FCALL", "name", 2, A, B)
        self.assertEqual(self.client.call("DBSIZE"), 1)

    def test_a_large_value_moves_between_swapped_databases(self) -> None:
        self.client.call("SET", A, "x" * 3000)
        script = "redis.call('swapdb', 0, 1) redis.call('select', 1) return redis.call('move', KEYS[1], 0)"
        self.assertEqual(self.client.call("EVAL", script, 1, A), 1)
        self.assertEqual(self.client.call("STRLEN", A), 3000)

    def test_a_very_large_value_is_used_and_moved(self) -> None:
        size = self.client.call("SETRANGE", A, 61 << 20, "x")
        self.assertEqual(self.client.call("EVAL", "return redis.call('append', KEYS[1], 'y')", 2, A, B), size + 1)
        self.assertEqual(self.client.call("RENAME", A, C), "OK")
        self.assertEqual(pipeline(self.client, f"GETRANGE {C} -3 -1", f"STRLEN {C}", "DBSIZE"), [b"\0xy", size + 1, 1])


if __name__ == "__main__":
    main()
