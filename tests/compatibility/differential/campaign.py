"""Compares two servers for a while, in rounds that each have their own seed."""

import argparse
import collections
import fnmatch
import time
from collections.abc import Callable

import accepted
from across_nodes import PubSub, Settings, Statistics, Tracking
from calls import Calls
from data import Data
from databases import Databases
from findings import Findings
from forwarded import MessagesByKey, SessionsWithoutPushes, SpanningCalls, WaitingOnAnyNode
from loomtools import forwarding, resp
from loomtools.aged.servers import ROLES, FullRedis, deployment_class
from loomtools.deployment import STEADY, Deployment
from messages import Messages
from moving import Moving
from old_payloads import OldPayloads
from payloads import Payloads
from servers import TIERING, Pair, Server, running
from sessions import Sessions
from syntax import read_commands
from waiting import Waiting
from watching import Watching
from wire import RENAMED, Connection

# Rounds cycle through these kinds.
KINDS = (Data, Data, Messages, Data, Sessions, Data, Waiting, Watching,
         Payloads, OldPayloads, Databases, Tracking, PubSub, Settings, Statistics)
FORWARDED = {Messages: MessagesByKey, Sessions: SessionsWithoutPushes, Waiting: WaitingOnAnyNode}
FORWARDED_KINDS = tuple(FORWARDED.get(kind, kind) for kind in KINDS)


class Campaign:
    def __init__(self, pair, seed, only=None, forwarded=False, only_data=False):
        self.pair, self.seed, self.findings = pair, seed, Findings()
        theirs, ours = (read_commands(connection) for connection in pair.both(3))
        self.commands = theirs
        self.missing = [name for name in theirs if name not in ours or accepted.is_left_out(name)]
        patterns = only.split(",") if only else None
        self.only = patterns and (lambda name: any(fnmatch.fnmatch(name, one) for one in patterns))
        self.forwarded, self.kinds = forwarded, FORWARDED_KINDS if forwarded else KINDS
        self.only_data = only_data
        self.compared, self.used, self.rounds = collections.Counter(), {}, 0

    def round(self, number):
        if len(self.pair.servers[1].ports) > 1:
            self.pair.reset()  # Changes to another node.
        # A round of data is short, and frees next to nothing.
        if self.pair.is_aged and (not self.only_data or number % len(KINDS) == 0):
            for server in self.pair.servers:
                server.fleet.top_up()
        generator = SpanningCalls if self.forwarded else Calls
        calls = generator(f"{self.seed}/{number}", self.commands, self.missing, self.only)
        for command, *_ in self.findings.all:
            calls.tire_of(command)
        index = KINDS.index(Data) if self.only_data else number % len(KINDS)
        kind = self.kinds[index](self.pair, calls, self.findings)
        kind.round()
        self.compared[KINDS[index].__name__] += kind.compared
        for name, count in calls.used.items():
            self.used[name] = self.used.get(name, 0) + count

    def run(self, seconds: float, first: int = 0, rounds: int | None = None,
            before_round: Callable[[], None] = lambda: None, comparisons: int | None = None) -> None:
        deadline = time.monotonic() + seconds

        def goes_on() -> bool:
            if comparisons:
                return self.compared.total() < comparisons
            return self.rounds < rounds if rounds else time.monotonic() < deadline
        while goes_on():
            before_round()
            self.round(first + self.rounds)
            self.rounds += 1

    def divergences(self):
        """Returns the unintended differences, most frequent first."""
        found = sorted(self.findings.all.values(), key=lambda one: -one.count)
        return [one for one in found if one.difference.reason() is None]

    def summary(self):
        missing = [name for name in self.missing
                   if accepted.why(name) is None and (not self.only or self.only(name))]
        lines = [f"{finding.count:6} {finding.difference.command}: {finding.difference.kind}"
                 for finding in self.divergences()]
        return "\n".join([
            f"missing here ({len(missing)}): {' '.join(missing) or 'none'}",
            f"seed {self.seed}, rounds {self.rounds}, commands exercised {len(self.used)},"
            f" comparisons {self.compared.total()}, divergences {len(lines)}",
            "comparisons by kind of round: " + ", ".join(f"{kind} {count}" for kind, count in self.compared.items()),
            *lines])


