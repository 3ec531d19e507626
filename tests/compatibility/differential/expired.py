"""Keys and fields whose deadline has passed, but which nobody has deleted yet. No command may see them."""

import contextlib
import time
from collections.abc import Callable, Iterator

from calls import BUILDERS, PAUSE, Calls, Step
from data import BATCH, Data
from loomtools import resp
from loomtools.wait import wait_until
from replies import is_error, name_of, same, show
from wire import PATIENT_S, Connection, parse_all
from words import ANY_KEY, POOLS, Key

PLAYS = 4
BUILDING_CALLS = 60
DRAWN_CALLS = 400  # About a quarter of them only read.
KEYS = [Key(name) for name in (*ANY_KEY, "flat")]
TAG = "{expired}"
REFUSALS = (b"MOVED", b"CLUSTERDOWN", b"TRYAGAIN", b"LOADING")


def short_lived(calls: Calls, with_fields: bool) -> list[list[str]]:
    """Calls that fill the keys, and let some or all of them live for a millisecond. No other deadline is set."""
    builders = [line for line in BUILDERS if not line.startswith("expire")]
    steps = [calls.from_pattern(calls.random.choice(builders)) for _ in range(BUILDING_CALLS)]
    share = calls.random.choice((0.3, 0.7, 1))
    for key in KEYS:
        if calls.random.random() < share:
            steps.append(["PEXPIRE", key, "1"])
        elif with_fields and key in POOLS["hash"]:  # As in Redis, a hash exists until its last field is deleted.
            steps += [["HSET", key, "lasting", "1"],
                      ["HPEXPIRE", key, "1", *calls.from_pattern("fields 4 <m> <m> <m> <m>")]]
    return steps


def reads(calls: Calls) -> list[list[str]]:
    def only_reads(words: list[str]) -> bool:
        command = calls.commands.get(name_of(words))
        return command is not None and "readonly" in command.flags and not calls.may_wait(words)
    return [words for _ in range(DRAWN_CALLS) if only_reads(words := calls.one())]


class Expired(Data):
    """A round of `replies`. It leaves out fields, because HLEN of Redis counts the expired ones."""

    def round(self) -> None:
        self.protocol = self.random.choice((2, 3))
        self.pair.on_all_nodes([["DEBUG", "SET-ACTIVE-EXPIRE", "0"]])
        for _ in range(PLAYS):
            self.pair.flush()
            calls = [*short_lived(self.calls, with_fields=False), PAUSE, *reads(self.calls)]
            self.play([], [*map(Step, calls), *self.calls.batch(BATCH)])
        self.pair.flush()
        self.pair.on_all_nodes([["DEBUG", "SET-ACTIVE-EXPIRE", "1"]])


def tagged(calls: list[list[str]]) -> list[list[str]]:
    return [[TAG + word if isinstance(word, Key) else word for word in words] for words in calls]


def replicate(master: Connection, replica: Connection, calls: list[list[str]]) -> bool:
    """Waits until the replica has the calls. Returns False if the master has refused any, because it leads no more."""
    mark = str(time.monotonic_ns())
    replies = parse_all(master.exchange([*tagged(calls), ["SET", TAG + "mark", mark]]))
    if replies[-1] != (b"+", b"OK") or any(map(is_refusal, replies)):
        return False
    wait_until(lambda: replica.ask("GET", TAG + "mark")[1] == mark.encode(), PATIENT_S, "the replica catches up")
    return True


def is_refusal(reply: tuple) -> bool:
    return bool(is_error(reply) and reply[1].startswith(REFUSALS))


@contextlib.contextmanager
def without_active_expiry(port: int) -> Iterator[None]:
    """It has connections of its own, because a leader that steps down may close those that write."""
    resp.call_once(port, "DEBUG", "SET-ACTIVE-EXPIRE", 0, timeout=PATIENT_S)
    try:
        yield
    finally:
        resp.call_once(port, "DEBUG", "SET-ACTIVE-EXPIRE", 1, timeout=PATIENT_S)


class ReplicaReads:
    """Compares a replica's replies before and after its master has deleted the expired data."""

    def __init__(self, is_cluster: bool,
                 while_reading: Callable[[], contextlib.AbstractContextManager] = contextlib.nullcontext) -> None:
        self.is_cluster, self.while_reading = is_cluster, while_reading
        self.compared = 0

    def difference(self, calls: Calls, master_port: int, replica_port: int) -> str | None:
        """Describes a read that gets two different replies."""
        # The idle time of a pending entry grows between the two replies.
        asked = tagged([words for words in reads(calls)
                        if any(isinstance(word, Key) for word in words) and name_of(words) != "xpending"])
        with (Connection(master_port, timeout=PATIENT_S) as master,
              Connection(replica_port, timeout=PATIENT_S) as replica):
            if self.is_cluster:
                replica.ask("READONLY")
            with without_active_expiry(master_port):
                if not replicate(master, replica, [["DEL", *KEYS], *short_lived(calls, "hpexpire" in calls.commands)]):
                    return None
                time.sleep(0.05)  # The deadlines pass.
                before = self.read(replica, asked)
            if not replicate(master, replica, [["HLEN", key] for key in KEYS]):
                return None
            after = self.read(replica, asked)
        for words, one, other in zip(asked, before, after):
            if is_refusal(one) or is_refusal(other):
                continue
            self.compared += 1
            if not same(words, one, other):
                return f"{Step(words).text()} gets {show(one)}, but {show(other)} once the expired data is deleted"
        return None

    def read(self, replica: Connection, asked: list[list[str]]) -> list[tuple]:
        with self.while_reading():
            return parse_all(replica.exchange(asked))
