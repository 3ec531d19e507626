"""CLIENT MAINT_NOTIFICATIONS: a node that stops asks clients to reconnect."""

from typing import Any

from loomtools import case, resp
from loomtools.deployment import STEADY
from loomtools.server import Server

ON = ("CLIENT", "MAINT_NOTIFICATIONS", "ON", "moving-endpoint-type")


def read(client: resp.Connection) -> Any:
    """Reads RESP3. A push becomes a tuple."""
    def convert(kind: bytes, content: Any) -> Any:
        if kind in b">%_":
            return None if kind == b"_" else tuple(content)
        return resp.value_of(kind, content)
    return resp.read_reply(client.file, convert)


def call(client: resp.Connection, *command: object) -> Any:
    client.send(*command)
    return read(client)


def naming(library: str) -> tuple[str, ...]:
    return "CLIENT", "SETINFO", "LIB-NAME", library


ASKING = naming("redis-py"), (*ON, "none")


class Moving(case.Case):
    def setUp(self) -> None:
        self.fleet = self.deploy(*STEADY, view="one-redis", partitions=1, serves=["master"])

    def client(self, node: Server, *commands: tuple[str, ...], port: str = "master") -> resp.Connection:
        client = self.connect(node, port)
        for command in ("HELLO", "3"), *commands:
            resp.checked(call(client, *command))
        return client

    def test_subscribers_are_told_at_once_and_busy_clients_before_a_reply(self) -> None:
        ids = []
        for node in self.fleet.master(), self.fleet.replicas()[0]:
            subscribers = [self.client(node, (*ON, "internal-ip"), naming(library), ("SUBSCRIBE", "news"))
                           for library in ("redis-py", "go-redis(,go1.25)", "Lettuce")]
            busy = self.client(node, *ASKING)
            node.ask_to_stop()
            while (notice := call(busy, "PING")) == "PONG":
                pass
            self.assertEqual((notice[0], *notice[2:], read(busy)), (b"MOVING", 2, None, "PONG"))
            self.assertEqual([read(subscriber) for subscriber in subscribers], [notice] * 3)
            self.assertEqual(call(busy, "INCR", "count"), len(ids) + 1)
            ids.append(notice[1])
            node.stop()  # Although its clients stay.
            self.assertEqual([subscriber.file.read() for subscriber in subscribers], [b""] * 3)
            node.start()
            self.fleet.wait_for("complete")
        self.assertNotEqual(*ids)

    def test_clients_that_a_notice_could_harm_get_none(self) -> None:
        node, subscribe = self.fleet.master(), ("SUBSCRIBE", "news")
        clients = {"idle": self.client(node, *ASKING),
                   "never asked": self.client(node, naming("redis-py"), subscribe),
                   "off": self.client(node, *ASKING, (*ON[:2], "OFF"), subscribe),
                   "reset": self.client(node, *ASKING, ("RESET",), ("HELLO", "3"), subscribe),
                   "RESP2": self.client(node, *ASKING, ("HELLO", "2"), subscribe),
                   "unnamed": self.client(node, (*ON, "none"), subscribe),
                   "other library": self.client(node, (*ON, "none"), naming("node-redis"), subscribe)}
        node.stop()
        self.assertEqual({name: client.file.read() for name, client in clients.items()}, dict.fromkeys(clients, b""))

    def test_what_cannot_work_is_refused(self) -> None:
        node = self.fleet.master()
        self.refused("master-port", self.client(node, port=""), *ON, "none")
        self.refused("master-port", self.client(self.deploy(serves=["master"]).servers[0]), *ON, "none")
        self.refused("RESP3", self.connect(node, "master"), *ON, "none")
        self.refused("are for redis-py", self.client(node, naming("node-redis")), *ON, "none")
        client = self.client(node)
        for wrong in ON, (*ON, "other"), (*ON[:2], "maybe"), (*ON[:2], "OFF", ON[3], "none"), (*ON, "none", "more"):
            self.refused("syntax error", client, *wrong)
        self.assertEqual([client.call(*ON, "none"), client.call(*ON[:3])], ["OK", "OK"])


if __name__ == "__main__":
    case.main()
