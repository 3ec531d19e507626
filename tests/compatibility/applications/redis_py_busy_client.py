"""Writes from eight threads without a pause, and ends at its first error: redis_py_busy_client.py PORT"""

import sys
import threading
import time

import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

client = redis.Redis("127.0.0.1", int(sys.argv[1]), protocol=3, retry=Retry(NoBackoff(), 0))


def write() -> None:
    while True:
        client.incr("counter")


threads = [threading.Thread(target=write, daemon=True) for _ in range(8)]
for thread in threads:
    thread.start()
while all(thread.is_alive() for thread in threads):
    time.sleep(0.02)
sys.exit(1)
