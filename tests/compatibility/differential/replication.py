"""The campaign's check `replication`: compares a master under random traffic with its replica, across faults.

A full synchronisation would repair a difference. Faults that may cause one therefore start right after a comparison.
The other faults strike while commands are in flight, and a full synchronisation after them is a failure. Our master
must also continue from its RDB file alone, and our replica must hide expired keys.

The seed replays the calls and the faults, but not their timing.
"""

import collections
import contextlib
import pathlib
import random
import re
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from typing import Any

from expired import ReplicaReads
from loomtools import dataset, resp, server
from loomtools.campaign.run import SKIPPED, Run
from loomtools.campaign.shapes import Shape
from loomtools.deployment import Deployment
from loomtools.link import Link
from loomtools.reference import is_comparable, series
from loomtools.wait import wait_until
from replication_traffic import Traffic
from replies import Reference, allow_for
from syntax import read_commands
from wire import Connection, Lost

# Redis stores its replication position on SIGTERM, but has no save points. With them, FLUSHALL saves even inside a
# transaction, with the offset of the transaction's start, and a restarted replica repeats commands without their keys.
SETTINGS = ["--bind", "127.0.0.1", "--enable-debug-command", "yes", "--save", "", "--shutdown-on-sigterm", "save",
            "--hz", "100", "--repl-backlog-size", "64mb", "--repl-diskless-sync-delay", "0",
            "--repl-ping-replica-period", "1"]
APPLY_ERROR = re.compile(r"^.*(?:== CRITICAL ==|cannot apply|Protocol error).*$", re.MULTILINE)
COMPARISONS_PER_ROUND = 12
EXPIRY_PLAYS = 5
RARE_SAVES = "3600 1"
MARKER = "campaign:marker"


class Failure(Exception):
    pass


class Checker:
    """Checks that the replica equals the master, and that it got there without errors."""

    def __init__(self, master: server.Server, replica: server.Server, traffic: Traffic, deliveries: bool) -> None:
        self.master, self.replica, self.traffic, self.deliveries = master, replica, traffic, deliveries
        self.comparisons = self.markers = self.signed_zeros = 0
        self.synchronisations = collections.Counter()
        self.expired_reads = ReplicaReads(is_cluster=False, while_reading=self.ignoring_errors)

    def compare(self, allows_full: bool = False) -> None:
        self.catch_up()
        self.check_errors()
        self.check_data()
        wait_until(self.positions_are_equal, 30, "equal replication ids and offsets")
        self.count_synchronisations(allows_full)
        for node in (self.master, self.replica):
            node.call("CONFIG", "RESETSTAT")
        self.traffic.history.clear()
        self.comparisons += 1

    def catch_up(self) -> None:
        self.markers += 1
        self.master.call("SET", MARKER, self.markers)

        def has_marker() -> bool:
            self.replica.check_ended()
            return bool(self.replica.answers("GET", MARKER) == b"%d" % self.markers)
        wait_until(has_marker, 60, "the replica catches up")

    def positions_are_equal(self) -> bool:
        master, replica = resp.info(self.master.port), resp.info(self.replica.port)
        return all(master[field] == replica[field] for field in ("master_replid", "master_repl_offset"))

    def check_errors(self) -> None:
        errors = [f"{name}:{value}" for name, value in resp.info(self.replica.port).items()
                  if name.startswith("errorstat_") and name != "errorstat_LOADING"]
        for node in (self.master, self.replica):
            errors += APPLY_ERROR.findall(node.log())
        if errors:
            raise Failure("\n".join(["replicated commands failed:", *errors]))

    @contextlib.contextmanager
    def ignoring_errors(self) -> Iterator[None]:
        """For our own calls to the replica, which counts their errors together with those of replicated commands."""
        self.check_errors()
        yield
        self.replica.call("CONFIG", "RESETSTAT")

    def read(self, node: server.Server) -> dataset.Dataset:
        with resp.Connection(node.port) as client:
            found = dataset.read(client, self.deliveries)
        # Since 7.2 Redis digests scores in another form. The values themselves are still compared.
        return found if Reference.version < (7, 2) else {name: found[name] for name in found.keys() - {dataset.DIGEST}}

    def check_data(self) -> None:
        """Repeats the comparison a few times, because keys may expire between the two reads."""
        for _ in range(10):
            master, replica = self.read(self.master), self.read(self.replica)
            found = dataset.differences(master, replica)
            if not found:
                return
            for key in found.keys() & master.keys() & replica.keys():
                self.drop_if_only_zeros_differ(key, master[key], replica[key])
            time.sleep(0.05)
            self.catch_up()
        lines = ["master != replica"]
        for (where, name), text in list(found.items())[:6]:
            lines.append(f"{where} {name!r}: {text}")
            if (where, name) != dataset.DIGEST:
                word = "function" if where == "library" else name.decode("latin-1")
                lines += [f"    {step}" for step in self.traffic.about(word)]
        raise Failure("\n".join(lines))

    def drop_if_only_zeros_differ(self, name: dataset.Name, one: Any, other: Any) -> None:
        """Redis 7.0 turns a score of -0 into 0 when it loads a small sorted set, also from its own files."""
        if one[0] != "zset" or one[:2] != other[:2]:
            return
        first, second = ([(member, float(score)) for member, score in side[2]] for side in (one, other))
        if first == second:
            with resp.Connection(self.master.port) as client:
                dataset.pipeline(client, [["SELECT", name[0].removeprefix("db")], ["DEL", name[1]]])
            self.signed_zeros += 1

    def count_synchronisations(self, allows_full: bool) -> None:
        info = resp.info(self.master.port)
        self.synchronisations.update(full=int(info["sync_full"]), partial=int(info["sync_partial_ok"]))
        if info["sync_full"] != "0" and not allows_full:
            raise Failure("an unexpected full synchronisation may have hidden a difference")


