"""Waits for a condition, with a deadline."""

import time
from collections.abc import Callable
from typing import TypeVar

POLL_SECONDS = 0.02
T = TypeVar("T")


def poll(read: Callable[[], T], accepts: Callable[[T], object], seconds: float, pause_max: float = 0.1) -> T:
    """Reads until a value is accepted or the time is over. Returns the last value.

    The pause between reads grows from POLL_SECONDS to `pause_max`, so that a long wait takes little processor time.
    """
    began = time.monotonic()
    while not accepts(value := read()) and (waited := time.monotonic() - began) <= seconds:
        time.sleep(min(max(POLL_SECONDS, waited / 5), pause_max))
    return value


def wait_until(condition: Callable[..., T | None], seconds: float, what: str, pause_max: float = 0.1) -> T:
    """Returns the first true value of `condition`. A failure names what was waited for."""
    if value := poll(condition, bool, seconds, pause_max):
        return value
    raise TimeoutError(f"not within {seconds} s: {what}")
