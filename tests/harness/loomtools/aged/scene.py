"""What all kinds of work share: the two servers, and how a finding is raised."""

import dataclasses
import reprlib
from collections.abc import Callable, Sequence
from typing import Any

from .. import resp
from .servers import Aged, FullRedis
from .values import Command

END = resp.encode(["ECHO", "=the end="])
END_REPLY = b"$9\r\n=the end=\r\n"
DEADLINE_MS = 4_000_000_000_000


class Finding(Exception):
    """LoomCache has done something that Redis does not."""


class Inconclusive(Exception):
    """The case could not be compared: Redis has refused it too, or a cache has evicted its data."""


@dataclasses.dataclass
class Scene:
    fleet: Aged
    redis: FullRedis
    port: int  # Of the node that gets the work.
    ours: resp.Connection
    theirs: resp.Connection
    timeout: int
    evicted_before: int
    report: Callable[[str], None]  # For a finding after which the case goes on.

    def excuse_by_eviction(self, keys: int, what: str) -> None:
        """Raises a Finding unless the server may evict, and has counted that many evictions during this case."""
        if keys and (not self.fleet.may_evict or self.fleet.total("evicted_keys") - self.evicted_before < keys):
            raise Finding(f"{what}, which eviction does not explain")


def exchange(client: resp.Connection, commands: Sequence[Command], depth: int = 0) -> list[Any]:
    """Sends pipelines of that depth, or a single one. Errors are returned."""
    replies, depth = [], depth or max(1, len(commands))
    for at in range(0, len(commands), depth):
        client.send_all(pipeline := commands[at:at + depth])
        replies += [client.read_or_error() for _ in pipeline]
    return replies


def first_error(reply: Any) -> resp.ReplyError | None:
    if isinstance(reply, list):
        return next(filter(None, (first_error(each) for each in reply if not isinstance(each, bytes))), None)
    return reply if isinstance(reply, resp.ReplyError) else None


def difference(ours: Any, theirs: Any) -> str:
    return f"{reprlib.repr(ours)}, and in Redis {reprlib.repr(theirs)}"
