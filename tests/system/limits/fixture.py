"""What the tests in containers share: their options, their nodes and their findings."""

import argparse
import contextlib
import os
import pathlib
import signal
import sys
from collections.abc import Iterator, Sequence
from typing import Any

from loomtools import own_network, resp
from loomtools.container import container
from loomtools.deployment import STEADY, Deployment
from loomtools.process import WrongExit
from loomtools.server import Server
from loomtools.wait import wait_until

MB = 1 << 20
SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
SETTINGS = ("--bind", "127.0.0.1", "--save", "", "--appendfsync", "no", *STEADY)
FAILURES = (OSError, RuntimeError, WrongExit, resp.ReplyError)


def parser_of(description: str) -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program")
    parser.add_argument("--limit-mb", type=int, default=512, help="the size of each container")
    parser.add_argument("--element-bytes", type=int, default=960, help="the size of an element or of a small value")
    parser.add_argument("--timeout", type=int, default=120, help="the longest wait, in seconds")
    parser.add_argument("--settings", nargs=argparse.REMAINDER, default=[], help="more arguments for the servers")
    return parser


def enter() -> None:
    own_network.enter()
    # Most fillers would shrink to nothing, and leave a cache empty. `--settings` overrides this.
    os.environ["LOOMCACHE_COMPRESSION"] = "no"
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # The control groups must be removed.


class Findings:
    def __init__(self) -> None:
        self.count = 0

    def add(self, where: str, what: object) -> None:
        self.count += 1
        print(f"FAULT {where}: {' '.join(str(what).split())[:800]}", flush=True)

    def exit_code(self) -> int:
        print(f"{self.count} faults")
        return 1 if self.count else 0


@contextlib.contextmanager
def contained(options: argparse.Namespace, *arguments: str, **shape: Any) -> Iterator[Deployment]:
    """Gives each node a container, and starts none. A failure is raised as a RuntimeError that names the dead nodes."""
    fleet = Deployment(options.program, [*SETTINGS, *arguments, *options.settings], until="created", **shape)
    with contextlib.ExitStack() as stack:
        if not all([stack.enter_context(container(node, options.limit_mb * MB)) for node in fleet.servers]):
            print("No control group is available, so the limit is only a setting.")
        stack.enter_context(fleet)
        try:
            yield fleet
        except FAILURES as error:
            raise RuntimeError("; ".join([*deaths(fleet.servers), str(error)])) from error
        finally:
            for node in fleet.servers:
                node.kill()


@contextlib.contextmanager
def spare_server(options: argparse.Namespace) -> Iterator[Server]:
    """A server that is not under test. It has plenty of memory, and writes no files."""
    roomy = argparse.Namespace(program=options.program, limit_mb=4 * options.limit_mb, settings=[])
    with contained(roomy, "--appendonly", "no") as fleet:
        yield fleet.servers[0].start().wait_ready()


def deaths(nodes: Sequence[Server]) -> Iterator[str]:
    for node in nodes:
        # A dying process closes its sockets before it can be waited for.
        if node.process is not None and (not node.is_running() or node.rss_bytes() == 0):
            code, node.process = node.process.wait(60), None
            yield f"{node.name} " + ("was killed" if code == -signal.SIGKILL else f"crashed: {node.tail()[-300:]}")


def start(fleet: Deployment) -> None:
    for node in fleet.servers:
        node.start()
    fleet.wait_for("complete")


def peak_of(node: Server, options: argparse.Namespace) -> int:
    """The most resident memory since the last reset. Raises if a container would not have allowed it."""
    if not node.is_running():
        raise RuntimeError("a node has ended")
    # The program's own pages may be charged to another control group.
    if (peak := int(node.peak_rss_bytes())) > options.limit_mb * MB:
        raise RuntimeError(f"{node.name} has taken {peak // MB} MB")
    return peak


def loop_cpu_ns(pid: int) -> int:
    """The first thread of a server runs its event loop."""
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0])


def save(node: Server, seconds: int) -> None:
    before = node.info("persistence")["rdb_saves"]
    node.call("BGSAVE", "SCHEDULE")

    def is_saved() -> bool:
        info = node.info("persistence")
        if info["rdb_last_bgsave_status"] != "ok" or info["checkpoint_failures"] != "0":
            raise RuntimeError(f"{node.name} has failed to save: {node.tail()[-300:]}")
        return info["rdb_saves"] != before and info["rdb_bgsave_in_progress"] == "0"
    wait_until(is_saved, seconds, f"{node.name} has saved")
