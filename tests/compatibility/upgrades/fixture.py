"""Records data directories with one server, and checks that another finds everything in them.

  fixture.py record PROGRAM ARCHIVE
  fixture.py check PROGRAM [ARCHIVE ...]    by default those of the releases, in fixtures/

An archive holds the directories of killed servers, their settings, and commands with digests of the recorder's replies.
So a change of fixture_data.py or fixture_shapes.py leaves the old archives valid.
"""

import argparse
import contextlib
import hashlib
import itertools
import json
import sys
import tarfile
import tempfile
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

import fixture_data
from fixture_shapes import SHAPES, Shape
from loomtools import own_network, resp
from loomtools.deployment import Deployment
from loomtools.server import Server
from loomtools.wait import wait_until

FIXTURES = Path(__file__).parent / "fixtures"


class GuardedServer(Server):
    """It asks for a password. Calls log in as fixture_shapes.OPERATOR."""

    def call(self, *command: object, timeout: float = 60.0) -> Any:
        with connect(self, timeout) as client:
            return client.call(*command)


class GuardedDeployment(Deployment):
    def new_server(self, *arguments: Any) -> Server:
        return GuardedServer(*arguments)


@contextlib.contextmanager
def connect(node: Server, timeout: float = 120) -> Iterator[resp.Connection]:
    with resp.Connection(node.port, timeout=timeout) as client:
        if isinstance(node, GuardedServer):
            client.call("AUTH", "operator", "operates")
        yield client


def deploy(program: str, shape: dict[str, Any], directory: Path) -> Deployment:
    own = [word.replace("{}", str(directory)) for word in shape["settings"]]
    kind = GuardedDeployment if shape.get("logins") else Deployment
    fleet = kind(program, ["--appendfsync", "always", "--save", "", *own], view=shape["view"], directory=str(directory),
                 until="healed")
    fleet.keep = True
    return fleet


def digests_of(fleet: Deployment, reads: list[str]) -> list[str]:
    with connect(fleet.servers[0]) as client:
        return [hashlib.sha1(repr(client.call(*read.split())).encode()).hexdigest()[:12] for read in reads]


def wrong_logins(fleet: Deployment, logins: Mapping[str, bool]) -> list[str]:
    wrong = []
    for node, (login, is_valid) in itertools.product(fleet.servers, logins.items()):
        with resp.Connection(node.port, timeout=120) as client:
            client.send("AUTH", *login.split())
            if not str(client.read_or_error()).startswith("OK" if is_valid else "WRONGPASS"):
                wrong.append(f"AUTH {login} at {node.name}")
    return wrong


def saves(node: Server) -> bool:
    """A follower refuses while it receives a snapshot. Any other error is raised."""
    with connect(node) as client:
        client.send("SAVE")
        reply = client.read_or_error()
    return "is being restored" not in str(reply) and resp.checked(reply) == "OK"


def save(fleet: Deployment) -> None:
    for node in fleet.servers:
        wait_until(lambda: node.info("persistence")["rdb_bgsave_in_progress"] == "0", 120, "no checkpoint runs")
        wait_until(lambda: saves(node), 120, f"{node.name} has its replicas")


def kill(fleet: Deployment) -> None:
    for node in fleet.servers:
        node.kill()


def fill(fleet: Deployment, shape: Shape) -> list[str]:
    """Returns the reads. The first two periods end with a checkpoint, and the last is only in the log."""
    kinds = [kind for kind in fixture_data.KINDS if shape.has_kinds and (kind.in_cluster or fleet.view == "single")]
    with connect(fleet.servers[0]) as client:
        for period in range(fixture_data.PERIODS):
            if period == fixture_data.PERIODS - 1:
                shape.prepare(fleet.servers[0])
            if period != 0:
                save(fleet)
            for kind in kinds:
                for write in kind.commands(period):
                    client.call(*write)
    return ["DBSIZE", *shape.reads, *(read for kind in kinds for read in kind.reads)]


def without_traces(member: tarfile.TarInfo) -> tarfile.TarInfo | None:
    """Leaves out what tells of the recording machine, and the files for Redis."""
    path = Path(member.name)
    if member.isfile() and (path.name.startswith(("LOG", "OPTIONS")) or path.name in ("log", "dump.rdb")):
        return None
    member.uid = member.gid = member.mtime = 0
    member.uname = member.gname = ""
    return member


def record(program: str, archive: Path, scratch: Path) -> None:
    shapes: dict[str, dict[str, Any]] = {}
    for name, shape in SHAPES.items():
        settings = ["--wal-segment-size", "8mb", *shape.settings]  # Segments are unpacked at their full size.
        stored = shapes[name] = {"view": shape.view, "settings": settings, "logins": shape.logins}
        (scratch / name).mkdir()
        for file, text in shape.files.items():
            (scratch / name / file).write_text(text)
        with deploy(program, stored, scratch / name) as fleet:
            stored["reads"] = fill(fleet, shape)
            stored["digests"] = digests_of(fleet, stored["reads"])
            if wrong := wrong_logins(fleet, shape.logins):
                sys.exit(f"{name}: wrong replies to {wrong}")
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
                wrong = wrong_logins(fleet, shape.get("logins", {}))
                save(fleet)
                kill(fleet)
            wrong += [read for read, one, other in zip(shape["reads"], found, shape["digests"]) if one != other]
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
