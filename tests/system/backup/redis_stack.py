"""Writes what a Redis with search and JSON saves and sends, because no Redis at hand has these modules."""

import contextlib
import socketserver
import string
import struct
import threading
from collections.abc import Iterator, Sequence

from loomtools import resp

Item = int | float | bytes | str  # A str gets a zero byte after it.
LETTERS = string.ascii_uppercase + string.ascii_lowercase + string.digits + "-_"


def length(number: int) -> bytes:
    if number < 1 << 14:
        return bytes([number]) if number < 64 else struct.pack(">H", 0x4000 | number)
    return b"\x80" + struct.pack(">I", number) if number < 1 << 32 else b"\x81" + struct.pack(">Q", number)


def tagged(item: Item) -> bytes:
    if isinstance(item, int):
        return b"\2" + length(item % 2**64)
    if isinstance(item, float):
        return b"\4" + struct.pack("<d", item)
    data = item.encode() + b"\0" if isinstance(item, str) else item
    return b"\5" + length(len(data)) + data


def module(name: str, version: int, *items: Item) -> bytes:
    number = sum(LETTERS.index(letter) << 58 - 6 * at for at, letter in enumerate(name))
    return length(number | version) + b"".join(map(tagged, items)) + b"\0"


def key(name: bytes, kind: str, version: int, *items: Item) -> bytes:
    return b"\7" + length(len(name)) + name + module(kind, version, *items)


def counted(lists: Sequence[Sequence[Item]]) -> list[Item]:
    return [len(lists), *(item for items in lists for item in items)]


def block(version: int, *indexes: Sequence[Item]) -> bytes:
    return b"\xf7" + module("ft_index0", version, 1, *counted(indexes))


def plain_index(version: int, name: str, field: Sequence[Item], *aliases: str) -> list[Item]:
    return [name, 0x53, 1, *field, "HASH", 1, "", 0, 0, 0, 0, 1.0, 0, *[0] * (version >= 24), -1000,
            len(aliases), *aliases]


def rdb(*records: bytes) -> bytes:
    return b"REDIS0011" + b"".join(records) + b"\xff" + bytes(8)


def log(*lines: str) -> bytes:
    return b"".join(resp.encode(line.split()) for line in lines)


@contextlib.contextmanager
def master(file: bytes, stream: bytes) -> Iterator[int]:
    """Yields the port of a master that sends these to each replica."""
    info = b"redis_version:7.4.0\r\nrole:master\r\nmaster_replid:%s\r\nmaster_repl_offset:%d" % (b"a" * 40, len(stream))
    replies = {b"PING": b"+PONG\r\n", b"REPLCONF": b"+OK\r\n", b"INFO": b"$%d\r\n%s\r\n" % (len(info), info),
               b"PSYNC": b"+FULLRESYNC %s 0\r\n$%d\r\n" % (b"a" * 40, len(file)) + file + stream}

    class Session(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(ConnectionError), self.connection.makefile("rb") as requests:
                name = b""
                while name != b"PSYNC":
                    name = resp.read_reply(requests)[0].upper()
                    self.wfile.write(replies.get(name, b"-ERR unknown command\r\n"))
                requests.read()

    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Session) as listener:
        listener.daemon_threads = True
        threading.Thread(target=listener.serve_forever, args=[0.05]).start()
        try:
            yield listener.server_address[1]
        finally:
            listener.shutdown()
