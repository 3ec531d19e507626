"""What surrounds the data covers the cluster wherever commands are forwarded, and only there.

Four nodes have eight partitions, so each lacks a replica of some.
"""

import contextlib
import functools
import signal
import subprocess
import sys
import uuid
from collections.abc import Callable, Iterator
from typing import Any

from fixture import ThreeNodes, pipeline
from loomtools import forwarding, resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.wait import wait_until

NODES = 4
PARTITIONS = 8
KEYS = [b"key:%d" % number for number in range(40)]
LOOP = "while true do end"


@contextlib.contextmanager
def cluster(view: str, *arguments: str) -> Iterator[Deployment]:
    """In the view as one Redis, a second port shows Redis Cluster."""
    settings = ["--busy-reply-threshold", "300", "--notify-keyspace-events", "E$", *STEADY, *arguments]
    with Deployment(sys.argv[1], ["--cluster-view", view, *settings], view=view, nodes=NODES, partitions=PARTITIONS,
                    threads=2, serves=["redis-cluster"] if view == "one-redis" else []) as fleet:
        wait_until(lambda: fleet.total("transactions_enabled") == NODES, WAIT_SECONDS, "transactions")
        fleet.wait_settled()
        yield fleet


class DroppedAll(AssertionError):
    """A client was told to drop all copies, in place of the keys."""


def repeated_after_drop(test: Callable[..., None]) -> Callable[..., None]:
    """A node that stalls for a second rightly makes clients drop all copies. The test then starts again."""
    @functools.wraps(test)
    def repeated(case: "Case", *arguments: object) -> None:
        for _ in range(4):
            with contextlib.suppress(DroppedAll):
                return test(case, *arguments)
            case.wait_in_touch()
        test(case, *arguments)
    return repeated


class Case(ThreeNodes):
    nodes: list[server.Server]

    def wait_in_touch(self) -> None:
        """Waits until each node hears each other one, and has its earlier messages."""
        channel = uuid.uuid4().hex
        with contextlib.ExitStack() as stack:
            for node in self.nodes:
                stack.enter_context(resp.Connection(node.port, timeout=WAIT_SECONDS)).call("SUBSCRIBE", channel)
            self.eventually(lambda: {node.call("PUBSUB", "NUMSUB", channel)[1] for node in self.nodes}, {NODES})

    def listen(self, reader: resp.Connection, node: server.Server, *options: str) -> resp.Connection:
        """Switches tracking on. Returns the connection to `node` that gets the invalidations."""
        listener = self.connect(node)
        listener_id = listener.call("CLIENT", "ID")
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        self.assertEqual(reader.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener_id, *options), "OK")
        return listener

    def invalidated(self, listener: resp.Connection, count: int) -> list[bytes]:
        """The next keys, in order of their names. An order to drop all copies is no answer here."""
        keys: list[bytes] = []
        while len(keys) < count:
            if (told := listener.read()[2]) is None:
                raise DroppedAll(keys)
            keys += told
        return sorted(keys)

    def write_all(self, node: server.Server) -> None:
        client = self.connect(node)
        for key in KEYS:
            client.call("SET", key, 1)


