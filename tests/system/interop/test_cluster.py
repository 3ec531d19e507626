"""The files and streams of the nodes of a cluster are complete together."""

import collections
import itertools
import subprocess

import samples
from loomtools import forwarding, resp, server
from loomtools.case import main
from loomtools.deployment import ELECTING
from loomtools.interop import WAIT_SECONDS, Case, Node, replicaof, targets
from loomtools.wait import wait_until

KEYS = [b"counter%d" % n for n in range(100)]


def counters(*nodes: Node) -> list[tuple[bytes, bytes]]:
    """Returns the keys of several Redis servers. A key that two of them have appears twice."""
    return sorted(pair for node in nodes for pair in zip(KEYS, node.call("MGET", *KEYS)) if pair[1])


class Counting:
    """Increments the keys in turn, each on the node that leads it."""

    def __init__(self, nodes: list[Node]) -> None:
        self.nodes, self.keys = nodes, itertools.cycle(KEYS)
        self.acknowledged = collections.Counter()

    def call(self, command: str, key: bytes) -> object:
        return next(filter(None, (node.answers(command, key) for node in self.nodes)), None)

    def step(self) -> None:
        key = next(self.keys)
        self.acknowledged[key] += self.call("INCR", key) is not None

    def wait_for_more(self) -> None:
        before = {key: self.acknowledged[key] for key in KEYS}
        wait_until(lambda: all(self.acknowledged[key] > before[key] for key in KEYS), WAIT_SECONDS,
                   "a write to every key")

    def values(self) -> list[tuple[bytes, object]]:
        return [(key, self.call("GET", key)) for key in sorted(KEYS)]


