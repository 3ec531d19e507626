"""The deployments that a fixture holds, and what each stores besides the keys of fixture_data.py."""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from fixture_data import FAR_MS
from loomtools import resp, tiering
from loomtools.deployment import ELECTING
from loomtools.server import Server
from loomtools.wait import wait_until

WAIT_SECONDS = 120
OPERATOR = "operator on >operates ~* &* +@all"  # The script logs in as this user, which no command changes.


@dataclass
class Shape:
    """`prepare` runs on the first node before the last checkpoint. `{}` in a setting is the folder of `files`."""
    view: str = "single"
    settings: Sequence[str] = ()
    files: Mapping[str, str] = field(default_factory=dict)
    has_kinds: bool = True
    prepare: Callable[[Server], None] = lambda _: None
    reads: Sequence[str] = ()
    logins: Mapping[str, bool] = field(default_factory=dict)  # Whether every node accepts "USER PASSWORD".


def run(node: Server, *commands: str) -> None:
    for command in commands:
        node.call(*command.split())


def users(*lines: str) -> list[str]:
    return [word for line in lines for word in ("--user", *line.split())]


def await_compression(node: Server) -> None:
    wait_until(lambda: node.info("compression")["compression_keys"] != "0", WAIT_SECONDS, "values are compressed")


def store_blocks_and_damage(node: Server) -> None:
    """Each of the two needs version 5 of the checkpoint."""
    noise = hashlib.shake_128(b"noise").digest(4000)  # It does not compress, so its file holds it as it is.
    node.call("SET", "damaged", noise)
    node.call("SET", "blocks", "".join(f"{number:01000}" for number in range(2500)))
    node.call(*tiering.FORCE)
    for path in Path(node.directory, "checkpoints", "values").iterdir():
        if (start := path.read_bytes().find(noise)) >= 0:
            with path.open("r+b") as file:
                file.seek(start)
                file.write(bytes([noise[0] ^ 1]))
    assert node.answers("GET", "damaged") is None
    wait_until(lambda: node.call("UNREADABLE", "KEYS"), WAIT_SECONDS, "the key is unreadable")
    run(node, "DEBUG TIERING AUTO", f"PEXPIREAT damaged {FAR_MS}")  # SAVE stores the mark only after a write.


def keep_together(node: Server) -> None:
    def states() -> list[bytes]:
        return [resp.fields(row)["state"] for row in resp.fields(node.call("CACHE.REPORT", "SPANNING"))["together"]]
    node.call("CONFIG", "SET", "keep-together", "text:* stream")
    wait_until(lambda: states() == [b"together"] * 2, WAIT_SECONDS, "the keys are in the home slot")


CONFIGURED = [OPERATOR, *(f"{name} on >file ~* +@all" for name in ("kept", "rotated", "narrowed", "off", "deleted"))]
USER_CHANGES = ("ACL SETUSER default resetpass >command", "ACL SETUSER rotated resetpass >command",
                "ACL SETUSER narrowed -@write", "ACL SETUSER off off", "ACL DELUSER deleted",
                "ACL SETUSER made on >command ~made:* +@all")
RIGHTS = [f"ACL DRYRUN {user} {command}" for user in ("kept", "rotated", "narrowed", "made")
          for command in ("GET key", "SET made:1 x")]
LOGINS = {"default file": False, "default command": True, "kept file": True, "rotated file": False,
          "rotated command": True, "narrowed file": True, "off file": False, "deleted file": False,
          "made command": True}

SHAPES = {
    "single": Shape(),
    "cluster": Shape("forwarding", ["--partitions", "3", *ELECTING]),
    "tiered": Shape(settings=["--tiering", "yes"]),
    "compressed": Shape(settings=["--compression", "yes"], prepare=await_compression),
    "damaged": Shape(settings=["--tiering", "yes", "--rdb-save", "no"], prepare=store_blocks_and_damage,
                     reads=["UNREADABLE KEYS", "GET blocks"]),
    "together": Shape("one-redis", ["--partitions", "3", *ELECTING, "--cluster-secret", "the-secret-of-the-peers",
                                    "--requirepass", "file", *users(OPERATOR)],
                      prepare=keep_together, reads=["CONFIG GET keep-together"],
                      logins={"default file": True, "default other": False}),
    "users": Shape("one-redis", [*ELECTING, "--requirepass", "file", *users(*CONFIGURED)], has_kinds=False,
                   prepare=lambda node: run(node, *USER_CHANGES), reads=RIGHTS, logins=LOGINS),
    "aclfile": Shape("one-redis", [*ELECTING, "--aclfile", "{}/users.acl"], has_kinds=False,
                     files={"users.acl": "".join(f"user {line}\n"
                                                 for line in ("default on >file ~* &* +@all", *CONFIGURED))},
                     prepare=lambda node: run(node, "ACL LOAD", *USER_CHANGES), reads=RIGHTS, logins=LOGINS),
}
