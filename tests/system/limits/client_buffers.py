"""Ordinary clients and files beside full nodes. All clients are served, and the kernel's memory fits the container."""

import argparse
import collections
import contextlib
import os
import pathlib
import random
import resource
import selectors
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Sequence

import fixture
from fixture import MB
from full_nodes import FullNodes
from loomtools import own_network, resp
from loomtools.container import limit_file_of
from loomtools.server import Server
from loomtools.wait import wait_until

Exchange = tuple[bytes, bytes]  # What a client sends, and what it must receive.


def bulk(value: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(value), value)


@contextlib.contextmanager
def full_nodes(options: argparse.Namespace, values: dict[str, bytes]) -> Iterator[tuple[FullNodes, Server]]:
    """Also yields the node for the clients, which in a cluster is a follower. The values are never evicted."""
    policy = ["--maxmemory-policy", "volatile-lhd"] if options.profile == "cache" else []
    shape = {"view": "one-redis", "partitions": 1} if options.nodes > 1 else {}
    with (fixture.contained(options, *policy, profile=options.profile, **shape) as fleet,
          contextlib.ExitStack() as stack):
        fixture.start(fleet)
        nodes = FullNodes(fleet, options, stack)
        nodes.client.call_all([("SET", key, value) for key, value in values.items()])
        nodes.fill()
        yield nodes, fleet.replicas()[0] if shape else fleet.servers[0]
        nodes.check_reservations()
        for node in fleet.servers:
            fixture.peak_of(node, options)


