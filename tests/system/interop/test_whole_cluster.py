"""A node that lacks partitions still gives a file of one moment, and a stream, of the whole cluster."""

import pathlib
import random
import signal
import time
from typing import Any

import samples
from loomtools import dataset, forwarding, resp
from loomtools.case import main
from loomtools.deployment import ELECTING
from loomtools.interop import WAIT_SECONDS, Case, Node, replicaof
from loomtools.wait import wait_until

ACCOUNTS = [b"account%d" % n for n in range(40)]
BALANCE = 1000


class Transfers:
    """Moves amounts between accounts, whose total therefore stays the same."""

    def __init__(self, node: Node) -> None:
        self.port, self.chance, self.count = node.port, random.Random(1), 0
        self.client = resp.Connection(self.port, timeout=WAIT_SECONDS)
        self.reconnects_left = 0

    def step(self) -> None:
        source, target = self.chance.sample(ACCOUNTS, 2)
        amount = self.chance.randrange(1, 10)
        command: Any
        for command in (["MULTI"], ["DECRBY", source, amount], ["INCRBY", target, amount]):
            self.client.call(*command)
        try:
            self.client.call("EXEC")
            self.count += 1
        except resp.ReplyError:  # A leader has died. The transfer has happened whole or not at all.
            pass
        except resp.Incomplete:  # One Redis says the same by closing, if this node has no replica of the partition.
            if self.reconnects_left == 0:
                raise
            self.reconnects_left -= 1
            self.client.close()
            self.client = resp.Connection(self.port, timeout=WAIT_SECONDS)

    def wait_for_more(self) -> None:
        before = self.count
        wait_until(lambda: self.count > before + 20, WAIT_SECONDS, "more transfers")


class WholeCluster(Case):
    def start(self, view: str, *settings: str) -> list[Node]:
        cluster = self.prepare(self.program, *settings, arguments=ELECTING, view=view, nodes=5, partitions=8)
        cluster.start()
        forwarding.wait_for_transactions(cluster.ports)
        nodes = sorted(cluster.servers, key=lambda node: int(node.info()["partitions_hosted"]))
        self.assertLess(int(nodes[0].info()["partitions_hosted"]), 8)
        self.eventually(lambda: nodes[0].call("MSET", *(x for key in ACCOUNTS for x in (key, BALANCE))), "OK")
        return nodes

    def transfers(self, node: Node) -> Transfers:
        transfers = Transfers(node)
        self.addCleanup(lambda: transfers.client.close())
        return transfers

    def assert_total(self, file: pathlib.Path) -> None:
        self.assertNotIn(b"loomcache-slots", file.read_bytes())
        redis = self.redis_with(file)
        self.assertEqual(sum(map(int, redis.call("MGET", *ACCOUNTS))), BALANCE * len(ACCOUNTS))
        redis.kill()

    def wait_same_keys(self, node: Node, replica: Node) -> None:
        """Compares all keys and values. The node's DEBUG DIGEST covers only its own partitions."""
        self.eventually(lambda: dataset.differences(node.data(), replica.data()).keys() - {("DEBUG", b"DIGEST")}, set())

    def test_a_file_has_no_half_transfer_also_when_a_leader_dies(self) -> None:
        nodes = self.start("forwarding", "threads 2")
        transfers = self.transfers(nodes[1])
        with samples.repeating(transfers.step):
            for number in range(8):
                transfers.wait_for_more()
                if number == 4:
                    nodes[4].kill()
                self.assert_total(self.download(nodes[number % 4]))

    def test_a_file_has_large_values_tags_and_every_acknowledged_write(self) -> None:
        nodes = self.start("forwarding", "appendonly no", 'save ""')
        large = random.Random(2).randbytes(3 << 20)
        nodes[0].call("SET", "large", large)
        self.eventually(lambda: nodes[0].run("SET tagged 1", "CACHE.TAG tagged red"), ["OK", 1])
        file = self.download(nodes[0])
        self.assertEqual(self.redis_with(file).call("MGET", "large", "tagged"), [large, b"1"])
        self.assertIn(b"loomcache-tags\x04\x03red", file.read_bytes())
        self.eventually(lambda: nodes[0].call("SAVE"), "OK")
        self.assertIn(b"loomcache-slots", (nodes[0].path / "dump.rdb").read_bytes())

    def test_without_a_majority_there_is_an_error_and_no_file(self) -> None:
        nodes = self.start("forwarding")
        for node in nodes[1:]:
            node.kill()
        client = resp.Connection(nodes[0].port, timeout=4 * WAIT_SECONDS)
        with client:
            client.call("REPLCONF", "rdb-only", 1)
            client.socket.sendall(b"SYNC\r\n")
            self.assertRegex(client.socket.makefile("rb").read().strip(), rb"^-NOMASTERLINK no RDB file can be made")

    def test_a_replica_joins_while_transactions_log_their_values_once(self) -> None:
        nodes = self.start("one-redis")
        chance = random.Random(3)

        def write() -> None:
            nodes[1].call("MSET", *(x for key in chance.sample(ACCOUNTS, 8) for x in (key, chance.randbytes(1000))))
        with samples.repeating(write):
            self.eventually(lambda: int(nodes[1].info()["transactions_one_round_commits"]) > 10)
            # This client starts the stream, whose node then stalls before the leaders have heard of it.
            first = self.enterContext(resp.Connection(nodes[0].port))
            first.send("PSYNC", "?", -1)
            nodes[0].call("PING")
            nodes[0].signal(signal.SIGSTOP)
            time.sleep(0.7)
            nodes[0].signal(signal.SIGCONT)
            replica = self.redis(replicaof(nodes[0]))
            self.wait_info(replica, master_link_status="up")
            before = int(nodes[1].info()["transactions_one_round_commits"])
            self.eventually(lambda: int(nodes[1].info()["transactions_one_round_commits"]) > before + 10)
        self.wait_same_keys(nodes[0], replica)
        self.assertEqual(nodes[0].synchronisations(), (2, 0))
        self.assertNotIn("has arrived in several entries", nodes[0].log())

    def test_a_replica_gets_all_keys_across_a_failover_and_a_split(self) -> None:
        nodes = self.start("one-redis", "threads 2")
        samples.fill(nodes[0])
        transfers = self.transfers(nodes[1])
        with samples.repeating(transfers.step):
            replica = self.redis(replicaof(nodes[0]))
            self.wait_info(replica, master_link_status="up")
            transfers.wait_for_more()
        self.wait_same_keys(nodes[0], replica)
        with samples.repeating(transfers.step):
            transfers.reconnects_left = 1
            nodes[4].kill()
            transfers.wait_for_more()
        self.wait_same_keys(nodes[0], replica)
        self.assertEqual(nodes[0].synchronisations(), (1, 0))
        nodes[4].start().wait_ready()
        with samples.repeating(transfers.step):
            self.eventually(lambda: nodes[0].call("CLUSTER", "PARTITIONS", 10), "OK")
            wait_until(lambda: {b"cluster_partitions:10", b"cluster_slot_moves:0"} <=
                       set(nodes[0].call("CLUSTER", "STATUS").split()), 180, "the slots have moved")
            transfers.wait_for_more()
        samples.change(nodes[2])
        self.wait_same_keys(nodes[0], replica)


if __name__ == "__main__":
    main()
