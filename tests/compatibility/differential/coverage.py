"""Generates docs/reference/commands.md from COMMAND and COMMAND DOCS of Redis 8.8, Valkey 9.1 and LoomCache."""

import argparse
import collections
import contextlib
import pathlib
import re
import sys
import textwrap
from collections.abc import Iterable, Iterator

import accepted
from loomtools import reference
from servers import running
from syntax import is_left_out
from wire import Connection

FILE = pathlib.Path(__file__).resolve().parents[3] / "docs/reference/commands.md"

FIELDS = ("arity", "flags", "first key", "last key", "step", "categories", "tips", "key specs")
PROSE = ("summary", "complexity", "replaced_by")  # COMMAND DOCS fields that we word ourselves.
COUNTED = ("Commandstats", "Errorstats", "Latencystats", "Keyspace", "Keysizes")  # They depend on earlier commands.
LEFT_OUT = re.compile(r"^array-|^vset-|^module$|slot.migration")  # Settings and fields.
CHOICES = ("maxmemory-policy", "notify-keyspace-events")
HEAD = """# Commands

LoomCache has the commands of Redis 8.8 and Valkey 9.1, without arrays, time series and slot migration.
`COMMAND DOCS` describes each. `tools/generate/commands-page` generates this page from the three servers, and
`tests/run campaign` compares their replies. See also [the differences](limits.md)."""
FAMILIES = ("json", "bloom", "cuckoo", "cms", "topk", "tdigest", "vectorset", "search")
MODULES = ("See [JSON](../data/json.md), [filters](../data/filters.md), [sketches](../data/sketches.md), "
           "[vector sets](../data/vector-sets.md) and [search](../data/search.md).")

Rows = dict[str, list[dict]]  # COMMAND INFO and COMMAND DOCS by name.


def canonical(reply):
    """Converts a reply to Python values, with sets sorted."""
    sign, value = reply
    if sign == b"%":
        return {canonical(value[i]): canonical(value[i + 1]) for i in range(0, len(value), 2)}
    if isinstance(value, list):
        items = [canonical(item) for item in value]
        return sorted(items, key=repr) if sign == b"~" else items
    return int(value) if sign == b":" else value and value.decode()


def rows(port):
    """Returns COMMAND INFO and COMMAND DOCS for each command and subcommand, without nested subcommands."""
    connection = Connection(port, 3)
    found: Rows = {}

    def add_info(info):
        for spec in info[8]:
            spec.pop("notes", None)
        info[8].sort(key=repr)
        found[info[0]] = [dict(zip(FIELDS, info[1:])), {}]
        for below in info[9] or ():
            add_info(below)

    def add_docs(name, docs):
        for below, more in (docs.pop("subcommands", None) or {}).items():
            add_docs(below, more)
        if name in found:
            found[name][1] = docs

    for info in canonical(connection.ask("COMMAND")):
        add_info(info)
    for name, docs in canonical(connection.ask("COMMAND", "DOCS")).items():
        add_docs(name, docs)
    connection.close()
    return {name: row for name, row in sorted(found.items()) if not is_left_out(name, row[1]["group"])}


def tokens(docs: dict) -> set[str]:
    """The keywords of a command or an argument, at any depth."""
    own = {docs["token"].upper()} if docs.get("token") else set()
    return own.union(*map(tokens, docs.get("arguments", ())))


def grammar(docs: dict, known: set[str]) -> list[tuple]:
    """The arguments without their names. Omits those that have only keywords outside `known`."""
    return [(*map(one.get, ("type", "flags", "since", "key_spec_index")), one.get("token") or "", grammar(one, known))
            for one in docs.get("arguments", ()) if not tokens(one) or tokens(one) & known]


def facts(row: list[dict], known: set[str]) -> dict:
    """COMMAND INFO and COMMAND DOCS of one command without its wording."""
    info, docs = row
    return {**info, "arguments": grammar(docs, known), "group": docs["group"],
            "versions": (docs["since"], docs.get("deprecated_since"), sorted(at for at, _ in docs.get("history", ())))}


def sentences(docs: dict) -> set[str]:
    texts = [docs.get(field, "") for field in PROSE] + [text for _, text in docs.get("history", ())]
    return {text.lower().rstrip(".") for text in texts if " " in text}


def shown(name: str) -> str:
    return name.replace("|", " ").upper()


def listed(names: Iterable[str]) -> str:
    return ", ".join(f"`{name}`" for name in names)


def lacks(theirs: Rows, ours: Rows) -> list[str]:
    """Their commands and keywords that we do not have, unless the command differs on purpose."""
    found = []
    for name in (name for name in theirs if accepted.why(name) is None):
        if name not in ours:
            found += [shown(name)] if "|" not in name or name.partition("|")[0] in ours else []
        elif missing := tokens(theirs[name][1]) - tokens(ours[name][1]):
            found.append(f"{shown(name)} {' / '.join(sorted(missing))}")
    return found


def described_otherwise(theirs: Rows, ours: Rows) -> Iterator[str]:
    for name in (name for name in theirs if name in ours and accepted.why(name) is None):
        a, b = (facts(side[name], tokens(theirs[name][1])) for side in (theirs, ours))
        if other := [field for field in a if a[field] != b[field]]:
            yield f"`{shown(name)}` ({', '.join(other)})"


