"""Many clients read one hot key through a slow database: with leases, and with GET and SET on Redis."""

import asyncio
import contextlib
import io
import itertools
import os
import random
import time
from collections.abc import Awaitable, Callable
from typing import Any

from .. import forwarding, real_redis, resp, server
from ..deployment import Deployment
from ..wait import wait_until
from . import measure, peers
from .table import Table

CLIENTS = 500
PAUSE_S = 0.1  # Between a client's requests.
QUERY_S = 0.05
WINDOW_S = 0.5  # Latencies are measured for this long after an event, and until the running requests have ended.
RETRY_S = 0.02
KEY = "hot"
TAG = "table"
VALUE = "x" * 100


class Client:
    """Follows MOVED, and tries the next node when its own has died."""

    def __init__(self, ports: list[int]) -> None:
        self._ports = itertools.cycle(ports)
        self._port = next(self._ports)
        self._streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = None

    def close(self) -> None:
        if self._streams:
            self._streams[1].close()
        self._streams = None

    async def call(self, *command: object) -> Any:
        while True:
            try:
                self._streams = self._streams or await asyncio.open_connection("127.0.0.1", self._port)
                self._streams[1].write(resp.encode(command))
                return await self._read(self._streams[0])
            except (OSError, EOFError):
                self.close()
                self._port = next(self._ports)
            except resp.ReplyError as error:
                if str(error).startswith("MOVED"):
                    self.close()
                    self._port = int(str(error).rpartition(":")[2])
                    continue
                if not str(error).startswith(("CLUSTERDOWN", "LOADING", "TRYAGAIN", "UNBLOCKED", "UNCERTAIN")):
                    raise
            await asyncio.sleep(RETRY_S)

    async def _read(self, reader: asyncio.StreamReader) -> Any:
        data = b""
        while more := await reader.read(1 << 16):
            data += more
            with contextlib.suppress(resp.Incomplete):
                return resp.checked(resp.read_reply(io.BytesIO(data)))
        raise EOFError