def check_sockets(node: Server, options: argparse.Namespace) -> None:
    """Control groups of version 1 do not charge the queues of sockets, so the test adds them."""
    rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()]
    queued = sum(int(size, 16) for row in rows if row[1].endswith(f":{node.port:04X}") for size in row[4].split(":"))
    heap = int(pathlib.Path(f"/proc/{node.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) << 10
    if heap + queued > options.limit_mb * MB:
        raise RuntimeError(f"{heap // MB} MB of heap and {queued // MB} MB in sockets")


class LateReader:
    def __init__(self, port: int, exchange: Exchange) -> None:
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 256 << 10)
        self.socket.connect(("127.0.0.1", port))
        self.socket.setblocking(False)
        self.unsent, self.expected, self.received = memoryview(exchange[0]), exchange[1], 0

    def step(self) -> str:
        """Sends, or reads once all is sent. Returns the outcome once there is one."""
        try:
            if self.unsent:
                self.unsent = self.unsent[self.socket.send(self.unsent):]
                return ""
            data = self.socket.recv(MB)
        except ConnectionError:
            data = b""
        if self.received == 0 and data.startswith(b"-OOM"):
            return "refused"
        if not data or not self.expected.startswith(data, self.received):
            return f"got {data[:40]!r}" if data else "closed"
        self.received += len(data)
        return "served" if self.received == len(self.expected) else ""

    def events(self) -> int:
        return selectors.EVENT_WRITE if self.unsent else selectors.EVENT_READ


def serve(nodes: FullNodes, node: Server, exchanges: Sequence[Exchange], may_refuse: bool = False) -> None:
    """Runs one client for each exchange. None reads before the nodes have done what they can."""
    keys = nodes.filler.call("DBSIZE")
    outcomes: collections.Counter[str] = collections.Counter()
    with contextlib.ExitStack() as stack, selectors.DefaultSelector() as selector:
        clients = [LateReader(node.port, exchange) for exchange in exchanges]
        admin = nodes.clients[nodes.fleet.servers.index(node)]
        wait_until(lambda: int(resp.parse_info(admin.call("INFO", "clients"))["connected_clients"]) > len(clients),
                   nodes.options.timeout, "all clients are accepted")
        for client in clients:
            stack.enter_context(client.socket)
            client.step()
            selector.register(client.socket, client.events(), client)
        check_sockets(node, nodes.options)
        nodes.let_work()
        check_sockets(node, nodes.options)
        while selector.get_map():
            if not (ready := selector.select(nodes.options.timeout)):
                raise TimeoutError(f"{len(selector.get_map())} clients still wait")
            for key, _ in ready:
                if outcome := key.data.step():
                    outcomes[outcome] += 1
                    selector.unregister(key.fileobj)
                else:
                    selector.modify(key.fileobj, key.data.events(), key.data)
    if set(outcomes) - ({"served", "refused"} if may_refuse else {"served"}):
        raise RuntimeError(f"the clients: {outcomes.most_common(4)}")
    print(f"  {len(exchanges)} clients, {100 - 100 * nodes.filler.call('DBSIZE') // keys} % of the keys evicted")


def one_page(options: argparse.Namespace) -> None:
    """A crowd needs one copy of it, whichever command reads it."""
    pages = {str(size): random.Random(size).randbytes(size) for size in options.page_bytes}
    with full_nodes(options, pages) as (nodes, node):
        keys = nodes.filler.call("DBSIZE")
        for key, page in pages.items():
            reads = [(resp.encode(words), bulk(page)) for words in (["GET", key], ["GETRANGE", key, "0", "-1"])]
            serve(nodes, node, reads * (4 * options.limit_mb))
        if (lost := keys - nodes.filler.call("DBSIZE")) * (32 << 10) > options.limit_mb * MB // 8:
            raise RuntimeError(f"reading has evicted {lost} of {keys} keys")


def different_pages(options: argparse.Namespace) -> None:
    """Together they are half of the container, so their readers must take turns."""
    count, size = 8 * options.limit_mb, 60_000
    text = random.Random(0).randbytes(count + size)
    with full_nodes(options, {"text": text}) as (nodes, node):
        serve(nodes, node, [(resp.encode(["GETRANGE", "text", first, first + size - 1]), bulk(text[first:first + size]))
                            for first in range(count)])


def long_pipeline(options: argparse.Namespace) -> None:
    """Its commands are half of the container, and its replies are small."""
    key, count = "k" * 200, options.limit_mb * 2400
    with full_nodes(options, {key: b"1"}) as (nodes, node):
        serve(nodes, node, [(resp.encode(["GET", key]) * count, bulk(b"1") * count)])


def uploads(options: argparse.Namespace) -> None:
    """Requests that wait for memory stay in their sockets. A full store may refuse them."""
    exchange = resp.encode(["SET", "upload", b"x" * 300_000]), b"+OK\r\n"
    with full_nodes(options, {}) as (nodes, node):
        serve(nodes, node, [exchange] * (4 * options.limit_mb), may_refuse=options.profile == "store")


def files_in_memory(options: argparse.Namespace) -> None:
    """The log on a tmpfs takes memory from the keys."""
    log = ["--appendonly", "yes", "--wal-segment-size", "4mb"]
    shape = {"view": "one-redis", "partitions": 1} if options.nodes > 1 else {}
    with (tempfile.TemporaryDirectory(dir="/dev/shm") as folder,
          fixture.contained(options, *log, profile=options.profile, directory=f"{folder}/dir", **shape) as fleet):
        fixture.start(fleet)
        node = fleet.servers[0]
        if not limit_file_of(node).exists():
            print("  skipped without a control group")
            return
        with resp.Connection(node.port, timeout=options.timeout) as client:
            for number in range(options.limit_mb * 40):
                client.send("SET", number, random.Random(number).randbytes(30_000))
                if not str(reply := client.read_or_error()).startswith(("OK", "OOM", "MISCONF")):
                    raise RuntimeError(str(reply))
        for node in fleet.servers:
            if int(node.info("memory")["container_memory_files"]) < options.limit_mb * MB // 8:
                raise RuntimeError(f"{node.name} does not see its files")


CASES = {case.__name__: case for case in (one_page, different_pages, long_pipeline, uploads, files_in_memory)}


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--cases", nargs="+", choices=list(CASES), default=list(CASES))
    parser.add_argument("--profile", choices=["cache", "store"], default="cache")
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    parser.add_argument("--page-bytes", type=int, nargs="+", default=[12_000, 60_000, 150_000])
    options = parser.parse_args()
    fixture.enter()
    if os.environ.get(own_network.MARK):  # The segments of loopback need larger buffers than those of a network.
        subprocess.run(["ip", "link", "set", "lo", "mtu", "1500"], check=True)
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    findings = fixture.Findings()
    for name in options.cases:
        print(name, flush=True)
        try:
            CASES[name](options)
        except fixture.FAILURES as error:
            findings.add(name, error)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
