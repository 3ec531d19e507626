"""loomcache --check-config agrees with a real start: check_config.py LOOMCACHE"""

import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

BINARY = sys.argv.pop(1)
FAULTS = {
    "maxmemroy 1gb": "Did you mean 'maxmemory'?",
    "include missing.conf": "missing.conf",
    "cluster-enabled yes": "needs 'seeds",
    "rename-command nosuch other": "rename-command nosuch",
    "user alice on +nosuch": "access control lists: user 'alice'",
    "aclfile missing.acl": "missing.acl",
    "tls-port 1\ntls-cert-file missing.pem": "cannot set up TLS",
    "dir test.conf": "cannot use dir",
    "bind 127.0.0.1/8": "cannot listen on 127.0.0.1/8",
    "port 0\nunixsocket missing/socket": "missing/socket: ",
    "logfile /": "cannot open the log file",
}


class CheckConfig(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        # The port is busy, as beside a running server.
        self.port = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]

    def call(self, lines: str, *options: str) -> tuple[int, str]:
        (self.folder / "test.conf").write_text(f"port {self.port}\nbind 127.0.0.1\ndir data\n{lines}\n")
        result = subprocess.run([Path(BINARY).resolve(), *options, "test.conf"], cwd=self.folder, capture_output=True,
                                text=True, timeout=60, check=False)
        return result.returncode, result.stdout + result.stderr

    def test_a_valid_file_passes_and_nothing_is_created(self) -> None:
        (self.folder / "users.acl").write_text("user alice on >secret\n")
        code, output = self.call("logfile logs/log\npidfile pid\naclfile ../users.acl\nrdb-del-sync-files yes",
                                 "--check-config")
        self.assertEqual(code, 0, output)
        self.assertIn("warning: 'rdb-del-sync-files'", output)
        self.assertEqual({path.name for path in self.folder.iterdir()}, {"test.conf", "users.acl"})

    def test_it_names_the_fault_that_a_start_names(self) -> None:
        for lines, message in FAULTS.items():
            for option in ("--check-config", ""):
                with self.subTest(lines=lines, option=option):
                    code, output = self.call(lines, *option.split())
                    self.assertEqual(code, 1)
                    self.assertIn(message, output)

    def test_a_failed_start_names_its_log_file(self) -> None:
        self.assertIn(f"{self.folder.resolve()}/data/server.log", self.call("logfile server.log")[1])


if __name__ == "__main__":
    unittest.main()
