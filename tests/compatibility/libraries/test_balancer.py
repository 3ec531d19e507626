"""The manual's HAProxy gives clients of one Redis one address."""

import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import threading
import unittest

from loomtools import applications, case, certificates, haproxy, resp
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.server import Server
from test_libraries import FOLDER, has_node_libraries, install

BUSY_CLIENT = "redis_py_busy_client.py"


class Dns:
    """Gives every name one IPv4 address, which may be changed."""

    def __init__(self, address: str) -> None:
        self.address, self.answers = address, 0
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.port = self.socket.getsockname()[1]
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self) -> None:
        while True:
            query, sender = self.socket.recvfrom(1500)
            question = query[12:query.index(0, 12) + 5]
            record = struct.pack(">HHHIH", 0xc00c, 1, 1, 1, 4) + socket.inet_aton(self.address)
            self.socket.sendto(query[:2] + struct.pack(">5H", 0x8580, 1, 1, 0, 0) + question + record, sender)
            self.answers += 1


def reached(port: int) -> set[int]:
    """The ordinary ports of the nodes that some new connections reach."""
    try:
        return {int(resp.info(port)["tcp_port"]) for _ in range(6)}
    except OSError:
        return set()


class Balancer(case.Case):
    def start(self, *arguments: str, port: str = "master") -> Deployment:
        self.fleet = self.deploy(*arguments, view="one-redis", partitions=1, serves=["http", port])
        return self.fleet

    def balance(self) -> int:
        """Returns HAProxy's port, once it leads to the master."""
        port = self.enterContext(haproxy.running(self.fleet, self.fleet.ports_of("master")))
        self.eventually(lambda: reached(port), {self.fleet.master().port})
        return port

    def client(self, port: int) -> resp.Connection:
        return self.enterContext(resp.Connection(port, timeout=case.WAIT_SECONDS))

    def freeze(self, node: Server) -> None:
        node.signal(signal.SIGSTOP)
        self.addCleanup(node.signal, signal.SIGCONT)

    def test_glide_writes_through_a_failover(self) -> None:
        if not has_node_libraries():
            self.skipTest("Node.js 26 with npm is not installed")
        fleet = self.start(*ELECTING)
        port = self.balance()
        glide = self.enterContext(subprocess.Popen(["node", "counting_client.mjs", str(port)], cwd=FOLDER, text=True,
                                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(glide.kill)

        def count() -> str:
            assert glide.stdout
            print(file=glide.stdin, flush=True)
            return str(glide.stdout.readline().strip())
        self.assertEqual(count(), "1")
        fleet.master().kill()
        self.eventually(lambda: reached(port), {fleet.master().port})
        self.eventually(count, "2")  # GLIDE fails the calls that it gets while it reconnects.

    @unittest.skipUnless(shutil.which("micromamba"), "micromamba is not installed")
    def test_a_busy_redis_py_without_retries_gets_no_error_from_a_rolling_restart(self) -> None:
        fleet = self.start(*STEADY)
        client = self.enterContext(applications.running(BUSY_CLIENT, self.balance()))

        def wait_for_writes() -> None:
            master = fleet.master()
            before = master.call("GET", "counter")
            self.eventually(lambda: client.poll() is not None or master.call("GET", "counter") != before, True)
            self.assertIsNone(client.poll())
        for _ in range(3):
            wait_for_writes()
            (node := fleet.master()).stop()
            node.start()
            self.eventually(node.passes_readiness, True)
        wait_for_writes()

    def test_a_handover_moves_new_connections_and_closes_none(self) -> None:
        fleet = self.start(*STEADY)
        port = self.balance()
        worker = self.client(port)
        worker.send("BLPOP", "jobs", 0)
        self.eventually(lambda: fleet.total("blocked_clients"), 1)
        self.assertEqual(fleet.master().call("SENTINEL", "FAILOVER", "mymaster"), "OK")
        self.eventually(lambda: reached(port), {fleet.master().port})
        self.client(port).call("RPUSH", "jobs", "one")
        self.assertEqual(worker.read(), [b"jobs", b"one"])

    def test_the_waiting_clients_of_a_silent_node_are_closed(self) -> None:
        fleet = self.start(*ELECTING)
        port = self.balance()
        worker, subscriber = self.client(port), self.client(port)
        worker.send("BLPOP", "jobs", 0)
        subscriber.call("SUBSCRIBE", "news")
        self.eventually(lambda: fleet.total("blocked_clients"), 1)
        self.freeze(fleet.master())
        for client in worker, subscriber:
            self.assertRaises(ConnectionError, client.read)
        self.eventually(lambda: reached(port), {fleet.master().port})

    def test_names_are_followed_to_their_new_addresses(self) -> None:
        fleet = self.start(*STEADY, "--bind", "127.0.0.1", "--http-bind", "127.0.0.1")
        dns = Dns("127.0.0.2")
        names = {f"NODE_{number}": f"cache-{number}.test" for number in (1, 2, 3)}
        port = self.enterContext(haproxy.running(fleet, fleet.ports_of("master"), dns.port, **names))
        self.eventually(lambda: dns.answers >= 3, True)
        self.assertEqual(reached(port), set())
        dns.address = "127.0.0.1"
        self.eventually(lambda: reached(port), {fleet.master().port})

    def test_clients_and_checks_use_tls(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        fleet = self.start(*STEADY, *certificates.make(folder), "--http-tls", "yes", port="tls-master")
        port = self.enterContext(haproxy.running(fleet, fleet.ports_of("tls-master"),
                                                 HTTP_AUTHORITY=f"{folder}/tls.crt"))

        def reached_with_tls() -> int:
            try:
                with certificates.connect(port, folder) as client:
                    return int(resp.parse_info(client.call("INFO"))["tcp_port"])
            except OSError:
                return 0
        for _ in range(2):  # Before its first checks, HAProxy takes every node for the master.
            self.assertEqual(fleet.master().call("SENTINEL", "FAILOVER", "mymaster"), "OK")
            fleet.wait_for("complete")
            self.eventually(reached_with_tls, fleet.master().port)


if __name__ == "__main__":
    # The cases run in a network of their own, from which nothing can be downloaded.
    install()
    if shutil.which("micromamba"):
        applications.install_for([BUSY_CLIENT])
    case.main()
