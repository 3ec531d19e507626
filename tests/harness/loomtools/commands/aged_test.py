"""Gives full servers work of all sizes, and compares them with a Redis that is as full.

  tests/run aged-test --cases 300                          each role, on one server
  tests/run aged-test --roles tiered-store --nodes 3
  tests/run aged-test --roles cache --seed 7 --case 12     only that case, on a newly aged server

An error that Redis does not give, a kill, a closed connection and a partial transaction or script are faults. Each
fault is one line, which ends with the options that replay it. See docs/development/aged-servers.md.
"""

import argparse
import resource
import sys

from loomtools import own_network, reference, server
from loomtools.aged.campaign import Campaign
from loomtools.aged.servers import LIMIT_MB, ROLES, FullRedis
from loomtools.seeds import choose_seed

WORK = ("unit", "crowd", "growth", "outage")


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--roles", nargs="+", choices=ROLES, default=list(ROLES))
    add("--nodes", type=int, default=1)
    add("--follower", action="store_true", help="send each case to a follower, and not to the nodes in turn")
    add("--limit-mb", type=int, default=LIMIT_MB, help="the size of each container")
    add("--seed", type=int, default=choose_seed())
    add("--cases", type=int, default=50, help="for each role")
    add("--case", type=int, nargs="+", help="only the cases with these numbers")
    add("--work", nargs="+", choices=WORK, default=WORK, help="only the cases of these kinds")
    add("--timeout", type=int, default=120, help="the longest wait for a reply, in seconds")
    add("--verbose", action="store_true", help="print every case")
    add("--settings", type=str.split, default=[], help="of the nodes, as in --settings='--threads 2'")
    add("--binary", default=server.loomcache_path())
    add("--reference", default=reference.choose(), help="another redis-server")
    options = parser.parse_args()
    if options.follower and options.nodes == 1:
        parser.error("--follower needs several --nodes")
    return options


def main() -> int:
    options = parse()
    own_network.enter()
    _, files_max = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    faults = 0
    with FullRedis(options.reference, options.limit_mb) as redis:
        for role in options.roles:
            campaign = Campaign(options, role, redis)
            campaign.run()
            counts = ", ".join(f"{campaign.counts[name]} {name}" for name in ("cases", "inconclusive", "faults"))
            print(f"{role}, seed {options.seed}: {counts}", flush=True)
            faults += campaign.counts["faults"]
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
