"""The commands of a run, with their sizes, their durations and what they need."""

import dataclasses
import os
import shutil
from collections.abc import Callable

from .. import container
from ..bench import real_programs, tiered_systems
from ..crash import sandbox

SERVER, ADMIN = "build/release/loomcache", "build/release/tools/loomcache-admin"
TARGETS = ("loomcache", "loomcache_admin", "bench_client", "crash_client", "crash_network")
PROGRAMS = (SERVER, ADMIN, *(f"build/release/tests/{name}" for name in TARGETS[2:]))
REDIS = "build/peers/redis-server-8.8/bin/redis-server"
WEB07, ORM_BUSY = "build/traces/web07.u32.xz", "build/traces/orm-busy.u32.xz"
PEERS = "--peer '8.8|valkey'"
AS_IN_CONTAINERS = "--variant='--io-uring no'"
BRIEFLY = "--rounds 1 --scale 0.02"
SMALL_CONTAINERS = "--container-mb 128"
DEADLINE_FACTOR, DEADLINE_EXTRA_SECONDS = 3, 60

Need = Callable[[], str | None]  # Returns what is missing, and how to get it.


@dataclasses.dataclass(frozen=True)
class Section:
    name: str
    seconds: int  # Expected for one run, on two idle cores of a 2.0 GHz Xeon.
    command: str  # It runs in the repository's root, and prints Markdown tables.
    trial: str = BRIEFLY  # Is appended to the command in a trial, to make it short.
    needs: tuple[Need, ...] = ()
    runs: int = 3  # The tables show their median and range. One is enough for sizes, or if the command prints a range.

    @property
    def deadline_seconds(self) -> int:
        return DEADLINE_FACTOR * self.seconds + DEADLINE_EXTRA_SECONDS

    def missing(self) -> list[str]:
        return [reason for need in self.needs if (reason := need())]


def _applications() -> str | None:
    for row in real_programs.ROWS:
        if isinstance(row.run, real_programs.Program) and (remedy := row.run.remedy()):
            return f"{row.name} is missing: {remedy}"
    return None


def _node_js() -> str | None:
    return None if shutil.which("npm") else "Node.js is missing: install it with npm"


def _root() -> str | None:
    return None if os.geteuid() == 0 else "it takes root, for the brake"


def _control_groups() -> str | None:
    parent, limit = container.own_control_group()
    group = parent / f"loomcache-{os.getpid()}"
    try:
        group.mkdir()
        has_limit = (group / limit).exists()
        group.rmdir()
    except OSError as error:
        return f"it takes the right to create memory control groups: {error}"
    return None if has_limit else f"new control groups in {parent} have no memory controller"


def _peers_on_disk() -> str | None:
    if not (shutil.which("memcached") and shutil.which("fio")):
        return "memcached or fio is missing: apt-get install memcached fio"
    if not (shutil.which("kvrocks") or shutil.which(tiered_systems.KVROCKS)):
        return ("Kvrocks is missing: micromamba create --yes --prefix build/peers/kvrocks --override-channels "
                "--channel conda-forge kvrocks")
    return None


def _trace(path: str = WEB07) -> str | None:
    return None if os.path.exists(path) else f"{path} is missing: see docs/development/benchmarks.md"


COMMANDS = "[gs]et( unpipelined)?|m[gs]et.*|[gs]et of.*|h[gs]et|lpush.*|zincrby|xadd|multi.*|eval"
EVICTION = f"tests/run measure eviction --trace {WEB07}"

