"""Sends the same calls to Redis and to loomcache and compares all replies.

  tests/run diff-test --minutes 30                 every command, right and wrong calls
  tests/run diff-test --seed 7 --first-round 12    the same calls again, from that round on
  tests/run diff-test --commands 'x*,sort*'        only those
  tests/run diff-test --one-redis 16               against three nodes with cluster-view one-redis and 16 partitions
  tests/run diff-test --standalone                 against three nodes with cluster-standalone and one partition
  tests/run diff-test --forward                    against three nodes with cluster-forward and 16 partitions
  tests/run diff-test --one-redis 16 --moves       or --forward: partitions split and merge; no WATCH rounds
  tests/run diff-test --tiering                    also with a cluster: all values go to disk before each command
  tests/run diff-test --aged tiered-store          also with a cluster: both servers are full of other keys
  tests/run diff-test --replication master         compares a LoomCache master and its Redis replica under faults
  tests/run diff-test --replication replica        the same with the roles exchanged
  tests/run diff-test --coverage [--check]         writes docs/reference/commands.md, or only checks it

The reference is Redis 8.8 from REDIS_PEERS (see tests/run redis-peers), or else the distribution's redis-server.
A cluster is used through all its nodes. Each difference is reported once, with the fewest calls that reproduce it.
Intended differences are listed in tests/compatibility/differential/differences.txt. Exits with 1 if there are others.
"""

import argparse
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[4]
sys.path.insert(0, str(ROOT / "tests/compatibility/differential"))
import campaign  # noqa: E402
import coverage  # noqa: E402
import replication  # noqa: E402
from loomtools import reference  # noqa: E402
from loomtools.aged import servers as aged  # noqa: E402
from loomtools.seeds import choose_seed  # noqa: E402

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.


def parse():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--minutes", type=float, default=1)
    add("--seconds", type=float, help="instead of --minutes")
    add("--rounds", type=int, help="instead of a time: the same calls on every machine")
    add("--comparisons", type=int, help="instead of a time: at least that many commands")
    add("--seed", type=int, default=choose_seed())
    add("--first-round", type=int, default=0)
    add("--commands", help="names with * and ?, separated by commas")
    add("--only-data", action="store_true", help="only the rounds of commands on keys, which are the fastest")
    cluster = parser.add_mutually_exclusive_group()
    cluster.add_argument("--one-redis", type=int, choices=(1, 16), metavar="PARTITIONS", help="1 or 16")
    cluster.add_argument("--standalone", action="store_true")
    cluster.add_argument("--forward", action="store_true")
    add("--moves", action="store_true", help="change the number of partitions meanwhile")
    add("--tiering", action="store_true", help="fastest with TMPDIR=/dev/shm")
    aged.add_options(parser)
    add("--replication", choices=("master", "replica"), help="LoomCache's role")
    add("--coverage", action="store_true")
    add("--check", action="store_true")
    add("--preset", default="release")
    add("--binary", help="a loomcache that is not the preset's")
    add("--reference", help="another redis-server")
    add("--port", type=int, help="for redis-server; the next one is ours")
    options = parser.parse_args()
    in_cluster = options.one_redis or options.standalone or options.forward
    if options.replication and (in_cluster or options.coverage or options.port):
        parser.error("--replication excludes --one-redis, --standalone, --forward, --coverage and --port")
    if options.tiering and (options.replication or options.coverage):
        parser.error("--tiering excludes --replication and --coverage")
    if options.aged and (options.tiering or options.replication or options.coverage or options.port):
        parser.error("--aged excludes --tiering, --replication, --coverage and --port")
    if options.only_data and (options.replication or options.coverage):
        parser.error("--only-data excludes --replication and --coverage")
    if options.moves and not (options.forward or options.one_redis == 16):
        parser.error("--moves needs --one-redis 16 or --forward")
    options.seconds = options.seconds or options.minutes * 60
    options.binary = options.binary or str(ROOT / "build" / options.preset / "loomcache")
    return options


def main():
    options = parse()
    if not options.reference:
        # tests/system/interop replicates with the servers of REDIS_PEERS.
        options.reference = "redis-server" if options.replication else reference.choose()
        if not reference.is_comparable(options.reference):
            return SKIPPED
    if options.coverage:
        return coverage.main(options.reference, options.binary, options.check)
    return replication.main(options) if options.replication else campaign.main(options)


if __name__ == "__main__":
    sys.exit(main())
