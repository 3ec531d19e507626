"""Builds a value of any type and size. Each collection also has the short elements `a` and `b`."""

import base64
import dataclasses
import functools
import random
from collections.abc import Callable, Sequence

from loomtools import resp

KEY = "value"
BATCH_BYTES = 256 << 10
DEADLINE = 4_000_000_000
# It repeats too rarely for the server's compression.
TEXT = base64.b64encode(random.Random(1).randbytes(3 << 20), b"xy")
FLOATS = random.Random(2).randbytes(1 << 20).translate(bytes(byte & 0x87 | 0x38 for byte in range(256)))
VECTOR_BYTES = 4096
TOP_ITEM_BYTES = 4 << 10  # A sketch has at most 100,000 items, so shorter ones cannot fill a container.
Command = Sequence[object]


def element(number: int, size: int) -> bytes:
    at = number * size % (len(TEXT) - size)
    return b"%09d" % number + TEXT[at:at + size - 9]


def vector(number: int) -> bytes:
    at = number * 4099 % (len(FLOATS) - VECTOR_BYTES)
    return FLOATS[at:at + VECTOR_BYTES]


def words(text: str) -> list[Command]:
    return [command.split() for command in text.replace("@", KEY).split(";") if command]


@dataclasses.dataclass(frozen=True)
class Kind:
    create: Callable[[int], str]  # The first commands, for a value of this size.
    add: str  # The command that adds elements.
    arguments: Callable[[int, int], Command]  # Those for one element, from its number and size.
    is_variadic: bool = True
    after_batch: str = ""
    summary: str = "TYPE @"  # Shows what a digest or the size may not.
    bytes_each: int = 0  # Replaces the size of an element.
    is_preallocated: bool = False  # Elements only touch its pages.


def cuckoo(size: int) -> str:
    buckets = 1 << (size.bit_length() - 6)  # The server rounds their number to a power of two.
    return f"CF.RESERVE @ {size // buckets * buckets} BUCKETSIZE {size // buckets}; CF.ADD @ a"


def top_k(size: int) -> str:
    """The counters have at most 128 MiB, so long items make up the rest."""
    return f"TOPK.RESERVE @ {size // TOP_ITEM_BYTES + 4} {min(size // 3, 128 << 20) // 32} 4 0.9; TOPK.ADD @ a b"