class Faults:
    """Each fault returns whether it may cause a full synchronisation."""

    def __init__(self, master: server.Server, replica: server.Server, link: Link, traffic: Traffic,
                 shape: Shape, expired_reads: ReplicaReads) -> None:
        self.master, self.replica, self.link, self.traffic = master, replica, link, traffic
        self.expired_reads = expired_reads
        self.shape, self.replica_has_log = shape, shape.role == "replica"

    def all(self) -> list[Callable[[], bool]]:
        of_ours = {"master": [self.restore_after_save, self.restore_after_stop, self.restore_after_flush],
                   "replica": [self.hold_back_expiry]}
        return [self.cut_stream, self.outage, self.stop_replica, self.kill_replica, self.kill_saving_replica,
                self.stop_master, self.kill_master, self.kill_both, self.cut_transfer, *of_ours[self.shape.role]]

    def cut_stream(self) -> bool:
        self.link.cut_after(*(self.traffic.random.randrange(1, 1500) for _ in range(3)))
        self.traffic.run()
        return False

    def outage(self) -> bool:
        with self.link.down():
            self.traffic.run()
        return False

    def stop_replica(self) -> bool:
        self.restart_replica(signal.SIGTERM)
        return False

    def kill_replica(self) -> bool:
        self.restart_replica(signal.SIGKILL)
        return not self.replica_has_log

    def kill_saving_replica(self) -> bool:
        self.replica.call("BGSAVE" if self.replica_has_log else "SAVE")  # Redis's child would outlive it.
        self.restart_replica(signal.SIGKILL)
        return False

    def restart_replica(self, number: signal.Signals) -> None:
        with self.traffic.in_flight():
            time.sleep(self.traffic.random.random() * 0.003)
            self.replica.kill(number)
        self.traffic.run()
        self.replica.start()

    def stop_master(self) -> bool:
        self.master.stop()
        self.master.start().wait_ready()
        return True

    def kill_master(self) -> bool:
        self.master.kill()
        self.master.start().wait_ready()
        return True

    def kill_both(self) -> bool:
        self.replica.kill()
        self.kill_master()
        self.replica.start()
        return True

    def cut_transfer(self) -> bool:
        """Replaces the replica with an empty one, whose first attempt fails."""
        self.replica.stop()
        shutil.rmtree(self.replica.directory)
        pathlib.Path(self.replica.directory).mkdir()
        self.master.call("CONFIG", "SET", "repl-diskless-sync", self.traffic.random.choice(("yes", "no")))
        self.link.cut_after(self.traffic.random.randrange(1, 600))
        self.replica.start()
        return True

    def restore_after_save(self) -> bool:
        return self.restore_master(lambda: self.master.call("SAVE"))

    def restore_after_stop(self) -> bool:
        if not self.shape.tiering:  # With tiering, save points are not enough.
            self.master.call("CONFIG", "SET", "save", RARE_SAVES, "shutdown-on-sigterm", "default")
        return self.restore_master(self.master.stop)

    def restore_after_flush(self) -> bool:
        self.master.stop()
        usual = self.master.command
        self.master.command = [*usual, "--save", RARE_SAVES, "--appendonly", "no"]
        self.master.start().wait_ready()
        self.master.command = usual
        self.master.call("SAVE")
        self.master.call("FLUSHALL")
        return self.restore_master(lambda: wait_until(
            lambda: self.master.info()["rdb_changes_since_last_save"] == "0", 60, "a save follows FLUSHALL"))

    def restore_master(self, save: Callable[[], object]) -> bool:
        """The master loses all files but the RDB file, which `save` must have brought up to date."""
        with resp.Connection(self.master.port) as client:
            before = dataset.read(client)
        save()
        self.master.kill()
        for path in pathlib.Path(self.master.directory).iterdir():
            if path.is_dir():
                shutil.rmtree(path)
            elif path.name not in ("dump.rdb", self.master.log_path.name):
                path.unlink()
        self.master.start().wait_ready()
        with resp.Connection(self.master.port) as client:
            after = dataset.read(client)
        expired = {name for name, value in before.items() if name[0][:2] == "db" and 0 < value[1] <= time.time() * 1000}
        found = [f"{where} {name!r}: {text}" for (where, name), text in dataset.differences(before, after).items()
                 if (where, name) not in {dataset.DIGEST, *expired}]
        if found:
            raise Failure("\n".join(["master != its RDB file", *found[:6]]))
        return True

    def hold_back_expiry(self) -> bool:
        for _ in range(EXPIRY_PLAYS):
            if seen := self.expired_reads.difference(self.traffic.calls, self.master.port, self.replica.port):
                raise Failure(f"on the replica, {seen}")
        return False


