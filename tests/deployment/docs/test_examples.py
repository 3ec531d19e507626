"""The manual's examples do what they show. Takes the server, loomcache-admin, then unittest's arguments."""

import functools
import os
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import unittest
from collections.abc import Iterator
from pathlib import Path

from loomtools import case, own_network
from loomtools.deployment import ELECTING
from loomtools.server import ROOT, Server


def blocks_by_page(beginning: str) -> dict[str, list[str]]:
    pages = {path.name: [block for block in re.findall(r"^```\w*\n(.*?)^```", path.read_text(), re.M | re.S)
                         if block.startswith(beginning)] for path in sorted(Path(ROOT, "docs").glob("*/*.md"))}
    assert any(pages.values()), f"no example begins with {beginning}"
    return {name: blocks for name, blocks in pages.items() if blocks}


def blocks_in(language: str) -> Iterator[tuple[str, str]]:
    for path in sorted(Path(ROOT, "docs").glob("*/*.md")):
        for block in re.findall(rf"^```{language}\n(.*?)^```", path.read_text(), re.M | re.S):
            yield path.name, block


class Examples(case.Case):
    def admin(self, node: Server, *arguments: str) -> None:
        subprocess.run([sys.argv[2], *arguments, "--address", f"{node.host}:{node.port}"], check=True)

    def test_each_dialogue_with_redis_cli_on_a_server_and_on_a_cluster(self) -> None:
        for fleet in self.deploy(), self.deploy(view="one-redis", partitions=4):
            node = fleet.servers[-1]
            for page, blocks in blocks_by_page("> ").items():
                node.call("FLUSHALL")
                for exchange in re.split(r"^> ", "".join(blocks), flags=re.M)[1:]:
                    command, shown = exchange.split("\n", 1)
                    printed = subprocess.check_output(
                        ["redis-cli", "--no-raw", "-p", str(node.port), *shlex.split(command)], text=True)
                    self.assertEqual(printed, shown, f"{page}, {fleet.view}: {command}")

    def test_each_script_that_starts_and_stops_a_cluster(self) -> None:
        if not os.environ.get(own_network.MARK):
            self.skipTest("their ports are fixed, so they need a network namespace")
        programs = Path(self.enterContext(tempfile.TemporaryDirectory()))
        shutil.copy(Path(ROOT, "tools/cluster"), programs / "loomcache-cluster")
        (programs / "loomcache").symlink_to(Path(sys.argv[1]).resolve())
        for page, blocks in blocks_by_page("loomcache-cluster start").items():
            for block in blocks:
                *steps, stop = block.splitlines()
                with self.subTest(page), tempfile.TemporaryDirectory() as home:
                    self.assertRegex(stop, "^loomcache-cluster stop")
                    # A busy machine may need longer for an election than a script sleeps.
                    script = [f"trap '{stop}' EXIT", "sleep() { until redis-cli -c -p 7002 EXISTS greeting; do "
                              "((SECONDS < 120)); command sleep 1; done; }",
                              'redis-cli() { command redis-cli -e "$@"; }', *steps]
                    subprocess.run(["bash", "-ec", "\n".join(script)], cwd=home, check=True, env=os.environ | {
                        "XDG_STATE_HOME": home, "PATH": f"{programs}:{os.environ['PATH']}"})

    def test_the_script_names_its_option_for_one_redis(self) -> None:
        for others in ["--standalone"], ["--", "--cluster-view", "one-redis"]:
            with tempfile.TemporaryDirectory() as folder:
                ended = subprocess.run([f"{ROOT}/tools/cluster", "start", "--dir", folder, *others],
                                       capture_output=True, text=True, timeout=60, check=False)
                self.assertEqual((ended.returncode, os.listdir(folder)), (2, []))
                self.assertIn("use --one-redis", ended.stderr)

    def test_the_cluster_of_readme_survives_the_kill_of_a_follower_or_the_master(self) -> None:
        if not os.environ.get(own_network.MARK):
            self.skipTest("its ports are fixed, so it needs a network namespace")
        [block] = re.findall(r"^```sh\n(tools/cluster .*?)^```", Path(ROOT, "README.md").read_text(), re.M | re.S)
        start, *steps, stop = block.splitlines()
        links = {"tools/cluster": f"{ROOT}/tools/cluster", "build/release/loomcache": sys.argv[1]}
        for role in "slave", "master":
            with self.subTest(role), tempfile.TemporaryDirectory() as checkout:
                for name, target in links.items():
                    Path(checkout, name).parent.mkdir(parents=True)
                    Path(checkout, name).symlink_to(Path(target).resolve())
                # A busy machine may need longer for an election than a command waits by default.
                run = functools.partial(subprocess.check_output, shell=True, text=True, cwd=checkout,
                                        env=os.environ | {"LOOMCACHE_CLUSTER_ELECTION_WAIT": "60000"})
                try:
                    victim = int(re.findall(rf"node (\d).* {role},", run(start))[0])
                    for step in steps:
                        printed = run(step.replace("node-1", f"node-{victim}").replace("7002", str(7001 + victim % 3)))
                        self.assertEqual(printed.strip(), step.partition("# ")[2])
                finally:
                    run(stop)

    def test_each_call_of_the_admin_program_has_a_command_and_options_that_exist(self) -> None:
        @functools.cache
        def help_on(*command: str) -> str:
            return subprocess.check_output([sys.argv[2], "help", *command], text=True)

        for path in Path(ROOT, "docs").glob("*/*.md"):
            calls = re.findall(r"(?:^|`|-- )loomcache-admin ([a-z][a-z-]*)([^`#\n]*)", path.read_text(), re.M)
            for command, rest in calls:
                with self.subTest(f"{path.name}: {command}{rest}"):
                    known = re.findall(r"--[a-z-]+", help_on() + help_on(*{command} - {"help"}))
                    self.assertLessEqual(set(re.findall(r"--[a-z-]+", rest)), set(known))

    @unittest.skipUnless(shutil.which("curl"), "curl is not installed")
    def test_the_requests_over_http(self) -> None:
        blocks = [block for page, block in blocks_in("sh") if page == "http.md"]
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "page.html").write_text("<p>hello</p>")
        statuses = []
        for block in blocks:
            node = self.deploy("--http-data", "yes", profile="cache", serves=["http"]).servers[0]
            if password := re.search(r"--requirepass (\w+)", block):
                node.call("CONFIG", "SET", "requirepass", password[1])
            token = ""
            for call in re.findall(r"^curl (.*)", block.replace("\\\n", ""), re.M):
                call = re.sub(r"X-Lease: \w+", f"X-Lease: {token}", call.replace(":8080", f":{node.ports['http']}"))
                printed = subprocess.check_output(["curl", "-si", "--noproxy", "*", *shlex.split(call, comments=True)],
                                                  cwd=folder, text=True)
                token = "".join(re.findall(r"^X-Lease: (\w+)", printed, re.M))
                statuses.append(int(printed.split()[1]))
        self.assertEqual(statuses, [201, 200, 201, 200, 200, 404, 201])

    def test_the_steps_that_get_access_again(self) -> None:
        line = next(block for page, block in blocks_in("conf") if page == "recovery.md")
        fleet = self.deploy(*ELECTING, view="one-redis", partitions=1)
        first, other = fleet.replicas()
        first.call("ACL", "SETUSER", "default", "resetpass", ">forgotten")
        first.stop()
        first.configure(line)
        first.start()
        self.eventually(lambda: first.answers("AUTH", "rescue", "a-long-password"), "OK")
        client = self.connect(first)
        client.call("AUTH", "rescue", "a-long-password")
        client.call("ACL", "SETUSER", "default", "resetpass", ">new")
        self.eventually(lambda: other.answers("AUTH", "new"), "OK")

    def test_the_steps_that_undo_a_mistake(self) -> None:
        node, spare = self.deploy(view="one-redis", partitions=4).servers[0], self.deploy().servers[0]
        backups = self.enterContext(tempfile.TemporaryDirectory())
        node.call("MSET", "a", 1, "b", 1)
        self.admin(node, "backup", "--into", backups)
        node.call("MSET", "a", 2, "b", 2, "c", 2)
        self.admin(spare, "restore", "--latest", backups)
        spare.call("MIGRATE", node.host, node.port, "a", 0, 60_000, "COPY", "REPLACE")
        self.assertEqual(node.call("MGET", "a", "b", "c"), [b"1", b"2", b"2"])
        self.admin(node, "restore", "--latest", backups, "--overwrite", "--yes")
        self.assertEqual(node.call("MGET", "a", "b", "c"), [b"1", b"1", None])


if __name__ == "__main__":
    case.main(programs=2)
