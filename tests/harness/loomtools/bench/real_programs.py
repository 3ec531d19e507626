"""The servers' CPU for a job or a request of real applications, on a default cluster as one Redis.

Each program gets a count and three ports. It does that many jobs or requests through each port, checks the results,
and prints "start" and "end" around the work that counts.
"""

import argparse
import dataclasses
import select
import shutil
import subprocess
import tempfile
import time
from collections.abc import Sequence

from .. import applications, forwarding, real_redis
from ..deployment import Deployment
from . import measure, side_by_side
from .side_by_side import Row, Setup
from .table import Table

STARTUP_SECONDS_MAX, RUN_SECONDS_MAX = 60, 120  # The second one is multiplied by --scale.
# Like a default cluster, each of the peer's three servers syncs every write.
SYNCED = ("--appendonly", "yes", "--appendfsync", "always")
DEFAULT = Setup((), {"view": "one-redis"}, real_redis.Replicated, SYNCED)
PARTITIONED = dataclasses.replace(DEFAULT, shape={**DEFAULT.shape, "partitions": forwarding.PARTITIONS})
PYTHON = applications.INTERPRETERS[".py"]


@dataclasses.dataclass(frozen=True)
class Program:
    file: str
    count: int  # Of jobs or requests.
    probe: tuple[str, ...]  # A command that fails unless the application is installed.
    arguments: tuple[str, ...] = ()

    def remedy(self) -> str | None:
        """What to do if the application is not installed."""
        if shutil.which(self.probe[0]) and subprocess.run(self.probe, capture_output=True).returncode == 0:
            return None
        return "install Node.js with npm" if self.file.endswith(".mjs") else "run tools/setup --applications"

    def require(self, name: str) -> None:
        if remedy := self.remedy():
            raise RuntimeError(f"the row {name} needs a program that is missing: {remedy}, or choose rows with --only")
        applications.install_for([self.file])

    def __call__(self, options: argparse.Namespace, fleet: Deployment) -> measure.Sample:
        ports = side_by_side.client_ports(options, fleet)
        share = max(10, int(self.count * options.scale) // len(ports))
        seconds_max = STARTUP_SECONDS_MAX + RUN_SECONDS_MAX * options.scale
        fleet.servers[0].call("FLUSHDB")
        with tempfile.TemporaryFile("w+") as log, applications.running(
                self.file, *self.arguments, share, *ports, stdout=subprocess.PIPE, stderr=log, bufsize=0) as process:
            def reach(mark: bytes) -> tuple[float, float]:
                is_ready = select.select([process.stdout], [], [], seconds_max)[0]
                if not is_ready or process.stdout.readline() != mark + b"\n":
                    log.seek(0)
                    raise RuntimeError(f"{self.file} did not reach its {mark.decode()}: {log.read()[-2000:]}")
                return time.monotonic(), measure.cpu_seconds(fleet)

            began, used = reach(b"start")
            ticks = measure.user_and_kernel_ticks(fleet)
            ended, total = reach(b"end")
        count = share * len(ports)
        cpu_us = (total - used) * 1e6 / count
        return measure.Sample(rps=count / (ended - began), cpu_us=cpu_us,
                              kernel_us=cpu_us * measure.kernel_share(fleet, ticks))


def _bullmq(queue: str) -> Program:
    return Program("bullmq_bulk_cost.mjs", 1000, ("npm", "--version"), (queue,))


def _python(application: str, count: int, module: str) -> Program:
    finds = f"import importlib.util, sys; sys.exit(not importlib.util.find_spec('{module}'))"
    return Program("python_cost.py", count, (PYTHON, "-c", finds), (application,))


TAGGED = Row("BullMQ with a hash tag", PARTITIONED, _bullmq("{mail}"))
ROWS = (
    Row("Celery", DEFAULT, _python("celery", 1000, "celery"), 1.5),
    Row("Sidekiq", DEFAULT, Program("sidekiq_cost.rb", 4000, ("gem", "which", "sidekiq")), 1.5),
    Row("BullMQ", DEFAULT, _bullmq("mail"), 1.5),
    Row("Django's cache", DEFAULT, _python("django", 4000, "django_redis"), 1.5),
    Row("PHP sessions", DEFAULT, Program("php_cost.php", 2000, ("php", "--ri", "redis")), 1.5),
    TAGGED,
    Row("BullMQ without a hash tag", PARTITIONED, _bullmq("mail"), 2.5, TAGGED),
)


def require(options: argparse.Namespace, rows: Sequence[Row]) -> None:
    for row in side_by_side.wanted(options, rows):
        if isinstance(row.run, Program):
            row.run.require(row.name)


def real_programs(options: argparse.Namespace, table: Table) -> None:
    require(options, ROWS)
    side_by_side.compare(options, table, ROWS)
