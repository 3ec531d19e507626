"""Unchanged libraries that need JSON and search, on one server and on three nodes with a leader killed.

    tests/run tests/compatibility/libraries/test_libraries.py build/release/loomcache [unittest's arguments]

Each library has a program that reads lines of `PORT ROUND`, and answers each with `ok` or with its error. In a round it
connects and starts as a new application would, adds items, and checks queries over the items of all rounds so far. The
round `drop` deletes the indexes and the items. The first run installs the libraries.
"""

import json
import pathlib
import select
import shutil
import subprocess
import sys
import unittest

from loomtools import case, server
from loomtools.deployment import ELECTING, STEADY, Deployment
from loomtools.wait import wait_until

FOLDER = pathlib.Path(__file__).resolve().parent
WAIT_SECONDS = 120
# The minor versions are fixed, so that a new release does not change the result of a test.
PYTHON_PACKAGES = ("python=3.12", "redisvl=0.16", "redis-py=7.1")
PYTHON_PREFIX = pathlib.Path(server.ROOT, "build", "applications", "redisvl")
PROGRAMS: dict[str, list[str | pathlib.Path]] = {
    "redisvl": [PYTHON_PREFIX / "bin" / "python3", FOLDER / "redisvl_rounds.py"],
    **{name: ["node", FOLDER / "node_rounds.mjs", name] for name in ("langchain", "langgraph", "redis-om")}}


def has_node_libraries() -> bool:
    wanted = json.loads((FOLDER / "package.json").read_text())["dependencies"]
    files = {name: FOLDER / "node_modules" / name / "package.json" for name in wanted}
    return wanted == {name: json.loads(file.read_text())["version"] for name, file in files.items() if file.exists()}


def has_redisvl() -> bool:
    stamp = PYTHON_PREFIX / "packages"
    return stamp.exists() and stamp.read_text() == " ".join(PYTHON_PACKAGES)


def has_recent_node() -> bool:
    return bool(shutil.which("npm")) and int(subprocess.check_output(["node", "--version"])[1:].split(b".")[0]) >= 26


def install() -> None:
    if has_recent_node() and not has_node_libraries():
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"], cwd=FOLDER,
                       check=True)
    if shutil.which("micromamba") and not has_redisvl():
        shutil.rmtree(PYTHON_PREFIX, ignore_errors=True)
        subprocess.run(["micromamba", "create", "--yes", "--quiet", "--root-prefix", PYTHON_PREFIX.with_name("cache"),
                        "--prefix", PYTHON_PREFIX, "--override-channels", "--channel", "conda-forge", *PYTHON_PACKAGES],
                       stdout=sys.stderr, check=True)
        (PYTHON_PREFIX / "packages").write_text(" ".join(PYTHON_PACKAGES))


class Libraries(unittest.TestCase):
    programs: dict[str, subprocess.Popen] = {}  # The tests share them, because importing a library takes seconds.

    def setUp(self) -> None:
        for name, command in PROGRAMS.items():
            if name in self.programs:
                continue
            with self.subTest(name):
                if name == "redisvl" and not has_redisvl():
                    self.skipTest("micromamba is not installed")
                if name != "redisvl" and not has_node_libraries():
                    self.skipTest("Node.js 26 with npm is not installed")
                self.programs[name] = self.enterClassContext(
                    subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True))
                self.addClassCleanup(self.programs[name].kill)
        if not self.programs:
            self.skipTest("no library is installed")

    def begin(self, step: int | str, *nodes: server.Server) -> None:
        for index, program in enumerate(self.programs.values()):
            print(nodes[index % len(nodes)].port, step, file=program.stdin, flush=True)

    def finish(self, step: int | str) -> None:
        """A library that fails takes no part in later rounds."""
        for name in list(self.programs):
            program = self.programs.pop(name)
            with self.subTest(name, round=step):
                self.assertTrue(select.select([program.stdout], [], [], WAIT_SECONDS)[0], "no answer")
                if (answer := program.stdout.readline()) != "ok\n":
                    self.fail(json.loads(answer) if answer else "the program has ended")
                self.programs[name] = program

    def play(self, step: int | str, *nodes: server.Server) -> None:
        self.begin(step, *nodes)
        self.finish(step)

    def test_on_one_server_that_is_killed_and_restarted(self) -> None:
        [node] = self.enterContext(Deployment(sys.argv[1])).servers
        self.play(0, node)
        self.play(1, node)
        node.kill()
        self.play(2, node.start().wait_ready())
        self.play("drop", node)

    def test_on_three_nodes_whose_leader_is_killed_during_a_round(self) -> None:
        fleet = self.enterContext(Deployment.with_sentinel(sys.argv[1], [*STEADY, *ELECTING], partitions=16))
        leader, others = fleet.master(), fleet.replicas()
        self.play(0, leader)
        self.assertTrue(self.programs, "all libraries have failed")

        keys = leader.call("DBSIZE")
        self.begin(1, *others)
        wait_until(lambda: leader.call("DBSIZE") > keys, WAIT_SECONDS, "the round writes")
        leader.kill()
        self.finish(1)

        leader.start().wait_ready()
        fleet.wait_for("complete")
        self.play(2, leader)
        self.play("drop", *others)


if __name__ == "__main__":
    install()
    case.main()
