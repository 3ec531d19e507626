"""redis-py 7.4 with client-side caching, and as a cluster client: redis_py_rounds.py NAME"""

import random
import re
import subprocess

import redis
from redis.cache import CacheConfig
from redis.cluster import ClusterNode

import rounds
from rounds import CLUSTER_PORTS, PORTS

LOST = (redis.ConnectionError, redis.TimeoutError)
# A cluster client is told about elections, and gives up after some attempts.
MOVING = (redis.exceptions.ClusterError, redis.exceptions.RedisClusterException, redis.exceptions.TryAgainError)


def connect(port: int, **options: object) -> redis.Redis:
    return redis.Redis("127.0.0.1", port, decode_responses=True, **options)


def caching() -> rounds.Round:
    reader, writer = connect(PORTS[0], protocol=3, cache_config=CacheConfig()), connect(PORTS[1])

    def count_hits(keys: list[str]) -> int:
        read(keys)
        return len({entry.redis_keys[0] for entry in reader.get_cache().collection} & set(keys))

    def read(keys: list[str]) -> list[str]:
        return [reader.get(key) for key in keys]
    return lambda number: rounds.caching_round(number, writer.mset, count_hits, read)


def keys_by_redis_cli() -> int | None:
    """The number of keys, if redis-cli finds the cluster in order when it starts at a random node."""
    port, counts = random.choice(CLUSTER_PORTS), set()
    for action in ("check", "info"):
        done = subprocess.run(["redis-cli", "--cluster", action, f"127.0.0.1:{port}"], capture_output=True, text=True)
        found = re.search(r"\[OK\] (\d+) keys in", done.stdout)
        counts.add(int(found[1]) if found and done.returncode == 0 else None)
    return counts.pop() if len(counts) == 1 else None


def cluster() -> rounds.Round:
    """Each view reads what the other has written. On Redis, a plain client stands for the cluster client."""
    plain = connect(PORTS[0])
    nodes = [ClusterNode("127.0.0.1", port) for port in CLUSTER_PORTS]
    direct = redis.RedisCluster(startup_nodes=nodes, decode_responses=True) if nodes else plain
    keys = [f"item:{index}" for index in range(30)]

    def play(number: int) -> str:
        plain.mset(dict.fromkeys(keys, f"plain {number}"))
        seen_directly = sum(direct.get(key) == f"plain {number}" for key in keys)
        for key in keys:
            direct.set(key, f"direct {number}")
        seen_plainly = plain.mget(keys).count(f"direct {number}")
        counted = rounds.awaiting(len(keys), keys_by_redis_cli if nodes else plain.dbsize)
        return f"{seen_directly} and {seen_plainly} values seen, {counted} keys counted"
    return lambda number: rounds.repeating(MOVING, lambda: play(number))


if __name__ == "__main__":
    rounds.main({"redis-py-caching": caching, "redis-py-cluster": cluster}, LOST)
