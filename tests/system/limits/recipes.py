"""Reads recipes.txt, which describes its own syntax, and turns a recipe into requests."""

import dataclasses
import fnmatch
import itertools
import pathlib
import re
from collections.abc import Iterator, Mapping

import values
from loomtools import resp


@dataclasses.dataclass(frozen=True)
class Form:
    """How a recipe is enlarged."""
    name: str
    value_bytes: int = 8 << 10
    clients: int = 1
    repeats: int = 1
    padding: int = 0
    number: tuple[int, int] = (-1, 0)  # A word's position, and what replaces it.
    new_key: str = f"{{{values.KEY}}}new"


@dataclasses.dataclass
class Recipe:
    kind: str
    text: str
    is_heavy: bool
    words: list[str]
    trigger: list[str]
    error: str

    def __str__(self) -> str:
        return f"{self.text} ({self.kind})"

    def names(self) -> set[str]:
        """Its commands, each also with its first argument as a subcommand."""
        text = " ".join(word for word in [*self.words, ";", *self.trigger] if word not in ("[", "]"))
        return {"|".join(command.split()[:size]) for command in text.lower().split(";") for size in (1, 2)}

    def numbers(self) -> list[int]:
        return [at for at, word in enumerate(self.words) if re.fullmatch(r"-?\d+", word)]


def commands_of(words: list[str], form: Form, known: Mapping[str, bytes]) -> Iterator[list[bytes]]:
    padding = (values.TEXT * (form.padding // len(values.TEXT) + 1))[:form.padding]
    known = {**known, "@": values.KEY.encode(), "#": b"%d" % form.repeats, "ALL!": b"1000000000"}

    def expand(at: int, word: str) -> bytes:
        if at == form.number[0]:
            return b"%d" % form.number[1]
        return known.get(word) or word.strip("`").replace("@new", form.new_key).encode().replace(b"~", padding)

    flat = [expand(at, word.replace("\\n", "\n")) for at, word in enumerate(words)]
    while b"[" in flat:
        first, last = flat.index(b"["), flat.index(b"]")
        group = flat[first + 1:last]
        flat[first:last + 1] = [word.replace(b"%", b"%d" % n) for n in range(1, form.repeats + 1) for word in group]
    return (list(command) for is_end, command in itertools.groupby(flat, b";".__eq__) if not is_end)


def request_of(words: list[str], form: Form, known: Mapping[str, bytes]) -> bytes:
    return b"".join(map(resp.encode, commands_of(words, form, known)))


def read() -> tuple[list[Recipe], list[str]]:
    """Returns the recipes, and the patterns of the exempt commands."""
    recipes, exempt, kinds = [], [], []
    for line in pathlib.Path(__file__).with_name("recipes.txt").read_text().splitlines():
        if line.startswith("on "):
            kinds = line.split()[1:]
        elif line.startswith("exempt "):
            names, _reason = line.split(": ", 1)
            exempt += names.split()[1:]
        elif line and not line.startswith("//"):
            head, rest = re.findall(r"^(\S+) ?(.*)", line.removeprefix("! "))[0]
            for kind, name in itertools.product(kinds, head.split(",")):
                text, _, error = f"{name.replace('|', ' ')} {rest}".strip().partition(" -> ")
                own, _, trigger = (re.findall(r"`[^`]*`|\S+", part) for part in text.partition(" => "))
                recipes.append(Recipe(kind, text, line.startswith("!"), own, trigger, error))
    return sorted(recipes, key=lambda recipe: recipe.kind), exempt


def matches(names: set[str], patterns: list[str]) -> bool:
    return any(fnmatch.filter(names, pattern.lower()) for pattern in patterns)
