"""`cmake --install` and the Debian package give programs that work outside the checkout: test_install.py BUILD"""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from loomtools.ports import free_ports

ROOT = Path(__file__).resolve().parents[3]
BUILD = Path(sys.argv.pop(1)).resolve()


class Installed(unittest.TestCase):
    prefix: Path

    @classmethod
    def setUpClass(cls) -> None:
        cls.prefix = Path(cls.enterClassContext(tempfile.TemporaryDirectory()), "a prefix")

    def setUp(self) -> None:
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.configuration = self.prefix / "etc/loomcache/loomcache.conf"
        if not self.prefix.exists():
            self.install()
        self.addCleanup(self.configuration.write_text, self.configuration.read_text())

    def install(self) -> None:
        self.call("cmake", "--install", BUILD, "--prefix", self.prefix)

    def call(self, *command: object) -> str:
        environment = {**os.environ, "PATH": f"{self.prefix}/bin:{os.environ['PATH']}",
                       "XDG_STATE_HOME": str(self.folder)}
        result = subprocess.run([str(word) for word in command], cwd=self.folder, env=environment,
                                capture_output=True, text=True, check=False)
        self.assertEqual(result.returncode, 0, result.stdout + result.stderr)
        return result.stdout.strip()

    def test_the_tools_run_a_cluster_and_inspect_its_data(self) -> None:
        port = free_ports(3)
        try:
            self.call("loomcache-cluster", "start", "--base-port", port, "--", "--bind", "127.0.0.1",
                      "--requirepass", "secret")
            self.assertEqual(self.call("redis-cli", "-c", "-p", port, "-a", "secret", "SET", "a", "1"), "OK")
            self.assertIn(f":{port + 2}", self.call("loomcache-admin", "--address",
                                                    f"redis://:secret@127.0.0.1:{port}", "status"))
        finally:
            self.call("loomcache-cluster", "stop", "--base-port", port)
        self.assertIn("partition", self.call("loomcache-inspect", "loomcache/cluster/node-1"))

    def test_every_program_has_help_and_a_man_page(self) -> None:
        programs = os.listdir(self.prefix / "bin")
        self.assertEqual(len(programs), 5)
        for program in programs:
            self.assertIn(program, self.call(program, "--help"))
            self.assertIn(".SH NAME", self.call("zcat", self.prefix / f"share/man/man1/{program}.1.gz"))

    def test_the_helpers_for_applications_are_installed(self) -> None:
        self.assertEqual(sorted(os.listdir(self.prefix / "share/loomcache/helpers")), ["loomcache.mjs", "loomcache.py"])

    def test_the_example_for_haproxy_is_installed(self) -> None:
        self.assertIn("GET /masterz", (self.prefix / "share/loomcache/haproxy.cfg").read_text())

    def test_the_alerts_and_the_dashboard_are_installed(self) -> None:
        folder = self.prefix / "share/loomcache/monitoring"
        self.assertIn("\ngroups:\n", (folder / "alerts.yaml").read_text())
        self.assertEqual(json.loads((folder / "dashboard.json").read_text())["title"], "LoomCache")

    def test_the_configuration_is_valid_with_its_examples(self) -> None:
        self.configuration.write_text(re.sub(r"(?m)^#(?=[a-z])", "", self.configuration.read_text()))
        self.assertIn("valid", self.call("loomcache", "--check-config", self.configuration, "--dir", ".",
                                         "--logfile", "log", "--tls-port", 0, "--tls-cluster", "no",
                                         "--unixsocket", "socket"))

    def test_units_name_the_prefix_and_a_changed_configuration_stays(self) -> None:
        self.configuration.write_text("port 1\n")
        self.install()
        self.assertEqual(self.configuration.read_text(), "port 1\n")
        self.assertIn(f'ExecStart="{self.prefix}/bin/loomcache" "{self.configuration}"',
                      (self.prefix / "lib/systemd/system/loomcache.service").read_text())

    def test_bash_completes_settings_values_and_options(self) -> None:
        script = self.prefix / "share/bash-completion/completions/loomcache"
        for words, completed in ((("loomcache", "--appendfs", "loomcache"), "--appendfsync"),
                                 (("loomcache", "", "--appendfsync"), "everysec always no"),
                                 (("loomcache-inspect", "--j", "data"), "--json")):
            self.assertEqual(self.call("bash", "-c", '. "$0"; _loomcache "$@"; echo "${COMPREPLY[*]}"', script, *words),
                             completed)

    def test_the_package_has_the_version_of_the_server_and_is_reproducible(self) -> None:
        package = Path(self.call(ROOT / "tools/package"))
        first = package.read_bytes()
        self.call("dpkg-deb", "--raw-extract", package, "deb")
        version = self.call("dpkg-deb", "--field", package, "Version")
        self.assertIn(f" v={version} ", self.call("deb/usr/bin/loomcache", "--version"))
        self.assertIn("librocksdb", self.call("dpkg-deb", "--field", package, "Depends"))
        for path in (self.folder / "deb/DEBIAN/conffiles").read_text().split():
            self.assertTrue((self.folder / f"deb{path}").is_file(), path)
        self.assertFalse(bytes(ROOT / "server") in (self.folder / "deb/usr/bin/loomcache").read_bytes())
        self.call("sh", "-c", 'umask 077; "$0"', ROOT / "tools/package")
        self.assertTrue(package.read_bytes() == first)


if __name__ == "__main__":
    unittest.main()
