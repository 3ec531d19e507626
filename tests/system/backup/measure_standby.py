"""A drill: a standby follows over a slow link, changes places with its source twice, and outlives it.

    tests/run tests/system/backup/measure_standby.py SERVER_PROGRAM ADMIN_PROGRAM MEGABYTES [PARTITIONS]

Both sides are single servers that sync each write, or with PARTITIONS clusters of one node. A proxy delays the bytes
between them, and loses none.
"""

import asyncio
import collections
import contextlib
import ctypes
import json
import multiprocessing
import os
import pathlib
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

from loomtools import own_network, resp
from loomtools.bench.table import Table
from loomtools.ports import free_ports
from loomtools.wait import wait_until
from measure_undo import VALUE_BYTES, WAIT_SECONDS, admin, digest, output_of, running, seconds_of, write

ROUND_TRIP_SECONDS = 0.08
WRITES_PER_SECOND = 5_000_000 // VALUE_BYTES
BATCH = 50
LAG_SECONDS = 30
SETTINGS = ("--appendonly", "yes", "--appendfsync", "always", "--save", "", "--enable-debug-command", "local")


class SlowLink:
    """Leads from `address` to a port, and counts the bytes in both directions."""

    def __init__(self, target: int) -> None:
        self.target, self.port = target, free_ports(1)
        self.address = f"127.0.0.1:{self.port}"
        self.bytes = multiprocessing.RawValue(ctypes.c_int64)
        multiprocessing.get_context("fork").Process(target=lambda: asyncio.run(self.serve()), daemon=True).start()

    async def serve(self) -> None:
        await (await asyncio.start_server(self.connect, "127.0.0.1", self.port, limit=1 << 20)).serve_forever()

    async def connect(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(OSError), contextlib.closing(writer):
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self.target, limit=1 << 20)
            await asyncio.gather(self.delay(reader, far_writer), self.delay(far_reader, writer))

    async def delay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        queue: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(64)

        async def receive() -> None:
            with contextlib.suppress(OSError):
                while data := await reader.read(1 << 20):
                    await queue.put((time.monotonic() + ROUND_TRIP_SECONDS / 2, data))
            await queue.put((0, b""))
        receiver = asyncio.create_task(receive())
        with contextlib.closing(writer):
            while (item := await queue.get())[1]:
                await asyncio.sleep(item[0] - time.monotonic())
                self.bytes.value += len(item[1])
                writer.write(item[1])
                await writer.drain()
        await receiver


