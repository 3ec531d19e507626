"""Server processes: started, measured and ended by their own process id."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from . import process as processes
from . import resp
from .ports import free_ports

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
PAGE_BYTES = os.sysconf("SC_PAGE_SIZE")
POLL_SECONDS = 0.02


def wait_until(condition: Callable[..., object], seconds: float, what: str, pause_max: float = 0.1) -> None:
    """Polls `condition` until it is true; a failure names what was waited for.

    The pause between polls grows from POLL_SECONDS to `pause_max`, so that a long wait takes little processor time.
    """
    began = time.monotonic()
    while True:
        if condition():
            return
        waited = time.monotonic() - began
        if waited > seconds:
            raise TimeoutError(f"not within {seconds} s: {what}")
        time.sleep(min(max(POLL_SECONDS, waited / 5), pause_max))


class Server:
    """One server process with a folder of its own. `wrapper` is what runs it, such as nsenter."""

    def __init__(self, name, program, port, directory, arguments=(), host="127.0.0.1", wrapper=()):
        self.name = name
        self.host = host
        self.port = port
        self.directory = directory
        self.command = [*wrapper, program, "--port", str(port), "--dir", directory, *arguments]
        self.one_redis = "--cluster-standalone" in arguments or "one-redis" in arguments
        self.process = None
        self.may_fail = False  # It was killed, or started with a fault that may end it.
        os.makedirs(directory, exist_ok=True)

    def start(self, environment=None):
        self.check_ended()
        self.may_fail = False
        with open(os.path.join(self.directory, "log"), "ab") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                env={**os.environ, **(environment or {})})
        return self

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def call(self, *command, timeout=60.0):
        return resp.call_once(self.port, *command, host=self.host, timeout=timeout)

    def answers(self, *command):
        try:
            return self.call(*(command or ("PING",)), timeout=2.0)
        except (OSError, resp.ReplyError, ConnectionError):
            return None

    def wait_ready(self, seconds=60):
        def ready():
            if not self.is_running():
                raise RuntimeError(f"{self.name} ended: {self.tail()}")
            return self.answers() == "PONG"
        wait_until(ready, seconds, f"{self.name} answers PING")
        return self

    def cluster_is_ok(self):
        state = self.answers("CLUSTER", "STATUS" if self.one_redis else "INFO")
        return state is not None and b"cluster_state:ok" in state

    def kill(self, number=signal.SIGKILL):
        """Sends the signal, and waits for the exit if the signal ends the process."""
        if number == signal.SIGTERM:
            self.stop()
            return
        self.signal(number)
        if number == signal.SIGKILL and self.process is not None:
            self.process.wait(timeout=60)

    def signal(self, number):
        """Sends the signal. Waits only for SIGSTOP, because other threads run on until one has taken it."""
        self.check_ended()
        self.may_fail |= number == signal.SIGKILL
        if self.is_running():
            os.kill(self.process.pid, number)
            if number == signal.SIGSTOP:
                os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)

    def ask_to_stop(self):
        if self.process is not None:
            processes.ask_to_stop(self.process)

    def stop(self):
        """Stops the server. Raises WrongExit for an unclean exit, including an earlier crash."""
        self.ask_to_stop()
        self.check_ended(wait=True)

    def check_ended(self, wait=False):
        """Raises WrongExit if the server has exited abnormally."""
        if self.process is None or not wait and self.is_running():
            return
        process, self.process = self.process, None  # Its end is reported once.
        try:
            processes.check_stopped(process, self.name, may_fail=self.may_fail)
        except processes.WrongExit as wrong:
            raise processes.WrongExit(f"{wrong}:\n{self.tail()}") from None

    def tail(self):
        with open(os.path.join(self.directory, "log"), "rb") as log:
            return log.read()[-2000:].decode(errors="replace")

    def cpu_seconds(self):
        with open(f"/proc/{self.process.pid}/stat") as stat:
            fields = stat.read().rsplit(")", 1)[1].split()
        return (int(fields[11]) + int(fields[12])) / TICKS_PER_SECOND

    def rss_bytes(self):
        return self._status("VmRSS")

    def peak_rss_bytes(self):
        return self._status("VmHWM")

    def reset_peak_rss(self):
        with open(f"/proc/{self.process.pid}/clear_refs", "w") as refs:
            refs.write("5")

    def children_rss_bytes(self):
        """Returns the RSS of forked children, such as Redis's during a save."""
        total = 0
        with open(f"/proc/{self.process.pid}/task/{self.process.pid}/children") as children:
            pids = children.read().split()
        for pid in pids:
            try:
                with open(f"/proc/{pid}/smaps_rollup") as rollup:
                    private = [line for line in rollup if line.startswith("Private_")]
                total += sum(int(line.split()[1]) * 1024 for line in private)
            except OSError:
                pass
        return total

    def _status(self, field):
        with open(f"/proc/{self.process.pid}/status") as status:
            for line in status:
                if line.startswith(field + ":"):
                    return int(line.split()[1]) * 1024
        return 0


