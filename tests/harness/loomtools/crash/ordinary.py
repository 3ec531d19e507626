"""Adds load from ordinary client libraries, with their own retry logic."""

import os

from ..crash_client import LoadProgram
from ..server import ROOT

TOOLS = os.path.join(ROOT, "tests/harness/crash")
IOREDIS = os.path.join(ROOT, "tests/system/integration", "client_node")

# The distribution's interpreter, since that is the one with the distribution's modules.
COMMANDS = {
    "redis-py": lambda nodes, seed: ["/usr/bin/python3", os.path.join(TOOLS, "ordinary_redis_py.py"),
                                     nodes, seed],
    "ioredis": lambda nodes, seed: ["node", os.path.join(TOOLS, "ordinary_ioredis.mjs"), nodes, seed,
                                    IOREDIS],
}


def start(options, fleet):
    """Starts a program for each requested client. They accept the same commands as crash_client."""
    return [LoadProgram(COMMANDS[name](fleet.nodes(), str(options.seed)))
            for name in options.libraries.split(",") if name]
