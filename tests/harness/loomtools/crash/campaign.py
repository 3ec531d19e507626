"""Runs rounds of load with one fault each until the time is up, then prints the report."""

import contextlib
import os
import random
import re
import time

from .. import resp
from ..campaign import shapes
from ..campaign.run import Run
from ..crash_client import CrashClient
from . import cluster, faults, locks, moves, ordinary, report, sandbox
from .idle_client import IdleClient
from .network import Network

HEAL_SECONDS = 60
# The longest allowed pause under a fault that should cost at most a failover. It is generous, because it only detects a
# stalled cluster. tests/run measure failover measures the actual times.
GAP_SECONDS_MAX = 15.0
UNLOCK_SECONDS = 15
ROUNDS_MIN = 6
ROUNDS_KEPT = 12  # After this many rounds their keys are rechecked and deleted, to bound the data.


class Campaign:
    def __init__(self, run, fleet, client, ordinary_clients, failpoints, reshaper):
        self.shape = run.shape
        self.fleet = fleet
        self.client = client
        self.ordinary_clients = ordinary_clients
        self.directory = fleet.directory
        self.reshaper = reshaper
        self.choice = random.Random(run.seed)
        self.scene = faults.Scene(fleet, self.choice, failpoints)
        self.rows = {}
        self.by_ordinary_clients = 0  # Their share of the acknowledged operations in the rows.
        self.wrong = False
        # A listing may miss the keys of a slot that moves between two of its calls.
        self.has_idle_client = run.shape.view == "redis-cluster" and not run.shape.moves
        self.listings = 0  # Those of the idle client that were checked.

    def round(self, number, fault, beside=None):
        """Runs one round. Returns False if the cluster did not heal, which ends the campaign."""
        lock_watch = locks.LockWatch(self.fleet.servers if self.shape.transactions else [])
        self.client.call("start")
        for program in self.ordinary_clients:
            program.call("start")
        time.sleep(self.choice.uniform(0.3, 1.2))
        idle = IdleClient(self.fleet) if self.has_idle_client else None
        what = self._play(fault, beside)
        self.fleet.mend()
        mended = time.monotonic()
        problem = self._wait_healed()
        time.sleep(0.7)
        load = self.client.call("stop")
        row = report.Row(times=1, acknowledged=load["acknowledged"], unknown=load["unknown"],
                         refused=load["refused"])
        row.operations = row.acknowledged + row.unknown + row.refused
        if self.shape.transactions:
            problem = problem or locks.wait_for_all(self.fleet.servers, "locking", 0, UNLOCK_SECONDS)
        row.transactions.update(load["transactions"])
        row.oldest_lock = lock_watch.stop()
        row.longest_gap, row.longest_recovery = report.gaps_of(load, mended)
        answers = self.client.verify(seconds=15)
        row.count(load)
        row.count(answers)
        samples = answers["samples"] + self._stop_ordinary_clients(row)
        name = fault.name if beside is None else f"{fault.name} + another"
        self.rows.setdefault(name, report.Row()).add(row)
        print(f"{number:4} {fault.name}: {what}: acknowledged={row.acknowledged} unknown={row.unknown} "
              f"refused={row.refused} gap={row.longest_gap:.2f}s recovery={row.longest_recovery:.2f}s" +
              (f" transactions={row.transactions['done']} lock={row.oldest_lock:.2f}s" if row.transactions else ""),
              flush=True)
        if load["refusal"]:
            self.wrong = True
            print(f"  WRONG: an unexpected refusal: {load['refusal']}")
        missed = idle.missed_keys() if idle else None
        if missed is not None:
            self.listings += 1
        if missed:
            self.wrong = True
            print(f"  WRONG: by the slot map from before the fault, KEYS misses {len(missed)} keys")
        if fault.service == faults.SERVES and beside is None and row.longest_gap > GAP_SECONDS_MAX:
            self.wrong = True
            print(f"  WRONG: {row.longest_gap:.1f} s without a write to some partition")
        self._complain(number, row.faults(), samples, problem)
        return problem is None

    def _play(self, fault, beside):
        """The steps of one fault, or of two at the same time."""
        acts = [one.act(self.scene) for one in (fault, beside) if one is not None]
        due = {i: 0.0 for i in range(len(acts))}
        told = []
        while due:
            i = min(due, key=due.__getitem__)
            time.sleep(max(0.0, due[i] - time.monotonic()))
            step = next(acts[i], None)
            if step is None:
                del due[i]
                continue
            what, seconds = step
            if what and what not in told:
                told.append(what)
            due[i] = time.monotonic() + seconds
        return "; ".join(told)

    def _wait_healed(self):
        try:
            for node in self.fleet.servers:
                node.wait_ready(HEAL_SECONDS)
            self.fleet.wait_healed(HEAL_SECONDS)
        except (TimeoutError, RuntimeError) as error:
            return str(error)
        return None

    def _stop_ordinary_clients(self, row):
        samples = []
        for program in self.ordinary_clients:
            program.call("stop")
            verdict = program.verify(seconds=15)
            row.operations += verdict["operations"]
            row.acknowledged += verdict["acknowledged"]
            self.by_ordinary_clients += verdict["acknowledged"]
            row.count({"clients_lost": verdict["lost"]})
            samples += verdict["samples"]
        return samples

    def _complain(self, number, wrong, samples, problem=None):
        if not wrong and problem is None:
            return
        self.wrong = True
        print("  WRONG: " + ", ".join(f"{name}={count}" for name, count in wrong.items()))
        if problem:
            print(f"    did not heal: {problem}")
        for sample in samples:
            print("    " + sample)
        path = os.path.join(self.directory, f"history-{number}")
        self.client.call("history", path)
        print(f"    history of the round: {path}", flush=True)

    def forget(self):
        """Rechecks the data of the last rounds, and empties the cluster."""
        answers = self.client.verify("verify-all", seconds=30)
        row = report.Row()
        row.count(answers)
        self._complain("all", row.faults(), answers["samples"])
        self.rows.setdefault("(afterwards)", report.Row()).add(row)
        rest = self.reshaper.at_rest() if self.reshaper else contextlib.nullcontext(self.shape.partitions)
        with rest as partitions:
            self._compare_replicas(partitions)
            self.client.call("forget")
            for node in self.fleet.servers:
                with contextlib.suppress(OSError, resp.ReplyError):
                    node.call("FLUSHALL", timeout=30)

    def _compare_replicas(self, partitions):
        problem = why_replicas_differ(self.fleet, partitions) if partitions else "the moves of slots do not end"
        if problem:
            self.wrong = True
            print(f"  WRONG: {problem}")


