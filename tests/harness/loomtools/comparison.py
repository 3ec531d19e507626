"""Runs an application in rounds while nodes are killed, and compares each round's result with that on Redis.

The program gets its name as the argument, and this environment:

  PORTS          three ports, over which it spreads its connections
  ALL_PORTS      the client port of every node
  CLUSTER_PORTS  the ports that show Redis Cluster; with Redis there are none
  KEYS           how many keys one large invalidation deletes

It prints "result TEXT" for each round, and "error TEXT" for each call that it repeats. It ends after as many rounds as
the file "rounds" says, which changes while it runs.
"""

import collections
import contextlib
import dataclasses
import pathlib
import sys
import tempfile
import time
from collections.abc import Iterator

from . import applications, forwarding, server
from .aged.servers import redis_beside
from .deployment import Deployment
from .wait import wait_until

FILES = {**dict.fromkeys(("node-redis-caching", "socket.io", "bullmq-workers", "ioredis-cluster"), "node_rounds.mjs"),
         **dict.fromkeys(("redis-py-caching", "redis-py-cluster"), "redis_py_rounds.py"),
         **dict.fromkeys(("cacheops", "limited-cache"), "script_rounds.py"),
         **dict.fromkeys(("spring-session", "stackexchange", "rueidis"), "replayed_rounds.py")}
USE_ALL = ("ioredis-cluster", "redis-py-cluster", "stackexchange")  # These connect to every node.
ROUND_SECONDS_MAX = 120
ROUNDS_BETWEEN_FAULTS = 2  # At least one of them starts after the fault.
QUIET_SECONDS = 3.0  # Before the first fault.


@dataclasses.dataclass(frozen=True)
class Scenario:
    """Nodes by their number. Node 0 is the master at the start."""
    used: tuple[int, int, int]
    killed: tuple[int, ...]


SCENARIOS = {"no failure": Scenario((0, 1, 2), ()),
             "third node killed 3 times": Scenario((1, 2, 1), (0, 0, 0)),
             "each node killed": Scenario((0, 1, 2), (0, 1, 2))}


class Run:
    """One process of an application. Its waits raise TimeoutError if it ends early or makes no progress."""

    def __init__(self, stack: contextlib.ExitStack, name: str, environment: dict[str, str], rounds: int) -> None:
        self.folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="loomcache-application-")))
        self.limit_rounds(rounds)
        output = stack.enter_context((self.folder / "output").open("w"))
        self.process = stack.enter_context(
            applications.running(FILES[name], name, env=environment, cwd=self.folder, stdout=output, stderr=output))

    def limit_rounds(self, rounds: int) -> None:
        (self.folder / "rounds.new").write_text(str(rounds))
        (self.folder / "rounds.new").replace(self.folder / "rounds")

    def lines(self, word: str = "") -> list[str]:
        lines = (self.folder / "output").read_text().split("\n")[:-1]
        return [line.removeprefix(word) for line in lines if line.startswith(word)]

    def results(self) -> list[str]:
        return self.lines("result ")

    def wait_for_round(self) -> bool:
        """Returns False if the program has ended instead."""
        count = len(self.results())
        wait_until(lambda: self.process.poll() is not None or len(self.results()) > count, ROUND_SECONDS_MAX,
                   "the next round")
        return self.process.poll() is None

    def go_on(self) -> None:
        if not all(self.wait_for_round() for _ in range(ROUNDS_BETWEEN_FAULTS)):
            raise TimeoutError("the application has ended")

    def finish(self) -> None:
        while self.wait_for_round():
            pass
        if self.process.returncode != 0:
            raise TimeoutError("the application has failed")


def environment_for(used: list[int], ports: list[int], cluster_ports: list[int], keys: int) -> dict[str, str]:
    lists = {"PORTS": used, "ALL_PORTS": ports, "CLUSTER_PORTS": cluster_ports, "KEYS": [keys]}
    return {name: " ".join(map(str, numbers)) for name, numbers in lists.items()}


@contextlib.contextmanager
def killed(fleet: Deployment, victim: server.Server) -> Iterator[None]:
    """The block runs once the other nodes lead all partitions. After it, the victim leads its share again."""
    def is_replaced(node: server.Server) -> bool:
        return node.cluster_is_ok() and all(port != victim.port for _, _, port in forwarding.leaders(node.port))
    victim.kill()
    wait_until(lambda: all(is_replaced(node) for node in fleet.servers if node is not victim), 120, "new leaders")
    yield
    victim.start()
    fleet.wait_for("complete")


def drive(run: Run, fleet: Deployment, nodes: list[server.Server], scenario: Scenario) -> None:
    run.go_on()
    quiet_until = time.monotonic() + QUIET_SECONDS
    while time.monotonic() < quiet_until:
        run.go_on()
    for number in scenario.killed:
        with killed(fleet, nodes[number]):
            if number not in scenario.used:
                run.go_on()
        run.go_on()
    run.limit_rounds(0)
    run.finish()


def results_on_redis(name: str, redis: Deployment, rounds: int, keys: int) -> list[str]:
    with contextlib.ExitStack() as stack:
        stack.enter_context(redis)
        port = redis.servers[0].port
        run = Run(stack, name, environment_for([port] * 3, [port], [], keys), rounds)
        with contextlib.suppress(TimeoutError):
            run.finish()
        if len(run.results()) != rounds or len(run.lines()) != rounds:
            raise RuntimeError("\n".join([f"{name} fails on Redis:", *run.lines()[-20:]]))
        results = run.results()
    return results


def compare(name: str, fleet: Deployment, scenario: Scenario, redis: str, keys: int) -> tuple[str, str]:
    """Returns the last result on Redis, and the outcome, which starts with FAILED if it is wrong."""
    nodes = [fleet.master(), *fleet.replicas()]
    environment = environment_for([nodes[number].port for number in scenario.used], fleet.ports,
                                  fleet.ports_of("redis-cluster"),
                                  keys)
    with contextlib.ExitStack() as stack:
        run = Run(stack, name, environment, sys.maxsize)
        try:
            drive(run, fleet, nodes, scenario)
        except TimeoutError as error:
            print(*run.lines()[-20:], sep="\n", file=sys.stderr)
            return "", f"FAILED after {len(run.results())} rounds: {error}"
        results, errors = run.results(), run.lines("error ")

    expected = results_on_redis(name, redis_beside(fleet, redis), len(results), keys)
    differences = [f"round {number}: {ours}; on Redis: {theirs}"
                   for number, (ours, theirs) in enumerate(zip(results, expected)) if ours != theirs]
    outcome = f"{len(results)} rounds, {len(differences)} differ, {len(errors)} errors"
    # Only a client whose node has died may need to repeat a call.
    may_see_errors = bool(set(scenario.killed) & set(scenario.used)) or (bool(scenario.killed) and name in USE_ALL)
    if not differences and (may_see_errors or not errors):
        return expected[-1], outcome
    print(*differences[:5], *collections.Counter(errors).most_common(5), sep="\n", file=sys.stderr)
    return expected[-1], f"FAILED: {outcome}"