class Cluster(Case):
    def start(self, *settings: str, file: bytes = b"") -> list[Node]:
        cluster = self.prepare(self.program, *settings, arguments=ELECTING, view="redis-cluster")
        for node in cluster.servers if file else []:
            (node.path / "dump.rdb").write_bytes(file)
        cluster.start()
        return cluster.servers

    def wait_complete(self, counting: Counting, replicas: list[Node]) -> None:
        self.eventually(lambda: counters(*replicas) == counting.values() or (counters(*replicas), counting.values()))
        for replica in replicas:
            self.assertNotIn("== CRITICAL ==", replica.log())

    def test_a_node_that_lost_its_replicas_keeps_its_last_file(self) -> None:
        nodes = self.start("partitions 2", "appendonly no", 'save ""')
        self.eventually(lambda: nodes[0].call("SAVE"), "OK")
        saved = (nodes[0].path / "dump.rdb").read_bytes()
        for node in nodes:
            node.kill()
        nodes[0].start().wait_ready()
        self.refused("is being restored", nodes[0], "SAVE")
        self.assertEqual((nodes[0].path / "dump.rdb").read_bytes(), saved)

    def test_nodes_import_nothing_and_save_all_their_partitions(self) -> None:
        redis = self.redis()
        redis.run("SET foreign 1", "SAVE")
        nodes = self.start("partitions 6", "threads 2", "maxmemory-policy allkeys-lru",
                           file=(redis.path / "dump.rdb").read_bytes())
        self.refused("cluster", nodes[0], replicaof(redis))
        counting = Counting(nodes)
        with samples.repeating(counting.step):
            counting.wait_for_more()
        forwarding.wait_balanced([node.port for node in nodes])
        nodes[0].run(samples.load_library("first"))
        server.Fleet(nodes, "").wait_settled()
        for node in nodes:
            node.run("SAVE")
            saved = self.redis_with(node.path / "dump.rdb")
            self.assertEqual(counters(saved), counting.values())
            self.assertEqual(saved.run("DBSIZE", "FCALL first_incr 1 a"), [len(KEYS), 1])
        folder = self.folder()
        subprocess.run(["redis-cli", "--cluster", "backup", f"127.0.0.1:{nodes[0].port}", folder], check=True,
                       capture_output=True, timeout=WAIT_SECONDS)
        files = list(folder.glob("*.rdb"))
        self.assertEqual(counters(*map(self.redis_with, files)), counting.values())
        self.assertEqual([b"loomcache-slots" in file.read_bytes() for file in files], [True] * 3)

    def test_one_replica_per_node_has_each_key_once(self) -> None:
        nodes = self.start("partitions 6", "threads 2")
        counting = Counting(nodes)
        with samples.repeating(counting.step):
            replicas = [self.redis(replicaof(node)) for node in nodes]
            for replica in replicas:
                self.wait_info(replica, master_link_status="up")
            counting.wait_for_more()
        self.wait_complete(counting, replicas)
        with samples.repeating(counting.step):
            nodes[0].kill()
            counting.wait_for_more()
        self.wait_complete(counting, replicas[1:])
        with samples.repeating(counting.step):
            nodes[0].start().wait_ready()
            self.eventually(nodes[0].cluster_is_ok)
            forwarding.wait_balanced([node.port for node in nodes])
            counting.wait_for_more()
        self.wait_complete(counting, replicas)
        nodes[1].run("FLUSHALL")
        with samples.repeating(counting.step):
            counting.wait_for_more()
        self.wait_complete(counting, replicas)

    def test_one_redis_of_many_partitions_serves_everything_from_any_node(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 8", "threads 2")
        self.eventually(lambda: {node.info()["transactions_enabled"] for node in nodes}, {"1"})
        samples.fill(nodes[0])
        replica = self.redis(replicaof(nodes[1]))
        self.wait_equal(nodes[0], replica)
        samples.change(nodes[2])
        self.wait_equal(nodes[0], replica)

    def test_one_redis_of_one_partition_serves_everything_from_any_node(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 1")
        samples.fill(nodes[0])
        replicas = {node: self.redis(replicaof(node)) for node in nodes}
        self.wait_equal(nodes[0], *replicas.values())
        samples.change(nodes[1])
        nodes[2].run(samples.load_library("second"))
        self.wait_equal(nodes[0], *replicas.values())
        for node, replica in replicas.items():
            self.assertEqual(node.info()["psync_replid"], replica.info()["master_replid"])
            self.eventually(lambda: int(node.info()["psync_offset"]) - replica.call("ROLE")[4], 0)
            self.assert_data(self.redis_with(self.download(node)), node.data())
        leader = next(node for node in nodes if node.call("ROLE")[0] == b"master")
        leader.kill()
        del replicas[leader]
        survivor = next(iter(replicas))
        self.eventually(lambda: survivor.answers("SET", "a", 1), "OK")
        samples.change(survivor)
        self.wait_equal(survivor, *replicas.values())

    def test_replicas_of_one_redis_resume_on_another_node(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 1", "repl-ping-replica-period 1")
        counting = Counting(nodes)
        samples.fill(nodes[0])
        for peer, kills in zip(itertools.cycle([*targets(), self.program]), (False, True, False)):
            self.eventually(lambda: sum(node.call("ROLE")[0] == b"master" for node in nodes), 1)
            master = next(node for node in nodes if node.call("ROLE")[0] == b"master")
            survivor = next(node for node in nodes if node is not master)
            link = self.link(master)
            replicas = [self.redis(replicaof(link), peer=peer) for _ in range(2)]
            self.wait_equal(master, *replicas)
            master.run("PUBLISH news first", samples.load_library(f"library{link.port}"), "INCR after")
            self.wait_equal(master, *replicas)
            before = survivor.synchronisations()
            with samples.repeating(counting.step):
                counting.wait_for_more()
                link.target = survivor.port
                master.kill() if kills else master.stop()
                counting.wait_for_more()
            self.wait_equal(survivor, *replicas)
            full, partial = survivor.synchronisations()
            self.assertEqual(full, before[0])
            self.assertGreaterEqual(partial, before[1] + 2)  # Before the election, and again for the new id.
            for replica in replicas:
                replica.stop()
            master.start().wait_ready()

    def test_a_replica_that_keeps_its_id_resumes_only_on_its_own_node(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 1", "repl-ping-replica-period 3600")
        replica = self.redis(replicaof(nodes[0]))
        nodes[0].run("PUBLISH news first", "INCR after")
        self.wait_equal(nodes[0], replica)
        info = replica.info()

        def ask(node: Node, capability: str) -> bytes:
            """Like a replica, it asks again while the node says that it is behind."""
            answers = []

            def has_answer() -> bool:
                client = self.connect(node)
                client.call("REPLCONF", "capa", capability)
                client.send("PSYNC", info["master_replid"], int(info["master_repl_offset"]) + 1)
                answers.append(bytes(next(line for line in client.file if line.strip()).split()[0]))
                return answers[-1] != b"-NOMASTERLINK"
            self.eventually(has_answer)
            return answers[-1]
        self.assertEqual([ask(nodes[0], "eof"), ask(nodes[1], "eof"), ask(nodes[2], "psync2"), ask(nodes[2], "eof")],
                         [b"+CONTINUE", b"+FULLRESYNC", b"+CONTINUE", b"+FULLRESYNC"])

    def test_a_replica_that_may_lack_a_function_does_not_resume(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 1")
        samples.fill(nodes[0])
        link = self.link(nodes[0])
        replica = self.redis(replicaof(link))
        self.wait_equal(nodes[0], replica)
        with link.down():
            nodes[0].stop()
            self.eventually(lambda: nodes[1].answers("INCR", "after") is not None)
            nodes[1].run(samples.load_library("second"))
            link.target = nodes[1].port
        self.wait_equal(nodes[1], replica)
        self.assertEqual(nodes[1].synchronisations(), (1, 0))

    def test_each_nodes_replica_gets_a_message_once_and_after_its_write(self) -> None:
        for settings in (["cluster-view one-redis"], ["cluster-view forwarding", "cluster-share-notifications yes"]):
            nodes = self.start(*settings, "partitions 1", "notify-keyspace-events KEA")
            self.eventually(lambda: nodes[0].call("SET", "a", 0), "OK")
            replicas = {node: self.redis(replicaof(node)) for node in nodes}
            subscribers = {node: self.connect(replica) for node, replica in replicas.items()}
            for node, replica in replicas.items():
                self.wait_info(replica, master_link_status="up")
                subscribers[node].call("PSUBSCRIBE", "*")
            for n, sender in enumerate(nodes * 3, 1):
                sender.call("EVAL", "redis.call('PUBLISH', 'news', redis.call('INCR', KEYS[1]))", 1, "a")
                for node, replica in replicas.items():
                    self.assertEqual(subscribers[node].read()[2:], [b"news", b"%d" % n])
                    if replica.call("EXISTS", "a"):  # Except in one Redis, only the leader serves it.
                        self.assertEqual(replica.call("GET", "a"), b"%d" % n)

    def test_uncommitted_writes_are_not_streamed(self) -> None:
        nodes = self.start("cluster-view one-redis", "partitions 1", "cluster-election-wait 100")
        self.eventually(lambda: nodes[0].call("SET", "a", 1), "OK")
        leader = next(node for node in nodes if node.call("ROLE")[0] == b"master")
        replica = self.redis(replicaof(leader))
        self.wait_equal(leader, replica)
        for node in set(nodes) - {leader}:
            node.kill()
        with self.assertRaises((resp.ReplyError, OSError)):
            leader.call("SET", "a", 2, timeout=1)
        self.assertEqual(replica.call("GET", "a"), b"1")


if __name__ == "__main__":
    main()
