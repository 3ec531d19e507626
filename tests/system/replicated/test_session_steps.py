"""Commands on the session or the node, in their order with the commands on keys."""

import concurrent.futures
import hashlib
import socket
from typing import Any

from loomtools import case, resp
from loomtools.server import Server


def load(result: int) -> tuple[str, ...]:
    return "FUNCTION", "LOAD", "REPLACE", f"#!lua name=l\nredis.register_function('f', function() return {result} end)"


def execute(client: resp.Connection, *commands: tuple[object, ...]) -> Any:
    return client.call_all([("MULTI",), *commands, ("EXEC",)])[-1]


class Order(case.Case):
    def check_scripts(self, node: Server) -> None:
        digest = hashlib.sha1(b"return 7").hexdigest().encode()
        replies = execute(self.connect(node), ("INCR", "n"), ("SCRIPT", "LOAD", "return 7"), ("EVALSHA", digest, 0))
        self.assertEqual(replies, [1, digest, 7])
        client, call = self.connect(node), ("EVALSHA", digest, 0)
        execute(client, call, ("SCRIPT", "FLUSH"), ("SCRIPT", "LOAD", "return 7"), call)
        self.assertEqual(client.call(*call), 7)

    def check_functions(self, node: Server) -> None:
        client, call = self.connect(node), ("FCALL", "f", 1, "key")
        self.assertEqual(execute(client, load(1), call), [b"l", 1])
        self.assertEqual(execute(client, ("SET", "key", 1), load(2), call), ["OK", b"l", 2])
        self.assertEqual(execute(client, call, load(3)), [2, b"l"])
        with self.assertRaisesRegex(resp.ReplyError, "EXECABORT"):
            execute(client, call, load(4), call)
        self.assertEqual(client.call(*call), 3)
        self.assertEqual(execute(client, ("GET", "key"), ("SCRIPT", "LOAD", "return"), load(4), call)[-1], 4)
        before = client.call("FUNCTION", "DUMP")
        self.assertEqual(execute(client, ("DEL", "key"), ("FUNCTION", "DUMP"), load(5), call), [1, before, b"l", 5])

    def check_tracking(self, node: Server) -> None:
        client, listener = self.connect(node), self.connect(node)
        client.call("CLIENT", "TRACKING", "ON", "OPTIN", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        execute(client, ("GET", "{tracked}other"), ("CLIENT", "CACHING", "YES"), ("GET", "tracked"))
        client.call("GET", "{tracked}not")
        for key in "{tracked}not", "tracked":
            node.call("SET", key, 1)
        self.assertEqual(listener.read()[2], [b"tracked"])

    def check_a_client_that_leaves_in_a_pause(self, node: Server) -> None:
        node.call("RPUSH", "jobs", "job")
        node.call("CLIENT", "PAUSE", 600_000, "WRITE")
        with socket.create_connection(("127.0.0.1", node.port), timeout=60) as worker:
            worker.sendall(b"PING\r\nSET busy 1\r\nBLPOP jobs 0\r\n")
            worker.shutdown(socket.SHUT_WR)
            with worker.makefile("rb") as replies:
                self.assertEqual(replies.read(), b"+PONG\r\n")
        node.call("CLIENT", "UNPAUSE")
        self.assertEqual(node.call("LPOP", "jobs"), b"job")

    def check_clients_that_leave_during_migrate(self, node: Server) -> None:
        """MIGRATE holds up the writes to its key."""
        target, sent = self.deploy("--appendonly", "no").servers[0], 0
        node.call("RPUSH", "busy", bytes(8 << 20))
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            moved = pool.submit(node.call, "MIGRATE", "127.0.0.1", target.port, "busy", 0, 60_000)
            while sent == 0 or (not moved.done() and sent < 500):
                with resp.Connection(node.port) as client:
                    client.send("EVAL", "redis.call('rpushx', 'busy', 1) redis.call('incr', '{busy}sent')", 1, "busy")
                sent += 1
                concurrent.futures.wait([moved], timeout=0.002)
            self.assertEqual(moved.result(), "OK")
        self.eventually(lambda: node.call("GET", "{busy}sent"), b"%d" % sent)

    def check_all(self, node: Server) -> None:
        for check in (self.check_scripts, self.check_functions, self.check_tracking,
                      self.check_a_client_that_leaves_in_a_pause, self.check_clients_that_leave_during_migrate):
            with self.subTest(check.__name__):
                check(node)

    def test_on_one_server(self) -> None:
        self.check_all(self.deploy().servers[0])

    def test_through_a_follower(self) -> None:
        self.check_all(self.deploy(view="one-redis", partitions=1).replicas()[0])

    def test_with_several_partitions(self) -> None:
        self.check_all(self.deploy(view="one-redis", partitions=4).master())


if __name__ == "__main__":
    case.main()
