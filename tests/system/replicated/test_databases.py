"""All of 1,024 databases work alike, though the formats write those from 128 on in another way."""

import sys
from collections.abc import Iterable

from fixture import ThreeNodes, pipeline
from loomtools import forwarding, resp, server
from loomtools.case import main
from loomtools.crash.campaign import why_replicas_differ
from loomtools.deployment import ELECTING, Deployment

DATABASES = (0, 127, 128, 129, 254, 255, 256, 1023)
KEYS = [forwarding.key_in(partition) for partition in (0, 5, 15)]
MANY = ("--databases", "1024")


class Databases(ThreeNodes):
    def fill(self, node: server.Server) -> None:
        client = self.connect(node)
        for database in DATABASES:
            pipeline(client, f"SELECT {database}", *(f"SET {key} {database} EX 9000" for key in KEYS))
        self.refused("out of range", client, "SELECT", 1024)

    def rearrange(self, node: server.Server) -> None:
        first, second, third = KEYS
        replies = pipeline(self.connect(node), "SWAPDB 127 1023", "SELECT 128", "FLUSHDB", "SELECT 255",
                           f"MOVE {first} 128", f"COPY {second} {third} DB 700", f"DEL {third}")
        self.assertEqual(replies, ["OK", "OK", "OK", "OK", 1, 1, 1])

    def check(self, nodes: Iterable[server.Server]) -> None:
        expected: dict[int, list[int | None]] = {database: [database] * 3 for database in DATABASES}
        expected |= {127: [1023] * 3, 1023: [127] * 3, 128: [255, None, None], 255: [None, 255, None],
                     700: [None, None, 255]}
        for node in nodes:
            client = self.connect(node)
            for database, values in expected.items():
                found = pipeline(client, f"SELECT {database}", *(f"GET {key}" for key in KEYS))[1:]
                self.assertEqual([value and int(value) for value in found], values, database)

    def test_one_server(self) -> None:
        node, copy = self.deploy(*MANY, nodes=2).servers
        self.fill(node)
        node.call("SAVE")
        self.rearrange(node)
        for _ in "log", "checkpoint":
            node.kill()
            node.start().wait_ready()
            self.check([node])
            node.call("SAVE")
        self.assertEqual({int(name[2:]) for name in resp.info(node.port) if name.startswith("db")}, {*DATABASES, 700})

        copy.call("REPLICAOF", "127.0.0.1", node.port)  # Through an RDB file.
        self.eventually(lambda: resp.info(copy.port)["master_link_status"], "up")
        self.check([copy])

    def test_cluster(self) -> None:
        arguments = [*forwarding.FOR_TESTS, *ELECTING, *MANY, "--appendonly", "no"]
        cluster = self.enterContext(Deployment.partitioned(sys.argv[1], arguments))
        first, second, third = cluster.servers
        self.fill(first)
        self.rearrange(second)
        self.check(cluster.servers)

        watcher = self.connect(first)
        for changed, reply in (0, []), (256, None):  # The two numbers have the same low byte.
            pipeline(watcher, "SELECT 256", f"WATCH {KEYS[0]}")
            pipeline(self.connect(third), f"SELECT {changed}", f"SET {KEYS[0]} {changed}")
            self.assertEqual(pipeline(watcher, "MULTI", "EXEC")[1], reply)

        first.kill()
        first.start()  # It has no log, so it gets snapshots.
        cluster.wait_for("complete")
        self.check(cluster.servers)
        self.assertIsNone(why_replicas_differ(cluster, forwarding.PARTITIONS))


if __name__ == "__main__":
    main()
