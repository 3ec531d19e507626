"""The helpers for Python, Django and Node against a server and a cluster."""

import asyncio
import contextlib
import logging
import pathlib
import pickle
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import uuid
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any
from unittest import mock

import fleets
import redis
from django.conf import settings
from fleets import ROOT, WAIT_S, eventually
from loomtools import case
from loomtools.deployment import STEADY

sys.path.append(str(ROOT / "tools" / "helpers"))
from loomcache import Cache, DjangoCache, WaitTimeout  # noqa: E402

NODE_FOLDER = ROOT / "tests/system/integration" / "client_node"
LIBRARIES = ("redis", "ioredis")


def unexpected(*_: object) -> None:
    raise AssertionError("the value was computed again")


def upper(keys: list[str]) -> dict[str, str]:
    return {key: key.upper() for key in keys}


class Query:
    """A computation that ends when the test says so."""

    def __init__(self, result: object) -> None:
        self.result = result
        self.started = threading.Event()
        self.may_end = threading.Event()

    def __call__(self) -> object:
        self.started.set()
        assert self.may_end.wait(WAIT_S)
        if isinstance(self.result, Exception):
            raise self.result
        return self.result


class Servers(unittest.TestCase):
    mode = "standalone"
    fleet: Any

    def setUp(self) -> None:
        self.key, self.tag = f"key-{uuid.uuid4()}", f"tag-{uuid.uuid4()}"
        self.keys = [f"{self.key}:{number}" for number in range(20)]
        self.pool = self.enterContext(ThreadPoolExecutor(16))
        self.port = self.fleet.servers[0].port
        self.client = self.connect()
        self.cache = self.new_cache()

    def connect(self, **options: Any) -> Any:
        kind: Any = redis.RedisCluster if self.mode == "cluster" else redis.Redis
        client = kind(host="127.0.0.1", port=self.port, **options)
        self.addCleanup(client.close)
        return client

    def new_cache(self, **options: Any) -> Any:
        return Cache(self.connect(**options), lease=60, timeout=WAIT_S)

    def hold(self, result: object) -> tuple[Query, Future]:
        query = Query(result)
        holder = self.pool.submit(self.cache.get_or_compute, self.key, 600, [self.tag], query)
        self.addCleanup(holder.exception, WAIT_S)  # It must end before its client is closed.
        self.addCleanup(query.may_end.set)
        self.assertTrue(query.started.wait(WAIT_S))
        return query, holder

    def wait(self, cache: Any, function: Any = unexpected, count: int = 1) -> list[Future]:
        waiters = [self.pool.submit(cache.get_or_compute, self.key, 600, [], function) for _ in range(count)]
        eventually(lambda: fleets.blocked(self.fleet), "a caller waits on the server")
        return waiters

    @contextlib.contextmanager
    def node(self, library: str, *arguments: str) -> Iterator[subprocess.Popen]:
        """Runs the checks beside a copy of the helper, as an application would."""
        with tempfile.TemporaryDirectory() as folder:
            for file in (ROOT / "tools" / "helpers" / "loomcache.mjs", ROOT / "tests/system/helpers" / "checks.mjs"):
                shutil.copy(file, folder)
            pathlib.Path(folder, "node_modules").symlink_to(NODE_FOLDER / "node_modules")
            with subprocess.Popen(["node", "checks.mjs", library, self.mode, str(self.port), *arguments], cwd=folder,
                                  stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:
                try:
                    yield process
                    self.assertEqual(process.wait(2 * WAIT_S), 0, library)
                finally:
                    process.kill()


class Single(Servers):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(fleets.cluster(STEADY) if cls.mode == "cluster" else fleets.single())

    def test_one_caller_computes_and_the_others_wait_on_one_connection(self) -> None:
        query, holder = self.hold({"a": [1, None]})
        waiters = self.wait(self.new_cache(decode_responses=True), count=8)
        self.assertLessEqual(fleets.blocked(self.fleet), 1)
        query.may_end.set()
        self.assertEqual([each.result() for each in (holder, *waiters)], [{"a": [1, None]}] * 9)
        self.assertEqual(self.client.get(self.key), b'{"a": [1, null]}')
        self.assertIn(self.client.ttl(self.key), range(1, 601))

    def test_an_exception_passes_the_lease_on(self) -> None:
        self.cache = Cache(self.client, lease=3600, timeout=WAIT_S)
        query, holder = self.hold(KeyError("no such row"))
        waiter, = self.wait(self.new_cache(), lambda: "second")
        query.may_end.set()
        self.assertRaises(KeyError, holder.result)
        self.assertEqual(waiter.result(), "second")

    def test_an_overtaken_result_is_returned_but_not_stored(self) -> None:
        query, holder = self.hold("old")
        self.cache.invalidate(self.tag)
        query.may_end.set()
        self.assertEqual(holder.result(), "old")
        self.assertIsNone(self.client.get(self.key))

    def test_a_stale_value_is_served_while_one_caller_refreshes_it(self) -> None:
        self.assertEqual(self.cache.get_or_compute(self.key, None, [self.tag], lambda: "old"), "old")
        self.cache.invalidate(self.tag, stale=600)
        query, holder = self.hold("new")
        self.assertEqual(self.cache.get_or_compute(self.key, 600, [], unexpected), "old")
        strict = self.pool.submit(self.cache.get_or_compute, self.key, 600, [], unexpected, accept_stale=False)
        eventually(lambda: fleets.blocked(self.fleet), "the strict caller waits")
        query.may_end.set()
        self.assertEqual([holder.result(), strict.result()], ["new", "new"])

    def test_a_value_is_refreshed_early_and_offered_after_its_expiry(self) -> None:
        self.cache.get_or_compute(self.key, 600, [], lambda: 1)
        self.assertEqual(self.cache.get_or_compute(self.key, 0.001, [], lambda: 2, early=700, stale=600), 2)
        eventually(lambda: not self.client.exists(self.key), "the key expires")
        query, _ = self.hold(3)
        self.assertEqual(self.cache.get_or_compute(self.key, 600, [], unexpected), 2)
        query.may_end.set()

    def test_a_wait_times_out(self) -> None:
        self.hold("slow")
        with self.assertRaises(WaitTimeout):
            Cache(self.client, timeout=0.05).get_or_compute(self.key, 600, [], unexpected)

    def test_many_keys_compute_only_their_misses(self) -> None:
        function = mock.Mock(wraps=upper)
        self.cache.get_or_compute_many(self.keys[::2], 600, [self.tag], upper)
        values = self.cache.get_or_compute_many(iter(self.keys * 2), 600, lambda key: [key], function)
        self.assertEqual(list(values.items()), list(upper(self.keys).items()))
        function.assert_called_once_with(self.keys[1::2])
        self.assertIn(self.client.ttl(self.keys[1]), range(1, 601))
        self.assertEqual([self.cache.invalidate(self.tag), self.cache.invalidate(self.keys[1])], [10, 1])
        self.assertEqual(self.cache.get_or_compute_many([], 600, [], unexpected), {})

    def test_many_hits_take_one_write_to_each_node(self) -> None:
        self.cache.get_or_compute_many(self.keys, 600, [], upper)
        with mock.patch.object(redis.Connection, "send_packed_command", autospec=True,
                               side_effect=redis.Connection.send_packed_command) as send:
            self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, [], unexpected), upper(self.keys))
        self.assertIn(send.call_count, range(1, len(self.fleet.servers) + 1))

    def test_many_keys_are_stored_before_their_caller_waits_for_another(self) -> None:
        query, _ = self.hold("held")
        waiter = self.pool.submit(self.new_cache().get_or_compute_many, [self.key, *self.keys], 600, [], upper)
        eventually(lambda: fleets.blocked(self.fleet), "the caller waits")
        self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, [], unexpected), upper(self.keys))
        query.may_end.set()
        self.assertEqual(waiter.result(), {self.key: "held", **upper(self.keys)})

    def test_many_leases_pass_on_after_an_exception(self) -> None:
        query = Query(KeyError("no such rows"))
        self.addCleanup(query.may_end.set)
        holder = self.pool.submit(Cache(self.client, lease=3600).get_or_compute_many, self.keys, 600, [],
                                  lambda _: query())
        self.assertTrue(query.started.wait(WAIT_S))
        with self.assertRaises(WaitTimeout):
            Cache(self.client, timeout=0.05).get_or_compute_many(self.keys, 600, [], unexpected)
        waiter = self.pool.submit(self.new_cache().get_or_compute_many, self.keys, 600, [], upper)
        query.may_end.set()
        self.assertRaises(KeyError, holder.result)
        self.assertEqual(waiter.result(), upper(self.keys))

    def test_of_many_results_only_the_overtaken_one_is_not_stored(self) -> None:
        def overtaken(keys: list[str]) -> dict[str, str]:
            self.cache.invalidate(keys[0])
            return upper(keys)
        self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, lambda key: [key], overtaken), upper(self.keys))
        self.assertEqual([key for key in self.keys if not self.client.exists(key)], self.keys[:1])

    def test_a_failure_of_one_key_releases_the_leases_of_all(self) -> None:
        cache = Cache(self.client, lease=3600, timeout=WAIT_S)
        self.client.lpush(self.key, "x")
        with self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE"):
            cache.get_or_compute_many([self.key, *self.keys], 600, [], unexpected)
        self.assertRaises(KeyError, cache.get_or_compute_many, self.keys, 600, [], lambda keys: upper(keys[1:]))
        self.assertRaisesRegex(TypeError, "mapping", cache.get_or_compute_many, self.keys, 600, [], list)
        self.assertRaisesRegex(TypeError, "JSON", cache.get_or_compute_many, self.keys, 600, [],
                               lambda keys: {**upper(keys), keys[-1]: object()})
        self.assertRaises(TypeError, cache.get_or_compute_many, self.key, 600, [], unexpected)
        self.assertRaises(ValueError, cache.get_or_compute_many, self.keys, 600, lambda _: [""], unexpected)
        self.assertEqual(cache.get_or_compute_many(self.keys, 600, [], upper), upper(self.keys))

    def test_callers_with_overlapping_keys_compute_each_key_once(self) -> None:
        function = mock.Mock(wraps=upper)
        orders = [self.keys, self.keys[::-1], self.keys[5:], self.keys[10:] + self.keys[:10]] * 2
        callers = [self.pool.submit(self.cache.get_or_compute_many, keys, 600, [], function) for keys in orders]
        self.assertEqual([caller.result() for caller in callers], list(map(upper, orders)))
        self.assertCountEqual([key for call in function.call_args_list for key in call.args[0]], self.keys)

    def test_a_long_computation_renews_all_its_leases(self) -> None:
        def slow(keys: list[str]) -> dict[str, str]:
            eventually(lambda: renewed == set(keys), "each lease is renewed")
            return upper(keys)

        def with_long_leases(pipeline: Any, *command: Any) -> Any:
            if command[0] == "CACHE.RENEW":
                renewed.add(command[1])
            return queue(pipeline, *(600_000 if word == 40 else word for word in command))
        kind, renewed = type(self.client.pipeline()), set()
        queue = kind.execute_command
        with mock.patch.object(kind, "execute_command", with_long_leases):
            Cache(self.client, lease=0.04, timeout=WAIT_S).get_or_compute_many(self.keys, 600, [], slow)
        self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, [], unexpected), upper(self.keys))

    def test_a_long_computation_renews_its_lease(self) -> None:
        send, renewals = self.client.execute_command, []

        def with_long_leases(*command: Any, **options: Any) -> Any:
            """The helper renews often, but no stall of this machine can make the lease lapse."""
            reply = send(*(600_000 if word == 40 else word for word in command), **options)
            if command[0] == "CACHE.RENEW":
                renewals.append(reply)
            return reply
        self.client.execute_command = with_long_leases
        self.cache = Cache(self.client, lease=0.04, timeout=WAIT_S)
        query, holder = self.hold("slow")
        eventually(lambda: len(renewals) >= 3, "three renewals")
        self.assertEqual(renewals[:3], [1, 1, 1])
        query.may_end.set()
        holder.result()
        self.assertEqual(self.client.get(self.key), b'"slow"')

    def test_bad_arguments_cost_no_computation(self) -> None:
        for ttl, tags in ((0, []), (-1, []), (1, "tag"), (1, [""]), (1, [7]), (1, ["x" * 257]),
                          (1, map(str, range(65)))):
            with self.assertRaises((ValueError, TypeError)):
                self.cache.get_or_compute(self.key, ttl, tags, unexpected)
        self.assertRaises(ValueError, self.cache.get_or_compute, self.key, None, [], unexpected, stale=1)
        self.client.lpush(self.key, "x")
        with self.assertRaisesRegex(redis.ResponseError, "WRONGTYPE"):
            self.cache.get_or_compute(self.key, 1, [], unexpected)

    def django(self, **options: Any) -> Any:
        return DjangoCache(f"redis://127.0.0.1:{self.port}",
                           {"KEY_PREFIX": self.key, "OPTIONS": {"cluster": self.mode == "cluster", **options}})

    def test_django_stores_and_answers_as_its_own_back_end_does(self) -> None:
        cache = self.django()
        values = {"int": -7, "bool": True, "none": None, "digits": "12", "bytes": b"12", "dict": {"a": 1.5}}
        self.assertEqual(cache.set_many(values), [])
        self.assertEqual(repr(cache.get_many([*values, "missing"])), repr(values))
        self.assertEqual([cache.get_many([]), cache.set_many({}), cache.delete_many([])], [{}, [], None])
        self.assertEqual(self.client.get(f"{self.key}:1:int"), b"-7")
        self.assertEqual(pickle.loads(self.client.get(f"{self.key}:1:dict")), {"a": 1.5})
        self.assertIn(self.client.ttl(f"{self.key}:1:int"), range(1, 301))
        self.assertEqual([cache.get("none", 1), cache.get("missing", 1), cache.get("int", version=2)], [None, 1, None])
        self.assertEqual([cache.incr("int", 10), cache.decr("int"), cache.incr_version("int")], [3, 2, 2])
        self.assertRaises(ValueError, cache.incr, "int")
        self.assertEqual([cache.add("new", 1), cache.add("new", 2), cache.add("new", 3, 0), cache.get("new")],
                         [True, False, False, 1])
        self.assertEqual([cache.add("brief", 1, 0), "brief" in cache], [True, False])
        self.assertEqual([cache.touch("new", None), self.client.ttl(f"{self.key}:1:new")], [True, -1])
        self.assertEqual([cache.touch("new", 0), cache.touch("new"), cache.delete("new")], [True, False, False])
        cache.set("bool", 1, -1)
        cache.delete_many(["none", "digits"])
        self.assertEqual([key for key in values if key in cache], ["bytes", "dict"])
        self.assertEqual([cache.delete("bytes"), cache.clear(), cache.get("dict")], [True, True, None])

    def test_django_takes_leases_and_tags(self) -> None:
        cache = self.django(lease=60, wait=WAIT_S)
        query = Query(None)
        self.addCleanup(query.may_end.set)
        holder = self.pool.submit(cache.get_or_set, "page", query, tags=[self.tag])
        self.assertTrue(query.started.wait(WAIT_S))
        self.assertEqual(self.django(wait=0.05).get_or_set("page", "impatient"), "impatient")
        waiter = self.pool.submit(cache.get_or_set, "page", unexpected)
        query.may_end.set()
        self.assertEqual([holder.result(), waiter.result(), "page" in cache], [None, None, True])
        cache.set("row", 1, tags=[self.tag])
        self.assertEqual([cache.invalidate(self.tag), cache.get_many(["page", "row"])], [2, {}])
        self.assertEqual(cache.get_or_set("row", lambda: cache.set("row", "written") or "computed"), "written")
        self.assertEqual([cache.get_or_set("brief", 5, 0), "brief" in cache], [5, False])

    def test_django_keeps_tags_in_coroutines_and_across_versions(self) -> None:
        async def use(cache: Any) -> list[object]:
            await cache.aset("row", 1, tags=[self.tag])
            return [await cache.aget_or_set("count", lambda: 1, tags=[self.tag]), await cache.aincr("count"),
                    await cache.aincr_version("count"), cache.get("count", version=2), cache.invalidate(self.tag)]
        self.assertEqual(asyncio.run(use(self.django())), [1, 2, 2, 2, 2])

    def test_node(self) -> None:
        if not has_node_libraries():
            self.skipTest("Node.js with npm is not installed")
        for library in LIBRARIES:
            with self.node(library) as process:
                self.assertEqual(process.stdout.readline(), "passed\n")


