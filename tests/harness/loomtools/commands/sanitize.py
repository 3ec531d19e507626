"""Runs the tests of tests/system against a server with a sanitizer. Fails if a test fails or any server reports.

  thread    ThreadSanitizer, with `threads 2`
  address   AddressSanitizer, while defragmentation moves every value again and again

Only the server is built, in build/sanitize-KIND. The list of tests, the test programs and the tools come from an
ordinary build. The settings are environment variables, so a test's own command line overrides them.
"""

import argparse
import fnmatch
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
SLOWDOWN = 3  # Multiplies each test's time limit.
SETTINGS: dict[str, dict[str, object]] = {
    "thread": {"threads": 2, "io-threads-always-active": "yes"},
    "address": {"activedefrag": "yes", "active-defrag-ignore-bytes": 0, "active-defrag-threshold-lower": 0,
                "active-defrag-cycle-min": 5},
}
# Looking up symbols takes seconds, in which a test could kill the server and lose its report.
COMMON_OPTIONS = "symbolize=0:handle_abort=1:allocator_may_return_null=1"
OPTIONS = {
    "thread": f"TSAN_OPTIONS={COMMON_OPTIONS}:exitcode=0:suppressions={ROOT}/tests/system/thread_suppressions.txt",
    "address": f"ASAN_OPTIONS={COMMON_OPTIONS}:quarantine_size_mb=16",
}
BETWEEN_REPORTS = re.compile(r"^(?:=+|ThreadSanitizer: reported \d+ warnings|.*ASan doesn't fully support make.*)$",
                             re.MULTILINE)
# libuv closes sockets with a raw system call, so ThreadSanitizer keeps its record of the descriptor. It then reports
# a race on that record when another thread reuses the number. Without symbols, a suppression hides whole libraries.
# RocksDB closes a table file and frees its key range after the last reader. It counts readers with atomics that the
# sanitizer cannot see.
FALSE_REPORT = re.compile(r"#0 \w*closedir .*Location is file descriptor|Previous write[^#]*#0 \w*socketpair |"
                          r"#0 \w*close [^#]*#1 [^#]*librocksdb.*#0 \w*pread [^#]*#1 [^#]*librocksdb|"
                          r"#0 operator delete[^#]*#1 [^#]*librocksdb.*Previous read[^#]*#0 \w*memcmp [^#]*"
                          r"#1 [^#]*librocksdb", re.S)
MEASURES_MEMORY = "the sanitizer's own memory would count"
LEFT_OUT = {
    "integration.memory": MEASURES_MEMORY,
    "integration.process_memory": MEASURES_MEMORY,
    "limits.*": MEASURES_MEMORY,
    "integration.ports": "it starts no server",
    "unit.campaign": "it starts no server",
}
# Cases of integration_test, as doctest's patterns.
CASES_LEFT_OUT = {
    "cluster: a leader whose machine was suspended*": "sanitizers take no preloaded clock",
    "cluster: nor does one that has seen a long pause*": "sanitizers take no preloaded clock",
    "scripts: one that would exhaust the memory*": "sanitizers need an unlimited address space",
    "scripts: one across partitions ends as soon as*": "sanitizers need an unlimited address space",
    "process: memory returns to the system*": MEASURES_MEMORY,
}


def build(kind: str, folder: Path) -> None:
    subprocess.run(["cmake", "-S", ROOT, "-B", folder, "-G", "Ninja", "-DCMAKE_BUILD_TYPE=None", "-DBUILD_TESTING=OFF",
                    "-DLOOM_FAILPOINTS=ON", f"-DLOOM_SANITIZE={kind}", "-DCMAKE_CXX_FLAGS=-O1 -gline-tables-only"],
                   env={**os.environ, "CXX": f"{ROOT}/tools/cmake/clang++"}, stdout=subprocess.DEVNULL, check=True)
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL", "2")
    subprocess.run(["ninja", "-C", folder, "-j", jobs, "loomcache"], check=True)