class Forwarding(Case):
    VIEW = "forwarding"

    @classmethod
    def setUpClass(cls) -> None:
        cls.nodes = cls.enterClassContext(cluster(cls.VIEW)).servers

    def setUp(self) -> None:
        self.wait_in_touch()  # The script of an earlier test may have silenced a node.

    @repeated_after_drop
    def check_tracked(self, number: int, commands: list[Any]) -> None:
        reader = self.connect(self.nodes[number])
        listener = self.listen(reader, self.nodes[number // 2])
        reader.send_all(commands)
        for _ in commands:
            reader.read()
        self.write_all(self.nodes[1])
        self.assertEqual(self.invalidated(listener, len(KEYS)), sorted(KEYS))

    def test_every_way_of_reading_is_tracked(self) -> None:
        reads: list[Any] = [
            [("GET", key) for key in KEYS], [("MGET", *KEYS)], [("MULTI",), *(("GET", key) for key in KEYS), ("EXEC",)],
            [("EVAL", "for _, key in ipairs(ARGV) do redis.call('get', key) end", 0, *KEYS)]]
        for number, commands in enumerate(reads):
            with self.subTest(commands[0][0]):
                self.check_tracked(number, commands)

    @repeated_after_drop
    def test_prefixes_are_reported_once_by_all_leaders_but_not_to_their_writer(self) -> None:
        reader = self.connect(self.nodes[0])
        listener = self.listen(reader, self.nodes[0], "BCAST", "PREFIX", "key:", "NOLOOP")
        pipeline(reader, *(f"SET key:own{number} 1" for number in range(20)))
        for number in range(20):
            reader.call("SET", f"key:own{number}", 2)
        self.nodes[1].call("SET", "other", 1)
        script = "for _, key in ipairs({KEYS[1], unpack(ARGV)}) do for _ = 1, 200 do redis.call('incr', key) end end"
        self.nodes[1].call("EVAL", script, 1, *KEYS)
        self.assertEqual(self.invalidated(listener, len(KEYS)), sorted(KEYS))
        for _ in range(2):
            self.write_all(self.nodes[2])
            self.assertEqual(self.invalidated(listener, len(KEYS)), sorted(KEYS))

    @repeated_after_drop
    def test_only_the_reads_that_opt_in_are_tracked(self) -> None:
        reader = self.connect(self.nodes[3])
        listener = self.listen(reader, self.nodes[3], "OPTIN")
        for key in KEYS[:20]:
            reader.call("GET", key)
        for key in KEYS[20:]:
            pipeline(reader, "CLIENT CACHING YES", f"GET {key.decode()}")
        self.write_all(self.nodes[0])
        self.assertEqual(self.invalidated(listener, 20), sorted(KEYS[20:]))

    def test_a_listener_on_another_node_must_exist(self) -> None:
        reader = self.connect(self.nodes[0])
        unused_id = self.nodes[1].call("CLIENT", "ID") + 999
        self.refused("does not exist", reader, "CLIENT", "TRACKING", "ON", "REDIRECT", unused_id)
        self.assertEqual(reader.call("CLIENT", "GETREDIR"), -1)
        self.listen(reader, self.nodes[1], "BCAST").close()
        self.eventually(lambda: pipeline(reader, "SET a 1", "CLIENT TRACKINGINFO")[1][1][-1], b"broken_redirect")

    def test_subscribers_and_notifications_are_those_of_all_nodes(self) -> None:
        subscribers = [self.connect(node) for node in self.nodes]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "__keyevent@0__:set")
        for node in self.nodes:
            self.eventually(lambda: node.call("PUBSUB", "NUMSUB", "__keyevent@0__:set")[1], NODES)
        for node in self.nodes:
            self.assertEqual(node.call("EVAL", "return redis.call('publish', '__keyevent@0__:set', 1)", 0), NODES)
            self.assertEqual([subscriber.read()[2] for subscriber in subscribers], [b"1"] * NODES)
        for _ in range(2):
            self.write_all(self.nodes[0])
            for subscriber in subscribers:
                self.assertCountEqual([subscriber.read()[2] for _ in KEYS], KEYS)

    def test_a_pause_holds_the_writes_of_all_nodes(self) -> None:
        self.nodes[0].call("CLIENT", "PAUSE", 600_000, "WRITE")
        writers = [self.connect(node) for node in self.nodes]
        for writer, node in zip(writers, self.nodes):
            writer.send("INCR", "paused")
            self.eventually(lambda: node.info()["blocked_clients"], "1")
        self.assertIsNone(self.nodes[1].call("GET", "paused"))
        self.nodes[2].call("CLIENT", "UNPAUSE")
        self.assertCountEqual([writer.read() for writer in writers], range(1, NODES + 1))

    def test_no_touch_holds_at_every_leader(self) -> None:
        self.write_all(self.nodes[0])
        client = self.connect(self.nodes[1])

        def least_idle() -> int:
            return int(min(client.call("OBJECT", "IDLETIME", key) for key in KEYS))
        self.eventually(lambda: least_idle() >= 2, True)
        client.call("CLIENT", "NO-TOUCH", "ON")
        for key in KEYS:
            pipeline(client, f"GET {key.decode()}", "MULTI", f"GET {key.decode()}", "EXEC")
            client.call("EVAL", "return redis.call('get', KEYS[1])", 1, key)
        client.call("MGET", *KEYS)
        self.assertGreaterEqual(least_idle(), 2)

    def test_every_node_is_busy_and_can_kill_the_script(self) -> None:
        def ping(node: server.Server) -> str:
            client = self.connect(node)
            client.send("PING")
            return str(client.read_or_error())[:4]
        for killer in self.nodes:
            client = self.connect(self.nodes[0])
            client.send("EVAL", LOOP, 1, KEYS[0])
            for node in self.nodes:
                self.eventually(lambda: ping(node), "BUSY")
            self.refused("^BUSY", killer, "FUNCTION", "KILL")
            self.assertEqual(killer.call("SCRIPT", "KILL"), "OK")
            self.assertIn("killed", str(client.read_or_error()))
            self.assertEqual(client.call("PING"), "PONG")
            for node in self.nodes:
                self.eventually(lambda: ping(node), "PONG")
        self.refused("NOTBUSY", self.nodes[1], "SCRIPT", "KILL")

    def test_redis_cli_counts_each_key_once(self) -> None:
        self.nodes[0].call("FLUSHALL")
        self.write_all(self.nodes[0])
        port = self.nodes[0].port + (NODES if self.VIEW == "one-redis" else 0)
        shown = subprocess.run(["redis-cli", "--cluster", "info", f"127.0.0.1:{port}"],
                               capture_output=True, text=True, timeout=WAIT_SECONDS, check=True).stdout
        self.assertIn(f"{len(KEYS)} keys in {NODES} masters", shown)
        self.assertEqual(self.nodes[1].call("DBSIZE"), len(KEYS))


class OneRedis(Forwarding):
    VIEW = "one-redis"

    def second_port(self, node: server.Server) -> resp.Connection:
        return self.enterContext(resp.Connection(node.ports["redis-cluster"], timeout=WAIT_SECONDS))

    def test_one_node_is_the_master_of_all_others(self) -> None:
        roles = [node.call("ROLE") for node in self.nodes]
        self.assertCountEqual([role[0] for role in roles], [b"master", *[b"slave"] * (NODES - 1)])
        master = self.nodes[[role[0] for role in roles].index(b"master")]
        self.assertEqual(master.info()["connected_slaves"], str(NODES - 1))
        for node in self.nodes:
            self.assertEqual(node.info()["redis_mode"], "standalone")
            self.assertEqual(int(node.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1]), master.port)
            self.assertEqual(len(node.call("SENTINEL", "REPLICAS", "mymaster")), NODES - 1)
            self.refused("cluster support disabled", node, "CLUSTER", "SLOTS")

    def test_the_second_port_is_redis_cluster(self) -> None:
        self.nodes[0].call("FLUSHALL")
        self.write_all(self.nodes[0])
        clients = {node.ports["redis-cluster"]: self.second_port(node) for node in self.nodes}
        client = clients[self.nodes[0].ports["redis-cluster"]]
        self.assertEqual({each[2][1] for each in client.call("CLUSTER", "SLOTS")}, clients.keys())
        for key in KEYS:
            for command in ("GET", "WATCH"):
                client.send(command, key)
                if isinstance(reply := client.read_or_error(), resp.ReplyError):
                    reply = clients[int(str(reply).rpartition(":")[2])].call(command, key)
                self.assertIn(reply, (b"1", "OK"))
        self.assertEqual(sum(each.call("DBSIZE") for each in clients.values()), len(KEYS))
        self.refused("CROSSSLOT", client, "MGET", *KEYS)
        self.refused("unknown command", client, "SENTINEL", "MASTERS")
        self.assertEqual(client.call("EVAL", "return redis.call('cluster', 'keyslot', 'x')", 0), 16287)
        self.assertIn(b"redis_mode:cluster", client.call("INFO", "server"))
        self.assertEqual([each.call("ROLE")[0] for each in clients.values()], [b"master"] * NODES)

    def test_clients_of_the_second_port_get_each_event_once(self) -> None:
        subscriber = self.second_port(self.nodes[0])
        subscriber.call("SUBSCRIBE", "__keyevent@0__:set")
        self.assertEqual(self.second_port(self.nodes[1]).call("PUBSUB", "CHANNELS"), [])
        self.nodes[0].call("FLUSHALL")
        self.write_all(self.nodes[1])
        own = self.second_port(self.nodes[0]).call("KEYS", "*")
        self.write_all(self.nodes[1])
        self.assertCountEqual([subscriber.read()[2] for _ in own * 2], own * 2)

    def test_clients_are_listed_unblocked_and_killed_through_any_node(self) -> None:
        workers = [self.connect(node) for node in self.nodes]
        ids = [pipeline(worker, "CLIENT SETNAME worker", "CLIENT ID")[1] for worker in workers]
        listed = self.nodes[0].call("CLIENT", "LIST", "NAME", "worker").splitlines()
        self.assertEqual([int(line.split()[0][3:]) for line in listed], sorted(ids))
        self.assertEqual(len(self.second_port(self.nodes[0]).call("CLIENT", "LIST", "NAME", "worker").splitlines()), 1)
        workers[1].send("BLPOP", "nothing", 0)
        self.eventually(lambda: self.nodes[2].call("CLIENT", "UNBLOCK", ids[1]), 1)
        self.assertIsNone(workers[1].read())
        self.assertEqual(workers[0].call("CLIENT", "KILL", "NAME", "worker", "NOT-ID", ids[3]), 2)
        self.assertEqual(self.nodes[0].call("CLIENT", "KILL", "%s:%d" % workers[3].socket.getsockname()), "OK")
        for worker in workers[1:]:
            self.assertRaises(ConnectionError, worker.read)

    def test_a_client_that_is_reported_as_unblocked_takes_no_element(self) -> None:
        for node in self.nodes:
            worker, admin = self.connect(node), self.connect(node)
            worker_id = worker.call("CLIENT", "ID")
            for _ in range(10):
                queue = uuid.uuid4().hex
                worker.send("BLPOP", queue, 0)
                self.eventually(functools.partial(admin.call, "CLIENT", "UNBLOCK", worker_id), 1)
                admin.call("RPUSH", queue, "job")
                self.assertIsNone(worker.read())
                self.assertEqual(admin.call("LPOP", queue), b"job")

    def test_a_changed_watch_stops_the_commands_without_keys_too(self) -> None:
        for node in self.nodes:
            client = self.connect(node)
            for has_changed in (True, False):
                client.call("WATCH", *KEYS)
                if has_changed:
                    self.nodes[0].call("SET", KEYS[7], "changed")
                reply = pipeline(client, "MULTI", "ACL SETUSER watcher", "SET key:0 value", "EXEC")[-1]
                self.assertEqual(reply, None if has_changed else ["OK", "OK"])
                self.assertEqual(client.call("ACL", "DELUSER", "watcher"), 0 if has_changed else 1)

    def test_a_monitor_sees_all_nodes(self) -> None:
        monitor = self.connect(self.nodes[0])
        monitor.call("MONITOR")
        for node in self.nodes:
            node.call("EVAL", "return redis.call('get', KEYS[1])", 1, node.port)
            self.assertCountEqual([monitor.read().split('"')[1].lower() for _ in range(2)], ["eval", "get"])

    def test_the_port_for_redis_cluster_refuses_replicas(self) -> None:
        self.refused("other port", self.second_port(self.nodes[0]), "SYNC")


