"""The earlier server that RELEASED_SERVER names: the last release, or 0.1.0 in the nightly run."""

import os
import subprocess
from typing import TypeVar

Case = TypeVar("Case")

RELEASED = os.environ.get("RELEASED_SERVER", "")
IS_0_1_0 = bool(RELEASED) and b"0.1.0" in subprocess.check_output([RELEASED, "--version"])


def only_with_0_1_0(case: Case) -> Case | None:
    """For a test of something that all later releases have."""
    return case if IS_0_1_0 else None
