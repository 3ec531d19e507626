"""Clients that send the same bytes, read late, and parse nothing."""

import collections
import select
import socket
from collections.abc import Callable, Sequence

from loomtools import resp

MARK = b"the-end-of-the-replies\r\n"
END = resp.encode(["RESET"]) + resp.encode(["PING", MARK[:-2]])
SENTINEL_END = resp.encode(["PING", MARK[:-2]])


class Client:
    def __init__(self, port: int) -> None:
        self.socket = socket.socket()
        # With the large segments of loopback, the kernel would take megabytes of each reply off the server.
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.settimeout(60)
        self.socket.connect(("127.0.0.1", port))
        self.socket.setblocking(False)
        self.unsent: list[memoryview] = []
        self.head = self.tail = b""
        self.received = 0

    def send(self) -> None:
        try:
            while self.unsent:
                self.unsent[0] = self.unsent[0][self.socket.send(self.unsent[0]):]
                if not self.unsent[0]:
                    del self.unsent[0]
        except BlockingIOError:
            pass
        except ConnectionError:
            self.unsent = []

    def receive(self, buffer: bytearray) -> str:
        """Returns the outcome once there is one."""
        try:
            size = self.socket.recv_into(buffer)
        except ConnectionError:
            size = 0
        self.received += size
        self.head = self.head or bytes(buffer[:min(size, 80)])
        self.tail = self.tail[-len(MARK):] + buffer[max(size - len(MARK), 0):size]
        if size == 0:
            return "closed"
        if not self.tail.endswith(MARK):
            return ""
        return self.head.split()[0].decode(errors="replace") if self.head.startswith(b"-") else "answered"


class Crowd:
    """Keeps its connections between requests. A client hangs up after `reply_bytes_max`."""

    def __init__(self, timeout: int, reply_bytes_max: int) -> None:
        self.timeout, self.reply_bytes_max = timeout, reply_bytes_max
        self.idle: dict[int, list[Client]] = collections.defaultdict(list)
        self.buffer = bytearray(1 << 20)

    def close(self) -> None:
        while self.idle:
            for client in self.idle.popitem()[1]:
                client.socket.close()

    def ask(self, ports: Sequence[int], request: bytes, end: bytes,
            before_reading: Callable[[], None] | None = None) -> collections.Counter[str]:
        """One client for each of `ports` sends the request. Returns how often each outcome occurred.

        The reply to `end` marks the end of the replies. If `end` is empty, the clients hang up without reading.
        """
        waiting = {}
        for port in ports:
            client = self.idle[port].pop() if self.idle[port] else Client(port)
            client.unsent, client.head, client.tail, client.received = [memoryview(request)], b"", b"", 0
            waiting[client.socket.fileno()] = client, port
        if before_reading:
            self._send_without_reading([client for client, _ in waiting.values()])
            before_reading()
        if not end:
            for client, _ in waiting.values():
                client.socket.close()
            return collections.Counter(endless=len(ports))
        outcomes = collections.Counter()
        with select.epoll() as poller:
            for number, (client, _) in waiting.items():
                client.unsent.append(memoryview(end))
                client.send()
                poller.register(number, select.EPOLLIN | (select.EPOLLOUT if client.unsent else 0))
            while waiting:
                if not (events := poller.poll(self.timeout)):
                    raise TimeoutError(f"{len(waiting)} clients have had no answer for {self.timeout} s")
                for number, event in events:
                    client, port = waiting[number]
                    if outcome := self._serve(client, event, poller):
                        outcomes[outcome] += 1
                        poller.unregister(number)
                        del waiting[number]
                        client.socket.close() if outcome in ("closed", "endless") else self.idle[port].append(client)
        return outcomes

    def _serve(self, client: Client, event: int, poller: select.epoll) -> str:
        if event & select.EPOLLOUT:
            client.send()
            if not client.unsent:
                poller.modify(client.socket, select.EPOLLIN)
        if client.received > self.reply_bytes_max:
            return "endless"
        return client.receive(self.buffer) if event & ~select.EPOLLOUT else ""

    @staticmethod
    def _send_without_reading(clients: list[Client]) -> None:
        """Ends when all is sent, or the server has stopped reading."""
        while clients:
            for client in clients:
                client.send()
            clients = [client for client in clients if client.unsent]
            poller = select.poll()
            for client in clients:
                poller.register(client.socket, select.POLLOUT)
            if clients and not poller.poll(100):
                return
