"""What the tests of tools/copy-from-redis share. Each takes the program, then unittest's arguments."""

import contextlib
import pathlib
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator, Sequence
from typing import Any

from loomtools import own_network, resp
from loomtools.deployment import ELECTING, Deployment
from loomtools.forwarding import slot_of
from loomtools.interop import PEERS
from loomtools.seeds import choose_seed
from loomtools.server import Server
from loomtools.wait import wait_until

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
SEED = choose_seed()
WAIT_S = 90
READ = {"string": ["GET"], "list": ["LRANGE", "0", "-1"], "set": ["SMEMBERS"], "hash": ["HGETALL"],
        "zset": ["ZRANGE", "0", "-1", "WITHSCORES"], "stream": ["XRANGE", "-", "+"], "none": ["GET"]}
FORWARDING = "--partitions 6 --cluster-view forwarding"
LIBRARY = "#!lua name={0}\nredis.register_function('{0}', function() return {1} end)"


def tool_beside(binary: str) -> pathlib.Path:
    """Returns the copy tool of the build that this server is from."""
    return pathlib.Path(binary).resolve().parent / "tools" / "loomcache-copy-from-redis"


def wait(condition: Any, what: str) -> None:
    wait_until(condition, WAIT_S, what)


def major(node: Server) -> int:
    fields = node.info()
    return int(fields.get("valkey_version", fields["redis_version"]).partition(".")[0])


def pipeline(client: resp.Connection, commands: Sequence[Any]) -> list[Any]:
    """A command is a list, or a string of words."""
    return client.call_all([each.split() if isinstance(each, str) else each for each in commands])


def run(node: Server, *commands: Any) -> list[Any]:
    with resp.Connection(node.port, timeout=WAIT_S) as client:
        return pipeline(client, commands)


def owners(node: Server) -> dict[int, int]:
    """Returns the master's port for each slot."""
    return {slot: ports[0] for first, last, ports in resp.slot_ranges(node.port) for slot in range(first, last + 1)}


def run_in_cluster(node: Server, commands: Sequence[str]) -> None:
    ports = owners(node)
    for port in set(ports.values()):
        with resp.Connection(port) as client:
            pipeline(client, [each for each in commands if ports[slot_of(each.split()[1])] == port])


def canonical(client: resp.Connection, key: bytes, kind: str, value: Any) -> Any:
    if kind == "stream":
        groups = [group[:8] for group in client.call("XINFO", "GROUPS", key)]
        return value, groups, [client.call("XPENDING", key, group[1]) for group in groups]
    if kind in ("hash", "zset"):
        return sorted(zip(value[::2], value[1::2] if kind == "hash" else map(float, value[1::2])))
    return sorted(value) if kind == "set" else value


def contents(nodes: Sequence[Server], exact: bool = True) -> dict[tuple[str, bytes], Any]:
    """Returns each key's value and deadline. Without `exact`, only whether it has one: Redis 6 lacks PEXPIRETIME."""
    found = {}
    for node in nodes:
        for database in [name[2:] for name in node.info() if name[:2] == "db" and name[2:].isdigit()]:
            with resp.Connection(node.port) as client:
                keys = pipeline(client, [f"SELECT {database}", "KEYS *"])[1]
                kinds = pipeline(client, [["TYPE", key] for key in keys])
                values = pipeline(client, [[READ[kind][0], key, *READ[kind][1:]] for key, kind in zip(keys, kinds)])
                times = pipeline(client, [["PEXPIRETIME" if exact else "PTTL", key] for key in keys])
                for key, kind, value, time in zip(keys, kinds, values, times):
                    found[database, key] = kind, canonical(client, key, kind, value), time if exact else time > 0
    return found


def differences(old: Sequence[Server], new: Sequence[Server]) -> list[Any]:
    exact = major(old[0]) >= 7
    theirs = contents(old, exact)
    ours: dict[tuple[str, bytes], Any] = {}

    def is_read() -> bool:
        """Leaders move for a while in a new cluster, and KEYS covers what a node leads."""
        nonlocal ours
        before = len(new) > 1 and [owners(node) for node in new]
        try:
            ours = contents(new, exact)
        except resp.ReplyError:
            return False
        return not before or before == [owners(node) for node in new] == before[:1] * len(new)
    wait(is_read, "the keys are read while no leader moves")
    return [(key, theirs.get(key), ours.get(key)) for key in theirs | ours if theirs.get(key) != ours.get(key)]


def fill(node: Server) -> None:
    """Writes every type in its compact and its general encoding."""
    for size in (3, 700):
        numbers = " ".join(map(str, range(2 * size)))
        run(node, f"RPUSH list{size} {numbers}", f"SADD ints{size} {numbers}", f"SADD set{size} a {numbers}",
            f"HSET hash{size} {numbers}", f"ZADD zset{size} {numbers} inf x", f"SET {'long' * size} {'ab' * size}",
            *[f"XADD stream{size} * f {n}" for n in range(size)], f"XGROUP CREATE stream{size} g 0",
            f"XREADGROUP GROUP g c COUNT 2 STREAMS stream{size} >", f"SET -{size} {size ** 3} EX 9000")
    run(node, "SELECT 5", ["SET", b"\xff\r\n", ""], ["SET", "", "empty"], "SETRANGE large 700000 x")
    if major(node) >= 7:
        node.call("FUNCTION", "LOAD", LIBRARY.format("first", 1))
    if major(node) >= 8:
        run(node, ["HSET", "hash3", -5, "x" * 64, 70000, -3000],
            *[f"HEXPIRE hash{size} 9000 FIELDS 2 0 2" for size in (3, 700)])


