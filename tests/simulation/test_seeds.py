"""seeds.py accepts exactly the failures that are expected. A stand-in for the simulator fails where it is told to."""

import contextlib
import io
import tempfile
import unittest
from pathlib import Path

import seeds

LIST = """[[failure]]
reason = "known"
plan = "with.* volleys"
violation = "given up"
search = "--first 200 --seeds 10"
cases = ["--seed 205"]
"""
KNOWN = ("moves volleys", "at 5 ms: partition 0 is given up")


class Failing(seeds.Simulator):
    def __init__(self, failing: dict[int, tuple[str, str]]) -> None:
        super().__init__("simulator")
        self.failing = failing

    def _run(self, options: str) -> str:
        given = dict(zip(options.split()[::2], options.split()[1::2]))
        first = int(given.get("--seed") or given["--first"])
        failed = [seed for seed in range(first, first + int(given.get("--seeds", 1))) if seed in self.failing]
        reports = ["seed {0}: 3 nodes; with {1}; faults:\nVIOLATION, seed {0}, {2}".format(seed, *self.failing[seed])
                   for seed in failed]
        return "\n".join([*reports, *(f"  seed {seed}" for seed in failed)])


class ExpectedFailures(unittest.TestCase):
    def setUp(self) -> None:
        self.enterContext(contextlib.redirect_stdout(io.StringIO()))
        self.file = Path(self.enterContext(tempfile.TemporaryDirectory()), "list.toml")
        self.file.write_text(LIST)

    def check(self, failing: dict[int, tuple[str, str]]) -> bool:
        return seeds.check(Failing(failing), seeds.read(self.file))

    def record(self, failing: dict[int, tuple[str, str]]) -> bool:
        return seeds.record(Failing(failing), seeds.read(self.file), self.file)

    def test_exactly_the_listed_cases_must_fail_and_in_the_described_way(self) -> None:
        self.assertTrue(self.check({205: KNOWN}))
        self.assertFalse(self.check({}))
        self.assertFalse(self.check({205: KNOWN, 50: KNOWN}))
        self.assertFalse(self.check({205: (KNOWN[0], "a lost write")}))

    def test_a_drawn_seed_is_known_only_if_its_plan_and_its_violation_fit(self) -> None:
        for failure, is_known in (KNOWN, True), (("moves", KNOWN[1]), False), ((KNOWN[0], "a lost write"), False):
            failures = Failing({999: failure}).failures("--first 990 --seeds 20 --jobs 2")
            self.assertEqual(list(failures), ["--seed 999"])
            self.assertEqual(seeds.all_are_known(failures, seeds.read(self.file)), is_known)

    def test_recording_follows_shifted_seeds(self) -> None:
        self.assertTrue(self.record({50: KNOWN, 207: KNOWN}))
        self.assertTrue(self.check({50: KNOWN, 207: KNOWN}))

    def test_recording_hides_neither_a_new_failure_nor_a_fix(self) -> None:
        self.assertFalse(self.record({207: KNOWN, 50: (KNOWN[0], "a lost write")}))
        self.assertFalse(self.record({}))
        self.assertEqual(self.file.read_text(), LIST)


if __name__ == "__main__":
    unittest.main()
