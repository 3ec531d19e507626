"""Carries one value of 60 % of the container through every path, while a client writes to it:

  save      BGSAVE on a single server
  restart   after SIGKILL, from the last checkpoint and the log
  replica   a second node joins
  verify    CLUSTER VERIFY
  move      a third node joins, and the first is drained
  slot      the value's slot moves to a new partition on another node
  backup    with loomcache-admin
  restore   into an empty cluster

The contents must equal those on a server that only gets the same writes. A step's extra memory is a node's peak, less
the larger of its settled sizes before and after. After a fault, the remaining steps run on new nodes.
"""

import argparse
import concurrent.futures
import contextlib
import subprocess
import sys
import threading
from collections.abc import Iterator
from typing import Any

import fixture
import values
from fixture import MB
from loomtools import forwarding, growing, resp
from loomtools.server import Server
from loomtools.wait import poll, wait_until
from pauses import PauseProbe
from values import DEADLINE, KEY, KINDS, Command, element

STEPS = ("save", "restart", "replica", "verify", "move", "slot", "backup", "restore")
NEEDS = {"verify": "replica", "move": "replica", "slot": "replica", "restore": "backup"}
COUNTER = f"{{{KEY}}}writes"
# Writes take turns. {old} is the number of any element, {element} and {field} are its text, and {new} is a new number.
WRITES = {
    "string": "SETRANGE @ {offset} {new};APPEND @ {new}",
    "list": "LSET @ {old} {new};RPUSH @ {element};LPOP @",
    "set": "SREM @ {element};SADD @ {new}{element}",
    "zset": "ZADD @ {new} {element};ZREM @ {element};ZADD @ {old} {new}{element}",
    "hash": "HSET @ {field} {new};HDEL @ {field};HSET @ {new} {element}",
    "deadlines": "HEXPIREAT @ {deadline} FIELDS 1 {old};HDEL @ {old};HSETEX @ EXAT {deadline} FIELDS 1 {new} {element}",
    "stream": "XADD @ {new} a {element};XREADGROUP GROUP g d COUNT 1 STREAMS @ >;XACK @ g {old};XDEL @ {old}",
    "json": 'JSON.SET @ $.a[{old}].n {new};JSON.ARRAPPEND @ $.a {{"n":{new}}};JSON.SET @ $.o.k{new} 1',
    "bloom": "BF.ADD @ {new}",
    "cuckoo": "CF.ADD @ {new};CF.DEL @ {old}",
    "count-min": "CMS.INCRBY @ {new} 3",
    "suggestions": "FT.SUGADD @ {new} 1;FT.SUGDEL @ {old}",
    "top-k": "TOPK.ADD @ {new}",
    "vectors": 'VSETATTR @ {old} {{"n":{new}}};VREM @ {old};VADD',
}


