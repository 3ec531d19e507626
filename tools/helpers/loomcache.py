"""Leases and tags of LoomCache on redis-py, and a cache back end for Django. Copy this file into your project.

    cache = Cache(redis.Redis())   # or redis.RedisCluster(...)
    user = cache.get_or_compute("user:7", 60, ["users"], lambda: load_user(7))
    users = cache.get_or_compute_many(["user:7", "user:8"], 60, ["users"], load_users)
    cache.invalidate("users")

All times are in seconds. See docs/cache/stampedes.md.
"""

import contextlib
import json
import math
import pickle
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from functools import cached_property
from typing import Any, Optional, Union

import redis
from redis import exceptions
from redis.cluster import RedisCluster

_RETRY_PAUSE_S = 0.05
_WAIT_SLICE_S = 1.0
_TAGS_MAX = 64
_TAG_BYTES_MAX = 256
# RedisCluster raises IndexError for a slot whose leader it does not know.
_LAYOUT_FAILURES = (exceptions.RedisClusterException, IndexError)
_FAILURES = (exceptions.RedisError, *_LAYOUT_FAILURES)

Text = Union[str, bytes]
_Commands = dict[Text, tuple[object, ...]]  # By their keys.


class WaitTimeout(TimeoutError):
    """Another caller has been computing the value for longer than the timeout."""


class _Leases:
    """The tokens that one call holds, by key. From the first one on, a thread passes them to `renew` at intervals."""

    def __init__(self, renew: Callable[[dict[Text, Text]], None], interval_s: float) -> None:
        self.tokens: dict[Text, Text] = {}
        self._renew = renew
        self._interval_s = interval_s
        self._closed: Optional[threading.Event] = None

    def add(self, key: Text, token: Text) -> None:
        self.tokens[key] = token
        if self._closed is None:
            self._closed = threading.Event()
            threading.Thread(target=self._run, args=[self._closed], name="loomcache-lease", daemon=True).start()

    def close(self) -> None:
        if self._closed is not None:
            self._closed.set()

    def _run(self, closed: threading.Event) -> None:
        while not closed.wait(self._interval_s):
            self._renew(self.tokens)


def _milliseconds(name: str, seconds: float) -> int:
    if not 0 < seconds < math.inf:
        raise ValueError(f"{name} must be a positive number of seconds")
    return math.ceil(seconds * 1000)


def _store_options(ttl: Optional[float], stale: float, tags: Iterable[Text]) -> list[object]:
    """The options of CACHE.SET. Bad ones are refused here, before they cost a computation."""
    if isinstance(tags, (str, bytes)):
        raise TypeError("tags must be a list of strings, not one string")
    names = list(dict.fromkeys(tag if isinstance(tag, bytes) else str.encode(tag) for tag in tags))
    if len(names) > _TAGS_MAX or not all(0 < len(name) <= _TAG_BYTES_MAX for name in names):
        raise ValueError(f"a key has at most {_TAGS_MAX} tags of 1 to {_TAG_BYTES_MAX} bytes")
    if stale and ttl is None:
        raise ValueError("stale needs a ttl")
    return [*(() if ttl is None else ("PX", _milliseconds("ttl", ttl))),
            *(("STALE", _milliseconds("stale", stale)) if stale else ()),
            *(("TAGS", len(names), *names) if names else ())]


def _is_transient(error: Exception) -> bool:
    """Whether a failover can cause this error."""
    if isinstance(error, (exceptions.AuthenticationError, exceptions.NoPermissionError)):
        return False
    return (isinstance(error, (exceptions.ConnectionError, exceptions.TimeoutError, exceptions.ClusterError,
                               exceptions.TryAgainError, exceptions.ReadOnlyError, *_LAYOUT_FAILURES))
            or str(error).startswith(("UNCERTAIN", "UNBLOCKED", "TRYAGAIN", "CLUSTERDOWN")))


