"""python3-redis as a load of tests/run campaign: counters and lists, with the library's own retries.

  ordinary_redis_py.py HOST:PORT,HOST:PORT... SEED

It accepts start, stop and verify MS, like crash_client. A retry may push twice, so only losses count: each acknowledged
id must be in its list, and a counter must not be below its largest reply.
"""

import json
import logging
import sys
import threading
import time

from redis.cluster import ClusterNode, RedisCluster
from redis.exceptions import RedisClusterException, RedisError

WORKERS = 3
PAUSE_SECONDS = 0.005
# The library raises IndexError when a node that has just started lists no leader for any slot.
ERRORS = (RedisError, RedisClusterException, OSError, IndexError)


class Load:
    def __init__(self, nodes, seed):
        self.nodes = [ClusterNode(host, int(port)) for host, port in nodes]
        self.seed = seed
        self.round = 0
        self.threads = []

    def connect(self):
        while True:
            try:
                return RedisCluster(startup_nodes=self.nodes, socket_timeout=2.0,
                                    socket_connect_timeout=0.5)
            except ERRORS:
                if not self.running:
                    return None
                time.sleep(0.1)

    def start(self):
        self.round += 1
        self.running = True
        self.acknowledged = {}  # The ids for a list, or the largest reply for a counter.
        self.failed = [0] * WORKERS
        self.threads = [threading.Thread(target=self.work, args=(i,)) for i in range(WORKERS)]
        for thread in self.threads:
            thread.start()

    def work(self, worker):
        ids, largest = [], 0
        name = f"redis-py:{self.seed}:{self.round}:{worker}"
        client = self.connect()
        number = 0
        while self.running:
            number += 1
            try:
                largest = max(largest, client.incr(name + ":counter"))
                client.rpush(name + ":list", number)
                ids.append(number)
            except ERRORS:
                self.failed[worker] += 1
                time.sleep(0.02)
            time.sleep(PAUSE_SECONDS)
        self.acknowledged[name + ":counter"] = largest
        self.acknowledged[name + ":list"] = ids

    def stop(self):
        self.running = False
        for thread in self.threads:
            thread.join()

    def read(self, client, key, deadline):
        while True:
            try:
                if key.endswith(":list"):
                    return {int(item) for item in client.lrange(key, 0, -1)}
                return int(client.get(key) or 0)
            except ERRORS:
                if time.monotonic() > deadline:
                    raise
                time.sleep(0.1)

    def verify(self, seconds):
        deadline = time.monotonic() + seconds
        self.running = True
        client = self.connect()
        lost, operations, samples = 0, 0, []
        for key, told in self.acknowledged.items():
            stored = self.read(client, key, deadline)
            if isinstance(told, list):
                missing = [number for number in told if number not in stored]
                count = len(missing)
                operations += 2 * len(told)  # Each push with an increment before it.
            else:
                missing = [told]
                count = max(0, told - stored)
            lost += count
            if count:
                samples.append(f"python3-redis: {key} lost {count}: {missing[:5]}")
        client.close()
        return {"operations": operations + sum(self.failed), "acknowledged": operations,
                "lost": lost, "samples": samples}


def main():
    logging.disable()  # The library logs every retry.
    sys.unraisablehook = lambda _: None  # It also reports nodes that it could not connect to.
    load = Load([node.rsplit(":", 1) for node in sys.argv[1].split(",")], sys.argv[2])
    for line in sys.stdin:
        action, *arguments = line.split()
        answer = {}
        if action == "start":
            load.start()
        elif action == "stop":
            load.stop()
        elif action == "verify":
            answer = load.verify(float(arguments[0]) / 1000)
        print(json.dumps(answer), flush=True)


if __name__ == "__main__":
    main()
