"""Keeps a Kubernetes apart from the machine: it reaches no other host or socket, and leaves no process or mount."""

import os
import signal
import subprocess
from pathlib import Path

NODE_ADDRESS = "10.99.0.1"
DNS_ADDRESS = "10.96.0.10"
UNSHARE = ["unshare", "--net", "--mount", "--uts", "--ipc", "--pid", "--mount-proc", "--kill-child"]
# Set inside the namespaces. Names the control group for the pods.
CGROUP = "LOOM_KUBERNETES_CGROUP"
# The kubelet would set these for the whole machine, so it gets files that have its values already.
KERNEL_SETTINGS = {"vm/overcommit_memory": 1, "vm/panic_on_oom": 0, "kernel/panic": 10, "kernel/panic_on_oops": 1,
                   "kernel/keys/root_maxkeys": 1000000, "kernel/keys/root_maxbytes": 25000000}


def is_possible() -> bool:
    return (os.geteuid() == 0 and os.access("/sys/fs/cgroup", os.W_OK)
            and subprocess.run([*UNSHARE, "true"], capture_output=True, check=False).returncode == 0)


def run_inside(command: list[str], environment: dict[str, str]) -> int:
    """Runs the command in new namespaces. When the command or this process ends, the kernel ends all in them."""
    name = f"loomcache-kubernetes-{os.getpid()}"
    mounts = [line.split() for line in Path("/proc/mounts").read_text().splitlines()]
    groups = {Path(mount[1], name) for mount in mounts if mount[2] in ("cgroup", "cgroup2")}
    try:
        for group in groups:
            group.mkdir()
        with subprocess.Popen(["setpriv", "--pdeathsig=KILL", *UNSHARE, "catatonit", "--", *command],
                              env=environment | {CGROUP: name}, stdin=subprocess.DEVNULL) as process:
            def end(*_: object) -> None:
                # unshare returns only when the namespace is empty, and then the groups can be removed.
                for child in Path(f"/proc/{process.pid}/task/{process.pid}/children").read_text().split():
                    os.kill(int(child), signal.SIGTERM)

            signal.signal(signal.SIGTERM, end)
            signal.signal(signal.SIGINT, end)
            return process.wait()
    finally:
        for group in groups:
            for folder, _, _ in os.walk(group, topdown=False):
                os.rmdir(folder)


def _run(*command: str | Path) -> None:
    subprocess.run(command, check=True)


def _cover(path: Path, text: str) -> None:
    cover = Path("/run", "cover-" + path.name)
    cover.write_text(text)
    _run("mount", "--bind", cover, path)


def furnish() -> None:
    """Gives the new namespaces their addresses and mounts."""
    assert os.getppid() == 1, "this must not change the machine's own namespaces"
    for folder in ("/run", "/var/lib", "/var/log"):
        _run("mount", "-t", "tmpfs", "none", folder)
    resolver = Path("/etc/resolv.conf").resolve()
    if resolver.is_relative_to("/run"):
        resolver.parent.mkdir(parents=True, exist_ok=True)
        resolver.touch()
    _cover(resolver, f"nameserver {DNS_ADDRESS}\nsearch cluster.local\n")
    for setting, value in KERNEL_SETTINGS.items():
        if Path("/proc/sys", setting).exists():
            _cover(Path("/proc/sys", setting), f"{value}\n")
    _run("mount", "--make-rshared", "/")
    # Addresses of Services need a route. Both ends of its link are in this namespace, so it leads nowhere.
    for line in ("link set lo up", f"address add {DNS_ADDRESS}/32 dev lo", "link add node type veth peer name nowhere",
                 f"address add {NODE_ADDRESS}/24 dev node", "link set node up", "link set nowhere up",
                 "route add default dev node"):
        _run("ip", *line.split())
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
