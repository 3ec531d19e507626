"""Settings that all nodes share, and how they rank against a node's configuration."""

from fixture import ThreeNodes
from loomtools import resp, server
from loomtools.case import Case, main
from loomtools.deployment import ELECTING

POLICY = "maxmemory-policy"


def value_on(node: server.Server, name: str) -> str:
    return str(node.call("CONFIG", "GET", name)[1].decode())


class SharedSettings(ThreeNodes):
    def form(self, *files: str, view: str = "cluster-view one-redis\npartitions 2") -> None:
        """Starts a node for each file."""
        self.view = view
        self.fleet = self.deploy(*ELECTING, nodes=0, spare=8)
        self.nodes = self.fleet.servers
        for text in files:
            self.add(text).start()
        self.wait_formed()

    def add(self, text: str) -> server.Server:
        node = self.fleet.make(len(self.nodes), "--seeds", self.fleet.seeds(3))
        self.write(node, text)
        return node

    def write(self, node: server.Server, text: str) -> None:
        node.configure("cluster-enabled yes", self.view, text)

    def wait_formed(self) -> None:
        for node in self.nodes:
            self.eventually(lambda: node.answers("SET", "key", "1"), "OK")

    def restart(self, node: server.Server, text: str | None = None) -> None:
        node.kill()
        if text is not None:
            self.write(node, text)
        node.start().wait_ready()

    def configure(self, node: server.Server, *arguments: object) -> None:
        """Repeats the command while the control group elects a leader."""
        self.eventually(lambda: node.answers("CONFIG", *arguments) is not None, True)

    def expect(self, name: str, *values: str) -> None:
        """A reply waits only a second for other nodes, which an overloaded machine can exceed."""
        self.eventually(lambda: [value_on(node, name) for node in self.nodes], list(values))

    def test_a_value_reaches_nodes_that_run_restart_or_join(self) -> None:
        self.form("timeout 100", "timeout 200", "timeout 300")
        first, second, third = self.nodes
        self.configure(first, "SET", "notify-keyspace-events", "AEn", "loglevel", "warning")
        self.expect("notify-keyspace-events", "AE", "AE", "AE")
        self.expect("loglevel", "warning", "notice", "notice")
        for node in self.nodes:
            self.configure(node, "SET", "client-output-buffer-limit", f"pubsub {node.port} 0 0")
        self.eventually(lambda: f"pubsub {third.port} " in value_on(first, "client-output-buffer-limit"), True)
        self.configure(first, "SET", "client-output-buffer-limit", "normal 9000000 0 0")
        self.assertRegex(value_on(first, "client-output-buffer-limit"), f"normal 9000000 .* pubsub {third.port} ")

        third.kill()
        self.configure(second, "SET", "timeout", 900)
        third.start().wait_ready()
        self.expect("timeout", "900", "900", "900")
        joining = self.add("").start()
        self.wait_formed()
        self.assertEqual(value_on(joining, "timeout"), "900")
        subscriber = self.connect(joining)
        subscriber.call("SUBSCRIBE", "__keyevent@0__:new")
        for node in self.nodes:  # Any of them may lead the key, and must know the new node.
            self.eventually(lambda: node.call("PUBSUB", "NUMSUB", "__keyevent@0__:new")[1], 1)
        first.call("SET", "fresh", "1")
        self.assertEqual(subscriber.read()[2], b"fresh")

        # Without a majority, a node has its copy of the values, and can be changed only by itself.
        for node in self.nodes:
            node.kill()
        first.start().wait_ready()
        self.assertEqual(value_on(first, "timeout"), "900")
        self.assertIn(b"900", first.call("CONFIG", "SHARED", timeout=60))
        with self.assertRaisesRegex(resp.ReplyError, "LOADING|CLUSTERDOWN"):
            first.call("CONFIG", "SET", "hz", 20, "loglevel", "debug", timeout=60)
        self.assertEqual([value_on(first, "hz"), value_on(first, "loglevel")], ["10", "notice"])
        first.call("CONFIG", "SETLOCAL", "timeout", 5000)
        self.assertEqual(value_on(first, "timeout"), "5000")

        for node in self.nodes[1:]:
            node.start().wait_ready()
        self.configure(second, "UNSET", "timeout")
        self.expect("timeout", "5000", "200", "300", "0")

    def test_an_edited_file_wins_once_on_all_nodes(self) -> None:
        self.form(*[f"{POLICY} allkeys-lru"] * 3, view="cluster-view forwarding\npartitions 2")
        first, second, third = self.nodes
        self.configure(first, "SET", POLICY, "volatile-ttl")
        self.restart(second)
        self.expect(POLICY, "volatile-ttl", "volatile-ttl", "volatile-ttl")
        self.restart(first, f"{POLICY} allkeys-lfu")
        self.expect(POLICY, "allkeys-lfu", "allkeys-lfu", "allkeys-lfu")
        self.assertEqual(third.call("CONFIG", "SHARED"), [POLICY.encode(), b"allkeys-lfu"])
        self.configure(first, "SET", POLICY, "volatile-ttl")
        for node in second, third:  # It is the same edit.
            self.restart(node, f"{POLICY} allkeys-lfu")
        self.expect(POLICY, "volatile-ttl", "volatile-ttl", "volatile-ttl")

        # A file that CONFIG REWRITE has changed is older than the next CONFIG SET.
        self.configure(second, "SET", POLICY, "volatile-lru")
        second.call("CONFIG", "REWRITE")
        self.assertIn(f"{POLICY} volatile-lru", second.configuration.read_text())
        self.configure(second, "SET", POLICY, "noeviction")
        self.restart(second)
        self.expect(POLICY, "noeviction", "noeviction", "noeviction")
        self.configure(third, "UNSET", POLICY)
        self.expect(POLICY, "allkeys-lfu", "volatile-lru", "allkeys-lfu")

    def test_an_edit_of_a_machines_setting_stays_on_its_node(self) -> None:
        self.form("maxclients 100", "maxclients 200", "maxclients 300")
        first, second, _ = self.nodes
        self.restart(first, "maxclients 400")
        self.configure(first, "SET", "hz", 20)  # It follows the changes of the start.
        self.expect("maxclients", "400", "200", "300")
        self.configure(second, "SET", "maxclients", 500)
        self.restart(first)
        self.restart(second, "maxclients 600")
        self.configure(second, "SET", "hz", 30)
        self.expect("maxclients", "500", "600", "500")

    def test_what_is_refused_or_stays_on_one_node(self) -> None:
        self.form("", "", "", view="cluster-view forwarding\npartitions 2\ncluster-election-wait 30000")
        first, second, _ = self.nodes
        self.refused("'maxmemory'", first, "CONFIG", "SET", "hz", 20, "maxmemory", "many")
        self.refused("'http-data'", first, "CONFIG", "SET", "hz", 20, "http-data", "yes")
        self.refused("too long", first, "CONFIG", "SET", "hz", 20, "locale-collate", "x" * 100000)
        self.refused("'loglevel' is not a shared setting", first, "CONFIG", "UNSET", "hz", "loglevel")
        self.assertEqual(first.call("CONFIG", "UNSET", "hz"), 0)
        first.call("CONFIG", "SET", "masterauth", "secret", "cluster-view", "redis-cluster")
        first.call("CONFIG", "SET", "hz", 30)
        self.assertEqual(second.call("CONFIG", "SHARED"), [])
        self.expect("hz", "30", "10", "10")
        self.configure(second, "SET", "hz", 40)
        self.expect("hz", "40", "40", "40")

        limited = self.connect(second)
        limited.call("ACL", "SETUSER", "limited", "on", "nopass", "+@all", "-config|set")
        limited.call("AUTH", "limited", "any")
        self.refused("NOPERM", limited, "CONFIG", "SETLOCAL", "hz", 50)
        self.refused("NOPERM", limited, "CONFIG", "UNSET", "hz")


class Zone(Case):
    def test_info_and_hello_report_the_zone(self) -> None:
        node = self.deploy("--availability-zone", "west", "--appendonly", "no").servers[0]
        self.assertEqual(node.info("server")["availability_zone"], "west")
        self.assertEqual(node.call("HELLO")[-2:], [b"availability_zone", b"west"])
        node.call("CONFIG", "SET", "availability-zone", "")
        self.assertEqual(node.info("server")["availability_zone"], "")
        self.assertEqual(node.call("HELLO")[-2], b"modules")


if __name__ == "__main__":
    main()
