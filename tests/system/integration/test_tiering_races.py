"""Clients check every reply against a model while values move. tiering_fixture.py names the arguments."""

import concurrent.futures
import random
import threading
from collections.abc import Callable, Sequence

from loomtools import resp, tiering
from loomtools.case import WAIT_SECONDS
from loomtools.deployment import STEADY
from loomtools.seeds import choose_seed
from loomtools.server import Server
from tiering_fixture import SCALE, Tiered, figure, main

SEED = choose_seed()
CLIENTS = 4
KEYS = 400  # Of each client.
PIPELINES = 40 * SCALE
SWAP = "local a = redis.call('get', ARGV[1]) redis.call('set', ARGV[1], ARGV[2]) return a"
Step = tuple[tuple[object, ...], object]  # A command and its reply.


class Model:
    """The keys of one client. Nobody else changes them."""

    def __init__(self, number: int) -> None:
        self.random = random.Random(f"{SEED}/{number}")
        self.keys = [f"{number}:{each}" for each in range(KEYS)]
        self.values: dict[str, bytes] = {}
        self.renamed_uses = 0  # Such a value is not fetched in advance, so its read may block.

    def step(self) -> Step:
        (a, b), new = self.random.sample(self.keys, 2), self.random.randbytes(self.random.choice((10, 500, 5000, 9000)))
        old, kind = self.values.get(a), self.random.randrange(10)
        if kind == 0 and old is not None:
            self.values[b] = self.values.pop(a)
            return ("RENAME", a, b), "OK"
        if kind == 1 and old is not None:
            self.values[b] = old
            return ("COPY", a, b, "REPLACE"), 1
        if kind == 2:
            return ("DEL", a), int(self.values.pop(a, None) is not None)
        if kind == 3:
            self.values[a] = (old or b"") + new[:10]
            return ("APPEND", a, new[:10]), len(self.values[a])
        if kind == 4:
            return ("EXPIRE", a, 100_000), int(old is not None)
        if kind in (5, 6):
            return ("MGET", a, b), [old, self.values.get(b)]
        self.values[a] = new
        return (("EVAL", SWAP, 1, b, a, new), old) if kind == 7 else (("SET", a, new), "OK")

    def steps(self, count: int) -> list[Step]:
        steps = [self.step() for _ in range(count)]
        for index, (command, _) in enumerate(steps):
            if command[0] == "RENAME" and any(command[2] in later for later, _ in steps[index + 1:]):
                self.renamed_uses += 1
        return steps

    def everything(self) -> list[Step]:
        return [(("GET", key), self.values.get(key)) for key in self.keys]


class Races(Tiered):
    def setUp(self) -> None:
        print(f"SEED={SEED}")
        self.models = [Model(number) for number in range(CLIENTS)]
        self.random = random.Random(SEED)

    def check(self, client: resp.Connection, steps: list[Step], transaction: bool = False) -> None:
        commands = [command for command, _ in steps]
        replies = client.call_all([("MULTI",), *commands, ("EXEC",)])[-1] if transaction else client.call_all(commands)
        self.assertEqual(len(replies), len(steps))
        for (command, expected), reply in zip(steps, replies):
            self.assertTrue(reply == expected, f"{command!r:.200}: {reply!r:.100} is not {expected!r:.100}")

    def work(self, model: Model, node: Server) -> None:
        with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
            for number in range(PIPELINES):
                is_transaction = number % 4 == 0
                self.check(client, model.steps(8 if is_transaction else 40), is_transaction)

    def play(self, nodes: Sequence[Server], disturb: Callable[[Server], object]) -> None:
        """Meanwhile, other clients ask for the same keys, and leave while their values are read."""
        def meddle() -> None:
            while not is_over.wait(0.02):
                node = self.random.choice(nodes)
                keys = self.random.sample(self.random.choice(self.models).keys, 50)
                with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
                    client.send_all([("GET", key) for key in keys])
                disturb(node)
        is_over = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS + 1) as pool:
            meddling = pool.submit(meddle)
            try:
                list(pool.map(self.work, self.models, [*nodes] * CLIENTS))
            finally:
                is_over.set()
            meddling.result()
        self.check_everything(nodes[0])
        self.assertGreater(sum(figure(node, "disk_hits") for node in nodes), 0)

    def check_everything(self, node: Server) -> None:
        for model in self.models:
            self.check(self.connect(node), model.everything())

    def test_a_store_under_memory_pressure_that_is_killed(self) -> None:
        node = self.single("--maxmemory", "3mb")
        for _ in range(3):
            self.play([node], lambda _: None)
            node.kill()
            self.check_everything(node.start().wait_ready())

    def test_a_cache_that_switches_tiering_and_stops_warm(self) -> None:
        def switch(node: Server) -> None:
            node.call("CONFIG", "SET", "tiering", "no")
            node.call("CONFIG", "SET", "tiering", "yes")
            node.call(*tiering.FORCE)
        node = self.single("--profile", "cache", "--threads", "2")
        for _ in range(3):
            self.play([node], switch)
            node.stop()
            self.check_everything(node.start().wait_ready())

    def test_a_cluster_whose_partitions_split_and_merge(self) -> None:
        fleet = self.deploy(*STEADY, "--tiering", "yes", view="one-redis", partitions=2)
        for partitions in 5, 3:
            self.force(*fleet.servers)
            self.eventually(lambda: fleet.servers[0].answers("CLUSTER", "PARTITIONS", partitions), "OK")
            self.play(fleet.servers, self.force)
        self.force(*fleet.servers)
        for node in fleet.servers:
            self.assertLessEqual(figure(node, "blocking_reads"), sum(model.renamed_uses for model in self.models))


if __name__ == "__main__":
    main()