class Cluster(Single):
    mode = "cluster"


class Full(Servers):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(fleets.single())

    def test_a_full_server_does_not_keep_a_value_from_its_caller(self) -> None:
        def fill() -> str:
            self.client.config_set("maxmemory", 1)
            eventually(lambda: self.fleet.servers[0].answers("SET", "filler", "x" * 10_000) is None, "OOM")
            return "first"
        self.cache = Cache(self.client, lease=3600, timeout=WAIT_S)
        self.assertEqual(self.cache.get_or_compute(self.key, 600, [], fill), "first")
        self.assertEqual(self.cache.get_or_compute(self.key, 600, [], lambda: "again"), "again")
        self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, [], upper), upper(self.keys))
        self.assertIsNone(self.client.get(self.key))


class Outage(unittest.TestCase):
    def check_django_does_not_retry(self, fleet: Any, **options: Any) -> None:
        cache = DjangoCache(f"redis://127.0.0.1:{fleet.servers[0].port}", {"OPTIONS": {"lease": 3600, **options}})

        def stop() -> str:
            for node in fleet.servers:
                node.kill()
            clock = self.enterContext(mock.patch("loomcache.time", wraps=time))
            clock.sleep.side_effect = AssertionError("it waits for the server")
            return "computed"
        self.assertEqual(cache.get_or_set("page", stop), "computed")
        failures = (redis.RedisError, redis.exceptions.RedisClusterException)
        self.assertRaises(failures, cache.get_or_set, "page", unexpected)
        self.assertRaises(failures, cache.invalidate, "tag")

    def test_a_read_is_repeated_if_another_thread_has_closed_its_connection(self) -> None:
        client = redis.Redis()  # It never connects.
        replies = [ValueError("I/O operation on closed file."), RuntimeError("dictionary changed size"),
                   AttributeError("'NoneType' object has no attribute 'readline'"), 3, ValueError("other")]
        self.enterContext(mock.patch.object(client, "execute_command", side_effect=replies))
        self.assertEqual(Cache(client).invalidate("tag"), 3)
        self.assertRaisesRegex(ValueError, "other", Cache(client).invalidate, "tag")

    def test_django_fails_at_once_without_its_server(self) -> None:
        self.check_django_does_not_retry(self.enterContext(fleets.single()))

    def test_django_fails_at_once_without_its_cluster(self) -> None:
        self.check_django_does_not_retry(self.enterContext(fleets.cluster(STEADY)), cluster=True)


