"""Sends commands that are harmless by themselves, but cost memory beside other work or later. No node may be killed."""

import argparse
import itertools
import contextlib
import socket
import sys

import fixture
from fixture import MB
from loomtools import resp
from loomtools.memory_load import fill_reserve
from loomtools.server import Server
from loomtools.wait import wait_until
from values import Command, element


def send(node: Server, commands: list[Command]) -> int:
    """Returns how many have succeeded. The others must have got OOM."""
    with resp.Connection(node.port, timeout=120) as client:
        client.send_all(commands)
        errors = [reply for reply in [client.read_or_error() for _ in commands] if isinstance(reply, resp.ReplyError)]
    if others := [error for error in errors if not str(error).startswith("OOM")]:
        raise others[0]
    return len(commands) - len(errors)


def fill(node: Server, key_bytes: int, value_bytes: int) -> list[bytes]:
    keys: list[bytes] = []
    while True:
        batch = [element(number, key_bytes) for number in range(len(keys), len(keys) + 500)]
        if not send(node, [("MSET", *(word for key in batch for word in (key, b"v" * value_bytes)))]):
            with resp.Connection(node.port, timeout=120) as client:
                more = (element(number, key_bytes) for number in itertools.count(len(keys)))
                return keys + fill_reserve(client, more, b"v" * value_bytes)
        keys += batch


def restart(node: Server, options: argparse.Namespace) -> None:
    fixture.peak_of(node, options)
    node.kill()
    node.start().wait_ready(options.timeout)


def replayed_copies(node: Server, options: argparse.Namespace) -> None:
    """A short log creates and deletes far more than the container holds."""
    for _ in range(options.limit_mb // 8):
        node.call("RPUSH", "list", *(element(number, 1000) for number in range(1000)))
    fixture.save(node, options.timeout)
    for _ in range(25):
        wait_until(lambda: send(node, [("COPY", "list", "copy"), ("DEL", "copy")]) == 2, options.timeout, "a copy")
    restart(node, options)
    if "does not fit" in node.log():
        raise RuntimeError("the node has taken its garbage for data")


def deleted_keys(node: Server, options: argparse.Namespace) -> None:
    """The next checkpoint must learn of them without keeping their names."""
    keys = fill(node, key_bytes=400, value_bytes=1)
    fixture.save(node, options.timeout)
    for first in range(1, len(keys), 100):
        node.call("DEL", *keys[first:first + 100])
    wait_until(lambda: int(node.info("memory")["maxmemory_data"]) > options.limit_mb * MB * 0.4, options.timeout,
               "the memory is free for other keys")
    fixture.save(node, options.timeout)
    restart(node, options)
    if node.call("KEYS", "*") != keys[:1]:
        raise RuntimeError(f"{node.call('DBSIZE')} keys are left instead of one")


def removal_under_readers(node: Server, options: argparse.Namespace) -> None:
    """Each stalled reader of a frozen value notes each removed member."""
    count = options.limit_mb * 2000
    for first in range(0, count, 1000):
        node.call("ZADD", "set", *(word for number in range(first, first + 1000) for word in (number, f"{number:30}")))
    with contextlib.ExitStack() as stack:
        for _ in range(30):
            reader = stack.enter_context(socket.create_connection(("127.0.0.1", node.port), options.timeout))
            reader.sendall(resp.encode(["ZRANGE", "set", 0, -1]))
            reader.recv(1)
        send(node, [("ZREMRANGEBYSCORE", "set", 1, "inf")])
    wait_until(lambda: send(node, [("ZREMRANGEBYSCORE", "set", 1, "inf")]), options.timeout, "the readers are gone")


def many_consumers(node: Server, options: argparse.Namespace) -> None:
    """Workers with random names are never deleted, and a save keeps all names of a group."""
    node.call("XGROUP", "CREATE", "stream", "g", 0, "MKSTREAM")
    count = 0
    while send(node, [("XGROUP", "CREATECONSUMER", "stream", "g", element(count + n, 200)) for n in range(2000)]):
        count += 2000
    fixture.save(node, options.timeout)
    node.call("BGSAVE")
    wait_until(lambda: send(node, [("XGROUP", "DESTROY", "stream", "g")]), options.timeout, "the group is destroyed")


def unsaved_element(node: Server, options: argparse.Namespace) -> None:
    """A checkpoint that lacks the memory for an element must not stop the write that deletes it."""
    node.call("CONFIG", "SET", "save", "3600 1")
    node.call("TOPK.RESERVE", "top", 8)
    for number in range(8):
        node.call("TOPK.ADD", "top", element(number, options.limit_mb * MB // 64))
    node.call("CONFIG", "SET", "maxmemory-process", int(node.rss_bytes()) + options.limit_mb * MB // 32)
    wait_until(lambda: not send(node, [("SET", "a", 1)]), options.timeout, "the new limit applies")
    node.call("MEMORY", "PURGE")
    if node.answers("SAVE") is not None:
        raise RuntimeError("the save has found memory")
    node.call("DEL", "top")
    wait_until(lambda: node.answers("SAVE"), options.timeout, "a save succeeds")


def many_selectors(node: Server, options: argparse.Namespace) -> None:
    """A selector takes far more memory than its text, and each change copies its user."""
    count = options.limit_mb * 2000
    while not send(node, [("ACL", "SETUSER", "user", *["(+get)"] * count)]):
        count = count * 4 // 5
    node.call("ACL", "SETUSER", "user", "off")


CASES = {case.__name__: case for case in (replayed_copies, deleted_keys, removal_under_readers, many_consumers,
                                          unsaved_element, many_selectors)}


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--cases", nargs="+", choices=list(CASES), default=list(CASES))
    options = parser.parse_args()
    fixture.enter()
    findings = fixture.Findings()
    for name in options.cases:
        try:
            with fixture.contained(options) as fleet:
                node = fleet.servers[0].start().wait_ready()
                CASES[name](node, options)
                print(f"{name}: peak {fixture.peak_of(node, options) // MB} MB", flush=True)
        except fixture.FAILURES as error:
            findings.add(name, error)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
