"""Runs parts of the nightly run with fresh seeds, and skips the tests that have passed on the same sources.

Use it through tools/test, which first builds those sources. It works on the project in the current folder.
"""

import argparse
import hashlib
import os
import re
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

PASSED = re.compile(r" *\d+/\d+ Test +#\d+: (\S+) \.* +Passed ")


@dataclass
class Part:
    name: str
    minutes: int
    tests: list[str]
    passes: Path  # A folder with an empty file for each test that has passed on the present sources.

    def pending(self) -> list[str]:
        return [test for test in self.tests if not (self.passes / test).exists()]


def digest_of_sources(*pathspecs: str) -> str:
    names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *pathspecs])
    digest = hashlib.sha256()
    for name in sorted(filter(os.path.isfile, names.split(b"\0"))):
        digest.update(name + hashlib.sha256(Path(os.fsdecode(name)).read_bytes()).digest())
    return digest.hexdigest()[:16]


def read_parts(build: Path) -> list[Part]:
    # The ordinary tests check the manual, so an edit there need not repeat the other parts.
    everything, code = digest_of_sources(), digest_of_sources(":!*.md")
    return [Part(name, int(minutes), tests, build / "nightly/passed" / (everything if name == "ordinary" else code))
            for name, minutes, *tests in map(str.split, (build / "nightly-parts.txt").read_text().splitlines())]


def run(part: Part, preset: str, log_path: Path) -> bool:
    """Returns whether no test failed. Records each pass at once, so that an interruption loses none."""
    pending = part.pending()
    environment = {name: value for name, value in os.environ.items() if name not in ("SEED", "LOOM_SEED")}
    command = ["ctest", "--preset", preset, "--build-config", "Nightly", "--no-tests=error",
               "--parallel", os.environ.get("CTEST_PARALLEL_LEVEL", "8"),
               "--tests-regex", f"^({'|'.join(map(re.escape, pending))})$"]
    part.passes.mkdir(parents=True, exist_ok=True)
    began = time.monotonic()
    print(f"nightly: {part.name} runs {len(pending)} of its {len(part.tests)} tests", flush=True)
    with log_path.open("a") as log, subprocess.Popen(
            command, env=environment | {"LOOM_FRESH_SEEDS": "1"}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
            text=True, errors="replace") as ctest:
        for line in ctest.stdout:
            passed = PASSED.match(line)
            if passed and passed[1] in pending:  # A failing test may print the output of its own ctest.
                (part.passes / passed[1]).touch()
            for output in (log, sys.stdout):
                print(line, end="", file=output, flush=True)
    print(f"nightly: {part.name} took {(time.monotonic() - began) / 60:.0f} minutes; see {log_path}", flush=True)
    return ctest.returncode == 0


def show(parts: list[Part]) -> None:
    print(f"{'part':24} minutes  passed")
    for part in parts:
        print(f"{part.name:24} {part.minutes:7}  {len(part.tests) - len(part.pending())} of {len(part.tests)}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--preset", default="release")
    parser.add_argument("--part", action="append", default=[], help="only this part; may be repeated")
    parser.add_argument("--tests-regex", default="", help="only the tests whose names match")
    parser.add_argument("--again", action="store_true", help="first forget that the chosen tests have passed")
    parser.add_argument("--list", action="store_true", help="show the chosen parts, and run nothing")
    options = parser.parse_args()

    build = Path("build", options.preset)
    parts = read_parts(build)
    if unknown := set(options.part) - {part.name for part in parts}:
        sys.exit(f"nightly: no part is called {min(unknown)}; tools/test --parts lists them")
    for part in parts:
        part.tests = [test for test in part.tests if re.search(options.tests_regex, test)]
    parts = [part for part in parts if part.tests and (not options.part or part.name in options.part)]
    if not parts:
        sys.exit("nightly: these options choose no test")
    if options.list:
        show(parts)
        return 0
    if options.again:
        for record in (part.passes / test for part in parts for test in part.tests):
            record.unlink(missing_ok=True)

    results = [run(part, options.preset, build / f"nightly/{part.name}.log") for part in parts if part.pending()]
    show(parts)
    if left := [test for part in parts for test in part.pending()]:
        print("nightly: skipped:" if all(results) else "nightly: FAILED or skipped:", *left)
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
