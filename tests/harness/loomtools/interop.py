"""What the tests with real Redis peers share. Each file takes the program, then unittest's arguments:

    tests/run tests/system/interop/test_replica.py build/release/loomcache -k test_tls

REDIS_PEERS names further servers for the core cases: paths of programs, separated by colons.
"""

import functools
import os
import pathlib
import re
import shlex
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Callable, Sequence
from typing import Any

from . import dataset, resp, server
from .deployment import Deployment
from .link import Link
from .wait import wait_until

REDIS = "redis-server"
PEERS = [REDIS, *filter(None, os.environ.get("REDIS_PEERS", "").split(":"))]
WAIT_SECONDS = 30


@functools.cache
def is_redis6(program: str) -> bool:
    return program in PEERS and " v=6." in subprocess.check_output([program, "--version"], text=True)


@functools.cache
def words_of(command: str) -> tuple[str, ...]:
    """Cached, because shlex is slow for the long commands of samples.fill."""
    return tuple(shlex.split(command))


def targets() -> list[str]:
    """The peers that can load Redis 7.0's format."""
    return [peer for peer in PEERS if not is_redis6(peer)]


class Node(server.Server):
    """A server with a configuration file, in which `settings` override the defaults of the tests."""

    def __init__(self, settings: Sequence[str], *arguments: Any) -> None:
        super().__init__(*arguments)
        self.name = f"{self.command[0]} on port {self.port}"
        self.is_redis6 = is_redis6(self.command[0])
        self.one_redis |= "cluster-view one-redis" in settings
        self.path = pathlib.Path(self.directory)
        defaults = ["bind 127.0.0.1", "repl-diskless-sync-delay 0", "hz 100"]
        defaults += [] if self.is_redis6 else ["enable-debug-command yes", "shutdown-timeout 1"]
        self.configure(*defaults, *settings)

    def run(self, *commands: str) -> list[Any]:
        """Runs commands, quoted as in a shell, on one connection."""
        with resp.Connection(self.port, timeout=WAIT_SECONDS) as client:
            return [client.call(*words_of(command)) for command in commands]

    def data(self, deliveries: bool = True, redis6: bool = False) -> dataset.Dataset:
        with resp.Connection(self.port, timeout=WAIT_SECONDS) as client:
            return dataset.read(client, deliveries, redis6 or self.is_redis6)

    def synchronisations(self) -> tuple[int, int]:
        """Returns the numbers of full and of partial synchronisations that it has served."""
        shown = self.info()
        return int(shown["sync_full"]), int(shown["sync_partial_ok"])

    def crash_and_restart(self) -> None:
        self.kill()
        self.start().wait_ready()


class Nodes(Deployment):
    def __init__(self, program: str, *settings: str, **options: Any) -> None:
        self.settings = settings
        super().__init__(program, **options)

    def new_server(self, *arguments: Any) -> Node:
        return Node(self.settings, *arguments)


def replicaof(master: Node | Link) -> str:
    """Returns a line that is both a setting and a command."""
    return f"replicaof 127.0.0.1 {master.port}"


class Case(unittest.TestCase):
    maxDiff = 3000

    def setUp(self) -> None:
        self.program = os.path.abspath(sys.argv[1])
        self.failpoints_program = os.path.join(os.path.dirname(self.program), "tests", "loomcache_failpoints")
        self.fleet = self.enterContext(server.Fleet([], tempfile.mkdtemp(prefix="loomcache-interop-")))

    def folder(self) -> pathlib.Path:
        return pathlib.Path(tempfile.mkdtemp(dir=self.fleet.directory))

    def prepare(self, program: str, *settings: str, folder: pathlib.Path | None = None, **options: Any) -> Nodes:
        """Returns servers that have not started yet. All servers of a test stop together."""
        nodes = Nodes(program, *settings, directory=str(folder or self.folder()), until="healed", **options)
        self.fleet.servers += nodes.servers
        return nodes

    def node(self, program: str, *settings: str, folder: pathlib.Path | None = None) -> Node:
        return self.prepare(program, *settings, folder=folder).servers[0]

    def loomcache(self, *settings: str, folder: pathlib.Path | None = None) -> Node:
        return self.node(self.program, *settings, folder=folder).start().wait_ready()

    def redis(self, *settings: str, peer: str = REDIS, folder: pathlib.Path | None = None) -> Node:
        return self.node(peer, 'save ""', *settings, folder=folder).start().wait_ready()

    def redis_with(self, file: pathlib.Path, peer: str = REDIS) -> Node:
        """Starts a Redis on a copy of an RDB file, with its deep validation of all values."""
        folder = self.folder()
        (folder / "dump.rdb").write_bytes(file.read_bytes())
        return self.redis("sanitize-dump-payload yes", peer=peer, folder=folder)

    def link(self, master: Node) -> Link:
        return self.enterContext(Link(master.port))

    def connect(self, node: Node) -> resp.Connection:
        return self.enterContext(resp.Connection(node.port, timeout=WAIT_SECONDS))

    def download(self, node: Node, option: str = "--rdb") -> pathlib.Path:
        file = self.folder() / "download.rdb"
        result = subprocess.run(["redis-cli", "-p", str(node.port), option, str(file)], capture_output=True,
                                timeout=WAIT_SECONDS, check=False)
        self.assertEqual(result.returncode, 0, result.stderr)
        return file

    def tls_settings(self) -> list[str]:
        """Returns the settings for a new self-signed certificate, which is also the only one trusted."""
        folder = self.folder()
        subprocess.run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key -out cert"
                       " -subj /CN=test -addext subjectAltName=IP:127.0.0.1".split(),
                       cwd=folder, check=True, capture_output=True)
        return [f"tls-cert-file {folder}/cert", f"tls-key-file {folder}/key", f"tls-ca-cert-file {folder}/cert"]

    def refused(self, error: str, node: Node, *commands: str) -> None:
        with self.assertRaisesRegex(resp.ReplyError, error):
            node.run(*commands)

    def eventually(self, read: Callable[[], Any], expected: object = True) -> None:
        def holds() -> bool:
            try:
                return bool(read() == expected)
            except resp.ReplyError:  # Such as LOADING. The last attempt below reports it.
                return False
        try:
            wait_until(holds, WAIT_SECONDS, "")
        except TimeoutError:
            logs = ["\n    ".join([node.name, *node.log().splitlines()[-5:]]) for node in self.fleet.servers[-6:]]
            self.assertEqual(read(), expected, "\n".join(["", *logs]))

    def wait_info(self, node: Node, **expected: object) -> None:
        self.eventually(lambda: {name: value for name, value in node.info().items() if name in expected},
                        {name: str(value) for name, value in expected.items()})

    def assert_data(self, node: Node, expected: dataset.Dataset, redis6: bool = False) -> None:
        self.assertEqual(dataset.differences(expected, node.data(redis6=redis6)), {})

    def wait_equal(self, master: Node, *replicas: Node) -> None:
        """Waits until the replicas are connected and have the master's data, and requires that no command failed."""
        for replica in replicas:
            self.wait_info(replica, master_link_status="up")
            self.eventually(lambda: dataset.differences(master.data(), replica.data(redis6=master.is_redis6)), {})
            self.assertEqual(re.findall(".*(?:== CRITICAL ==|cannot apply).*", replica.log()), [])