class Failures(Case):
    def test_no_copy_outlives_a_leader_and_a_restarted_node_learns_the_rest(self) -> None:
        self.nodes = self.enterContext(cluster("one-redis", *ELECTING)).servers
        reader, broadcast, monitor = (self.connect(self.nodes[0]) for _ in range(3))
        listeners = [self.listen(reader, self.nodes[0]), self.listen(broadcast, self.nodes[1], "BCAST")]
        reader.call("MGET", *KEYS)
        self.nodes[3].kill()
        for listener in listeners:
            self.assertIsNone(listener.read()[2])
        monitor.call("MONITOR")
        self.nodes[0].call("CLIENT", "PAUSE", 600_000, "WRITE")
        self.nodes[3].start().wait_ready()
        self.eventually(lambda: self.nodes[3].call("CLIENT", "LIST", "FLAGS", "O") != b"", True)
        # A change of leader would replace the invalidation below by an order to drop all copies.
        forwarding.wait_balanced([node.port for node in self.nodes], master_stays=True)
        self.wait_in_touch()
        writer = self.connect(self.nodes[3])
        writer.send("SET", "late", 1)
        self.eventually(lambda: self.nodes[3].info()["blocked_clients"], "1")
        self.nodes[2].call("CLIENT", "UNPAUSE")
        self.assertEqual(writer.read(), "OK")
        while '"late"' not in monitor.read():
            pass
        while (told := listeners[1].read()[2]) is None:
            pass
        self.assertEqual(told, [b"late"])

        self.nodes[1].call("CLIENT", "PAUSE", 600_000, "WRITE")
        self.nodes[1].signal(signal.SIGSTOP)
        try:
            self.nodes[2].call("CLIENT", "UNPAUSE")
            self.eventually(lambda: self.nodes[2].info()["peers_suspected"], "1")
        finally:
            self.nodes[1].signal(signal.SIGCONT)
        for node in self.nodes:  # The node that missed the end of its pause neither keeps it nor brings it back.
            self.eventually(lambda: node.answers("SET", "later", 1), "OK")


if __name__ == "__main__":
    main()
