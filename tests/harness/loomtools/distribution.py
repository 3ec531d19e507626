"""A minimal root file system of a distribution, with a clone of the repository, and commands that run in it."""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import BinaryIO

# Debian 12, Debian 13 and Ubuntu 24.04: the debootstrap script, and the components that have our dependencies.
SUITES = {"bookworm": ("sid", "main"), "trixie": ("sid", "main"), "noble": ("gutsy", "main,universe")}
PATH = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

# Runs in new mount and process namespaces, so that no mount and no process outlives the command. pivot_root rather
# than chroot: tests create namespaces of their own, which the kernel restricts in a chroot. The shell stays
# process 1, to collect orphans.
ENTER = """
set -e
mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount --rbind /sys sys
mount --rbind /dev dev
pivot_root . mnt
umount --lazy /mnt
cd /src
"$@"
exit
"""


def _output(*command: str) -> str:
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout


def find_mirror(suite: str, named: list[str]) -> str | None:
    """Returns the first mirror that serves the suite. Tries `named`, then this machine's mirrors."""
    rows = _output("apt-get", "indextargets", "--format", "$(LABEL) $(REPO_URI)").splitlines()
    known = [row.split()[-1] for row in rows if re.fullmatch(r"(Debian|Ubuntu) \S+", row)]
    for mirror in dict.fromkeys(named + known):
        with tempfile.TemporaryDirectory() as folder:
            release = f"{mirror.rstrip('/')}/dists/{suite}/Release"
            fetch = ["/usr/lib/apt/apt-helper", "download-file", release, f"{folder}/Release"]
            if subprocess.run(fetch, capture_output=True, check=False).returncode == 0:
                return mirror
    return None


def micromamba() -> Path:
    return Path(shutil.which("micromamba") or sys.exit("a fresh root gets its compiler through micromamba: install it"))


def install_toolchain(root: Path, repository: Path) -> None:
    """The root reaches conda-forge in the same way as this machine."""
    for program in micromamba(), repository / "tools/toolchain":
        shutil.copy(program, root / "usr/local/bin")
    for name in "etc/hosts", "etc/ssl/certs/ca-certificates.crt":
        shutil.copy(Path("/", name), root / name)
    subprocess.run(["unshare", "--mount", "--root", root, "--mount-proc", "--pid", "--fork", "toolchain"],
                   env={**os.environ, "PATH": PATH}, check=True)


class Root:
    """Commands run in `checkout` and write to `log`. `pristine` is a copy of the root in which nothing has run."""

    def __init__(self, folder: Path, log: BinaryIO) -> None:
        self.path = folder / "root"
        self.pristine = folder / "pristine"
        self.checkout = self.path / "src"
        self.log = log

    def create(self, suite: str, mirror: str, repository: Path) -> None:
        script, components = SUITES[suite]
        self._run_outside("unshare", "--mount", "debootstrap", "--variant=minbase", f"--components={components}",
                          suite, self.pristine, mirror, script)
        # The root reaches the mirror in the same way as this machine.
        shutil.copy("/etc/hosts", self.pristine / "etc")
        options = re.findall(r"^Acquire::(?:https?::|Check-).*\n", _output("apt-config", "dump"), re.MULTILINE)
        (self.pristine / "etc/apt/apt.conf.d/90host").write_text("".join(options))
        self._run_outside("cp", "--archive", self.pristine, self.path)
        self._run_outside("git", "clone", "--quiet", repository.as_uri(), self.checkout)
        self.run("tools/setup", "--build")
        install_toolchain(self.path, repository)

    @contextlib.contextmanager
    def start(self, *command: str) -> Iterator[subprocess.Popen]:
        """Leaving the context ends the command and all that it started."""
        environment = {name: value for name, value in os.environ.items() if name.lower().endswith("_proxy")}
        environment.update(PATH=PATH, HOME="/root", LANG="C.UTF-8")
        if authorities := os.environ.get("NODE_EXTRA_CA_CERTS"):  # npm trusts the same proxy as on this machine.
            shutil.copy(authorities, self.path / "etc/host-authorities.crt")
            environment["NODE_EXTRA_CA_CERTS"] = "/etc/host-authorities.crt"
        enter = ["unshare", "--mount", "--pid", "--kill-child", "bash", "-c", ENTER, str(self.path)]
        with subprocess.Popen([*enter, *command], env=environment, stdin=subprocess.DEVNULL, stdout=self.log,
                              stderr=self.log) as process:
            try:
                yield process
            finally:
                process.kill()

    def run(self, *command: str) -> None:
        with self.start(*command) as process:
            if process.wait() != 0:
                raise subprocess.CalledProcessError(process.returncode, command)

    def _run_outside(self, *command: str | Path) -> None:
        subprocess.run(command, check=True, stdout=self.log, stderr=self.log)
