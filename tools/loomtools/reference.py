"""The redis-server that replies are compared with."""

import shutil
import subprocess

SERIES = "7.0"  # Later ones word errors and print numbers differently.


def is_comparable(program: str = "redis-server") -> bool:
    """Whether its replies must equal ours. Prints the reason if not."""
    if shutil.which(program) and f" v={SERIES}." in subprocess.check_output([program, "--version"], text=True):
        return True
    print(f"skipped: comparing replies needs Redis {SERIES}, and {program} is missing or another version")
    return False
