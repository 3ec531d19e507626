"""Measures what an open console costs three idle nodes together, in percent of one core.

  tests/run tests/system/console/idle_cost.py PROGRAM [SECONDS]    SECONDS for each page; 60 by default
"""

import sys
import time

from browser import Browser
from fixture import with_console
from loomtools.deployment import Deployment


def percent_of_core(fleet: Deployment, seconds: float) -> float:
    before = fleet.cpu_seconds()
    time.sleep(seconds)
    return float(100 * (fleet.cpu_seconds() - before) / seconds)


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[1].startswith("-"):
        sys.exit(__doc__)
    seconds = float(sys.argv[2]) if len(sys.argv) > 2 else 60
    settings = ("--http-console-data", "yes", "--cluster-view", "forwarding", "--save", "")  # A save would count.
    with with_console(3, *settings) as fleet, Browser() as browser:
        for batch in range(100):
            fleet.servers[0].call("MSET", *(word for i in range(1000) for word in (f"key:{batch}:{i}", "x" * 100)))
        fleet.wait_settled()
        idle = percent_of_core(fleet, seconds)
        print(f"no console  {idle:5.2f} %")
        browser.load(fleet.ports_of("http")[0])
        for page in ("overview", "cluster", "cache", "clients"):
            browser.go(page)
            print(f"{page:10}  {percent_of_core(fleet, seconds) - idle:+5.2f} %")


if __name__ == "__main__":
    main()
