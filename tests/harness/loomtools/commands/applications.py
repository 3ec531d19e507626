"""Runs applications for one Redis against Redis, and against three nodes that are killed.

  tests/run applications [NAME...]                    as one Redis on one partition
  tests/run applications --partitions 16 [NAME...]    as one Redis on 16 partitions, where every node is a leader
  tests/run applications --forward [QUEUE...]         with cluster-view forwarding and 16 partitions
  tests/run applications --aged tiered-store ...      on nodes that are full of other keys, beside a full Redis

It needs tools/setup --applications, Node.js with npm, and for the compared applications micromamba.

Queues: a producer submits numbered jobs, and repeats one only after an error. A worker on another node must do them
all. Unless a connection was lost, each job must be done exactly once. No two clients may hold a Redlock at once.

Compared applications work in rounds through several nodes. Each round must have the same result as on Redis 8.8, and
only a client whose own node dies may get an error. spring-session, stackexchange and rueidis are not the libraries
themselves, but replay the calls in their sources.
"""

import argparse
import contextlib
import pathlib
import sys
import tempfile
from collections.abc import Callable

from loomtools import applications, comparison, own_network, real_redis, server
from loomtools.aged import servers as aged
from loomtools.deployment import Deployment
from loomtools.ports import free_ports
from loomtools.wait import wait_until

FILES = {**dict.fromkeys(("celery", "rq", "django", "rspamd"), "python_apps.py"), "sidekiq": "sidekiq_app.rb",
         **dict.fromkeys(("bullmq", "bee-queue", "node-resque", "bottleneck", "redlock"), "node_apps.mjs")}
# The producer's node, the worker's, and those that are killed in turn. As one Redis, 0 is the master.
Scenarios = dict[str, tuple[int, int, list[int]]]
SCENARIOS: Scenarios = {"no failure": (1, 0, []), "leader killed": (1, 2, [0]),
                        "producer's leader killed": (0, 1, [0])}
# The worker's node stays: a queue that pops with BRPOP loses the job in a lost reply, as it does with Redis.
FORWARD_SCENARIOS: Scenarios = {"no failure": (1, 2, []), "third node killed 3 times": (1, 2, [0, 0, 0]),
                                "producer's and third node killed": (1, 2, [1, 0, 1])}


def run(name: str, jobs: int, producer: server.Server, worker: server.Server, victims: list[server.Server]) -> str:
    """Returns the outcome, which starts with FAILED if it is wrong."""
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="loomcache-application-"))
        report, log = pathlib.Path(folder, "report"), pathlib.Path(folder, "log")
        report.touch()
        output = stack.enter_context(log.open("w"))

        def reported(word: str) -> list[str]:
            return [line for line in report.read_text().splitlines() if line.startswith(word)]

        for role, node in (("work", worker), ("produce", producer)):
            environment = {"PORT": str(node.port), "JOBS": str(jobs), "REPORT": str(report),
                           "FREE_PORT": str(free_ports(1))}
            process = stack.enter_context(applications.running(
                FILES[name], name, role, env=environment, cwd=folder, stdout=output, stderr=output))
        expected = {f"done {number}" for number in range(jobs)}
        try:
            for turn, victim in enumerate(victims, start=1):
                wait_until(lambda: len(reported("done")) > turn * jobs / 5, 60, "work goes on")
                victim.kill()
                victim.start().wait_ready()
                wait_until(victim.cluster_is_ok, 60, "the node is back")
            wait_until(lambda: set(reported("done")) == expected and process.poll() == 0, 60, "all is done")
            passed = True
        except TimeoutError:
            passed = False
        done, errors = reported("done"), reported("error")
        repeated = len(done) - len(set(done))
        acknowledged = {line.replace("acknowledged", "done") for line in reported("acknowledged")}
        outcome = (f"{len(set(done))} of {len(acknowledged)} done, {len(acknowledged - set(done))} lost,"
                   f" {repeated} twice, {len(errors)} errors")
        if name == "redlock":
            outcome += f", {len(reported('overlap'))} overlaps"
        if passed and not reported("overlap") and (not repeated or errors or producer in victims):
            return outcome
        print(log.read_text()[-2000:], *errors[:3], sep="\n", file=sys.stderr)
    return f"FAILED: {outcome}"


