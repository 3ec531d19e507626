"""Sends LoomCache and redis-server the same broken input.

It prints a Markdown table of what each answered, whether it kept the connection, and its memory before and after.

Needs tools/build release, and redis-server. --quick skips the cases that need many connections.
"""

import argparse
import os
import resource
import select
import socket
import sys
import tempfile
import time

from loomtools import real_redis, resp, server
from loomtools.deployment import Deployment

SILENCE_SECONDS = 1.0  # A reply is complete after this long without a byte.
MEGABYTE = 1 << 20


class Peer:
    """A client that sends arbitrary bytes."""

    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=10)
        self.open = True

    def send(self, data):
        """Sends until the data ends, or the server disconnects or stops reading."""
        sent = 0
        deadline = time.monotonic() + 10
        self.socket.setblocking(False)
        while sent < len(data) and time.monotonic() < deadline:
            try:
                sent += self.socket.send(data[sent:sent + 65536])
            except BlockingIOError:
                if not select.select([], [self.socket], [], SILENCE_SECONDS)[1]:
                    break
            except OSError:
                self.open = False
                break
        return sent

    def finish(self):
        try:
            self.socket.shutdown(socket.SHUT_WR)
        except OSError:
            self.open = False

    def read(self):
        """Reads until the server disconnects or falls silent."""
        received = b""
        self.socket.setblocking(True)
        self.socket.settimeout(SILENCE_SECONDS)
        while len(received) < MEGABYTE:
            try:
                piece = self.socket.recv(65536)
            except TimeoutError:
                return received
            except OSError:
                piece = b""
            if not piece:
                self.open = False
                return received
            received += piece
        return received

    def close(self):
        self.socket.close()


def bytes_then_wait(data):
    def run(port, _process):
        peer = Peer(port)
        peer.send(data)
        answer = peer.read()
        peer.close()
        return show(answer), peer.open
    return run


def bytes_then_fin(data):
    def run(port, _process):
        peer = Peer(port)
        peer.send(data)
        peer.finish()
        answer = peer.read()
        peer.close()
        return show(answer), peer.open
    return run


def byte_by_byte(data):
    def run(port, _process):
        peer = Peer(port)
        for i in range(len(data)):
            peer.send(data[i:i + 1])
            time.sleep(0.02)
        answer = peer.read()
        peer.close()
        return show(answer), peer.open
    return run