KINDS = {
    "string": Kind(lambda _: "SET @ a", "APPEND @", lambda n, size: [element(n, size)], False, bytes_each=32 << 10),
    "list": Kind(lambda _: "RPUSH @ a b", "RPUSH @", lambda n, size: [element(n, size)]),
    "set": Kind(lambda _: "SADD @ a b", "SADD @", lambda n, size: [element(n, size)]),
    "zset": Kind(lambda _: "ZADD @ 0 a 1 b", "ZADD @", lambda n, size: [n, element(n, size)]),
    "hash": Kind(lambda _: "HSET @ a 1 b 2", "HSET @", lambda n, size: [element(n, size // 2), element(~n, size // 2)]),
    "deadlines": Kind(lambda _: f"HSETEX @ EXAT {DEADLINE} FIELDS 2 a 1 b 2", f"HSETEX @ EXAT {DEADLINE} FIELDS #",
                      lambda n, size: [n, element(n, size)],
                      summary="HEXPIRETIME @ FIELDS 500 " + " ".join(str(n * n) for n in range(500))),
    "stream": Kind(lambda _: "XGROUP CREATE @ g 0 MKSTREAM", "XADD @", lambda n, size: [n + 1, "a", element(n, size)],
                   False, after_batch="XREADGROUP GROUP g c COUNT 64 STREAMS @ >", summary="XPENDING @ g"),
    "json": Kind(lambda _: 'JSON.SET @ $ {"a":[],"n":1,"s":"a","t":true,"o":{}}', "JSON.ARRAPPEND @ $.a",
                 lambda n, size: [b'{"n":%d,"s":"%s"}' % (n, element(n, size))]),
    "bloom": Kind(lambda size: f"BF.RESERVE @ 0.01 {int(size / 1.378)}; BF.ADD @ a", "BF.MADD @", lambda n, _: [n],
                  bytes_each=2048, is_preallocated=True),
    "cuckoo": Kind(cuckoo, "CF.INSERT @ ITEMS", lambda n, _: [n], bytes_each=512, is_preallocated=True),
    "count-min": Kind(lambda size: f"CMS.INITBYDIM @ {size // 16} 4", "CMS.INCRBY @", lambda n, _: [n, 1],
                      bytes_each=2048, is_preallocated=True),
    "top-k": Kind(top_k, "TOPK.ADD @", lambda n, size: [element(n, size - 64)], bytes_each=TOP_ITEM_BYTES),
    "vectors": Kind(lambda _: "", "VADD @ FP32",
                    lambda n, _: [vector(n), "ab"[n] if n < 2 else n, "NOQUANT", "M", 4, "EF", 4], False,
                    bytes_each=VECTOR_BYTES),
    "suggestions": Kind(lambda _: "FT.SUGADD @ a 1; FT.SUGADD @ b 1", "FT.SUGADD @",
                        lambda n, size: [n, 1, "PAYLOAD", element(n, size)], False, bytes_each=900),
    "geo": Kind(lambda _: "GEOADD @ 1 1 a 2 2 b", "GEOADD @", lambda n, size: [n % 97 / 50, 1, element(n, size)]),
    "t-digest": Kind(lambda size: f"TDIGEST.CREATE @ COMPRESSION {min(size // 100, 100_000)}", "TDIGEST.ADD @",
                     lambda n, _: [n], bytes_each=1024, is_preallocated=True),
    "hyperloglog": Kind(lambda _: "", "PFADD @", lambda n, _: [n], bytes_each=4096, is_preallocated=True),
    # These two consist of many keys.
    "keys": Kind(lambda _: "", "MSET", lambda n, size: [b"{k}" + element(n, size), 1]),
    "index": Kind(lambda _: "FT.CREATE i PREFIX 1 {d} SCHEMA t TEXT n NUMERIC SORTABLE", "HSET",
                  lambda n, size: [f"{{d}}{n}", "t", f"a w{n}", "n", n, "body", element(n, size - 600)], False,
                  summary="FT._LIST", bytes_each=4096),
}


def additions(kind: Kind, numbers: range, element_bytes: int) -> list[Command]:
    head = words(kind.add.replace("#", str(len(numbers))))[0]
    each = [kind.arguments(number, kind.bytes_each or element_bytes) for number in numbers]
    return [[*head, *(word for one in each for word in one)]] if kind.is_variadic else [[*head, *one] for one in each]


@functools.lru_cache(maxsize=1500)
def batch(kind: Kind, numbers: range, element_bytes: int) -> tuple[bytes, int]:
    commands = [*additions(kind, numbers, element_bytes), *words(kind.after_batch + ";MEMORY USAGE @")]
    return b"".join(map(resp.encode, commands)), len(commands)


def build(client: resp.Connection, kind: Kind, size: int, element_bytes: int, count: int = 0) -> int:
    """Adds elements until the value takes `size` bytes, or has `count` of them. Returns their number."""
    for command in words(kind.create(size)):
        client.call(*command)
    bytes_each = kind.bytes_each or element_bytes
    step = max(min(size, BATCH_BYTES) // bytes_each, 1)
    added = used = 0
    while added < count if count else used < size:
        request, replies = batch(kind, range(added, added + step), element_bytes)
        client.socket.sendall(request)
        usage = [resp.checked(reply) for reply in [client.read_or_error() for _ in range(replies)]][-1]
        added += step
        used = max(added * bytes_each, 0 if kind.is_preallocated else usage or 0)
    return added
