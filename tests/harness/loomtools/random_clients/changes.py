"""Administrative changes during a run: databases, users, functions and settings."""

import random
import threading
import time

from .. import resp
from .calls import PASSWORD, USERS
from .scene import ANSWER_SECONDS, UNCERTAIN_SECONDS, Scene, connect

LIBRARIES = (
    "#!lua name=lib1\nredis.register_function('f1', function(keys) return redis.call('get', keys[1]) end)",
    "#!lua name=lib2\nredis.register_function{function_name='f2', flags={'no-writes'},"
    " callback=function(keys) return redis.call('exists', keys[1]) end}",
)
# The defaults of the changed settings that affect other clients.
CALM = ("maxclients", "10000", "maxmemory", "0", "client-output-buffer-limit", "normal 0 0 0", "maxmemory-clients", "0")


class Changes(threading.Thread):
    def __init__(self, scene: Scene) -> None:
        super().__init__(name="changes", daemon=True)
        self.scene = scene
        self.random = random.Random(f"{scene.seed}/changes")
        self.connections: dict[int, resp.Connection] = {}
        self.said: tuple[str, ...] = ()  # The last call.

    def run(self) -> None:
        changes = [self.users, self.functions, self.flush, self.evict, self.limit_clients,
                   self.forward if self.scene.is_cluster else self.swap]
        while not self.scene.is_calm.wait(self.random.uniform(0.02, 0.3)):
            port = self.random.choice(self.scene.ports)
            try:
                self.random.choice(changes)(port)
            except TimeoutError:
                self.scene.fail(f"{self.name}: no answer in {ANSWER_SECONDS:.0f} s on port {port} to {self.said}")
            except OSError as error:
                self.connections.pop(port, None)
                if not self.scene.is_cluster:
                    self.scene.fail(f"{self.name}: {type(error).__name__}: {error}")

    def call(self, port: int, *words: str) -> bool:
        """Returns False for an error reply, because a user may have been deleted or an election may be in progress."""
        if port not in self.connections:
            self.connections[port] = connect(port)
        self.said = words
        try:
            self.connections[port].call(*words)
        except resp.ReplyError:
            return False
        return True

    def calm(self) -> None:
        """Restores the settings that affect all clients."""
        for port in self.scene.ports:
            deadline = time.monotonic() + ANSWER_SECONDS
            while True:
                try:
                    self.call(port, "CONFIG", "SET", *CALM)
                    self.call(port, "CLIENT", "UNPAUSE")
                    break
                except OSError as error:  # Closed meanwhile, or one client too many.
                    self.connections.pop(port, None)
                    if time.monotonic() > deadline:
                        self.scene.fail(f"port {port} does not answer: {error}")
                        break

    def users(self, port: int) -> None:
        user = self.random.choice(USERS)
        if self.random.random() < 0.5:
            self.call(port, "ACL", "DELUSER", user)
        self.call(port, "ACL", "SETUSER", user, "reset", "on", f">{PASSWORD}", "~*", "&*", "+@all", "-shutdown",
                  "-debug")

    def functions(self, port: int) -> None:
        for library in LIBRARIES:
            self.call(port, "FUNCTION", "LOAD", "REPLACE", library)

    def flush(self, port: int) -> None:
        with self.scene.wipes.one():
            flush = (self.random.choice(("FLUSHALL", "FLUSHDB")), self.random.choice(("SYNC", "ASYNC")))
            self.call(port, *self.random.choice((flush, flush, ("KEYSPACE", "DELETE", "0", "*"))))

    def swap(self, port: int) -> None:
        with self.scene.wipes.one():
            self.call(port, "SWAPDB", "0", self.random.choice("123"))

    def evict(self, port: int) -> None:
        """Rare in a cluster, where one node's limit applies to all, and its removal takes time to spread."""
        if self.scene.is_cluster and self.random.random() < 0.8:
            return
        with self.scene.wipes.one(settling_seconds=3.0 if self.scene.is_cluster else 0.0):
            policy = self.random.choice(("allkeys-lru", "allkeys-random", "volatile-ttl", "noeviction"))
            try:
                self.call(port, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", "1")
                time.sleep(0.05)
            except OSError:
                time.sleep(UNCERTAIN_SECONDS)
                raise
            finally:
                self.lift_memory_limit(port)

    def lift_memory_limit(self, port: int) -> None:
        """The node may be restarting, and its limit holds for the whole cluster meanwhile.

        It may also have stopped forwarding since it shared the limit. CONFIG SET then reaches no other node.
        """
        deadline = time.monotonic() + ANSWER_SECONDS
        while time.monotonic() < deadline and not self.scene.is_stopping.is_set():
            try:
                if self.call(port, "CONFIG", "SET", "maxmemory", "0") and (
                        not self.scene.is_cluster or self.call(port, "CONFIG", "UNSET", "maxmemory")):
                    return
            except OSError:
                self.connections.pop(port, None)
            time.sleep(0.05)
        self.scene.fail(f"port {port} does not lift maxmemory")

    def limit_clients(self, port: int) -> None:
        self.call(port, "CONFIG", "SET", "maxclients", "5")
        time.sleep(0.05)
        self.call(port, "CONFIG", "SET", "maxclients", "10000")
        if self.scene.is_cluster:  # See lift_memory_limit.
            self.call(port, "CONFIG", "UNSET", "maxclients")

    def forward(self, port: int) -> None:
        view = self.scene.view if self.scene.spans else self.random.choice(("forwarding", "redis-cluster"))
        self.call(port, "CONFIG", "SET", "cluster-view", view)