def many_announcements(count):
    """Each connection announces 512 MB and sends none of it. Another client then sends a request."""
    def run(port, process):
        peers = [Peer(port) for _ in range(count)]
        for peer in peers:
            peer.send(b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$536870912\r\n")
        time.sleep(SILENCE_SECONDS)
        asking = Peer(port)
        asking.send(b"PING\r\n")
        answer = show(asking.read())
        after = server_memory(process)
        quiet = select.select([peer.socket for peer in peers[:500]], [], [], 0)[0]
        for peer in [*peers, asking]:
            peer.close()
        time.sleep(0.2)
        return f"another client: {answer}", not quiet, after
    return run


def never_reads(seconds=5.0):
    """Asks for a value of 1 MB again and again and reads nothing."""
    def run(port, process):
        asking = Peer(port)
        asking.send(b"*3\r\n$3\r\nSET\r\n$3\r\nbig\r\n$%d\r\n" % MEGABYTE + b"x" * MEGABYTE + b"\r\n")
        stored = show(asking.read())
        peer = Peer(port)
        peer.socket.setblocking(False)
        request = b"*2\r\n$3\r\nGET\r\n$3\r\nbig\r\n" * 100
        asked, most, closed_after = 0.0, 0, None
        started = time.monotonic()
        while time.monotonic() - started < seconds:
            most = max(most, process.rss_bytes())
            if most > 3 << 30:
                break  # Do not exhaust the machine's memory.
            try:
                asked += peer.socket.send(request) / len(request) * 100
            except BlockingIOError:
                time.sleep(0.01)
            except OSError:
                closed_after = time.monotonic() - started
                break
            if asked >= 2000:  # Enough for 2 GB of replies.
                time.sleep(0.05)
        most = max(most, process.rss_bytes())
        asking.send(b"PING\r\n")
        alive = show(asking.read())
        peer.close()
        asking.close()
        ended = "" if closed_after is None else f", closed after {closed_after:.1f} s"
        return (f"SET {stored}; {asked:.0f} GETs sent{ended}; another client: {alive}",
                closed_after is None, f"most {most / MEGABYTE:.0f}")
    return run


def show(answer):
    text = answer.decode(errors="replace").replace("\r\n", "\\r\\n").replace("|", "\\|")
    return f"`{text[:90]}`" if text else "nothing"


def server_memory(process):
    return f"during {process.rss_bytes() / MEGABYTE:.0f}"


def cases(quick):
    half = b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100\r\nabc"
    yield "count -1, then PING", bytes_then_wait(b"*-1\r\nPING\r\n")
    yield "count -2147483649", bytes_then_wait(b"*-2147483649\r\nPING\r\n")
    yield "count 2147483648", bytes_then_wait(b"*2147483648\r\n")
    yield "count 2147483647, nothing more", bytes_then_wait(b"*2147483647\r\n")
    yield "count 1048577", bytes_then_wait(b"*1048577\r\n")
    yield "count 99999999999999999999", bytes_then_wait(b"*99999999999999999999\r\n")
    yield "bulk of -1", bytes_then_wait(b"*1\r\n$-1\r\n")
    yield "bulk of -2147483649", bytes_then_wait(b"*1\r\n$-2147483649\r\n")
    yield "bulk of 512 MB + 1", bytes_then_wait(b"*1\r\n$536870913\r\n")
    yield "bulk of 512 MB, nothing more", bytes_then_wait(b"*1\r\n$536870912\r\n")
    yield "bulk of 99999999999999999999", bytes_then_wait(b"*1\r\n$99999999999999999999\r\n")
    yield "half a frame, then FIN", bytes_then_fin(half)
    yield "half a frame, then silence", bytes_then_wait(half)
    yield "PING and half a frame, then FIN", bytes_then_fin(b"PING\r\n" + half)
    yield "inline of 1 MB without end", bytes_then_wait(b"x" * MEGABYTE)
    yield "inline of 1 MB with an end", bytes_then_wait(b"ECHO " + b"x" * MEGABYTE + b"\r\n")
    yield "SET and GET byte by byte", byte_by_byte(
        b"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$1\r\nv\r\n*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
    yield "HTTP GET", bytes_then_wait(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
    yield "HTTP POST", bytes_then_wait(
        b"POST / HTTP/1.1\r\nHost: localhost\r\nContent-Length: 6\r\n\r\nPING\r\n")
    yield "binary noise", bytes_then_wait(bytes(range(256)) * 16 + b"\r\n")
    if not quick:
        yield "1000 connections announce 512 MB", many_announcements(1000)
        yield "GETs of 1 MB, replies never read", never_reads()


def cases_without_password(quick):
    yield "count 11", bytes_then_wait(b"*11\r\n$4\r\nPING\r\n")
    yield "bulk of 16385", bytes_then_wait(b"*2\r\n$4\r\nAUTH\r\n$16385\r\n")
    yield "bulk of 512 MB", bytes_then_wait(b"*1\r\n$536870912\r\n")
    yield "bulk of -1", bytes_then_wait(b"*1\r\n$-1\r\n")
    yield "GET", bytes_then_wait(b"*2\r\n$3\r\nGET\r\n$1\r\nk\r\n")
    yield "half an AUTH, then FIN", bytes_then_fin(b"*2\r\n$4\r\nAUTH\r\n$6\r\nsec")
    yield "half an AUTH, then silence", bytes_then_wait(b"*2\r\n$4\r\nAUTH\r\n$6\r\nsec")
    yield "inline of 1 MB without end", bytes_then_wait(b"x" * MEGABYTE)
    yield "HTTP POST", bytes_then_wait(b"POST / HTTP/1.1\r\nHost: localhost\r\n\r\n")
    if not quick:
        yield "1000 connections announce 512 MB", many_announcements(1000)


def run_case(case, process):
    before = process.rss_bytes()
    answer, is_open, *more = case(process.port, process)
    after = process.rss_bytes()
    memory = f"{before / MEGABYTE:.0f} / {after / MEGABYTE:.0f}"
    if more:
        memory += f" ({more[0]})"
    if not process.is_running():
        answer += " **the server ended**"
    return answer, "open" if is_open else "closed", memory


def run_table(title, password, rows):
    print(f"\n{title}\n")
    print("| input | LoomCache | redis-server | LoomCache's connection | redis-server's "
          "| LoomCache RSS MB before / after | redis-server RSS MB before / after |")
    print("|---|---|---|---|---|---|---|")
    with tempfile.TemporaryDirectory(prefix="loom-malformed-") as folder, \
            Deployment(server.loomcache_path(), ["--save", "", "--appendonly", "no"],
                       directory=os.path.join(folder, "loomcache")) as loomcache, \
            real_redis.single(os.path.join(folder, "redis")) as redis:
        if password:
            for fleet in (loomcache, redis):
                resp.call_once(fleet.servers[0].port, "CONFIG", "SET", "requirepass", password)
        for name, case in rows:
            results = [run_case(case, fleet.servers[0]) for fleet in (loomcache, redis)]
            print("| " + " | ".join([name, *(cell for pair in zip(*results) for cell in pair)]) + " |",
                  flush=True)


def main():
    options = argparse.ArgumentParser(description=__doc__)
    options.add_argument("--quick", action="store_true")
    quick = options.parse_args().quick
    files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (min(4096, files[1]), files[1]))
    run_table("Without a password set:", "", cases(quick))
    run_table("Not authenticated (requirepass):", "secret",
              cases_without_password(quick))


if __name__ == "__main__":
    sys.exit(main())
