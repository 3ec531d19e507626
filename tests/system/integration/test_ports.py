"""A test's server can stop and start again on its port, whatever other tests do meanwhile."""

import subprocess
import sys
import unittest
from pathlib import Path

from loomtools.ports import free_ports

DRAWS = 300


def with_bus_ports(firsts: list[int]) -> list[int]:
    return [first + i + above for first in firsts for i in range(2) for above in (0, 10000)]


class Ports(unittest.TestCase):
    def test_no_port_is_ephemeral_or_given_twice(self) -> None:
        ours = [free_ports(2) for _ in range(DRAWS)]
        program = f"from loomtools.ports import free_ports; print(*(free_ports(2) for _ in range({DRAWS})))"
        theirs = subprocess.check_output([sys.executable, "-B", "-c", program], cwd=Path(__file__).parent)
        ports = with_bus_ports(ours + [int(word) for word in theirs.split()])
        self.assertLess(max(ports), 32768)
        self.assertEqual(len(set(ports)), 8 * DRAWS)


if __name__ == "__main__":
    unittest.main()
