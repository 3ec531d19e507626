"""The campaign's check `work`: gives full servers work of all sizes, and compares them with a Redis that is as full.

An error that Redis does not give, a kill, a closed connection and a partial transaction or script are faults. Each
round is one case. A deployment that a case has broken is replaced.
"""

import collections
import random
import resource
import time

from .. import own_network, reference, resp
from ..campaign.run import Run
from ..deployment import STEADY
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
    def __init__(self, run: Run, redis: FullRedis) -> None:
        self.run, self.options, self.role, self.redis = run, run.options, run.aged_role(), redis
        self.counts: collections.Counter[str] = collections.Counter()
        self.waiting = run.rounds(max(map(CYCLE.index, CYCLE)) + 1)
        self.doing = ""

    def draw(self, number: int) -> Work:
        chance = random.Random(f"{self.run.seed}/{number}")
        return CYCLE[number % len(CYCLE)](chance, self.options.limit_mb * MB, ROLES[self.role])

    def report(self, what: object) -> None:
        self.counts["faults"] += 1
        print(f"FAULT {self.doing}: {' '.join(str(what).split())[:400]}", flush=True)

    def must_stop(self) -> bool:
        return bool(self.options.stop_at_finding and self.counts["faults"])

    def deployment(self) -> Aged:
        run, shape = self.run, self.run.shape
        if shape.view == "single":
            return Aged(run.binary, run.settings, role=self.role, limit_mb=self.options.limit_mb)
        return Aged(run.binary, [*STEADY, *run.settings], role=self.role, limit_mb=self.options.limit_mb,
                    view=shape.view, nodes=shape.nodes, partitions=shape.partitions)

    def play(self) -> None:
        """Ends early if a deployment fails before its first case."""
        is_done = False
        while not is_done:
            before = self.counts["cases"]
            self.doing = "ageing"
            try:
                with self.deployment() as fleet:
                    is_done = self._use(fleet)
                    self._start_from_log(fleet)
            except FAILURES as error:
                self.report(error)
            is_done = is_done or self.counts["cases"] == before or self.must_stop()

    def _use(self, fleet: Aged) -> bool:
        """Returns False if a case has broken the deployment."""
        if not fleet.is_enforced:
            print("No control group is available, so the limit is only a setting.")
        try:
            self._report_refusals(fleet)
            for number in self.waiting:
                self._run_case(fleet, number)
                if self.must_stop():
                    break
        except FAILURES as error:
            self.report("; ".join([*fleet.deaths(), str(error)]))
            self._report_refusals(fleet)
            return False
        return True

    def _start_from_log(self, fleet: Aged) -> None:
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
        self.doing = f"round {number}, {work}"
        self.counts["cases"] += 1
        nodes = fleet.replicas() if self.run.shape.follower else fleet.servers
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
                print(f"  keys and their limit in MB: {fleet.fill_levels()}")
            except Inconclusive as reason:
                self.counts["inconclusive"] += 1
                note = f": inconclusive: {reason}"
        fleet.servers[0].call("FLUSHDB", timeout=timeout)
        fleet.drop_ballast()
        if deaths := fleet.deaths():
            raise RuntimeError("; ".join(deaths))
        self._report_refusals(fleet)
        print(f"round {number}, {time.monotonic() - began:.1f} s: {work}{note}", flush=True)


def check(run: Run) -> int:
    own_network.enter()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    run.force_features(with_tiering=False)
    with FullRedis(run.options.reference or reference.choose(), run.options.limit_mb) as redis:
        campaign = Campaign(run, redis)
        campaign.play()
    print(", ".join(f"{campaign.counts[name]} {name}" for name in ("cases", "inconclusive", "faults")))
    return 1 if campaign.counts["faults"] else 0
