"""The manual's path to production without Kubernetes works as printed.

  test_production.py SERVER ADMIN [unittest's arguments]

Each machine is an address on loopback and a folder. The test takes systemd's part, with the package's files.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
import urllib.request
from pathlib import Path

import yaml

from loomtools import case, haproxy, own_network, resp
from loomtools.deployment import STEADY
from loomtools.server import ROOT

NODES = {f"cache-{number}.example.com": f"127.0.0.{number}" for number in (1, 2, 3)}
BALANCER = "127.0.0.4"
FIRST = next(iter(NODES))
# Gives a program the machines' names, in a mount namespace of its own.
WITH_HOSTS = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"']
WITHOUT_ROOT = 'sudo() { "$@"; }; systemctl() { :; }\n'


def printed(page: str, beginning: str) -> str:
    blocks = re.findall(r"^```\w*\n(.*?)^```", Path(ROOT, "docs", page).read_text(), re.M | re.S)
    [block] = [block for block in blocks if block.startswith(beginning)]
    return block


def step(beginning: str) -> str:
    return printed("start/installation.md", beginning)


@unittest.skipUnless(os.path.exists(haproxy.PROGRAM) and shutil.which("promtool"), "HAProxy or promtool is missing")
class Production(case.Case):
    def setUp(self) -> None:
        if not os.environ.get(own_network.MARK):
            self.skipTest("the ports are fixed, so they need a network namespace")
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        names = NODES | {"cache.example.com": BALANCER}
        (self.folder / "hosts").write_text("".join(f"{address} {name}\n" for name, address in names.items()))
        (self.folder / "bin").mkdir()
        for name, program in zip(("loomcache", "loomcache-admin"), sys.argv[1:]):
            (self.folder / "bin" / name).symlink_to(Path(program).resolve())
        for machine in "operator", *NODES:
            for path in "etc/loomcache", "var/lib/loomcache", "var/log/loomcache":
                (self.folder / machine / path).mkdir(parents=True)

    def on(self, machine: str, text: str) -> str:
        """Moves the text's paths into that machine's folder."""
        text = text.replace("s3:bucket/", f"{self.folder}/bucket-")
        return re.sub(r"/(etc|var/lib|var/log)/loomcache", rf"{self.folder / machine}\g<0>", text)

    def start(self, machine: str, script: str, stdout: int = subprocess.DEVNULL) -> subprocess.Popen[str]:
        process = self.enterContext(subprocess.Popen(
            [*WITH_HOSTS, self.folder / "hosts", "bash", "-ec", WITHOUT_ROOT + script], cwd=self.folder / machine,
            env={"PATH": f"{self.folder}/bin:{os.environ['PATH']}", "LOOMADMIN_TIMEOUT": str(case.WAIT_SECONDS)},
            text=True, stdin=subprocess.DEVNULL, stdout=stdout))
        self.addCleanup(process.kill)
        return process

    def shell(self, machine: str, script: str) -> tuple[int, str]:
        process = self.start(machine, script, subprocess.PIPE)
        output = process.communicate(timeout=3 * case.WAIT_SECONDS)[0]
        return process.returncode, output

    def succeed(self, machine: str, script: str) -> str:
        code, output = self.shell(machine, script)
        self.assertEqual(code, 0, script + output)
        return output

    def start_node(self, name: str) -> None:
        home = self.folder / name
        for file in "ca.crt", "tls.crt", "tls.key":
            shutil.copy(self.folder / "operator" / file, home)
        lines = (self.folder / "operator/cluster.conf").read_text().replace("0.0.0.0", NODES[name])
        (home / "cluster.conf").write_text(self.on(name, f"{lines}http-bind {NODES[name]}\n"))
        configuration = home / "etc/loomcache/loomcache.conf"
        configuration.write_text(self.on(name, Path(ROOT, "tools/packaging/loomcache.conf").read_text()))
        self.succeed(name, self.on(name, step("sudo install")).replace("--owner loomcache", f"--owner {os.getuid()}"))
        self.start(name, f"exec loomcache {configuration} {' '.join(STEADY)}")

    def start_balancer(self) -> None:
        configuration = re.sub(r"(?m)^ *(user|group) haproxy$", "", Path(ROOT, "tools/haproxy.cfg").read_text())
        configuration = configuration.replace("maxconn 10000", "maxconn 100")  # It needs two open files for each.
        # An overloaded machine may stall a node. HAProxy must not close its connections for that.
        configuration, count = re.subn(r"timeout (connect|check) \w+", rf"timeout \1 {case.WAIT_SECONDS}s",
                                       configuration)
        self.assertEqual(count, 2)
        configuration = configuration.replace("parse-resolv-conf", "nameserver unused 127.0.0.1:53")
        for name, value in re.findall(r"presetenv (\w+) (\S+)", step("presetenv")):
            value = BALANCER + value if name == "LISTEN_ON" else NODES.get(value, value)
            configuration, count = re.subn(rf"presetenv {name} .*", f"presetenv {name} {value}", configuration)
            self.assertEqual(count, 1, name)
        (self.folder / "haproxy.cfg").write_text(configuration)
        self.start("operator", f"exec {haproxy.PROGRAM} -db -f {self.folder}/haproxy.cfg")

    def start_backup(self) -> None:
        password = (self.folder / "operator/backup.password").read_text().strip()
        lines = step("LOOMADMIN_ADDRESS").replace("LOOMADMIN_PASSWORD=...", f"LOOMADMIN_PASSWORD={password}")
        file = self.folder / FIRST / "etc/loomcache/backup.env"
        file.write_text(self.on(FIRST, Path(ROOT, "tools/backup/systemd/backup.env").read_text() + lines))
        unit = Path(ROOT, "tools/backup/systemd/loomcache-continuous-backup.service").read_text()
        settings = dict(re.findall(r"(?m)^(\w+)=(.*)", unit.replace("@prefix@", str(self.folder))))
        self.start(FIRST, f"set -a; {settings['Environment']}; . {file}; exec {settings['ExecStart']}")

    def check_prometheus(self) -> None:
        lines = step("rule_files").replace("/etc/prometheus", f"{ROOT}/k8s/chart/files")
        (self.folder / "prometheus.yml").write_text(lines)
        self.succeed("operator", f"promtool check config {self.folder}/prometheus.yml")
        [job] = yaml.safe_load(lines)["scrape_configs"]
        targets = [each.split(":") for each in job["static_configs"][0]["targets"]]
        self.assertEqual([name for name, _ in targets], list(NODES))
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for name, port in targets:
            with direct.open(f"http://{NODES[name]}:{port}/metrics") as metrics:
                self.assertIn(b"\nloomcache_ready ", metrics.read())

    def test_the_steps_give_a_secure_cluster_that_passes_the_check(self) -> None:
        self.succeed("operator", step("umask") + step("cat > cluster.conf"))
        for name in NODES:
            self.start_node(name)
        variables, status = step("export LOOMADMIN").rstrip().rsplit("\n", 1)
        self.eventually(lambda: self.shell("operator", f"{variables}\nloomcache-admin check")[0], 0)
        self.succeed("operator", f"{variables}\n{status}")
        for address in NODES.values():
            self.assertRaises(ConnectionRefusedError, resp.Connection, 6379, address)

        self.start_balancer()
        write = printed("start/clients.md", "REDISCLI_AUTH")
        self.eventually(lambda: self.shell("operator", write.replace("SET greeting hello", "PING"))[1], "PONG\n")
        self.assertEqual(self.succeed("operator", write), "OK\n")
        (self.folder / "client.py").write_text(printed("start/clients.md", "from pathlib"))
        self.assertEqual(self.succeed("operator", f"{sys.executable} {self.folder}/client.py"), "b'hello'\n")
        self.assertIn("NOPERM", self.shell("operator", write.replace("SET greeting hello", "FLUSHALL"))[1])
        anonymous = re.sub(r"^.*(?=redis-cli)|--user app", "", write)
        self.assertIn("NOAUTH", self.shell("operator", anonymous)[1])

        check, read_backup = printed("operate/production.md", "loomcache-admin check").splitlines()

        def open_items() -> list[str]:
            report = json.loads(self.shell("operator", f"{variables}\nloomcache-admin check --production --json")[1])
            return [item["code"] for item in report["checklist"]]
        self.assertEqual(open_items(), ["never-backed-up"])
        self.start_backup()
        self.eventually(open_items, [])
        self.succeed("operator", f"{variables}\n{check}")
        self.eventually(lambda: self.shell(FIRST, self.on(FIRST, read_backup))[0], 0)
        self.assertTrue(list(self.folder.glob("bucket-loomcache/**/*.rdb")))
        self.check_prometheus()


if __name__ == "__main__":
    case.main(programs=2)
