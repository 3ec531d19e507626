"""The campaign's check `faults`: injects faults into a cluster under load, and checks every reply.

Nodes are real processes, each in its own network namespace. A switch (tests/harness/crash/network/) connects them, and
can cut links and delay, drop, duplicate and reorder packets. Without permission to create namespaces, everything runs
on loopback, with fewer faults. In each round, clients write and read while one fault is injected and repaired. The
cluster must then heal. No acknowledged write may be missing, none may be applied twice, and every history must be
linearizable. Transactions must be strictly serializable and leave no lock behind. No workload has blocking pops.
"""

import os
import shutil
import subprocess
import sys
import tempfile

from .. import server
from ..campaign.run import SKIPPED, Run
from . import campaign, faults, ordinary, sandbox


def choose(names: list[str], offers: frozenset[str], nodes: int) -> list[faults.Fault]:
    """Returns those of the faults that can strike here."""
    if unknown := [name for name in names if name not in faults.BY_NAME]:
        sys.exit(f"there is no fault {unknown[0]}; there are: {' '.join(faults.BY_NAME)}")
    reasons = {name: faults.why_not(faults.BY_NAME[name], offers, nodes) for name in names}
    for name, reason in reasons.items():
        if reason:
            print(f"left out: {name}: {reason}")
    return [faults.BY_NAME[name] for name in names if not reasons[name]]


def check(run: Run) -> int:
    options, shape = run.options, run.shape
    if shape.upgrade and not os.environ.get("RELEASED_SERVER"):
        print("skipped: export RELEASED_SERVER=$(tests/run install released)")
        return SKIPPED
    if not os.path.exists(os.path.join(server.ROOT, "build", options.preset, "tests", "crash_client")):
        sys.exit(f"first run: tools/build {options.preset} crash_client crash_network crash_clock loomcache_failpoints")
    if "ioredis" in options.libraries:
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"],
                       cwd=ordinary.IOREDIS, check=True)
    if not sandbox.is_inside():
        if reason := sandbox.why_not():
            print(f"on loopback: {reason}")
        else:
            sandbox.enter(run.seed)

    beside = os.path.join(os.path.dirname(run.binary), "tests", "loomcache_failpoints")
    if (shape.transactions or shape.moves) and not shape.upgrade and os.path.exists(beside):
        print(f"with failpoints: {beside}")
        run.binary = beside
    run.force_features()
    failpoints = faults.failpoint_names(run)
    names = options.faults.split(",") if options.faults else list(faults.BY_NAME)
    chosen = choose(names, faults.offers(run, sandbox.is_inside(), failpoints), shape.nodes)
    if not chosen:
        return SKIPPED

    directory = tempfile.mkdtemp(prefix="loomcache-faults-")
    print(f"data, logs and histories are in {directory}, and stay there after a finding", flush=True)
    if campaign.play(run, chosen, failpoints, directory):
        return 1
    if not options.keep:
        shutil.rmtree(directory, ignore_errors=True)
    lacks_faults = len(chosen) < len(names) if options.faults else not sandbox.is_inside()
    return SKIPPED if lacks_faults else 0
