"""Prints what clients with one address see of each event: longest pause of writes in s / errors / lost messages.

  tests/run measure one-address [EVENT...]      needs haproxy, Node.js 26 with npm, and micromamba

Each client writes every 20 ms, one write at a time, and subscribes to a message every 20 ms. It has its default
options, except that redis-py uses RESP3. StackExchange.Redis is a replay of its rule, without a subscriber.
A client prints lines of `wrote|error|message NUMBER TIME`.

HAProxy runs the manual's example. The Service is a proxy that, like kube-proxy, sends new connections to the
published master and closes none. A lost machine is a stopped process, so its kernel still answers keepalives.

Exits with 1 if an acknowledged write is missing, or a client stays stuck after an event that leaves no connection
silent.
"""

import argparse
import contextlib
import itertools
import os
import pathlib
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator

from loomtools import applications, haproxy, own_network, resp, server
from loomtools.bench.table import Table
from loomtools.deployment import Deployment
from loomtools.link import Link
from loomtools.wait import poll, wait_until

REPLAYED = "StackExchange.Redis"
FILES = {REPLAYED: "replayed_address_client.py", "redis-py": "redis_py_address_client.py",
         **dict.fromkeys(("GLIDE", "ioredis", "node-redis"), "address_client.mjs")}
PROPAGATION_SECONDS = 0.5  # Until a change of a Service has reached the machines.
PRE_STOP_SECONDS = 2
STALL_SECONDS = 2
RECOVERY_SECONDS = 25


@contextlib.contextmanager
def repeating(step: Callable[[], None], pause_seconds: float) -> Iterator[None]:
    ended = threading.Event()

    def run() -> None:
        while not ended.wait(pause_seconds):
            with contextlib.suppress(OSError, resp.ReplyError):
                step()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


class Client:
    def __init__(self, library: str, route: str, event: str, folder: str) -> None:
        self.library, self.route = library, route
        self.report = pathlib.Path(folder, f"{library} {route} {event}")

    def _column(self, kind: str, index: int) -> list[str]:
        return [line.split()[index] for line in self.report.read_text().split("\n")[:-1] if line.startswith(kind)]

    def numbers(self, kind: str) -> set[int]:
        return set(map(int, self._column(kind, 1)))

    def times(self, kind: str) -> list[float]:
        return list(map(float, self._column(kind, 2)))

    def works_since(self, moment: float) -> bool:
        kinds = ["wrote"] if self.library == REPLAYED else ["wrote", "message"]
        return all(max(self.times(kind), default=0) > moment for kind in kinds)

    def figures(self, began: float, ended: float, published: set[int]) -> str:
        if not self.works_since(ended):
            return "stuck"
        times = self.times("wrote")
        times = [moment for moment in times if moment < began][-1:] + [moment for moment in times if moment >= began]
        pause = max((after - before for before, after in itertools.pairwise(times)), default=0)
        errors = sum(moment >= began for moment in self.times("error"))
        heard = self.numbers("message")
        first = min(heard, default=0)
        lost = "-" if self.library == REPLAYED else sum(number > first for number in published - heard)
        return f"{pause:.2f} / {errors} / {lost}"


class Site:
    """Three nodes, the Service, and a publisher. Each event is a method."""

    def __init__(self, fleet: Deployment, targets: list[int], service: Link) -> None:
        self.fleet, self.targets, self.service = fleet, dict(zip(fleet.servers, targets)), service
        self.victim: server.Server | None = None
        self.is_deleted = self.api_is_down = False
        self.changes: list[tuple[float, int]] = []
        self.numbers = itertools.count()
        self.published: list[tuple[int, float]] = []

    def others(self) -> list[server.Server]:
        return [node for node in self.fleet.servers if node is not self.victim]

    def update_service(self) -> None:
        """A deleted pod leaves the Service at once, which then leads to another pod."""
        masters = [node for node in self.others() if node.call("ROLE", timeout=0.2)[0] == b"master"]
        if not self.api_is_down and (masters or self.is_deleted):
            self.changes.append((time.time() + PROPAGATION_SECONDS, self.targets[(masters or self.others())[0]]))
        while self.changes and self.changes[0][0] <= time.time():
            self.service.target = self.changes.pop(0)[1]

    def publish(self) -> None:
        number = next(self.numbers)
        self.others()[0].call("PUBLISH", "news", number, timeout=1)
        self.published.append((number, time.time()))

    def repair(self) -> None:
        if self.victim and self.victim.is_running():
            self.victim.signal(signal.SIGCONT)
        elif self.victim:
            self.victim.start()
        wait_until(lambda: all(node.passes_readiness() for node in self.fleet.servers), 120, "all nodes are ready")
        self.victim, self.is_deleted, self.api_is_down = None, False, False
        wait_until(lambda: self.service.target == self.targets[self.fleet.master()], 60, "the Service follows")

    def handover(self) -> None:
        wait_until(lambda: self.fleet.master().answers("SENTINEL", "FAILOVER", "mymaster"), 60, "a handover")

    def stall(self) -> None:
        self.lost_machine()
        time.sleep(STALL_SECONDS)
        self.repair()

    def deleted_pod(self, node: server.Server | None = None) -> None:
        self.victim, self.is_deleted = node or self.fleet.master(), True
        time.sleep(PRE_STOP_SECONDS)
        self.victim.stop()

    def lost_machine(self) -> None:
        self.victim = self.fleet.master()
        self.victim.signal(signal.SIGSTOP)

    def api_down(self) -> None:
        """The Service keeps its target through a handover. The clients start afterwards."""
        self.api_is_down = True
        self.handover()

    def rolling_restart(self) -> None:
        master = self.fleet.master()
        for node in master, *self.fleet.replicas():
            self.deleted_pod(node)
            self.repair()


