"""Moves clients from a Redis cluster of three to a LoomCache cluster of three, under 5,000 writes a second.

    KEYS=1000000 WRITING_S=60 tests/run tests/compatibility/differential/copying_migration.py PROGRAM

Prints the keys copied a second, the differing keys, and the pause: the time from the last write that Redis acknowledged
to the first that LoomCache did.
"""

import concurrent.futures
import os
import random
import threading
import time

from copying_fixture import SEED, Copying, differences, main, owners, run_in_cluster, slot_of, wait
from loomtools import resp
from loomtools.server import Server

KEYS = int(os.environ.get("KEYS", 10_000))
WRITING_S = float(os.environ.get("WRITING_S", 3))
WRITES_PER_S = 5000
WRITES_AT_ONCE = 50
WRITES = ("SET key:{0} {1}", "APPEND key:{0} {1}", "DEL key:{0}", "EXPIRE key:{0} 9000", "INCR counter:{1}",
          "RPUSH list:{1} {0}", "LPOP list:{1}", "HINCRBY hash:{1} field {0}", "ZINCRBY zset:{1} 1 {0}")


def write(nodes: list[Server], stop: threading.Event) -> tuple[float, float]:
    """Returns the writes a second, and the time of the last reply."""
    ports, chance, began, count = owners(nodes[0]), random.Random(SEED), time.monotonic(), 0
    clients = {node.port: resp.Connection(node.port) for node in nodes}
    while not stop.wait(began + count / WRITES_PER_S - time.monotonic()):
        shares: dict[int, list[bytes]] = {port: [] for port in clients}
        for pattern in chance.choices(WRITES, k=WRITES_AT_ONCE):
            line = pattern.format(chance.randrange(KEYS), chance.randrange(1000)).encode() + b"\r\n"
            shares[ports[slot_of(line.split()[1].decode())]].append(line)
        for port, lines in shares.items():
            clients[port].socket.sendall(b"".join(lines))
        for port, lines in shares.items():
            for _ in lines:
                clients[port].read()
        count, answered = count + WRITES_AT_ONCE, time.monotonic()
    for client in clients.values():
        client.close()
    return count / (answered - began), answered


class Migration(Copying):
    def test_no_key_differs(self) -> None:
        old, new = self.redis_cluster(), self.loomcache_cluster("")
        run_in_cluster(old[0], [f"SET key:{n} {n:0100}{' EX 9000' * (n % 2)}" for n in range(KEYS)])
        stop = threading.Event()
        writer = self.enterContext(concurrent.futures.ThreadPoolExecutor()).submit(write, old, stop)
        self.addCleanup(stop.set)
        began = time.monotonic()
        tool = self.follow(old[0], new[0])
        copy_s = time.monotonic() - began
        time.sleep(WRITING_S)
        stop.set()
        rate, last_reply = writer.result()
        output = tool.finish()
        wait(lambda: any(node.answers("SET", "moved", 1) for node in new), "the first write")
        pause_s = time.monotonic() - last_reply
        run_in_cluster(old[0], ["SET moved 1"])
        found = differences(old, new)
        print(f"{output}{KEYS} keys in step after {copy_s:.1f} s ({KEYS / copy_s:.0f} keys/s), {rate:.0f} writes/s,"
              f" pause {pause_s * 1000:.0f} ms, {len(found)} differing keys")
        self.assertEqual(found[:5], [])


if __name__ == "__main__":
    main()