@contextlib.contextmanager
def _catching_races() -> Iterator[None]:
    """A call into redis-py 6 raises these while another thread closes its connection, or reads the layout again."""
    try:
        yield
    except (ValueError, AttributeError, RuntimeError) as error:
        if str(error).startswith(("I/O operation on closed", "'NoneType' object has no", "dictionary changed size")):
            raise exceptions.ConnectionError(f"redis-py failed: {error}") from error
        raise


def _is_full(error: Exception) -> bool:
    """Newer versions of redis-py have a class for this error, and remove its code."""
    return str(error).startswith("OOM") or isinstance(error, getattr(exceptions, "OutOfMemoryError", ()))


class Cache:
    """Threads may share it.

    `lease` is how long other callers wait for a process that has died. `timeout` limits the wait for another caller's
    value, and the retries during a failover. `outage` ends the retries sooner if no server answers at all.
    `serializer` has `dumps` and `loads`, as the module pickle does.
    """

    def __init__(self, client: Any, *, lease: float = 10, timeout: float = 30, outage: float = math.inf,
                 serializer: Any = json) -> None:
        if getattr(client, "connection", None) is not None:  # A wait would block a single_connection_client.
            client = redis.Redis(connection_pool=client.connection_pool)
        self._client = client
        self._lease_ms = _milliseconds("lease", lease)
        self._timeout_s = _milliseconds("timeout", timeout) / 1000
        self._outage_s = outage
        self._serializer = serializer
        self._is_cluster = isinstance(client, RedisCluster)
        settings = client.get_connection_kwargs() if self._is_cluster else client.connection_pool.connection_kwargs
        self._wait_slice_s = min(_WAIT_SLICE_S, (settings.get("socket_timeout") or math.inf) / 2)
        self._waits: dict[Text, threading.Event] = {}

    def get_or_compute(self, key: Text, ttl: Optional[float], tags: Iterable[Text], function: Callable[[], Any], *,
                       stale: float = 0, early: float = 0, accept_stale: bool = True) -> Any:
        """Returns the key's value. On a miss, one caller among all clients runs `function` and stores its result.

        With a `ttl` of None the value does not expire. For `stale` seconds after its expiry, the other callers get
        the old value instead of waiting. In the last `early` seconds before it, one caller refreshes the value.
        A result that a write or an invalidation has overtaken is returned to its caller, but not stored.
        Neither is one that a full server refuses.
        """
        return self.get_or_compute_many([key], ttl, tags, lambda _: {key: function()}, stale=stale, early=early,
                                        accept_stale=accept_stale)[key]

    def get_or_compute_many(self, keys: Iterable[Text], ttl: Optional[float],
                            tags: Union[Iterable[Text], Callable[[Any], Iterable[Text]]],
                            function: Callable[[list[Any]], Mapping[Any, Any]], *, stale: float = 0, early: float = 0,
                            accept_stale: bool = True) -> dict[Any, Any]:
        """Returns the values by key, in the order of `keys`. It reads them with one pipeline.

        `function` gets the keys that this caller must compute, and returns a value for each of them. It runs again
        for keys whose leases other callers give up. `tags` are those of all keys, or a function of a key.
        What `get_or_compute` promises holds for each key.
        """
        if isinstance(keys, (str, bytes)):
            raise TypeError("keys must be a list of strings, not one string")
        if callable(tags):
            store_options = {key: _store_options(ttl, stale, tags(key)) for key in keys}
        else:
            store_options = dict.fromkeys(keys, _store_options(ttl, stale, tags))
        read_options = ("LEASE", self._lease_ms, *(("EARLY", _milliseconds("early", early)) if early else ()),
                        *(() if accept_stale else ("NOSTALE",)))
        pending: _Commands = {key: ("CACHE.GET", key, *read_options) for key in store_options}
        values: dict[Text, Any] = {}
        deadline = self._deadline()
        replies = self._call_all(deadline, pending)
        while True:
            # All leases end before the next wait, so two callers never wait for each other.
            with self._holding() as leases:
                found, missing = self._classify(replies, leases)
                if missing:
                    began = time.monotonic()
                    values.update(self._compute(missing, function, leases.tokens, store_options))
                    deadline += time.monotonic() - began
            values.update({key: self._serializer.loads(data) for key, data in found.items()})
            pending = {key: command for key, command in pending.items() if key not in values}
            if not pending:
                return {key: values[key] for key in store_options}
            if time.monotonic() >= deadline:
                raise WaitTimeout(f"another caller is still computing {next(iter(pending))!r}")
            replies = self._read_after_wait(deadline, pending)

    def invalidate(self, tag: Text, *, stale: float = 0) -> int:
        """Deletes the keys with this tag, or marks them stale for `stale` seconds. Returns their number.

        After a failover the number may be too low, because an interrupted attempt does not count.
        """
        options = ("STALE", _milliseconds("stale", stale)) if stale else ()
        return int(self._call(self._deadline(), "CACHE.INVALIDATE", tag, *options, has_key=False))

    def _deadline(self) -> float:
        return time.monotonic() + self._timeout_s

    def _call(self, deadline: float, *command: object, has_key: bool = True) -> Any:
        """Repeats the command during a failover, which is safe for all commands of this class."""
        outage_end = time.monotonic() + self._outage_s
        while True:
            try:
                with _catching_races():
                    if self._is_cluster and not has_key:
                        return self._client.execute_command(*command, target_nodes=self._client.get_random_node())
                    return self._client.execute_command(*command)
            except _FAILURES as error:
                if not _is_transient(error) or time.monotonic() >= deadline:
                    raise
                if time.monotonic() >= outage_end and not self._reaches_a_server():
                    raise
                if self._is_cluster and isinstance(error, _LAYOUT_FAILURES):
                    self._find_leaders()
            time.sleep(_RETRY_PAUSE_S)

    def _call_all(self, deadline: float, commands: _Commands) -> Iterator[tuple[Text, Any]]:
        """Yields each key with its reply, or with the error of a full server.

        A command that fails in the pipeline is repeated alone. It raises only after the pipeline's other replies,
        which may hold tokens.
        """
        replies = self._try_pipeline(commands) if len(commands) > 1 else {}
        yield from replies.items()
        for key, command in commands.items():
            if key not in replies:
                yield key, self._call_unless_full(deadline, *command)

    def _call_unless_full(self, deadline: float, *command: object) -> Any:
        """Returns the error of a full server instead of raising it."""
        try:
            return self._call(deadline, *command)
        except exceptions.ResponseError as error:
            if not _is_full(error):
                raise
            return error

    def _try_pipeline(self, commands: _Commands) -> dict[Text, Any]:
        """Leaves out the commands that fail, unless they fail because the server is full."""
        with contextlib.suppress(*_FAILURES), _catching_races(), self._client.pipeline(transaction=False) as pipeline:
            for command in commands.values():
                pipeline.execute_command(*command)
            return {key: reply for key, reply in zip(commands, pipeline.execute(raise_on_error=False))
                    if not isinstance(reply, Exception) or _is_full(reply)}
        return {}

    def _reaches_a_server(self) -> bool:
        for node in self._client.get_nodes() if self._is_cluster else [None]:
            with contextlib.suppress(*_FAILURES), _catching_races():
                with contextlib.suppress(exceptions.ResponseError):  # A refusal is an answer too.
                    (self._client.get_redis_connection(node) if node else self._client).ping()
                return True
        return False

    def _find_leaders(self) -> None:
        """redis-py 4.3 drops its client for a dead node, and then fails whenever it reads the cluster's layout."""
        with contextlib.suppress(*_FAILURES), _catching_races():
            for node in list(self._client.nodes_manager.startup_nodes.values()):
                self._client.get_redis_connection(node)
            self._client.nodes_manager.initialize()

    @staticmethod
    def _classify(replies: Iterable[tuple[Text, Any]], leases: _Leases) -> tuple[dict[Text, Text], list[Text]]:
        """Returns the stored values, and the keys to compute. Other callers are computing the remaining keys."""
        found, missing = {}, []
        for key, reply in replies:
            if isinstance(reply, Exception):  # The server has no memory for a lease.
                missing.append(key)
                continue
            _state, data, token = reply
            if token is not None:
                leases.add(key, token)
                missing.append(key)
            elif data is not None:
                found[key] = data
        return found, missing

    def _compute(self, keys: list[Text], function: Callable[[list[Any]], Mapping[Any, Any]], tokens: dict[Text, Text],
                 options: dict[Text, list[object]]) -> dict[Text, Any]:
        """Stores the results that have a token. Leaves in `tokens` those that are still to be released."""
        results = function(list(keys))
        if not isinstance(results, Mapping):
            raise TypeError("the function must return a mapping from keys to values")
        values = {key: results[key] for key in keys}
        stores: _Commands = {
            key: ("CACHE.SET", key, self._serializer.dumps(values[key]), "LEASE", token, *options[key])
            for key, token in tokens.copy().items()}
        try:
            for key, reply in self._call_all(self._deadline(), stores):
                if not isinstance(reply, Exception):
                    tokens.pop(key, None)
        except _FAILURES as error:
            if not _is_transient(error):
                raise
            tokens.clear()  # The values are good even if the cache is unreachable. Their leases lapse.
        return values

    def _read_after_wait(self, deadline: float, commands: _Commands) -> Iterator[tuple[Text, Any]]:
        """Waits for the first key only. Keys that one caller computes together also arrive together."""
        others = dict(commands)
        first = next(iter(others))
        if reply := self._wait(first, others[first], deadline):
            del others[first]
            yield first, reply
        yield from self._call_all(deadline, others)

    def _wait(self, key: Text, command: tuple[object, ...], deadline: float) -> Any:
        """One thread for each key waits on the server, so that waiters do not drain the connection pool.

        The other threads ask again afterwards. A shared reply could predate an invalidation that they have seen.
        """
        seconds = max(0.001, min(self._wait_slice_s, deadline - time.monotonic()))
        own = threading.Event()
        first = self._waits.setdefault(key, own)
        if first is not own:
            first.wait(seconds)
            return None
        try:
            return self._call_unless_full(deadline, *command, "WAIT", _milliseconds("wait", seconds))
        finally:
            del self._waits[key]
            own.set()

    def _renew(self, tokens: dict[Text, Text]) -> None:
        """Removes the tokens that are no longer valid."""
        renewals: _Commands = {key: ("CACHE.RENEW", key, token, self._lease_ms) for key, token in tokens.copy().items()}
        with contextlib.suppress(*_FAILURES):  # The next round tries again.
            # Retrying one key would let the leases of the others lapse.
            replies = (self._try_pipeline(renewals).items() if len(renewals) > 1
                       else self._call_all(time.monotonic() + self._lease_ms / 1000, renewals))
            for key, reply in replies:
                if reply == 0:
                    tokens.pop(key, None)

    @contextlib.contextmanager
    def _holding(self) -> Iterator[_Leases]:
        """Renews the leases while the block runs, and then releases those that remain. If that fails, they lapse."""
        leases = _Leases(self._renew, self._lease_ms / 4000)
        try:
            yield leases
        finally:
            leases.close()
            if tokens := leases.tokens.copy():
                self._try_pipeline({key: ("CACHE.RENEW", key, token, 0) for key, token in tokens.items()})


