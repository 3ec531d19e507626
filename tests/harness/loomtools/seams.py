"""Where the product may use clocks, system randomness, threads and files directly.

The simulator runs the server's own code. A use that it does not replace makes a seed unrepeatable.
"""

import re
from collections.abc import Iterator


def calls(names: str) -> str:
    """A pattern for calls of C functions. Member functions and declarations do not match."""
    return rf"(?:\breturn |(?<![\w.>:])(?<![\w>*] )(?<!\w& ))(?:std::|::)?(?:{'|'.join(names.split())})\("


# For each kind: how to recognise a use, and what to use instead.
KINDS = {
    "clocks": (r"\b(steady|system|high_resolution|file|utc)_clock\b|rdtsc|" +
               calls("time clock clock_gettime gettimeofday timespec_get"), "base/clock.h"),
    "randomness": (r"\brandom_device\b|" + calls(r"getrandom getentropy s?rand s?random arc4random\w* RAND_\w+"),
                   "base/system_random.h"),
    "threads": (r"\bstd::(j?thread|this_thread|async|(shared_)?future|promise|packaged_task|condition_variable\w*|"
                r"latch|barrier|\w+_semaphore)\b|" + calls(r"u?sleep \w*nanosleep sched_yield pthread_\w+"),
                "a Worker or a timer"),
    "files": (r"\b[io]?fstream\b|\bstd::filesystem\b(?!::path\b)|\bO_(RDONLY|WRONLY|RDWR)\b|\b[FRWX]_OK\b|" +
              calls(r"fopen creat opendir [fl]?stat f?statv?fs flock f?chmod f?truncate posix_f\w+ "
                    "(?:un|sym|read)?link rename (?:mk|rm)dir mko?stemp f(?:data)?sync pread pwrite"), "storage::Disk"),
}
UNRESTRICTED = ("base/", "server/platform/", "storage/disk/posix_disk.cc")
# By path without its extension: the kind that the file may use, and why.
EXCEPTIONS = {
    "server/call/ticks": ("clocks", "reads the CPU's counter; the simulator replaces the file"),
    "server/main": ("files", "enters the working directory before there is a node"),
    "server/node/start_check": ("files", "--check-config examines the real machine"),
    "server/info/info_sections": ("files", "INFO shows the path of the executable"),
    "storage/checkpoint/checkpoint_store": ("files", "RocksDB's files"),
    "storage/checkpoint/checkpoint_store_database": ("files", "RocksDB's files"),
    "storage/checkpoint/sst_files": ("files", "RocksDB's files"),
    "storage/checkpoint/unwritable_store": ("files", "RocksDB's files"),
    "server/commands/session/session_debug": ("threads", "DEBUG SLEEP blocks its thread"),
    "server/node/join_request": ("threads", "sleeps between attempts, before the shards run"),
    "server/shard/script_host": ("threads", "waits for tasks while a script blocks the event loop"),
    "server/shard/shard_group": ("threads", "starts the shards' threads"),
    "server/transfer/backup/remote_rows": ("threads", "a worker waits for rows from another node"),
    "server/transfer/redis/key_inserter": ("threads", "decodes values in parallel"),
    "server/transfer/redis/load_budgets": ("threads", "a worker waits for freed pages to be purged"),
    "server/transfer/redis/rdb_export": ("threads", "encodes keys in parallel"),
    "server/transfer/redis/rdb_keys": ("threads", "yields the CPU to the shards"),
    "storage/checkpoint/full_checkpoint": ("threads", "writes slices in parallel"),
    "storage/keyspace/tiering/compressing_load": ("threads", "compresses values beside their loading"),
    "storage/checkpoint/read_ahead": ("threads", "reads rows beside their decoding"),
    "storage/disk/failpoints_on": ("threads", "a failpoint can sleep"),
}


def direct_uses(source: str) -> Iterator[tuple[int, str]]:
    """The line and the kind of each use outside comments and literals."""
    for number, line in enumerate(source.splitlines(), 1):
        code = re.sub(r"""//.*|/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])'""", "", line)
        yield from ((number, kind) for kind, (pattern, _) in KINDS.items() if re.search(pattern, code))


def faults(sources: dict[str, str]) -> Iterator[str]:
    """Forbidden uses, and exceptions that are not needed. `sources` maps all of the product's paths to texts."""
    unused = set(EXCEPTIONS)
    for path, source in sources.items():
        if path.startswith(UNRESTRICTED):
            continue
        stem = path.rpartition(".")[0]
        for number, kind in direct_uses(source):
            if stem in EXCEPTIONS and EXCEPTIONS[stem][0] == kind:
                unused.discard(stem)
            else:
                yield f"{path}:{number}: uses {kind} directly; use {KINDS[kind][1]}"
    yield from (f"{stem}: needs no exception in loomtools/seams.py" for stem in sorted(unused))
