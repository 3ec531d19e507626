"""Long commands and huge values cause no election, and other clients only wait. Timeouts have their defaults.

Usage: test_busy.py PROGRAM [--full] [unittest's arguments]

It prints a line for each case. --full uses values of 512 MB and collections of 10 million members, goes through each
node, and needs 16 GB of memory and of disk.
"""

import contextlib
import shutil
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from collections.abc import Iterator

from loomtools import forwarding, own_network, resp, server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

FULL = "--full" in sys.argv
VALUE_BYTES = 512 << 20 if FULL else 70 << 20  # More than any queue between nodes takes in small frames.
MEMBERS = 10_000_000 if FULL else 200_000
RENAMED_MEMBERS = 1_000_000 if FULL else 200_000
SCRIPT_SECONDS = 12 if FULL else 1.2  # Longer than the timeout for a forwarded reply, or for an election.
PATIENCE_SECONDS = 280
FILL = "for i = ARGV[1], ARGV[1] + 19999 do redis.call('SADD', KEYS[1], 'member:' .. i) end"
DECODE = """cjson.decode('[' .. string.rep('{"id":12345,"name":"abc","tags":[1,2]},', ARGV[1]) .. '0]')"""
FIND = "string.find(string.rep('a', ARGV[1]), '.-.-b')"  # Its time is cubic.


class Bystander(threading.Thread):
    """Reads and writes every partition through one node, also in transactions."""

    def __init__(self, node: server.Server) -> None:
        super().__init__()
        self.client = resp.Connection(node.port, timeout=PATIENCE_SECONDS)
        self.keys = [forwarding.key_in(each, f"by:{node.port}:") for each in range(forwarding.PARTITIONS)]
        self.stop = threading.Event()
        self.errors: list[str] = []
        self.longest_seconds = 0.0

    def run(self) -> None:
        commands = [f"{name} {key}" for key in self.keys for name in ("INCR", "GET")]
        commands.append("MSET " + " ".join(f"{key} 0" for key in self.keys))
        with self.client:
            while not self.stop.wait(0.05):
                began = time.monotonic()
                try:
                    self.client.socket.sendall("".join(f"{command}\r\n" for command in commands).encode())
                    replies = [self.client.read_or_error() for _ in commands]
                except OSError as error:
                    self.errors.append(repr(error))
                    return
                self.errors += [str(reply) for reply in replies if isinstance(reply, resp.ReplyError)]
                self.longest_seconds = max(self.longest_seconds, time.monotonic() - began)


class BusyNodes(unittest.TestCase):
    fleet: Deployment
    leader: server.Server  # Of `key`.
    key = forwarding.key_in(2, "busy")

    def logged(self, text: str) -> int:
        return sum(node.log().count(text) for node in self.fleet.servers)

    def call(self, node: server.Server, *command: object) -> object:
        return node.call(*command, timeout=PATIENCE_SECONDS)

    def entrances(self) -> list[server.Server]:
        followers = [node for node in self.fleet.servers if node is not self.leader]
        return [*followers, self.leader] if FULL else followers[:1]

    @contextlib.contextmanager
    def undisturbed(self, case: str) -> Iterator[None]:
        before, began = self.logged("became leader"), time.monotonic()
        bystanders = [Bystander(node) for node in self.fleet.servers]
        for each in bystanders:
            each.start()
        try:
            yield
            for node in self.fleet.servers:  # Followers may still be applying it.
                self.call(node, "SET", self.key + ":end", 1)
        finally:
            for each in bystanders:
                each.stop.set()
                each.join()
            elections = self.logged("became leader") - before
            errors = [error for each in bystanders for error in each.errors]
            print(f"{case}: {time.monotonic() - began:.1f} s, {elections} elections, {len(errors)} errors, "
                  f"longest wait {max(each.longest_seconds for each in bystanders):.1f} s", flush=True)
        self.assertEqual((elections, set(errors)), (0, set()))

    def fill(self, members: int) -> None:
        self.call(self.leader, "DEL", self.key)
        for first in range(0, members, 20_000):
            self.call(self.leader, "EVAL", FILL, 1, self.key, first)

    def run_script(self, node: server.Server, script: str, size: int) -> float:
        """Returns the processor time that the leader used."""
        runs, used = self.logged("script: run"), self.leader.cpu_seconds()
        source = f"redis.log(redis.LOG_WARNING, 'run') {script} return redis.call('SET', KEYS[1], 'done')"
        self.assertEqual(self.call(node, "EVAL", source, 1, self.key, size), "OK")
        self.assertEqual(self.logged("script: run"), runs + 1)
        return self.leader.cpu_seconds() - used

    def check_slow_library_calls(self) -> None:
        with self.undisturbed("cjson.decode of 8 MB"):
            for node in self.entrances():
                self.run_script(node, DECODE, 200_000)
        with self.undisturbed(f"string.find of at least {SCRIPT_SECONDS} s"):
            size = 500
            while (seconds := self.run_script(self.entrances()[0], FIND, size)) < SCRIPT_SECONDS:
                size = int(size * min(2, (1.2 * SCRIPT_SECONDS / max(seconds, 0.01)) ** (1 / 3)))

    def check_huge_value(self) -> None:
        value = b"x" * VALUE_BYTES
        with self.undisturbed(f"SET and GET of {VALUE_BYTES >> 20} MB"):
            for node in self.entrances():
                self.assertEqual(self.call(node, "SET", self.key, value), "OK")
                self.assertTrue(self.call(node, "GET", self.key) == value)
            self.call(self.leader, "DEL", self.key)

    def check_huge_collection(self) -> None:
        self.fill(MEMBERS)
        with self.undisturbed(f"checkpoint of {MEMBERS:,} members"):
            for node in self.fleet.servers:
                self.assertEqual(self.call(node, "SAVE"), "OK")
        copy = f"{{{self.key}}}copy"
        with self.undisturbed(f"SUNIONSTORE and DEL of {MEMBERS:,} members"):
            for node in self.entrances():
                self.assertEqual(self.call(node, "SUNIONSTORE", copy, self.key), MEMBERS)
                self.assertEqual(self.call(node, "DEL", copy), 1)


