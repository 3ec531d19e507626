"""Prints the share of the lines of server/ that the simulator runs, by folder.

It builds with clang in build/coverage. Its arguments go to the simulator; the default is --seeds 200.
CMAKE_BUILD_PARALLEL_LEVEL limits the jobs of the build and of the simulator.
"""

import collections
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/coverage"
PROGRAM = BUILD / "tests/simulator"
JOBS = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(os.cpu_count())


def build() -> None:
    subprocess.run(["cmake", "-S", ROOT, "-B", BUILD, "-GNinja", "-DCMAKE_BUILD_TYPE=None",
                    f"-DCMAKE_CXX_COMPILER={ROOT}/tools/cmake/clang++",
                    "-DCMAKE_CXX_FLAGS=-fprofile-instr-generate -fcoverage-mapping"],
                   check=True, stdout=subprocess.DEVNULL)
    subprocess.run(["cmake", "--build", BUILD, f"-j{JOBS}", "--target", "simulator"], check=True)


def report(profile: Path) -> None:
    summary = subprocess.check_output(["llvm-cov-22", "export", "-summary-only", f"-instr-profile={profile}",
                                       PROGRAM, ROOT / "server"])
    lines: collections.Counter[str] = collections.Counter()
    covered: collections.Counter[str] = collections.Counter()
    for file in json.loads(summary)["data"][0]["files"]:
        parts = Path(file["filename"]).relative_to(ROOT).parent.parts
        for folder in {"/".join(parts[:depth]) for depth in (1, 2, 3)}:
            lines[folder] += file["summary"]["lines"]["count"]
            covered[folder] += file["summary"]["lines"]["covered"]
    for folder, count in sorted(lines.items()):
        print(f"{folder:<36} {100 * covered[folder] / max(count, 1):5.1f} % of {count}")


def main() -> int:
    if "--help" in sys.argv:
        print(__doc__)
        return 0
    build()
    profile = BUILD / "simulator.profdata"
    with tempfile.TemporaryDirectory() as folder:
        run = subprocess.run([PROGRAM, "--jobs", JOBS, *(sys.argv[1:] or ["--seeds", "200"])],
                             env={**os.environ, "LLVM_PROFILE_FILE": f"{folder}/%m.profraw"})
        subprocess.run(["llvm-profdata-22", "merge", "-o", profile, *Path(folder).iterdir()], check=True)
    report(profile)
    return run.returncode


if __name__ == "__main__":
    sys.exit(main())
