"""What clients of a single Redis see when a node fails."""

import concurrent.futures
import signal
import subprocess
import threading
from collections.abc import Callable

from fixture import ThreeNodes, pipeline
from loomtools.case import main
from loomtools.deployment import ELECTING


class Failover(ThreeNodes):
    def check_exactly_once(self, fail: Callable[[], object]) -> None:
        """Counters and a queue are busy on both followers while `fail` runs. Any error fails the test."""
        followers = self.fleet.replicas()
        followers[0].call("FLUSHALL")
        done = threading.Event()

        def produce(number: int) -> list[int]:
            client, pushed = self.connect(followers[number % 2]), []
            while not done.is_set():
                pushed.append(client.call("INCR", "last"))
                pipeline(client, f"RPUSH queue {pushed[-1]}", "MULTI", "INCR a", "INCR b", "EXEC")
            client.call("RPUSH", "queue", 0)
            return pushed

        def consume(number: int) -> list[int]:
            client = self.connect(followers[number % 2])
            return list(iter(lambda: int(client.call("BLPOP", "queue", 0)[1]), 0))

        def await_progress() -> None:
            goal = followers[0].call("INCRBY", "last", 0) + 100
            self.eventually(lambda: followers[0].call("INCRBY", "last", 0) > goal, True)

        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            results = [pool.map(work, range(8)) for work in (produce, consume)]
            try:
                await_progress()
                fail()
                await_progress()
            finally:
                done.set()
            pushed, popped = (sorted(item for items in each for item in items) for each in results)
        self.assertEqual(pushed, list(range(1, len(pushed) + 1)))
        self.assertEqual(popped, pushed)
        self.assertEqual(followers[1].call("MGET", "last", "a", "b"), [b"%d" % len(pushed)] * 3)

    def test_writes_run_once_when_the_leader_is_killed(self) -> None:
        self.start(*ELECTING)
        for _ in range(5):
            leader = self.fleet.master()
            self.check_exactly_once(leader.kill)
            leader.start()
            self.fleet.wait_for("complete")

    def test_writes_run_once_on_many_partitions(self) -> None:
        self.start("--partitions", "16", *ELECTING)
        self.eventually(lambda: {node.info()["transactions_enabled"] for node in self.fleet.servers}, {"1"})
        for _ in range(2):
            master = self.fleet.master()
            self.check_exactly_once(master.kill)
            master.start()
            self.fleet.wait_for("complete")
        self.check_exactly_once(lambda: [self.other.call("SENTINEL", "FAILOVER", "mymaster") for _ in range(3)])

    def test_writes_run_once_when_the_leader_falls_silent(self) -> None:
        self.start("--threads", "2", *ELECTING)
        self.addCleanup(self.leader.signal, signal.SIGCONT)
        self.check_exactly_once(lambda: self.leader.signal(signal.SIGSTOP))
        last = self.follower.call("GET", "last")
        self.leader.signal(signal.SIGCONT)  # It now reads calls that were repeated elsewhere.
        self.fleet.wait_for("complete")
        self.assertEqual(self.leader.call("GET", "last"), last)

    def test_writes_run_once_through_handovers(self) -> None:
        self.start()
        self.check_exactly_once(lambda: [self.other.call("SENTINEL", "FAILOVER", "mymaster") for _ in range(6)])

    def test_writes_run_once_when_links_break_and_the_leader_stays(self) -> None:
        self.start()
        idle = self.connect(self.other)
        idle.send("BLPOP", "empty", 4)
        for node in (self.leader, self.follower) * 2:
            reset = ["ss", "--kill", "--tcp", "dst", f"127.0.0.1:{node.port + 10000}"]
            ended: list[bytes] = []
            self.check_exactly_once(lambda: ended.append(subprocess.run(reset, capture_output=True).stdout))
            if b"ESTAB" not in ended[0]:
                self.skipTest("this system does not let ss close sockets")
        self.assertIsNone(idle.read())

    def test_a_blocked_reader_misses_no_entry_of_a_stream(self) -> None:
        self.start(*ELECTING)
        readers = [self.connect(node) for node in (self.follower, self.other)]
        for reader in readers:
            reader.send("XREAD", "BLOCK", 0, "STREAMS", "events", "$")
        self.wait_blocked(2)
        for node in (self.follower, self.other):
            node.call("GET", "a")  # Its reply follows all that the leader has sent there.
        self.leader.signal(signal.SIGSTOP)
        self.addCleanup(self.leader.signal, signal.SIGCONT)
        added = self.follower.call("XADD", "events", "*", "a", 1)
        for reader in readers:
            self.assertEqual(reader.read(), [[b"events", [[added, [b"a", b"1"]]]]])

    def test_a_blocked_client_of_a_dead_node_takes_nothing(self) -> None:
        self.start()
        self.connect(self.follower).send("BLPOP", "queue", 0)
        self.wait_blocked(1)
        self.eventually(lambda: self.leader.info()["total_blocking_keys"], "1")
        self.follower.kill()
        self.eventually(lambda: self.leader.info()["total_blocking_keys"], "0")
        self.assertEqual(pipeline(self.connect(self.other), "RPUSH queue job", "LLEN queue"), [1, 1])

    def test_databases_survive_a_checkpoint_and_a_restart(self) -> None:
        self.start(*ELECTING)
        pipeline(self.connect(self.follower), "SELECT 15", "MSET a 1 b 2", "MOVE b 3", "SAVE", "SWAPDB 3 4")
        digest = self.leader.call("DEBUG", "DIGEST")
        for node in self.fleet.servers:
            node.kill()
        for node in self.fleet.servers:
            node.start()
        for node in self.fleet.servers:
            self.eventually(lambda: node.answers("DEBUG", "DIGEST"), digest)
        self.assertEqual(pipeline(self.connect(self.other), "SELECT 4", "GET b"), ["OK", b"2"])

    def test_a_node_without_a_majority_sends_its_clients_away(self) -> None:
        self.start(*ELECTING, "--cluster-election-wait", "200")
        subscriber, writer, late = (self.connect(self.leader) for _ in range(3))
        subscriber.call("SUBSCRIBE", "news")
        self.follower.kill()
        self.other.kill()
        with self.assertRaises(ConnectionError):
            self.refused("^LOADING", writer, "SET", "a", 1)  # Only if the lease has ended; else it is closed.
            writer.read()
        self.refused("^LOADING .* majority", late, "GET", "a")
        self.assertRaises(ConnectionError, late.read)
        self.assertRaises(ConnectionError, subscriber.read)
        self.assertEqual([self.leader.info()[name] for name in ("role", "master_link_status")], ["slave", "down"])


if __name__ == "__main__":
    main()
