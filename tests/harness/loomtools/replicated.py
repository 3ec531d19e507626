"""A master and its replicas as Sentinel shows them."""

from collections.abc import Sequence

from . import resp, server
from .wait import wait_until

NAME = "mymaster"


def fields(reply: list[bytes]) -> dict[str, str]:
    """An instance as SENTINEL describes it."""
    return {name: value.decode() for name, value in resp.fields(reply).items()}


def wait_complete(sentinels: Sequence[server.Server]) -> None:
    """Waits until every Sentinel sees the master, its replicas and the other Sentinels as healthy."""
    def sees_all(sentinel: server.Server) -> bool:
        replicas, others = (sentinel.answers("SENTINEL", kind, NAME) or [] for kind in ("REPLICAS", "SENTINELS"))
        states = [(each["flags"], each.get("master-link-status")) for each in map(fields, replicas + others)]
        return states == [("slave", "ok")] * (len(sentinels) - 1) + [("sentinel", None)] * (len(sentinels) - 1)
    wait_until(lambda: all(map(sees_all, sentinels)), 120, "a master with all its replicas")
