"""Commands on all keys in Redis Cluster, from clients whose maps are older than a restart, or from its middle."""

import socket

from loomtools import case, forwarding, resp
from loomtools.deployment import ELECTING, Deployment
from loomtools.server import Server

KEYS = {b"key:%d" % number for number in range(120)}
OUTDATED = "^CLUSTERDOWN The masters have changed"


class Client(resp.Connection):
    """Connects from 127.0.0.`host`."""

    def __init__(self, node: Server, host: int) -> None:
        self.socket = socket.create_connection((node.host, node.port), case.WAIT_SECONDS, (f"127.0.0.{host}", 0))
        self.file = self.socket.makefile("rb")

    def scan(self) -> set[bytes]:
        found: set[bytes] = set()
        cursor = b""
        while cursor != b"0":
            cursor, page = self.call("SCAN", cursor or 0, "COUNT", 1000)
            found.update(page)
        return found


class SlotMaps(case.Case):
    fleet: Deployment
    first: Server

    def open(self, node: Server, host: int, *first_command: str) -> Client:
        client = self.enterContext(Client(node, host))
        client.call(*first_command or ["PING"])
        return client

    def library(self, node: Server, host: int, name: str = "any") -> Client:
        return self.open(node, host, "CLIENT", "SETINFO", "LIB-NAME", name)

    def load_map(self, client: Client) -> None:
        client.call("CLUSTER", "SLOTS")
        client.call("CACHE.REPORT", "HOT")  # Its question follows the notice of the map to the other nodes.
        client.close()

    def on_keys(self, command: str, *rest: object) -> dict[bytes, object]:
        """Returns the reply for each key."""
        replies: dict[bytes, object] = {}
        for first, last, port in forwarding.leaders(self.first.port):
            keys = [key for key in KEYS if first <= forwarding.slot_of(key.decode()) <= last]
            replies.update(zip(keys, self.connect(self.fleet.by_port(port)).call_all(
                [(command, key, *rest) for key in keys])))
        return replies

    def flushed_by(self, *clients: Client) -> set[bytes]:
        for client in clients:
            client.call("FLUSHALL")
        gone = {key for key, exists in self.on_keys("EXISTS").items() if not exists}
        self.on_keys("SET", 1)
        return gone

    def own_keys(self, node: Server) -> set[bytes]:
        return set(self.open(node, 1).call("KEYS", "*"))

    def test_through_a_restart(self) -> None:
        self.fleet = self.deploy(*ELECTING, "--cluster-election-wait", "20000", view="redis-cluster", partitions=6)
        restarted, *survivors = self.fleet.servers
        self.first = survivors[0]
        self.on_keys("SET", 1)
        before = {node: (self.own_keys(node), self.open(node, 2, "CLUSTER", "SLOTS"),
                         self.open(node, 3, "CLUSTER", "NODES")) for node in survivors}

        restarted.stop()
        self.eventually(lambda: [{port for *_, port in forwarding.leaders(node.port)} for node in survivors],
                        [{node.port for node in survivors}] * 2)
        self.eventually(lambda: all(node.cluster_is_ok() for node in survivors), True)
        survivors.sort(key=lambda node: len(before[node][0]) - len(self.own_keys(node)))
        self.first, other = survivors
        own_before, old, surprised = before[self.first]
        with self.subTest("a flush does not surprise with slots that the node has gained"):
            self.refused(OUTDATED, surprised, "FLUSHALL")
            self.assertNotIn(0, self.on_keys("EXISTS").values())
        for host in 4, 13:
            self.load_map(self.library(other, host))
        library = [self.library(node, 4) for node in survivors]
        without_map = {"a person": self.open(self.first, 5), "a plain client": self.library(self.first, 12),
                       "one beside a cluster client": self.library(self.first, 4, "plain"),
                       "a pool that has reloaded elsewhere": self.library(self.first, 13)}
        led_in_restart = self.own_keys(self.first)
        askers = {command: self.open(self.first, 6, "CLUSTER", "SHARDS") for command in ("FLUSHDB", "DBSIZE")}
        for host in 7, 9, 10:
            self.load_map(self.open(self.first, host))
        self.load_map(self.open(other, 8))

        restarted.start()
        self.fleet.wait_for("complete")
        self.on_keys("SET", 1)
        own = self.own_keys(self.first)
        self.assertEqual(own, own_before)
        with self.subTest("a flush of one master leaves the others' keys"):
            self.assertEqual(self.flushed_by(self.open(self.first, 11)), own)
            self.assertEqual(self.flushed_by(old), own)
        self.load_map(self.library(restarted, 13))
        for name, client in without_map.items():
            with self.subTest("a client that holds no outdated map is told, and flushes only the node", client=name):
                self.refused(OUTDATED, client, "FLUSHALL")
                self.assertEqual(self.flushed_by(client), own)
        with self.subTest("a library that has connected by an outdated map reaches all keys"):
            self.assertEqual(library[0].scan() | library[1].scan(), KEYS)
            self.assertEqual({key for each in library for key in each.call("KEYS", "*")}, KEYS)
            self.assertEqual(self.flushed_by(library[0]), led_in_restart)
            self.assertEqual(self.flushed_by(*library), KEYS)
        self.first.call("FT.CREATE", "index", "SCHEMA", "t", "TAG")
        for command, client in askers.items():
            with self.subTest("a connection that has got an outdated map is told", command=command):
                self.assertEqual(client.scan() | self.open(other, 6).scan(), KEYS)
                self.refused(OUTDATED, client, command)
                self.assertEqual(client.call("DBSIZE"), len(own))
        for host in 8, 9:
            with self.subTest("so is a new connection of a host that has got one from any node", host=host):
                self.refused(OUTDATED, self.open(self.first, host), "FLUSHALL")
        for has_reloaded in False, True:
            with self.subTest("its scans are whole, and never refused", has_reloaded=has_reloaded):
                if has_reloaded:
                    self.load_map(self.open(self.first, 7))
                self.assertEqual({key for node in survivors for key in self.open(node, 7).scan()}, KEYS)
                self.assertEqual({key for node in survivors for key in self.open(node, 7).call("KEYS", "*")}, KEYS)
        self.assertEqual(self.open(self.first, 7, "CLUSTER", "SLOTS").scan(), own)
        with self.subTest("a refused flush deletes nothing"):
            self.assertEqual(self.first.call("FT._LIST"), [b"index"])
            self.assertNotIn(0, self.on_keys("EXISTS").values())
        with self.subTest("a host that has loaded the map again, from any node, may flush"):
            self.load_map(self.open(other, 10))
            self.assertEqual(self.flushed_by(self.open(self.first, 10)), own)


if __name__ == "__main__":
    case.main()
