"""The campaign's check `clients`: misbehaving connections, beside others that check every reply.

They stop reading, hang up amid a command, go on after QUIT, and use every feature of a session. Meanwhile settings,
users and databases change, and a cluster's nodes restart. All servers must exit with code 0 on SIGTERM and log no
error. A round is one random connection.
"""

import contextlib
import os
import random
import re
import tempfile
import time

from .. import own_network, process, resp, server
from ..campaign.run import Run
from ..deployment import Deployment
from ..wait import poll, wait_until
from .calls import read_commands
from .changes import Changes
from .client import RandomClient
from .control import Control
from .scene import ANSWER_SECONDS, Scene, connect
from .waiter import Waiter

CLIENTS = 12
CONNECTIONS_MIN = 200
CONTROLS = 4
# As in server/client/redirect_loop.h: a client is served once the same MOVED has been repeated so often in this time.
MOVED_REPEATS, MOVED_SECONDS = 500, 3.0
LINE = re.compile(r"\d{4}-\d\d-\d\dT\S+ \d+ (\w+) ")
GOOD_LEVELS = {"trace", "debug", "info", "warning"}


def deployment(run: Run, directory: str) -> Deployment:
    shape = run.shape
    return Deployment(run.binary, run.settings, view=shape.view, nodes=shape.nodes, until="settled",
                      partitions=0 if shape.view == "single" else shape.partitions, directory=directory)


def restart(node: server.Server, fleet: Deployment, scene: Scene, choice: random.Random) -> None:
    """Stops or kills a node and restarts it. Raises if it had crashed, exits wrongly, or fails to start."""
    if choice.random() < 0.7:
        for _ in range(choice.choice((0, 0, 1, 3))):  # Service managers may repeat the signal during shutdown.
            node.ask_to_stop()
            time.sleep(choice.uniform(0, 0.3))
        node.stop()
    else:
        node.kill()
    time.sleep(choice.choice((0, 0, 0.3, 1)))
    scene.clients[node.port].clear()  # The node will give these ids to other clients, also to well-behaved ones.
    node.start()
    wait_until(lambda: ends_or_is_ok(node), ANSWER_SECONDS, f"{node.name} is back")
    fleet.wait_healed(ANSWER_SECONDS)
    time.sleep(choice.choice((0, 0.3, 1)))


def ends_or_is_ok(node: server.Server) -> bool:
    node.check_ended()
    return node.is_running() and node.cluster_is_ok()


def disturb(fleet: Deployment, scene: Scene, run: Run) -> None:
    """Disturbs the servers until the run ends or fails."""
    choice = random.Random(f"{scene.seed}/restarts")
    while not run.is_over(CONNECTIONS_MIN) and not scene.failures:
        for one in fleet.servers:
            one.check_ended()
        if scene.is_cluster:
            restart(choice.choice(fleet.servers), fleet, scene, choice)
        else:
            time.sleep(0.1)
        run.begun = scene.connections


def finish(fleet: Deployment, scene: Scene, changes: Changes, controls: list[Control | Waiter]) -> None:
    """Checks that every control connection gets correct replies, and that every server serves."""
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
            insist(one, scene)
        except (OSError, resp.ReplyError) as error:
            scene.fail(f"{one.name} does not serve: {error}")


def insist(node: server.Server, scene: Scene) -> None:
    """Some clients follow no MOVED, and ask the same node until it serves them."""
    moved: list[str] = []  # Those that came in time.
    with connect(node.port) as client:
        deadline = time.monotonic() + MOVED_SECONDS

        def ask() -> str:
            client.send("SET", "insisted", 1)
            reply = str(client.read_or_error())
            if reply.startswith("MOVED") and time.monotonic() <= deadline:
                moved.append(reply)
            return reply

        def is_last(reply: str) -> bool:
            return reply == "OK" or (reply.startswith("MOVED") and time.monotonic() > deadline)

        last = poll(ask, is_last, ANSWER_SECONDS, pause_max=0.001)  # The server counts one MOVED per millisecond.
    if last == "OK":
        return
    if not last.startswith("MOVED"):
        scene.fail(f"{node.name} does not serve: {last}")
    elif len(moved) > 1 + MOVED_REPEATS and set(moved) == {last}:
        scene.fail(f"{node.name} does not serve a client that got {len(moved)} MOVED in {MOVED_SECONDS:.0f} s")
    else:
        print(f"inconclusive: {node.name} sent a client only {moved.count(last)} equal MOVED in {MOVED_SECONDS:.0f} s")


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


def play(run: Run) -> Scene:
    directory = tempfile.mkdtemp(prefix="random-clients-")
    with contextlib.ExitStack() as stack:
        fleet = stack.enter_context(deployment(run, directory))
        scene = Scene(run.seed, directory, fleet.ports, fleet.view)
        commands = read_commands(fleet.servers[0].port)
        changes = Changes(scene)
        controls: list[Control | Waiter] = [*(Control(number, scene) for number in range(CONTROLS)), Waiter(scene)]
        others = [RandomClient(number, scene, commands) for number in range(CLIENTS)]
        for thread in (changes, *controls, *others):
            thread.start()
        try:
            disturb(fleet, scene, run)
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


def check(run: Run) -> int:
    own_network.enter()
    run.force_features()
    scene = play(run)
    print(f"{scene.connections} connections, {scene.commands} random commands, {scene.checked} answers checked, "
          f"{len(scene.failures)} failures")
    for failure in scene.failures:
        print(f"WRONG: {failure}")
    if scene.failures:
        print(f"data and logs are in {scene.directory}")
    return 1 if scene.failures else 0
