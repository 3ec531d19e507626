"""The shapes of the campaign's runs, and which seed draws which.

Seeds come in nights of NIGHT_RUNS, from a multiple of that number on. Within a night, each check meets every pair of
its switches' values that can go together.
"""

import dataclasses
import functools
import itertools
import random
from collections.abc import Iterable
from typing import Any

NIGHT_RUNS = 60
Pins = tuple[tuple[str, Any], ...]
Pair = tuple[str, tuple[str, Any], tuple[str, Any]]  # The check, and two switches with their values.


@dataclasses.dataclass(frozen=True)
class Shape:
    check: str
    view: str = "single"
    nodes: int = 1
    partitions: int = 1
    threads: int = 1
    moves: bool = False  # Partitions keep splitting and merging.
    transactions: bool = False  # Clients run transactions and pipelines across partitions.
    upgrade: bool = False  # The nodes start as the last release.
    tiering: bool = False
    compression: bool = False
    aged: str = "no"  # The servers are full of other keys, as a cache or as a store.
    follower: bool = False  # Clients use only followers.
    role: str = "master"  # Ours, beside a Redis that has the other role.

    def is_possible(self) -> bool:
        is_cluster, is_split = self.view != "single", self.partitions > 1
        needs = ((is_cluster, self.nodes > 1), (self.nodes > 1 or is_split or self.follower, is_cluster),
                 (self.moves, is_split), (self.transactions, is_split and self.view != "redis-cluster"))
        return all(is_met for applies, is_met in needs if applies)

    def switches(self) -> Pins:
        """Those that its check has."""
        return tuple((name, getattr(self, name)) for name in SWITCHES[self.check])

    def pairs(self) -> set[Pair]:
        return {(self.check, one, other) for one, other in itertools.combinations(self.switches(), 2)}

    def __str__(self) -> str:
        """As pins that select only this shape."""
        return " ".join(f"{name}={text_of(value)}" for name, value in (("check", self.check), *self.switches()))


NO_YES = (False, True)
NODE = {"threads": (1, 3), "tiering": NO_YES, "compression": NO_YES}
SIZE = {"nodes": (1, 3, 5), "partitions": (1, 16)}
# The switches of each check. The first value of each is the plain one.
SWITCHES: dict[str, dict[str, tuple[Any, ...]]] = {
    "replies": {"view": ("single", "one-redis", "forwarding"), **SIZE, **NODE, "moves": NO_YES,
                "aged": ("no", "cache", "store")},
    "faults": {"view": ("redis-cluster", "forwarding", "one-redis"), **SIZE, **NODE, "moves": NO_YES,
               "transactions": NO_YES, "upgrade": NO_YES},
    "clients": {"view": ("single", "redis-cluster", "forwarding", "one-redis"), **SIZE, **NODE},
    "work": {"view": ("single", "one-redis"), **SIZE, **NODE, "aged": ("cache", "store"), "follower": NO_YES},
    "replication": {"role": ("master", "replica"), **NODE},
    "replicas": {"view": ("redis-cluster",), "nodes": (3,), "partitions": (4,), **NODE},
}


def text_of(value: Any) -> str:
    return ("no", "yes")[value] if isinstance(value, bool) else str(value)


def parse_pin(word: str) -> tuple[str, Any]:
    """Reads NAME=VALUE. Raises a ValueError for a name that is no switch."""
    name, _, text = word.partition("=")
    kinds = {field.name: field.type for field in dataclasses.fields(Shape)}
    if name not in kinds:
        raise ValueError(word)
    if kinds[name] is bool:
        return name, bool(("no", "yes").index(text))
    return name, int(text) if kinds[name] is int else text


@functools.cache
def fitting(pins: Pins = ()) -> list[Shape]:
    """All possible shapes with these values, the plainest first. Where a number varies, a pin may give any."""
    shapes = []
    for check, switches in SWITCHES.items():
        values = dict(switches)
        values.update((name, (value,)) for name, value in pins
                      if type(value) is int and value > 0 and len(switches.get(name, ())) > 1)
        shapes += [Shape(check, **dict(zip(values, each))) for each in itertools.product(*values.values())]
    return [shape for shape in shapes
            if shape.is_possible() and all(getattr(shape, name) == value for name, value in pins)]


def pairs_of(shapes: Iterable[Shape]) -> set[Pair]:
    return {pair for shape in shapes for pair in shape.pairs()}


@functools.cache
def night(number: int, pins: Pins = ()) -> list[Shape]:
    """Each shape adds the most pairs that are still missing. The runs that are left over take any shape."""
    chance = random.Random(number)
    candidates = [(shape, shape.pairs()) for shape in fitting(pins)]
    chance.shuffle(candidates)
    missing = pairs_of(fitting(pins))
    shapes = []
    while missing:
        shape, pairs = max(candidates, key=lambda candidate: len(candidate[1] & missing))
        shapes.append(shape)
        missing -= pairs
    assert len(shapes) <= NIGHT_RUNS, "the pairs need a longer night"
    shapes += chance.choices(fitting(pins), k=NIGHT_RUNS - len(shapes))
    chance.shuffle(shapes)  # So that a part of a night has all checks too.
    return shapes


def draw(seed: int, pins: Pins = ()) -> Shape:
    number, index = divmod(seed, NIGHT_RUNS)
    return night(number, pins)[index]
