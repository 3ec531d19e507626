"""A proxy on loopback that cuts its connections at random bytes."""

import contextlib
import random
import select
import socket
import socketserver
import threading
from typing import Any


class CuttingProxy(socketserver.ThreadingTCPServer):
    """While `bytes_max` is not 0, a connection ends after at most that many bytes in one direction."""

    daemon_threads = True

    def __init__(self, server_port: int, seed: int) -> None:
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self.port, self.server_port, self.chance = self.socket.getsockname()[1], server_port, random.Random(seed)
        self.bytes_max = self.cuts = 0
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def __exit__(self, *_: Any) -> None:
        self.shutdown()
        self.server_close()

    def finish_request(self, client: Any, _: Any) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server_port)) as server:
            left = {client: self.chance.random(), server: self.chance.random()}
            for end in left:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := (sender := select.select(list(left), [], [])[0][0]).recv(1 << 16):
                receiver = server if sender is client else client
                if bytes_max := self.bytes_max:
                    left[sender] -= len(data) / bytes_max
                if left[sender] < 0:
                    self.cuts += 1
                    return receiver.sendall(data[:self.chance.randrange(len(data))])
                receiver.sendall(data)
