"""Server processes: started, measured and ended by their own process id."""

import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from . import process as processes, resp, tiering
from .wait import wait_until

ROOT = os.path.realpath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")


class Server:
    """One server process with a folder of its own. `wrapper` is what runs it, such as nsenter."""

    def __init__(self, name, program, port, directory, arguments=(), host="127.0.0.1", wrapper=()):
        self.name = name
        self.host = host
        self.port = port
        self.directory = directory
        self.command = [*wrapper, program, "--port", str(port), "--dir", directory, *arguments]
        self.forced = tiering.forced_features(program)
        self.one_redis = "one-redis" in arguments
        self.ports: dict[str, int] = {}  # Its other ports, such as "http".
        self.log_path = pathlib.Path(directory, "log")
        self.configuration = pathlib.Path(directory, "redis.conf")
        self.process = None
        self.may_fail = False  # It was killed, or started with a fault that may end it.
        os.makedirs(directory, exist_ok=True)

    def configure(self, *lines: str) -> None:
        """Writes the configuration file for the next start."""
        self.configuration.write_text("\n".join([*lines, ""]))
        if str(self.configuration) not in self.command:
            self.command.insert(self.command.index("--port"), str(self.configuration))

    def start(self, environment=None):
        self.check_ended()
        self.may_fail = False
        return self.spawn(environment or {})

    def spawn(self, environment):
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen(
                self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=subprocess.STDOUT,
                env={**os.environ, **tiering.environment_for(self.forced), **environment})
        if self.forced:
            tiering.force_when_ready(self.process, self.host, self.port, self.command, self.forced)
        return self

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def call(self, *command, timeout=60.0):
        return resp.call_once(self.port, *command, host=self.host, timeout=timeout)

    def info(self, *sections: str) -> dict[str, str]:
        return resp.parse_info(self.call("INFO", *sections))

    def page(self, path: str) -> str:
        """Gets the path from the HTTP port. Any status but 200 raises an OSError."""
        with contextlib.closing(http.client.HTTPConnection(self.host, self.ports["http"], timeout=60)) as connection:
            connection.request("GET", path)
            with connection.getresponse() as answer:
                if answer.status != 200:
                    raise OSError(f"{self.name} answers {path} with {answer.status}")
                return answer.read().decode()

    def passes_readiness(self) -> bool:
        with contextlib.suppress(OSError):
            self.page("/readyz")
            return True
        return False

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

    def log(self) -> str:
        return self.log_path.read_text(errors="replace")

    def tail(self):
        return self.log()[-2000:]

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

    @property
    def ports(self) -> list[int]:
        return [server.port for server in self.servers]

    def ports_of(self, name: str) -> list[int]:
        return [server.ports[name] for server in self.servers if name in server.ports]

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
                      sorted(server.call("CLUSTER", "MEMBERS").decode().splitlines())]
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
