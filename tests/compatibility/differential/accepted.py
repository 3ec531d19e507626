"""Reads the intended differences from differences.txt, and those of older references from older_redis.txt."""

import dataclasses
import fnmatch
import pathlib
import re

import replies

FOLDER = pathlib.Path(__file__).parent


@dataclasses.dataclass
class Row:
    commands: list[str]
    kind: str  # Empty: all kinds.
    redis: str  # Empty: whatever Redis answers.
    why: str


def read(name: str) -> dict[str, list[Row]]:
    """The rows of a file, by the title of their section."""
    sections: dict[str, list[Row]] = {}
    rows: list[Row] = []
    for line in (FOLDER / name).read_text().splitlines():
        if line.startswith("= "):
            rows = sections[line[2:]] = []
        elif line and not line.startswith("#"):
            commands, kind, redis, reason = (cell.strip() for cell in re.split(r" ;(?= )", line, maxsplit=3))
            rows.append(Row(commands.split(), kind, redis, reason))
    return sections


SECTIONS = read("differences.txt")
ROWS = [*SECTIONS["everywhere"]]
OF_OLDER_REDIS: list[Row] = []


def include(section: str) -> None:
    ROWS.extend(SECTIONS[section])


def allow_for(version: tuple[int, int]) -> None:
    """Adds what later versions of Redis have changed."""
    for title, rows in read("older_redis.txt").items():
        if version < tuple(map(int, title.removeprefix("before ").split("."))):
            OF_OLDER_REDIS.extend(rows)
    replies.allow_for(version)


def is_left_out(command: str) -> bool:
    """Whether the reference is too old for any comparison of the command."""
    return any(command in row.commands and not row.kind and not row.redis for row in OF_OLDER_REDIS)


def why(command: str, kind: str = "", theirs: tuple | None = None) -> str | None:
    """Returns the reason why a command may differ in this way, or None. `theirs` is Redis's reply."""
    for row in ROWS + OF_OLDER_REDIS:
        if row.redis and (theirs is None or not fits(replies.show(theirs, None), row.redis)):
            continue
        if any(fnmatch.fnmatchcase(command, one) for one in row.commands) and (not row.kind or fits(kind, row.kind)):
            return row.why
    return None


def fits(kind: str, pattern: str) -> bool:
    return kind != "" and fnmatch.fnmatchcase(kind.replace("[", "("), pattern.replace("[", "("))
