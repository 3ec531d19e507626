"""What the pool promises on full nodes: requests within `maxmemory_request` succeed, and work evicts nothing."""

import argparse
import concurrent.futures
import contextlib
import itertools
import random
import resource
import signal
import socket
import sys
import time
from collections.abc import Callable, Sequence
from typing import Any

import fixture
from fixture import MB
from loomtools import resp
from loomtools.server import Server
from loomtools.wait import wait_until
from making_room import EVICTS_FILLER, STORE, TAKE, Nodes, expect, is_refusal
from values import Command

ELEMENT_BYTES = 1000
ARGUMENT_OVERHEAD_BYTES = 100  # See maxmemory_request in the manual.
PAGE_BYTES = 8000
PAGE = random.Random(1).randbytes(PAGE_BYTES // 3).ljust(PAGE_BYTES)  # It shrinks as text does.


class PromisedNodes(Nodes):
    """The keys `value`, `list` and `hash` have the promised size, and fillers take the rest."""

    def __init__(self, servers: Sequence[Server], options: argparse.Namespace, is_cache: bool) -> None:
        super().__init__(servers, options)
        self.is_cache = is_cache
        # Across partitions, everything counts twice.
        self.size = self.request_bytes() // (2 if (options.partitions or 1) > 1 else 1)
        self.value = bytes(self.size - 200)
        count = self.size // (ELEMENT_BYTES + ARGUMENT_OVERHEAD_BYTES)
        self.elements = [b"%0*d" % (ELEMENT_BYTES, number) for number in range(count)]
        self.fills = 0

    def total(self, section: str, field: str) -> int:
        return sum(int(node.info(section)[field]) for node in self.servers)

    def make_full(self) -> None:
        """Afterwards a cache has evicted, or a store has refused, and the sizes have come to rest."""
        evicted = self.total("stats", "evicted_keys")
        self.fills += 1
        pages = [f"page{self.fills}:{number}" for number in range(8)]
        expiry = ("EX", 86400) if self.is_cache else ()
        self.send([("SET", page, PAGE, *expiry) for page in pages])
        for first in range(0, self.bytes // PAGE_BYTES, 10):
            replies = self.send([("COPY", page, f"{{{page}}}{first + number}") for page in pages
                                 for number in range(10)])
            if is_refusal(replies[-1]) or (first % 100 == 0 and self.total("stats", "evicted_keys") > evicted):
                break
        self.wait_for_rest()

    def wait_for_rest(self) -> None:
        seen: list[tuple[float, int]] = []

        def rests() -> bool:
            seen.append((time.monotonic(), self.total("stats", "evicted_keys")))
            is_busy = self.total("persistence", "rdb_bgsave_in_progress") != 0
            return not is_busy and any(at < seen[-1][0] - 1.5 and count == seen[-1][1] for at, count in seen)
        wait_until(rests, self.options.timeout, "the nodes have come to rest")

    def evicted_bytes_of(self, work: Callable[[], object]) -> int:
        before = self.total("stats", "evicted_keys")
        work()
        self.wait_for_rest()
        return (self.total("stats", "evicted_keys") - before) * PAGE_BYTES

    def expect_no_eviction(self, work: Callable[[], object], stored_bytes: int = 0) -> None:
        """The program grows by a few megabytes when it first runs some code."""
        evicted = self.evicted_bytes_of(work)
        expect(evicted <= stored_bytes + 4 * MB, True, f"{evicted} bytes are evicted for {stored_bytes}")

    def master(self) -> Server:
        return next(node for node in self.servers if node.call("ROLE")[0] == b"master")

    def through(self, node: Server, commands: Sequence[Command]) -> Any:
        with resp.Connection(node.port, timeout=self.options.timeout) as client:
            client.send_all(commands)
            return [client.read_or_error() for _ in commands][-1]


def read_and_run(nodes: PromisedNodes) -> None:
    value, elements = nodes.value, nodes.elements
    nodes.run([("SET", "value", value), ("RPUSH", "list", *elements), ("SADD", "set", *elements)])
    forms: dict[str, tuple[list[Command], object]] = {
        "GET": ([("GET", "value")], value),
        "MGET": ([("MGET", "value", "absent")], [value, None]),
        "GETRANGE": ([("GETRANGE", "value", 1, -1)], value[1:]),
        "LRANGE": ([("LRANGE", "list", 1, -1)], elements[1:]),
        "SORT": ([("SORT_RO", "set", "ALPHA")], elements),
        "EXISTS": ([("EXISTS", *elements)], 0),
        "ECHO": ([("ECHO", value)], value),
        "a script's argument": ([("EVAL_RO", "return #ARGV[1]", 1, "list", value)], len(value)),
        "a script's arguments": ([("EVAL_RO", "return #ARGV", 1, "list", *elements)], len(elements)),
        "a script's value": ([("EVAL_RO", "return redis.call('get', KEYS[1])", 1, "value")], value),
        "a script's list": ([("EVAL_RO", "return redis.call('lrange', KEYS[1], 0, -1)", 1, "list")], elements),
        "a transaction's reply": ([("MULTI",), ("LRANGE", "list", 0, -1), ("EXISTS", "a", "b", "c"), ("EXEC",)],
                                  [elements, 0]),
        "a transaction's queue": ([("MULTI",), *(("EXISTS", element) for element in elements), ("EXEC",)],
                                  [0] * len(elements)),
    }
    nodes.make_full()

    def work() -> None:
        for node in nodes.servers:
            for name, (commands, reply) in forms.items():
                expect(nodes.through(node, commands), reply, f"{name} through {node.name}")
    nodes.expect_no_eviction(work)


def take(nodes: PromisedNodes) -> None:
    value, elements = nodes.value, nodes.elements
    forms: dict[str, tuple[Command, list[Command], object]] = {
        "GETDEL": (("SET", "job", value), [("GETDEL", "job")], value),
        "LPOP": (("RPUSH", "job", *elements), [("LPOP", "job", len(elements))], elements),
        "BLPOP": (("RPUSH", "job", value), [("BLPOP", "a", "b", "c", "job", 1)], [b"job", value]),
        "a script": (("RPUSH", "job", *elements), [("EVAL", TAKE.replace("'incr'", "'del'"), 2, "job", "a")], elements),
        "a transaction": (("RPUSH", "job", *elements),
                          [("MULTI",), ("LRANGE", "job", 0, -1), ("DEL", "a", "b", "c", "job"), ("EXEC",)],
                          [elements, 1]),
    }
    for node, (name, (put, commands, reply)) in zip(itertools.cycle(reversed(nodes.servers)), forms.items()):
        nodes.run([("FLUSHALL",), put])
        nodes.make_full()
        nodes.expect_no_eviction(lambda: expect(nodes.through(node, commands), reply, f"{name} through {node.name}"))


def write(nodes: PromisedNodes) -> None:
    """A store has just the room for the value."""
    value, elements = nodes.value, nodes.elements
    forms: dict[str, tuple[list[Command], object]] = {
        "SET": ([("SET", "new", value)], "OK"),
        "HSET": ([("HSET", "new", "field", value)], 1),
        "RPUSH": ([("RPUSH", "new", *elements)], len(elements)),
        "a script": ([("EVAL", "return redis.call('set', KEYS[1], ARGV[1])", 1, "new", value[::2])], "OK"),
        "a transaction": ([("MULTI",), ("SET", "new", value), ("DEL", "a", "b", "c"), ("EXEC",)], ["OK", 0]),
        "many commands": ([("MULTI",), *(("SADD", "new", element) for element in elements), ("EXEC",)],
                          [1] * len(elements)),
    }
    if not nodes.is_cache:
        nodes.run([("SETRANGE", f"room{number}", nodes.size // 2, "x") for number in range(5)])
        nodes.make_full()
        nodes.call("DEL", *(f"room{number}" for number in range(5)))
    for node in nodes.servers:
        for name, (commands, reply) in forms.items():
            nodes.call("DEL", "new")
            if nodes.is_cache:
                nodes.make_full()
            wait_until(lambda: nodes.send([("SET", "small", 1)]) == ["OK"], nodes.options.timeout, "there is room")

            def work() -> None:
                expect(nodes.through(node, commands), reply, f"{name} through {node.name}")
            nodes.expect_no_eviction(work, nodes.size * 5 // 4) if nodes.is_cache else work()


def store_a_huge_string(nodes: PromisedNodes) -> None:
    """It is larger than the pool, and a store has room for it only once."""
    value = random.randbytes(nodes.bytes // 5)
    if not nodes.is_cache:
        nodes.run([("SETRANGE", f"room{number}", len(value) // 8, "x") for number in range(10)])
        nodes.make_full()
        nodes.call("DEL", *(f"room{number}" for number in range(10)))
    for node in nodes.servers:
        if nodes.is_cache:
            nodes.make_full()
        wait_until(lambda: nodes.send([("SET", "small", 1)]) == ["OK"], nodes.options.timeout, "there is room")
        nodes.expect_no_eviction(lambda: expect(nodes.through(node, [("SET", "new", value)]), "OK", node.name),
                                 len(value))
        nodes.expect_no_eviction(lambda: expect(nodes.through(node, [("GET", "new")]) == value, True, node.name))
        nodes.call("DEL", "new")
        nodes.wait_for_rest()


def work_side_by_side(nodes: PromisedNodes) -> None:
    """Each request needs nearly the whole pool, so they take turns."""
    nodes.run([("SET", "value", nodes.value), ("RPUSH", "list", *nodes.elements)])
    nodes.make_full()
    forms: list[tuple[Command, object]] = [
        (("EVAL_RO", "return #ARGV[1]", 1, "list", nodes.value), len(nodes.value)),
        (("EVAL_RO", "return redis.call('lrange', KEYS[1], 0, -1)", 1, "list"), nodes.elements),
        (("MGET", "value", "absent"), [nodes.value, None]),
    ]

    def run(number: int) -> None:
        command, reply = forms[number // len(nodes.servers) % len(forms)]
        expect(nodes.through(nodes.servers[number % len(nodes.servers)], [command]), reply, str(command[:2]))
    with concurrent.futures.ThreadPoolExecutor(9) as pool:
        nodes.expect_no_eviction(lambda: list(pool.map(run, range(27))))


def overwrite_in_a_crowd(nodes: PromisedNodes) -> None:
    """The requests are larger than a node together, but the keys do not grow. A store changes its master meanwhile."""
    value = bytes(MB)
    nodes.run([("SET", key, value) for key in ["value", *range(16)]])
    nodes.make_full()
    if not nodes.is_cache:
        nodes.call("DEL", *range(16))
        wait_until(lambda: nodes.send([("SET", "value", value)]) == ["OK"], nodes.options.timeout, "there is room")

    def run(number: int) -> None:
        if number == nodes.options.limit_mb // 2 and nodes.options.partitions == 1 and not nodes.is_cache:
            nodes.master().call("FAILOVER")
        expect(nodes.through(nodes.servers[number % len(nodes.servers)], [("SET", "value", value)]), "OK", "SET")
    with concurrent.futures.ThreadPoolExecutor(150) as pool:
        nodes.expect_no_eviction(lambda: list(pool.map(run, range(nodes.options.limit_mb))), len(value))


def pipeline_in_a_crowd(nodes: PromisedNodes) -> None:
    """Each request is small, but the half-read ones together are larger than the pool."""
    commands = [("SET", "value", bytes(60_000))] * 3
    nodes.run([("SET", key, bytes(MB)) for key in range(24)])
    nodes.make_full()
    nodes.call("DEL", *range(24))
    node = nodes.servers[-1]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(resp.Connection(node.port, timeout=nodes.options.timeout)) for _ in range(1400)]
        time.sleep(1.5)  # The server adapts its buffers once a second.
        node.signal(signal.SIGSTOP)
        for client in clients:
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 200_000)
            client.send_all(commands)
        node.signal(signal.SIGCONT)
        expect({str(client.read_or_error()) for client in clients for _ in commands}, {"OK"}, "the replies")


def exceed_the_pool(nodes: PromisedNodes) -> None:
    pool_bytes = int(nodes.servers[-1].info("memory")["maxmemory_work"])
    nodes.run([("SET", "{a}kept", 1), ("SET", "{a}value", bytes(MB))])
    nodes.make_full()
    count = 2 * pool_bytes // MB
    forms: list[list[Command]] = [
        [("EVAL", "redis.call('del', KEYS[1])", 1, "{a}kept", bytes(pool_bytes))],
        [("EVAL", "redis.call('del', KEYS[1]) local t = {} for i = 1, ARGV[1] do t[i] = string.rep('x', 2^20) .. i end",
          1, "{a}kept", count)],
        [("MULTI",), ("DEL", "{a}kept"), *[("GET", "{a}value")] * count, ("EXEC",)],
    ]

    def work() -> None:
        for commands in forms:
            reply = nodes.through(nodes.servers[-1], commands)
            expect(is_refusal(reply) and "maxmemory-work" in str(reply), True, f"the reply is {str(reply)[:100]}")
            expect(nodes.call("EXISTS", "{a}kept"), 1, "the key that the refused work deletes")
    nodes.expect_no_eviction(work)
    if not nodes.is_cache:
        return
    nodes.call("CONFIG", "SET", "maxmemory-work", "50%")
    wait_until(lambda: nodes.send(forms[1]) == [None], nodes.options.timeout, "a larger pool admits the script")


def unite_large_sets(nodes: PromisedNodes) -> None:
    members = nodes.size // 200
    for first in range(0, members, 1000):
        pairs = [word for number in range(first, first + 1000) for word in (number, f"member:{number}")]
        nodes.run([("ZADD", "{z}one", *pairs), ("ZADD", "{z}two", *pairs)])
    stored = nodes.call("MEMORY", "USAGE", "{z}one")
    nodes.make_full()
    unions: list[Command] = [("ZUNIONSTORE", f"{{z}}all{number}", 2, "{z}one", "{z}two") for number in range(2)]
    nodes.expect_no_eviction(lambda: nodes.run(unions), 2 * stored)


def pause_during_a_reply(nodes: PromisedNodes) -> None:
    """Nobody waits for the memory, so the client stays."""
    nodes.run([("SET", f"value{number}", bytes(100_000)) for number in range(nodes.size // 200_000)])
    nodes.make_full()
    keys = [f"value{number}" for number in range(nodes.size // 200_000)]
    with resp.Connection(nodes.servers[-1].port, timeout=nodes.options.timeout) as client:
        client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        client.send("MGET", *keys)
        time.sleep(13)
        expect(client.read(), [bytes(100_000)] * len(keys), "the reply")


def give_all_keys_a_deadline(nodes: PromisedNodes) -> None:
    """The usual advice for a store that sessions without deadlines have filled."""
    batches = []
    for first in itertools.count(step=500):
        batches.append([f"session:{first + number:08}" for number in range(500)])
        if is_refusal(nodes.send([("SET", key, bytes(995)) for key in batches[-1]])[-1]):
            break
    for keys in batches:
        nodes.run([("EXPIRE", key, 3600) for key in keys])


CASES: dict[str, Callable[[PromisedNodes], None]] = {
    "read": read_and_run, "take": take, "write": write, "side_by_side": work_side_by_side, "too_large": exceed_the_pool,
    "union": unite_large_sets, "pause": pause_during_a_reply, "deadlines": give_all_keys_a_deadline,
    "crowd": overwrite_in_a_crowd, "small_crowd": pipeline_in_a_crowd, "huge": store_a_huge_string,
}


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--profile", choices=("cache", "store"), default="cache")
    parser.add_argument("--partitions", type=int, help="use three nodes with that many partitions")
    parser.add_argument("--cases", nargs="+", choices=CASES, default=list(CASES))
    options = parser.parse_args()
    fixture.enter()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    findings = fixture.Findings()
    is_cache = options.profile == "cache"
    shape = {"view": "one-redis", "partitions": options.partitions, "serves": ["http"]} if options.partitions else {}
    for name in options.cases:
        if name == ("deadlines" if is_cache else "union"):
            continue
        began = time.monotonic()
        try:
            with fixture.contained(options, *(EVICTS_FILLER if is_cache else STORE), **shape) as fleet:
                fixture.start(fleet)
                CASES[name](PromisedNodes(fleet.servers, options, is_cache))
                for node in fleet.servers:
                    fixture.peak_of(node, options)
        except fixture.FAILURES as error:
            findings.add(name, error)
        print(f"{name}: {time.monotonic() - began:.0f} s", flush=True)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
