"""Faults of processes and of their wall clocks."""

import signal
import time
from collections.abc import Iterator
from typing import TYPE_CHECKING

from . import network_faults

if TYPE_CHECKING:
    from .faults import Scene


def _kill(victims):
    for victim in victims:
        victim.signal(signal.SIGKILL)
    for victim in victims:
        victim.kill()  # Also waits for the exit.


def _names(nodes):
    return " and ".join(node.name for node in nodes)


def pause_leader(scene):
    leader, role = scene.leader()
    leader.signal(signal.SIGSTOP)
    yield f"pause of {leader.name}, {role}", scene.seconds(0.8, 3)
    leader.signal(signal.SIGCONT)


def suspend_leader(scene):
    leader, role = scene.leader()
    leader.suspend()
    yield f"suspend of {leader.name}, {role}", scene.seconds(0.8, 3)
    leader.resume()


def pause_majority(scene):
    victims = scene.majority()
    for victim in victims:
        victim.signal(signal.SIGSTOP)
    yield f"pause of {_names(victims)}", scene.seconds(0.6, 2)
    for victim in victims:
        victim.signal(signal.SIGCONT)


def pause_all(scene):
    for node in scene.nodes:
        node.signal(signal.SIGSTOP)
    yield "pause of all nodes", scene.seconds(0.6, 2)
    for node in scene.choice.sample(scene.nodes, len(scene.nodes)):
        node.signal(signal.SIGCONT)
        yield "", scene.seconds(0, 0.4)


def stutter(scene):
    leader, role = scene.leader()
    for _ in range(scene.choice.randint(6, 12)):
        leader.signal(signal.SIGSTOP)
        yield f"{leader.name}, {role}, stutters", scene.seconds(0.05, 0.7)
        leader.signal(signal.SIGCONT)
        yield "", scene.seconds(0.02, 0.3)


def kill_leader(scene):
    victim, role = scene.leader()
    _kill([victim])
    yield f"kill -9 of {victim.name}, {role}", scene.seconds(0.3, 2)
    victim.start()


def kill_node(scene):
    victim = scene.node()
    _kill([victim])
    yield f"kill -9 of {victim.name}", scene.seconds(0.3, 2)
    victim.start()


def kill_in_a_row(scene):
    victim = scene.node()
    for _ in range(scene.choice.randint(4, 8)):
        _kill([victim])
        victim.start()
        yield f"kill -9 of {victim.name}, again and again", scene.seconds(0.01, 0.8)


def kill_minority(scene):
    victims = scene.choice.sample(scene.nodes, (len(scene.nodes) - 1) // 2)
    _kill(victims)
    yield f"kill -9 of {_names(victims)}", scene.seconds(0.3, 2)
    for victim in victims:
        victim.start()


def kill_majority(scene):
    victims = scene.majority()
    _kill(victims)
    yield f"kill -9 of {_names(victims)}", scene.seconds(0.1, 1)
    for victim in victims:
        victim.start()


def kill_all(scene):
    _kill(scene.nodes)
    yield "kill -9 of all nodes", scene.seconds(0, 0.5)
    for node in scene.nodes:
        node.start()


def kill_beside_slow(scene):
    victim, role = scene.leader()
    slow = scene.choice.choice(scene.others(victim))
    slow.signal(signal.SIGSTOP)
    yield f"{slow.name} stands, then kill -9 of {victim.name}, {role}", scene.seconds(0.3, 0.9)
    _kill([victim])
    slow.signal(signal.SIGCONT)
    yield "", scene.seconds(0.3, 2)
    victim.start()


def kill_isolated(scene):
    isolation = network_faults.isolate_leader(scene)
    what, seconds = next(isolation)
    yield f"{what}, then killed", min(seconds, 2)
    victim = next(node for node in scene.nodes if what.startswith(node.name + ","))
    _kill([victim])
    scene.network.heal()
    victim.start()


def stop_node(scene):
    victim = scene.node()
    victim.kill(signal.SIGTERM)
    yield f"planned stop of {victim.name}", scene.seconds(0.3, 2)
    victim.start()


def rolling_restart(scene):
    for node in scene.nodes:
        node.kill(signal.SIGTERM)
        node.start()
        deadline = time.monotonic() + 20
        while time.monotonic() < deadline and not node.cluster_is_ok():
            yield "every node stopped and started in turn", 0.1


def upgrade_node(scene: "Scene") -> Iterator[tuple[str, float]]:
    node = scene.choice.choice([node for node in scene.nodes if node.upgraded_command] or scene.nodes)
    node.kill(signal.SIGTERM)
    node.command, node.upgraded_command = node.upgraded_command or node.command, None
    node.start()
    yield f"{node.name} restarted with this version", scene.seconds(0.5, 1.5)


def crash_at_failpoint(scene):
    victim = scene.node()
    point = f"{scene.choice.choice(scene.failpoints)}=crash@{scene.choice.choice((1, 10, 100, 1000))}"
    _kill([victim])
    victim.start({"LOOMCACHE_FAILPOINTS": point})
    victim.may_fail = True
    deadline = time.monotonic() + 3
    while victim.is_running() and time.monotonic() < deadline:
        yield f"{victim.name} with {point}", 0.05
    _kill([victim])
    victim.start()


def crash_at_step(scene: "Scene") -> Iterator[tuple[str, float]]:
    """The nodes stay down for longer than a lease, so that the others have to settle their transactions."""
    return _crash_at_each(scene, "transaction.", passes_max=30)


def crash_in_move(scene: "Scene") -> Iterator[tuple[str, float]]:
    return _crash_at_each(scene, "slots.", passes_max=2)


def _crash_at_each(scene: "Scene", prefix: str, passes_max: int) -> Iterator[tuple[str, float]]:
    for name in (name for name in scene.failpoints if name.startswith(prefix)):
        victim = scene.node()
        _kill([victim])
        victim.start({"LOOMCACHE_FAILPOINTS": f"{name}=crash@{scene.choice.randint(1, passes_max)}"})
        victim.may_fail = True
        deadline = time.monotonic() + 10
        while victim.is_running() and time.monotonic() < deadline:
            yield "", 0.05
        yield f"{victim.name} {'missed' if victim.is_running() else 'ended at'} {name}", scene.seconds(0.6, 1.2)
        _kill([victim])
        victim.start()
        while not victim.cluster_is_ok() and time.monotonic() < deadline + 20:
            yield "", 0.1


def clock_jump(scene):
    node = scene.node()
    offset = scene.choice.choice((-3600, -60, -3, 3, 60, 3600))
    node.set_clock(offset)
    yield f"wall clock of {node.name} {offset:+} s", scene.seconds(1, 3)
    node.set_clock(0)


def clocks_apart(scene):
    for node in scene.nodes:
        node.set_clock(scene.seconds(-3600, 3600))
    yield "wall clocks up to two hours apart", scene.seconds(1, 3)


def clock_strobe(scene):
    node = scene.node()
    for _ in range(40):
        node.set_clock(scene.choice.choice((-5, 5)))
        yield f"wall clock of {node.name} strobes by 10 s", 0.05
