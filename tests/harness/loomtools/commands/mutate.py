"""Tests the checks: breaks the product on purpose, and lets the simulator or the campaign find the bug.

  tests/run mutate                 every mutation in tests/simulation/mutations/
  tests/run mutate NAME...         these ("none" is the product as it is, which must not be found)
  tests/run mutate --list          their names and what they break
  tests/run mutate --check         only that each can still be applied
    --seconds N                of processor time to search at most (default 120)
    --jobs J                   simulations at a time, and compilers (default: the processors)
    --directory DIR            where the copy is made and kept; else it is temporary
    --preset NAME              build preset (default release)

    --fault KIND,...           only these faults, as of tests/run simulate

All mutations are built into a copy of the working tree, enabled one at a time, and run with fresh seeds. A failure
counts only if the unchanged product passes with the same seed. The output shows whether each mutation was found, by
which check, with which seed and after how much processor time. A mutation that names unit tests is run against those
instead. Exits with 1 if one was not found.
"""

import argparse
import contextlib
import functools
import glob
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time
import tomllib


ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../.."))
TABLES = sorted(glob.glob(os.path.join(ROOT, "tests/simulation/mutations/*.toml")))
# By `run`. The others are unit tests.
PROGRAMS = {"cluster": "tests/simulator", "scenarios": "tests/scenarios", "campaign": "loomcache"}
CAMPAIGN_TOOLS = ("crash_client", "crash_network", "crash_clock")  # For its check `faults`.
STOP_SECONDS = 90  # For a campaign to remove its servers and control groups.
CAMPAIGN_FINDING = re.compile(r"^(?:FAULT| *WRONG:|failed in| {4,5}\d+) (.*)", re.MULTILINE)
Find = tuple[float, str, str]  # The processor time, the seed, and what was wrong.


def read_table():
    mutations = []
    for path in TABLES:
        with open(path, "rb") as table:
            mutations += tomllib.load(table)["mutation"]
    names = [mutation["name"] for mutation in mutations]
    if len(set(names)) != len(names):
        sys.exit("two mutations have one name")
    return mutations


SWITCH = """#ifndef LOOM_MUTANT
#define LOOM_MUTANT
#include <cstdlib>
inline const int kMutant = std::getenv("LOOM_MUTANT") ? std::atoi(std::getenv("LOOM_MUTANT")) : 0;
#endif
"""


def edited(mutations, directory):
    """Returns the mutated text of each file by name, and the mutations that do not apply."""
    files, faults = {}, []
    for number, mutation in enumerate(mutations, 1):
        for edit in mutation["edit"]:
            name = edit["file"]
            if name not in files:
                with open(os.path.join(directory, name), encoding="utf-8") as source:
                    files[name] = source.read()
            found = files[name].count(edit["search"])
            if found != 1:
                faults.append(f"{mutation['name']}: {name} has {found} times: {edit['search']}")
            replacement = re.sub(r"\bMUTANT\b", f"(kMutant == {number})", edit["replace"])
            files[name] = files[name].replace(edit["search"], replacement)
    for name, text in files.items():
        once = "#pragma once\n" in text
        files[name] = text.replace("#pragma once\n", "#pragma once\n" + SWITCH) if once else SWITCH + text
    return files, faults


def check(mutations):
    faults = edited(mutations, ROOT)[1]
    for fault in faults:
        print(fault)
    print(f"{len(mutations)} mutations, {len(faults)} edits that do not fit")
    return 1 if faults else 0


def copy_tree(directory, mutations):
    """Copies and mutates the files that git lists. Unchanged files keep their timestamps."""
    names = subprocess.run(["git", "ls-files", "--cached", "--others", "--exclude-standard"],
                           cwd=ROOT, check=True, capture_output=True, text=True).stdout.split("\n")
    files, faults = edited(mutations, ROOT)
    if faults:
        sys.exit("\n".join(faults))
    for name in filter(None, names):
        source, target = os.path.join(ROOT, name), os.path.join(directory, name)
        if not os.path.isfile(source):
            continue
        with open(source, "rb") as original:
            text = files[name].encode() if name in files else original.read()
        if os.path.exists(target):
            with open(target, "rb") as present:
                if present.read() == text:
                    continue
        os.makedirs(os.path.dirname(target), exist_ok=True)
        with open(target, "wb") as copy:
            copy.write(text)
        shutil.copymode(source, target)


def processor_seconds(session):
    """Sums the CPU time of a session's remaining processes."""
    ticks = 0
    for path in glob.glob("/proc/[0-9]*/stat"):
        try:
            with open(path, encoding="ascii", errors="replace") as stat:
                fields = stat.read().rpartition(")")[2].split()
        except OSError:
            continue  # It has ended.
        if int(fields[3]) == session:
            ticks += sum(int(fields[i]) for i in range(11, 15))
    return ticks / os.sysconf("SC_CLK_TCK")


