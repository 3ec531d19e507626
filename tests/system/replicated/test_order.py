"""A connection's commands take effect in order, also in different partitions."""

import contextlib
import itertools
import re
import select
import socket
import tempfile
from collections.abc import Callable, Sequence
from typing import Any

from fixture import pipeline
from loomtools import forwarding, real_redis, reference, resp
from loomtools.case import WAIT_SECONDS, main
from spanning import A, B, C, D, NEAR_A, Spanning

# Returns the data and the version that an observer sees.
Observe = Callable[[resp.Connection, str, str], Sequence[Any]]

# One key in each partition.
SPREAD = [forwarding.key_in(partition, "k") for partition in range(forwarding.PARTITIONS)]
APPEND_TO_BOTH = "redis.call('append', KEYS[1] or ARGV[1], 's') redis.call('append', KEYS[2] or ARGV[2], 's')"
WRITES = [f"SET {A} 1", f"RPUSH {B} x y", f"INCR {C}", f"HSET {D} f v"]
READS = [f"GET {A}", f"LRANGE {B} 0 -1", f"GET {C}", f"HGETALL {D}", f"GET {NEAR_A}", f"MGET {C} {B} {A}"]
# Each is sent between runs of writes and of reads.
INTERRUPTIONS: dict[str, list[str]] = {
    "nothing": [],
    "errors of commands": [f"INCR {B}", f"SET {A} text", f"INCR {A}", f"LPUSH {C} x", f"SET {C} 1 EX 0", f"GET {D}"],
    "errors of syntax": [f"SET {A}", f"INCR {C}", "NOSUCH x", f"INCR {A}", f"MSET {A} 1 {B}", f"GET {A} {B}"],
    "several keys": [f"MSET {A} 5 {C} 6", f"INCR {A}", f"RENAME {A} {NEAR_A}", f"DEL {B} {D}", f"MSETNX {A} 1 {C} 1"],
    "conditions": [f"SET {A} 2 NX", f"SET {NEAR_A} 3 XX", f"GETSET {C} 7", f"LPOP {B}", f"GETDEL {A}"],
    "databases": ["SELECT 1", f"SET {A} 9", f"INCR {C}", f"GET {B}", "SELECT 99", f"INCR {A}", "SELECT 0", *READS,
                  "SELECT 1"],
    "protocols": ["HELLO 3", *READS, *WRITES, f"GETDEL {NEAR_A}", "HELLO 2", *READS, "HELLO 3"],
    "denials": ["AUTH some secret", *WRITES, f"DECR {A}", *READS, f"MSET {A} 8 {C} 8", f"GET {A}", "AUTH default x"],
    "transactions": ["MULTI", f"INCR {A}", f"INCR {B}", f"INCR {C}", "EXEC", f"INCR {A}", "MULTI", f"INCR {C}", "SET",
                     "EXEC", "MULTI", f"DEL {A}", "DISCARD"],
    "watches": [f"WATCH {A}", f"INCR {C}", f"INCR {A}", "MULTI", f"INCR {C}", "EXEC", f"INCR {C}", f"WATCH {C}",
                "MULTI", f"INCR {A}", "EXEC"],
    "scripts": [f"EVAL \"return redis.call('incrby', KEYS[1], redis.call('get', '{C}'))\" 1 {A}", f"INCR {C}",
                f"EVAL \"return redis.call('del', '{B}', '{D}')\" 0"],
    "pops": [f"BLPOP {NEAR_A} {B} 0", f"RPUSH {B} z", f"BRPOP {B} 0", f"BLPOP {NEAR_A} 0.01"],
    "the whole keyspace": ["DBSIZE", f"SET {NEAR_A} 1", "DBSIZE", "FLUSHDB", f"INCR {C}", "DBSIZE"],
    "no replies": ["CLIENT REPLY SKIP", f"INCR {A}", f"INCR {C}", "CLIENT REPLY OFF", *WRITES, "CLIENT REPLY ON"],
}


def send(client: resp.Connection, commands: Sequence[str]) -> None:
    client.socket.sendall("".join(f"{command}\r\n" for command in commands).encode())


