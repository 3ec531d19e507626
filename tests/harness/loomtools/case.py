"""The base of the tests of real servers. Each file takes the program, then unittest's arguments."""

import os
import sys
import unittest
from collections.abc import Callable
from typing import Any

from . import own_network, resp
from .deployment import Deployment
from .server import Server
from .wait import poll

WAIT_SECONDS = 60
measures_memory = unittest.skipIf("LOOM_SANITIZER" in os.environ, "the sanitizer's own memory would count")


class Case(unittest.TestCase):
    def deploy(self, *arguments: str, **options: Any) -> Deployment:
        return self.enterContext(Deployment(sys.argv[1], arguments, **options))

    def connect(self, node: Server, port: str = "") -> resp.Connection:
        """`port` names another port of the node, such as "sentinel"."""
        return self.enterContext(resp.Connection(node.ports[port] if port else node.port, timeout=WAIT_SECONDS))

    def refused(self, error: str, client: resp.Connection | Server, *command: object) -> None:
        with self.assertRaisesRegex(resp.ReplyError, error):
            client.call(*command)

    def eventually(self, read: Callable[[], Any], expected: object) -> None:
        self.assertEqual(poll(read, lambda value: value == expected, WAIT_SECONDS), expected)


def main(programs: int = 1) -> None:
    own_network.enter()
    unittest.main(argv=[sys.argv[0], *sys.argv[1 + programs:]])