class Failover(Servers):
    mode = "cluster"

    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(fleets.cluster(fleets.ELECTING))

    def test_with_the_leader_killed_during_the_query_there_is_no_second_one(self) -> None:
        self.key = f"{{{self.key}}}"
        leader = self.fleet.leader_of(self.key)
        query, holder = self.hold("survives")
        waiters = self.wait(self.new_cache(), count=3)
        batch = Query(upper(self.keys))
        self.addCleanup(batch.may_end.set)
        many = self.pool.submit(self.new_cache().get_or_compute_many, [self.key, *self.keys], 600, [],
                                lambda _: batch())
        self.assertTrue(batch.started.wait(WAIT_S))
        with contextlib.ExitStack() as stack:
            nodes = [stack.enter_context(self.node(library, self.key + library))
                     for library in LIBRARIES if has_node_libraries()]
            for process in nodes:
                self.assertEqual(process.stdout.readline(), "computing\n")
            leader.kill()
            batch.may_end.set()
            query.may_end.set()
            for process in nodes:
                process.stdin.close()
            self.assertEqual([each.result() for each in (holder, *waiters)], ["survives"] * 4)
            self.assertEqual(many.result(), {self.key: "survives", **upper(self.keys)})
            self.assertEqual(self.cache.get_or_compute_many(self.keys, 600, [], unexpected), upper(self.keys))
            self.cache.invalidate(self.tag)
            self.assertEqual(self.cache.get_or_compute(self.key, 600, [], lambda: "next"), "next")


def has_node_libraries() -> bool:
    return all((NODE_FOLDER / "node_modules" / library).exists() for library in LIBRARIES)


if __name__ == "__main__":
    if shutil.which("npm") and not has_node_libraries():
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"], cwd=NODE_FOLDER,
                       check=True)
    logging.getLogger("redis.cluster").disabled = True  # It logs each redirection with a stack trace.
    sys.unraisablehook = lambda _: None  # So do the destructors of redis-py 4.3 after a failover.
    settings.configure()
    case.main()
