"""Shows that real nodes heal without an operator, while clients write and read through all of them.

  tests/run heal-test store                             five nodes; two die ten minutes apart
  tests/run heal-test store --heal-after 5 --apart 0    the second dies as soon as the first is healed
  tests/run heal-test cache                             three nodes, one copy; one is killed, one cut off
  tests/run heal-test cache --copies 2 --faults pause,deaf,restart --settings --appendonly yes

It prints the longest time for which a key could not be written. It fails on a stale read, on a lost
write in a store, and if the cluster does not heal. `cut` and `deaf` need root.
"""

import argparse
import contextlib
import itertools
import os
import signal
import statistics
import sys
import threading
import time
from collections.abc import Iterator

from loomtools import resp, server
from loomtools.crash import network, sandbox
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
WAIT_SECONDS = 120
PARTITIONS = 12
FAILURES = (OSError, resp.ReplyError)


class Load:
    """One key in each partition. Its writer counts up through a node that is not `spared`, and all nodes are read."""

    def __init__(self, nodes: list[server.Server], is_cache: bool) -> None:
        self.nodes, self.is_cache = nodes, is_cache
        self.spared: list[server.Server] = []
        by_partition = {nodes[0].call("CLUSTER", "KEYSLOT", f"k{i}") * PARTITIONS // 16384: f"k{i}" for i in range(200)}
        self.oldest = dict.fromkeys(by_partition.values(), 0)  # The lowest value that a read may return.
        self.written_at = dict.fromkeys(self.oldest, time.monotonic())
        self.longest_gap = 0.0
        self.error_seconds: list[float] = []
        self.reads = 0
        self.wrong: list[str] = []
        self.done = threading.Event()
        self.threads = [threading.Thread(target=self.write, args=(key,)) for key in self.oldest]
        self.threads += [threading.Thread(target=self.read, args=(node, key)) for node in nodes for key in self.oldest]

    def __enter__(self) -> "Load":
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.done.set()
        for thread in self.threads:
            thread.join()

    def write(self, key: str) -> None:
        for number in itertools.count(1):
            if self.done.wait(0.05):
                return
            node = next(node for node in self.nodes if node not in self.spared)
            with contextlib.suppress(*FAILURES):
                node.call(*(("DEL", key) if self.is_cache and number % 8 == 0 else ("SET", key, number)), timeout=60)
                self.oldest[key] = number
                self.longest_gap = max(self.longest_gap, time.monotonic() - self.written_at[key])
                self.written_at[key] = time.monotonic()

    def read(self, node: server.Server, key: str) -> None:
        while not self.done.wait(0.1):
            with contextlib.suppress(OSError), resp.Connection(node.port, node.host) as client:
                while not self.done.wait(0.05):
                    oldest, began = self.oldest[key], time.monotonic()
                    client.send("GET", key)
                    value = client.read_or_error()
                    if isinstance(value, resp.ReplyError):
                        self.error_seconds.append(time.monotonic() - began)
                        continue
                    self.reads += 1
                    if int(value or 0) < oldest and not (value is None and self.is_cache):
                        self.wrong.append(f"{node.name} returned {value!r} for {key} after write {oldest}")

    def await_writes(self) -> None:
        """Waits until each key has been written three times from now on."""
        for _ in range(3):
            since = time.monotonic()
            wait_until(lambda: min(self.written_at.values()) > since, WAIT_SECONDS, "all keys are written")

    def report(self, what: str) -> None:
        self.await_writes()
        errors, self.error_seconds = self.error_seconds, []
        median = f", answered in {statistics.median(errors) * 1000:.0f} ms (median)" if errors else ""
        print(f"{what}: a key was unwritable for up to {self.longest_gap:.2f} s; {self.reads} reads, "
              f"{len(self.wrong)} wrong; {len(errors)} failed reads{median}", flush=True)
        self.longest_gap, self.reads = 0, 0
        assert not self.wrong, self.wrong[:10]


def status(node: server.Server) -> dict[str, str]:
    return dict(line.split(":", 1) for line in (node.answers("CLUSTER", "INFO") or b"").decode().split())


def await_status(nodes: list[server.Server], seconds: float = WAIT_SECONDS, **wanted: object) -> None:
    def matches(node: server.Server) -> bool:
        shown = status(node)
        return all(shown.get(f"cluster_{name}") == str(value) for name, value in wanted.items())
    wait_until(lambda: all(map(matches, nodes)), seconds, str(wanted))


def await_whole(nodes: list[server.Server], seconds: float = WAIT_SECONDS) -> None:
    await_status(nodes, seconds, state="ok", healing="ok", partitions_under_replicated=0, unsettled_groups=0)
    wait_until(lambda: all(b"to_move:0" in node.call("CLUSTER", "REBALANCE", "STATUS") for node in nodes),
               seconds, "no replica has to move")
    await_status(nodes, seconds, state="ok", unsettled_groups=0)


@contextlib.contextmanager
def cluster(options: argparse.Namespace, count: int, net: network.Network | None,
            *settings: str) -> Iterator[list[server.Server]]:
    with Deployment(options.binary, ["--protected-mode", "no", *settings, *options.settings], view="forwarding",
                    nodes=count, partitions=PARTITIONS, network=net, until="created") as fleet:
        fleet.keep = True
        print(f"logs: {fleet.directory}", flush=True)
        for node in fleet.servers:
            node.command += ["--bind", node.host]
            node.start()
        await_whole(fleet.servers)
        yield fleet.servers
        fleet.keep = options.keep


def run_store(options: argparse.Namespace) -> None:
    with cluster(options, 5, None, "--heal-after", str(options.heal_after)) as nodes, Load(nodes, False) as load:
        load.spared = nodes[3:]
        assert nodes[0].call("CLUSTER", "MAINTENANCE", 3600) == "OK"
        await_status(nodes, healing="maintenance")
        assert nodes[1].call("CLUSTER", "MAINTENANCE", "OFF") == "OK"
        load.report("at rest")
        for left in (4, 3):
            revision = nodes[0].call("CLUSTER", "INFO").split(b"registry_revision:")[1].split()[0].decode()
            died = time.monotonic()
            nodes[left].kill()
            wait_until(lambda: status(nodes[0]).get("cluster_registry_revision", revision) != revision,
                       options.heal_after + WAIT_SECONDS, "the node is declared dead")
            await_whole(nodes[:left], options.heal_after + WAIT_SECONDS)
            healed = time.monotonic() - died
            if left == 4:
                time.sleep(max(0, options.apart - healed))
            load.report(f"{nodes[left].name} killed, healed after {healed:.1f} s")
        for node in nodes[3:]:
            node.start()
        await_status(nodes, size=5)
        await_whole(nodes)
        load.report("both are back and lead")


@contextlib.contextmanager
def fault(name: str, node: server.Server, index: int, net: network.Network | None) -> Iterator[None]:
    """`deaf` drops only the packets to the node. `restart` starts a killed node again at once."""
    with contextlib.ExitStack() as undo:
        if name in ("kill", "restart"):
            node.kill()
            if name == "kill":
                undo.callback(node.start)
            else:
                node.start()
        elif name == "pause":
            node.signal(signal.SIGSTOP)
            undo.callback(node.signal, signal.SIGCONT)
        else:
            assert net is not None
            inbound = [(peer, index) for peer in net.peers(index)]
            net.cut(inbound if name == "deaf" else network.both_ways(inbound))
            undo.callback(net.heal)
        yield


@contextlib.contextmanager
def tracking_client(node: server.Server) -> Iterator[None]:
    """Expects that a client of the node is told to drop its copies before the block ends."""
    with resp.Connection(node.port, node.host, WAIT_SECONDS) as listener, resp.Connection(node.port, node.host) as user:
        user.call("CLIENT", "TRACKING", "ON", "REDIRECT", listener.call("CLIENT", "ID"))
        listener.call("SUBSCRIBE", "__redis__:invalidate")
        yield
        assert listener.read() == [b"message", b"__redis__:invalidate", None]


def run_cache(options: argparse.Namespace, net: network.Network | None) -> None:
    settings = ["--profile", "cache", "--replication-factor", str(options.copies)]
    with cluster(options, 3, net, *settings) as nodes, Load(nodes, True) as load:
        await_status(nodes, partitions_at_risk=0)  # All nodes know that they need leases.
        for name, index in zip(options.faults, itertools.cycle(range(3))):
            node = nodes[index]
            load.spared = [node]
            load.report("at rest")
            with contextlib.ExitStack() as stack:
                tracks = stack.enter_context(contextlib.ExitStack())
                if name in ("cut", "deaf"):
                    tracks.enter_context(tracking_client(node))
                with fault(name, node, index, net):
                    load.await_writes()
                    time.sleep(options.hold)
                    tracks.close()
                    load.report(f"{node.name}: {name}")
            await_whole(nodes)
            load.report(f"{node.name} is back")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenario", choices=["store", "cache"])
    parser.add_argument("--preset", default="release")
    parser.add_argument("--binary", help="the server, instead of the preset's")
    parser.add_argument("--heal-after", type=int, default=300)
    parser.add_argument("--apart", type=float, default=600, help="seconds between the two deaths, at least")
    parser.add_argument("--copies", type=int, choices=[1, 2], default=1)
    parser.add_argument("--faults", type=lambda text: text.split(","), default=["kill", "cut"],
                        help="any of kill, restart, pause, cut and deaf, with commas")
    parser.add_argument("--hold", type=float, default=3, help="seconds for which a fault outlasts the healing")
    parser.add_argument("--keep", action="store_true", help="keep the logs of a run that passes")
    parser.add_argument("--seed", type=int, default=1, help="of the network")
    parser.add_argument("--settings", nargs=argparse.REMAINDER, default=[], help="more arguments of the servers")
    options = parser.parse_args()
    options.binary = os.path.abspath(options.binary or server.loomcache_path(options.preset))
    if unknown := set(options.faults) - {"kill", "restart", "pause", "cut", "deaf"}:
        parser.error(f"unknown faults: {sorted(unknown)}")
    if options.scenario == "store":
        run_store(options)
    elif not {"cut", "deaf"} & set(options.faults):
        run_cache(options, None)
    elif sandbox.is_inside():
        sandbox.prepare()
        with contextlib.closing(network.Network(3, options.preset, options.seed)) as net:
            run_cache(options, net)
    elif reason := sandbox.why_not():
        print(f"skipped: {reason}")
        return SKIPPED
    else:
        sandbox.enter(options.seed)
    return 0


if __name__ == "__main__":
    sys.exit(main())
