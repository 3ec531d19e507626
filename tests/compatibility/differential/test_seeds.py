"""A printed seed replays its calls, although each Redis process lists its commands in another order."""

import contextlib
import shutil
import sys
import unittest

from calls import Calls
from servers import running
from syntax import read_commands
from wire import Connection

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.


class Seeds(unittest.TestCase):
    def calls_from_a_new_redis(self) -> list[str]:
        server = self.enterContext(running("redis-server"))
        with contextlib.closing(Connection(server.port, 3)) as connection:
            return [step.text() for step in Calls(1, read_commands(connection)).batch(500)]

    def test_a_seed_gives_the_same_calls(self) -> None:
        self.assertEqual(self.calls_from_a_new_redis(), self.calls_from_a_new_redis())


if __name__ == "__main__":
    if shutil.which("redis-server") is None:
        sys.exit(SKIPPED)
    unittest.main()