class Crowd:
    """The clients and the database, which serves any number of queries at once."""

    def __init__(self, fleet: Deployment, uses_leases: bool) -> None:
        self.fleet = fleet
        self.uses_leases = uses_leases
        self.ports = fleet.ports
        self.writer = Client(self.ports)
        self.queries = 0
        self.querying = asyncio.Event()
        self.began: list[float | None] = [None] * CLIENTS  # Of each client's running request.
        self.latencies: list[float] = []

    async def query(self) -> None:
        self.queries += 1
        self.querying.set()
        await asyncio.sleep(QUERY_S)

    async def request(self, client: Client) -> None:
        if not self.uses_leases:
            if await client.call("GET", KEY) is None:
                await self.query()
                await self.store(client, 60_000)
            return
        while (reply := await client.call("CACHE.GET", KEY, "WAIT", 5000)) is None:
            pass
        if reply[2] is not None:
            await self.query()
            await self.store(client, 60_000, "LEASE", reply[2])

    async def store(self, client: Client, ttl_ms: int, *options: object) -> None:
        if self.uses_leases:
            await client.call("CACHE.SET", KEY, VALUE, "PX", ttl_ms, *options, "TAGS", 1, TAG)
        else:
            await client.call("SET", KEY, VALUE, "PX", ttl_ms)

    async def browse(self, index: int) -> None:
        with contextlib.closing(Client(self.ports)) as client:
            while True:
                await asyncio.sleep(random.uniform(0.5, 1.5) * PAUSE_S)
                began = self.began[index] = time.monotonic()
                await self.request(client)
                self.latencies.append(time.monotonic() - began)
                self.began[index] = None

    async def catch_up(self) -> None:
        """Returns when the requests that are running have ended."""
        now = time.monotonic()
        while any(began is not None and began < now for began in self.began):
            if time.monotonic() > now + 60:
                raise TimeoutError("requests do not end")
            await asyncio.sleep(0.01)

    async def measure(self, event: "Event") -> measure.Sample:
        await self.store(self.writer, 60_000)
        clients = [asyncio.create_task(self.browse(index)) for index in range(CLIENTS)]
        try:
            await asyncio.sleep(3 * PAUSE_S)
            await self.catch_up()
            self.queries, self.latencies = 0, []
            await event(self)
            await asyncio.sleep(WINDOW_S)
            await self.catch_up()
        finally:
            self.writer.close()
            for client in clients:
                client.cancel()
            for end in await asyncio.gather(*clients, return_exceptions=True):
                if isinstance(end, Exception):
                    raise end
        ordered = sorted(self.latencies)
        return measure.Sample(queries=self.queries, p99=ordered[len(ordered) * 99 // 100] * 1000)

    def leader(self) -> server.Server:
        slot = forwarding.slot_of(KEY)
        return self.fleet.by_port(next(ports[0] for first, last, ports in resp.slot_ranges(self.ports[0])
                                       if first <= slot <= last))


Event = Callable[[Crowd], Awaitable[None]]


async def expire(crowd: Crowd) -> None:
    await crowd.store(crowd.writer, 10)


async def expire_to_stale(crowd: Crowd) -> None:
    await crowd.store(crowd.writer, 10, "STALE", 10_000)


async def invalidate(crowd: Crowd, *options: object) -> None:
    await crowd.writer.call(*(("CACHE.INVALIDATE", TAG, *options) if crowd.uses_leases else ("DEL", KEY)))


async def invalidate_to_stale(crowd: Crowd) -> None:
    await invalidate(crowd, "STALE", 10_000)


async def kill_before_expiry(crowd: Crowd) -> None:
    leader = crowd.leader()
    await crowd.store(crowd.writer, 100)
    await asyncio.sleep(0.01)  # Redis replicates after its reply.
    leader.kill()


async def kill_during_query(crowd: Crowd) -> None:
    leader = crowd.leader()
    await invalidate(crowd)
    await crowd.querying.wait()
    await asyncio.sleep(QUERY_S / 5)
    leader.kill()


EVENTS: dict[str, Event] = {"expires": expire, "expires, with STALE": expire_to_stale, "is invalidated": invalidate,
                            "is invalidated, with STALE": invalidate_to_stale}
FAILOVERS: dict[str, Event] = {"loses its leader, and expires meanwhile": kill_before_expiry,
                               "loses its leader during the query": kill_during_query}


def _redis_cluster(directory: str, program: str) -> Deployment:
    """Three masters with a replica each. The node timeout equals LoomCache's election timeout."""
    return real_redis.Cluster(directory, "--cluster-node-timeout", "500", "--cluster-replica-validity-factor", "0",
                              "--repl-diskless-sync-delay", "0", replicas=1, program=program)


def _heal(fleet: Deployment, is_redis: bool) -> None:
    for each in fleet.servers:
        if not each.is_running():
            each.start().wait_ready()
    fleet.wait_healed()
    if is_redis:
        wait_until(lambda: [resp.info(each.port).get("master_link_status") for each in fleet.servers]
                   .count("up") == 3, 60, "each master has its replica")
    else:
        forwarding.wait_balanced(fleet.ports)


def _run(fleet: Deployment, is_redis: bool, event: Event, rounds: int) -> measure.Sample:
    samples = []
    for _ in range(rounds):
        if not all(each.is_running() for each in fleet.servers):
            _heal(fleet, is_redis)
        samples.append(asyncio.run(Crowd(fleet, uses_leases=not is_redis).measure(event)))
    return measure.Sample(measure.median(samples), queries=max(sample["queries"] for sample in samples))


def stampede(options: Any, table: Table) -> None:
    """Queries are the most in any round. A failover runs once for each three rounds."""
    name, program = max((peer for peer in peers.installed().items() if peer[0].startswith("Redis")))
    ours, theirs = (os.path.join(options.dir, folder) for folder in ("loomcache", "redis"))

    def compare(where: str, loomcache: Deployment, redis: Deployment, events: dict[str, Event],
                rounds: int) -> None:
        for what, event in events.items():
            leased, plain = _run(loomcache, False, event, rounds), _run(redis, True, event, rounds)
            table.line({"the hot key": what, "servers": where, "queries": str(leased["queries"]),
                        f"queries, {name}": str(plain["queries"]), "p99 ms": leased["p99"],
                        f"p99 ms, {name}": plain["p99"]})

    with Deployment(server.loomcache_path(), directory=ours) as loomcache, real_redis.single(theirs,
                                                                                             program=program) as redis:
        compare("one", loomcache, redis, EVENTS, options.rounds)
    with Deployment(server.loomcache_path(), view="redis-cluster", until="settled", threads=1,
                    directory=ours) as loomcache, _redis_cluster(theirs, program) as redis:
        _heal(redis, is_redis=True)
        compare("cluster", loomcache, redis, EVENTS, options.rounds)
        compare("cluster", loomcache, redis, FAILOVERS, max(1, options.rounds // 3))