def settings_and_fields(port):
    """The names that CONFIG GET and INFO know, the latter with their section."""
    connection = Connection(port, 3)
    names, fields, section = canonical(connection.ask("CONFIG", "GET", "*")), {}, None
    for text in canonical(connection.ask("INFO", "everything")).removeprefix("txt:").splitlines():
        if text.startswith("#"):
            section = text[2:]
        elif ":" in text and section not in COUNTED:
            fields[text.split(":")[0]] = section
    connection.close()
    return names, fields


def refused_values(their_port: int, our_port: int) -> Iterator[str]:
    """The eviction policies and event classes that Redis's errors name, and that CONFIG SET refuses here."""
    with contextlib.closing(Connection(their_port)) as theirs, contextlib.closing(Connection(our_port)) as ours:
        policies, classes = (theirs.ask("CONFIG", "SET", name, "?")[1].decode() for name in CHOICES)
        for name, values in zip(CHOICES, (policies.rpartition(": ")[2].split(", "), classes.split("'")[-2])):
            yield from (f"{name} {value}" for value in values if ours.ask("CONFIG", "SET", name, value)[0] == b"-")


def missing_names(their_port: int, our_port: int) -> Iterator[str]:
    (their_names, their_fields), (names, fields) = map(settings_and_fields, (their_port, our_port))
    for title, missing in (("Settings of Redis", sorted(set(their_names) - set(names))),
                           ("Values of settings", list(refused_values(their_port, our_port))),
                           ("Fields of Redis's `INFO`", [name for name in their_fields if name not in fields])):
        yield f"- {title}: {listed(name for name in missing if not LEFT_OUT.search(name)) or 'none'}."


def page(redis: Rows, valkey: Rows, ours: Rows, more_missing: Iterable[str]) -> Iterator[str]:
    known = {**valkey, **redis}
    yield from (HEAD, "", "## Missing", "")
    for product, theirs in (("Redis", redis), ("Valkey", valkey)):
        missing = ", ".join(lacks(theirs, ours)) or "none"  # Not as code: tools/check would look for these names.
        yield f"- Of the {len(theirs)} commands and subcommands of {product}: {missing}."
    yield from more_missing
    yield from ("", "## Different on purpose", "", "| commands | why |", "| --- | --- |")
    for row in accepted.ROWS:
        if not row.kind and not row.redis:
            yield f"| {listed(map(shown, row.commands))} | {row.why} |"
    yield from ("", "`tests/compatibility/differential/differences.txt` lists smaller differences in replies."
                " `COMMAND` describes these otherwise than Redis:"
                f" {', '.join(described_otherwise(redis, ours)) or 'none'}.")
    yield from ("", "## Commands of Redis and Valkey", "")
    groups = collections.defaultdict(list)
    for name in (name for name in ours if name in known and "|" not in name):
        groups[ours[name][1]["group"]].append(shown(name))
    yield from (f"- **{group}**: {listed(names)}" for group, names in sorted(groups.items()))
    yield from ("", "## Commands of the built-in modules", "", MODULES, "")
    for group in FAMILIES:
        yield f"- **{group}**: {listed(shown(name) for name in ours if ours[name][1]['group'] == group)}"
    yield from ("", "## Sentinel's commands and our own", "", "| command | what it does |", "| --- | --- |")
    yield from (f"| `{shown(name)}` | {ours[name][1]['summary']} |" for name in ours
                if name not in known and ours[name][1]["group"] not in FAMILIES)


def wrapped(line: str) -> str:
    if line.startswith("|") or "\n" in line:
        return line
    return textwrap.fill(line, 120, subsequent_indent="  " if line.startswith("- ") else "", break_on_hyphens=False)


def generate(redis_program: str, our_program: str, only_check: bool) -> int:
    """Writes the page, or checks it. Without the newest peers, only looks for what the reference has more."""
    valkey_program = reference.find(reference.VALKEY)
    with contextlib.ExitStack() as stack:
        redis_port, our_port = (stack.enter_context(running(each)).port for each in (redis_program, our_program))
        redis, ours = rows(redis_port), rows(our_port)
        valkey = rows(stack.enter_context(running(valkey_program)).port) if valkey_program else {}
        text = "".join(wrapped(line) + "\n" for line in page(redis, valkey, ours, missing_names(redis_port, our_port)))
    copied = [name for theirs in (redis, valkey) for name in theirs.keys() & ours.keys()
              if sentences(theirs[name][1]) & sentences(ours[name][1])]
    missing = lacks(redis, ours) + lacks(valkey, ours)
    print(f"{len(redis | valkey)} commands and subcommands compared, missing: {', '.join(missing) or 'none'}")
    if copied:
        print(f"described in the words of Redis or Valkey: {' '.join(sorted(copied))}")
        return 1
    if reference.series(redis_program) != reference.REDIS or not valkey:
        print(f"{FILE.name} needs Redis 8.8 and Valkey 9.1 in REDIS_PEERS: see tests/run install redis-peers")
        return 0 if only_check and all(each in " ".join(FILE.read_text().split()) for each in missing) else 1
    if not only_check:
        FILE.write_text(text)
    elif text != FILE.read_text():
        print(f"{FILE.name} is not up to date: run tools/generate/commands-page")
        return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--check", action="store_true", help="only check that the page is up to date")
    options = parser.parse_args()
    redis_program = reference.choose()
    return generate(redis_program, options.binary, options.check) if reference.is_comparable(redis_program) else 77


if __name__ == "__main__":
    sys.exit(main())
