"""Records data directories with one server, and checks that another finds everything in them.

  fixture.py record PROGRAM ARCHIVE
  fixture.py check PROGRAM [ARCHIVE ...]    by default those of the releases, in fixtures/

An archive holds the directories of killed servers, their settings, and commands with digests of the recorder's replies.
So a change of fixture_data.py leaves the old archives valid.
"""

import argparse
import hashlib
import json
import sys
import tarfile
import tempfile
from pathlib import Path
from typing import Any

import fixture_data
from loomtools import own_network, resp
from loomtools.deployment import ELECTING, Deployment
from loomtools.wait import wait_until

FIXTURES = Path(__file__).parent / "fixtures"
# A shape is recorded if the program has the setting that it needs.
SHAPES: dict[str, dict[str, Any]] = {
    "single": {"needs": "dir", "view": "single", "settings": []},
    "cluster": {"needs": "cluster-forward", "view": "forwarding", "settings": ["--partitions", "3", *ELECTING]},
    "tiered": {"needs": "tiering", "view": "single", "settings": ["--tiering", "yes"]},
}


def deploy(program: str, shape: dict[str, Any], directory: Path) -> Deployment:
    settings = ["--appendfsync", "always", "--save", "", *shape["settings"]]
    fleet = Deployment(program, settings, view=shape["view"], directory=str(directory), until="healed")
    fleet.keep = True
    return fleet


def digests_of(fleet: Deployment, reads: list[str]) -> list[str]:
    with resp.Connection(fleet.ports[0], timeout=120) as client:
        return [hashlib.sha1(repr(client.call(*read.split())).encode()).hexdigest()[:12] for read in reads]


def save(fleet: Deployment) -> None:
    for node in fleet.servers:
        wait_until(lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0", 120, "no checkpoint runs")
        node.call("SAVE")


def kill(fleet: Deployment) -> None:
    for node in fleet.servers:
        node.kill()


def fill(fleet: Deployment) -> list[str]:
    """Returns the reads. The first two periods end with a checkpoint, and the last is only in the log."""
    with resp.Connection(fleet.ports[0], timeout=120) as client:
        kinds = [kind for kind in fixture_data.KINDS
                 if client.call("COMMAND", "INFO", kind.writes[0].split()[0]) != [None]
                 and (kind.in_cluster or fleet.view == "single")]
        for period in range(fixture_data.PERIODS):
            if period != 0:
                save(fleet)
            for kind in kinds:
                for write in kind.commands(period):
                    client.call(*write)
    return ["DBSIZE", *(read for kind in kinds for read in kind.reads)]


def without_traces(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Leaves out what tells of the recording machine, and the files for Redis."""
    path = Path(member.name)
    if member.isfile() and (path.name.startswith(("LOG", "OPTIONS")) or path.name in ("log", "dump.rdb")):
        return None
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


def record(program: str, archive: Path, scratch: Path) -> None:
    with Deployment(program) as probe:
        shapes = {name: dict(shape) for name, shape in SHAPES.items()
                  if probe.servers[0].call("CONFIG", "GET", shape["needs"])}
    for name, shape in shapes.items():
        with deploy(program, shape, scratch / name) as fleet:
            shape["reads"] = fill(fleet)
            shape["digests"] = digests_of(fleet, shape["reads"])
            kill(fleet)
    (scratch / "shapes.json").write_text(json.dumps(shapes, indent=1))
    with tarfile.open(archive, "w:xz") as tar:
        tar.add(scratch, ".", filter=without_traces)


def check(program: str, archive: Path, scratch: Path) -> bool:
    with tarfile.open(archive) as tar:
        tar.extractall(scratch)
    is_whole = True
    for name, shape in json.loads((scratch / "shapes.json").read_text()).items():
        for start in "as recorded", "after a checkpoint":
            with deploy(program, shape, scratch / name) as fleet:
                found = digests_of(fleet, shape["reads"])
                save(fleet)
                kill(fleet)
            wrong = [read for read, one, other in zip(shape["reads"], found, shape["digests"]) if one != other]
            print(f"{archive.name}, {name}, {start}: {len(found)} replies, wrong: {wrong or 'none'}", flush=True)
            is_whole = is_whole and not wrong
    return is_whole


def main() -> int:
    own_network.enter()
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("action", choices=["record", "check"])
    parser.add_argument("program")
    parser.add_argument("archives", nargs="*", type=Path)
    options = parser.parse_args()
    if options.action == "record" and len(options.archives) != 1:
        parser.error("record takes one archive")
    status = 0
    for archive in options.archives or sorted(FIXTURES.iterdir()) or sys.exit(f"{FIXTURES} is empty"):
        with tempfile.TemporaryDirectory(prefix="loomcache-") as scratch:
            if options.action == "record":
                record(options.program, archive, Path(scratch))
            elif not check(options.program, archive, Path(scratch)):
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
