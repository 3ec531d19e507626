"""Misbehaving clients against LoomCache: they stop reading, hang up amid a command, go on after QUIT, and use
every feature of a session, while settings, users and databases change and a cluster's nodes restart.

  tests/run random-clients                                   ten seconds against each kind of server
  tests/run random-clients --server cluster --seconds 600
  tests/run random-clients --server single --seed 7          the same choices again, as far as timing allows

Well-behaved connections run beside them and check every reply. All servers must exit with code 0 on SIGTERM and log no
error. Needs tools/build of the preset. Runs in a private network namespace if the system allows it.
"""

import argparse
import sys

from loomtools import own_network
from loomtools.random_clients import campaign
from loomtools.seeds import choose_seed


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--server", choices=campaign.MODES, action="append", help="one kind only; may be repeated")
    add("--seconds", type=float, default=10, help="for each kind of server")
    add("--connections", type=int, help="instead of a time: until so many random connections were made")
    add("--seed", type=int, default=choose_seed(1_000_000))
    add("--clients", type=int, default=12, help="random connections at the same time")
    add("--preset", default="release")
    add("extra", nargs="*", help="after --: more arguments for loomcache")
    return parser.parse_args()


def main() -> int:
    options = parse()
    own_network.enter()
    print(f"seed {options.seed}", flush=True)
    length = campaign.Length(options.seconds, options.connections)
    results = [campaign.run(mode, options.seed, length, options.clients, options.preset, options.extra)
               for mode in options.server or campaign.MODES]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