EVENTS: dict[str, Callable[[Site], None]] = {
    "handover": Site.handover, "stall": Site.stall, "deleted-pod": Site.deleted_pod, "lost-machine": Site.lost_machine,
    "api-down": Site.api_down, "rolling-restart": Site.rolling_restart}


def observe(site: Site, event: str, routes: dict[str, int], table: Table) -> bool:
    """Prints the rows of one event. Returns whether all went well."""
    starts_late = event == "api-down"
    clients = [Client(library, route, event, site.fleet.directory) for route in routes for library in FILES
               if route == "Service" or not starts_late]

    def wait_for_clients(since: float, seconds: float) -> bool:
        return poll(lambda: all(client.works_since(since) for client in clients), bool, seconds, 0.5)

    began = time.time()
    if starts_late:
        EVENTS[event](site)
    with contextlib.ExitStack() as stack:
        for client in clients:
            stack.enter_context(applications.running(
                FILES[client.library], client.report.name, routes[client.route], client.library,
                stdout=stack.enter_context(client.report.open("w"))))
        if not starts_late:
            if not wait_for_clients(began, 120):
                sys.exit("some clients did not start")
            began = time.time()
            EVENTS[event](site)
        ended = time.time() + 2  # The replay reads the role within this time.
        wait_for_clients(ended, RECOVERY_SECONDS)
        published = {number for number, moment in list(site.published) if moment >= began}
        time.sleep(0.5)  # For the last of these messages.
    site.repair()

    for route, group in itertools.groupby(clients, lambda client: client.route):
        table.line({"event": event, "through": route, "messages": str(len(published)),
                    **{client.library: client.figures(began, ended, published) for client in group}})
    is_well = True
    for client in clients:
        stored = set(map(int, site.fleet.master().call("SMEMBERS", client.report.name)))
        if lost := client.numbers("wrote") - stored:
            print(f"{client.report.name}: {len(lost)} acknowledged writes are lost", file=sys.stderr)
        is_well &= not lost and (client.works_since(ended) or (event, client.route) == ("lost-machine", "Service"))
    return is_well


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("events", nargs="*", default=list(EVENTS), help=", ".join(EVENTS))
    parser.add_argument("--preset", default="release")
    parser.add_argument("--binary", help="instead of the preset's")
    parser.add_argument("--ordinary-port", action="store_true", help="lead to `port` instead of `master-port`")
    options = parser.parse_args()
    if unknown := set(options.events) - set(EVENTS):
        parser.error(f"unknown: {', '.join(unknown)}")
    applications.install_for(FILES.values())
    if not (libraries := applications.FOLDER.with_name("libraries")).joinpath("node_modules/@valkey").exists():
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund", "--no-package-lock"], cwd=libraries,
                       check=True)
    own_network.enter()

    program = os.path.abspath(options.binary or server.loomcache_path(options.preset))
    serves = ["http"] if options.ordinary_port else ["http", "master"]
    with Deployment(program, view="one-redis", partitions=1, serves=serves) as fleet:
        targets, table = fleet.ports_of("master") or fleet.ports, Table()
        with Link(targets[0]) as service, haproxy.running(fleet, targets) as balancer:
            site = Site(fleet, targets, service)
            with repeating(site.update_service, 0.1), repeating(site.publish, 0.02):
                site.repair()
                routes = {"Service": service.port, "HAProxy": balancer}
                results = [observe(site, event, routes, table) for event in options.events]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
