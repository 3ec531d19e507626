"""A RESP client for the differential tests. It pipelines calls and parses the replies only on demand.

Words are strings whose characters are bytes (latin-1). A parsed reply is a pair of its type marker and its content:
bytes, a list of replies, or None for the null of RESP2.
"""

import socket

END = b"\r\n"


def encode(words):
    encoded = [word.encode("latin-1") for word in words]
    return b"*%d\r\n" % len(encoded) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in encoded)


def parse(data, at=0):
    """Returns the reply at offset `at` and the next offset. Raises IndexError if the reply is incomplete."""
    end = data.find(END, at)
    if end < 0:
        raise IndexError
    sign, rest, after = data[at : at + 1], data[at + 1 : end], end + 2
    if sign in b"$=":
        size = int(rest)
        if size < 0:
            return (sign, None), after
        if after + size + 2 > len(data):
            raise IndexError
        return (sign, data[after : after + size]), after + size + 2
    if sign in b"*~>%":
        if int(rest) < 0:
            return (sign, None), after
        items = []
        for _ in range(int(rest) * (2 if sign == b"%" else 1)):
            item, after = parse(data, after)
            items.append(item)
        return (sign, items), after
    return (sign, rest), after


def parse_all(data):
    replies, at = [], 0
    try:
        while at < len(data):
            reply, at = parse(data, at)
            replies.append(reply)
    except IndexError:
        pass  # The last one is cut short.
    return replies


class Lost(Exception):
    """No answer, or the connection was closed; `data` is what came before."""

    def __init__(self, why, data):
        super().__init__(why)
        self.data = data
        self.port = 0  # The server's port, if known.


class Connection:
    """One client. A PING follows each request to mark the end of its replies."""

    def __init__(self, port, protocol=2, timeout=10):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.unread = b""
        if protocol == 3:
            self.exchange([["HELLO", "3"]], "hello")

    def send(self, calls):
        try:
            self.socket.sendall(b"".join(map(encode, calls)))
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
                raise Lost("does not answer", data) from None
            except OSError as error:
                raise Lost(f"connection lost: {error}", data) from error
            if not more:
                raise Lost("closed the connection", data)
            data += more
        self.unread = data[at + len(ending) :]
        return data[:at]

    def exchange(self, calls, marker="=end="):
        self.send([*calls, ["PING", marker]])
        return self.read_until(marker)

    def ask(self, *words):
        return parse(self.exchange([words]))[0]

    def close(self):
        self.socket.close()
