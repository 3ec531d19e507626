"""Orderly restarts and handovers lose nothing, and the clients of other nodes do not notice them.

With --full, 100,000 jobs pass through 30 restarts.
"""

import concurrent.futures
import contextlib
import itertools
import select
import socket
import sys
import threading
import time
import unittest
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from fixture import ThreeNodes, pipeline
from loomtools import forwarding, own_network, resp, server
from loomtools.case import WAIT_SECONDS, main
from loomtools.deployment import ELECTING, STEADY, Deployment
from released import RELEASED

FULL = "--full" in sys.argv
KEYS = [forwarding.key_in(partition) for partition in range(forwarding.PARTITIONS)]
POP = "return redis.call('rpop', KEYS[1])"


@contextlib.contextmanager
def repeating(steps: Sequence[Callable[[], object]]) -> Iterator[None]:
    """Repeats each step in a thread of its own during the block. Raises what a step has raised."""
    done = threading.Event()

    def repeat(step: Callable[[], object]) -> None:
        while not done.is_set():
            step()

    with concurrent.futures.ThreadPoolExecutor(len(steps)) as pool:
        results = pool.map(repeat, steps)
        try:
            yield
        finally:
            done.set()
            list(results)


class Jobs:
    """Queues of each kind, whose workers acknowledge nothing: a job without a reply is lost."""

    def __init__(self) -> None:
        self.numbers = itertools.count()
        self.pushed: list[int] = []
        self.taken: list[int] = []
        self.room = threading.Semaphore(200)

    def push(self, client: resp.Connection) -> None:
        if not self.room.acquire(timeout=0.1):
            return
        job = next(self.numbers)
        key = KEYS[job % 5]
        client.call(*(("XADD", key, "*", "job", job) if key == KEYS[0] else ("LPUSH", key, job)))
        self.pushed.append(job)

    def take(self, client: resp.Connection, kind: int) -> None:
        if kind == 0:
            reply = client.call("XREADGROUP", "GROUP", "g", "c", "COUNT", 1, "BLOCK", 500, "STREAMS", KEYS[0], ">")
            job = reply and reply[0][1][0][1][1]
        elif kind == 1:
            job = client.call("EVAL", POP, 1, KEYS[1]) or (client.call("BRPOP", KEYS[1], 0.5) or [None])[-1]
        else:
            job = (client.call("BRPOP", *(KEYS[2:3] if kind == 2 else KEYS[3:5]), 0.5) or [None])[-1]
        if job:
            self.taken.append(int(job))
            self.room.release()


