"""Cross-compiles the last commit for arm64 in a fresh root of Debian 13, and tests it under QEMU. Needs root.

  data    single servers and clusters open what x86-64 has written, and the other way round
  units   the unit tests

QEMU orders memory accesses as this machine does, so it shows no missing barrier.
The root and the log stay in build/arm64, and the next run continues there.
"""

import argparse
import os
import shutil
import subprocess
import sys
from pathlib import Path

from loomtools import server
from loomtools.distribution import Root, find_mirror

REPOSITORY = Path(server.ROOT)
WORK = REPOSITORY / "build" / "arm64"
SUITE = "trixie"
FIXTURE = "tests/compatibility/upgrades/fixture.py"
INSTALL = """
dpkg --add-architecture arm64
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends \
    clang g++-aarch64-linux-gnu pkgconf:arm64 qemu-user python3 iproute2 \
    $(tools/setup --run --print | grep -E '^lib|-dev$' | sed -E '/libjs|doctest|cli11|nlohmann/!s/$/:arm64/')
"""
# Debian 13 has no GCC 16 for arm64, so clang compiles.
# -Og halves the time of the build. It cannot inline what xxHash demands.
CONFIGURE = """
mkdir -p build
echo 'add_compile_options(-Og -DXXH_NO_INLINE_HINTS)' >build/quick.cmake
printf '#!/bin/sh\\nexec qemu-aarch64 /src/build/release/loomcache "$@"\\n' >build/emulated
chmod +x build/emulated
cmake --preset release -DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 \
    -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_CXX_COMPILER_TARGET=aarch64-linux-gnu \
    -DPKG_CONFIG_EXECUTABLE=/usr/bin/aarch64-linux-gnu-pkg-config \
    -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64 -DCMAKE_PROJECT_INCLUDE=/src/build/quick.cmake
"""
RUN_UNITS = """
cd build/release/tests
status=0
for folder; do
  qemu-aarch64 ./"$folder"_test
  code=$?
  echo "unit.$folder exits with $code"
  [ $code = 0 ] || [ $code = 77 ] || status=1
done
exit $status
"""


def prepare(root: Root, mirrors: list[str]) -> None:
    if not root.checkout.exists():
        subprocess.run([REPOSITORY / "tools" / "setup", "--distributions"], check=True)
        mirror = find_mirror(SUITE, mirrors) or sys.exit(f"no mirror serves {SUITE}; name one with --mirror")
        for unfinished in root.path, root.pristine:
            shutil.rmtree(unfinished, ignore_errors=True)
        root.create(SUITE, mirror, REPOSITORY)
    for command in ("fetch", "origin", "HEAD"), ("reset", "--hard", "FETCH_HEAD"):
        subprocess.run(["git", "-C", root.checkout, *command, "--quiet"], check=True)
    root.run("sh", "-ec", INSTALL + CONFIGURE)


def exchange_data(root: Root, native: str) -> None:
    def run_native(action: str, archive: str) -> None:
        subprocess.run([sys.executable, REPOSITORY / FIXTURE, action, native, root.checkout / archive], check=True,
                       stdout=root.log, stderr=root.log)

    root.run("tools/build", "release", "loomcache")
    run_native("record", "build/x86-64.tar.xz")
    root.run("tests/run", FIXTURE, "check", "build/emulated", "build/x86-64.tar.xz")
    root.run("tests/run", FIXTURE, "record", "build/emulated", "build/arm64.tar.xz")
    run_native("check", "build/arm64.tar.xz")


def run_units(root: Root, only: list[str]) -> None:
    folders = only or sorted({path.parent.name for path in root.checkout.glob("tests/unit/*/*_test.cc")})
    root.run("tools/build", "release", *(folder + "_test" for folder in folders))
    # ctest's time limits are too short for an emulator.
    root.run("sh", "-c", RUN_UNITS, "units", *folders)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("step", choices=["data", "units"])
    parser.add_argument("folders", nargs="*", help="of tests/unit; all by default")
    parser.add_argument("--binary", default=server.loomcache_path(), help="the server for x86-64")
    parser.add_argument("--mirror", action="append", default=[], metavar="URL", help="may be repeated")
    options = parser.parse_args()
    if os.geteuid() != 0:
        print("skipped: debootstrap needs root")
        return 77
    if subprocess.run(["git", "-C", REPOSITORY, "diff", "--quiet", "HEAD"], check=False).returncode != 0:
        print("skipped: it would not test the changes that are not committed")
        return 77
    WORK.mkdir(parents=True, exist_ok=True)
    log_path = WORK / f"{options.step}.log"
    print(f"the output goes to {log_path}", flush=True)
    with log_path.open("wb") as log:
        root = Root(WORK, log)
        try:
            prepare(root, options.mirror)
            if options.step == "data":
                exchange_data(root, options.binary)
            else:
                run_units(root, options.folders)
        except subprocess.CalledProcessError:
            print(log_path.read_text(errors="replace")[-4000:])
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
