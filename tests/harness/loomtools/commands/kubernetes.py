"""Builds the image, and follows the manual's procedures on a real Kubernetes while clients write.

  tests/run kubernetes                                       all scenarios
  tests/run kubernetes --programs build/release 'rollback-*' some, with programs that are already compiled

A step fails if an acknowledged write is lost, a client gets an error that the step does not explain, a server ends by
itself, or the cluster does not become healthy. Exits with 0 if no step fails, and with 77 if it cannot run here.

Needs root and micromamba. It installs Debian's etcd and containerd, and conda-forge's Kubernetes. The Kubernetes has
one node, and runs in namespaces without a route to the outside. The last run's logs are in build/kubernetes/logs.
"""

import argparse
import fcntl
import fnmatch
import hashlib
import os
import re
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from loomtools import images
from loomtools.images import ROOT
from loomtools.kubernetes import isolation
from loomtools.kubernetes.cluster import KUBECONFIG, PAUSE_IMAGE, STATE, Cluster
from loomtools.kubernetes.scenarios import ALONE, SCENARIOS
from loomtools.kubernetes.site import Site
from loomtools.resp import ReplyError

WORK = ROOT / "build/kubernetes"
LOGS, DISK = WORK / "logs", WORK / "disk"
RELEASED = DISK / "released"


def parse_options() -> argparse.Namespace:
    def folder(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("patterns", nargs="*", default=["*"], metavar="SCENARIO", help=", ".join(SCENARIOS))
    parser.add_argument("--without", default="", metavar="SCENARIO", help="leaves out those that match")
    parser.add_argument("--programs", type=folder, metavar="FOLDER",
                        help="has loomcache and loomcache-admin, built on Debian 12; otherwise the Dockerfile compiles")
    parser.add_argument("--released-programs", type=folder, metavar="FOLDER", help="the same for the last release")
    parser.add_argument("--source", type=folder, default=ROOT, metavar="FOLDER", help="another checkout to test")
    parser.add_argument("--jobs", type=int, default=3, help="how many scenarios run at once")
    parser.add_argument("--mirror", help="of Debian, where this machine's apt has none of Debian 12")
    options = parser.parse_args()
    options.names = []
    for pattern in options.patterns:
        names = fnmatch.filter(SCENARIOS, pattern) or parser.error(f"no scenario is called {pattern}")
        options.names += [name for name in names if name not in options.names]
    options.names = [name for name in options.names if not fnmatch.fnmatch(name, options.without)]
    if not options.names:
        parser.error("--without leaves no scenario")
    for overlay in (options.source / "k8s/overlays").iterdir():
        assert f"overlay-{overlay.name}" in SCENARIOS, f"{overlay} has no scenario"
    return options


def make_image(role: str, source: Path, programs: Path | None) -> None:
    """An image of given programs is kept until they or their packaging change."""
    (version,) = re.findall(r'appVersion: "(.*)"', (source / "k8s/chart/Chart.yaml").read_text())
    name = f"docker.io/library/loomcache:{version}"
    digest = hashlib.sha256(name.encode())
    packaging = [source / "Dockerfile", source / "tools/packaging/image-root"]
    for path in packaging + (images.find(programs) if programs else []):
        digest.update(path.read_bytes())
    archive = WORK / f"{role}-{digest.hexdigest()[:12]}.tar"
    if not programs or not archive.exists():
        print(f"building {name}", flush=True)
        for old in WORK.glob(f"{role}-*.tar"):
            old.unlink()
        images.build(name, source, programs)
        images.export(name, archive)
    (DISK / archive.name).symlink_to(archive)


def make_images(options: argparse.Namespace) -> None:
    images.make_base(options.mirror)
    images.from_files(PAUSE_IMAGE, Path("/usr/bin/catatonit"), "/pause", '--entrypoint=["/pause", "-P"]')
    images.export(PAUSE_IMAGE, DISK / "pause.tar")
    make_image("tested", options.source, options.programs)
    if fnmatch.filter(options.names, "upgrade-*"):
        (commit,) = re.findall(r"last_release=(\w+)", Path(__file__).with_name("install.sh").read_text())
        RELEASED.mkdir()
        files = subprocess.check_output(["git", "-C", ROOT, "archive", commit])
        subprocess.run(["tar", "--extract", "--directory", RELEASED], input=files, check=True)
        make_image("released", RELEASED, options.released_programs)


def prepare_and_enter(options: argparse.Namespace) -> int:
    if not isolation.is_possible() or not shutil.which("micromamba"):
        print("skipped: this needs root, namespaces, control groups and micromamba")
        return 77
    WORK.mkdir(parents=True, exist_ok=True)
    try:
        fcntl.flock(os.open(WORK, os.O_RDONLY), fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        sys.exit(f"another run uses {WORK}")
    subprocess.run([ROOT / "tools/setup", "--kubernetes"], check=True)
    programs = subprocess.check_output([ROOT / "tests/run", "install", "kubernetes"], text=True).strip()
    for folder in (LOGS, DISK):
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir()
    try:
        make_images(options)
        # Without the user's environment, no program finds a proxy or another cluster.
        return isolation.run_inside([sys.executable, *sys.argv], {
            "PATH": f"{programs}:/usr/sbin:/usr/bin:/sbin:/bin", "HOME": str(STATE), "KUBECONFIG": str(KUBECONFIG),
            "PYTHONPATH": os.environ["PYTHONPATH"]})
    finally:
        shutil.rmtree(DISK)


def play_all(options: argparse.Namespace) -> int:
    began = time.monotonic()
    isolation.furnish()
    cluster = Cluster(LOGS, DISK, list(DISK.glob("*.tar")))
    print(f"Kubernetes {cluster.api('/version')['gitVersion']} runs after {time.monotonic() - began:.0f} s", flush=True)

    def play(name: str) -> Site:
        site = Site(cluster, name, options.source, RELEASED)
        try:
            SCENARIOS[name](site)
        except (AssertionError, OSError, ReplyError, ValueError, subprocess.SubprocessError) as error:
            site.fail(f"{type(error).__name__}: {error}")
        site.close()
        return site

    with ThreadPoolExecutor(options.jobs) as pool:
        sites = list(pool.map(play, [name for name in options.names if name not in ALONE]))
    sites += [play(name) for name in options.names if name in ALONE]
    failed = [site for site in sites if site.faults]
    for site in failed:
        print(f"{site.name} failed; see {site.log}")
    print(f"{'FAILED' if failed else 'passed'}: {len(sites) - len(failed)} of {len(sites)} scenarios passed "
          f"in {time.monotonic() - began:.0f} s")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit((play_all if isolation.CGROUP in os.environ else prepare_and_enter)(parse_options()))
