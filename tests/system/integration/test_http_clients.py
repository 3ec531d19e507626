"""Which HTTP clients get keys, and how many at once."""

import base64
import http.client
import pathlib
import ssl
import tempfile
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from loomtools import case
from loomtools.kubernetes.cluster import make_certificate
from loomtools.server import Server

KEY = "/v1/keys/page"
CROWD = 600


class HttpClients(case.Case):
    def start(self, *arguments: str, **shape: Any) -> Server:
        node: Server = self.deploy("--http-data", "yes", *arguments, **{"serves": ["http"], **shape}).servers[0]
        node.call("SET", "page", "hello")
        return node

    def open(self, node: Server, host: str = "127.0.0.1") -> http.client.HTTPConnection:
        client = http.client.HTTPConnection(host, node.ports["http"], timeout=case.WAIT_SECONDS)
        self.addCleanup(client.close)
        return client

    def status(self, client: http.client.HTTPConnection) -> int:
        with client.getresponse() as response:
            response.read()
            return response.status

    def statuses(self, client: http.client.HTTPConnection) -> list[int]:
        found = []
        for path in KEY, "/", "/livez", "/metrics":
            client.request("GET", path)
            found.append(self.status(client))
        return found

    def test_a_stored_page_does_not_get_the_origin_of_the_console(self) -> None:
        client = self.open(self.start())
        client.request("PUT", KEY, "<script></script>", {"Content-Type": "text/html"})
        self.assertEqual(self.status(client), 204)
        for method, known in ("GET", '"other"'), ("HEAD", '"other"'), ("GET", "*"):
            client.request(method, KEY, headers={"If-None-Match": known})
            with client.getresponse() as response:
                response.read()
                policy = response.headers.get("Content-Security-Policy", "").split()
            self.assertIn("sandbox", policy)
            self.assertNotIn("allow-same-origin", policy)

    def test_keys_and_the_console_follow_bind_unless_http_bind_is_set(self) -> None:
        node = self.start("--bind", "127.0.0.1")
        self.assertEqual(self.statuses(self.open(node)), [200] * 4)
        self.assertEqual(self.statuses(self.open(node, "127.0.0.2")), [403, 403, 200, 200])
        node = self.start("--bind", "127.0.0.1", "--http-bind", "*")
        self.assertEqual(self.statuses(self.open(node, "127.0.0.2")), [200] * 4)

    def test_beside_an_https_port_the_plain_one_has_only_probes_and_metrics(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        make_certificate(folder, "IP:127.0.0.1")
        node = self.start("--tls-cert-file", f"{folder}/tls.crt", "--tls-key-file", f"{folder}/tls.key",
                          "--tls-auth-clients", "no", serves=["http", "https"])
        self.assertEqual(self.statuses(self.open(node)), [403, 403, 200, 200])
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.load_verify_locations(folder / "ca.crt")
        client = http.client.HTTPSConnection("127.0.0.1", node.ports["https"], context=context)
        self.addCleanup(client.close)
        self.assertEqual(self.statuses(client), [200] * 4)

    def test_a_crowd_is_served_at_once_and_each_request_has_its_own_rights(self) -> None:
        node = self.start("--user", "guest", "on", ">word", "~other", "+@all")
        guest = {"Authorization": "Basic " + base64.b64encode(b"guest:word").decode()}
        clients = [self.open(node) for _ in range(CROWD)]
        for stride in 2, 3:
            node.call("CLIENT", "PAUSE", 500)
            for number, client in enumerate(clients):
                client.request("GET", KEY, headers={} if number % stride else guest)
            self.assertEqual(list(map(self.status, clients)), [200 if n % stride else 403 for n in range(CROWD)])

    @case.measures_memory
    def test_a_full_cache_serves_crowds_with_large_values(self) -> None:
        node = self.start("--profile", "cache", "--maxmemory-process", "128mb")
        for method, count, size in ("GET", 20, 1_000_000), ("PUT", 100, 100_000), ("PUT", 400, 50_000):
            self.connect(node).call_all([("SET", number, bytes(10_000)) for number in range(11_000)])
            node.call("SET", "page", bytes(size))
            node.call("GET", "page")
            clients = [self.open(node) for _ in range(count)]
            node.call("CLIENT", "PAUSE", 300)
            for client in clients:
                client.request(method, KEY, bytes(size) if method == "PUT" else None)
            with self.subTest(f"{count} {method}"), ThreadPoolExecutor(20) as pool:
                self.assertNotIn(503, set(pool.map(self.status, clients)))

    @case.measures_memory
    def test_a_crowd_that_sends_half_requests_takes_bounded_memory(self) -> None:
        node = self.start("--maxmemory-process", "128mb")
        before = node.rss_bytes()
        for client in [self.open(node) for _ in range(CROWD)]:
            client.request("PUT", KEY, bytes(150_000), {"Content-Length": "200000"})
        self.assertEqual(self.statuses(self.open(node)), [200] * 4)
        self.assertLess(node.peak_rss_bytes() - before, CROWD * 150_000 * 0.8)


if __name__ == "__main__":
    case.main()