def url(end: Any) -> str:
    return f"redis://127.0.0.1:{end.port}" if hasattr(end, "port") else str(end)


class Tool:
    def __init__(self, folder: pathlib.Path, *arguments: Any) -> None:
        self.log = folder / "output"
        with self.log.open("w") as log:
            self.process = subprocess.Popen([tool_beside(sys.argv[1]), *map(url, arguments)], stdout=log, stderr=log)

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def says(self, text: str) -> None:
        with contextlib.suppress(TimeoutError):
            wait(lambda: self.process.poll() is not None or text in self.log.read_text(), text)
        assert text in self.log.read_text(), self.log.read_text()

    def ends(self, code: int = 0) -> str:
        with contextlib.suppress(subprocess.TimeoutExpired):
            self.process.wait(WAIT_S)
        output = self.log.read_text()
        assert self.process.returncode == code, f"{self.process.returncode}: {output}"
        return output

    def finish(self, code: int = 0) -> str:
        self.process.terminate()
        return self.ends(code)

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        yield
        self.process.send_signal(signal.SIGCONT)


class Copying(unittest.TestCase):
    def folder(self) -> pathlib.Path:
        return pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="loomcache-copying-")))

    def deploy(self, program: str, arguments: str, **options: Any) -> list[Server]:
        fleet = Deployment(program, ["--bind", "127.0.0.1", "--save", "", *arguments.split()], **options)
        for node in self.enterContext(fleet).servers:
            self.addCleanup(node.kill)  # A graceful stop would wait for replicas.
        return list(fleet.servers)

    def redis(self, arguments: str = "", program: str = PEERS[0]) -> Server:
        return self.deploy(program, f"--repl-diskless-sync-delay 0 {arguments}")[0]

    def start_sentinel(self, *settings: str) -> Server:
        [sentinel] = self.deploy(PEERS[0], "--sentinel", until="created")
        sentinel.configure(*settings)
        return sentinel.start()

    def loomcache(self, arguments: str = "") -> Server:
        return self.deploy(sys.argv[1], arguments)[0]

    def loomcache_cluster(self, arguments: str = "--partitions 6", program: str = "") -> list[Server]:
        settings = " ".join([*ELECTING, arguments])
        return self.deploy(program or sys.argv[1], settings, view="redis-cluster", until="healed")

    def redis_cluster(self, spares: int = 0, program: str = PEERS[0]) -> list[Server]:
        """Returns three masters, then nodes without slots."""
        nodes = [self.redis("--cluster-enabled yes --cluster-node-timeout 5000", program) for _ in range(3 + spares)]
        for n, node in enumerate(nodes[:3]):
            node.call("CLUSTER", "ADDSLOTS", *range(16384 * n // 3, 16384 * (n + 1) // 3))
            node.call("CLUSTER", "SET-CONFIG-EPOCH", n + 1)
        for n, node in enumerate(nodes):
            run(node, *[f"CLUSTER MEET 127.0.0.1 {other.port}" for other in nodes[:n]])
        wait(lambda: all(node.cluster_is_ok() for node in nodes), "the cluster forms")
        return nodes

    def copy(self, *arguments: Any) -> Tool:
        tool = Tool(self.folder(), *arguments)
        self.addCleanup(tool.kill)
        return tool

    def follow(self, *arguments: Any) -> Tool:
        tool = self.copy(*arguments, "--follow")
        tool.says("in step")
        self.assertNotIn("SCAN", tool.log.read_text())
        return tool

    def assert_same(self, old: Any, new: Any) -> None:
        found = differences(*(each if isinstance(each, list) else [each] for each in (old, new)))
        self.assertEqual(len(found), 0, str(found[:3])[:2000])

    def assert_same_extras(self, old: Server, new: Server) -> None:
        """Compares functions, and the deadlines of the fields that `fill` writes."""
        if major(old) >= 7:
            self.assertCountEqual(*([each[-1] for each in node.call("FUNCTION", "LIST", "WITHCODE")]
                                    for node in (old, new)))
        if major(old) >= 8:
            commands = [f"HPEXPIRETIME hash{size} FIELDS 3 0 2 4" for size in (3, 700)]
            self.assertEqual(run(old, *commands), run(new, *commands))


def main() -> None:
    if shutil.which(PEERS[0]) is None:
        sys.exit(SKIPPED)
    own_network.enter()
    print(f"SEED={SEED}", flush=True)
    unittest.main(argv=[sys.argv[0], *sys.argv[2:]])