class _Pickled:
    """Django's format: an integer is stored as its digits, so that INCRBY works, and anything else as a pickle."""

    def dumps(self, value: Any) -> Union[int, bytes]:
        return value if type(value) is int else pickle.dumps(value, pickle.HIGHEST_PROTOCOL)

    def loads(self, data: bytes) -> Any:
        return pickle.loads(data) if data.startswith(pickle.PROTO) else int(data)


try:
    from asgiref.sync import sync_to_async
    from django.core.cache.backends.base import DEFAULT_TIMEOUT, BaseCache
    from django.utils.module_loading import import_string
except ImportError:
    pass
else:
    class DjangoCache(BaseCache):
        """Replaces Django's RedisCache, and reads what that has stored. `set` and `get_or_set` also take tags.

        OPTIONS are those of RedisCache, `cluster` for RedisCluster, and `lease`, `outage` and `wait` (the timeout) of
        Cache. By default a call fails at once if no server answers, as in RedisCache.
        """

        def __init__(self, location: Union[str, list[str]], params: dict[str, Any]) -> None:
            super().__init__(params)
            self._urls = re.split("[;,]", location) if isinstance(location, str) else location
            self._options = dict(params.get("OPTIONS", {}))
            for name in ("serializer", "pool_class", "parser_class"):
                if isinstance(self._options.get(name), str):
                    self._options[name] = import_string(self._options[name])
            serializer = self._options.pop("serializer", None) or _Pickled
            self._serializer: Any = serializer() if callable(serializer) else serializer
            self._times = {"lease": self._options.pop("lease", 10), "timeout": self._options.pop("wait", 30),
                           "outage": self._options.pop("outage", 0)}

        @cached_property
        def client(self) -> Any:
            """Django lists the master first. The other servers are its replicas, which could serve old values."""
            options = dict(self._options)
            if not options.pop("cluster", False):
                pool = options.pop("pool_class", None) or redis.ConnectionPool
                return redis.Redis(connection_pool=pool.from_url(self._urls[0], **options))
            for url in self._urls[:-1]:
                with contextlib.suppress(*_FAILURES):
                    return RedisCluster.from_url(url, **options)
            return RedisCluster.from_url(self._urls[-1], **options)

        @cached_property
        def _cache(self) -> Cache:
            return Cache(self.client, serializer=self._serializer, **self._times)

        def _key(self, key: Any, version: Optional[int]) -> str:
            name: str = self.make_key(key, version=version)
            self.validate_key(name)
            return name

        def get_backend_timeout(self, timeout: Any = DEFAULT_TIMEOUT) -> Optional[int]:
            """Whole seconds. None never expires, and 0 has expired."""
            seconds = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
            return None if seconds is None else max(int(seconds), 0)

        def get(self, key: Any, default: Any = None, version: Optional[int] = None) -> Any:
            data = self.client.get(self._key(key, version))
            return default if data is None else self._serializer.loads(data)

        def set(self, key: Any, value: Any, timeout: Any = DEFAULT_TIMEOUT, version: Optional[int] = None, *,
                tags: Iterable[Text] = ()) -> None:
            self._store(self.client, self._key(key, version), value, self.get_backend_timeout(timeout), tags)

        def _store(self, target: Any, name: str, value: Any, ttl: Optional[int], tags: Iterable[Text] = ()) -> None:
            if ttl == 0:
                target.delete(name)
            else:
                target.execute_command("CACHE.SET" if tags else "SET", name, self._serializer.dumps(value),
                                       *_store_options(ttl, 0, tags))

        def add(self, key: Any, value: Any, timeout: Any = DEFAULT_TIMEOUT, version: Optional[int] = None) -> bool:
            name, ttl = self._key(key, version), self.get_backend_timeout(timeout)
            if ttl == 0:
                return not self.client.exists(name)
            return bool(self.client.set(name, self._serializer.dumps(value), ex=ttl, nx=True))

        def get_or_set(self, key: Any, default: Any, timeout: Any = DEFAULT_TIMEOUT, version: Optional[int] = None, *,
                       tags: Iterable[Text] = (), stale: float = 0, early: float = 0) -> Any:
            """One caller among all processes calls `default`. So does a caller whose wait times out, for itself."""
            has_computed = False

            def compute() -> Any:
                nonlocal has_computed
                has_computed = True
                return default() if callable(default) else default

            ttl = self.get_backend_timeout(timeout)
            if ttl == 0:
                data = self.client.get(self._key(key, version))
                return compute() if data is None else self._serializer.loads(data)
            try:
                value = self._cache.get_or_compute(self._key(key, version), ttl, tags, compute, stale=stale,
                                                   early=early)
            except WaitTimeout:
                if has_computed:  # `default` itself has waited for another key.
                    raise
                return compute()
            if has_computed:  # As in Django, a value that was written during the computation wins.
                with contextlib.suppress(*_FAILURES):
                    return self.get(key, value, version)
            return value

        def invalidate(self, tag: Text, *, stale: float = 0) -> int:
            """See Cache.invalidate. KEY_PREFIX and VERSION do not apply to tags."""
            return self._cache.invalidate(tag, stale=stale)

        def touch(self, key: Any, timeout: Any = DEFAULT_TIMEOUT, version: Optional[int] = None) -> bool:
            name, ttl = self._key(key, version), self.get_backend_timeout(timeout)
            return bool(self.client.persist(name) if ttl is None else self.client.expire(name, ttl))

        def delete(self, key: Any, version: Optional[int] = None) -> bool:
            return bool(self.client.delete(self._key(key, version)))

        def has_key(self, key: Any, version: Optional[int] = None) -> bool:
            return bool(self.client.exists(self._key(key, version)))

        def incr(self, key: Any, delta: int = 1, version: Optional[int] = None) -> int:
            name = self._key(key, version)
            if not self.client.exists(name):
                raise ValueError(f"Key '{name}' not found.")
            return int(self.client.incrby(name, delta))

        def incr_version(self, key: Any, delta: int = 1, version: Optional[int] = None) -> int:
            """Unlike the inherited method, it keeps the tags."""
            old: int = self.version if version is None else version
            name = self._key(key, old)
            tags, data = self.client.execute_command("CACHE.TAGS", name), self.client.get(name)
            if data is None:
                raise ValueError(f"Key '{key}' not found")
            self.set(key, self._serializer.loads(data), version=old + delta, tags=tags)
            self.client.delete(name)
            return old + delta

        def get_many(self, keys: Iterable[Any], version: Optional[int] = None) -> dict[Any, Any]:
            by_name = {self._key(key, version): key for key in keys}
            read = getattr(self.client, "mget_nonatomic", self.client.mget)
            found = zip(by_name.values(), read(list(by_name)) if by_name else ())
            return {key: self._serializer.loads(data) for key, data in found if data is not None}

        def set_many(self, data: dict[Any, Any], timeout: Any = DEFAULT_TIMEOUT,
                     version: Optional[int] = None) -> list[Any]:
            pipeline = self.client.pipeline()
            for key, value in data.items():
                self._store(pipeline, self._key(key, version), value, self.get_backend_timeout(timeout))
            pipeline.execute()
            return []

        def delete_many(self, keys: Iterable[Any], version: Optional[int] = None) -> None:
            if names := [self._key(key, version) for key in keys]:
                self.client.delete(*names)

        def clear(self) -> bool:
            return bool(self.client.flushdb())

        # The inherited coroutines would take no lease and drop the tags.

        async def aget_or_set(self, *arguments: Any, **options: Any) -> Any:
            """A wait gets a thread of its own, because it would starve the other calls of a shared pool."""
            executor = ThreadPoolExecutor(1)
            try:
                call = sync_to_async(self.get_or_set, thread_sensitive=False, executor=executor)
                return await call(*arguments, **options)
            finally:
                executor.shutdown(wait=False)

        async def aset(self, *arguments: Any, **options: Any) -> None:
            await sync_to_async(self.set)(*arguments, **options)

        async def aincr(self, *arguments: Any, **options: Any) -> Any:
            return await sync_to_async(self.incr)(*arguments, **options)

        async def aincr_version(self, *arguments: Any, **options: Any) -> Any:
            return await sync_to_async(self.incr_version)(*arguments, **options)
