"""Runs the simulator, and tells the failures that expected_failures.toml describes from new ones.

  seeds.py SIMULATOR search OPTION...    any seeds; fails if a violation fits no description
  seeds.py SIMULATOR check               CI's seeds and the listed cases; fails unless exactly the listed cases fail
  seeds.py SIMULATOR record              lists the cases again, after a change of the code has shifted the seeds
"""

import argparse
import dataclasses
import re
import subprocess
import sys
import tomllib
from collections.abc import Sequence
from pathlib import Path

FILE = Path(__file__).with_name("expected_failures.toml")
CI_SEEDS = ("--first 1 --seeds 100", "--with full-nodes --first 5 --seeds 9")
SELECTING = re.compile(r" ?--(first|seeds?|minutes|seconds|jobs) \S+")  # The options that do not change a seed's run.
REPORT = re.compile(r"^(seed \d+: .*)\nVIOLATION, seed \d+, (.*)", re.MULTILINE)


@dataclasses.dataclass
class Expected:
    reason: str
    plan: str  # Regular expressions for the line with a run's plan, and for its violation.
    violation: str
    search: str
    cases: list[str]

    def describes(self, output: str) -> bool:
        report = REPORT.search(output)
        return bool(report and re.search(self.plan, report[1]) and re.search(self.violation, report[2]))


class Simulator:
    def __init__(self, program: str) -> None:
        self.program = program

    def _run(self, options: str) -> str:
        run = subprocess.run([self.program, *options.split()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                             text=True, errors="replace", check=False)
        if run.returncode not in (0, 1):
            sys.exit(f"{run.stdout[-4000:]}\nsimulator {options} has ended with {run.returncode}")
        return run.stdout

    def failures(self, options: str) -> dict[str, str]:
        """The output of each case that fails, by the options that replay it."""
        output = self._run(options)
        print(options, *re.findall(r"^(?:seeds|violations) .*", output, re.MULTILINE), sep="\n  ", flush=True)
        cases = [f"{SELECTING.sub('', options)} --seed {seed}".strip()
                 for seed in re.findall(r"^  seed (\d+)$", output, re.MULTILINE)]
        # Concurrent seeds mix their output, so each one runs again alone.
        return {case: output if case == options else self._run(case) for case in cases}


def all_are_known(failures: dict[str, str], expected: Sequence[Expected]) -> bool:
    """Prints each failure."""
    is_known = True
    for case, output in failures.items():
        if known := next((each for each in expected if each.describes(output)), None):
            print(f"expected failure: {case}: {known.reason}")
        else:
            print(f"{output}\nNEW FAILURE: tests/run simulate {case}")
            is_known = False
    return is_known


def failures_of(simulator: Simulator, searches: Sequence[str], cases: Sequence[str]) -> dict[str, str]:
    failures = {}
    for options in (*(f"{search} --jobs 2" for search in searches), *cases):
        failures.update(simulator.failures(options))
    return failures


def check(simulator: Simulator, expected: Sequence[Expected]) -> bool:
    listed = [case for each in expected for case in each.cases]
    failures = failures_of(simulator, CI_SEEDS, listed)
    wrong = [f"{case} fails, but is not listed" for case in failures if case not in listed]
    wrong += [f"{case} is listed, but passes" for case in listed if case not in failures]
    is_known = all_are_known(failures, expected)
    if wrong:
        print(*wrong, f"If only the seeds have shifted: tests/run tests/simulation/seeds.py {simulator.program} record",
              sep="\n")
    return is_known and not wrong


def record(simulator: Simulator, expected: Sequence[Expected], file: Path) -> bool:
    """Writes nothing if a failure is new, or if a search finds no case."""
    failures = failures_of(simulator, [*CI_SEEDS, *(each.search for each in expected if each.search)],
                           [case for each in expected if not each.search for case in each.cases])
    found = [sorted(case for case, output in failures.items() if each.describes(output)) for each in expected]
    gone = [each for each, cases in zip(expected, found) if each.search and not cases]
    for each in gone:
        print(f"No seed of `{each.search}` fails so: {each.reason}\nRemove it if it is fixed, or search more seeds.")
    if not all_are_known(failures, expected) or gone:
        return False
    lists = ("cases = [\n" + "".join(f'  "{case}",\n' for case in cases) + "]" for cases in found)
    file.write_text(re.sub(r"(?m)^cases = \[[^]]*\]", lambda _: next(lists), file.read_text()))
    return True


def read(file: Path) -> list[Expected]:
    return [Expected(**entry) for entry in tomllib.loads(file.read_text()).get("failure", [])]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("simulator", type=Simulator)
    parser.add_argument("action", choices=("search", "check", "record"))
    parser.add_argument("options", nargs=argparse.REMAINDER, help="of the simulator, for search")
    arguments = parser.parse_args()
    simulator, expected = arguments.simulator, read(FILE)
    if arguments.action == "search":
        return 0 if all_are_known(simulator.failures(" ".join(arguments.options)), expected) else 1
    if arguments.options:
        parser.error("only search takes options")
    if arguments.action == "check":
        return 0 if check(simulator, expected) else 1
    return 0 if record(simulator, expected, FILE) else 1


if __name__ == "__main__":
    sys.exit(main())