def three_nodes(options: argparse.Namespace, *arguments: str) -> Deployment | None:
    kind, common = deployment_class(options), [*STEADY, *arguments]
    if options.one_redis:
        return kind.with_sentinel(options.binary, ["--save", "", "--threads", "2", *common], options.one_redis)
    if options.standalone:
        return kind.with_sentinel(options.binary, ["--save", "", *common])
    return kind.partitioned(options.binary, [*forwarding.FOR_TESTS, *common]) if options.forward else None


def compare(servers: list[Server], options: argparse.Namespace, spanning: bool = False) -> int:
    info = resp.info(servers[0].port)
    major, minor, _ = map(int, info["redis_version"].split("."))
    accepted.allow_for((major, minor))
    campaign = Campaign(Pair(*servers), options.seed, options.commands, spanning, getattr(options, "only_data", False))
    print(f"Redis {info['redis_version']}, seed {options.seed}", flush=True)
    moving = Moving(servers[1].port, options.seed) if getattr(options, "moves", False) else None
    campaign.run(options.seconds, getattr(options, "first_round", 0), getattr(options, "rounds", None),
                 moving.keep_going if moving else lambda: None, getattr(options, "comparisons", None))
    print(campaign.summary())
    if moving:
        print(moving.summary())
    return 1 if campaign.divergences() else 0


def compare_tiered(servers: list[Server], options: argparse.Namespace, spanning: bool = False) -> int:
    """Also fails if no value has come from the disk."""
    with servers[1].forcing_to_disk():
        result = compare(servers, options, spanning)
    figures = {name: servers[1].fleet.total(f"tiering_{name}") for name in ("disk_reads", "blocking_reads")}
    print(", ".join(f"{name} {count}" for name, count in figures.items()))
    return result if figures["disk_reads"] else 1


def between(options):
    """Compares two servers that are already running."""
    return compare([Server(options.port_a), Server(options.port_b)], options)


def compare_aged(options: argparse.Namespace) -> int:
    RENAMED["flushall"] = "flushdb"  # The filler must stay.
    with (three_nodes(options) or deployment_class(options)(options.binary) as fleet,
          FullRedis(options.reference, options.limit_mb, "--enable-debug-command", "yes") as redis):
        for name in "appendonly", "save":
            redis.servers[0].call("CONFIG", "SET", *fleet.servers[0].call("CONFIG", "GET", name))
        accepted.include("cache" if ROLES[options.aged].may_evict else "store")
        spanning = len(fleet.servers) > 1 and accept_cluster(options)
        try:
            return compare([Server(*each.ports, fleet=each) for each in (redis, fleet)], options, spanning)
        finally:
            redis.servers[0].kill()  # It would save first.


def accept_cluster(options: argparse.Namespace) -> bool:
    """Accepts the intended differences of this cluster. Returns whether it has several partitions."""
    spanning = options.forward or options.one_redis == forwarding.PARTITIONS
    for section, applies in (("cluster", True), ("partitions", spanning), ("forward", options.forward)):
        if applies:
            accepted.include(section)
    return spanning


def main(options: argparse.Namespace) -> int:
    if options.aged:
        return compare_aged(options)
    run, arguments = (compare_tiered, TIERING) if options.tiering else (compare, ())
    # Ours needs no permission for DEBUG.
    with running(options.reference, "--enable-debug-command", "yes", port=options.port) as theirs:
        fleet = three_nodes(options, *arguments)
        if fleet is None:
            with running(options.binary, *arguments, port=options.port and options.port + 1) as ours:
                return run([theirs, ours], options)
        spanning = accept_cluster(options)
        Connection(theirs.port).ask("CONFIG", "SET", "appendonly", "yes")  # Matches the nodes' setting.
        with fleet:
            return run([theirs, Server(*fleet.ports, fleet=fleet)], options, spanning)
