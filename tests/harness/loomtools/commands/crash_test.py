"""Injects faults into a cluster under load, and checks every reply that its clients received.

  tests/run crash-test                             twenty rounds of faults, drawn by a seed
  tests/run crash-test --minutes 10 --nodes 5
  tests/run crash-test --faults kill-leader,halves --seed 7
  tests/run crash-test --transactions              with transactions across partitions
  tests/run crash-test --moves                     while partitions split and merge
  tests/run crash-test --upgrade                   from the last release, one node at a time
  tests/run crash-test --list

Nodes are real processes, each in its own network namespace. A switch (crash/network/) connects them, and can cut
links and delay, drop, duplicate and reorder packets. Without permission to create namespaces, everything runs on
loopback, with fewer faults. In each round, clients write and read while one fault is injected and repaired. The cluster
must then heal. No acknowledged write may be missing, none may be applied twice, and every history must be linearizable.
Transactions must be strictly serializable and leave no lock behind. The workloads do not include blocking pops.
"""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile

from loomtools import server
from loomtools.crash import campaign, faults, sandbox
from loomtools.seeds import choose_seed

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.


def parse():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--rounds", type=int, help="end after so many (default 20, unless --minutes is given)")
    add("--minutes", type=float, help="end after so long")
    add("--faults", help="only these, by name, separated by commas; in this order with --in-order")
    add("--in-order", action="store_true", help="each fault in turn instead of drawing them")
    add("--overlap", type=float, default=0.0, help="in this share of rounds, a second fault meanwhile")
    add("--list", action="store_true", help="name all faults, and why some are left out here")
    add("--seed", type=int, default=choose_seed(1_000_000))
    add("--nodes", type=int, default=3)
    add("--partitions", type=int, default=16)
    add("--one-redis", action="store_true", help="with cluster-view one-redis; clients use any node")
    add("--standalone", action="store_true", help="the same with one partition")
    add("--transactions", action="store_true", help="with cluster-forward, failpoints and clients that run them")
    add("--pipeline-order", action="store_true",
        help="with --transactions: also send pipelines across partitions, and check their order")
    add("--moves", action="store_true", help="with failpoints; the partitions keep changing between 1 and --partitions")
    add("--threads", type=int, default=1, help="shards of each node")
    add("--pace-ms", type=int, default=4, help="a client's average pause between commands")
    add("--preset", default="release", help="debug adds crashes at failpoints")
    add("--clients", default="", help="ordinary clients as load beside ours: redis-py,ioredis")
    add("--program", help="another build of loomcache, to see what the checks make of it")
    add("--upgrade", action="store_true",
        help=f"start with the program that RELEASED_SERVER names; without it exit {SKIPPED}")
    add("--built", action="store_true", help="do not build first")
    add("--loopback", action="store_true", help="no namespaces")
    add("--must-have-namespaces", action="store_true", help=f"without them do nothing, and exit {SKIPPED}")
    add("--memory-disks", action="store_true",
        help="all data on small disks in memory: pauses without those of this machine's disk")
    add("--port", type=int, help="first of the nodes' ports")
    add("--dir", help="keep data, logs and histories here")
    add("extra", nargs="*", help="after --: more arguments for loomcache")
    options = parser.parse_args()
    if options.rounds is None and options.minutes is None:
        options.rounds = 20
    options.released = os.environ.get("RELEASED_SERVER") if options.upgrade else None
    options.extra = ["--threads", str(options.threads), *options.extra]
    if options.standalone:
        options.partitions = 1
    if options.one_redis or options.standalone:
        options.extra += ["--cluster-standalone", "yes", "--replication-factor", str(options.nodes)]
    if options.pipeline_order and not options.transactions:
        parser.error("--pipeline-order needs --transactions")
    if options.transactions:
        if options.partitions == 1:
            parser.error("--transactions needs several partitions")
        options.extra += ["--cluster-forward", "yes"]
        options.extra[:0] = [] if options.upgrade else ["--cluster-features", "all"]
    if options.moves and (options.partitions == 1 or options.upgrade):
        parser.error("--moves needs several partitions, and no --upgrade")
    if options.transactions or options.moves:
        options.program = options.program or os.path.join(server.ROOT, "build", options.preset, "tests",
                                                          "loomcache_failpoints")
    return options


def list_faults(offers, nodes):
    for fault in faults.TABLE:
        reason = faults.why_not(fault, offers, nodes)
        print(f"{fault.name:20} {fault.service:7} {fault.about}" + (f" [{reason}]" if reason else ""))


def choose(options, offers):
    """Returns the requested faults that this environment supports."""
    by_name = {fault.name: fault for fault in faults.TABLE}
    names = options.faults.split(",") if options.faults else list(by_name)
    unknown = [name for name in names if name not in by_name]
    if unknown:
        sys.exit(f"no such fault: {', '.join(unknown)}; see --list")
    chosen = []
    for name in names:
        reason = faults.why_not(by_name[name], offers, options.nodes)
        if reason:
            print(f"left out: {name}: {reason}")
        else:
            chosen.append(by_name[name])
    if not chosen:
        sys.exit("no fault is left")
    return chosen


def build(options):
    if options.built:
        return
    tools = os.path.join(server.ROOT, "tools")
    program = "loomcache_failpoints" if options.transactions or options.moves else "loomcache"
    subprocess.run([os.path.join(tools, "build"), options.preset, program, "crash_client",
                    "crash_network", "crash_clock"], check=True)
    if "ioredis" in options.clients:
        folder = os.path.join(server.ROOT, "tests/system/integration", "client_node")
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"],
                       cwd=folder, check=True)


def main():
    options = parse()
    if options.upgrade and not options.released:
        print("skipped: export RELEASED_SERVER=$(tests/run build-released)")
        return SKIPPED
    reason = None
    if not options.loopback and not sandbox.is_inside():
        reason = sandbox.why_not()
        if reason and options.must_have_namespaces:
            print(f"skipped: {reason}")
            return SKIPPED
        if not reason and not options.list:
            build(options)
            print(f"seed {options.seed}", flush=True)
            sandbox.enter(options.seed)
    has_network = not options.loopback and reason is None
    offers = faults.offers(options, has_network)
    if options.list:
        list_faults(offers, options.nodes)
        return 0
    if not has_network:
        print(f"on loopback: {reason or 'as asked'}")
        build(options)
        print(f"seed {options.seed}", flush=True)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))
    chosen = choose(options, offers)
    directory = options.dir or tempfile.mkdtemp(prefix="crash-test-")
    os.makedirs(directory, exist_ok=True)
    if os.listdir(directory):
        sys.exit(f"{directory} is not empty")
    wrong = campaign.run(options, chosen, directory, has_network)
    if wrong or options.dir:
        print(f"data, logs and histories are in {directory}")
    else:
        shutil.rmtree(directory, ignore_errors=True)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
