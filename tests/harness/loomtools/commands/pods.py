"""Runs nodes like the pods of a StatefulSet, with changing addresses and DNS.

There are network namespaces that come and go with new addresses, volumes that stay,
and a DNS server (dnsmasq) with the SRV records of their headless service.

  tests/run pods form --times 20     from nothing, in every start order and at random: time until all is whole
  tests/run pods outages             pods that go and come back; DNS that fails and lies
  tests/run pods scale               3 to 5 pods and back under load; a set that begins with one pod
  tests/run pods notice              a leader that is killed, or whose link is cut: when the others know
  tests/run pods check               a little of everything, quickly
  tests/run pods run NAME ...        these scenarios; --list names them

Prints the duration of each scenario. Fails if a goal was missed, a write was lost, or more than one cluster formed.
Needs root for the namespaces.
"""

import argparse
import os
import random
import shutil
import sys
import tempfile

from loomtools import server
from loomtools.crash import sandbox
from loomtools.pods import detection, formation, growth, outages, scaling
from loomtools.pods.network import Dns, Network
from loomtools.seeds import choose_seed

SKIPPED = 77  # ctest's SKIP_RETURN_CODE.
FORMATION = ("nobody_in_dns", "two_of_three", "dns_is_down")
OUTAGES = ("announced_names", "back_with_new_address", "back_at_once_with_stale_dns", "all_at_once",
           "all_at_once_with_stale_dns", "addresses_change_hands", "empty_volume", "swapped_volumes",
           "lying_dns", "two_clusters_meet", "addresses_only")
SCALING = ("grow_and_shrink",)
DETECTION = ("noticed",)
GROWTH = ("from_one_pod",)
PLAYED_BY = {name: module for module, names in ((formation, FORMATION), (outages, OUTAGES), (scaling, SCALING),
                                                (detection, DETECTION), (growth, GROWTH)) for name in names}


class Scene:
    """The environment that scenarios run in."""

    def __init__(self, options, directory):
        self.preset = options.preset
        self.directory = directory
        self.choice = random.Random(options.seed)
        self.relaxed = options.relaxed
        self.network = Network(directory)
        self.dns = Dns(directory)
        self.played = 0
        self.missed = 0

    def folder(self):
        self.played += 1
        path = os.path.join(self.directory, f"set-{self.played}")
        os.makedirs(path)
        return path

    def say(self, text):
        print(f"  {text}", flush=True)

    def report(self, what, seconds, goal=None):
        missed = goal is not None and seconds > goal and not self.relaxed
        self.missed += missed
        self.say(f"{what}: {seconds:.2f} s" + (f"  (goal {goal} s)" if goal else "") +
                 ("  MISSED" if missed else ""))


def parse():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("action", choices=["form", "outages", "scale", "notice", "check", "run"], nargs="?")
    add("names", nargs="*", help="of scenarios, for run")
    add("--times", type=int, default=20, help="formations at random")
    add("--seed", type=int, default=choose_seed(1_000_000))
    add("--preset", default="release")
    add("--relaxed", action="store_true", help="times are shown, but none is too long: for a busy machine")
    add("--dir", help="keep data and logs here")
    add("--list", action="store_true")
    options = parser.parse_intermixed_args()
    if not options.action and not options.list:
        parser.error("what is to be done?")
    return options


def play(scene, name):
    print(f"{name}", flush=True)
    getattr(PLAYED_BY[name], name)(scene)


def main():
    options = parse()
    if options.list:
        print("\n".join(PLAYED_BY))
        return 0
    if not sandbox.is_inside():
        reason = sandbox.why_not() or (None if shutil.which("dnsmasq") else "there is no dnsmasq")
        if reason:
            print(f"skipped: {reason}")
            return SKIPPED
        sandbox.enter(options.seed)
    sandbox.prepare()
    if not os.path.exists(server.loomcache_path(options.preset)):
        print(f"{server.loomcache_path(options.preset)} is not built", file=sys.stderr)
        return 2
    print(f"seed {options.seed}", flush=True)
    directory = options.dir or tempfile.mkdtemp(prefix="loomcache-pods-")
    os.makedirs(directory, exist_ok=True)
    scene = Scene(options, directory)
    names = {"form": FORMATION, "outages": OUTAGES, "scale": SCALING + GROWTH, "run": options.names,
             "notice": DETECTION,
             "check": ("nobody_in_dns", "announced_names", "all_at_once", "empty_volume",
                       "grow_and_shrink")}[options.action]
    try:
        if options.action == "form":
            formation.each_order(scene)
            formation.at_random(scene, options.times)
        for name in names:
            play(scene, name)
    except BaseException:
        print(f"seed {options.seed}; data and logs are kept in {directory}", file=sys.stderr)
        raise
    finally:
        scene.dns.stop()
    if not options.dir:
        shutil.rmtree(directory, ignore_errors=True)
    return 1 if scene.missed else 0


if __name__ == "__main__":
    sys.exit(main())