def system_tests(programs: Path) -> list[dict]:
    """Asks ctest from another folder, because it would overwrite the log of a run in `programs`."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "CTestTestfile.cmake").write_text(f'subdirs("{programs}")\n')
        tests = json.loads(subprocess.check_output(["ctest", "--show-only=json-v1"], cwd=folder))["tests"]
    if unbuilt := [test["name"] for test in tests if "command" not in test]:
        sys.exit(f"sanitize: {programs} lacks the program of {unbuilt[0]}; run tools/build release")
    return [test for test in tests if not any(fnmatch.fnmatch(test["name"], each) for each in LEFT_OUT)
            and any(word.startswith("tests/system/") or word.endswith("/integration_test") for word in test["command"])]


def adapt(test: dict, kind: str, programs: Path, server: Path, results: Path) -> str:
    """Returns the test's entry for ctest. Its servers write their reports and moves to `results`."""
    command = [server if word == str(programs / "loomcache") else word for word in test["command"]]
    properties = {entry["name"]: entry["value"] for entry in test["properties"]}
    environment = [*properties.get("ENVIRONMENT", []), f"{OPTIONS[kind]}:log_path={results}/report",
                   f"LOOM_MOVES_FILE={results}/moves", f"LOOM_SANITIZER={kind}",
                   *(f"LOOMCACHE_{name.upper().replace('-', '_')}={value}" for name, value in SETTINGS[kind].items())]
    if any(str(word).endswith("/integration_test") for word in command):
        command.append("--test-case-exclude=" + ",".join(CASES_LEFT_OUT))
        environment.append(f"LOOMCACHE_BINARY={server}")
    elif server not in command:
        sys.exit(f"sanitize: the command of {test['name']} names no server")
    properties.update(ENVIRONMENT=environment, TIMEOUT=properties["TIMEOUT"] * SLOWDOWN, WORKING_DIRECTORY=ROOT)

    def quote(value: object) -> str:
        return "[=[\n" + (";".join(value) if isinstance(value, list) else str(value)) + "]=]"
    pairs = " ".join(f"{name} {quote(value)}" for name, value in properties.items())
    return (f"add_test({test['name']} {' '.join(map(quote, command))})\n"
            f"set_tests_properties({test['name']} PROPERTIES {pairs})\n")


def with_symbols(report: str, folder: Path) -> str:
    """`folder` holds the server, which ThreadSanitizer names without its path."""
    frame = re.compile(r"^( +#\d+) .*?\(([^\s()]+)\+(0x[0-9a-f]+)\).*$", re.MULTILINE)
    places = sorted({match.group(2, 3) for match in frame.finditer(report)})
    found = subprocess.run(["llvm-symbolizer-22", "--pretty-print", "--relativenames"], capture_output=True, text=True,
                           input="".join(f"{module} {offset}\n" for module, offset in places), cwd=folder, check=False)
    names = dict(zip(places, found.stdout.split("\n\n")))

    def named(match: re.Match) -> str:
        name = names.get(match.group(2, 3), "??")
        return match[0] if name.startswith("??") else f"{match[1]} " + name.replace("\n", "\n      ")
    return frame.sub(named, report)


def judge(kind: str, results: Path) -> bool:
    """Prints what the servers have left in `results`, and returns whether all is well."""
    reports = [f"{file}:\n{report}" for file in sorted(results.glob("*/report.*"))
               for report in BETWEEN_REPORTS.split(with_symbols(file.read_text(errors="replace"), results.parent))
               if report.strip() and not FALSE_REPORT.search(report)]
    print(*reports, f"sanitize: {len(reports)} reports", sep="\n")
    if kind != "address":
        return not reports
    moves = {file.parent.name: sum(map(int, file.read_text().split())) for file in sorted(results.glob("*/moves"))}
    print(f"sanitize: {sum(moves.values())} allocations have moved:", *(f"{name}={n}" for name, n in moves.items()))
    return not reports and any(moves.values())


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("kind", choices=SETTINGS)
    parser.add_argument("--programs", type=Path, default=ROOT / "build/release", help="a complete ordinary build")
    parser.add_argument("--only", default=".", metavar="REGEX", help="the tests whose names match")
    parser.add_argument("--jobs", default="3", help="tests at once")
    parser.add_argument("--built", action="store_true", help="do not build the server first")
    options = parser.parse_args()

    if not shutil.which("clang++-22") or not shutil.which("llvm-symbolizer-22"):
        print("sanitize: needs clang++-22 and llvm-symbolizer-22; tools/setup --check installs them")
        return 77
    programs = options.programs.resolve()
    tests = [test for test in system_tests(programs) if re.search(options.only, test["name"])]
    folder = ROOT / f"build/sanitize-{options.kind}"
    if not options.built:
        build(options.kind, folder)
    server = folder / "loomcache"
    with_failpoints = folder / "tests/loomcache_failpoints"  # Where tests look for it.
    if not with_failpoints.is_symlink():
        with_failpoints.parent.mkdir(exist_ok=True)
        with_failpoints.symlink_to("../loomcache")

    results = folder / "results"
    shutil.rmtree(results, ignore_errors=True)
    results.mkdir()
    with open(results / "CTestTestfile.cmake", "w") as entries:
        for test in tests:
            (results / test["name"]).mkdir()
            entries.write(adapt(test, options.kind, programs, server, results / test["name"]))
    for name, reason in (LEFT_OUT | CASES_LEFT_OUT).items():
        print(f"sanitize: leaves out '{name}': {reason}", flush=True)
    os.nice(10)  # That of the servers' background threads, which would otherwise starve on busy cores.
    run = subprocess.run(["ctest", "--parallel", options.jobs, "--output-on-failure", "--no-tests=error"],
                         cwd=results, check=False)
    return 0 if judge(options.kind, results) and run.returncode == 0 else 1


if __name__ == "__main__":
    sys.exit(main())
