"""README's first commands print what their comments say. Only the port and the data directory differ."""

import os
import re
import subprocess
import tempfile
import unittest
from pathlib import Path

from loomtools import process
from loomtools.ports import free_ports

ROOT = Path(__file__).resolve().parents[3]


class Readme(unittest.TestCase):
    def test_the_first_commands_work(self) -> None:
        start, calls = re.findall(r"```sh\n(.+?)\n```", (ROOT / "README.md").read_text(), re.DOTALL)[:2]
        port = str(free_ports(1))
        environment = {**os.environ, "LOOMCACHE_PORT": port,
                       "LOOMCACHE_DIR": self.enterContext(tempfile.TemporaryDirectory())}
        running = self.enterContext(subprocess.Popen(["bash", "-c", f"exec {start}"], cwd=ROOT, env=environment,
                                                     stdout=subprocess.PIPE, text=True))
        self.addCleanup(process.stop, running)
        self.assertTrue(any("Ready to accept connections" in line for line in running.stdout))

        for call in calls.splitlines():
            printed = subprocess.check_output(call.replace("redis-cli", f"redis-cli -p {port}"), shell=True, text=True)
            self.assertEqual(printed.strip(), call.split("# ")[1])


if __name__ == "__main__":
    unittest.main()