class Writer(threading.Thread):
    """Writes at a steady rate to the first of the servers that takes writes. Each batch counts `batches`."""

    def __init__(self, ports: list[int], keys: int) -> None:
        super().__init__(daemon=True)
        self.clients = collections.deque(resp.Connection(port, timeout=WAIT_SECONDS) for port in ports)
        self.keys = keys
        self.acknowledged: dict[int, float] = {}  # The time of each batch.
        self.is_paused = False

    def run(self) -> None:
        chance = random.Random(3)
        due = time.monotonic()
        with contextlib.suppress(OSError, EOFError):
            while True:
                due = max(due + BATCH / WRITES_PER_SECOND, time.monotonic() - 0.1)
                time.sleep(max(due - time.monotonic(), 0))
                if self.is_paused:
                    continue
                commands = [*(("SET", f"key:{chance.randrange(self.keys)}", chance.randbytes(VALUE_BYTES // 2).hex())
                              for _ in range(BATCH)), ("INCR", "batches")]
                self.clients[0].send_all(commands)
                count = [self.clients[0].read_or_error() for _ in commands][-1]
                if isinstance(count, int):
                    self.acknowledged[count] = time.monotonic()
                else:
                    self.clients.rotate()

    def longest_pause_since(self, began: float) -> float:
        times = [each for each in list(self.acknowledged.values()) if each >= began]
        return max(later - earlier for earlier, later in zip(times, times[1:]))


def lags_of(writer: Writer, standby: int) -> list[float]:
    """The time from each batch's reply until a read of the standby shows it."""
    seen: dict[int, float] = {}
    with resp.Connection(standby, timeout=WAIT_SECONDS) as client:
        last = int(client.call("GET", "batches"))
        end = time.monotonic() + LAG_SECONDS
        while time.monotonic() < end:
            count = int(client.call("GET", "batches"))
            seen |= dict.fromkeys(range(last + 1, count + 1), time.monotonic())
            last = count
            time.sleep(0.002)
    return [at - writer.acknowledged[count] for count, at in seen.items()]


def batches_of(port: int) -> int:
    with contextlib.suppress(resp.ReplyError), resp.Connection(port, timeout=WAIT_SECONDS) as client:
        return int(client.call("GET", "batches") or 0)
    return 0


def await_batch(writer: Writer, standby: int) -> None:
    wanted = max(list(writer.acknowledged), default=1)
    wait_until(lambda: batches_of(standby) >= wanted, WAIT_SECONDS, "the standby has the writes")


@contextlib.contextmanager
def following(standby: int, link: SlowLink) -> Iterator[None]:
    with subprocess.Popen(admin(standby, "follow", link.address), stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.kill()


def shape(partitions: int) -> tuple[str, ...]:
    if partitions == 0:
        return ()
    port = free_ports(1)
    return ("--cluster-view", "one-redis", "--cluster-port", str(port), "--seeds", f"127.0.0.1:{port}",
            "--replication-factor", "1", "--partitions", str(partitions))


def drill(folder: pathlib.Path, megabytes: int, partitions: int = 0) -> dict[str, float]:
    keys = megabytes * 1_000_000 // VALUE_BYTES
    figures: dict[str, float] = {}
    with contextlib.ExitStack() as stack:
        one, pid = stack.enter_context(running(sys.argv[1], folder / "one", *SETTINGS, *shape(partitions)))
        two, _ = stack.enter_context(running(sys.argv[1], folder / "two", *SETTINGS, *shape(partitions)))
        links = {port: SlowLink(port) for port in (one, two)}
        write(one, list(range(keys)), seed=1)
        writer = Writer([one, two], keys)
        writer.start()
        stack.enter_context(following(two, links[one]))
        figures["the first copy, s"] = seconds_of(lambda: wait_until(
            lambda: seconds_of(lambda: await_batch(writer, two)) < 1, WAIT_SECONDS, "the standby has caught up"))
        lags = statistics.quantiles(lags_of(writer, two), n=100)
        figures |= {"lag at the median, ms": 1000 * lags[49], "lag at the p99, ms": 1000 * lags[98]}

        stack.enter_context(following(one, links[two]))
        began, bytes_before = time.monotonic(), sum(link.bytes.value for link in links.values())
        batches_before = len(writer.acknowledged)
        for standby, source in ((two, one), (one, two)):
            output_of(standby, "switchover", links[source].address, "--yes")
            time.sleep(3)
        figures["the longer pause of two switchovers, ms"] = 1000 * writer.longest_pause_since(began)
        written = (len(writer.acknowledged) - batches_before) * BATCH * VALUE_BYTES
        sent = sum(link.bytes.value for link in links.values()) - bytes_before
        figures["bytes on the link meanwhile ÷ bytes written"] = sent / written
        writer.is_paused = True
        time.sleep(1)
        await_batch(writer, two)
        assert digest(one) == digest(two)

        writer.is_paused = False
        time.sleep(5)
        os.kill(pid, signal.SIGKILL)
        writer.join()
        assert json.loads(output_of(two, "promote", "--yes", "--json"))["promoted"]
        times = writer.acknowledged
        figures["writes lost by a kill of the source, ms"] = 1000 * (times[max(times)] - times[batches_of(two)])
    return figures


if __name__ == "__main__":
    own_network.enter()
    table = Table()
    with tempfile.TemporaryDirectory() as temporary:
        for title, figure in drill(pathlib.Path(temporary), *map(int, sys.argv[3:])).items():
            table.line({"standby": title, "result": figure})