def why_replicas_differ(fleet, partitions):
    """Returns None once CLUSTER VERIFY finds the replicas of every partition equal, or else the reason."""
    deadline = time.monotonic() + HEAL_SECONDS
    while True:
        problem = None
        verified = 0
        for node in fleet.servers:
            try:
                reply = str(node.call("CLUSTER", "VERIFY", timeout=60))  # Covers the partitions that this node leads.
            except (OSError, ConnectionError, resp.ReplyError) as error:
                problem = f"replicas were not compared: {error}"
                continue
            if re.search(r"differing=[1-9]", reply):
                return f"replicas of a partition differ: {reply}"
            total = re.search(r"verified=(\d+) keys=\d+ mismatches=0 silent=0", reply)
            verified += int(total[1]) if total else 0
        if verified >= partitions:
            return None
        if time.monotonic() > deadline:
            return problem or f"replicas of {partitions - verified} partitions were not compared"
        time.sleep(1)


def upgrade_steps(run: Run) -> list[faults.Fault]:
    """The leader dies after each node's upgrade, so also while each version has the majority."""
    steps = [faults.BY_NAME["upgrade-node"], faults.BY_NAME["kill-leader"]] * run.shape.nodes
    return steps[:-1] if run.shape.upgrade and not run.options.faults else []


def order_of_faults(seed: int) -> list[str]:
    """The runs of a night share one order and begin at different places in it, so that they meet all faults."""
    number, index = divmod(seed, shapes.NIGHT_RUNS)
    names = list(faults.BY_NAME)
    random.Random(number).shuffle(names)
    has_faults = [shape.check == "faults" for shape in shapes.night(number)]
    start = len(names) * sum(has_faults[:index]) // sum(has_faults)
    return names[start:] + names[:start]


def schedule(run, chosen, choice):
    """Yields the faults of each round forever. Every fault comes once before any comes twice."""
    yield from ((fault, None) for fault in upgrade_steps(run))
    while True:
        batch = list(chosen)
        if not run.options.faults:
            order = order_of_faults(run.seed)
            batch.sort(key=lambda fault: order.index(fault.name))
            # Few shapes allow these, so a short run must not miss them.
            batch.sort(key=lambda fault: not fault.needs & {"transactions", "moves"})
        for fault in batch:
            yield fault, choice.choice(chosen) if choice.random() < run.options.overlap else None


def play(run: Run, chosen: list[faults.Fault], failpoints: list[str], directory: str) -> bool:
    """Runs the rounds and prints the report. Returns True if it found a failure."""
    options, shape, network = run.options, run.shape, None
    if sandbox.is_inside():
        sandbox.prepare()
        network = Network(shape.nodes, options.preset, run.seed)
    with contextlib.ExitStack() as stack:
        fleet = stack.enter_context(cluster.Cluster(run, directory, network))
        if shape.transactions and (problem := locks.wait_for_all(fleet.servers, "enabled", 1, HEAL_SECONDS)):
            raise TimeoutError(problem)
        # Behind a slow forwarding node, impatient clients leave more unknown outcomes than the search can decide.
        mix = {"transactors": 8, "impatient": 0, "pipeline_order": 1} if shape.transactions else {}
        client = stack.enter_context(CrashClient(
            fleet.nodes(), options.preset, partitions=shape.partitions, seed=run.seed, watchers=shape.nodes,
            pace_ms=4, probe_ms=400, patient_ms=8000, **mix))
        programs = [stack.enter_context(program) for program in ordinary.start(options, fleet)]
        reshaper = None
        if shape.moves:
            reshaper = stack.enter_context(moves.Reshaper(fleet.servers, shape.partitions, run.seed))
        campaign = Campaign(run, fleet, client, programs, failpoints, reshaper)
        rounds = run.rounds(len(upgrade_steps(run)) + ROUNDS_MIN)
        for number, (fault, beside) in zip(rounds, schedule(run, chosen, campaign.choice)):
            if number > 0 and number % ROUNDS_KEPT == 0:
                campaign.forget()
            if not campaign.round(number, fault, beside) or (campaign.wrong and options.stop_at_finding):
                break
        else:
            campaign.forget()
        print(report.table(campaign.rows))
        if shape.transactions:
            print(report.transactions(campaign.rows))
        if reshaper:
            count = reshaper.count_moves()
            print(f"moves of slots: {count}" if count else "WRONG: no slot has moved")
            campaign.wrong = campaign.wrong or count == 0
        if campaign.has_idle_client:
            print(f"listings by an old slot map: {campaign.listings} checked in {run.begun} rounds")
        if options.libraries:
            print(f"of these, {campaign.by_ordinary_clients} acknowledged to {options.libraries}")
        print(f"seed {run.seed}: " + ("WRONG" if campaign.wrong else "nothing wrong"))
        fleet.keep = campaign.wrong or options.keep
    return campaign.wrong
