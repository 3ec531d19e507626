"""A replay of StackExchange.Redis for tests/run measure one-address: replayed_address_client.py NAME PORT

The library reads the role when it connects and then every 60 s, here every second. It fails each write while that
role is a replica's. It reconnects when its connection is closed, or has been silent for four of its timeouts of 5 s.
"""

import contextlib
import itertools
import os
import sys
import time

from loomtools import resp

name, port = sys.argv[1], int(sys.argv[2])
numbers = itertools.count()


def report(event: str, number: int) -> None:
    os.write(1, f"{event} {number} {time.time()}\n".encode())


def write(client: resp.Connection) -> None:
    while True:
        is_master = resp.parse_info(client.call("INFO", "replication"))["role"] == "master"
        for number in itertools.islice(numbers, 50):
            event = "error"
            try:
                if is_master:
                    client.call("SADD", name, number)
                    event = "wrote"
            finally:
                report(event, number)
            time.sleep(0.02)


while True:
    with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(port, timeout=20) as connection:
        write(connection)
    time.sleep(0.05)
