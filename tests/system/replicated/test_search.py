"""Search against a brute-force model, under random writes, expiry, eviction and faults. SEED=n repeats a run's
commands.

A round writes, asks, and only then reads the keys for the model. A read may delete a key that has expired, and the
index must not depend on that.
"""

import random
import sys
import threading
import time
from collections.abc import Iterable, Sequence
from typing import Any

from fixture import ThreeNodes
from loomtools import forwarding, resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.seeds import choose_seed
from loomtools.wait import wait_until
from search_model import PREFIXES, SYNONYMS, Command, Document, Questions, Writes, definition, document_of

SEED = choose_seed()
DEBUG = ("--enable-debug-command", "yes")
# Random writes meet keys of other types, missing keys and paths, and scripts that fail.
EXPECTED_ERRORS = "WRONGTYPE|no such key|not an integer|failed|must be created at the root|doesn't exist|are the same"
FAULT_ERRORS = "^(TRYAGAIN|CLUSTERDOWN|UNCERTAIN)"


def run_all(client: resp.Connection, commands: Sequence[Command]) -> list[Any]:
    client.send_all(commands)
    return [client.read_or_error() for _ in commands]


class Searching(ThreeNodes):
    maxDiff = 2000

    def new_server(self, *arguments: str) -> server.Server:
        return self.deploy(*DEBUG, *arguments, until="created").servers[0]

    def start_alone(self, *arguments: str) -> server.Server:
        return self.new_server(*arguments).start().wait_ready()

    def start_any(self, *arguments: str) -> list[server.Server]:
        return self.enterContext(Deployment.any_shape(sys.argv[1], [*DEBUG, *arguments])).servers

    def start_cluster(self, *arguments: str) -> Deployment:
        return self.enterContext(Deployment.partitioned(sys.argv[1], [*forwarding.FOR_TESTS, *STEADY, *DEBUG,
                                                                      *arguments]))


