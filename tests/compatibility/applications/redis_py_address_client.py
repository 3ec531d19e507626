"""redis-py for tests/run measure one-address, which describes the output: redis_py_address_client.py NAME PORT"""

import os
import sys
import threading
import time

import redis

name, port = sys.argv[1], int(sys.argv[2])


def report(event: str, number: int) -> None:
    os.write(1, f"{event} {number} {time.time()}\n".encode())


def listen() -> None:
    subscriber = redis.Redis("127.0.0.1", port, protocol=3).pubsub(ignore_subscribe_messages=True)
    subscriber.subscribe("news")
    while True:
        try:
            for message in subscriber.listen():
                report("message", int(message["data"]))
        except redis.RedisError:
            report("error", 0)


threading.Thread(target=listen, daemon=True).start()
client = redis.Redis("127.0.0.1", port, protocol=3)
for number in range(10**6):
    try:
        client.sadd(name, number)
        report("wrote", number)
    except redis.RedisError:
        report("error", number)
    time.sleep(0.02)
