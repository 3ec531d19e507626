"""Stops server processes and checks their exit. All tests and tools use it, so that none misses a crash."""

import signal
import subprocess
from typing import Any

STOP_SECONDS = 60.0


class WrongExit(AssertionError):
    """A server ended by a signal that it was not sent, with an exit code other than 0, or not at all."""


def describe(code: int) -> str:
    """Describes a return code of `subprocess`."""
    return f"exit code {code}" if code >= 0 else f"signal {signal.Signals(-code).name}"


def ask_to_stop(process: subprocess.Popen[Any]) -> None:
    """Sends SIGTERM without waiting. Resumes a paused process, which would not handle the signal."""
    if process.poll() is None:
        process.send_signal(signal.SIGCONT)
        process.terminate()


def check_stopped(process: subprocess.Popen[Any], name: str = "the server", seconds: float = STOP_SECONDS,
                  may_fail: bool = False) -> None:
    """Waits for the exit and requires code 0. With `may_fail`, only a crash is an error."""
    try:
        code = process.wait(seconds)
    except subprocess.TimeoutExpired:
        process.kill()
        process.wait()
        raise WrongExit(f"{name} did not end within {seconds:.0f} s of SIGTERM") from None
    if code != 0 and not (may_fail and (code > 0 or code == -signal.SIGKILL)):
        raise WrongExit(f"{name} ended with {describe(code)}")


def stop(process: subprocess.Popen[Any], name: str = "the server", seconds: float = STOP_SECONDS) -> None:
    """Ends it with SIGTERM. Raises WrongExit unless its exit code is 0, also if it had ended before."""
    ask_to_stop(process)
    check_stopped(process, name, seconds)


def kill(process: subprocess.Popen[Any], name: str = "the server") -> None:
    """Ends it with SIGKILL, as a crash of the machine would. Raises WrongExit if it had crashed by itself."""
    code = process.poll()
    process.kill()
    process.wait()
    if code is not None and code != 0:
        raise WrongExit(f"{name} had ended with {describe(code)}")
