"""HTTP clients whose sockets an I/O thread serves."""

import http.client
import pathlib
import socket
import ssl
import tempfile

from loomtools import case
from loomtools.kubernetes.cluster import make_certificate
from loomtools.wait import wait_until


def request(key: str, *headers: str) -> bytes:
    return "\r\n".join([f"GET /v1/keys/{key} HTTP/1.1", "Host: 127.0.0.1", *headers, "", ""]).encode()


class Plain(case.Case):
    port = "http"

    def setUp(self) -> None:
        super().setUp()
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.node = self.deploy("--http-data", "yes", "--io-threads", "2", "--io-threads-always-active", "yes",
                                "--busy-reply-threshold", "10", *self.settings(),
                                serves=sorted({"http", self.port})).servers[0]
        self.node.call("SET", "page", "hello")
        self.client = self.open()
        self.addCleanup(self.client.close)
        self.wait_until_lent()

    def settings(self) -> list[str]:
        return []

    def open(self) -> http.client.HTTPConnection:
        return http.client.HTTPConnection("127.0.0.1", self.node.ports["http"], timeout=case.WAIT_SECONDS)

    def exchange(self, method: str, key: str, body: bytes | None = None) -> tuple[int, bytes]:
        self.client.request(method, f"/v1/keys/{key}", body)
        with self.client.getresponse() as response:
            return response.status, response.read()

    def wait_until_lent(self) -> None:
        """Each INFO comes on a new connection, which is not lent before its reply."""
        def is_lent() -> bool:
            before = self.node.info("stats")["io_threaded_writes_processed"]
            self.assertEqual(self.exchange("GET", "page"), (200, b"hello"))
            return self.node.info("stats")["io_threaded_writes_processed"] != before
        wait_until(is_lent, case.WAIT_SECONDS, "an I/O thread sends the response")

    def read_to_the_end(self) -> bytes:
        with self.client.sock.makefile("rb") as file:
            return file.read()

    def test_a_large_body_and_a_large_response_arrive_whole(self) -> None:
        value = bytes(range(251)) * 4000
        self.assertEqual(self.exchange("PUT", "large", value), (201, b""))
        self.wait_until_lent()
        self.assertEqual(self.exchange("GET", "large"), (200, value))

    def test_a_pipeline_that_fills_the_socket_is_answered_in_order(self) -> None:
        values = [b"<%d>" % number * 6000 for number in range(10)]
        for number, value in enumerate(values):
            self.node.call("SET", number, value)
        self.client.sock.sendall(b"".join(request(str(number)) for number in range(10)) * 50
                                 + request("page", "Connection: close"))
        bodies = [each.partition(b"\r\n\r\n")[2] for each in self.read_to_the_end().split(b"HTTP/1.1 200")[1:]]
        self.assertTrue(bodies == values * 50 + [b"hello"])

    def test_the_last_response_is_followed_by_the_end(self) -> None:
        self.client.sock.sendall(request("page", "Connection: close"))
        self.assertTrue(self.read_to_the_end().endswith(b"\r\n\r\nhello"))

    def test_a_request_during_a_long_script_is_answered_after_it(self) -> None:
        scripting = self.connect(self.node)
        scripting.send("EVAL", "while true do end", 0)
        wait_until(lambda: self.node.answers("PING") is None, case.WAIT_SECONDS, "the server is busy")
        self.client.request("GET", "/v1/keys/page")
        self.assertIsNone(self.node.answers("PING"))
        self.node.call("SCRIPT", "KILL")
        with self.client.getresponse() as response:
            self.assertEqual((response.status, response.read()), (200, b"hello"))

    def test_a_stopping_server_closes_an_idle_client(self) -> None:
        self.node.stop()
        self.assertEqual(self.read_to_the_end(), b"")

    def test_a_client_that_ends_its_input_gets_its_response(self) -> None:
        self.client.sock.sendall(request("page"))
        with socket.fromfd(self.client.sock.fileno(), socket.AF_INET, socket.SOCK_STREAM) as below_tls:
            below_tls.shutdown(socket.SHUT_WR)
        self.assertTrue(self.read_to_the_end().endswith(b"\r\n\r\nhello"))


class Encrypted(Plain):
    port = "https"

    def settings(self) -> list[str]:
        make_certificate(self.folder, "IP:127.0.0.1")
        return ["--tls-cert-file", f"{self.folder}/tls.crt", "--tls-key-file", f"{self.folder}/tls.key",
                "--tls-auth-clients", "no"]

    def open(self) -> http.client.HTTPConnection:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(self.folder / "ca.crt")
        return http.client.HTTPSConnection("127.0.0.1", self.node.ports["https"], timeout=case.WAIT_SECONDS,
                                           context=context)


if __name__ == "__main__":
    case.main()
