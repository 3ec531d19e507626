"""Generates valid and slightly invalid calls from each command's syntax in COMMAND DOCS."""

import dataclasses
import pathlib

TABLE = pathlib.Path(__file__).with_name("arguments.txt")
SLOT_MIGRATION = {"trimslots", "cluster|migration", "cluster|syncslots", "cluster|migrateslots", "cluster|flushslot",
                  "cluster|getslotmigrations", "cluster|cancelslotmigrations", "client|import-source"}


@dataclasses.dataclass
class Argument:
    name: str
    type: str
    token: str | None = None
    flags: frozenset = frozenset()
    arguments: tuple = ()


@dataclasses.dataclass
class Command:
    name: str  # "xinfo|stream" is a subcommand.
    group: str
    arity: int
    flags: frozenset
    arguments: tuple


def plain(reply):
    """Converts a reply to Python strings, lists and dictionaries."""
    sign, value = reply
    if sign == b"%":
        return {plain(value[i]): plain(value[i + 1]) for i in range(0, len(value), 2)}
    if isinstance(value, list):
        return [plain(item) for item in value]
    if sign == b":":
        return int(value)
    return None if value is None or sign == b"_" else value.decode("latin-1")


def argument(fields):
    return Argument(fields["name"], fields["type"], fields.get("token"), frozenset(fields.get("flags", ())),
                    tuple(map(argument, fields.get("arguments", ()))))


def is_left_out(name: str, group: str) -> bool:
    """Whether the command belongs to arrays or slot migration, which LoomCache does not have, or to a module.
    tests/compatibility/families compares vector sets."""
    return group in ("array", "module") or name in SLOT_MIGRATION


def read_commands(connection):
    """Returns a server's commands by name. Subcommands replace their container, unless it can run alone."""
    infos = {}
    for info in plain(connection.ask("COMMAND")):
        for name, arity, flags, *_ in (info, *info[9]):
            infos[name] = (arity, frozenset(flags))
    commands = {}

    def add(name, docs):
        if is_left_out(name, docs["group"]):
            return
        arity, flags = infos[name]
        arguments = tuple(map(argument, docs.get("arguments", ())))
        if "subcommands" not in docs or arguments:
            commands[name] = Command(name, docs["group"], arity, flags, arguments)
        for below, more in docs.get("subcommands", {}).items():
            add(below, {"group": docs["group"], **more})

    for name, docs in plain(connection.ask("COMMAND", "DOCS")).items():
        add(name, docs)
    return dict(sorted(commands.items()))  # Redis lists them in hash order, with which no seed could be replayed.


class Writer:
    """Generates calls of a command. `words` (words.py) supplies the argument values."""

    def __init__(self, words):
        self.words, self.random = words, words.random
        rows = [line.split() for line in TABLE.read_text().splitlines() if line and line[0] != "#"]
        self.table = {}
        for who, what, pattern in rows:
            self.table.setdefault((who, what), pattern)

    def call(self, command):
        pieces = []
        for one in command.arguments:
            if "optional" not in one.flags or self.random.random() < 0.4:
                pieces.append((one, self.piece(command, one)))
        self.count_keys(pieces)
        written = [words for _, words in pieces]
        chance = self.random.random()
        if chance < 0.1:  # Options may come in any order. This also misplaces positional arguments.
            self.random.shuffle(written)
        elif chance < 0.16 and written:
            written.append(self.random.choice(written))
        return [*command.name.split("|"), *(word for piece in written for word in piece)]

    def piece(self, command, one):
        words = []
        several = "multiple" in one.flags
        for n in range(self.random.choice((1, 1, 2, 3)) if several else 1):
            if one.token is not None and (n == 0 or "multiple_token" in one.flags):
                words.append(one.token if self.random.random() < 0.5 else one.token.lower())
            if one.type == "oneof":
                words += self.piece(command, self.random.choice(one.arguments))
            elif one.type == "block":
                parts = [(part, self.piece(command, part)) for part in one.arguments
                         if "optional" not in part.flags or self.random.random() < 0.4]
                self.count_keys(parts)
                words += [word for _, part in parts for word in part]
            elif one.type != "pure-token":
                self.words.expand(self.pattern(command, one), words)
        return words

    def count_keys(self, pieces):
        """Makes a count such as NUMKEYS match the number of what follows, in most calls."""
        for (one, words), (counted, following) in zip(pieces, pieces[1:]):
            if one.name in ("numkeys", "numfields", "numids", "num-vertices") and self.random.random() < 0.93:
                words[-1] = str(len(following) // max(1, len(counted.arguments)))

    def pattern(self, command, one):
        for who in (command.name, command.group, "*"):
            for what in (one.name, one.type):
                if (who, what) in self.table:
                    return self.table[who, what]
        raise LookupError(f"{command.name}: nothing in {TABLE.name} fits {one.name}, {one.type}")
