"""Threads that help, and restarts with another number. It takes the program, and the program with failpoints."""

import os
import pathlib
import signal
import ssl
import sys
import tempfile
import unittest

from loomtools import case, growing, server
from loomtools.deployment import Deployment
from loomtools.kubernetes.cluster import make_certificate
from loomtools.wait import wait_until
from released import RELEASED

KEYS = [f"key{number}" for number in range(12)]  # They cover all four partitions.
PARTITIONS = ("--partitions", "4")


def logs_of(node: server.Server) -> int:
    """The number of logs that have files. Each belongs to a thread that runs partitions."""
    return len({path.parent for path in pathlib.Path(node.directory).glob("wal/*/*.dat")})


class Threads(case.Case):
    def setUp(self) -> None:
        self.writes = 0

    def form(self, nodes: int, threads: int, *arguments: str, program: str = "") -> Deployment:
        return self.enterContext(Deployment(
            program or sys.argv[1], [*PARTITIONS, "--wal-segment-size", "1mb", *arguments], view="forwarding",
            nodes=nodes, threads=threads, until="healed"))

    def check_and_write(self, node: server.Server) -> None:
        for key in KEYS:
            self.eventually(lambda: node.answers("SCARD", key), self.writes)
            self.eventually(lambda: node.answers("SADD", key, self.writes) is not None, True)
        self.writes += 1

    def restart(self, fleet: Deployment, threads: object, *arguments: str, number: int = 0,
                program: str = "") -> server.Server:
        node = fleet.make(number, "--threads", str(threads), *arguments, program=program or sys.argv[1])
        return node.start().wait_ready()

    def test_a_store_keeps_its_keys_with_more_and_with_fewer_threads(self) -> None:
        fleet = self.form(1, 2)
        node = fleet.servers[0]
        self.check_and_write(node)
        node.call("SAVE")
        for threads in (4, 3, 1):
            self.check_and_write(node)
            node.kill()
            node = self.restart(fleet, threads)
            self.assertEqual(logs_of(node), threads)
        self.check_and_write(node)

    def test_lent_clients_get_their_replies_and_messages_in_order(self) -> None:
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        make_certificate(folder, "IP:127.0.0.1")
        tls = ("--tls-cert-file", f"{folder}/tls.crt", "--tls-key-file", f"{folder}/tls.key")
        context = ssl.create_default_context(cafile=folder / "ca.crt")
        for view in "single", "one-redis":
            [node] = self.deploy(*tls, "--tls-auth-clients", "no", "--io-threads-always-active", "yes",
                                 view=view, nodes=1, threads=4, serves=["tls"]).servers
            wait_until(lambda: node.info("stats")["io_threads_in_use"] == "3", case.WAIT_SECONDS, "the threads run")
            clients = [self.connect(node, port) for port in ("", "tls") * 5]
            for client in clients[1::2]:
                client.socket = context.wrap_socket(client.socket, server_hostname="127.0.0.1")
                client.file = client.socket.makefile("rb")
            publisher, messages = self.connect(node), [os.urandom(5000) for _ in range(1200)]
            publisher.call("RPUSH", "list", *messages)
            for client in clients * 2:  # A client is lent after its first reply.
                client.call("PING")
            self.assertGreaterEqual(int(node.info("stats")["io_threaded_writes_processed"]), len(clients))
            for index in range(len(messages)):  # The replies fill the sockets.
                for client in clients:
                    client.send("LINDEX", "list", index)
            for client in clients:
                self.assertTrue([client.read() for _ in messages] == messages)
                client.call("SUBSCRIBE", "news")
            for message in messages:  # They fill the sockets.
                publisher.call("PUBLISH", "news", message)
            for client in clients:
                self.assertTrue([client.read()[2] for _ in messages] == messages)

    def test_a_kill_during_the_change_loses_nothing(self) -> None:
        fleet = self.form(1, 2)
        node = fleet.servers[0]
        for failpoint, killed, threads in (("wal.after_write=crash@3", 3, 2), ("logs.before_commit=crash", 1, 3),
                                           ("logs.after_commit=crash", 2, 1)):
            self.check_and_write(node)
            node = fleet.make(0, "--threads", str(killed), program=sys.argv[2])
            node.start({"LOOMCACHE_FAILPOINTS": failpoint}).may_fail = True
            self.assertEqual(node.process.wait(case.WAIT_SECONDS), -signal.SIGKILL)
            self.assertIn("the partitions move", node.log().splitlines()[-1])
            node = self.restart(fleet, threads)
            self.assertEqual(logs_of(node), threads)
        self.check_and_write(node)

    def test_persistence_may_change_in_the_same_start(self) -> None:
        fleet = self.form(1, 3)
        self.check_and_write(fleet.servers[0])
        for threads, appendonly in ((2, "no"), (1, "no"), (4, "yes")):
            node = self.restart(fleet, threads, "--appendonly", appendonly)
            self.check_and_write(node)
            self.eventually(lambda: node.answers("SAVE"), "OK")

    def test_a_server_that_has_grown_gets_the_cores_that_it_may_use(self) -> None:
        nodes = self.enterContext(growing.Nodes(sys.argv[1], ["--wal-segment-size", "1mb"]))
        node = self.restart(nodes, "auto")
        self.assertEqual(node.info()["threads"], "1")
        self.check_and_write(node)
        node = self.restart(nodes, 2, "--cluster-allow-join", "yes")
        self.check_and_write(node)
        self.addCleanup(os.sched_setaffinity, 0, cores := os.sched_getaffinity(0))
        os.sched_setaffinity(0, {min(cores)})
        node = self.restart(nodes, "auto")
        self.assertEqual([node.info()["threads"], logs_of(node)], ["1", 1])
        self.check_and_write(node)

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_nodes_of_the_last_release_upgrade_to_other_numbers_of_threads(self) -> None:
        fleet = self.form(3, 2, program=RELEASED)
        self.check_and_write(fleet.servers[0])
        for number, threads in (0, 3), (1, 1):
            node = self.restart(fleet, threads, number=number, program=sys.argv[1])
            fleet.wait_healed()
            self.check_and_write(node)
            self.assertEqual(logs_of(node), threads)
            self.assertNotIn("lost its replica", node.log())


if __name__ == "__main__":
    case.main(programs=2)
