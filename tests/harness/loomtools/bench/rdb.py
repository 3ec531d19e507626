"""Loading and writing an RDB file of 2 GB times --scale."""

import math
import os
import random
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from .. import real_redis, resp, server
from ..deployment import Deployment
from ..wait import POLL_SECONDS, wait_until
from . import measure, peers
from .memory import PeakMemory
from .table import Figure, Table

FILE_BYTES = 2_000_000_000
USERS_PER_CALL = 200
SESSIONS_PER_USER = 10
SESSION_BYTES = 200
RATE = 5000  # Per second, of GET and of SET each.
LIMIT_SECONDS = 900
SETTLE_SECONDS = 8  # Times --scale. Freeing the previous file disturbs the machine, which would flatter the ratio.

# Writes 25 keys for each user, and three large collections for every hundredth. The sessions have the names that
# bench_client uses, so its writes are spread over the whole heap.
POPULATE = f"""
local text, noise = ARGV[3], ARGV[4]
local function cut(source, size)
  local at = math.random(#source - size)
  return source:sub(at, at + size - 1)
end
local function add(command, key, count, element)
  local words = {{}}
  for n = 1, count do
    for _, word in ipairs({{element(n)}}) do words[#words + 1] = word end
  end
  redis.call(command, key, unpack(words))
end
local function field(n) return 'field' .. n, cut(noise, math.random(4, 40)) end
local function scored() return math.random(1e6), cut(noise, 12) end
math.randomseed(ARGV[1])
for user = ARGV[1], ARGV[2] do
  for n = user * {SESSIONS_PER_USER}, (user + 1) * {SESSIONS_PER_USER} - 1 do
    redis.call('set', string.format('key:%012d', n), cut(noise, {SESSION_BYTES}), 'ex', 1e6)
  end
  for n = 1, 4 do redis.call('set', 'page:' .. user .. ':' .. n, cut(text, math.random(500, 5000))) end
  for n = 1, 5 do redis.call('set', 'count:' .. user .. ':' .. n, math.random(1e6)) end
  for n = 1, 3 do add('hset', 'profile:' .. user .. ':' .. n, 10, field) end
  add('rpush', 'feed:' .. user, 20, function() return cut(text, 50) end)
  add('sadd', 'friends:' .. user, 30, function() return math.random(1e6) end)
  add('zadd', 'recent:' .. user, 20, scored)
  redis.call('xadd', 'events:' .. user % 10, '*', 'user', user, 'detail', cut(text, 80))
  if user % 100 == 0 then
    add('hset', 'index:' .. user, 1000, field)
    add('zadd', 'ranking:' .. user, 1000, scored)
    add('sadd', 'tags:' .. user, 1000, function() return cut(noise, 12) end)
  end
end
"""


class SourceFile:
    """An RDB file of mixed data, written by redis-server."""

    def __init__(self, options: Any, file_bytes: int = FILE_BYTES) -> None:
        self.directory = options.dir
        self.path = os.path.join(options.dir, "source.rdb")
        self.users = 0
        generator = random.Random(1)
        self.noise = generator.randbytes(1 << 19).hex()
        self.text = "".join(f'{{"id":{generator.randrange(10**6)},"title":"{generator.randbytes(8).hex()}",'
                            f'"price":{generator.random() * 100:.2f},"available":true}},' for _ in range(10_000))
        with real_redis.single(os.path.join(options.dir, "source"), "--bind", "127.0.0.1") as fleet:
            node = fleet.servers[0]
            bytes_per_call = self._grow(node, 1)
            size = self._grow(node, math.ceil(options.scaled(file_bytes) / bytes_per_call) - 1)
            self.keys = node.call("DBSIZE")
        self.label = f"{size / 1e6:,.0f} MB with {self.keys:,} keys"

    def _grow(self, node: server.Server, calls: int) -> int:
        """Adds users and returns the new size of the file."""
        for _ in range(calls):
            node.call("EVAL", POPULATE, 0, self.users, self.users + USERS_PER_CALL - 1, self.text, self.noise)
            self.users += USERS_PER_CALL
        node.call("SAVE", timeout=LIMIT_SECONDS)
        os.replace(os.path.join(node.directory, "dump.rdb"), self.path)
        return os.path.getsize(self.path)

    def fleet(self, program: str) -> Deployment:
        """Returns a server that will find the file at its first start. Neither program keeps a log."""
        directory = tempfile.mkdtemp(dir=self.directory)
        os.link(self.path, os.path.join(directory, "dump.rdb"))
        settings = ["--bind", "127.0.0.1", "--appendonly", "no", "--save", ""]
        return Deployment(program, settings, until="created", directory=directory)

    def load(self, node: server.Server) -> float:
        """Starts the server and returns the seconds until its first successful read."""
        def can_read() -> bool:
            node.check_ended()
            return node.answers("EXISTS", "feed:0") is not None
        began = time.monotonic()
        node.start()
        wait_until(can_read, LIMIT_SECONDS, "the file is loaded", POLL_SECONDS)
        seconds = time.monotonic() - began
        assert node.call("DBSIZE") == self.keys, f"{node.name} has not loaded every key"
        return seconds


