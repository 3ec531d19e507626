"""Many clients in one event loop iteration, with and without io_uring. Takes the program, then unittest's arguments."""

import contextlib
import signal
import socket
import sys
import unittest
from collections.abc import Iterator

from loomtools import resp
from loomtools.deployment import Deployment
from loomtools.wait import wait_until


class WithoutIoUring(unittest.TestCase):
    setting = "no"

    def setUp(self) -> None:
        arguments = ["--io-uring", self.setting, "--busy-reply-threshold", "10"]
        [self.node] = self.enterContext(Deployment(sys.argv[1], arguments)).servers
        if "io_uring is not available" in self.node.tail():
            self.assertEqual(resp.info(self.node.port)["io_uring_active"], "0")
            self.skipTest("io_uring is not available")
        self.clients = [self.enterContext(resp.Connection(self.node.port, timeout=60)) for _ in range(40)]
        for client in self.clients:
            client.call("PING")

    @contextlib.contextmanager
    def in_one_iteration(self) -> Iterator[None]:
        self.node.signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.node.signal(signal.SIGCONT)

    def test_info_shows_the_choice(self) -> None:
        self.assertEqual(resp.info(self.node.port)["io_uring_active"], "1" if self.setting == "yes" else "0")

    def test_half_closed_clients_get_their_own_replies(self) -> None:
        values = [bytes([i]) * (i * 500) for i in range(len(self.clients))]
        with self.in_one_iteration():
            for i, client in enumerate(self.clients):
                client.send("SET", i, values[i])
                client.send("GET", i)
                client.socket.shutdown(socket.SHUT_WR)
        for client, value in zip(self.clients, values):
            self.assertEqual([client.read(), client.read()], ["OK", value])
            self.assertRaises(ConnectionError, client.read)

    def test_full_sockets_delay_nobody_and_lose_nothing(self) -> None:
        value = bytes(range(251)) * 40_000
        self.node.call("SET", "large", value)
        with self.in_one_iteration():
            for i, client in enumerate(self.clients):
                if i < 3:
                    client.send("GET", "large")
                client.send("ECHO", i)
        for i, client in reversed(list(enumerate(self.clients))):
            if i < 3:
                self.assertTrue(client.read() == value)
            self.assertEqual(client.read(), b"%d" % i)

    def test_clients_behind_an_endless_script_are_served_in_order(self) -> None:
        scripting, *others = self.clients
        with self.in_one_iteration():
            scripting.send("EVAL", "while true do end", 0)
            for client in others:
                client.socket.sendall(b"*2\r\n$3\r\nGET\r\n")
        for client in others:
            client.socket.sendall(b"$1\r\nk\r\n")

        def is_killed() -> bool:
            return self.node.answers("SCRIPT", "KILL") == "OK"
        wait_until(is_killed, 60, "the script is killed")
        self.assertRaisesRegex(resp.ReplyError, "killed", scripting.read)
        for client in others:
            self.assertRegex(str(client.read_or_error()), "BUSY|^None$")
            self.assertEqual(client.call("PING"), "PONG")


class WithIoUring(WithoutIoUring):
    setting = "yes"


if __name__ == "__main__":
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
