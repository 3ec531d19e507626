"""Work through one address: three nodes as one Redis with 16 partitions, against a master with two replicas."""

import argparse
import hashlib

from .. import forwarding, real_redis
from ..deployment import STEADY
from . import side_by_side
from .overhead import ONE_THREAD
from .side_by_side import Load, Row, Setup
from .table import Table

STORE, CACHE = (Setup((*ONE_THREAD, *STEADY, "--save", ""),
                      {"view": "one-redis", "profile": profile, "partitions": forwarding.PARTITIONS},
                      real_redis.Replicated) for profile in ("store", "cache"))
JOBS = 10_000
FEW_KEYS, MANY_KEYS = 2000, 200_000
QUEUE = "queue:default"
SET, GET = "SET __key__ __value__", "GET __key__"
HITS = {"pipeline": 50, "connections": 4, "keys": 1000, "value_bytes": 100}
LIMITER = """local team, user = redis.call('INCR', KEYS[1]), redis.call('INCR', KEYS[2])
if user == 1 then redis.call('EXPIRE', KEYS[2], 60) end
return team"""
# As redis_exporter sends it with --check-key-groups.
PAGE = """local page, bytes = redis.call('SCAN', ARGV[1], 'COUNT', 100), 0
for _, key in ipairs(page[2]) do bytes = bytes + redis.call('MEMORY', 'USAGE', key) end
return {page[1], bytes}"""


def one_address(options: argparse.Namespace, table: Table) -> None:
    jobs = options.scaled(JOBS)
    one_queue = Row("BRPOP on one queue", STORE, _pop(QUEUE, jobs))
    few_keys = _page(FEW_KEYS)
    gets = Row("pipelined GET", CACHE, Load(GET, HITS, SET))
    side_by_side.compare(options, table, [
        limiter(500, connections=60),
        limiter(5000, connections=300),
        one_queue,
        Row("BRPOP on three queues", STORE, _pop(f"queue:critical queue:low {QUEUE}", jobs), 2, one_queue),
        few_keys,
        _page(max(options.scaled(MANY_KEYS), 2 * FEW_KEYS), against=few_keys),
        gets,
        Row("pipelined CACHE.GET", CACHE, Load("CACHE.GET __key__", HITS, SET, peer_commands=GET), 1.3, gets),
        Row("SET of 1 kB", CACHE, Load(SET, side_by_side.values(1000)), 1.3),
        Row("GET of 1 kB", CACHE, Load(GET, side_by_side.values(1000), SET), 1.2),
        Row("SET of 30 kB", CACHE, Load(SET, side_by_side.values(30_000)), 1.8),
        Row("GET of 30 kB", CACHE, Load(GET, side_by_side.values(30_000), SET), 1.5),
        Row("SET, 3,000 a second", CACHE, Load(SET, {"rate": 3000, "value_bytes": 100}), 1.3),
    ])


def _call(script: str) -> str:
    return f"EVALSHA {hashlib.sha1(script.encode()).hexdigest()}"


def limiter(rate: int, connections: int) -> Row:
    load = {"rate": rate, "keys": 500, "connections": connections}
    return Row(f"limiter, {rate:,} a second", STORE,
               Load(f"{_call(LIMITER)} 2 team user:__key__", load, script=LIMITER))


def _pop(queues: str, jobs: int) -> Load:
    return Load(f"BRPOP {queues} 20", {"requests": jobs, "keys": jobs}, f"LPUSH {QUEUE} __value__")


def _page(keys: int, against: Row | None = None) -> Row:
    """One client on each node asks for the first page."""
    load = {"keys": keys, "value_bytes": 8, "connections": forwarding.NODES}
    return Row(f"SCAN in a script, {keys:,} keys", STORE, Load(f"{_call(PAGE)} 0 0", load, SET, PAGE), against=against)
