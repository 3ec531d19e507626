"""The campaign's check `replies`: sends the same calls to Redis and to LoomCache, and compares all replies.

Each round has its own seed. A cluster is used through all its nodes. Each difference is reported once, with the fewest
calls that reproduce it. Intended differences are listed in differences.txt.
"""

import collections
import fnmatch
import shutil
import tempfile
from typing import Any

import accepted
from across_nodes import PubSub, Settings, Statistics, Tracking, Transactions
from calls import Calls
from data import Data, Stepwise
from databases import Databases
from expired import Expired
from findings import Findings
from forwarded import MessagesByKey, SessionsWithoutPushes, SpanningCalls, WaitingOnAnyNode
from loomtools import reference, resp
from loomtools.aged.servers import Aged, FullRedis
from loomtools.campaign.run import SKIPPED, Run
from loomtools.deployment import STEADY, Deployment
from messages import Messages
from moving import Moving
from old_payloads import OldPayloads
from pausing import Pausing
from payloads import Payloads
from servers import TIERING, Pair, Server, running
from sessions import Sessions
from syntax import read_commands
from waiting import Waiting
from watching import Watching
from wire import RENAMED, Connection

# Rounds cycle through these kinds.
KINDS = (Data, Data, Messages, Data, Sessions, Data, Waiting, Watching,
         Payloads, OldPayloads, Databases, Tracking, PubSub, Settings, Statistics,
         Transactions, Expired, Pausing, Stepwise)
FORWARDED = {Messages: MessagesByKey, Sessions: SessionsWithoutPushes, Waiting: WaitingOnAnyNode}
FORWARDED_KINDS = tuple(FORWARDED.get(kind, kind) for kind in KINDS)
MEMORY_DISK, MEMORY_DISK_BYTES_MIN = "/dev/shm", 6 << 30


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


def is_spanning(run: Run) -> bool:
    return run.shape.view == "forwarding" or run.shape.partitions > 1


def deployment(run: Run, *arguments: str) -> Deployment:
    shape, settings = run.shape, [*arguments, *run.settings]
    layout: dict[str, Any] = {}
    if shape.view != "single":
        settings[:0] = [*STEADY, "--save", ""]
        layout = {"view": shape.view, "nodes": shape.nodes, "partitions": shape.partitions,
                  "serves": ["sentinel" if shape.view == "one-redis" else "http"]}
    if shape.aged == "no":
        return Deployment(run.binary, settings, **layout)
    return Aged(run.binary, settings, role=run.aged_role(), limit_mb=run.options.limit_mb, **layout)


def compare(servers: list[Server], run: Run) -> bool:
    """Returns whether all differences are intended."""
    info, shape, options = resp.info(servers[0].port), run.shape, run.options
    major, minor, _ = map(int, info["redis_version"].split("."))
    accepted.allow_for((major, minor))
    sections = {"cluster": shape.view != "single", "partitions": is_spanning(run),
                "forward": shape.view == "forwarding", "cache": shape.aged == "cache", "store": shape.aged == "store"}
    for section in (name for name, applies in sections.items() if applies):
        accepted.include(section)
    campaign = Campaign(Pair(*servers), run.seed, options.commands, is_spanning(run), options.only_data)
    print(f"Redis {info['redis_version']}, seed {run.seed}", flush=True)
    moving = Moving(servers[1].port, run.seed) if shape.moves else None
    for number in run.rounds(len(KINDS)):
        if moving:
            moving.keep_going()
        campaign.round(number)
        if options.stop_at_finding and campaign.divergences():
            break
    print(campaign.summary())
    if moving:
        print(moving.summary())
    return not campaign.divergences()


def compare_tiered(servers: list[Server], run: Run) -> bool:
    """All values go to disk before each command. Also fails if no value has come from there."""
    with servers[1].forcing_to_disk():
        is_equal = compare(servers, run)
    figures = {name: servers[1].fleet.total(f"tiering_{name}") for name in ("disk_reads", "blocking_reads")}
    print(", ".join(f"{name} {count}" for name, count in figures.items()))
    return is_equal and figures["disk_reads"] > 0


def compare_aged(run: Run, program: str) -> bool:
    RENAMED["flushall"] = "flushdb"  # The filler must stay.
    with (deployment(run) as fleet,
          FullRedis(program, run.options.limit_mb, "--enable-debug-command", "yes") as redis):
        for name in "appendonly", "save":
            redis.servers[0].call("CONFIG", "SET", *fleet.servers[0].call("CONFIG", "GET", name))
        try:
            return compare([Server(*each.ports, fleet=each) for each in (redis, fleet)], run)
        finally:
            redis.servers[0].kill()  # It would save first.


def compare_new(run: Run, program: str) -> bool:
    arguments = ["--wal-segment-size", "4mb"]
    if run.shape.view == "single":
        arguments += ["--appendonly", "no", "--save", ""]
    if run.shape.tiering:
        arguments += TIERING
        if shutil.disk_usage(MEMORY_DISK).free >= MEMORY_DISK_BYTES_MIN:  # Each command waits for syncs.
            tempfile.tempdir = MEMORY_DISK
    # Ours needs no permission for DEBUG.
    with running(program, "--enable-debug-command", "yes") as theirs, deployment(run, *arguments) as fleet:
        if run.shape.view != "single":
            Connection(theirs.port).ask("CONFIG", "SET", "appendonly", "yes")  # Matches the nodes' setting.
        return (compare_tiered if run.shape.tiering else compare)([theirs, Server(*fleet.ports, fleet=fleet)], run)


def check(run: Run) -> int:
    program = run.options.reference or reference.choose()
    if not run.options.reference and not reference.is_comparable(program):
        return SKIPPED
    run.force_features(with_tiering=False)
    return 0 if (compare_new if run.shape.aged == "no" else compare_aged)(run, program) else 1
