"""Real client libraries against real servers: python3-redis, and with --node also ioredis and redis."""

import argparse
import os
import subprocess
import sys

from loomtools import real_redis, server
from loomtools.deployment import Deployment

TESTS = os.path.join(server.ROOT, "tests/system/integration")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--preset", default="release")
    parser.add_argument("--system", choices=("loomcache", "redis"), default="loomcache")
    parser.add_argument("--node", action="store_true", help="also ioredis and redis, which npm installs")
    options = parser.parse_args()

    # The distribution's interpreter, since that is the one with the distribution's modules.
    checks = [["/usr/bin/python3", os.path.join(TESTS, "client_redis_py.py")]]
    if options.node:
        folder = os.path.join(TESTS, "client_node")
        subprocess.run(["npm", "install", "--silent", "--no-audit", "--no-fund",
                        "--no-package-lock"], cwd=folder, check=True)
        checks += [["node", os.path.join(folder, name)] for name in ("ioredis.mjs", "redis.mjs")]

    program = server.loomcache_path(options.preset)
    for mode, view in ("standalone", "single"), ("cluster", "redis-cluster"):
        if options.system == "redis":
            fleet = real_redis.single() if view == "single" else real_redis.Cluster()
        else:
            fleet = Deployment(program, view=view, until="settled")
        with fleet:
            for check in checks:
                subprocess.run([*check, mode, str(fleet.servers[0].port)], check=True, timeout=120)
    return 0


if __name__ == "__main__":
    sys.exit(main())
