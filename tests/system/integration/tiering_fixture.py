"""What the tests of tiering share. Each file takes the server, loomcache-admin, loomcache-inspect, then unittest's
arguments. LOOM_SCALE multiplies the amount of data in the tests that write the most.
"""

import hashlib
import os
import pathlib
from collections.abc import Sequence

from loomtools import case, dataset, resp, tiering
from loomtools.server import Server
from loomtools.wait import poll

SCALE = int(os.environ.get("LOOM_SCALE", "1"))
MB = 1 << 20
VALUE_BYTES = 4000
BATCH = 200
DAMAGED = "value is damaged on disk"


def key(number: int) -> str:
    return f"key:{number}"


def value(number: int, version: int = 0) -> bytes:
    """It does not compress, so a file holds it as it is."""
    return hashlib.shake_128(b"%d/%d" % (number, version)).digest(VALUE_BYTES)


def figure(node: Server, name: str) -> int:
    return int(node.info("tiering")[f"tiering_{name}"])


def value_files(node: Server) -> list[pathlib.Path]:
    return sorted(pathlib.Path(node.directory, "checkpoints", "values").glob("*"))


def file_bytes(node: Server) -> int:
    try:
        return sum(path.stat().st_size for path in value_files(node))
    except FileNotFoundError:  # The server has just removed one.
        return file_bytes(node)


def damage(node: Server, content: bytes) -> None:
    """Flips one bit of the value in each file that holds it."""
    found = [(path, at) for path in value_files(node) if (at := path.read_bytes().find(content)) >= 0]
    assert found, "no file holds the value"
    for path, at in found:
        with path.open("r+b") as file:
            file.seek(at + 100)
            file.write(bytes([content[100] ^ 1]))


class Tiered(case.Case):
    def single(self, *arguments: str) -> Server:
        node: Server = self.deploy("--tiering", "yes", *arguments).servers[0]
        return node

    def write(self, node: Server, numbers: Sequence[int], version: int = 0) -> None:
        with resp.Connection(node.port, timeout=case.WAIT_SECONDS) as client:
            for first in range(0, len(numbers), BATCH):
                client.call_all([("SET", key(each), value(each, version)) for each in numbers[first:first + BATCH]])

    def missing(self, node: Server, numbers: Sequence[int], version: int = 0) -> list[int]:
        """Reads the keys. An error or a wrong value fails the test."""
        with resp.Connection(node.port, timeout=case.WAIT_SECONDS) as client:
            replies = dict(zip(numbers, dataset.pipeline(client, [("GET", key(each)) for each in numbers])))
        wrong = {each: repr(reply)[:100] for each, reply in replies.items()
                 if reply not in (None, value(each, version))}
        self.assertEqual(list(wrong.items())[:3], [], f"{len(wrong)} wrong replies\n{node.tail()}")
        return [each for each, reply in replies.items() if reply is None]

    def assert_has(self, node: Server, numbers: Sequence[int], version: int = 0) -> None:
        missing = self.missing(node, numbers, version)
        self.assertEqual(missing[:10], [], f"{len(missing)} of {len(numbers)} keys are missing\n{node.tail()}")

    def force(self, *nodes: Server) -> None:
        """Moves all values to disk. It also brings the counters of INFO up to date."""
        for node in nodes:
            node.call(*tiering.FORCE)

    def wait_figure(self, node: Server, name: str, least: float = 0, most: float = float("inf")) -> None:
        found = poll(lambda: figure(node, name), lambda each: least <= each <= most, case.WAIT_SECONDS)
        self.assertTrue(least <= found <= most, f"{name} is not in [{least}, {most}]: {node.info('tiering')}")

    def assert_never_blocked(self, *nodes: Server) -> None:
        self.force(*nodes)
        self.assertEqual([figure(node, "blocking_reads") for node in nodes], [0] * len(nodes))


def main() -> None:
    case.main(programs=3)
