"""Generates docs/commands.md, which compares COMMAND's output for every command of Redis 7.0.15 with ours."""

import pathlib

import accepted
from wire import Connection

FILE = pathlib.Path(__file__).resolve().parents[2] / "docs" / "commands.md"

FIELDS = ("arity", "flags", "first key", "last key", "step", "categories", "tips", "key specs")
PROSE = ("summary", "complexity", "replaced_by")  # COMMAND DOCS fields that we word ourselves.
COUNTED = ("Commandstats", "Errorstats", "Latencystats", "Keyspace")  # Sections that depend on earlier commands.
HEAD = """# Commands

`tools/diff-test --coverage` generates this page from `COMMAND INFO` and `COMMAND DOCS` of LoomCache and of
redis-server 7.0.15. *Equal* means the same arity, flags, keys, arguments and versions. `tools/diff-test` compares
the replies; intended differences come from `tests/differential/differences.toml`. See also [Limits](limits.md).
"""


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
    found = {}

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
    return found


def facts(docs: dict) -> dict:
    """COMMAND DOCS of one command without its wording."""
    versions = sorted(version for version, _ in docs.get("history", ()))
    return {**docs, **{field: bool(docs[field]) for field in PROSE if field in docs}, "history": versions}


def sentences(docs: dict) -> set[str]:
    texts = [docs.get(field, "") for field in PROSE] + [text for _, text in docs.get("history", ())]
    return {text.lower().rstrip(".") for text in texts if " " in text}


def verdict(name, theirs, ours):
    reason = accepted.why(name)
    if ours is None:
        return f"not there. {reason}" if reason else "**missing**"
    differing = [field for field in FIELDS if theirs[0][field] != ours[0][field]]
    differing += [field for field, fact in facts(theirs[1]).items() if fact != facts(ours[1]).get(field)]
    if sentences(theirs[1]) & sentences(ours[1]):
        return "**described in the words of Redis**"
    if differing:
        other = f"other {', '.join(differing)}"
        return f"{other}. {reason}" if reason else f"**{other}**"
    return f"another answer. {reason}" if reason else "equal"


def key_spec(spec):
    begin, find = spec["begin_search"], spec["find_keys"]
    where = begin["spec"].get("keyword") or begin["spec"].get("index", "?")
    how = {"range": lambda of: "" if of["lastkey"] == 0 else f"..{of['lastkey']} by {of['keystep']}",
           "keynum": lambda of: " counts them"}.get(find["type"], lambda of: " unknown")(find["spec"])
    return f"{where}{how} ({' '.join(spec['flags'])})"


def line(name, info, said):
    cells = (name.replace("|", " ").upper(), info["arity"], " ".join(info["flags"]),
             "; ".join(map(key_spec, info["key specs"])), " ".join(info["categories"]).replace("@", ""), said)
    return "| " + " | ".join(str(cell) for cell in cells) + " |"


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


def lists_of_missing(their_port, our_port):
    """Settings and fields of Redis that are unknown here, as lines."""
    (their_names, their_fields), (names, fields) = map(settings_and_fields, (their_port, our_port))
    yield from ("", "## Settings of Redis 7.0.15 that CONFIG does not know here", "")
    yield ", ".join(f"`{name}`" for name in sorted(set(their_names) - set(names))) or "None."
    yield from ("", "## Fields of INFO that are not here", "")
    if not set(their_fields) - set(fields):
        yield "None."
    for section in dict.fromkeys(their_fields.values()):
        missing = [name for name, where in their_fields.items() if where == section and name not in fields]
        if missing:
            yield f"- {section}: " + ", ".join(f"`{name}`" for name in missing)


def table(their_port, our_port):
    theirs, ours = rows(their_port), rows(our_port)
    said = {name: verdict(name, theirs[name], ours.get(name)) for name in sorted(theirs)}
    kinds = {"equal": 0, "on purpose": 0, "missing or otherwise": 0}
    for text in said.values():
        kinds["equal" if text == "equal" else "missing or otherwise" if text[0] == "*" else "on purpose"] += 1
    more = sorted(set(ours) - set(theirs))
    return "\n".join([
        HEAD,
        f"Of {len(said)} commands and subcommands {kinds['equal']} are equal, {kinds['on purpose']} differ on"
        f" purpose, and {kinds['missing or otherwise']} are missing or described otherwise.", "",
        "| command | arity | flags | keys | categories | here |", "| --- | --- | --- | --- | --- | --- |",
        *(line(name, theirs[name][0], text) for name, text in said.items()), "",
        "## Beyond Redis 7.0.15", "",
        "| command | arity | flags | keys | categories | what it does |", "| --- | --- | --- | --- | --- | --- |",
        *(line(name, ours[name][0], ours[name][1].get("summary", "")) for name in more),
        *lists_of_missing(their_port, our_port), ""])


def write(ports, only_check):
    """Writes docs/commands.md, or says whether it is up to date."""
    text = table(*ports)
    if not only_check:
        FILE.write_text(text)
    elif text != FILE.read_text():
        print(f"{FILE.name} is not up to date: run tools/diff-test --coverage")
        return 1
    print(next(line for line in text.splitlines() if line.startswith("Of ")))
    return 0