class Limit(threading.Thread):
    """Ends a session that we started once it has used its processor time, or when told to."""

    def __init__(self, process, seconds):
        super().__init__(daemon=True)
        self.process = process
        self.seconds = seconds
        self.over = threading.Event()
        self.start()

    def run(self):
        while not self.over.wait(0.5):
            if processor_seconds(self.process.pid) > self.seconds:
                break
        self.kill()

    def kill(self):
        if self.process.returncode is None:
            try:
                os.killpg(self.process.pid, signal.SIGKILL)
            except ProcessLookupError:
                pass

    def end(self):
        self.over.set()
        self.join()


def play(command: list[str], environment: dict[str, str], seconds_max: float) -> tuple[int | None, str, float]:
    """Returns the exit code of a campaign, or None if its processor time is up, its output, and that time."""
    before = os.times()
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        with subprocess.Popen(command, env=environment, stdout=output, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            try:
                while (code := process.poll()) is None and processor_seconds(process.pid) <= seconds_max:
                    time.sleep(0.5)
            finally:
                process.terminate()
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(STOP_SECONDS)
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        after = os.times()
        seconds = after.children_user + after.children_system - before.children_user - before.children_system
        output.seek(0)
        return code, output.read(), seconds_max if code is None else seconds


class Bench:
    """The mutated copy of the tree, and its programs."""

    def __init__(self, directory, options, kinds):
        self.directory = directory
        self.options = options
        self.environment = dict(os.environ)
        for name in ("LOOM_SEED", "SEED"):
            self.environment.pop(name, None)
        if shutil.which("ccache"):
            self.environment.update(CMAKE_CXX_COMPILER_LAUNCHER="ccache", CCACHE_BASEDIR=directory,
                                    CCACHE_NOHASHDIR="1")
        build = os.path.join(directory, "build", options.preset)
        self.programs = {kind: os.path.join(build, PROGRAMS.get(kind, f"tests/{kind}_test")) for kind in kinds}
        self.run_quietly(["cmake", "--preset", options.preset, "-DCMAKE_COMPILE_WARNING_AS_ERROR=OFF"])
        self.run_quietly(["cmake", "--build", build, f"-j{options.jobs}", "--target",
                          *(os.path.basename(program) for program in self.programs.values()),
                          *(CAMPAIGN_TOOLS if "campaign" in kinds else ())])

    def run_quietly(self, command):
        result = subprocess.run(command, cwd=self.directory, env=self.environment,
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        if result.returncode != 0:
            sys.exit(f"{' '.join(command)}\n{result.stdout[-4000:]}")

    @functools.cache
    def passes_without(self, *command):
        return subprocess.run(command, env=self.environment, stdout=subprocess.DEVNULL,
                              stderr=subprocess.DEVNULL).returncode == 0

    def try_mutation(self, mutation, number):
        """Returns (seconds, seed, what) of the first find, or None."""
        kind = mutation.get("run", "cluster")
        program = self.programs[kind]
        mutated = {**self.environment, "LOOM_MUTANT": str(number)}
        if kind == "campaign":
            return self.run_campaign(["--binary", program, *mutation["options"].split()], mutated)
        if kind != "cluster":
            cases = mutation.get("cases", "raft:*,core:*,replica:*")
            return self.run_tests([program, "--abort-after=1", f"--test-case={cases}"], mutated)
        faults = mutation.get("faults", self.options.fault)
        arguments = ["--fault", faults] if faults else []
        if mutation["edit"]:
            arguments += ["--only", mutation.get("with", "registers")]
        for option in ("without", "nodes"):
            if option in mutation:
                arguments += [f"--{option}", mutation[option]]
        if mutation.get("leaders"):
            arguments.append("--leaders")
        command = [program, "--seconds", "1000000", "--jobs", str(self.options.jobs), *arguments]
        return self.watch(command, mutated, re.compile(r"^VIOLATION, seed (\d+), (.*)"),
                          lambda find: self.passes_without(program, "--seed", find[1], *arguments),
                          self.options.seconds)

    def run_campaign(self, options: list[str], environment: dict[str, str]) -> Find | None:
        """Plays one run after the other, until one fails whose replay passes without the mutation."""
        runner = os.path.join(self.directory, "tests/run")
        command = [runner, "campaign", "--preset", self.options.preset, "--runs", "1", "--stop-at-finding", *options]
        used = 0.0
        while used < self.options.seconds:
            code, output, seconds = play(command, environment, self.options.seconds - used)
            used += seconds
            if code in (0, None):
                continue
            replay = re.search(r"^replay: tests/run (.*--seed=(\d+).*)", output, re.MULTILINE)
            if code != 1 or not replay:
                sys.exit(f"{output[-4000:]}\nthe campaign cannot run: {shlex.join(command)}")
            finding = CAMPAIGN_FINDING.search(output)
            what = finding[1] if finding else output[:replay.start()].rstrip().splitlines()[-1]
            if self.passes_without(runner, *shlex.split(replay[1])):
                return used, replay[2], what
            print(f"seed {replay[2]} also fails without the mutation: {what}", flush=True)
        return None

    def run_tests(self, command, environment):
        """Runs the unit tests with their whole fixed list of seeds."""
        before = os.times()
        result = subprocess.run(command, env=environment, stdout=subprocess.PIPE,
                                stderr=subprocess.STDOUT, text=True, errors="replace")
        after = os.times()
        if result.returncode == 0 or not self.passes_without(*command):
            return None
        what = re.search(r"ERROR: (.*)", result.stdout)
        assertion = re.search(r"Assertion `.*' failed", result.stdout)
        seed = re.search(r"seed := (\d+)", result.stdout)
        seconds = (after.children_user - before.children_user) + (after.children_system - before.children_system)
        reason = assertion[0] if assertion else what[1] if what else "ended badly"
        return seconds, seed[1] if seed else "-", self.shorten(reason)

    def watch(self, command, environment, pattern, counts, seconds):
        """Runs the command until its output has a match of `pattern` that `counts` accepts, or time is up."""
        process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE,
                                   stderr=subprocess.STDOUT, text=True, errors="replace",
                                   start_new_session=True)
        limit = Limit(process, seconds)
        found, reason = None, ""
        for line in process.stdout:
            assertion = re.search(r"(\S+?:\d+): .*(Assertion `.*' failed)", line)
            if assertion:
                reason = f"{assertion[2]} at {os.path.basename(assertion[1])}"
            elif re.search(r"values: (REQUIRE|CHECK)", line):
                reason = line.strip()
            match = pattern.match(line)
            if not match:
                continue
            what = match[2] or ""
            if reason and (not what or "assertion" in what or "SIGABRT" in what):
                what = reason
            find = (processor_seconds(process.pid), match[1] or "?", self.shorten(what))
            if counts(find):
                found = find
                break
            print(f"seed {find[1]} also fails without the mutation: {find[2]}", flush=True)
        limit.end()
        process.stdout.close()
        if process.wait() == 2:
            sys.exit(f"the simulator refuses: {' '.join(command)}")
        return found

    @staticmethod
    def shorten(what):
        what = re.sub(r"^at \d+ ms: ", "", what.strip())
        return what if len(what) <= 110 else what[:107] + "..."


def report(results):
    found = [row for row in results if row[1]]
    print(f"\n{len(found)} of {len(results)} found")
    for mutation, find in results:
        where = f"{find[0]:6.1f} s  seed {find[1]:>16}  {find[2]}" if find else "  NOT FOUND"
        print(f"  {mutation['name']:44} {where}")


def run(all_mutations, mutations, options):
    with tempfile.TemporaryDirectory(prefix="loom-mutate-") as temporary:
        directory = os.path.abspath(options.directory or temporary)
        os.makedirs(directory, exist_ok=True)
        copy_tree(directory, all_mutations)
        bench = Bench(directory, options, sorted({m.get("run", "cluster") for m in mutations}))
        results = []
        for mutation in mutations:
            number = all_mutations.index(mutation) + 1 if mutation in all_mutations else 0
            find = bench.try_mutation(mutation, number)
            results.append((mutation, find))
            said = (f"found after {find[0]:.1f} s by seed {find[1]}: {find[2]}" if find
                    else f"not found in {options.seconds} s")
            print(f"{mutation['name']}: {said}", flush=True)
        report(results)
        return results


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*")
    parser.add_argument("--list", action="store_true")
    parser.add_argument("--check", action="store_true")
    parser.add_argument("--seconds", type=int, default=120)
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--directory")
    parser.add_argument("--preset", default="release")
    parser.add_argument("--fault")
    options = parser.parse_args()

    mutations = all_mutations = read_table()
    if options.list:
        for mutation in mutations:
            print(f"{mutation['name']:44} {mutation['breaks']}")
        return 0
    if options.check:
        return check(mutations)
    if options.names:
        known = {mutation["name"]: mutation for mutation in mutations}
        known["none"] = {"name": "none", "breaks": "nothing", "edit": []}
        unknown = [name for name in options.names if name not in known]
        if unknown:
            sys.exit(f"no such mutation: {', '.join(unknown)}")
        mutations = [known[name] for name in options.names]
    results = run(all_mutations, mutations, options)
    return 0 if all((find is not None) == (mutation["name"] != "none")
                    for mutation, find in results) else 1


if __name__ == "__main__":
    sys.exit(main())
