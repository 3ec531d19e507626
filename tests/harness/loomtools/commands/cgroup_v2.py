"""Runs a command under control groups of version 2, in QEMU with Debian's kernel. Exits as the command does.

  tests/run cgroup-v2 tests/run campaign --plain check=work aged=cache --rounds 10 --timeout 600
  tests/run cgroup-v2 --cpus 2 tests/run campaign --plain check=replies aged=store tiering=yes --rounds 15

It needs Debian on x86-64 with qemu-system-x86, busybox-static and e2fsprogs, and downloads the kernel to build/kernel.
The guest reads this machine's files, and writes only to its own disk at TMPDIR. Its only network is loopback.
Without /dev/kvm, QEMU emulates the processor.
"""

import argparse
import lzma
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import tempfile

from loomtools.server import ROOT

KERNEL = pathlib.Path(ROOT, "build", "kernel")
MODULES = ("virtio_pci", "virtio_blk", "9pnet_virtio", "9p", "crc32c_generic", "ext4")
PROGRAMS = ("qemu-system-x86_64", "busybox", "mkfs.ext4", "apt-get")
DISK_BYTES = 32 << 30  # The file is sparse.
SKIPPED = 77
# The command stays in the root group, because no other group may have both processes and limited children.
INIT = """#!/busybox sh
set -e
/busybox mkdir /bin /host
/busybox --install -s /bin
for module in /*.ko; do insmod "$module"; done
mount -t 9p -o ro,trans=virtio,version=9p2000.L,cache=loose,msize=512000 host /host
mount -t proc proc /host/proc
mount -t sysfs sysfs /host/sys
mount -t devtmpfs dev /host/dev
mkdir /host/dev/shm /host/dev/pts
mount -t tmpfs shm /host/dev/shm
mount -t devpts pts /host/dev/pts
mount -t ext4 -o noinit_itable /host/dev/vda /host/var/tmp
mount -t cgroup2 cgroup /host/sys/fs/cgroup
echo +memory > /host/sys/fs/cgroup/cgroup.subtree_control
ip link set lo up
ulimit -n 65536
set +e
chroot /host {command}
echo $? > /host/dev/ttyS1
poweroff -f
"""


def install_kernel() -> pathlib.Path:
    """Returns the folder with the files of the kernel's package."""
    files = KERNEL / "files"
    if not files.exists():
        KERNEL.mkdir(parents=True, exist_ok=True)
        depends = subprocess.check_output(["apt-cache", "depends", "linux-image-amd64"], text=True)
        package = re.findall(r"linux-image-\d\S+", depends)[0]
        subprocess.run(["apt-get", "download", package], cwd=KERNEL, check=True)
        subprocess.run(["dpkg-deb", "--extract", max(KERNEL.glob(f"{package}_*.deb")), KERNEL / "partial"], check=True)
        (KERNEL / "partial").rename(files)
    return files


def modules_in_order(kernel: pathlib.Path) -> list[bytes]:
    """Each module follows those that it needs. A module without a file is part of the kernel."""
    paths = {path.name.split(".")[0]: path for path in kernel.rglob("*.ko*")}
    found: dict[str, bytes] = {}

    def add(name: str) -> None:
        if name in found or name not in paths:
            return
        stored = paths[name].read_bytes()
        module = lzma.decompress(stored) if paths[name].suffix == ".xz" else stored
        for needed in re.findall(rb"depends=([^\0]*)", module)[0].decode().split(","):
            add(needed)
        found[name] = module
    for name in MODULES:
        add(name)
    return list(found.values())


def initial_files(folder: pathlib.Path, kernel: pathlib.Path, command: list[str]) -> bytes:
    """Returns the guest's initramfs."""
    folder.mkdir()
    shutil.copy(str(shutil.which("busybox")), folder)
    for number, module in enumerate(modules_in_order(kernel)):
        (folder / f"{number:02}.ko").write_bytes(module)
    variables = [f"{name}={value}" for name, value in os.environ.items() if re.match("PATH$|REDIS_PEERS$|LOOM", name)]
    words = ["/usr/bin/env", "--chdir", os.getcwd(), "TMPDIR=/var/tmp", *variables, *command]
    (folder / "init").write_text(INIT.format(command=shlex.join(words)))
    (folder / "init").chmod(0o755)
    return subprocess.check_output(["busybox", "cpio", "-o", "-H", "newc"], cwd=folder,
                                   input="\n".join(os.listdir(folder)).encode())


def run(options: argparse.Namespace, folder: pathlib.Path) -> int:
    kernel = install_kernel()
    (folder / "initramfs").write_bytes(initial_files(folder / "files", kernel, options.command))
    with open(folder / "disk", "wb") as disk:
        disk.truncate(DISK_BYTES)
    subprocess.run(["mkfs.ext4", "-q", folder / "disk"], check=True)
    uses_kvm = os.access("/dev/kvm", os.W_OK) and not options.emulate
    processor = ["-accel", "kvm", "-cpu", "host"] if uses_kvm else ["-cpu", "Westmere"]
    subprocess.run(["qemu-system-x86_64", *processor, "-smp", str(options.cpus), "-m", str(options.memory_mb),
                    "-nodefaults", "-nic", "none", "-display", "none", "-no-reboot",
                    "-kernel", str(next(kernel.glob("boot/vmlinuz-*"))), "-initrd", "initramfs",
                    "-append", "console=ttyS0 quiet panic=-1 mitigations=off",
                    "-serial", "stdio", "-serial", "file:status",
                    "-drive", "file=disk,format=raw,if=virtio,cache=unsafe",
                    "-virtfs", "local,path=/,mount_tag=host,security_model=none,readonly=on,multidevs=remap"],
                   cwd=folder, stdin=subprocess.DEVNULL, check=True)
    status = (folder / "status").read_text().strip()
    if not status:
        sys.exit("the guest has stopped before the command ended")
    return int(status)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--cpus", type=int, default=1)
    parser.add_argument("--memory-mb", type=int, default=4096)
    parser.add_argument("--emulate", action="store_true", help="without KVM, which can be very slow when it is nested")
    parser.add_argument("command", nargs=argparse.REMAINDER)
    options = parser.parse_args()
    if not options.command:
        parser.error("a command is needed")
    if missing := [program for program in PROGRAMS if not shutil.which(program)]:
        print(f"skipped: not installed: {', '.join(missing)}")
        return SKIPPED
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # QEMU must end too.
    with tempfile.TemporaryDirectory(prefix="loomcache-guest-") as folder:
        return run(options, pathlib.Path(folder))


if __name__ == "__main__":
    sys.exit(main())
