"""Measures how long a cluster has only two copies after a pause of its master.

    tests/run measure pause build/release/loomcache

Three nodes hold one partition with values of 1 kB, and clients overwrite them all the time. The master stands still
for 1.5 s. The time runs from its return until it answers, from its own keys, a read of what its successor has written.
Only a pause that leaves writes uncommitted is costly, so the script repeats pauses until it has enough of those.
"""

import argparse
import contextlib
import os
import random
import signal
import threading
import time

from loomtools import resp
from loomtools.deployment import Deployment
from loomtools.server import Server
from loomtools.wait import wait_until

PAUSE_SECONDS = 1.5


def write(port: int, keys: int, value: str, done: threading.Event) -> None:
    while not done.is_set():
        with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(port) as connection:
            while not done.is_set():
                connection.call_all([("SET", f"page:{random.randrange(keys)}", value) for _ in range(100)])
        done.wait(0.02)


def has_value(node: Server, value: str) -> bool:
    with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(node.port) as connection:
        return bool(connection.call_all([("READONLY",), ("GET", "probe")])[1] == value.encode())
    return False


def leader_among(nodes: list[Server], value: str) -> Server:
    return wait_until(lambda: next((node for node in nodes if node.answers("SET", "probe", value)), None), 60,
                      "a node takes writes")


def pause_master(fleet: Deployment, value: str) -> float | None:
    """Returns None if the master had no write to take back."""
    master = leader_among(fleet.servers, "before")
    logged = len(master.log())
    master.signal(signal.SIGSTOP)
    time.sleep(PAUSE_SECONDS)
    leader_among([node for node in fleet.servers if node is not master], value)
    master.signal(signal.SIGCONT)
    began = time.monotonic()
    wait_until(lambda: has_value(master, value), 300, "the former master has its keys")
    seconds = time.monotonic() - began
    return seconds if "replaced" in master.log()[logged:] else None


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--keys", type=int, default=1_500_000)
    parser.add_argument("--profile", default="cache")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    value, done = os.urandom(500).hex(), threading.Event()
    with Deployment(options.program, view="redis-cluster", partitions=1, profile=options.profile) as fleet:
        with resp.Connection(leader_among(fleet.servers, "first").port, timeout=60) as connection:
            for first in range(0, options.keys, 1000):
                connection.call_all([("SET", f"page:{number}", value) for number in range(first, first + 1000)])
        for port in fleet.ports * 2:
            threading.Thread(target=write, args=(port, options.keys, value, done), daemon=True).start()
        times: list[float] = []
        for number in range(40 * options.rounds):
            fleet.wait_settled()
            if (seconds := pause_master(fleet, str(number))) is not None:
                times.append(seconds)
                print(f"pause {number + 1}: three copies after {seconds:.2f} s", flush=True)
            if len(times) == options.rounds:
                break
        done.set()


if __name__ == "__main__":
    main()
