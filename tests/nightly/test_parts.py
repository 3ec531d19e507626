"""The parts of the nightly run, in a fake project whose tests only note that they ran."""

import os
import shutil
import signal
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
PROJECT = """cmake_minimum_required(VERSION 3.25)
project(fake NONE)
enable_testing()
add_test(NAME plain COMMAND sh ../../fake plain)
foreach(name a ab c)
  add_test(NAME nightly.${name} COMMAND sh ../../fake ${name} CONFIGURATIONS Nightly)
  set_tests_properties(nightly.${name} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()
"""
FAKE_TEST = 'echo "$1" >>ran; echo "$SEED/$LOOM_FRESH_SEEDS" >seeds; if [ -e "$1.sh" ]; then . "./$1.sh"; fi\n'
PARTS = ("one 5 a", "two 7 ab c", "empty 1 absent")
ALL = ["a", "ab", "c", "plain"]


@unittest.skipUnless(shutil.which("git"), "needs git")
class Parts(unittest.TestCase):
    def setUp(self) -> None:
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.build = self.root / "build/release"
        self.environment = {"PATH": os.environ["PATH"], "REDIS_PEERS": "", "RELEASED_SERVER": ""}
        for name in ("tools/test", "tools/build", "tools/cmake/progress", "tests/run",
                     "tests/harness/loomtools/commands/nightly.py",
                     "tests/nightly/rules.cmake", "CMakePresets.json", ".gitignore"):
            (self.root / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, self.root / name)
        for name in ("tools/setup", "tests/harness/loomtools/commands/test_programs.sh"):
            (self.root / name).write_text("#!/bin/sh\n")
            (self.root / name).chmod(0o755)
        (self.root / "fake").write_text(FAKE_TEST)
        self.build.mkdir(parents=True)
        self.define(*PARTS)
        self.call("git", "init")

    def define(self, *parts: str) -> None:
        lines = ["include(tests/nightly/rules.cmake)", *(f"loom_part({part})" for part in parts), "loom_write_parts(3)"]
        (self.root / "CMakeLists.txt").write_text(PROJECT + "\n".join(lines))

    def call(self, *command: str, status: int = 0) -> str:
        result = subprocess.run(command, cwd=self.root, env=self.environment, capture_output=True, text=True,
                                start_new_session=True)
        self.assertEqual(result.returncode, status, result.stdout + result.stderr)
        return " ".join((result.stdout + result.stderr).split())

    def ran(self, *options: str, status: int = 0) -> list[str]:
        (self.build / "ran").write_text("")
        self.call("tools/test", *options, status=status)
        return sorted((self.build / "ran").read_text().split())

    def test_parts_run_singly_and_are_listed(self) -> None:
        self.assertEqual(self.ran("--part", "one"), ["a"])
        self.assertIn("ordinary 3 0 of 1 one 5 1 of 1 two 7 0 of 2", self.call("tools/test", "--parts"))
        self.assertEqual(self.ran("--nightly", "--only", "c$"), ["c"])
        self.assertEqual(self.ran("--part", "two", "--part", "wrong", status=1), [])
        self.assertEqual(self.ran("--part", "empty", status=1), [])

    def test_only_failed_and_skipped_tests_run_again(self) -> None:
        (self.build / "a.sh").write_text("exit 1")
        (self.build / "c.sh").write_text("exit 77")
        self.assertEqual(self.ran("--nightly", status=1), ALL)
        (self.build / "a.sh").unlink()
        self.assertEqual(self.ran("--nightly"), ["a", "c"])

    def test_a_failure_replaces_an_earlier_pass(self) -> None:
        self.ran("--part", "one")
        (self.build / "a.sh").write_text("exit 1")
        self.assertEqual(self.ran("--part", "one", "--again", status=1), ["a"])
        self.assertEqual(self.ran("--part", "one", status=1), ["a"])

    def test_a_killed_run_resumes_within_its_part(self) -> None:
        (self.build / "c.sh").write_text("until [ -e nightly/passed/*/nightly.ab ]; do sleep 0.1; done; kill -KILL 0")
        self.ran("--nightly", status=-signal.SIGKILL)
        (self.build / "c.sh").unlink()
        self.assertEqual(self.ran("--nightly"), ["c"])

    def test_changed_sources_run_again(self) -> None:
        self.ran("--nightly")
        self.call("git", "add", "fake")
        self.assertEqual(self.ran("--nightly"), [])
        (self.root / "tools/page.md").write_text("words")
        self.assertEqual(self.ran("--nightly"), ["plain"])
        (self.root / "fake").write_text(FAKE_TEST + "\n")
        self.assertEqual(self.ran("--nightly"), ALL)

    def test_seeds_are_fresh_only_at_night(self) -> None:
        self.assertEqual(self.ran(), ["plain"])
        self.assertEqual((self.build / "seeds").read_text(), "1/\n")
        self.environment["SEED"] = "7"
        self.ran("--part", "ordinary")
        self.assertEqual((self.build / "seeds").read_text(), "/1\n")

    def test_configuring_refuses_wrong_parts(self) -> None:
        for parts, message in ((PARTS[1:], "In no part of tests/nightly/parts.cmake: nightly.a"),
                               ((*PARTS, "three 1 c"), "nightly.c is in a second part"),
                               (("long 60 .*",), "must take under an hour")):
            self.define(*parts)
            self.assertIn(message, self.call("cmake", "--preset", "release", status=1))


if __name__ == "__main__":
    unittest.main()