class Journey:
    def __init__(self, options: argparse.Namespace, kind: str, stack: contextlib.ExitStack) -> None:
        self.options, self.kind = options, kind
        self.model = stack.enter_context(fixture.spare_server(options))
        self.fleet = stack.enter_context(
            fixture.contained(options, "--rebalance-bandwidth", "0", "--verify-interval", "0", nodes=4))
        self.nodes = self.fleet.servers
        self.probes = {node: stack.enter_context(PauseProbe(node.port)) for node in self.nodes if options.pauses}
        self.file = f"{self.fleet.directory}/backup.rdb"
        self.home = self.nodes[0].start().wait_ready()  # Clients use this node.
        self.done: set[str] = set()
        self.is_cluster = False
        self.written = self.modelled = self.count = 0
        size = options.value_mb * MB or options.limit_mb * MB * 6 // 10
        for node in self.home, self.model:
            with self.connect(node) as client:
                self.count = values.build(client, KINDS[kind], size, options.element_bytes, self.count)
        self.size = int(self.home.info("memory")["used_memory_dataset"])
        if self.size < size * 0.95:
            raise RuntimeError(f"the value has only {self.size // MB} MB")

    def connect(self, node: Server) -> resp.Connection:
        return resp.Connection(node.port, timeout=self.options.timeout)

    def call(self, node: Server, *command: object) -> Any:
        """Repeats a command that was refused during a change of leaders."""
        with self.connect(node) as client:
            return self.insist(client, command)

    def insist(self, client: resp.Connection, command: Command) -> Any:
        def attempt() -> Any:
            client.send(*command)
            return client.read_or_error()
        return resp.checked(poll(attempt, lambda reply: not str(reply).startswith("TRYAGAIN"), self.options.timeout))

    def started(self) -> list[Server]:
        return [node for node in self.nodes if node.process is not None]

    def write(self, number: int) -> Command:
        old, new, size = number * 1_000_003 % self.count, self.count + 1 + number, self.options.element_bytes
        turns = WRITES[self.kind].split(";")
        if (text := turns[number % len(turns)]) == "VADD":
            return values.additions(KINDS[self.kind], range(new, new + 1), size)[0]
        return values.words(text.format(old=old, new=new, offset=old * KINDS["string"].bytes_each + number % 30_000,
                                        deadline=DEADLINE + number, element=element(old, size).decode(),
                                        field=element(old, size // 2).decode()))[0]

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        def run() -> None:
            with self.connect(self.home) as client:
                while not stopping.wait(1 / self.options.writes):
                    self.insist(client, self.write(self.written))
                    self.written = self.insist(client, ("INCR", COUNTER))

        stopping = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            writer = pool.submit(run)
            try:
                yield
            finally:
                stopping.set()
            writer.result()

    def contents(self, node: Server) -> list[Any]:
        commands = values.words("DEBUG DIGEST-VALUE @;" + KINDS[self.kind].summary)
        return [self.call(node, *command) for command in commands]

    def check_contents(self, is_backup: bool) -> None:
        found, counted = self.contents(self.home), int(self.call(self.home, "GET", COUNTER) or 0)
        if not found[0][0].strip("0"):
            raise RuntimeError("the value is missing")
        # A backup may have been taken between a write and its count.
        for written in [counted, counted + 1] if is_backup else [self.written]:
            with self.connect(self.model) as client:
                for number in range(self.modelled, written):
                    client.call(*self.write(number))
            self.modelled = written
            if found == (expected := self.contents(self.model)):
                return
        raise RuntimeError(f"after {counted} writes, the contents are {found!s:.150} instead of {expected!s:.150}")

    def launch(self, node: Server, *arguments: str) -> None:
        node.command += arguments
        node.start()
        if self.probes:
            self.probes[node].watch(node.process.pid)
        node.wait_ready(self.options.timeout)

    def wait_at_rest(self) -> None:
        def is_at_rest() -> bool:
            for node in self.started():
                fixture.peak_of(node, self.options)
            return growing.is_at_rest(self.started())
        if not poll(is_at_rest, bool, self.options.timeout):
            raise TimeoutError(f"data still moves: {self.home.call('CLUSTER', 'REBALANCE', 'STATUS').decode()}")

    def change(self, *command: object) -> None:
        self.call(self.home, "CLUSTER", *command)
        self.wait_at_rest()

    def admin(self, *arguments: str) -> None:
        command = [self.options.admin, "--address", f"127.0.0.1:{self.home.port}", "--timeout", self.options.timeout]
        try:
            subprocess.run([*map(str, command), *arguments], capture_output=True, check=True,
                           timeout=5 * self.options.timeout)
        except (subprocess.CalledProcessError, subprocess.TimeoutExpired) as error:
            raise RuntimeError(f"loomcache-admin has failed: {(error.stderr or b'').decode()[-400:]}") from error

    def save(self) -> None:
        fixture.save(self.home, self.options.timeout)

    def restart(self) -> None:
        self.home.kill()
        self.launch(self.home, "--cluster-allow-join", "yes")
        self.wait_at_rest()
        self.change("PARTITIONS", 1)
        self.change("REPLICATION-FACTOR", 2)
        self.is_cluster = True

    def join(self, node: Server) -> None:
        self.launch(node, "--cluster-join", f"127.0.0.1:{self.home.port}")
        self.wait_at_rest()

    def holders(self) -> list[Server]:
        return [node for node in self.started() if int(node.info("memory")["used_memory_dataset"]) > self.size // 2]

    def replica(self) -> None:
        self.join(self.nodes[1])
        wait_until(lambda: len(self.holders()) == 2, self.options.timeout, "both nodes have the value")

    def verify(self) -> None:
        text = str([self.call(node, "CLUSTER", "VERIFY") for node in self.started()])
        if "replicas=2 equal=1 differing=0 silent=0" not in text:
            raise RuntimeError(text)

    def move(self) -> None:
        self.join(self.nodes[2])
        self.change("DRAIN", self.nodes[0].call("CLUSTER", "MYID"))
        wait_until(lambda: self.holders() == self.nodes[1:3], self.options.timeout, "the value has moved")

    def slot(self) -> None:
        before = self.holders()
        self.change("ISOLATE", forwarding.slot_of(KEY))
        wait_until(lambda: before[0] not in self.holders(), self.options.timeout, "the slot is on another node")

    def backup(self) -> None:
        self.admin("backup", self.file)

    def restore(self) -> None:
        self.admin("restore", self.file)

    def prepare(self, step: str) -> None:
        if step in NEEDS and NEEDS[step] not in self.done:
            self.take(NEEDS[step])
        if step == "replica" and not self.is_cluster:
            self.restart()
        elif step == "move":
            self.home = self.nodes[1]
        elif step == "slot":  # No node has room for the value twice.
            self.change("REPLICATION-FACTOR", 1)
            wait_until(lambda: len(self.holders()) == 1, self.options.timeout, "one node has the value")
        elif step == "restore":
            for node in self.started():
                node.kill()
                node.check_ended()
            self.home = self.nodes[3]
            self.launch(self.home, "--cluster-allow-join", "yes")
            self.wait_at_rest()

    def settled_size(self, node: Server) -> int:
        def is_settled() -> bool:
            info = node.info("memory")
            return info["memory_reserved"] == info["lazyfree_pending_objects"] == "0"
        wait_until(is_settled, self.options.timeout, f"{node.name} has returned its reservations")
        node.call("MEMORY", "PURGE")
        return int(node.rss_bytes())

    def take(self, step: str) -> tuple[int, int, float]:
        """Returns the highest peak, the most extra memory, and the longest pause in milliseconds."""
        self.prepare(step)
        before = {node.process.pid: self.settled_size(node) for node in self.started()}
        for node in self.started():
            node.reset_peak_rss()
            if self.probes:
                self.probes[node].watch(node.process.pid)
        with contextlib.nullcontext() if step in ("restart", "restore") else self.writing():
            getattr(self, step)()
        pause_ms = max((probe.finish() for probe in self.probes.values()), default=0.0)
        settled = {node: max(self.settled_size(node), before.get(node.process.pid, 0)) for node in self.started()}
        peaks = {node: fixture.peak_of(node, self.options) for node in settled}
        if step in ("restart", "move", "slot", "restore"):  # The others leave clients with the same copy.
            self.check_contents(is_backup=step == "restore")
        self.done.add(step)
        return max(peaks.values()), max(0, *(peaks[node] - settled[node] for node in peaks)), pause_ms


def carry(options: argparse.Namespace, kind: str, findings: fixture.Findings) -> None:
    steps = [step for step in STEPS if step in options.steps]
    while steps:
        step = "build"
        try:
            with contextlib.ExitStack() as stack:
                journey = Journey(options, kind, stack)
                while steps:
                    step, written = steps.pop(0), journey.written
                    peak, extra, pause_ms = journey.take(step)
                    print(f"| {kind} | {journey.size // MB} | {step} | {journey.written - written} | {peak // MB} "
                          f"| {extra / MB:.0f} | {f'{pause_ms:.1f}' if options.pauses else ''} |", flush=True)
                    if extra > options.extra_mb * MB:
                        findings.add(f"{kind}, {step}", f"{extra / MB:.1f} MB of extra memory")
        except fixture.FAILURES as error:
            skipped = [later for later in steps if step in ("build", NEEDS.get(later))]
            findings.add(f"{kind}, {step}" + (f" (skipping {', '.join(skipped)})" if skipped else ""), error)
            steps = [later for later in steps if later not in skipped]


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("admin", help="loomcache-admin")
    parser.add_argument("--types", nargs="+", choices=list(WRITES), default=list(WRITES))
    parser.add_argument("--steps", nargs="+", choices=STEPS, default=STEPS)
    parser.add_argument("--value-mb", type=int, default=0, help="instead of 60 %% of the container")
    parser.add_argument("--extra-mb", type=int, default=32, help="the most extra memory that passes")
    parser.add_argument("--writes", type=int, default=200, help="most writes in a second")
    parser.add_argument("--pauses", action="store_true", help="print the longest CPU time in one piece on a loop")
    options = parser.parse_args()
    fixture.enter()
    findings = fixture.Findings()
    print("| type | MB | step | writes | peak MB | extra MB | pause ms |\n" + "| --- " * 7 + "|", flush=True)
    for kind in options.types:
        carry(options, kind, findings)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
