"""Partitions split and merge, and the replication factor changes, while a client writes."""

import concurrent.futures
import contextlib
import re
import signal
import threading
import time
from collections.abc import Iterator

from fixture import ThreeNodes
from loomtools import forwarding, resp, server
from loomtools.case import main
from loomtools.deployment import ELECTING, STEADY

KEYS = [f"key:{number}" for number in range(2000)]
COUNTERS = [f"counter:{number}" for number in range(32)]


def fields(node: server.Server, *command: str) -> dict[str, str]:
    return resp.parse_info(node.call("CLUSTER", *command))


class Resizing(ThreeNodes):
    def setUp(self) -> None:
        self.fleet = self.deploy(*STEADY, view="forwarding", partitions=3, until="healed")
        forwarding.wait_for_transactions(self.fleet.ports)
        self.nodes = self.fleet.servers

    def resize(self, node: int, request: str, partitions: int) -> None:
        self.assertEqual(self.connect(self.nodes[node]).call("CLUSTER", *request.split()), "OK")
        at_rest = {"partitions": str(partitions), "partitions_wanted": str(partitions), "slot_moves": "0",
                   "rebalance_state": "idle"}
        for each in (self.nodes[node], *self.nodes):
            self.eventually(lambda: {name: value for name, value in fields(each, "REBALANCE", "STATUS").items()
                                     if name in at_rest}, at_rest)
        self.assertEqual(fields(self.nodes[node], "INFO")["cluster_partitions"], str(partitions))
        self.assertEqual(int(self.nodes[node].call("CONFIG", "GET", "partitions")[1]), partitions)
        self.assertEqual(self.connect(self.nodes[node]).call("MGET", *KEYS), [key.encode() for key in KEYS])

    @contextlib.contextmanager
    def counting(self) -> Iterator[None]:
        """A client increments counters meanwhile. It must see each number once, and no error."""
        client = self.connect(self.nodes[2])
        stop = threading.Event()
        faults: list[object] = []

        def count() -> None:
            expected = 0
            try:
                while not stop.wait(0.01):
                    expected += 1
                    client.socket.sendall("".join(f"INCR {key}\r\n" for key in COUNTERS).encode())
                    self.assertEqual([client.read() for _ in COUNTERS], [expected] * len(COUNTERS))
            except Exception as error:  # The test's own thread reports it.
                faults.append(error)
        thread = threading.Thread(target=count)
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()
        self.assertEqual(faults, [])

    def ranges(self) -> list[list[object]]:
        return list(self.nodes[0].call("CLUSTER", "SLOTS"))

    def test_no_key_is_lost_or_doubled(self) -> None:
        self.refused("between 1 and 4096", self.nodes[0], "CLUSTER", "PARTITIONS", 0)
        self.refused("out of range slot", self.nodes[0], "CLUSTER", "ISOLATE", 16384)
        self.refused("between 1 and 9", self.nodes[0], "CLUSTER", "REPLICATION-FACTOR", 10)
        self.connect(self.nodes[0]).call("MSET", *(word for key in KEYS for word in (key, key)))
        with self.counting():
            self.resize(0, "PARTITIONS 5", 5)
            self.resize(1, "PARTITIONS 1", 1)
            self.eventually(lambda: fields(self.nodes[0], "REBALANCE", "STATUS")["partitions_empty"], "0")
            self.resize(2, "PARTITIONS 2", 2)  # The new group has the id of a retired one.
            self.resize(0, "ISOLATE 77", 3)
            self.refused("at least 2 partitions", self.nodes[0], "CLUSTER", "PARTITIONS", 1)
            self.resize(1, "ISOLATE 77 OFF", 2)
            for factor in (1, 3):
                self.resize(0, f"REPLICATION-FACTOR {factor}", 2)
                self.eventually(lambda: {len(each) - 2 for each in self.ranges()}, {factor})
        self.assertEqual(self.connect(self.nodes[1]).call("DBSIZE"), len(KEYS) + len(COUNTERS))


class FirstSplit(ThreeNodes):
    def test_it_brings_commits_in_one_round_even_if_a_member_was_away(self) -> None:
        fleet = self.deploy(*ELECTING, view="one-redis")
        node, _, away = sorted(fleet.servers, key=lambda each: each is not fleet.leader_of(KEYS[0]))
        away.kill()
        self.eventually(lambda: node.answers("CLUSTER", "PARTITIONS", 4), "OK")
        self.eventually(lambda: fields(node, "REBALANCE", "STATUS")["partitions_wanted"], "4")
        away.start().wait_ready()

        def commits_in_one_round() -> bool:
            node.answers("MSET", *(word for key in COUNTERS for word in (key, 1)))
            return node.info().get("transactions_one_round_commits", "0") != "0"
        self.eventually(commits_in_one_round, True)


class NewReplica(ThreeNodes):
    def test_its_node_names_the_leader_before_the_leader_has_added_it(self) -> None:
        fleet = self.deploy(*STEADY, "--replication-factor", "1", "--rebalance-max-moves", "3", view="redis-cluster",
                            partitions=3, until="settled")
        leader = next(node for node in fleet.servers  # It must not lead the control group.
                      if "partition 16384 became leader" not in node.log())
        others = [node for node in fleet.servers if node is not leader]
        key = next(key for key in KEYS if fleet.leader_of(key) is leader)
        slot = leader.call("CLUSTER", "KEYSLOT", key)
        leader.signal(signal.SIGSTOP)
        self.addCleanup(leader.signal, signal.SIGCONT)
        others[0].call("CLUSTER", "REPLICATION-FACTOR", 2, timeout=60)
        for node in others:
            self.eventually(lambda: any(each[0] <= slot <= each[1] and len(each) == 4
                                        for each in node.call("CLUSTER", "SLOTS")), True)
        for node in others * 50:  # The replica opens meanwhile.
            self.refused(f"MOVED .*:{leader.port}", node, "GET", key)
            time.sleep(0.01)

    def test_its_node_serves_transactions_while_it_opens(self) -> None:
        fleet = self.deploy(*ELECTING, "--replication-factor", "1", view="forwarding", partitions=4, until="healed")
        stop = threading.Event()

        def transact(client: resp.Connection) -> None:
            while not stop.is_set():
                for key in COUNTERS:
                    client.call_all([("MULTI",), ("INCR", key), ("EXEC",)])
        with concurrent.futures.ThreadPoolExecutor(9) as pool:
            clients = [pool.submit(transact, self.connect(node)) for node in fleet.servers * 3]
            try:
                fleet.servers[0].call("CLUSTER", "REPLICATION-FACTOR", 3)
                self.eventually(lambda: {len(ports) for *_, ports in resp.slot_ranges(fleet.ports[0])}, {3})
                fleet.wait_for("healed")
            finally:
                stop.set()
        self.assertEqual([client.exception() for client in clients], [None] * 9)


class Splitting(ThreeNodes):
    def test_no_checkpoint_keeps_the_keys_that_have_moved_away(self) -> None:
        """A restart would load them twice."""
        fleet = self.deploy(*STEADY, "--save", "", view="one-redis", partitions=1)
        fleet.master().call("EVAL", "for i = 1, 60000 do redis.call('set', ARGV[1] .. i, i) end", 0, "k" * 200)
        fleet.master().call("CLUSTER", "PARTITIONS", 2)
        for node in fleet.servers:
            self.eventually(lambda: any(int(keys) < 40_000 for keys in re.findall(
                r"partition 0 checkpoint done \S+ keys=(\d+)", node.log())), True)


if __name__ == "__main__":
    main()
