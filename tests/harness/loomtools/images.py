"""Builds container images without a registry. They stay under build/image, apart from the machine's own. Needs root."""

import hashlib
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

from .distribution import find_mirror, install_toolchain, micromamba

ROOT = Path(__file__).resolve().parents[3]
WORK = ROOT / "build/image"
STORE = ["--root", str(WORK / "storage"), "--runroot", str(WORK / "run"), "--storage-driver", "overlay"]
SUITE = "bookworm"
BASE = "docker.io/library/debian:12"
MICROMAMBA = "docker.io/mambaorg/micromamba:2"
# Reuse earlier compilations through ccache, without changing the Dockerfile.
CCACHE = ["CMAKE_CXX_COMPILER_LAUNCHER=ccache", "CCACHE_DIR=/ccache", "CCACHE_BASEDIR=/src", "CCACHE_NOHASHDIR=1",
          "CCACHE_MAXSIZE=20G"]


def _run(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        sys.exit(f"{result.stdout[-4000:]}{result.stderr[-4000:]}FAILED: {' '.join(map(str, command))}")
    return result.stdout.strip()


def buildah(*arguments: str | Path) -> str:
    return _run("unshare", "--net", "--mount", "buildah", *STORE, *arguments)


def from_files(name: str, source: Path, destination: str, *configuration: str) -> None:
    container = buildah("from", "scratch")
    buildah("add", "--quiet", container, source, destination)
    buildah("config", *configuration, container)
    buildah("commit", "--quiet", "--rm", container, name)


def make_base(mirror: str | None, again: bool = False) -> None:
    """Makes the Dockerfile's base image, unless it exists. It has the build's tools, so a build fetches nothing."""
    packages = ["ccache", *_run(ROOT / "tools/setup", "--build", "--print").split()]
    name = "localhost/base:" + hashlib.sha256(" ".join([SUITE, *packages]).encode()).hexdigest()[:12]
    WORK.mkdir(parents=True, exist_ok=True)
    if again or name not in buildah("images", "--format", "{{.Name}}:{{.Tag}}").split():
        mirror = mirror or find_mirror(SUITE, [])
        if not mirror:
            sys.exit(f"this machine's apt knows no {SUITE}; name a mirror with --mirror")
        print("making the base image with debootstrap, which takes some minutes", flush=True)
        folder = WORK / "base"
        shutil.rmtree(folder, ignore_errors=True)
        _run("unshare", "--mount", "debootstrap", "--variant=minbase", "--include=" + ",".join(packages), SUITE, folder,
             mirror)
        install_toolchain(folder, ROOT)
        for unneeded in ("dev", "var/cache/apt/archives"):
            shutil.rmtree(folder / unneeded)
        from_files(name, folder, "/", *(f"--env={setting}" for setting in CCACHE))
        shutil.rmtree(folder)
    buildah("tag", name, BASE)
    from_files(MICROMAMBA, micromamba(), "/bin/micromamba", "--workingdir=/")


def build(name: str, source: Path = ROOT, programs: Path | None = None) -> None:
    """Builds the Dockerfile of `source`. With `programs`, the step that compiles copies from that folder instead."""
    cache = Path(os.environ.get("CCACHE_DIR") or Path.home() / ".cache/ccache")
    cache.mkdir(parents=True, exist_ok=True)
    options = [f"--volume={cache}:/ccache"]
    if programs:
        copy = "RUN install -Dt build/release/tools /given/* && mv build/release/tools/loomcache build/release"
        text, count = re.subn("^RUN cmake .*", copy, (source / "Dockerfile").read_text(), flags=re.MULTILINE)
        assert count == 1, "the Dockerfile compiles in one step"
        (WORK / "Dockerfile").write_text(text)
        options = [f"--file={WORK}/Dockerfile", *(f"--volume={path}:/given/{path.name}:ro" for path in find(programs))]
    buildah("bud", "--isolation=chroot", "--pull=never", *options, "--tag", name, source)


def find(programs: Path) -> list[Path]:
    """The image's two programs, in a build folder or side by side."""
    admin = programs / "tools/loomcache-admin"
    return [programs / "loomcache", admin if admin.exists() else programs / admin.name]


def export(name: str, archive: Path) -> None:
    """Moves the image out of the store."""
    partial = archive.with_suffix(".part")
    partial.unlink(missing_ok=True)
    buildah("push", "--quiet", name, f"docker-archive:{partial}:{name}")
    buildah("rmi", name)
    partial.rename(archive)
