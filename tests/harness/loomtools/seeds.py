"""The seed of a randomised test."""

import os
import random


def choose_seed(limit: int = 1 << 30) -> int:
    """Returns SEED, which tools/test sets except for the long tests. Without it, returns a fresh seed below `limit`."""
    return int(os.environ.get("SEED") or random.SystemRandom().randrange(1, limit))
