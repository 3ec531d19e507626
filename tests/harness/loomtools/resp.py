"""The tests' client of the Redis protocol."""

import socket
from collections.abc import Callable, Iterable, Sequence
from typing import IO, Any, TypeVar

Self = TypeVar("Self")


class ReplyError(Exception):
    """An error reply."""


class Incomplete(ConnectionError):
    """The input ends before the reply does."""


def encode(arguments: Sequence[object], encoding: str = "utf-8") -> bytes:
    words = [each if isinstance(each, bytes) else str(each).encode(encoding) for each in arguments]
    return b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%s\r\n" % (len(word), word) for word in words])


def value_of(kind: bytes, content: Any) -> Any:
    """Converts a reply of RESP2. Any other type is a fault of the server."""
    if kind in b"$*":
        return content
    if kind == b"+" and b"\n" not in content:
        return content.decode()
    if kind == b":":
        return int(content)
    if kind == b"-" and b"\n" not in content:
        return ReplyError(content.decode(errors="replace"))
    raise ConnectionError(f"not a reply: {kind!r} {content!r}")


def read_reply(file: IO[bytes], convert: Callable[[bytes, Any], Any] = value_of) -> Any:
    """Reads RESP2 or RESP3. `convert` gets each type marker with its bytes, its converted elements, or None."""
    line = file.readline()
    while not line.endswith(b"\r\n"):
        if not (more := file.readline()):
            raise Incomplete("the server closed the connection")
        line += more
    kind, rest = line[:1], line[1:-2]
    if kind not in b"$=*~>%":
        return convert(kind, rest)
    if (length := int(rest)) < 0:
        return convert(kind, None)
    if kind not in b"$=":
        return convert(kind, [read_reply(file, convert) for _ in range(2 * length if kind == b"%" else length)])
    if len(data := file.read(length + 2)) < length + 2:
        raise Incomplete("the server closed the connection")
    return convert(kind, data[:-2])


def checked(reply: Any) -> Any:
    if isinstance(reply, ReplyError):
        raise reply
    return reply


class Connection:
    encoding = "utf-8"

    def __init__(self, port: int, host: str = "127.0.0.1", timeout: float = 10.0) -> None:
        self.socket = socket.create_connection((host, port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile("rb")

    def close(self) -> None:
        self.file.close()
        self.socket.close()

    def __enter__(self: Self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def call(self, *arguments: object) -> Any:
        self.send(*arguments)
        return self.read()

    def call_all(self, commands: Sequence[Sequence[object]]) -> list[Any]:
        self.send_all(commands)
        return [self.read() for _ in commands]

    def send(self, *arguments: object) -> None:
        self.socket.sendall(encode(arguments, self.encoding))

    def send_all(self, commands: Iterable[Sequence[object]]) -> None:
        """Sends a pipeline in one write."""
        self.socket.sendall(b"".join([encode(command, self.encoding) for command in commands]))

    def read(self) -> Any:
        return checked(self.read_or_error())

    def read_or_error(self) -> Any:
        return read_reply(self.file)


def call_once(port: int, *arguments: object, host: str = "127.0.0.1", timeout: float = 10.0) -> Any:
    with Connection(port, host=host, timeout=timeout) as connection:
        return connection.call(*arguments)


def fields(flat: list[Any]) -> dict[str, Any]:
    """A map in its RESP2 form."""
    return {name.decode(): value for name, value in zip(flat[::2], flat[1::2])}


def parse_info(text: bytes) -> dict[str, str]:
    return dict(line.split(":", 1) for line in text.decode().splitlines() if ":" in line and line[0] != "#")


def info(port: int) -> dict[str, str]:
    return parse_info(call_once(port, "INFO"))


def slot_ranges(port: int, host: str = "127.0.0.1", timeout: float = 10.0) -> list[tuple[int, int, list[int]]]:
    """CLUSTER SLOTS as a list of (first slot, last slot, [port of the leader, ports of the others])."""
    reply = call_once(port, "CLUSTER", "SLOTS", host=host, timeout=timeout)
    return [(entry[0], entry[1], [node[1] for node in entry[2:]]) for entry in reply]
