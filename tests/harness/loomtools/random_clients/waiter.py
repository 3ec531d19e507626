"""A well-behaved connection that keeps blocking. Each way to end its wait must work."""

import contextlib
import random
import re
import select
import threading
from typing import Any

from .. import resp
from ..wait import wait_until
from .calls import PASSWORD
from .control import REFUSALS, Wrong
from .scene import ANSWER_SECONDS, Scene, connect

USER = "waiter"
# In a cluster, a change of rights whose outcome was unknown may take effect late, and a leader may step down.
CLUSTER_ENDINGS = (*REFUSALS, "NOPERM", "UNBLOCKED force unblock")


def has_reply(client: resp.Connection, seconds: float = 0.0) -> bool:
    return bool(select.select([client.socket], [], [], seconds)[0])


def is_blocked(observer: resp.Connection, number: int) -> bool:
    """Also true while CLIENT PAUSE holds the client."""
    return bool(re.search(rb" flags=\w*b", observer.call("CLIENT", "LIST", "ID", number)))


class Waiter(threading.Thread):
    def __init__(self, scene: Scene) -> None:
        super().__init__(name="waiter", daemon=True)
        self.scene = scene
        self.random = random.Random(f"{scene.seed}/waiter")

    def run(self) -> None:
        while not self.scene.is_calm.wait(0.05):
            port = self.random.choice(self.scene.ports)
            try:
                self.visit(port)
            except Exception as error:  # No exception may be lost with the thread.
                self.scene.fail(f"{self.name}, port {port}: {type(error).__name__}: {error}")

    def visit(self, port: int) -> None:
        with contextlib.ExitStack() as stack:
            try:
                own, other = (stack.enter_context(connect(port)) for _ in range(2))
            except ConnectionError:  # The server has too many clients, or restarts.
                return
            try:
                self.wait(own, other)
            except (ConnectionError, resp.ReplyError):
                if not self.scene.is_cluster:  # Only nodes restart and lose their leaders.
                    raise

    def wait(self, own: resp.Connection, other: resp.Connection) -> None:
        """Each ending takes effect once, because a repetition would hide a lost wake-up."""
        key = f"jobs:{self.random.randrange(1 << 60)}"
        other.call("ACL", "SETUSER", USER, "on", f">{PASSWORD}", "allkeys", "+@all")
        _, number = own.call_all([("AUTH", USER, PASSWORD), ("CLIENT", "ID")])
        ending, wanted = self.random.choice((
            (("RPUSH", key, "job"), "job"), (("CLIENT", "UNBLOCK", number), "None"),
            (("CLIENT", "UNBLOCK", number, "ERROR"), "UNBLOCKED client unblocked"),
            (("ACL", "SETUSER", USER, "resetkeys"), "NOPERM"), (("ACL", "SETUSER", USER, "-blpop"), "NOPERM")))
        own.send("BLPOP", key, 0)
        wait_until(lambda: has_reply(own) or is_blocked(other, number), ANSWER_SECONDS, "BLPOP blocks")
        if ending[0] != "RPUSH":
            self.end(own, other, ending, wanted)
            return
        with self.scene.wipes.held_off() as keys_stay:
            if keys_stay:
                self.end(own, other, ending, wanted)

    def end(self, own: resp.Connection, other: resp.Connection, ending: tuple[Any, ...], wanted: str) -> None:
        # CLIENT UNBLOCK replies 0 and does nothing while a pause holds the BLPOP.
        wait_until(lambda: has_reply(own) or other.call(*ending) != 0, ANSWER_SECONDS, f"{ending} takes effect")
        if not has_reply(own, ANSWER_SECONDS):
            raise Wrong(f"BLPOP goes on for {ANSWER_SECONDS:.0f} s after {ending}")
        reply = str(own.read_or_error())
        if wanted in reply:
            self.scene.count(checked=1)
        elif not (self.scene.is_cluster and reply.startswith(CLUSTER_ENDINGS)):
            raise Wrong(f"BLPOP gets {reply} instead of {wanted}")
