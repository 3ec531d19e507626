"""A well-behaved connection that keeps blocking. Each way to end its wait must work."""

import contextlib
import random
import select
import threading
import time
from typing import Any

from .. import resp
from .calls import PASSWORD
from .control import REFUSALS, Wrong
from .scene import ANSWER_SECONDS, Scene, connect

USER = "waiter"


class Waiter(threading.Thread):
    def __init__(self, scene: Scene) -> None:
        super().__init__(name="waiter", daemon=True)
        self.scene = scene
        self.random = random.Random(f"{scene.seed}/waiter")

    def run(self) -> None:
        while not self.scene.is_calm.wait(0.05):
            port = self.random.choice(self.scene.ports)
            try:
                # Nodes restart and limits change. The control connections judge the resulting errors.
                with (contextlib.suppress(ConnectionError, resp.ReplyError),
                      connect(port) as own, connect(port) as other):
                    self.wait(own, other)
            except Exception as error:  # No exception may be lost with the thread.
                self.scene.fail(f"{self.name}, port {port}: {type(error).__name__}: {error}")

    def wait(self, own: resp.Connection, other: resp.Connection) -> None:
        key = f"jobs:{self.random.randrange(1 << 60)}"
        other.call("ACL", "SETUSER", USER, "on", f">{PASSWORD}", "allkeys", "+@all")
        _, number = own.call_all([("AUTH", USER, PASSWORD), ("CLIENT", "ID")])
        ending, wanted = self.random.choice((
            (("RPUSH", key, "job"), "job"), (("CLIENT", "UNBLOCK", number), "None"),
            (("CLIENT", "UNBLOCK", number, "ERROR"), "UNBLOCKED"), (("ACL", "SETUSER", USER, "resetkeys"), "NOPERM"),
            (("ACL", "SETUSER", USER, "-blpop"), "NOPERM")))
        own.send("BLPOP", key, 0)
        deadline = time.monotonic() + ANSWER_SECONDS
        # The ending is repeated, because it may come before the wait has begun.
        while not select.select([own.socket], [], [], 0.05)[0]:
            if time.monotonic() > deadline:
                raise Wrong(f"BLPOP goes on for {ANSWER_SECONDS:.0f} s after {ending}")
            other.call(*ending)
        self.judge(own.read_or_error(), wanted)

    def judge(self, reply: Any, wanted: str) -> None:
        # In a cluster, a change of rights whose outcome was unknown may take effect late.
        is_refused = self.scene.is_cluster and str(reply).startswith((*REFUSALS, "NOPERM"))
        if wanted not in str(reply) and not is_refused:
            raise Wrong(f"BLPOP gets {reply!r} instead of {wanted}")
        self.scene.count(checked=1)
