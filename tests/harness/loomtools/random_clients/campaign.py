"""Runs servers, random clients, control connections and administrative changes, then checks the results."""

import contextlib
import os
import random
import re
import sys
import tempfile
import time
from typing import NamedTuple

from .. import process, resp, server
from ..deployment import Deployment
from ..wait import wait_until
from .calls import read_commands
from .changes import Changes
from .client import RandomClient
from .control import Control
from .scene import ANSWER_SECONDS, Scene

MODES = ("single", "threads", "cluster", "forward", "standalone")
CONTROLS = 4
LINE = re.compile(r"\d{4}-\d\d-\d\dT\S+ \d+ (\w+) ")
GOOD_LEVELS = {"trace", "debug", "info", "warning"}


def start(mode: str, directory: str, preset: str, arguments: list[str]) -> Deployment:
    if mode == "standalone":
        return Deployment(server.loomcache_path(preset), arguments, view="one-redis", partitions=1, until="settled",
                          directory=directory)
    if mode in ("cluster", "forward"):
        return Deployment(server.loomcache_path(preset), arguments, partitions=6, until="settled", directory=directory,
                          view="forwarding" if mode == "forward" else "redis-cluster")
    threads = "4" if mode == "threads" else "1"
    return Deployment(server.loomcache_path(preset), ["--threads", threads, *arguments], directory=directory)


def restart(node: server.Server, fleet: Deployment, choice: random.Random) -> None:
    """Stops or kills a node and restarts it. Raises if it had crashed, exits wrongly, or fails to start."""
    if choice.random() < 0.7:
        for _ in range(choice.choice((0, 0, 1, 3))):  # Service managers may repeat the signal during shutdown.
            node.ask_to_stop()
            time.sleep(choice.uniform(0, 0.3))
        node.stop()
    else:
        node.kill()
    time.sleep(choice.choice((0, 0, 0.3, 1)))
    node.start()
    wait_until(lambda: ends_or_is_ok(node), ANSWER_SECONDS, f"{node.name} is back")
    fleet.wait_healed(ANSWER_SECONDS)
    time.sleep(choice.choice((0, 0.3, 1)))


def ends_or_is_ok(node: server.Server) -> bool:
    node.check_ended()
    return node.is_running() and node.cluster_is_ok()


class Length(NamedTuple):
    """A run lasts for this many random connections if that is given, and else for this time."""
    seconds: float
    connections: int | None


def disturb(fleet: Deployment, scene: Scene, length: Length) -> None:
    """Disturbs the servers until the run ends or fails."""
    choice = random.Random(f"{scene.seed}/restarts")
    deadline = time.monotonic() + length.seconds

    def is_over() -> bool:
        return scene.connections >= length.connections if length.connections else time.monotonic() >= deadline

    while not is_over() and not scene.failures:
        for one in fleet.servers:
            one.check_ended()
        if scene.is_cluster:
            restart(choice.choice(fleet.servers), fleet, choice)
        else:
            time.sleep(0.1)


def finish(fleet: Deployment, scene: Scene, changes: Changes, controls: list[Control]) -> None:
    """Checks that every server answers, and that every control connection gets correct replies."""
    scene.is_calm.set()
    changes.join(2 * ANSWER_SECONDS)
    changes.calm()
    for control in controls:
        control.join(3 * ANSWER_SECONDS)
        if control.is_alive():
            scene.fail(f"{control.name} hangs")
    for one in fleet.servers:
        try:
            one.call("PING", timeout=ANSWER_SECONDS)
        except (OSError, resp.ReplyError) as error:
            scene.fail(f"{one.name} does not answer PING: {error}")


def unexpected_lines(log: str) -> list[str]:
    """Returns errors and lines that bypassed the logger, such as assertions and sanitizer reports."""
    wrong = []
    for line in log.splitlines():
        match = LINE.match(line)
        if line and (match is None or match[1] not in GOOD_LEVELS):
            wrong.append(line)
    return wrong


def check_logs(fleet: Deployment, scene: Scene) -> None:
    for one in fleet.servers:
        with open(os.path.join(one.directory, "log"), encoding="utf-8", errors="replace") as log:
            wrong = unexpected_lines(log.read())
        if wrong:
            scene.failures.append("\n  ".join([f"{one.name} logged:", *wrong[:40]]))


def play(mode: str, seed: int, length: Length, clients: int, preset: str, arguments: list[str]) -> Scene:
    directory = tempfile.mkdtemp(prefix="random-clients-")
    with contextlib.ExitStack() as stack:
        fleet = stack.enter_context(start(mode, directory, preset, arguments))
        scene = Scene(seed, directory, fleet.ports, len(fleet.servers) > 1, mode == "forward")
        commands = read_commands(fleet.servers[0].port)
        changes = Changes(scene)
        controls = [Control(number, scene) for number in range(CONTROLS)]
        others = [RandomClient(number, scene, commands) for number in range(clients)]
        for thread in (changes, *controls, *others):
            thread.start()
        try:
            disturb(fleet, scene, length)
            if not scene.failures:
                finish(fleet, scene, changes, controls)
        except (process.WrongExit, TimeoutError, RuntimeError) as error:
            scene.failures.append(str(error))
        scene.is_calm.set()
        scene.is_stopping.set()
        try:
            fleet.stop()
        except process.WrongExit as error:
            scene.failures.append(str(error))
        scene.is_ended.set()
        for thread in others:
            thread.join(ANSWER_SECONDS)
        check_logs(fleet, scene)
        fleet.keep = bool(scene.failures)
    return scene


def run(mode: str, seed: int, length: Length, clients: int, preset: str, arguments: list[str]) -> bool:
    """Runs the campaign and prints its report. Returns True if it passed."""
    scene = play(mode, seed, length, clients, preset, arguments)
    print(f"{mode}, seed {seed}: {scene.connections} connections, {scene.commands} random commands, "
          f"{scene.checked} answers checked, {len(scene.failures)} failures", flush=True)
    for failure in scene.failures:
        print(f"WRONG ({mode}, seed {seed}): {failure}", file=sys.stderr, flush=True)
    if scene.failures:
        print(f"data and logs are in {scene.directory}", file=sys.stderr)
    return not scene.failures
