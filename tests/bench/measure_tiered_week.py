"""Takes tiered nodes with far more data than memory through the events of a week, under steady writes.

It prints the time of each step and the bytes that the nodes received from their peers, and checks every value.
The data goes to TMPDIR, which must hold it about six times.

    tests/run measure tiered-week --role cache --gigabytes 10
    tests/run measure tiered-week --role store --gigabytes 30 --nodes 1 --steps restart kill
"""

import argparse
import collections
import contextlib
import os
import pathlib
import random
import shutil
import subprocess
import threading
import time
from collections.abc import Callable, Sequence

from loomtools import growing, resp, server
from loomtools.container import container
from loomtools.deployment import Deployment
from loomtools.server import Server
from loomtools.wait import wait_until

MB = 1_000_000
POOL = random.Random(1).randbytes(8 * MB)
SIZES = [2 * MB, *[200_000] * 40, *[32_000] * 500, *[4000] * 400, *[100] * 68]
STEP_SECONDS = 1800
FLIPPED_BITS = 100


def value(number: int, version: int) -> bytes:
    at = (number * 7919 + version * 104_729) % (len(POOL) // 2)
    return b"%d/%d/" % (number, version) + POOL[at:at + SIZES[number * 389 % len(SIZES)]]


class Week:
    def __init__(self, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.options, self.chance = options, random.Random(options.seed)
        self.keys = range(int(options.gigabytes * 1000 * MB * len(SIZES) / sum(SIZES)))
        self.acknowledged = [0] * len(self.keys)  # Versions.
        self.tried = [0] * len(self.keys)
        self.errors: collections.Counter[str] = collections.Counter()
        self.written_bytes = self.earlier_bytes = 0
        self.is_quiet = threading.Event()
        self.containers = stack.enter_context(contextlib.ExitStack())
        settings = ["--tiering", options.tiering, "--rdb-save", "on-command", "--partitions", options.partitions]
        self.fleet = Deployment(options.binary, settings, serves=["http"],
                                view="one-redis" if options.nodes > 1 else "single", nodes=options.nodes, spare=1,
                                profile="cache" if options.role == "cache" else "", until="settled")
        for node in self.fleet.servers:
            self.limit(node)
        stack.enter_context(self.fleet)
        self.backup_path = pathlib.Path(self.fleet.directory, "backup.rdb")
        self.backed_up = self.acknowledged

    def limit(self, node: Server) -> Server:
        self.containers.enter_context(container(node, self.options.limit_mb << 20))
        return node

    def connect(self, node: Server) -> resp.Connection:
        client = resp.Connection(node.port, timeout=120)
        client.call("CLIENT", "PIPELINE-ORDER", "PARTITION")
        return client

    def write(self, client: resp.Connection, numbers: Sequence[int]) -> None:
        for number in numbers:
            self.tried[number] += 1
        commands = [("SET", number, value(number, self.tried[number])) for number in numbers]
        self.written_bytes += sum(len(command[2]) for command in commands)
        client.call_all(commands)
        for number in numbers:
            self.acknowledged[number] = self.tried[number]

    def keep_writing(self) -> None:
        chance, began, before = random.Random(self.written_bytes), time.monotonic(), self.written_bytes
        while not self.is_quiet.wait(0.05):
            try:
                with self.connect(chance.choice(self.fleet.servers)) as client:
                    while not self.is_quiet.wait(
                            began + (self.written_bytes - before) / self.options.write_mb / MB - time.monotonic()):
                        self.write(client, chance.sample(self.keys, 20))
            except resp.ReplyError as error:
                self.errors[str(error).split()[0]] += 1
            except OSError:
                pass  # The node is down.

    def received_bytes(self, nodes: Sequence[Server]) -> int:
        return sum(int(node.info("stats")["total_net_repl_input_bytes"]) for node in nodes)

    def await_rest(self) -> None:
        def is_at_rest() -> bool:
            time.sleep(0.5)
            for node in self.fleet.servers:
                assert node.is_running(), f"{node.name} has died:\n{node.tail()}"
            return (all(node.passes_readiness() for node in self.fleet.servers) and
                    (self.options.nodes == 1 or growing.is_at_rest(self.fleet.servers)))
        wait_until(is_at_rest, STEP_SECONDS, "the nodes are at rest")

    def measure(self, step: Callable[[], None], writes: bool = True) -> None:
        began, written = time.monotonic(), self.written_bytes
        self.earlier_bytes = -self.received_bytes(self.fleet.servers)
        self.is_quiet.clear()
        writer = threading.Thread(target=self.keep_writing if writes else None, daemon=True)
        writer.start()
        step()
        self.await_rest()
        self.is_quiet.set()
        writer.join()
        received = self.earlier_bytes + self.received_bytes(self.fleet.servers)
        print(f"{step.__name__}: {time.monotonic() - began:.0f} s, {(self.written_bytes - written) // MB} MB written, "
              f"{received // MB} MB between the nodes, errors: {dict(self.errors) or 'none'}", flush=True)
        assert set(self.errors) <= {"LOADING", "TRYAGAIN", "UNCERTAIN", "CLUSTERDOWN"}
        self.errors.clear()

    def cycle(self, node: Server, end: Callable[[], object]) -> None:
        self.earlier_bytes += self.received_bytes([node])
        end()
        time.sleep(5)
        node.start()
        self.await_rest()

    def admin(self, *words: object) -> None:
        subprocess.run([self.options.admin, "--address", f"127.0.0.1:{self.fleet.ports[0]}", *map(str, words)],
                       check=True, timeout=STEP_SECONDS, stdin=subprocess.DEVNULL)

    def load(self) -> None:
        with self.connect(self.fleet.master()) as client:
            for first in self.keys[::200]:
                self.write(client, self.keys[first:first + 200])

    def restart(self) -> None:
        for node in self.fleet.servers:
            self.cycle(node, node.stop)

    def kill(self) -> None:
        self.cycle(node := self.fleet.master(), node.kill)

    def replace(self) -> None:
        node = self.fleet.servers[-1]

        def lose_disk() -> None:
            node.kill()
            shutil.rmtree(node.directory)
            os.mkdir(node.directory)
        self.cycle(node, lose_disk)

    def grow(self) -> None:
        node = self.limit(self.fleet.make(self.options.nodes)).start().wait_ready()
        wait_until(lambda: self.received_bytes([node]) > 10 * MB, STEP_SECONDS, "the new node has values")

    def damage(self) -> None:
        for _ in range(FLIPPED_BITS):
            files = sorted(pathlib.Path(self.chance.choice(self.fleet.servers).directory).glob("checkpoints/values/*"))
            with contextlib.suppress(FileNotFoundError), self.chance.choice(files).open("r+b", 0) as file:
                at = self.chance.randrange(max(1, file.seek(0, os.SEEK_END)))
                os.pwrite(file.fileno(), bytes(byte ^ 1 for byte in os.pread(file.fileno(), 1, at)), at)
        self.check()
        print(sum(node.log().count("has repaired a value") for node in self.fleet.servers), "values were repaired")

    def backup(self) -> None:
        self.backed_up = list(self.acknowledged)
        self.admin("backup", self.backup_path)

    def restore(self) -> None:
        self.fleet.servers[0].call("FLUSHALL")
        self.admin("restore", self.backup_path)
        self.acknowledged = self.backed_up

    def check(self) -> None:
        with self.connect(self.fleet.master()) as client:
            for first in self.keys[::200]:
                numbers, oldest = self.keys[first:first + 200], self.acknowledged[first:first + 200]
                for number, least, found in zip(numbers, oldest, client.call_all([("GET", each) for each in numbers])):
                    versions = range(least, self.tried[number] + 1)
                    assert any(found == value(number, each) for each in versions), f"key {number} has {found!r:.40}"


def main() -> None:
    steps = ["restart", "kill", "replace", "grow", "damage", "backup", "restore"]
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--role", choices=["cache", "store"], required=True)
    parser.add_argument("--gigabytes", type=float, default=2)
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=3)
    parser.add_argument("--partitions", default="auto")
    parser.add_argument("--tiering", choices=["yes", "no"], default="yes", help="with no, raise --limit-mb")
    parser.add_argument("--limit-mb", type=int, default=512)
    parser.add_argument("--write-mb", type=float, default=5, help="per second")
    parser.add_argument("--steps", nargs="+", choices=steps, default=steps)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--binary", default=server.loomcache_path())
    parser.add_argument("--admin", default=os.path.dirname(server.loomcache_path()) + "/tools/loomcache-admin")
    options = parser.parse_args()
    print("seed", options.seed, flush=True)
    with contextlib.ExitStack() as stack:
        week = Week(options, stack)
        try:
            for name in "load", *options.steps, "check":
                week.measure(getattr(week, name), writes=name not in ("load", "restore", "check"))
        except Exception:
            for node in week.fleet.servers:
                print(node.name, *node.log().splitlines()[-60:], sep="\n")
            raise


if __name__ == "__main__":
    main()
