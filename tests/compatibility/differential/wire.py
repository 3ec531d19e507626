"""Replies as the differential tests compare them: as bytes, which are parsed only on demand.

Words are strings whose characters are bytes (latin-1). A parsed reply is a pair of its type marker and its content:
bytes, a list of replies, or None for the null of RESP2.
"""

import contextlib
import io
from collections.abc import Callable
from typing import Any

from loomtools import resp

# For each port of a tiered server, what moves all its values to disk. It runs before each write to that port.
FLUSHERS: dict[int, Callable[[], None]] = {}
# Commands that all servers get under another name, by their name in lower case.
RENAMED: dict[str, str] = {}
PATIENT_S = 60  # For a reply that may wait for a restart, an election or a pause.


def parse_all(data: bytes) -> list[Any]:
    """Leaves out a last reply that is cut short."""
    replies, file = [], io.BytesIO(data)
    with contextlib.suppress(resp.Incomplete):
        while file.tell() < len(data):
            replies.append(resp.read_reply(file, lambda kind, content: (kind, content)))
    return replies


class Lost(Exception):
    """No answer, or the connection was closed; `data` is what came before."""

    def __init__(self, why, data):
        super().__init__(why)
        self.data = data
        self.port = 0  # The server's port, if known.


class Silent(Lost):
    """The connection is open, but no answer has come in time."""


class Connection(resp.Connection):
    """One client. A PING follows each request to mark the end of its replies."""

    encoding = "latin-1"

    def __init__(self, port, protocol=2, timeout=10):
        super().__init__(port, timeout=timeout)
        self.unread, self.flush = b"", FLUSHERS.get(port, lambda: None)
        if protocol == 3:
            self.exchange([["HELLO", "3"]], "hello")

    def send_all(self, calls):
        if RENAMED:
            calls = [[RENAMED.get(call[0].lower(), call[0]), *call[1:]] for call in calls]
        try:
            self.flush()
            super().send_all(calls)
        except OSError as error:
            raise Lost(f"cannot send: {error}", b"") from error

    def read_until(self, marker):
        """Reads through the bulk string `marker`, and returns the bytes before it."""
        ending = b"$%d\r\n%s\r\n" % (len(marker), marker.encode())
        data, searched = self.unread, 0
        while (at := data.find(ending, searched)) < 0:
            searched = max(0, len(data) - len(ending))
            try:
                more = self.socket.recv(1 << 16)  # malloc would map and unmap a much larger buffer for each call.
            except TimeoutError:
                raise Silent("does not answer", data) from None
            except OSError as error:
                raise Lost(f"connection lost: {error}", data) from error
            if not more:
                raise Lost("closed the connection", data)
            data += more
        self.unread = data[at + len(ending) :]
        return data[:at]

    def exchange(self, calls, marker="=end="):
        self.send_all([*calls, ["PING", marker]])
        return self.read_until(marker)

    def ask(self, *words):
        return parse_all(self.exchange([words]))[0]