class Planned(ThreeNodes):
    def start_cluster(self, *arguments: str, program: str = sys.argv[1]) -> list[server.Server]:
        self.cluster = self.enterContext(Deployment.partitioned(program, [*STEADY, *arguments]))
        return list(self.cluster.servers)

    def start_again(self, node: server.Server) -> None:
        node.start().wait_ready()
        self.eventually(node.passes_readiness, True)

    def check_jobs(self, nodes: Sequence[server.Server], restarts: int, count: int) -> None:
        jobs = Jobs()
        nodes[0].call("XGROUP", "CREATE", KEYS[0], "g", 0, "MKSTREAM")

        def work(client: resp.Connection, kind: int, stopping: bool) -> None:
            try:
                jobs.take(client, kind)
            except OSError:
                if not stopping:
                    raise
                time.sleep(0.1)  # Its node has closed the connection.

        for number, node in zip(range(1, restarts + 1), itertools.cycle(nodes)):
            others = [each for each in nodes if each is not node]
            with contextlib.ExitStack() as stack:
                def connect(to: server.Server) -> resp.Connection:
                    return stack.enter_context(resp.Connection(to.port, timeout=WAIT_SECONDS))

                stack.enter_context(repeating([partial(work, connect(each), kind, each is node)
                                               for each in [node, node, *nodes] for kind in range(4)]))
                with repeating([partial(jobs.push, connect(each)) for each in others * 3]):
                    self.eventually(lambda: len(jobs.taken) >= count * number // restarts, True)
                    node.stop()
                    self.start_again(node)
                self.eventually(lambda: set(jobs.pushed) - set(jobs.taken), set())
        self.assertEqual(len(jobs.taken), len(jobs.pushed))
        print(f"{len(jobs.pushed)} jobs, {restarts} orderly restarts: each job was taken once")

    def test_restarts_lose_no_job(self) -> None:
        self.check_jobs(self.start_cluster(*ELECTING), *((30, 100_000) if FULL else (1, 100)))

    def test_a_cache_with_two_copies_serves_while_a_node_restarts(self) -> None:
        nodes = self.start_cluster("--profile", "cache", "--replication-factor", "2", *ELECTING)
        self.check_jobs(nodes, *((9, 10_000) if FULL else (1, 100)))

    def test_a_stopping_replica_of_two_gives_up_its_vote_until_it_returns(self) -> None:
        nodes = self.start_cluster("--profile", "cache", "--replication-factor", "2", "--appendonly", "yes")
        for count, node in enumerate(nodes[1:], start=1):
            node.stop()
            self.assertEqual([nodes[0].call("INCR", key) for key in KEYS], [count] * len(KEYS))
            self.start_again(node)

    def test_a_single_server_answers_every_write_before_it_exits(self) -> None:
        [node] = self.deploy("--appendonly", "yes", "--appendfsync", "always", threads=2).servers
        taken: list[object] = []

        def work(client: resp.Connection) -> None:
            with contextlib.suppress(OSError):
                while True:
                    taken.append(client.call("EVAL", "return redis.call('incr', 'popped')", 0))

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            results = pool.map(work, [self.connect(node) for _ in range(16)])
            try:
                self.eventually(lambda: len(taken) > 100, True)
            finally:
                node.stop()
            list(results)
        self.assertEqual(int(node.start().wait_ready().call("GET", "popped")), len(taken))

    def test_calls_survive_when_discovery_finds_a_connected_node(self) -> None:
        cluster = Deployment.partitioned(sys.argv[1], [*STEADY, "--threads", "1"])
        first, second, _ = cluster.servers
        late = self.enterContext(socket.socket())  # The only seed that leads from the first node to the second.
        late.bind(("127.0.0.1", 0))
        late.settimeout(WAIT_SECONDS)
        seeds = first.command.index("--seeds") + 1
        first.command[seeds] = first.command[seeds].replace(str(second.port + 10000), str(late.getsockname()[1]))
        self.enterContext(cluster)
        key = next(key for key in KEYS if cluster.leader_of(key) is second)
        with repeating([partial(self.connect(first).call, "INCR", key) for _ in range(8)]):
            late.listen()
            ends = [self.enterContext(late.accept()[0]),
                    self.enterContext(socket.create_connection(("127.0.0.1", second.port + 10000)))]

            def relay() -> None:
                for end in select.select(ends, [], [], 0.1)[0]:
                    ends[end is ends[0]].sendall(end.recv(1 << 16))

            self.enterContext(repeating([relay]))
            goal = first.call("INCR", key) + 200
            self.eventually(lambda: first.call("INCR", key) > goal, True)

    def watch_all(self, node: server.Server) -> list[resp.Connection]:
        clients = [self.connect(node) for _ in KEYS]
        for client, key in zip(clients, KEYS):
            client.call("WATCH", key)
        return clients

    def exec_all(self, clients: Sequence[resp.Connection], *commands: str) -> set[bool]:
        """Whether the transactions have run. They change no watched key."""
        return {pipeline(client, "MULTI", f"INCR {{{key}}}n", *commands, "EXEC")[-1] is not None
                for client, key in zip(clients, KEYS)}

    def test_watches_survive_planned_changes_of_leader(self) -> None:
        first, second, third = self.start_cluster()
        change_all = partial(pipeline, self.connect(third), *(f"INCR {key}" for key in KEYS))
        changed_before = self.watch_all(first)
        change_all()
        unchanged, spanning, changed_after = (self.watch_all(first) for _ in range(3))
        second.stop()
        self.assertEqual(self.exec_all(changed_before), {False})
        self.assertEqual(self.exec_all(unchanged), {True})
        first.call("CLUSTER", "HANDOVER", first.call("CLUSTER", "MYID"))
        self.assertEqual(self.exec_all(spanning, "INCR elsewhere"), {True})
        change_all()
        self.assertEqual(self.exec_all(changed_after), {False})

    @unittest.skipUnless(RELEASED, "RELEASED_SERVER names the last release")
    def test_the_last_release_notices_changes_of_the_watches_that_it_is_handed(self) -> None:
        first, second, _ = self.start_cluster(*ELECTING, program=RELEASED)
        second.stop()
        second.command[0] = sys.argv[1]
        second.start()
        self.cluster.wait_for("complete")
        clients = self.watch_all(first)
        second.stop()
        pipeline(self.connect(first), *(f"INCR {key}" for key in KEYS))
        self.assertEqual(self.exec_all(clients), {False})

    def test_a_node_leads_only_after_it_has_built_its_indexes(self) -> None:
        first, second, _ = self.start_cluster("--partitions", "3")
        key = next(key for key in KEYS if self.cluster.leader_of(key) is second)
        first.call("EVAL", "local words = {} for i = 1, 200 do words[i] = 'w' .. i end "
                   "for i = 1, ARGV[1] do redis.call('hset', KEYS[1] .. i, 't', table.concat(words, ' ')) end",
                   1, f"{{{key}}}", 1000)
        self.save(second)
        second.stop()
        indexes = [f"index{number}" for number in range(10)]
        for index in indexes:
            first.call("FT.CREATE", index, "SCHEMA", "t", "TEXT")

        def is_indexing() -> bool:
            reply = first.call("FT.INFO", indexes[-1])
            return int(resp.fields(reply)["indexing"]) != 0

        self.eventually(is_indexing, False)
        second.start()
        self.eventually(lambda: second.port in (port for _, _, port in forwarding.leaders(first.port)), True)
        self.assertFalse(is_indexing())


if __name__ == "__main__":
    own_network.enter()  # It runs this program again, which must still see --full.
    if FULL:
        sys.argv.remove("--full")
    main()
