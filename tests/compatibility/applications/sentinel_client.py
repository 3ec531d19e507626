"""Writes through Sentinel, as tests/run measure sentinel-clients drives it: sentinel_client.py redis-py PORT..."""

import contextlib
import os
import sys
import time

import redis

client = redis.Sentinel([("127.0.0.1", int(port)) for port in sys.argv[2:]]).master_for("mymaster")
number = 0
while True:
    with contextlib.suppress(redis.ConnectionError):
        client.sadd(f"{sys.argv[1]}:{number % int(os.environ['KEYS'])}", number)
        print(number, time.time(), flush=True)
        number += 1
    time.sleep(0.005)