def start_nodes(options: argparse.Namespace) -> Deployment:
    kind = aged.deployment_class(options)
    if options.forward:
        return kind.partitioned(options.binary, options.settings)
    return kind.with_sentinel(options.binary, options.settings, options.partitions, serves=["redis-cluster"])


def queue_outcomes(name: str, scenarios: Scenarios, options: argparse.Namespace) -> list[str]:
    with aged.FullRedis("redis-server", options.limit_mb) if options.aged else real_redis.single() as single:
        outcomes = [run(name, options.jobs, single.servers[0], single.servers[0], [])]
    for producer, worker, killed in scenarios.values():
        with start_nodes(options) as fleet:
            nodes = fleet.servers if options.forward else [fleet.master(), *fleet.replicas()]
            outcomes.append(run(name, options.jobs, nodes[producer], nodes[worker], [nodes[each] for each in killed]))
    return outcomes


def compared_outcomes(name: str, redis: str, options: argparse.Namespace) -> list[str]:
    found = []
    for scenario in comparison.SCENARIOS.values():
        with start_nodes(options) as fleet:
            found.append(comparison.compare(name, fleet, scenario, redis, options.keys))
    results, outcomes = zip(*found)
    return [next(filter(None, results), ""), *outcomes]


def print_table(columns: list[str], names: list[str], outcomes_of: Callable[[str], list[str]]) -> bool:
    """Returns whether all have passed."""
    if names:
        print(f"\n| {' | '.join(columns)} |\n|{' --- |' * len(columns)}")
    passed = True
    for name in names:
        row = " | ".join(outcomes_of(name))
        print(f"| {name} | {row} |", flush=True)
        passed &= "FAILED" not in row
    return passed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", help=f"queues: {', '.join(FILES)}; compared: {', '.join(comparison.FILES)};"
                        " or the word queues or compared")
    parser.add_argument("--jobs", type=int, default=500, help="for each queue")
    parser.add_argument("--keys", type=int, default=100_000, help="that cacheops invalidates at once")
    view = parser.add_mutually_exclusive_group()
    view.add_argument("--partitions", type=int, default=1)
    view.add_argument("--forward", action="store_true")
    parser.add_argument("--settings", type=str.split, default=[], help="of the nodes, as in --settings='--threads 2'")
    aged.add_options(parser)
    parser.add_argument("--preset", default="release")
    parser.add_argument("--binary", help="a loomcache that is not the preset's")
    options = parser.parse_args()
    options.binary = options.binary or server.loomcache_path(options.preset)
    files = FILES if options.forward else FILES | comparison.FILES
    groups = {"queues": FILES, "compared": comparison.FILES}
    names = [name for word in options.names for name in groups.get(word, [word])] or list(files)
    if unknown := set(names) - set(files):
        parser.error(f"{'not a queue' if options.forward else 'unknown'}: {', '.join(unknown)}")
    queues, compared = ([name for name in names if name in group] for group in groups.values())
    applications.install_for(files[name] for name in names)
    redis = applications.install_reference() if compared else ""
    own_network.enter()

    scenarios = FORWARD_SCENARIOS if options.forward or options.partitions > 1 else SCENARIOS
    passed = print_table(["application", "redis-server", *scenarios], queues,
                         lambda name: queue_outcomes(name, scenarios, options))
    passed &= print_table(["application", f"a round on {applications.REFERENCE}", *comparison.SCENARIOS], compared,
                          lambda name: compared_outcomes(name, redis, options))
    return int(not passed)


if __name__ == "__main__":
    sys.exit(main())
