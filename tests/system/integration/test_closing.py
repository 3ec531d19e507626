"""However a connection ends in order, a client that reads late gets the replies to all commands that have run."""

import socket
import ssl
import subprocess
import tempfile
from collections.abc import Callable, Iterable

from loomtools import case, resp

JOB = b"j" * 20_000
# The size of the replies decides where their end waits: in the kernel, in the socket or in the session.
COUNTS = range(1, 31)


class Closing(case.Case):
    def check(self, ending: bytes, *, tls: bool,
              then: Callable[[Iterable[socket.socket]], object] = lambda workers: None) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        key, certificate = f"{folder}/key", f"{folder}/certificate"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=node", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        # The limit keeps the kernel's buffers small.
        self.node = self.deploy("--tls-key-file", key, "--tls-cert-file", certificate, "--tls-auth-clients", "no",
                                "--maxmemory-process", "256mb", serves=["tls"]).servers[0]
        admin = self.connect(self.node)
        context = ssl.create_default_context(cafile=certificate)
        workers = {}
        for count in COUNTS:
            admin.call("RPUSH", count, *[JOB] * count)
            worker = socket.socket()
            worker.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32 << 10)
            worker.settimeout(case.WAIT_SECONDS)
            worker.connect((self.node.host, self.node.ports["tls"] if tls else self.node.port))
            workers[count] = self.enterContext(context.wrap_socket(worker, server_hostname="node") if tls else worker)
        for count, worker in workers.items():
            worker.sendall(resp.encode(["LPOP", count, count]) + ending)
        self.eventually(lambda: admin.call("DBSIZE"), 0)
        then(workers.values())
        self.assertEqual({count: self.read_all(worker).count(JOB) for count, worker in workers.items()},
                         {count: count for count in COUNTS})

    def read_all(self, worker: socket.socket) -> bytearray:
        data = bytearray()
        try:
            while more := worker.recv(1 << 16):
                data += more
        except (ConnectionError, ssl.SSLError):
            pass
        return data

    def test_quit_over_tls(self) -> None:
        self.check(b"QUIT\r\n", tls=True)

    def test_a_protocol_error_over_tls(self) -> None:
        self.check(b"*x\r\n", tls=True)

    def test_the_end_of_input_over_tls(self) -> None:
        def end(workers: Iterable[socket.socket]) -> None:
            for worker in workers:
                socket.socket.shutdown(worker, socket.SHUT_WR)
        self.check(b"", tls=True, then=end)

    def test_input_after_quit(self) -> None:
        def ping(workers: Iterable[socket.socket]) -> None:
            for worker in workers:
                worker.sendall(b"PING\r\n")
        self.check(b"QUIT\r\n", tls=False, then=ping)

    def test_a_shutdown_over_tls(self) -> None:
        def stop(_: object) -> None:
            self.node.ask_to_stop()
            self.eventually(lambda: self.node.answers("PING"), None)
        self.check(b"", tls=True, then=stop)


if __name__ == "__main__":
    case.main()
