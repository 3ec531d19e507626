"""Draws sizes, and values of those sizes."""

import dataclasses
import math
import random

Command = tuple[object, ...]
MB = 1 << 20
KEY_BYTES = 128  # About what a key costs in memory without its value.
ELEMENT_BYTES = 64  # The same for an element of a large collection.
KINDS = ("string", "list", "hash", "set", "zset", "stream")


def promised_bytes(memory: int) -> int:
    """About `maxmemory_request`, in a container of up to 512 MB."""
    return memory // 32


def any_magnitude(chance: random.Random, low: int, high: int) -> int:
    """Each order of magnitude is equally likely. The result is `low` if `high` is less."""
    return round(math.exp(chance.uniform(math.log(low), math.log(max(low, high)))))


def often_large(chance: random.Random, low: int, high: int) -> int:
    """Like any_magnitude, but half of the results are above a third of `high`, where memory runs out."""
    return any_magnitude(chance, chance.choice([low, max(low, high // 3)]), high)


@dataclasses.dataclass(frozen=True)
class Value:
    kind: str
    count: int
    element_bytes: int

    @classmethod
    def draw(cls, chance: random.Random, kind: str, size: int) -> "Value":
        if kind == "string":
            return cls(kind, 1, size)
        element_bytes = any_magnitude(chance, 1, size)
        return cls(kind, max(1, size // (element_bytes + ELEMENT_BYTES)), element_bytes)

    def __str__(self) -> str:
        return f"{self.kind} of {self.count} x {self.element_bytes} B"

    def size(self) -> int:
        return KEY_BYTES + self.count * (self.element_bytes + ELEMENT_BYTES)

    def writes(self, key: str, elements_each: int) -> list[Command]:
        """The commands that create the value. Compression cannot shrink an element."""
        padding = random.Random(self.element_bytes).randbytes(self.element_bytes)
        numbers = [b"%d" % number for number in range(1, self.count + 1)]
        pairs = [(number, number + padding[len(number):]) for number in numbers]
        if self.kind == "set" and self.count > 1:
            pairs[0] = (b"1", b"1")  # A short command can name this member.
        if self.kind == "stream":
            return [("XADD", key, number, "field", element) for number, element in pairs]
        name = {"string": "SET", "list": "RPUSH", "hash": "HSET", "set": "SADD", "zset": "ZADD"}[self.kind]
        first_word = 0 if self.kind in ("hash", "zset") else 1
        return [(name, key, *(word for pair in pairs[at:at + elements_each] for word in pair[first_word:]))
                for at in range(0, self.count, elements_each)]
