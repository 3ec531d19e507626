"""What the tests of backups share. Each file takes the server, loomcache-admin, then unittest's arguments."""

import json
import pathlib
import subprocess
import sys
import tempfile
import time
import unittest
from collections.abc import Callable
from typing import Any

from loomtools import deployment, resp, server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

WAIT_SECONDS = 240
ELECTING = (*deployment.ELECTING, "--cluster-election-wait", "20000")


def running(nodes: int, *arguments: str) -> Deployment:
    return Deployment(sys.argv[1], ["--bind", "127.0.0.1", "--save", "", "--appendfsync", "no", *arguments],
                      view="redis-cluster" if nodes > 1 else "single", nodes=nodes, until="healed")


def admin(node: server.Server, *arguments: object) -> list[str]:
    return [sys.argv[2], "--address", f"127.0.0.1:{node.port}", "--timeout", "60", *map(str, arguments)]


def fill(node: server.Server, count: int, value: bytes = b"value") -> None:
    with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
        for first in range(0, count, 500):
            client.call_all([("SET", f"key:{number}", value) for number in range(first, min(first + 500, count))])


class Backups(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.file = self.folder / "backup.rdb"

    def single(self, *arguments: str) -> server.Server:
        node: server.Server = self.enterContext(running(1, *arguments)).servers[0]
        return node

    def until(self, condition: Callable[[], object], what: str) -> None:
        wait_until(condition, WAIT_SECONDS, what)

    def run_admin(self, node: server.Server, *arguments: object,
                  given: bytes = b"") -> subprocess.CompletedProcess[bytes]:
        return subprocess.run(admin(node, *arguments), input=given, capture_output=True, timeout=WAIT_SECONDS,
                              check=False)

    def succeeds(self, node: server.Server, *arguments: object, given: bytes = b"") -> Any:
        ended = self.run_admin(node, "--json", *arguments, given=given)
        self.assertEqual(ended.returncode, 0, ended.stdout + ended.stderr)
        return json.loads(ended.stdout)

    def fails(self, message: str, node: server.Server, *arguments: object) -> None:
        ended = self.run_admin(node, *arguments)
        self.assertIn(ended.returncode, (1, 2), ended.stderr)
        self.assertRegex(ended.stderr.decode(), message)


class Job:
    """A command of loomcache-admin that keeps running, with its log."""

    def __init__(self, test: Backups, node: server.Server, *arguments: object) -> None:
        self.test = test
        self.log_path = test.folder / f"{time.monotonic_ns()}.log"
        with self.log_path.open("w") as log:
            self.process = subprocess.Popen(admin(node, *arguments), stderr=log)
        test.addCleanup(self.kill)

    def log(self) -> str:
        return self.log_path.read_text()

    def await_log(self, text: str, count: int = 1) -> None:
        self.test.until(lambda: self.log().count(text) >= count or self.process.poll() is not None,
                        f"the log says {text}")
        self.test.assertGreaterEqual(self.log().count(text), count, self.log())

    def stop(self) -> None:
        self.process.terminate()
        self.test.assertEqual(self.process.wait(WAIT_SECONDS), 0, self.log())

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
