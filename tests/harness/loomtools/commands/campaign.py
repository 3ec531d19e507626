"""Checks real servers under random load and faults, in shapes that seeds draw.

  tests/run campaign                                        a night of fresh seeds, two at a time
  tests/run campaign --seed 7                               that seed's run
  tests/run campaign check=faults moves=yes --runs 10       ten runs; the seeds draw the switches that are not pinned
  tests/run campaign --plain check=replies --commands 'x*'  one run; the switches that are not pinned are off
  tests/run campaign --binary PROGRAM --stop-at-finding     another server, until something is wrong

A run ends with the command that replays it. The exit code is 1 after a finding, and 77 if something could not run here.
docs/development/campaign.md describes the checks and their switches.
"""

import argparse
import importlib
import os
import shlex
import signal
import sys
import traceback
from pathlib import Path

from loomtools import server
from loomtools.aged.servers import LIMIT_MB
from loomtools.campaign import shapes
from loomtools.campaign.pool import Pool
from loomtools.campaign.run import WORK_LENGTH, Run, planned_seconds
from loomtools.seeds import choose_seed

# Each module has `check(run)`, which returns the exit code.
CHECKS = {"replies": "comparison", "faults": "loomtools.crash.check", "clients": "loomtools.random_clients.campaign",
          "work": "loomtools.aged.campaign", "replication": "replication", "replicas": "replicas"}
DIFFERENTIAL = os.path.join(server.ROOT, "tests/compatibility/differential")
# A run is stuck if it takes so much longer than planned, and than ROUND_SECONDS_MAX for each round that is asked for.
EXTRA_SECONDS_MAX = 900
ROUND_SECONDS_MAX = 60
NOT_REPLAYED = ("pins", "plain", "list", "runs", "jobs", "seconds")


def make_parser() -> argparse.ArgumentParser:
    switches = [f"  check={check} " + " ".join(f"{name}={'|'.join(map(shapes.text_of, values))}"
                                               for name, values in own.items())
                for check, own in shapes.SWITCHES.items()]
    parser = argparse.ArgumentParser(prog="tests/run campaign", description=__doc__,
                                     epilog="\n".join(["switches:", *switches]),
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("pins", nargs="*", type=shapes.parse_pin, metavar="SWITCH=VALUE")
    add("--plain", action="store_true", help="the first value of each switch that is not pinned")
    add("--seed", type=int, help="of the first run; by default the first of a fresh night")
    add("--runs", type=int, help=f"with consecutive seeds; by default {shapes.NIGHT_RUNS}, or 1 with --seed or --plain")
    add("--jobs", type=int, default=2, help="runs at a time")
    add("--list", action="store_true", help="print the seeds and their shapes, and run nothing")
    add("--stop-at-finding", action="store_true", help="end after the first round that finds something")
    add("--seconds", type=float, default=60,
        help=f"of each run, without the start of its servers; a run of work takes {WORK_LENGTH} times as long")
    add("--rounds", type=int, help="instead of a time")
    add("--round", type=int, nargs="+", help="only the rounds with these numbers, in replies, work and replication")
    add("--preset", default="release", help="the build with the server and the test programs")
    add("--binary", help="another server")
    add("--settings", default="", help="more arguments for it, as in --settings='--io-uring no'")
    add("--reference", help="another redis-server")

    add = parser.add_argument_group("replies and replication").add_argument
    add("--commands", help="only these: names with * and ?, separated by commas")
    add("--only-data", action="store_true", help="only the rounds of commands on keys, which are the fastest")

    add = parser.add_argument_group("faults").add_argument
    add("--faults", help="only these, in turn, separated by commas")
    add("--overlap", type=float, default=0.0, help="in this share of the rounds, a second fault strikes meanwhile")
    add("--libraries", default="", help="more load from ordinary clients: redis-py,ioredis")
    add("--memory-disks", action="store_true", help="all data on small disks in memory")
    add("--keep", action="store_true", help="keep the data, logs and histories of a run that passes")

    add = parser.add_argument_group("aged servers").add_argument
    add("--limit-mb", type=int, default=LIMIT_MB, help="the size of each container")
    add("--timeout", type=int, default=120, help="in work: the longest wait for a reply, in seconds")
    return parser


def replay_command(parser: argparse.ArgumentParser, options: argparse.Namespace, run: Run) -> str:
    """It pins every switch, so it still replays the run when a later version has more switches."""
    words = []
    for name, value in {**vars(options), "rounds": run.begun or options.rounds}.items():
        option = "--" + name.replace("_", "-")
        if name not in NOT_REPLAYED and value != parser.get_default(name):
            words += ([option] if value is True else [option, *map(str, value)] if isinstance(value, list)
                      else [f"{option}={value}"])
    return f"tests/run campaign {run.shape} {shlex.join(words)}"


def play(parser: argparse.ArgumentParser, options: argparse.Namespace, shape: shapes.Shape) -> int:
    # A check may execute this program again inside namespaces, where it must come to the same run.
    sys.argv += ["--seed", str(options.seed), "--runs", "1"]
    sys.path.insert(0, DIFFERENTIAL)
    run = Run(shape, options)
    if not os.access(run.binary, os.X_OK):
        sys.exit(f"there is no {run.binary}; run tools/build {options.preset}")
    try:
        return int(importlib.import_module(CHECKS[shape.check]).check(run))
    except Exception:
        traceback.print_exc(file=sys.stdout)
        return 1
    finally:
        print(f"replay: {replay_command(parser, options, run)}", flush=True)


def main() -> int:
    parser = make_parser()
    options = parser.parse_intermixed_args()
    pins = tuple(options.pins)
    if not shapes.fitting(pins):
        parser.error("no shape has all these values")
    if options.round and not {shape.check for shape in shapes.fitting(pins)} <= {"replies", "work", "replication"}:
        parser.error("--round needs check=replies, check=work or check=replication")
    runs = options.runs or (1 if options.plain or options.seed is not None else shapes.NIGHT_RUNS)
    if options.seed is None:
        options.seed = choose_seed(10_000_000) * shapes.NIGHT_RUNS
    drawn = {seed: shapes.fitting(pins)[0] if options.plain else shapes.draw(seed, pins)
             for seed in range(options.seed, options.seed + runs)}
    if options.list:
        print(*(f"{seed} {shape}" for seed, shape in drawn.items()), sep="\n")
        return 0
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by SIGTERM"))
    if runs == 1:
        return play(parser, options, drawn[options.seed])
    print(f"seeds {options.seed} to {options.seed + runs - 1}", flush=True)
    extra_seconds = EXTRA_SECONDS_MAX + ROUND_SECONDS_MAX * (options.rounds or 0)
    logs = Path(server.ROOT, "build", options.preset, "campaign")
    pool = Pool([sys.executable, *sys.argv], logs, lambda shape: planned_seconds(shape, options) + extra_seconds,
                options.stop_at_finding)
    return pool.run(drawn, options.jobs)


if __name__ == "__main__":
    sys.exit(main())
