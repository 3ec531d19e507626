"""Tries README's commands and the package in a fresh root of each supported distribution.

It takes the last commit. The package is built, installed, upgraded and purged. Needs root.

A suite comes from a mirror that this machine's apt uses, or from --mirror. If none serves it, it is skipped,
or fails if it was named. Logs, and the root of a suite that failed, stay in build/distributions.
"""

import argparse
import os
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

from loomtools import server
from loomtools.distribution import SUITES, Root, find_mirror
from loomtools.ports import free_ports

REPOSITORY = Path(server.ROOT)
WORK = REPOSITORY / "build" / "distributions"
START_SECONDS_MAX = 3600


def answers_ping(port: int) -> bool:
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=5) as connection:
            connection.sendall(b"PING\r\n")
            return connection.recv(16) == b"+PONG\r\n"
    except OSError:
        return False


def run_server(root: Root) -> None:
    """Returns at the first PONG."""
    port = free_ports(1)
    deadline = time.monotonic() + START_SECONDS_MAX
    with root.start("tools/run", "--port", str(port), "--bind", "127.0.0.1") as process:
        while not answers_ping(port):
            if process.poll() is not None or time.monotonic() > deadline:
                raise subprocess.SubprocessError("no PONG")
            time.sleep(0.2)


def run_tests(root: Root) -> None:
    root.run("tools/test")


def try_package(root: Root) -> None:
    """Installs into a second root, where no library is left over from the build."""
    root.run("tools/package")
    (package,) = root.checkout.glob("build/*/loomcache_*.deb")
    subprocess.run([REPOSITORY / "tests/deployment/package" / "lifecycle", root.pristine, package], check=True,
                   stdout=root.log, stderr=root.log)


STEPS = {"run": run_server, "test": run_tests, "package": try_package}


def check(suite: str, mirror: str, steps: list[str], keep: bool) -> bool:
    folder = WORK / suite
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    log_path = WORK / f"{suite}.log"
    step = "debootstrap"
    print(f"{suite}: {step}; the output goes to {log_path}", flush=True)
    with log_path.open("wb") as log:
        try:
            root = Root(folder, log)
            root.create(suite, mirror, REPOSITORY)
            for step in steps:
                began = time.monotonic()
                STEPS[step](root)
                print(f"{suite}: {step} passed in {time.monotonic() - began:.0f} s", flush=True)
        except subprocess.SubprocessError:
            print(f"{suite}: {step} FAILED; see {log_path}", flush=True)
            return False
    if not keep:
        shutil.rmtree(folder)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("suites", nargs="*", metavar="suite", help=f"of {', '.join(SUITES)}; all by default")
    parser.add_argument("--mirror", action="append", default=[], metavar="URL", help="may be repeated")
    parser.add_argument("--step", action="append", choices=STEPS, help="only this one; may be repeated")
    parser.add_argument("--keep", action="store_true", help="keep the roots of suites that passed")
    options = parser.parse_args()
    for suite in set(options.suites) - set(SUITES):
        parser.error(f"no suite {suite}; there are {', '.join(SUITES)}")
    if os.geteuid() != 0:
        parser.error("debootstrap needs root")
    subprocess.run([REPOSITORY / "tools" / "setup", "--distributions"], check=True)

    results = []
    for suite in options.suites or SUITES:
        mirror = find_mirror(suite, options.mirror)
        if mirror:
            results.append(check(suite, mirror, options.step or list(STEPS), options.keep))
            continue
        print(f"{suite}: not checked, since no mirror serves it; run apt-get update, or name one with --mirror")
        if options.suites:
            results.append(False)
    if not results or not all(results):
        return 1
    return 0 if len(results) == len(options.suites or SUITES) else 77  # Some were skipped.


if __name__ == "__main__":
    sys.exit(main())
