"""Cluster clients scan, flush and broadcast to the whole cluster, also with the masters that they saw in a restart."""

import json
import subprocess

from loomtools import case, forwarding
from loomtools.deployment import ELECTING
from loomtools.server import Server
from test_libraries import FOLDER, has_node_libraries, install

KEYS = [f"key:{number}" for number in range(200)]
LIBRARIES = ["redis-py", "ioredis", "node-redis", "glide:primary", "glide:preferReplica", "glide:AZAffinity"]
FUNCTION = "#!lua name=shared\nredis.register_function('one', function() return 1 end)"
Program = subprocess.Popen[str]


class ClusterClients(case.Case):
    def start(self, *serves: str, view: str = "redis-cluster") -> None:
        if not has_node_libraries():
            self.skipTest("Node.js 26 with npm is not installed")
        self.fleet = self.deploy(*ELECTING, "--cluster-election-wait", "20000", view=view, partitions=6, serves=serves,
                                 until="created")
        for number, node in enumerate(self.fleet.servers):
            node.command += ["--node-zone", f"zone-{number}"]
            node.start()
        self.fleet.wait_for("settled")
        first = self.fleet.servers[0]
        self.port = first.ports.get("redis-cluster", first.port)
        self.fill()

    def for_each_key(self, command: str, *, with_value: bool = False) -> list[object]:
        leaders = forwarding.leaders(self.fleet.ports[0])
        return [reply for first, last, port in leaders for reply in self.connect(self.fleet.by_port(port)).call_all(
            [(command, key, *[key] * with_value) for key in KEYS if first <= forwarding.slot_of(key) <= last])]

    def fill(self) -> None:
        self.for_each_key("SET", with_value=True)

    def client(self, library: str) -> Program:
        command = (["/usr/bin/python3", "cluster_client.py"] if library == "redis-py" else
                   ["node", "cluster_client.mjs"])
        program = self.enterContext(subprocess.Popen([*command, library, str(self.port)], cwd=FOLDER, text=True,
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(program.kill)
        self.assertEqual(self.ask(program, "read", *KEYS), len(KEYS))
        return program

    def ask(self, program: Program, *words: str) -> int:
        assert program.stdout
        print(json.dumps(words), file=program.stdin, flush=True)
        return int(program.stdout.readline())

    def check(self, clients: dict[str, Program]) -> None:
        for library, client in clients.items():
            with self.subTest(library):
                self.ask(client, "broadcast", "FUNCTION", "LOAD", FUNCTION)
                self.ask(client, "broadcast", "FLUSHALL")
                left = self.for_each_key("EXISTS").count(1)
                self.fill()
                self.assertEqual((left, self.ask(client, "scan")), (0, len(KEYS)))

    def check_through_restart(self) -> None:
        self.fleet.servers[1].stop()
        self.eventually(self.fleet.servers[0].cluster_is_ok, True)
        outdated = {library: self.client(library) for library in LIBRARIES}
        self.fleet.servers[1].start()
        self.fleet.wait_for("complete")
        self.fleet.wait_settled()
        self.check(outdated)
        self.check({library: self.client(library) for library in LIBRARIES})

    def test_redis_cluster(self) -> None:
        self.start()
        self.check_through_restart()

    def test_forwarding(self) -> None:
        self.start(view="forwarding")
        self.check_through_restart()

    def test_second_port_of_one_redis(self) -> None:
        self.start("redis-cluster", view="one-redis")
        self.check_through_restart()

    def test_with_replica_ports_glide_reads_in_its_zone(self) -> None:
        self.start("redis-cluster-replica")
        self.client("glide:AZAffinity").kill()
        self.assertEqual([int(node.info()["keyspace_hits"]) for node in self.fleet.servers], [len(KEYS), 0, 0])
        self.check_through_restart()

    def test_the_broadcasts_of_jedis_succeed_once(self) -> None:
        """Debian lacks Jedis, so this replays its calls."""
        def send(node: Server, line: str) -> bool:
            client = self.connect(node)
            client.call("CLIENT", "SETINFO", "LIB-NAME", "jedis")
            client.socket.sendall(line.encode() + b"\r\n")
            return bool(client.read_or_error() == "OK")
        nodes = self.deploy(view="redis-cluster", until="healed").servers
        for line in ["FT.CREATE i SCHEMA a TAG", "FT.ALTER i SCHEMA ADD b TAG", "FT.ALIASADD j i", "FT.ALIASDEL j",
                     "FT.DROPINDEX i DD"] * 2:
            self.assertEqual([send(node, line) for node in nodes], [True] * 3, line)
            self.assertIn(False, [send(node, line) for node in nodes], line)
            nodes = nodes[1:] + nodes[:1]


if __name__ == "__main__":
    install()
    case.main()