class Model(Searching):
    def begin(self, nodes: Sequence[server.Server], keys: int) -> None:
        """One index exists before the keys, and the other is built from them."""
        print(f"SEED={SEED}", file=sys.stderr)
        self.chance = random.Random(f"{SEED} {self.id()}")
        self.writes, self.questions = Writes(self.chance, keys), Questions(self.chance)
        self.stored: dict[str, dict[str, Document]] = {"hash": {}, "json": {}}
        self.has_fault = False
        self.compared = 0
        self.use(nodes)
        first, second = self.chance.sample(list(self.stored), 2)
        self.define(first)
        self.write(self.writes.fill())
        self.writes.dumps = [self.client().call("DUMP", key) for key in self.writes.keys[:20]]
        self.define(second)
        self.compare()

    def define(self, index: str) -> None:
        self.client().call(*definition(index))
        self.client().call("FT.SYNUPDATE", index, "group", *SYNONYMS)

    def use(self, nodes: Sequence[server.Server]) -> None:
        self.clients = [self.connect(node) for node in nodes]

    def client(self) -> resp.Connection:
        return self.chance.choice(self.clients)

    def write(self, commands: Sequence[Command]) -> None:
        for command, reply in zip(commands, run_all(self.client(), commands)):
            if isinstance(reply, resp.ReplyError):
                allowed = f"{EXPECTED_ERRORS}|{FAULT_ERRORS}|^OOM|^EXECABORT" if self.has_fault else EXPECTED_ERRORS
                self.assertRegex(str(reply), allowed, command)
        time.sleep((self.writes.expiry_ms + 2) / 1000)  # No key expires between a query and the model's read.
        self.writes.expiry_ms = 0

    def read(self, keys: Iterable[str]) -> bool:
        """Updates the model. Returns whether it has changed, or may be out of date."""
        commands = [(name, key) for key in sorted(keys) if key.startswith(PREFIXES) for name in ("HGETALL", "JSON.GET")]
        has_changed = False
        for (name, key), reply in zip(commands, run_all(self.client(), commands)):
            if isinstance(reply, resp.ReplyError) and "WRONGTYPE" not in str(reply):
                self.assert_fault(reply, (name, key))
                has_changed = True
            documents = self.stored["hash" if name == "HGETALL" else "json"]
            document = document_of(reply) if reply and not isinstance(reply, resp.ReplyError) else None
            has_changed |= documents.pop(key, None) != document
            if document is not None:
                documents[key] = document
        return has_changed

    def assert_fault(self, error: resp.ReplyError, command: Command) -> None:
        self.assertTrue(self.has_fault, f"{error} for {command}")
        self.assertRegex(str(error), FAULT_ERRORS, command)

    def compare(self, count: int = 12) -> None:
        """During a fault, keys may change without a command. Answers then count only if no key did."""
        while self.has_fault and self.read(self.writes.keys):
            continue
        answers = []
        for question in self.questions.batch(count):
            client = self.client()
            try:
                answers.append((question, question.read(client.call(*question.command), client)))
            except resp.ReplyError as error:
                self.assert_fault(error, question.command)
        if self.read(self.writes.keys if self.has_fault else self.writes.touched) and self.has_fault:
            return
        self.writes.touched.clear()
        for question, answer in answers:
            self.assertEqual(answer, question.expect(self.stored[str(question.command[1])]), question.command)
        self.compared += len(answers)

    def play(self, rounds: int) -> None:
        """Goes on until most queries of that many rounds have been compared."""
        goal, end = self.compared + 12 * rounds, time.monotonic() + 4 * WAIT_SECONDS
        while self.compared < goal:
            self.assertLess(time.monotonic(), end, "too few queries succeed")
            self.write(self.writes.batch(self.chance.choice((1, 10, 60))))
            self.compare()

    def end_fault(self) -> None:
        self.compare()
        self.has_fault = False
        self.writes.touched.update(self.writes.keys)

    def play_without_active_expiry(self, nodes: Sequence[server.Server], rounds: int) -> None:
        for is_active in 0, 1:
            for node in nodes:
                node.call("DEBUG", "SET-ACTIVE-EXPIRE", is_active)
            self.play(rounds)

    def play_with_eviction(self, nodes: Sequence[server.Server], rounds: int) -> None:
        """Large keys make up most of the memory, so that the limit leaves room for some documents."""
        def evicted() -> int:
            return sum(int(node.info()["evicted_keys"]) for node in nodes)
        limit = int(nodes[0].info()["used_memory_dataset"]) + 500_000
        self.has_fault = True
        for node in nodes:
            node.call("CONFIG", "SET", "maxmemory-policy", "allkeys-random", "maxmemory", limit,
                      *(("tiering-max-disk", 100_000) if "TIERING" in node.forced else ()))
        for number in range(rounds):
            # Value files are compressed.
            large = [("SET", f"large:{number}:{each}", self.chance.randbytes(10_000).hex()) for each in range(15)]
            self.write([*self.writes.fill()[number::rounds], *large])
            self.play(1)
        self.assertGreater(evicted(), 0)
        for node in nodes:
            node.call("CONFIG", "SET", "maxmemory", 0, "tiering-max-disk", 0)
        self.end_fault()

    def restart(self, node: server.Server) -> None:
        node.kill()
        self.use([node.start().wait_ready()])
        self.writes.touched.update(self.writes.keys)

    def test_one_server_with_a_log(self) -> None:
        node = self.start_alone("--appendonly", "yes")
        self.begin([node], keys=600)
        self.play_without_active_expiry([node], 15)
        for saves in False, True:
            if saves:
                node.call("SAVE")
            self.play(3)
            self.restart(node)
            self.compare()
        self.play_with_eviction([node], 5)
        self.play(3)

    def test_one_server_without_a_log(self) -> None:
        node = self.start_alone("--appendonly", "no", "--threads", "2")
        self.begin([node], keys=60)  # Each key changes many times.
        self.play_without_active_expiry([node], 20)
        node.call("SAVE")
        self.play(3)
        self.restart(node)
        self.compare()
        self.play(5)

    def test_three_nodes_with_eviction_and_a_killed_leader(self) -> None:
        cluster = self.start_cluster(*ELECTING)
        self.begin(cluster.servers, keys=300)
        self.play_with_eviction(cluster.servers, 4)
        self.has_fault = True  # Until the end, because a stalled machine causes elections too.
        self.write(self.writes.fill())

        victim = cluster.leader_of(self.chance.choice(self.writes.keys))
        self.use([node for node in cluster.servers if node is not victim])
        killer = threading.Timer(self.chance.random() / 5, victim.kill)
        killer.start()
        self.addCleanup(killer.join)
        while killer.is_alive():
            self.play(1)
        self.play(3)

        victim.start().wait_ready()
        self.play(3)
        cluster.wait_for("complete")  # The restarted node leads partitions again.
        self.use(cluster.servers)
        self.play(3)

        victim.call("CONFIG", "SET", "cluster-election-wait", 100)
        for node in cluster.servers:
            if node is not victim:
                node.kill()
        for command in ("FT.SEARCH", "hash", "*"), ("FT.AGGREGATE", "json", "*"), ("FT.INFO", "hash"):
            self.refused(FAULT_ERRORS, self.connect(victim), *command)  # Its own partitions are not the answer.

    def test_three_nodes_whose_slots_move(self) -> None:
        cluster = self.start_cluster()
        self.begin(cluster.servers, keys=300)
        self.play_without_active_expiry(cluster.servers, 6)
        for partitions in forwarding.PARTITIONS + 2, forwarding.PARTITIONS - 1:
            def has_settled() -> bool:
                lines = set(self.client().call("CLUSTER", "REBALANCE", "STATUS").decode().splitlines())
                return {f"partitions:{partitions}", "slot_moves:0", "rebalance_state:idle"} <= lines

            def play_and_check() -> bool:
                self.play(1)
                return has_settled()
            self.has_fault = True
            self.client().call("CLUSTER", "PARTITIONS", partitions)
            wait_until(play_and_check, 4 * WAIT_SECONDS, "the slots have moved")
            self.end_fault()
            self.play(2)


if __name__ == "__main__":
    main()
