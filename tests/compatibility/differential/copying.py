"""Tests tools/copy-from-redis: from a Redis under writes to LoomCache, then to a cluster, and back to Redis.

    tests/run tests/compatibility/differential/copying.py --binary build/release/loomcache [--seed 1] [--scan]

Exits with 1 unless all servers end up with the same data.
"""

import argparse
import contextlib
import signal
import subprocess
import sys
import time

import accepted
from calls import Calls
from cluster import Cluster
from contents import differing
from copying_fixture import tool_beside
from loomtools.reference import is_comparable, series
from loomtools.seeds import choose_seed
from replies import show
from servers import Pair, running
from syntax import read_commands
from wire import Connection

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
KEYS = 3000
DATABASES = 16
WRITING_S = 1.5


def await_step(copying):
    """Waits until the tool follows changes."""
    for line in copying.stdout:
        if line.startswith("in step"):
            return


def write(server, calls):
    """Sends random valid and invalid calls for a few seconds."""
    client = Connection(server.port)
    deadline = time.monotonic() + WRITING_S
    while time.monotonic() < deadline:
        client.exchange([words for step in calls.batch(40) for words in step.wires()])
        time.sleep(0.01)  # Lets the tool see intermediate states.


def check(copying):
    if copying.wait(timeout=60) != 0:
        raise SystemExit("the copy failed")


def run(options, stack):
    def copy(old, new, *words, **more):
        urls = [f"redis://127.0.0.1:{port}" for port in (old, new)]
        return subprocess.Popen([tool_beside(options.binary), *urls, *words], **more)

    first, ours, last = map(stack.enter_context, map(running, ("redis-server", options.binary, "redis-server")))
    cluster = stack.enter_context(Cluster(options.binary))

    client = Connection(first.port)
    client.exchange([["SET", f"many:{n}", str(n)] for n in range(KEYS)])
    calls = Calls(options.seed, read_commands(Connection(first.port, 3)))
    copying = copy(first.port, ours.port, "--follow", *options.mode, stdout=subprocess.PIPE, text=True)
    write(first, calls)
    await_step(copying)
    write(first, calls)
    copying.send_signal(signal.SIGINT)
    check(copying)
    pair = Pair(first, ours)
    for database in reversed(range(DATABASES)):  # A cluster receives only the first database.
        pair.exchange([["SELECT", str(database)]])
        # PFCOUNT caches its result in the value without a notification.
        pair.exchange([["PFCOUNT", key] for key in pair.keys()[0]])
        if found := differing(pair):
            return found
        if database > 0:
            pair.exchange([["FLUSHDB"]])
    cluster.wait_ready()
    check(copy(ours.port, cluster.first_port, *options.mode))
    # Leaders may still move in a new cluster. The tool then asks to be restarted.
    attempts = 5
    while copy(cluster.first_port, last.port, "--replace", *options.mode).wait(timeout=60) != 0:
        attempts -= 1
        if attempts == 0:
            raise SystemExit("the copy failed")
    return differing(Pair(first, last))


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("--binary", required=True)
    parser.add_argument("--seed", type=int, default=choose_seed())
    parser.add_argument("--scan", dest="mode", action="store_const", const=["--scan"], default=[])
    options = parser.parse_args()
    if not is_comparable():
        return SKIPPED
    if version := series("redis-server"):
        accepted.allow_for(version[1:])
    print(f"seed {options.seed}", flush=True)
    with contextlib.ExitStack() as stack:
        found = run(options, stack)
    if found:
        key, theirs, ours = found
        print(f"{key} is another\n  first: {show(theirs)}\n  copy:  {show(ours)}")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