class Fleet:
    """The servers of one system. Leaving the context stops them and removes their data, unless `keep` is set."""

    def __init__(self, servers, directory):
        self.servers = servers
        self.directory = directory
        self.keep = False

    def __enter__(self):
        return self

    def __exit__(self, kind=None, *_):
        try:
            self.stop(kind is not None)
        finally:
            if not self.keep:
                shutil.rmtree(self.directory, ignore_errors=True)

    @contextlib.contextmanager
    def starting(self) -> Iterator[None]:
        """Stops the servers if the block raises, because no caller has entered the fleet yet."""
        with contextlib.ExitStack() as cleanup:
            cleanup.push(self)
            yield
            cleanup.pop_all()

    def stop(self, has_failed=False):
        """Stops all servers concurrently. Then raises WrongExit if needed, or only prints it if `has_failed`."""
        wrong = []
        for server in self.servers:
            server.ask_to_stop()
        for server in self.servers:
            try:
                server.check_ended(wait=True)
            except processes.WrongExit as error:
                wrong.append(str(error))
        if wrong and has_failed:
            print("\n".join(wrong), file=sys.stderr)
        elif wrong:
            raise processes.WrongExit("\n".join(wrong))

    def cpu_seconds(self):
        return sum(server.cpu_seconds() for server in self.servers)

    def nodes(self):
        return ",".join(f"{server.host}:{server.port}" for server in self.servers)

    def by_port(self, port):
        return next(server for server in self.servers if server.port == port)

    def wait_settled(self, quiet_seconds=2.5, seconds=60):
        """Waits until no leadership has moved for `quiet_seconds`. Nodes balance them after startup."""
        deadline = time.monotonic() + seconds
        last, since = None, time.monotonic()
        while time.monotonic() < deadline:
            slots = [[line.split()[8:] for line in
                      sorted(server.call("CLUSTER", "MEMBERS" if server.one_redis else "NODES").decode().splitlines())]
                     for server in self.servers]
            if slots != last:
                last, since = slots, time.monotonic()
            if time.monotonic() - since >= quiet_seconds:
                return
            time.sleep(0.1)
        raise TimeoutError("leaderships keep moving")

    def wait_healed(self, seconds=60):
        def healed():
            return all(server.cluster_is_ok() for server in self.servers)
        wait_until(healed, seconds, "cluster_state:ok on every node")


def loomcache_path(preset="release"):
    return os.path.join(ROOT, "build", preset, "loomcache")


def loomcache(directory, *arguments, preset="release"):
    """A single LoomCache server."""
    port = free_ports(1)
    server = Server("loomcache", loomcache_path(preset), port, directory, arguments)
    return Fleet([server.start().wait_ready()], directory)


def loomcache_cluster(directory, *arguments, nodes=3, preset="release"):
    """LoomCache nodes that form a cluster, ready to be used."""
    base = free_ports(nodes)
    seeds = ",".join(f"127.0.0.1:{base + i + 10000}" for i in range(nodes))
    settings = ["--cluster-enabled", "yes", "--discovery", "static", "--seeds", seeds,
                "--bootstrap-expect", str(nodes), *arguments]
    servers = [Server(f"node {i + 1}", loomcache_path(preset), base + i,
                      os.path.join(directory, f"node-{i + 1}"), settings).start()
               for i in range(nodes)]
    fleet = _ready(Fleet(servers, directory))
    fleet.wait_settled()
    return fleet


def redis(directory, *arguments, program="redis-server"):
    """One redis-server; in memory unless the arguments say otherwise."""
    port = free_ports(1)
    settings = ["--save", "", "--appendonly", "no", *arguments]
    server = Server("redis-server", program, port, directory, settings)
    return Fleet([server.start().wait_ready()], directory)


def redis_replicated(directory, *arguments, replicas=2):
    """A Redis primary (the first server) with replicas in step with it."""
    base = free_ports(replicas + 1)
    settings = ["--save", "", "--appendonly", "no", "--repl-diskless-sync-delay", "0", *arguments]
    servers = []
    for i in range(replicas + 1):
        follow = ["--replicaof", f"127.0.0.1 {base}"] if i > 0 else []
        servers.append(Server(f"redis-server {i + 1}", "redis-server", base + i,
                              os.path.join(directory, f"node-{i + 1}"), settings + follow).start())
    for server in servers:
        server.wait_ready()

    def is_in_step(replica):
        # A replica ignores SIGTERM while it writes its first AOF.
        info = resp.info(replica.port)
        return (info.get("master_link_status") == "up"
                and info["aof_rewrite_in_progress"] == info["aof_rewrite_scheduled"] == "0")

    wait_until(lambda: all(map(is_in_step, servers[1:])), 30, "replicas are in step")
    return Fleet(servers, directory)


def redis_cluster(directory, *arguments, nodes=3):
    """A Redis Cluster of masters only."""
    base = free_ports(nodes)
    servers = [Server(f"node {i + 1}", "redis-server", base + i,
                      os.path.join(directory, f"node-{i + 1}"),
                      ["--save", "", "--cluster-enabled", "yes", *arguments]).start()
               for i in range(nodes)]
    for server in servers:
        server.wait_ready()
    subprocess.run(["redis-cli", "--cluster", "create",
                    *(f"127.0.0.1:{base + i}" for i in range(nodes)), "--cluster-yes"],
                   check=True, stdout=subprocess.DEVNULL)
    return _ready(Fleet(servers, directory))


def _ready(fleet):
    with fleet.starting():
        for server in fleet.servers:
            server.wait_ready()
        fleet.wait_healed()
    return fleet
