"""Ports for the servers that tests and tools start. A server can restart without losing its port.

The ports lie below the kernel's ephemeral range, so no outgoing connection takes one. Each is reserved until this
process exits, so no concurrent test takes one. tests/system/integration/ports.cc follows the same rules.
"""

import atexit
import contextlib
import random
import socket

FIRST_PORT = 11000
BUS_OFFSET = 10000  # Client ports end where bus ports begin, so one reservation covers both.
ATTEMPTS_MAX = 10000

_reservations = contextlib.ExitStack()
atexit.register(_reservations.close)


def free_ports(count: int) -> int:
    """Reserves `count` consecutive free ports and their bus ports. Returns the first."""
    chance = random.SystemRandom()  # Tests with the same seed must not prefer the same ports.
    for _ in range(ATTEMPTS_MAX):
        first = chance.randrange(FIRST_PORT, FIRST_PORT + BUS_OFFSET - count)
        with contextlib.suppress(OSError), contextlib.ExitStack() as held:
            for port in range(first, first + count):
                # An abstract name has one owner in a network namespace, and ends with that process.
                held.enter_context(socket.socket(socket.AF_UNIX)).bind(f"\0loomcache-port-{port}")
                _probe(port)
                _probe(port + BUS_OFFSET)
            _reservations.push(held.pop_all())
            return first
    raise OSError(f"cannot reserve {count} consecutive ports")


def _probe(port: int) -> None:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", port))