SECTIONS = (
    Section("commands", 16, f"tools/bench commands --pin --rounds 1 --scale 0.1 {PEERS} --only '{COMMANDS}'", runs=5),
    Section("ceiling", 640, "tools/bench ceiling --rounds 5", needs=(_root,), runs=1),
    Section("http", 30, "tools/bench http --rounds 5 --scale 0.15", runs=1),
    Section("bulk", 330, "tools/bench bulk --rounds 3 --scale 0.4", runs=1),
    Section("crowds", 150, f"tools/bench crowds --rounds 3 {PEERS}", f"{BRIEFLY} --only '.* 90 .*'", runs=1),
    Section("defaults", 700, f"tools/bench defaults --rounds 5 --scale 0.3 {PEERS} {AS_IN_CONTAINERS}",
            needs=(_applications, _control_groups), runs=1),
    Section("grown", 240, "tools/bench grown --rounds 5 --scale 0.3 --peer valkey --variant='--partitions 1' "
            "--variant='--keep-together no'", needs=(_applications,), runs=1),
    Section("one-server", 160, f"tools/bench one-server --rounds 5 --scale 0.15 {PEERS} {AS_IN_CONTAINERS}", runs=1),
    Section("applications", 200, f"tools/bench applications --rounds 3 --scale 0.25 {PEERS}", needs=(_applications,),
            runs=1),
    Section("one-redis", 135, f"tools/bench one-address --rounds 3 --scale 0.125 {PEERS} --variant='--partitions auto' "
            "--only 'limiter.*|brpop.*|scan.* 2,000 keys|pipelined get|[gs]et.*'", runs=1),
    Section("sharded", 100, f"tools/bench cluster-client --rounds 5 --scale 0.25 {PEERS} {AS_IN_CONTAINERS}", runs=1),
    Section("zones", 50, f"tools/bench zones --rounds 1 --scale 0.25 {PEERS}", needs=(sandbox.why_not,)),
    Section("copies", 190, "tools/bench tiering --only 'copies|failover' --data-mb 400 --seconds 12",
            "--data-mb 20 --seconds 4 --scale 0.02", (_control_groups,)),
    Section("search", 30, f"tests/run measure search {SERVER} --no-vectors --count 100000",
            "--count 5000"),
    Section("search-million", 160, f"tests/run measure search {SERVER} --no-vectors --count 1000000",
            "--count 20000"),
    Section("zipf", 460, "tools/bench tiering --only zipf --container-mb 200 --data-mb 800 --rounds 3",
            "--data-mb 40 --seconds 0.3 --rounds 1", (_control_groups, _peers_on_disk), runs=1),
    Section("tiering", 90, "tools/bench tiering --only 'load|cold' --container-mb 200 --data-mb 800 "
            "--seconds 2 --rounds 1", "--data-mb 40 --seconds 0.2", (_control_groups, _peers_on_disk)),
    Section("memory", 240, f"tools/bench bytes-per-key bytes-per-collection {PEERS}", runs=1),
    Section("compressed-memory", 620, "tools/bench compression --only 'mixed|copies|short' --peer valkey",
            SMALL_CONTAINERS, (_control_groups,), runs=1),
    Section("compressed-cpu", 860, "tools/bench compression --only '(hot|Zipf|SET).*' --rounds 5 --scale 0.5 "
            "--peer valkey", f"{BRIEFLY} {SMALL_CONTAINERS}", (_control_groups,), runs=1),
    Section("compressed-serial", 400, "tools/bench compression --only 'serial.*' --rounds 3 --scale 0.5 --peer valkey",
            f"{BRIEFLY} {SMALL_CONTAINERS}", (_control_groups,), runs=1),
    Section("compressed-restarts", 520, "tools/bench compression --only 'restart|return'", SMALL_CONTAINERS,
            (_control_groups,), runs=1),
    Section("compressed-misses", 150, f"tools/bench compression --only none {PEERS} --trace {WEB07} --trace {ORM_BUSY}",
            needs=(_control_groups, _trace, lambda: _trace(ORM_BUSY)), runs=1),
    Section("failover", 45, "tools/bench failover handover --rounds 1"),
    Section("sentinel", 12, "tests/run measure sentinel-clients --failovers 1 ioredis node-redis redis-py",
            "", (_node_js,)),
    Section("any-node", 25, "tools/bench any-node --rounds 1 --scale 0.12", runs=5),
    Section("log", 12, "tools/bench log --pin --rounds 1 --scale 0.4 --only '100000 full'"),
    Section("threads", 25, "tools/bench threads --rounds 1 --scale 0.1", runs=5),
    Section("background", 15, f"tests/run measure background {SERVER} --count 50000", "--count 10000"),
    Section("large-value", 40, f"tests/run tests/system/limits/carry_values.py {SERVER} {ADMIN} --types hash "
            "--limit-mb 256 --value-mb 64 --pauses", "--value-mb 10", (_control_groups,)),
    Section("split", 35, "tools/bench split --rounds 1 --scale 0.2 --megabytes 100 --only strings", "--scale 0.02"),
    Section("rdb", 45, f"tools/bench rdb-save --rounds 1 --scale 0.05 {PEERS}", "--scale 0.005"),
    Section("backup", 25, f"tests/run tests/system/backup/measure.py {SERVER} {ADMIN} 100", ""),
    Section("undo", 70, f"tests/run tests/system/backup/measure_undo.py {SERVER} {ADMIN} 500", ""),
    Section("standby", 300, f"tests/run tests/system/backup/measure_standby.py {SERVER} {ADMIN} 5000", "", runs=1),
    Section("stampede", 40, "tools/bench stampede invalidation --rounds 1 --scale 0.1"),
    Section("eviction", 35, f"{EVICTION} --redis {REDIS} --value-bytes 1000 --cached 2000 8000", "--cached 500",
            (_trace,), runs=1),
    Section("eviction-memory", 15, f"{EVICTION} --redis {REDIS} --value-bytes 14000 --cached 4000 --equal memory "
            "--policies allkeys-lru allkeys-lhd", "", (_trace,), runs=1),
    Section("eviction-disk", 15, f"{EVICTION} --redis '' --value-bytes 4000 --cached 2000 --equal memory "
            "--policies allkeys-lhd --tiering-max-disk 192mb", "", (_trace,), runs=1),
    Section("miss-curve", 25, f"tests/run measure miss-curve {WEB07} --keys 2000 4000 8000 --points 100",
            "--keys 1000 2000", (_trace,), runs=1),
    Section("search-vectors", 45, f"tests/run measure search {SERVER} --count 10000", "--count 1500"),
    Section("vector-sets", 50, f"tests/run measure vectors {SERVER} {REDIS} --count 10000 --rounds 0 "
            "--efforts 100", "--count 1000"),
    Section("json", 25, f"tests/run measure json {SERVER}", ""),
)