def by_mget(client: resp.Connection, data: str, version: str) -> Sequence[Any]:
    return client.call("MGET", data, version)


def by_gets(client: resp.Connection, data: str, version: str) -> Sequence[Any]:
    return pipeline(client, f"GET {version}", f"GET {data}")[::-1]


def raw_replies(port: int, commands: Sequence[str]) -> list[bytes]:
    """The lines of all replies, without those of HELLO, which describe the server."""
    with resp.Connection(port, timeout=WAIT_SECONDS) as client:
        send(client, ["FLUSHALL", *commands, "ECHO finished"])
        replies = b"".join(itertools.takewhile(lambda line: line != b"finished\r\n", client.file))
    # Redis 7.0 words its denials differently.
    replies = re.sub(rb"this user has no permissions to access one of the keys used as arguments",
                     b"No permissions to access a key", replies)
    replies = replies.replace(b"this user has no permissions to run", b"User some has no permissions to run")
    hello = (rb"(?s)\$6\r\nserver\r\n.*?\$7\r\nmodules\r\n(\*0\r\n|\*\d\r\n([*%]\d\r\n\$4\r\nname.*?args\r\n\*0\r\n)+)")
    return re.sub(hello, b"", replies).splitlines()


class Order(Spanning):
    def check_versions(self, writer: resp.Connection, data: str, version: str, observe: Observe) -> None:
        """The writer sets the data and then its version, while clients of all nodes watch."""
        writer.call("MSET", data, 0, version, 0)
        observers = itertools.cycle([self.connect(node) for node in self.cluster.servers])
        for last in range(5, 55, 5):
            send(writer, [f"SET {key} {number}" for number in range(last - 4, last + 1) for key in (data, version)])
            seen_version = 0
            while seen_version < last:
                seen_data, seen_version = map(int, observe(next(observers), data, version))
                self.assertGreaterEqual(seen_data, seen_version, "the version is ahead of its data")
            self.assertEqual([writer.read() for _ in range(10)], ["OK"] * 10)

    def check_versions_across_partitions(self, writer: resp.Connection, observe: Observe) -> None:
        led_by = {self.cluster.leader_of(key).port: key for key in SPREAD}
        local = led_by.pop(writer.socket.getpeername()[1])
        first, second = led_by.values()
        for data, version in (first, local), (local, first), (first, second):
            self.check_versions(writer, data, version, observe)

    def check_order_within_partitions(self, writer: resp.Connection) -> None:
        for observe in by_mget, by_gets:
            self.check_versions(writer, A, NEAR_A, observe)
        writer.call("DEL", *SPREAD)
        rounds = range(1, 21)
        replies = pipeline(writer, *(command for number in rounds for key in SPREAD
                                     for command in (f"RPUSH {key} {number}", f"LINDEX {key} -1")))
        self.assertEqual(replies, [reply for number in rounds for _ in SPREAD for reply in (number, b"%d" % number)])
        writer.call("DEL", *SPREAD)

    def test_mget_sees_no_version_ahead_of_its_data(self) -> None:
        self.check_versions_across_partitions(self.client, by_mget)

    def test_pipelined_reads_see_no_version_ahead_of_its_data(self) -> None:
        self.check_versions_across_partitions(self.client, by_gets)

    def test_jobs_are_stored_before_their_ids_are_queued(self) -> None:
        for batch, (producer, worker) in enumerate(list(itertools.permutations(self.clients, 2)) * 8):
            jobs = [f"job:{batch}:{number}" for number in range(20)]
            worker.send("BLPOP", A, 0)
            send(producer, [*(f"SET {job} {'x' * 1000}" for job in jobs), f"RPUSH {A} {batch}"])
            self.assertEqual(worker.read(), [A.encode(), b"%d" % batch])
            self.assertEqual(worker.call("EXISTS", *jobs), len(jobs))
            self.assertEqual([producer.read() for _ in range(len(jobs) + 1)], ["OK"] * len(jobs) + [1])

    def test_a_later_command_does_not_overtake_a_script(self) -> None:
        for number, (client, declared) in enumerate(itertools.product(self.clients, range(3))):
            with self.subTest(node=number // 3, declared=declared):
                def run(first: str, second: str) -> str:
                    keys = " ".join([first, second][:declared])
                    return f'EVAL "{APPEND_TO_BOTH} return {number}" {declared} {keys} {first} {second}'
                # The script first earns the trust that it stays with one key.
                pipeline(client, *[run(A, A)] * 20)
                client.call("DEL", A, B)
                pipeline(client, f"APPEND {B} b", run(A, B), f"APPEND {A} a", f"APPEND {B} a")
                self.assertEqual(client.call("MGET", A, B), [b"sa", b"bsa"])

    def send_and_close(self, how: str, commands: Sequence[str]) -> None:
        """Returns once the server has let go of the client. The commands must fit into one packet."""
        client = self.connect(self.cluster.servers[0])
        number = client.call("CLIENT", "ID")
        if how == "reset":  # Closing a socket with unread input resets the connection.
            client.send("PING")
            self.assertTrue(select.select([client.socket], [], [], WAIT_SECONDS)[0])
        send(client, commands)
        if how == "shutdown":
            client.socket.shutdown(socket.SHUT_WR)
            client.file.read()
        client.close()
        self.eventually(lambda: self.client.call("CLIENT", "LIST", "ID", number), b"")

    def test_a_client_that_closes_has_all_its_commands_run(self) -> None:
        increments = [f"INCR {key}" for key in SPREAD] * 20
        commands = [*increments, f"MSET {A} 1 {B} 1", *increments, "MULTI", f"INCR {A}", f"INCR {B}", "EXEC",
                    f"GET {A}", f'EVAL "{APPEND_TO_BOTH}" 0 {A} {B}', *increments]
        for how in "close", "shutdown", "reset":
            with self.subTest(how):
                self.client.call("FLUSHALL")
                self.send_and_close(how, commands)
                self.eventually(lambda: self.client.call("MGET", A, B, *SPREAD), [b"2s"] * 2 + [b"60"] * len(SPREAD))

    def test_a_client_that_closes_has_its_commands_run_up_to_one_that_would_block(self) -> None:
        for how, lists in itertools.product(("close", "shutdown", "reset"), (C, f"{D} {C}")):
            with self.subTest(how, lists=lists):
                self.client.call("FLUSHALL")
                self.send_and_close(how, [f"MSET {A} 1 {B} 1", f"RPUSH {C} x", f"BLPOP {lists} 0", f"INCR {A}",
                                          f"BLPOP {lists} 0", f"INCR {B}"])
                self.eventually(lambda: self.client.call("GET", A), b"2")
                self.wait_blocked(0)
                self.assertEqual(self.client.call("RPUSH", C, "y"), 1)
                self.assertEqual(pipeline(self.client, f"LLEN {C}", f"GET {B}"), [1, b"1"])

    def test_mixed_pipelines_get_the_replies_of_redis(self) -> None:
        if not reference.is_comparable(reference.choose()):
            self.skipTest("no comparable redis-server")
        directory = tempfile.mkdtemp(prefix="loomcache-order-")
        redis = self.enterContext(real_redis.single(directory, program=reference.choose())).servers[0]
        for node in redis, self.cluster.servers[0]:
            node.call("ACL", "SETUSER", "some", "on", ">secret", f"~{A}", f"~{B}", f"~{D}", "+@all", "-decr")
        for node in self.cluster.servers:
            self.eventually(lambda: b"some" in node.call("ACL", "USERS"), True)
        for name, middle in INTERRUPTIONS.items():
            commands = [*WRITES, *middle, *WRITES, *READS, *middle, *READS]
            expected = raw_replies(redis.port, commands)
            for node in self.cluster.servers:
                with self.subTest(name, node=node.name):
                    self.assertEqual(raw_replies(node.port, commands), expected)

    def test_the_setting_relaxes_the_order_to_each_partition(self) -> None:
        self.assertEqual(self.client.call("CONFIG", "GET", "pipeline-order"), [b"pipeline-order", b"connection"])
        self.refused("CONFIG SET failed", self.client, "CONFIG", "SET", "pipeline-order", "none")
        self.configure("pipeline-order", "partition")
        self.assertEqual(self.client.call("CONFIG", "GET", "pipeline-order"), [b"pipeline-order", b"partition"])
        for client in self.clients:
            self.check_order_within_partitions(client)
        self.assertEqual(self.client.call("CLIENT", "PIPELINE-ORDER", "CONNECTION"), "OK")
        self.check_versions_across_partitions(self.client, by_mget)

    def test_a_connection_relaxes_only_its_own_order(self) -> None:
        self.assertEqual(self.client.call("CLIENT", "PIPELINE-ORDER", "PARTITION"), "OK")
        self.refused("^ERR ", self.client, "CLIENT", "PIPELINE-ORDER", "NONE")
        self.refused("wrong number of arguments", self.client, "CLIENT", "PIPELINE-ORDER")
        self.check_order_within_partitions(self.client)
        self.check_versions_across_partitions(self.connect(self.cluster.servers[0]), by_mget)
        self.assertEqual(self.client.call("CLIENT", "PIPELINE-ORDER", "connection"), "OK")
        self.check_versions_across_partitions(self.client, by_mget)

    def test_blocked_clients_are_served_between_the_commands_of_a_pipeline(self) -> None:
        workers = [self.block(node, "BRPOP", A, 0) for node in self.cluster.servers]
        pipeline(self.client, *(command for job in range(3)
                                for command in (f"LPUSH {A} {job}", f"SET {B} {job}", f"DEL {A}")))
        self.assertEqual([worker.read()[1] for worker in workers], [b"0", b"1", b"2"])

    def test_large_replies_of_a_pipeline_come_in_parts(self) -> None:
        value = b"v" * (1 << 20)
        self.client.call("HSET", A, "f", value)
        self.client.call("SET", C, value)
        node = next(node for node in self.cluster.servers if node is not self.cluster.leader_of(A))
        for command in f"HGET {A} f", f"GETEX {C} PERSIST":
            client = self.connect(node)
            send(client, [f"SET {B} 1", *[command] * 300, f"INCR {D}"])
            self.assertEqual(client.read(), "OK")
            # The server waits for the client, instead of holding 300 MB.
            self.assertEqual(self.client.call("EXISTS", D), 0)
            self.assertTrue(all(client.read() == value for _ in range(300)))
            self.assertEqual([client.read(), self.client.call("DEL", D)], [1, 1])

    def test_many_clients_enqueue_as_sidekiq_does(self) -> None:
        self.assertNotEqual(forwarding.partition_of("queues"), forwarding.partition_of("queue:default"))
        lengths = []
        with contextlib.ExitStack() as stack:
            clients = [stack.enter_context(resp.Connection(port, timeout=WAIT_SECONDS))
                       for port in itertools.islice(itertools.cycle(self.cluster.ports), 500)]
            for client in clients:
                send(client, ["MULTI", "SADD queues default", "LPUSH queue:default job", "EXEC"] * 2)
            for client in clients * 2:
                self.assertEqual([client.read() for _ in range(3)], ["OK", "QUEUED", "QUEUED"])
                lengths.append(client.read()[1])
        self.assertEqual(sorted(lengths), list(range(1, 1001)))

    def test_a_long_script_that_has_waited_does_not_refuse_its_own_client(self) -> None:
        self.configure("busy-reply-threshold", 10)
        node = self.cluster.leader_of(A)
        far = next(key for key in SPREAD if self.cluster.leader_of(key) is not node)
        client, other = self.connect(node), self.connect(node)

        def is_busy() -> bool:
            other.send("EXISTS", A)
            return "BUSY" in str(other.read_or_error())

        send(client, [f"SET {far} 1", f"EVAL 'while true do end' 1 {A}"])
        self.eventually(is_busy, True)
        send(client, [f"INCR {A}"])
        self.assertTrue(is_busy())
        self.assertEqual(other.call("SCRIPT", "KILL"), "OK")
        first, killed, last = (client.read_or_error() for _ in range(3))
        self.assertEqual((first, last), ("OK", 1))
        self.assertIn("killed", str(killed))


if __name__ == "__main__":
    main()