def _programs(options: Any) -> dict[str, str]:
    return {"LoomCache": server.loomcache_path()} | peers.chosen(options.peer)


def load(options: Any, table: Table) -> None:
    """The file is in the page cache for all servers."""
    file = SourceFile(options)

    def run(_: str, program: str) -> measure.Sample:
        with file.fleet(program) as fleet:
            node = fleet.servers[0]
            return measure.Sample(seconds=file.load(node), cpu=node.cpu_seconds(), peak=node.peak_rss_bytes() / 1e6)
    for name, sample in measure.interleaved(options.rounds, _programs(options), run).items():
        table.line({"load": file.label, "system": name, "s to the first read": sample["seconds"],
                    "CPU s": sample["cpu"], "peak resident MB": sample["peak"]})


def _bgsave(node: server.Server) -> float:
    """Returns its duration in seconds."""
    began = time.monotonic()
    node.call("BGSAVE")
    with resp.Connection(node.port) as client:
        wait_until(lambda: b"rdb_bgsave_in_progress:0" in client.call("INFO", "persistence"),
                   LIMIT_SECONDS, "BGSAVE ends", POLL_SECONDS)
    assert resp.info(node.port)["rdb_last_bgsave_status"] == "ok", f"BGSAVE of {node.name} failed"
    return time.monotonic() - began


def _under_load(fleet: Deployment, keys: int, seconds: float, saves: bool) -> measure.Sample:
    node = fleet.servers[0]
    before = node.rss_bytes()
    with PeakMemory(node) as memory, ThreadPoolExecutor(2) as pool:
        clients = {name: pool.submit(measure.bench_client, fleet.nodes(), operation=name, rate=RATE, keys=keys,
                                     seconds=max(1, round(seconds)), value_bytes=SESSION_BYTES)
                   for name in ("get", "set")}
        time.sleep(0.1)  # The clients must be running when Redis forks.
        duration = _bgsave(node) if saves else 0
    latencies = {name: client.result()["p999"] for name, client in clients.items()}
    return measure.Sample(latencies, seconds=duration, before=before / 1e6, peak=memory.peak / 1e6)


def _save_rounds(options: Any, file: SourceFile, program: str) -> dict[str, Figure]:
    """Latencies are medians. Memory is the highest peak, against the use before any save."""
    keys = file.users * SESSIONS_PER_USER
    with file.fleet(program) as fleet:
        load_seconds = file.load(fleet.servers[0])
        # The load lasts as long as the previous save, so that quiet time does not dilute the percentile.
        quiet, busy = [], [_under_load(fleet, keys, 1, saves=True)]
        for _ in range(options.rounds):
            time.sleep(max(1, SETTLE_SECONDS * options.scale))
            quiet.append(_under_load(fleet, keys, busy[-1]["seconds"], saves=False))
            busy.append(_under_load(fleet, keys, busy[-1]["seconds"], saves=True))
    without, during = measure.median(quiet), measure.median(busy[1:])
    return {"s to the first read": load_seconds, "s for BGSAVE": during["seconds"],
            "GET p99.9 ms without": without["get"], "GET p99.9 ms during": during["get"],
            "SET p99.9 ms without": without["set"], "SET p99.9 ms during": during["set"],
            "MB before": busy[0]["before"], "peak MB": max(each["peak"] for each in busy)}


def save(options: Any, table: Table) -> None:
    file = SourceFile(options)
    for name, program in _programs(options).items():
        table.line({"save": file.label, "system": name} | _save_rounds(options, file, program))