class Campaign:
    def __init__(self, run: Run, master: server.Server, replica: server.Server, link: Link) -> None:
        self.seed = run.seed
        master_is_ours = run.shape.role == "master"
        reference = replica if master_is_ours else master
        with contextlib.closing(Connection(reference.port, 3)) as client:
            self.traffic = Traffic(master.port, read_commands(client), run.options.commands, master_is_ours)
        self.checker = Checker(master, replica, self.traffic, deliveries=master_is_ours)
        self.faults = Faults(master, replica, link, self.traffic, run.shape, self.checker.expired_reads)
        self.injected = collections.Counter()
        self.stage = "the first synchronisation"

    def round(self, number: int) -> None:
        self.stage = f"round {number}"
        self.traffic.seed(f"{self.seed}/{number}")
        for _ in range(COMPARISONS_PER_ROUND):
            self.traffic.run()
            self.traffic.run()
            self.checker.compare()
        fault = self.fault(number)
        self.stage += f" after {fault.__name__}"
        self.injected[fault.__name__] += 1
        allows_full = fault()
        for _ in range(4):  # Traffic continues during the resynchronisation.
            self.traffic.run()
        self.checker.compare(allows_full)

    def fault(self, number: int) -> Callable[[], bool]:
        """Each cycle of rounds has every fault once, in its own order."""
        faults = self.faults.all()
        cycle, index = divmod(number, len(faults))
        random.Random(f"{self.seed}/{cycle}").shuffle(faults)
        return faults[index]

    def summary(self) -> str:
        faults = ", ".join(f"{name} {count}" for name, count in sorted(self.injected.items()))
        counts = self.checker.synchronisations
        return (f"seed {self.seed}, commands {self.traffic.sent}, comparisons {self.checker.comparisons},"
                f" reads of expired data compared {self.checker.expired_reads.compared},"
                f" full synchronisations {counts['full']}, partial {counts['partial']},"
                f" keys dropped for -0 {self.checker.signed_zeros}, faults {self.injected.total()} ({faults})")


def check(run: Run) -> int:
    # tests/system/interop replicates with the servers of REDIS_PEERS.
    program = run.options.reference or "redis-server"
    if not run.options.reference and not is_comparable(program):
        return SKIPPED
    if version := series(program):
        allow_for(version[1:])
    run.force_features()
    with Deployment(program, SETTINGS, nodes=0, spare=2) as fleet, Link(fleet.first_port) as link:
        for number, role in enumerate(("master", "replica")):
            more = ["--replicaof", "127.0.0.1", str(link.port)] if role == "replica" else []
            if role == run.shape.role:
                node = fleet.make(number, *more, *run.settings, program=run.binary)
            else:
                node = fleet.make(number, *more)
            node.name = role
            node.start().wait_ready()
        master, replica = fleet.servers
        campaign = Campaign(run, master, replica, link)
        try:
            campaign.checker.compare(allows_full=True)
            for number in run.rounds(len(campaign.faults.all())):
                campaign.round(number)
        except (Failure, Lost, OSError, resp.ReplyError) as failure:
            for node in fleet.servers:
                print(f"the end of the {node.name}'s log:", *node.tail().splitlines()[-8:], sep="\n    ")
            print(f"failed in {campaign.stage}: {failure}")
            return 1
        finally:
            print(campaign.summary())
    return 0
