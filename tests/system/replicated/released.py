"""The servers of earlier releases. tests/run install released builds them."""

import os
from typing import Any

from loomtools import server

RELEASED = os.environ.get("RELEASED_SERVER", "")  # The last release.
OLDEST = os.environ.get("OLDEST_SERVER", "")  # 0.2.0, whose log must keep its meaning.


def replace(fleet: Any, node: server.Server, program: str) -> None:
    node.stop()
    node.command[0] = program
    node.start().wait_ready()
    fleet.wait_for("complete")
