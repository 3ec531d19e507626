"""A TCP proxy on loopback between a replica and its master, which can cut and stall the connection."""

import contextlib
import select
import socket
import threading
from collections.abc import Iterator

POLL_SECONDS = 0.02


class Link:
    """Forwards connections on `port` to the port `target`, which may be changed, until its context ends."""

    def __init__(self, target: int) -> None:
        self.target = target
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port: int = self.listener.getsockname()[1]
        self.lock = threading.Lock()
        self.sockets: set[socket.socket] = set()
        self.budgets: list[int] = []  # The bytes from the master that pass before each pending cut.
        self.stall_budget: int | None = None
        self.is_down = False
        self.acceptor = threading.Thread(target=self._accept, daemon=True)

    def __enter__(self) -> "Link":
        self.acceptor.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.is_down = True
        self.listener.shutdown(socket.SHUT_RDWR)
        self.acceptor.join()
        self.listener.close()
        self.cut()

    def cut(self) -> None:
        """Closes the current connections and cancels the pending cuts."""
        with self.lock:
            self.budgets = []
            for each in self.sockets:
                with contextlib.suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)

    def cut_after(self, *sizes: int) -> None:
        """Closes a connection after each of these numbers of further bytes from the master."""
        with self.lock:
            self.budgets = list(sizes)

    @contextlib.contextmanager
    def down(self) -> Iterator[None]:
        """Closes current and new connections."""
        self.is_down = True
        self.cut()
        yield
        self.is_down = False

    @contextlib.contextmanager
    def stalled(self, after: int = 0) -> Iterator[None]:
        """Stops reading from the master after that many bytes. Connections stay open."""
        with self.lock:
            self.stall_budget = after
        yield
        with self.lock:
            self.stall_budget = None

    def _accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self.listener.accept()[:1], daemon=True).start()

    def _serve(self, replica: socket.socket) -> None:
        with contextlib.suppress(OSError), replica, socket.create_connection(("127.0.0.1", self.target)) as master:
            for each in (replica, master):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            with self.lock:
                self.sockets |= {replica, master}
            try:
                while not self.is_down and self._forward(replica, master):
                    pass
            finally:
                with self.lock:
                    self.sockets -= {replica, master}

    def _forward(self, replica: socket.socket, master: socket.socket) -> bool:
        """Forwards what has arrived. Returns whether the connection stays open."""
        readable = select.select([replica] if self.stall_budget == 0 else [replica, master], [], [], POLL_SECONDS)[0]
        if replica in readable:
            if not (data := replica.recv(1 << 16)):
                return False
            master.sendall(data)
        if master not in readable:
            return True
        data, stays_open = self._take(master)
        replica.sendall(data)
        return stays_open

    def _take(self, master: socket.socket) -> tuple[bytes, bool]:
        with self.lock:
            if self.stall_budget == 0:
                return b"", True
            data = master.recv(min([self.stall_budget or 1 << 16, *self.budgets[:1]]))
            if self.stall_budget:
                self.stall_budget -= len(data)
            if self.budgets:
                self.budgets[0] -= len(data)
                if self.budgets[0] == 0:
                    del self.budgets[0]
                    return data, False
            return data, bool(data)
