"""Keys and fields whose deadline has passed, but which nobody has deleted yet. No command may see them."""

import time

from calls import BUILDERS, PAUSE, Calls, Step
from data import BATCH, Data
from loomtools.wait import wait_until
from replies import is_error, name_of, same, show
from wire import Connection, parse_all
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
    wait_until(lambda: replica.ask("GET", TAG + "mark")[1] == mark.encode(), 60, "the replica catches up")
    return True


def is_refusal(reply: tuple) -> bool:
    return bool(is_error(reply) and reply[1].startswith(REFUSALS))


def seen_by_replica(calls: Calls, master: Connection, replica: Connection) -> str | None:
    """Describes a read to which the replica gives another reply before its master has deleted the expired data."""
    # The idle time of a pending entry grows between the two replies.
    asked = tagged([words for words in reads(calls)
                    if any(isinstance(word, Key) for word in words) and name_of(words) != "xpending"])
    master.ask("DEBUG", "SET-ACTIVE-EXPIRE", "0")
    is_ready = replicate(master, replica, [["DEL", *KEYS], *short_lived(calls, "hpexpire" in calls.commands)])
    time.sleep(0.05)  # The deadlines pass.
    before = parse_all(replica.exchange(asked))
    master.ask("DEBUG", "SET-ACTIVE-EXPIRE", "1")
    if not is_ready or not replicate(master, replica, [["HLEN", key] for key in KEYS]):
        return None
    for words, one, other in zip(asked, before, parse_all(replica.exchange(asked))):
        if not is_refusal(one) and not is_refusal(other) and not same(words, one, other):
            return f"{Step(words).text()} gets {show(one)}, but {show(other)} once the expired data is deleted"
    return None
