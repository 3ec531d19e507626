"""Private mount and network namespaces for this program.

The namespaces, devices and mounts created inside disappear with the last process, however it ends. They need no cleanup
and cannot collide with others.
"""

import os
import subprocess
import sys

MARK = "LOOM_CRASH_SANDBOX"


def is_inside():
    return os.environ.get(MARK) == "yes"


def why_not():
    """Why namespaces cannot be made here, or None if they can."""
    if os.geteuid() != 0:
        return "it takes root to make network namespaces"
    if not os.access("/dev/net/tun", os.R_OK | os.W_OK):
        return "there is no /dev/net/tun"
    probe = ("mount -t tmpfs tmpfs /run/netns && ip netns add probe && "
             "ip tuntap add dev probe0 mode tun")
    os.makedirs("/run/netns", exist_ok=True)
    result = subprocess.run(["unshare", "--mount", "--net", "sh", "-c", probe], capture_output=True,
                            text=True)
    return None if result.returncode == 0 else f"namespaces are refused: {result.stderr.strip()}"


def enter(seed):
    """Re-executes this program in the sandbox with this seed. Does not return."""
    os.environ[MARK] = "yes"
    os.execvp("unshare", ["unshare", "--mount", "--net", sys.executable, sys.argv[0],
                          "--seed", str(seed), *sys.argv[1:]])


def prepare():
    """Inside the sandbox, mounts an empty /run/netns and brings the loopback device up."""
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run/netns"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