class Partitions(BusyNodes):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(Deployment.partitioned(sys.argv[1], ["--threads", "2"]))

    def setUp(self) -> None:
        forwarding.wait_balanced(self.fleet.ports)  # A handover would count as an election.
        self.leader = self.fleet.leader_of(self.key)

    def test_slow_library_calls(self) -> None:
        self.check_slow_library_calls()

    def test_huge_value(self) -> None:
        self.check_huge_value()

    def test_huge_collection(self) -> None:
        self.check_huge_collection()

    def test_many_large_replies_at_once(self) -> None:
        value = b"x" * (8 << 20)
        self.call(self.leader, "SET", self.key, value)
        port = self.entrances()[0].port
        clients = [self.enterContext(resp.Connection(port, timeout=PATIENCE_SECONDS)) for _ in range(24)]
        for client in clients:
            client.send("GET", self.key)
        self.assertTrue(all(client.read() == value for client in clients))

    def test_rename_to_another_partition(self) -> None:
        self.fill(RENAMED_MEMBERS)
        source, target = self.key, forwarding.key_in(7, "renamed")
        with self.undisturbed(f"RENAME of {RENAMED_MEMBERS:,} members to another partition"):
            for node in self.entrances():
                self.assertEqual(self.call(node, "RENAME", source, target), "OK")
                self.assertEqual(self.call(node, "SCARD", target), RENAMED_MEMBERS)
                source, target = target, source


class OneRedis(BusyNodes):
    def start(self, *arguments: str) -> None:
        self.fleet = self.enterContext(Deployment.with_sentinel(sys.argv[1], ["--save", "", *arguments]))
        self.leader = self.fleet.master()

    @unittest.skipUnless(shutil.which("openssl"), "needs openssl")
    def test_with_tls_between_nodes(self) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory())
        key, certificate = f"{folder}/key", f"{folder}/certificate"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=node", "-keyout", key,
                        "-out", certificate], check=True, capture_output=True)
        self.start("--threads", "2", "--tls-cluster", "yes", "--tls-key-file", key, "--tls-cert-file", certificate,
                   "--tls-ca-cert-file", certificate)
        self.check_slow_library_calls()
        if FULL:
            self.check_huge_value()
            self.check_huge_collection()

    def test_a_script_that_never_ends_loses_the_leadership_and_is_not_repeated(self) -> None:
        self.start("--cluster-busy-timeout", "1000", "--busy-reply-threshold", "1000")
        follower, before = self.entrances()[0], self.logged("became leader")
        try:
            with self.assertRaises((resp.ReplyError, ConnectionError)):
                self.call(follower, "EVAL", "redis.log(redis.LOG_WARNING, 'run') while true do end", 1, self.key)
            wait_until(lambda: follower.answers("SET", self.key, 1) == "OK", 60, "a new leader")
            self.assertGreater(self.logged("became leader"), before)
            self.assertEqual(self.logged("script: run"), 1)
        finally:
            for node in self.fleet.servers:
                node.kill()


if __name__ == "__main__":
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *(argument for argument in sys.argv[2:] if argument != "--full")])
