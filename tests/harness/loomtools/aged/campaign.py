"""Runs numbered cases on one aged deployment, and replaces the deployment when a case has broken it."""

import argparse
import collections
import random
import time

from .. import resp
from ..process import WrongExit
from .crowds import Crowd
from .growth import Growth
from .outages import Outage
from .scene import Finding, Inconclusive, Scene
from .servers import ROLES, Aged, FullRedis
from .units import Unit
from .values import MB

Work = Unit | Crowd | Growth | Outage
CYCLE: tuple[type[Work], ...] = (Unit, Unit, Crowd, Unit, Unit, Unit, Crowd, Unit, Unit, Growth,
                                 Unit, Unit, Crowd, Outage, Unit, Unit, Crowd, Unit, Unit, Growth)
FAILURES = (OSError, RuntimeError, WrongExit, resp.ReplyError)


class Campaign:
    def __init__(self, options: argparse.Namespace, role: str, redis: FullRedis) -> None:
        self.options, self.role, self.redis = options, role, redis
        self.counts: collections.Counter[str] = collections.Counter()
        self.waiting = collections.deque(number for number in options.case or range(options.cases)
                                         if CYCLE[number % len(CYCLE)].__name__.lower() in options.work)
        self.doing = self.replay = ""

    def draw(self, number: int) -> Work:
        chance = random.Random(f"{self.options.seed}/{number}")
        return CYCLE[number % len(CYCLE)](chance, self.options.limit_mb * MB, ROLES[self.role])

    def report(self, what: object) -> None:
        self.counts["faults"] += 1
        options = self.options
        follower = " --follower" if options.follower else ""
        print(f"FAULT {self.doing}: {' '.join(str(what).split())[:400]} [--roles {self.role} --nodes {options.nodes}"
              f"{follower} --limit-mb {options.limit_mb} --seed {options.seed} {self.replay}]", flush=True)

    def run(self) -> None:
        """Ends early if a deployment fails before its first case."""
        while True:
            before = len(self.waiting)
            self.doing, self.replay = "ageing", "--cases 0"
            try:
                with Aged.of_nodes(self.options.nodes, self.options.binary, self.options.settings, role=self.role,
                                   limit_mb=self.options.limit_mb) as fleet:
                    self._use(fleet)
            except FAILURES as error:
                self.report(error)
            if len(self.waiting) in (0, before):
                return

    def _use(self, fleet: Aged) -> None:
        if not fleet.is_enforced:
            print("No control group is available, so the limit is only a setting.")
        try:
            self._report_refusals(fleet)
            while self.waiting:
                self._run_case(fleet, self.waiting.popleft())
        except FAILURES as error:
            self.report("; ".join([*fleet.deaths(), str(error)]))
            self._report_refusals(fleet)
        for node in fleet.servers:
            node.kill()
        if not fleet.may_evict:
            self.doing = f"a start from the log after {self.doing}"
            fleet.restart()
            for node in fleet.servers:
                node.kill()

    def _report_refusals(self, fleet: Aged) -> None:
        if fleet.refusals:
            self.report(f"error for {len(fleet.refusals)} writes of the filler: {fleet.refusals[0]}")
            fleet.refusals.clear()

    def _run_case(self, fleet: Aged, number: int) -> None:
        work, began, timeout = self.draw(number), time.monotonic(), self.options.timeout
        self.doing, self.replay = str(work), f"--case {number}"
        self.counts["cases"] += 1
        nodes = fleet.replicas() if self.options.follower else fleet.servers
        port, note = nodes[number % len(nodes)].port, ""
        self.redis.servers[0].call("FLUSHDB")
        self.redis.top_up()
        fleet.top_up()
        with (resp.Connection(port, timeout=timeout) as ours,
              resp.Connection(self.redis.ports[0], timeout=timeout) as theirs):
            scene = Scene(fleet, self.redis, port, ours, theirs, timeout, fleet.total("evicted_keys"), self.report)
            try:
                work.run(scene)
            except (Finding, resp.ReplyError) as finding:
                self.report(finding)
            except Inconclusive as reason:
                self.counts["inconclusive"] += 1
                note = f": inconclusive: {reason}"
        fleet.servers[0].call("FLUSHDB", timeout=timeout)
        if deaths := fleet.deaths():
            raise RuntimeError("; ".join(deaths))
        self._report_refusals(fleet)
        if self.options.verbose:
            print(f"case {number}, {time.monotonic() - began:.1f} s: {work}{note}", flush=True)
