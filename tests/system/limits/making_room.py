"""Work on full nodes gets its memory, or changes nothing. The commands go through the last node."""

import argparse
import concurrent.futures
import functools
import itertools
import pathlib
import random
import shutil
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

import fixture
from fixture import MB
from loomtools import resp
from loomtools.container import limit_file_of
from loomtools.memory_load import fill_reserve
from loomtools.server import Server
from loomtools.wait import wait_until
from values import Command

CACHE = ("--profile", "cache")
EVICTS_FILLER = (*CACHE, "--maxmemory-policy", "volatile-lhd")  # Another cache might evict the keys under test.
STORE = ("--rdb-save", "no", "--wal-segment-size", "8mb")
RELOADING = (*STORE, "--election-timeout-ms", "1000")  # After a failed load, it leads only after a timeout.
TIERED = (*STORE, "--tiering", "yes")
TAKE = "local all = redis.call('lrange', KEYS[1], 0, -1) redis.call('del', KEYS[1]) redis.call('incr', KEYS[2]) " \
       "return all"


class Nodes:
    def __init__(self, servers: Sequence[Server], options: argparse.Namespace) -> None:
        self.servers, self.options = servers, options
        self.bytes: int = options.limit_mb * MB

    def send(self, commands: Sequence[Command]) -> list[Any]:
        with resp.Connection(self.servers[-1].port, timeout=self.options.timeout) as client:
            client.send_all(commands)
            return [client.read_or_error() for _ in commands]

    def run(self, commands: Sequence[Command]) -> list[Any]:
        replies = self.send(commands)
        for reply in replies:
            if isinstance(reply, resp.ReplyError):
                raise reply
        return replies

    def call(self, *command: Any) -> Any:
        return self.run([command])[0]

    def copy(self, source: str, count: int, batch: int = 20) -> list[str]:
        keys = [f"{{{source}}}:{number}" for number in range(count)]
        for first in range(0, count, batch):
            self.run([("COPY", source, key) for key in keys[first:first + batch]])
        return keys

    def fill_level(self) -> float:
        memory = self.servers[-1].info("memory")
        return int(memory["used_memory_dataset"]) / int(memory["maxmemory"])

    def request_bytes(self) -> int:
        """The size of a request or reply that succeeds however full the nodes are."""
        return min(int(node.info("memory")["maxmemory_request"]) for node in self.servers)

    def fill(self) -> None:
        for number in range(8):
            self.call("SET", f"page{number}", "p" * 8000, "EX", 86400)
            self.copy(f"page{number}", self.bytes // 8000 // 8, batch=100)

    def fill_store(self, tag: str) -> None:
        self.call("SET", f"{{{tag}}}page", "p" * 8000)
        self.refill_store(tag)

    def refill_store(self, tag: str) -> None:
        for first in range(0, self.bytes // 8000, 100):
            self.send([("COPY", f"{{{tag}}}page", f"{{{tag}}}{first + number}") for number in range(100)])
        with resp.Connection(self.servers[-1].port, timeout=self.options.timeout) as client:
            keys = (f"{{{tag}}}reserve{number}".encode() for number in range(self.bytes // 8000))
            fill_reserve(client, keys, b"p" * 8000)

    def follower(self) -> Server:
        return next(node for node in self.servers[:-1] if node.call("ROLE")[0] != b"master")

    def restart(self, limit_mb: int) -> None:
        for node in self.servers:
            node.kill()
        for node in self.servers:
            limit_file_of(node).write_text(str(limit_mb * MB))
            node.start()
        for node in self.servers:
            wait_until(lambda: node.answers("DBSIZE") is not None, self.options.timeout, f"{node.name} has loaded")


def expect(found: object, expected: object, what: str) -> None:
    if found != expected:
        raise RuntimeError(f"{what}: {str(found)[:200]} instead of {str(expected)[:80]}")


def is_refusal(reply: object) -> bool:
    return isinstance(reply, resp.ReplyError) and "OOM" in str(reply)


def take_a_list(nodes: Nodes) -> None:
    elements = [b"%01000d" % number for number in range(nodes.request_bytes() // 1100)]
    steps: list[Command] = [("LRANGE", "list", 0, -1), ("DEL", "list"), ("INCR", "taken"), ("EXEC",)]
    forms: dict[str, Callable[[], Any]] = {
        "a script": lambda: nodes.call("EVAL", TAKE, 2, "list", "taken"),
        "a transaction": lambda: nodes.run([("MULTI",), *steps])[-1][0],
        "behind WATCH, INFO and PUBLISH":
            lambda: nodes.run([("WATCH", "absent"), ("MULTI",), ("INFO",), ("PUBLISH", "c", ""), *steps])[-1][2],
        "behind CONFIG": lambda: nodes.run([("MULTI",), ("CONFIG", "GET", "hz"), *steps])[-1][1],
        "before WAIT": lambda: nodes.run([("MULTI",), *steps[:-1], ("WAIT", 0, 0), ("EXEC",)])[-1][0],
    }
    for name, take in forms.items():
        nodes.call("FLUSHALL")
        nodes.fill()
        for first in range(0, len(elements), 50):
            nodes.call("RPUSH", "list", *elements[first:first + 50])
        expect(take(), elements, name)
        expect(nodes.run([("EXISTS", "list"), ("GET", "taken")]), [0, b"1"], f"after {name}")


def store_a_large_value(nodes: Nodes) -> None:
    for node in nodes.servers:
        nodes.fill()
        node.call("SET", "large", bytes(nodes.bytes // 16))
        node.call("DEL", "large")


def use_cold_values(nodes: Nodes) -> None:
    value = b"-" * 100_000
    nodes.call("SET", "value", value)
    keys = nodes.copy("value", nodes.bytes // 6 // len(value))
    read, changed = keys[::2], keys[1::2]
    nodes.fill()
    expect(nodes.call("MGET", *read), [value] * len(read), "MGET")
    nodes.call("EVAL", "for _, key in ipairs(ARGV) do redis.call('append', key, '+') end", 0, *changed)
    expect(set(nodes.run([("SETRANGE", key, 0, "") for key in changed])), {len(value) + 1}, "the script's values")


def decode_cold_sets(nodes: Nodes) -> None:
    nodes.call("SADD", "set", *range(10_000))
    keys = nodes.copy("set", nodes.bytes * 3 // 2 // nodes.call("MEMORY", "USAGE", "set"), batch=2)
    for command in "SISMEMBER", "SREM":
        expect(set(nodes.run([(command, key, 5) for key in keys])), {1}, command)


def replay_an_entry_larger_than_memory(nodes: Nodes) -> None:
    nodes.restart(4 * nodes.options.limit_mb)
    nodes.call("SET", "bits", bytes(500_000))
    keys = nodes.copy("bits", nodes.bytes // 500_000, batch=4)
    for node in nodes.servers:
        fixture.save(node, nodes.options.timeout)
    nodes.run([("MULTI",), *(("APPEND", key, "+") for key in keys), ("EXEC",)])
    for _ in range(2):
        nodes.restart(nodes.options.limit_mb)
        expect(set(nodes.run([("SETRANGE", key, 0, "") for key in keys])), {500_001}, "the lengths")
        fixture.save(nodes.servers[-1], nodes.options.timeout)


def list_cold_hashes(nodes: Nodes) -> None:
    nodes.run([("HSET", f"cart:{number}", "total", 1, "items", "i" * 4000) for number in range(200)])
    nodes.fill()
    script = "local n = 0 for _, key in ipairs(redis.call('keys', 'cart:*')) do " \
             "n = n + redis.call('hget', key, 'total') end return n"
    expect(nodes.call("EVAL", script, 0), 200, "the sum")


def grow_in_small_steps(nodes: Nodes) -> None:
    """A full store refuses pending entries in time, and still acknowledges them."""
    nodes.call("EVAL", "for i = 1, 10000 do redis.call('xadd', KEYS[1], i .. '-0', 'n', 1) end", 1, "events")
    groups = range(nodes.options.limit_mb)
    nodes.run([("XGROUP", "CREATE", "events", group, 0) for group in groups])
    nodes.fill_store("events")
    for group in groups:
        read = ("XREADGROUP", "GROUP", group, "worker", "COUNT", 100, "STREAMS", "events", ">")
        if any(is_refusal(nodes.send([read])[0]) for _ in range(100)):
            return expect(nodes.call("XACK", "events", 0, "1-0"), 1, "XACK")
    raise RuntimeError("no read was refused")


def add_deadlines(nodes: Nodes) -> None:
    """Once first deadlines have taken all room, others can be shortened, and consumers go on."""
    nodes.call("EVAL", "for i = 1, 1000 do redis.call('xadd', KEYS[1], i .. '-0', 'n', 1) end", 1, "events")
    nodes.call("XGROUP", "CREATE", "events", "group", 0)
    key_bytes = int(nodes.servers[-1].info("memory")["maxmemory"])
    batches = [range(first, first + 500) for first in range(0, key_bytes // 250, 500)]
    for keys in batches:
        nodes.send([("SET", f"key:{key}", "v" * 100) for key in keys])
    nodes.fill_store("events")
    for keys in batches:
        if is_refusal(nodes.send([("EXPIRE", f"key:{key}", 3600) for key in keys])[-1]):
            expect(nodes.run([("EXPIRE", "key:0", 600), ("EXPIRE", f"key:{keys[-1]}", 0)]), [1, 1], "shorter deadlines")
            nodes.run([("XREADGROUP", "GROUP", "group", "worker", "COUNT", 10, "STREAMS", "events", ">")] * 100)
            return
    raise RuntimeError("no deadline was refused")


def read_above_a_lower_limit(nodes: Nodes) -> None:
    nodes.call("HSET", "page", "body", "b" * 200_000)
    nodes.copy("page", nodes.bytes // 3 // 200_000)
    nodes.call("CONFIG", "SET", "maxmemory-process", nodes.bytes * 3 // 8)
    wait_until(lambda: is_refusal(nodes.send([("SET", "more", 1)])[0]), nodes.options.timeout, "the limit applies")
    expect(nodes.run([("HGET", "page", "body")] * 3), [b"b" * 200_000] * 3, "large reads")


def refuse_whole_units(nodes: Nodes) -> None:
    nodes.run([("SET", "value", "v" * MB), ("SET", "kept", 1)])
    reads = [("GET", "value")] * nodes.options.limit_mb
    script = "redis.call('del', 'kept') pcall(string.rep, 'x', ARGV[1]) return redis.call('del', 'value')"
    units: list[list[Command]] = [[("MULTI",), ("DEL", "kept"), *reads, ("DEL", "value"), ("EXEC",)],
                                  [("EVAL", script, 0, nodes.bytes)]]
    for unit in units:
        expect(is_refusal(nodes.send(unit)[-1]), True, "a refusal")
        expect(nodes.call("EXISTS", "kept", "value"), 2, "the keys that are left")
    # This one cannot be tried or undone as a whole, but no deletion may follow a failed read.
    change = ("CONFIG", "SET", "hz", 10)
    nodes.send([("MULTI",), change, ("EVAL", "return", 0), *reads, change, ("DEL", "value"), ("EXEC",)])
    expect(nodes.call("EXISTS", "value"), 1, "the value whose reads have failed")
    nodes.fill_store("value")
    expect(is_refusal(nodes.send([("MULTI",), ("DEL", "kept"), change, *reads, ("EXEC",)])[-1]), True, "a refusal")
    expect(nodes.call("EXISTS", "kept"), 1, "the key that was deleted before CONFIG")


def reply_once(nodes: Nodes) -> None:
    """A reply that fits only once is not copied on its way, whatever is around it."""
    count = nodes.bytes // 2 // MB
    nodes.call("SET", "value", bytes(MB))
    script = "local all, value = {}, redis.call('get', KEYS[1]) for i = 1, ARGV[1] do all[i] = value end return all"
    read: Command = ("EVAL", script, 1, "value", count)
    forms: dict[str, tuple[list[Command], Callable[[list[Any]], Any]]] = {
        "a script": ([read], lambda replies: replies[0]),
        "with WATCH": ([("WATCH", "absent"), ("MULTI",), read, ("EXEC",), ("PING",)], lambda replies: replies[3][0]),
        "with SELECT": ([("MULTI",), ("SELECT", 0), read, ("INFO",), ("EXEC",)], lambda replies: replies[4][1]),
    }
    for name, (commands, find) in forms.items():
        expect(find(nodes.run(commands)) == [bytes(MB)] * count, True, f"the reply {name} is right")
    reads = [("MGET", *["value"] * count)]
    replies = nodes.send([("MULTI",), *reads, ("CONFIG", "SET", "hz", 10), *reads, ("EXEC",)])[-1]
    expect(is_refusal(replies[2]) and replies[0] == [bytes(MB)] * count, True, "only the second read is refused")
    nodes.call("SET", "short", bytes(100))
    replies = nodes.send([("MULTI",), *[("GET", "short")] * (nodes.bytes // 200), ("EXEC",)])
    expect(any(map(is_refusal, replies)), True, "a refusal of a long queue or its replies")
    nodes.call("SET", "short", bytes(120))  # The queue fits, but not the replies.
    reply = nodes.send([("MULTI",), *[("GET", "short")] * (nodes.bytes // 260), ("EXEC",)])[-1]
    expect(is_refusal(reply), True, f"a refusal of many short replies, but {str(reply)[:80]}")


def reply_through_a_follower(nodes: Nodes) -> None:
    """The follower is smaller than the leader. It can hold the reply once, but not twice."""
    count = nodes.bytes * 2 // 5 // MB
    nodes.call("SET", "value", bytes(MB))
    follower = nodes.follower()
    others = [node for node in nodes.servers if node is not follower]
    for node in others:
        limit_file_of(node).write_text(str(2 * nodes.bytes))
    wait_until(lambda: all(int(node.info("memory")["maxmemory_process"]) > nodes.bytes for node in others),
               nodes.options.timeout, "the other nodes have noticed their size")
    with resp.Connection(follower.port, timeout=nodes.options.timeout) as client:
        replies = client.call_all([("MULTI",), ("MGET", *["value"] * count), ("DEL", "value"), ("EXEC",)])
    expect(replies[-1] == [[bytes(MB)] * count, 1], True, "the reply is right")


def queue_many_commands(nodes: Nodes) -> None:
    """Across partitions, the plan of a transaction takes several times as much as its queue."""
    promised = nodes.request_bytes() // 2 // 320
    for count in promised, nodes.bytes // 1300:
        nodes.fill()
        replies = nodes.send([("MULTI",), *(("SET", f"key:{key}", count) for key in range(count)), ("EXEC",)])
        if count == promised or not any(map(is_refusal, replies)):
            expect(replies[-1], ["OK"] * count, "EXEC")
    nodes.fill()
    keys = [f"absent:{key}" for key in range(promised)]
    expect(nodes.call("MGET", *keys), [None] * len(keys), "MGET")


def take_across_partitions(nodes: Nodes) -> None:
    """Values that are taken arrive, or else they stay."""
    value = bytes(100_000)
    for share in 0.5, 3, 6:  # Of the size that always succeeds. Across partitions, a value counts twice.
        keys = [f"value:{number}" for number in range(int(nodes.request_bytes() * share) // len(value))]
        forms: dict[str, list[Command]] = {
            "GET": [("MULTI",), *(("GET", key) for key in keys), ("DEL", *keys), ("EXEC",)],
            "MGET": [("WATCH", "absent"), ("MULTI",), ("MGET", *keys), ("DEL", *keys), ("EXEC",)],
            "BLMPOP": [("BLMPOP", 1, 4, "a", "b", "c", "list", "LEFT", "COUNT", len(keys))],
        }
        for name, commands in forms.items():
            nodes.call("FLUSHALL")
            nodes.fill()
            is_pop = name == "BLMPOP"
            for key in keys:
                nodes.call(*(("RPUSH", "list") if is_pop else ("SET", key)), value)
            if is_pop:
                urgent: list[Command] = [("RPUSH", "a", 1), ("LMPOP", 4, "a", "b", "c", "list", "LEFT", "COUNT", 1000)]
                expect(nodes.run(urgent)[1], [b"a", [b"1"]], "a small pop before the large list")
            reply = nodes.send(commands)[-1]
            left = nodes.call("LLEN", "list") if is_pop else nodes.call("EXISTS", *keys)
            if share > 1 and is_refusal(reply):
                expect(left, len(keys), f"the values after a refused {name}")
            else:
                expect(isinstance(reply, list), True, f"{name} of {share} gives {str(reply)[:80]}")
                taken = reply[1] if is_pop else reply[0] if name == "MGET" else reply[:-1]
                expect((taken == [value] * len(keys), left), (True, 0), f"the result of {name} of {share}")


def take_a_large_end(nodes: Nodes, is_list: bool) -> None:
    """The elements that a pop takes across partitions are far larger than the average one."""
    size, count = 200_000, nodes.bytes // 6 // 200_000
    large = ([b"%0*d" % (size, number)] for number in range(count))
    small = ([b"%d" % (first + number) for number in range(5000)] for first in range(0, 50_000, 5000))
    for score, elements in enumerate(itertools.chain(large, small)):
        if is_list:
            nodes.call("LPUSH", "queue", *elements)
        else:
            nodes.call("ZADD", "queue", *(word for element in elements for word in (score, element)))
    nodes.fill_store("full")
    pop, length = ("RPOP", "LLEN") if is_list else ("ZPOPMIN", "ZCARD")
    pop_any = ("LMPOP" if is_list else "ZMPOP", 4, "a", "b", "c", "queue", "RIGHT" if is_list else "MIN")
    forms: list[list[Command]] = [[(*pop_any, "COUNT", count)],
                                  [("MULTI",), ("DEL", "a", "b", "c"), *[(pop, "queue")] * count, ("EXEC",)]]
    for commands in forms:
        before = nodes.call(length, "queue")
        reply = nodes.send(commands)[-1]
        expect(is_refusal(reply) or isinstance(reply, list), True, f"{commands[0][0]} gives {str(reply)[:80]}")
        expect(before - nodes.call(length, "queue"), 0 if is_refusal(reply) else count, "the elements that have left")
    expect(len(nodes.call(*pop_any)[1]), 1, "a pop of one element")
    other_end = (*pop_any[:-1], "LEFT" if is_list else "MAX", "COUNT", count)
    expect(len(nodes.call(*other_end)[1]), count, "a pop of small elements from the other end")


def take_long_elements(nodes: Nodes, is_list: bool) -> None:
    """A full store keeps memory free for one long element, and not for one in each partition."""
    long = bytes(nodes.bytes // 32)
    keys = [f"queue{number}" for number in range(4)]
    add, length = ("RPUSH", "LLEN") if is_list else ("HSET", "HLEN")
    for key in keys:
        for field in 1, 2:
            nodes.call(add, key, *((long,) if is_list else (field, long)))
        nodes.call(add, key, *range(10, 2010))

    def take(key: str, field: int) -> Command:
        return ("LPOP", key, 1) if is_list else ("HGETDEL", key, "FIELDS", 1, field)

    nodes.fill_store("full")
    lengths = nodes.run([(length, key) for key in keys])
    reply = nodes.send([("MULTI",), *(take(key, 1) for key in keys), ("EXEC",)])[-1]
    if is_refusal(reply):
        expect(nodes.run([(length, key) for key in keys]), lengths, "the lengths after a refusal")
    else:
        expect(isinstance(reply, list), True, f"EXEC gives {str(reply)[:80]}")
        expect([each for each in reply if each != [long]], [], "the errors of EXEC")
    nodes.refill_store("full")
    reply = nodes.run([("MULTI",), ("DEL", "a", "b", "c"), take(keys[0], 2), ("EXEC",)])[-1]
    expect(reply[1], [long], "the only long element of a transaction")
    nodes.refill_store("full")
    replies = nodes.send([take(key, 2) for key in keys[1:]])
    expect([each for each in replies if each != [long]], [], "the errors of a pipeline")


def read_what_the_transaction_makes(nodes: Nodes) -> None:
    """No key is large before the transaction, or not the one that is read. Its replies arrive, or nothing changes."""
    count, long = nodes.bytes // MB, bytes(MB)
    nodes.run([("SET", "{r}old", long), ("XADD", "stream", "1-0", "field", long), ("SET", "kept", 1),
               *(("SET", f"room{number}", long) for number in range(3))])
    nodes.fill_store("full")
    nodes.call("DEL", "room0", "room1", "room2")
    forms: dict[str, list[Command]] = {
        "RENAME": [("RENAME", "{r}old", "{r}new"), *[("GET", "{r}new")] * count],
        "RPUSH": [("RPUSH", "list", long), *[("LRANGE", "list", 0, -1)] * count],
        "APPEND": [*[("APPEND", "text", long[:1000])] * 1000, *[("GET", "text")] * count],
        "XREAD": [("XREAD", "STREAMS", "stream", 0)] * count,
    }
    for name, commands in forms.items():
        replies = nodes.send([("MULTI",), ("DEL", "a", "b", "c", "kept"), *commands, ("EXEC",)])
        # A full store may refuse the writes that add data already when they are queued.
        refusable = replies if name in ("RPUSH", "APPEND") else replies[-1:]
        expect(any(map(is_refusal, refusable)), True, f"EXEC with {name} gives {str(replies[-1])[:80]}")
        expect(nodes.run([("EXISTS", "kept", "{r}old"), ("EXISTS", "{r}new", "list", "text")]), [2, 0], f"after {name}")


def drain_through_a_follower(nodes: Nodes, size: int) -> None:
    """The replies to one pipeline of pops exceed the free memory."""
    jobs = [b"%0*d" % (size, number) for number in range(nodes.bytes // 5 // size)]
    for job in jobs:
        nodes.call("RPUSH", "jobs", job)
    nodes.fill_store("full")
    with resp.Connection(nodes.follower().port, timeout=nodes.options.timeout) as client:
        expect(client.call_all([("LPOP", "jobs")] * len(jobs)), jobs, "the jobs")


def keep_order_while_waiting(nodes: Nodes) -> None:
    large = ("SETRANGE", "large", nodes.bytes // 12, "x")
    nodes.fill()
    nodes.run([("ACL", "SETUSER", "app", "on", "nopass", "~*", "+@all", "-keys"), ("AUTH", "app", ""),
               ("MULTI",), ("SET", "mark", 1), large, ("EXEC",), ("SELECT", 1)])
    expect(nodes.call("DEL", "mark", "large"), 2, "the keys in the transaction's database")
    nodes.fill()
    with resp.Connection(nodes.servers[0].port, timeout=60) as reader, resp.Connection(nodes.servers[0].port) as writer:
        reader.call("SUBSCRIBE", "done")
        writer.send_all([("EVAL", "redis.call(unpack(ARGV))", 0, *large), ("PUBLISH", "done", "")])
        reader.read()
        expect(nodes.call("DEL", "large"), 1, "the key that was written before the message")
    nodes.fill()
    flush: list[Command] = [("SET", "mark", 1), ("WATCH", "mark"), ("MULTI",), ("FLUSHDB",), large, ("EXEC",)]
    expect(nodes.run(flush)[-1] is not None, True, "a transaction runs whose own flush was undone")


def trim_a_full_store(nodes: Nodes) -> None:
    for _ in range(nodes.bytes // 14 // 50_000):
        nodes.call("RPUSH", "list", *["e" * 1000] * 50)
    nodes.run([("RPUSH", "numbers", *range(1000))] * 200)
    nodes.fill_store("list")
    nodes.call("EVAL", "redis.call('ltrim', KEYS[1], 0, 9)", 1, "numbers")
    expect(nodes.call("EVAL", "return #cjson.encode(string.rep('x', 3e5))", 0), 300_002, "a script's own memory")
    expect(nodes.run([("MULTI",), ("LTRIM", "list", 0, 9), ("LLEN", "list"), ("EXEC",)])[-1][1], 10, "the length")


def pass_large_arguments(nodes: Nodes) -> None:
    """A script that waited for the memory of its own request would keep it for 30 s."""
    nodes.fill_store("hash")
    script = "redis.call('rpush', KEYS[1], 1) redis.call('hset', KEYS[2], 'field', ARGV[1])"
    with resp.Connection(nodes.servers[-1].port, timeout=25) as client:
        for size in range(nodes.bytes // 200, nodes.bytes // 50, 100_000):
            client.send("EVAL", script, 2, "{hash}list", "hash", bytes(size))
            reply = client.read_or_error()
            expect(reply is None or str(reply).startswith("OOM"), True, f"the reply {reply}")
            client.call("DEL", "{hash}list", "hash")


def take_large_jobs(nodes: Nodes) -> None:
    job = bytes(1_800_000)
    for number in range(3):
        nodes.run([("HSET", f"{{jobs}}:{number}", "data", job), ("RPUSH", "jobs", f"{{jobs}}:{number}")])
    script = "local id = redis.call('lpop', KEYS[1]) local job = redis.call('hgetall', id) redis.call('del', id) " \
             "return job"
    nodes.fill_store("jobs")
    for _ in range(3):
        expect(nodes.call("EVAL", script, 1, "jobs"), [b"data", job], "the job")


def overwrite_while_a_follower_restarts(nodes: Nodes) -> None:
    """A store that is 93 % full takes writes that add nothing."""
    follower = nodes.follower()
    nodes.fill_store("page")
    for node in nodes.servers:
        fixture.save(node, nodes.options.timeout)
    budget = min(int(node.info("memory")["maxmemory_data"]) for node in nodes.servers)
    keys = nodes.call("KEYS", "*")
    while int(nodes.servers[-1].info("memory")["used_memory_dataset"]) > budget * 0.93:
        nodes.call("DEL", *(keys.pop() for _ in range(20)))

    def overwrite() -> None:
        nodes.run([("SET", key, "o" * 8000) for key in keys[:20]])

    def has_caught_up() -> bool:
        overwrite()
        return bool(nodes.run([("SET", "mark", 1), ("WAIT", 2, 10)])[1] == 2)
    follower.kill()
    for _ in range(200):
        overwrite()
    follower.start()
    wait_until(has_caught_up, nodes.options.timeout, "the follower has caught up")
    for _ in range(200):
        overwrite()


def replay_shifting_sizes(nodes: Nodes) -> None:
    """The holes of a follower's replay cost its master no key."""
    chance = random.Random(1)
    keys: list[str] = []
    for size in 800, 3400, 1700:
        chance.shuffle(keys)
        nodes.run([("DEL", keys.pop()) for _ in range(len(keys) // 2)])
        while nodes.fill_level() < 0.85:
            keys += [f"{size}:{len(keys) + number}" for number in range(50)]
            nodes.run([("SET", key, bytes(chance.randint(size // 4, size * 7 // 4))) for key in keys[-50:]])
    expect(nodes.run([("SET", "mark", 0), ("WAIT", 2, 60_000)])[1], 2, "the followers that have the whole log")
    wait_until(lambda: all(node.info("memory")["active_defrag_running"] == "0" for node in nodes.servers),
               nodes.options.timeout, "the holes are closed")
    count, follower = nodes.call("DBSIZE"), nodes.follower()
    for _ in range(3):
        follower.kill()
        follower.start()
        wait_until(lambda: nodes.call("INCR", "mark") and follower.passes_readiness(), nodes.options.timeout,
                   "the follower has replayed its log")
    expect(nodes.call("DBSIZE"), count, "the keys")


def write_beside_a_small_follower(nodes: Nodes) -> None:
    nodes.call("SET", "page", bytes(8000))
    nodes.copy("page", nodes.bytes // 3 // 8000, batch=100)
    follower = nodes.follower()
    follower.kill()
    limit_file_of(follower).write_text(str(nodes.bytes // 2))
    follower.start()
    wait_until(lambda: "does not fit" in follower.log(), nodes.options.timeout, "the follower gives up")
    wait_until(lambda: nodes.send([("SET", "page", "new")]) == ["OK"], nodes.options.timeout, "a write is admitted")


def start_in_less_memory(nodes: Nodes) -> None:
    """Each list is whole or evicted, and an evicted one never returns."""
    nodes.restart(4 * nodes.options.limit_mb)
    nodes.call("RPUSH", "list", *["e" * 1000] * 20)
    keys = nodes.copy("list", nodes.bytes // 16_000, batch=100)
    fixture.save(nodes.servers[0], nodes.options.timeout)
    chance = random.Random(1)
    for key in keys:
        other = chance.choice(keys)
        nodes.run([("RPUSH", key, "n" * 8000), *[("LMOVE", key, other, "LEFT", "LEFT")] * (chance.random() < 0.2)])
    lengths = dict(zip(keys, nodes.run([("LLEN", key) for key in keys])))
    for limit_mb in nodes.options.limit_mb, 4 * nodes.options.limit_mb:
        nodes.restart(limit_mb)
        found = dict(zip(keys, nodes.run([("LLEN", key) for key in keys])))
        expect([key for key in keys if found[key] not in (0, lengths[key])], [], "the wrong lists")
        expect(sum(map(bool, found.values())) > len(keys) // 10, True, "a tenth of the lists are left")
        lengths = found


def turn_tiering_on_in_less_memory(nodes: Nodes, after_failed_load: bool = True) -> None:
    """The checkpoint is from before tiering. Half of each value compresses."""
    def value_of(number: int) -> bytes:
        return random.Random(number).randbytes(20_000) + bytes(20_000)

    node = nodes.servers[0]
    nodes.restart(6 * nodes.options.limit_mb)
    batches = [range(first, first + 50) for first in range(0, nodes.bytes // 20_000, 50)]
    for numbers in batches:
        nodes.run([("SET", number, value_of(number)) for number in numbers])
    fixture.save(node, nodes.options.timeout)
    if after_failed_load:
        node.kill()
        limit_file_of(node).write_text(str(nodes.bytes))
        node.start()
        wait_until(lambda: b"loading_blocked_by" in (node.answers("INFO", "persistence") or b""),
                   nodes.options.timeout, "the load fails")
        nodes.call("CONFIG", "SET", "tiering", "yes")
        wait_until(lambda: node.answers("DBSIZE") is not None, nodes.options.timeout, "the load succeeds")
        node.log_path.write_text("")  # The failed load was expected.
    node.command += ["--tiering", "yes"]
    for _ in "before", "after":
        nodes.restart(nodes.options.limit_mb)
        for numbers in batches:
            expect(nodes.run([("GET", number) for number in numbers]), list(map(value_of, numbers)), "the values")
        nodes.call("SET", "changed", 1)
        fixture.save(node, nodes.options.timeout)


def load_a_larger_file(nodes: Nodes) -> None:
    node = nodes.servers[0]
    nodes.restart(4 * nodes.options.limit_mb)
    nodes.run([("SET", "page", bytes(8000)), ("SET", "large", bytes(nodes.bytes // 12))])
    count = len(nodes.copy("page", nodes.bytes // 8000, batch=100) + nodes.copy("large", 8, batch=1)) + 2
    nodes.call("SAVE")
    node.kill()
    for path in pathlib.Path(node.directory).iterdir():
        if path.name != "dump.rdb":
            shutil.rmtree(path) if path.is_dir() else path.unlink()
    nodes.restart(nodes.options.limit_mb)
    if node.info("tiering")["tiering_mode"] == "yes":
        expect(nodes.call("DBSIZE"), count, "the keys")
    else:
        expect(count // 20 < nodes.call("DBSIZE") < count, True, "a part of the keys is left")


def write_after_a_pause(nodes: Nodes) -> None:
    """Nothing is evicted during the pause. The write then gets more room than the pool has."""
    nodes.fill()
    size = nodes.bytes // 4
    expect(nodes.run([("CLIENT", "PAUSE", 3000, "WRITE"), ("SETRANGE", "large", size - 1, "x")])[1], size, "the length")


def write_and_read_in_pipelines(nodes: Nodes) -> None:
    def work(number: int) -> None:
        with resp.Connection(nodes.servers[number % len(nodes.servers)].port, timeout=nodes.options.timeout) as client:
            client.call_all([("SET", number, bytes(400_000)), ("GET", number)] * 4)
    nodes.fill()
    with concurrent.futures.ThreadPoolExecutor(30) as pool:
        list(pool.map(work, range(30)))


def queue_large_transactions(nodes: Nodes) -> None:
    count = nodes.bytes // 16 // 1000
    commands: list[Command] = [("MULTI",), *(("SET", key, bytes(1000)) for key in range(count)), ("EXEC",)]
    request = b"".join(map(resp.encode, commands))

    def work(_: int) -> None:
        with resp.Connection(nodes.servers[-1].port, timeout=nodes.options.timeout) as client:
            client.socket.sendall(request)
            expect([client.read() for _ in commands][-1], ["OK"] * count, "EXEC")
    nodes.fill()
    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        list(pool.map(work, range(5)))


def pop_from_a_huge_cold_list(nodes: Nodes) -> None:
    for _ in range(nodes.bytes * 45 // 100 // 200_000):
        nodes.call("RPUSH", "jobs", *[bytes(2000)] * 100)
    nodes.fill()
    nodes.restart(nodes.options.limit_mb)
    expect(nodes.call("LPOP", "jobs"), bytes(2000), "the first job")


CASES: dict[str, tuple[Callable[[Nodes], None], Sequence[str]]] = {
    "take_from_cache": (take_a_list, EVICTS_FILLER),
    "take_from_tier": (take_a_list, TIERED),
    "large_value": (store_a_large_value, CACHE),
    "cold_values": (use_cold_values, TIERED),
    "cold_sets": (decode_cold_sets, TIERED),
    "cold_hashes": (list_cold_hashes, TIERED),
    "large_entry": (replay_an_entry_larger_than_memory, TIERED),
    "order": (keep_order_while_waiting, EVICTS_FILLER),
    "trim": (trim_a_full_store, STORE),
    "large_arguments": (pass_large_arguments, (*STORE, "--maxmemory-process", "90mb")),
    "large_jobs": (take_large_jobs, (*STORE, "--maxmemory-process", "90mb")),
    "follower_restart": (overwrite_while_a_follower_restarts, STORE),
    "replay_holes": (replay_shifting_sizes, (*STORE, "--maxmemory-policy", "allkeys-lru")),
    "small_follower": (write_beside_a_small_follower, STORE),
    "small_growth": (grow_in_small_steps, STORE),
    "deadlines": (add_deadlines, STORE),
    "lower_limit": (read_above_a_lower_limit, STORE),
    "whole_units": (refuse_whole_units, STORE),
    "single_reply": (reply_once, STORE),
    "forwarded_reply": (reply_through_a_follower, STORE),
    "take_across": (take_across_partitions, EVICTS_FILLER),
    "own_writes": (read_what_the_transaction_makes, STORE),
    "list_end": (functools.partial(take_a_large_end, is_list=True), STORE),
    "zset_end": (functools.partial(take_a_large_end, is_list=False), STORE),
    "long_heads": (functools.partial(take_long_elements, is_list=True), STORE),
    "long_fields": (functools.partial(take_long_elements, is_list=False), STORE),
    "drain": (functools.partial(drain_through_a_follower, size=100_000), STORE),
    "drain_long": (functools.partial(drain_through_a_follower, size=4 * MB), STORE),
    "less_memory": (start_in_less_memory, (*STORE, "--maxmemory-policy", "allkeys-lru")),
    "late_tiering": (turn_tiering_on_in_less_memory, RELOADING),
    "late_tiering_compressed": (turn_tiering_on_in_less_memory, (*RELOADING, "--compression", "yes")),
    "late_tiering_evicting": (functools.partial(turn_tiering_on_in_less_memory, after_failed_load=False),
                              (*STORE, "--maxmemory-policy", "allkeys-lru")),
    "larger_file": (load_a_larger_file, (*CACHE, "--rdb-save", "yes")),
    "larger_file_to_tier": (load_a_larger_file, (*CACHE, "--rdb-save", "yes", "--tiering", "yes")),
    "pause": (write_after_a_pause, CACHE),
    "pipelines": (write_and_read_in_pipelines, CACHE),
    "many_commands": (queue_many_commands, CACHE),
    "transactions": (queue_large_transactions, CACHE),
    "huge_cold_list": (pop_from_a_huge_cold_list, TIERED),
}
CLUSTER_CASES = {"follower_restart", "replay_holes", "small_follower", "forwarded_reply", "drain", "drain_long"}


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--partitions", type=int, help="use three nodes with that many partitions")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    parser.add_argument("--half", type=int, choices=(0, 1), help="run every second case, from this one on")
    options = parser.parse_args()
    fixture.enter()
    findings = fixture.Findings()
    for name in options.cases if options.half is None else options.cases[options.half::2]:
        case, settings = CASES[name]
        partitions = options.partitions or (1 if name in CLUSTER_CASES else 0)
        shape = {"view": "one-redis", "partitions": partitions, "serves": ["http"]} if partitions else {}
        began = time.monotonic()
        try:
            with fixture.contained(options, *settings, **shape) as fleet:
                if not all(limit_file_of(node).exists() for node in fleet.servers):
                    return fixture.SKIPPED
                fixture.start(fleet)
                case(Nodes(fleet.servers, options))
                for node in fleet.servers:
                    is_small = int(limit_file_of(node).read_text()) < options.limit_mb * MB
                    fits = "does not fit into memory," not in node.log()
                    expect(node.is_running() and (fits or is_small), True, "a node serves")
        except fixture.FAILURES as error:
            findings.add(name, error)
        print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
