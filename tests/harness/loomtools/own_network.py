"""A network namespace for this program alone: its ports are free, and nothing else can be reached."""

import os
import subprocess
import sys

MARK = "LOOM_OWN_NETWORK"


def enter() -> None:
    """Re-executes this program in a private namespace. Continues without one if the system refuses."""
    if os.environ.get(MARK):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        return
    wrapper = ["unshare", "--net"] + ([] if os.geteuid() == 0 else ["--map-root-user"])
    if subprocess.run([*wrapper, "true"], capture_output=True, check=False).returncode == 0:
        os.environ[MARK] = "1"
        os.execvp("unshare", [*wrapper, sys.executable, os.path.abspath(sys.argv[0]), *sys.argv[1:]])
