"""Grows a cache from one node to three while it splits, again and again. Fails if that gets stuck or loses a key.

The data is kept beside the program, because a file system in memory hides the races with slow syncs.
"""

import argparse
import os
import tempfile
import time

from loomtools import growing, own_network, resp, server
from loomtools.wait import wait_until

KEYS = [f"key:{number}".encode() for number in range(2000)]
PARTITIONS = 12


def has_grown(nodes: growing.Nodes) -> bool:
    status = growing.fields(nodes.servers[0], "CLUSTER", "REBALANCE", "STATUS")
    return status.get("partitions") == str(PARTITIONS) and growing.is_at_rest(nodes.servers)


def grow(program: str, directory: str, seconds: int) -> None:
    with growing.Nodes(program, ["--profile", "cache", "--maxmemory-process", "300mb"], directory) as nodes:
        nodes.keep = True
        first = nodes.make(0, "--cluster-allow-join", "yes").start()
        nodes.wait_at_rest()
        first.wait_ready().call("MSET", *(word for key in KEYS for word in (key, key * 100)))
        for number in (1, 2):
            nodes.joiner(number).start()
        # Three nodes that show one Redis do not split by themselves.
        wait_until(lambda: int(growing.fields(first, "CLUSTER", "STATUS").get("cluster_known_nodes", 1)) > 1,
                   seconds, "a node joins")
        wait_until(lambda: first.answers("CLUSTER", "PARTITIONS", PARTITIONS) == "OK", seconds, "the split begins")
        wait_until(lambda: has_grown(nodes), seconds, f"the cache in {directory} has grown")
        with resp.Connection(nodes.servers[-1].port, timeout=60) as client:
            assert client.call("MGET", *KEYS) == [key * 100 for key in KEYS], f"keys are lost in {directory}"
        nodes.keep = False


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=server.loomcache_path())
    parser.add_argument("--times", type=int, default=50)
    parser.add_argument("--seconds", type=int, default=180, help="a growth that takes longer is stuck")
    parser.add_argument("--directory", help="another directory for the data")
    options = parser.parse_args()
    own_network.enter()
    program = os.path.abspath(options.binary)
    for number in range(options.times):
        began = time.monotonic()
        directory = tempfile.mkdtemp(prefix="grow-caches-", dir=options.directory or os.path.dirname(program))
        grow(program, directory, options.seconds)
        print(f"growth {number + 1} took {time.monotonic() - began:.1f} s", flush=True)
    print(f"{options.times} growths: none stuck")


if __name__ == "__main__":
    main()
