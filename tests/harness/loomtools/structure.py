"""The structure of the C++ sources: which folder includes which, how large the classes are, and
who may ask for a command's name or read a reply."""

import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass, field

# From the bottom up. A folder may include itself, base/, and the folders in its row.
DEPENDENCIES = {
    "base": "",
    "resp": "",
    "raft/core": "",
    "raft": "raft/core",
    "discovery": "",
    "storage": "",
    "storage/disk": "storage",
    "storage/types": "storage",
    "storage/tier": "storage/disk storage/types",
    "storage/keyspace": "storage/tier",
    "storage/rdb": "storage/keyspace",
    "storage/wal": "storage/disk raft/core",
    "storage/checkpoint": "storage/keyspace storage/wal",
    "server/platform/config": "resp discovery",
    "server/http/protocol": "resp",
    "server/http/console": "server/http/protocol",
    "server/platform/acl": "server/platform/config",
    "server/platform/logging": "server/platform/config",
    "server/platform/io": "server/platform/logging",
    "server/call": "server/platform/acl storage/rdb",
    "server/scripting": "server/call",
    "server/observe/sampling": "server/call",
    "server/partition/notification": "server/call raft",
    "server/partition/execution": "server/partition/notification storage/checkpoint",
    "server/transaction/participant": "server/partition/execution",
    "server/cluster/forwarding": "server/partition/execution",
    "server/partition/replica": "server/partition/execution",
    "server/partition/host": "server/partition/replica server/transaction/participant",
    "server/api": "server/partition/replica server/scripting",
    "server/commands": "server/api server/observe/sampling server/http/protocol",
    "server/families": "server/commands",
    "server/cluster": "server/api server/platform/logging",
    "server/transaction": "server/commands",
    "server/client": "server/transaction server/partition/host server/cluster/forwarding",
    "server/cluster/peer": "server/cluster server/cluster/forwarding server/platform/io",
    "server/shard": "server/client server/cluster/peer",
    "server/observe/info": "server/shard",
    "server/http/server": "server/observe/info server/http/console",
    "server/observe/metrics": "server/http/server",
    "server/transfer/redis": "server/families",
    "server/transfer": "server/shard server/transfer/redis",
    "server/node": "server/observe/metrics server/transfer",
    "server": "server/node",
}
MEMBERS_MAX = 27
FUNCTIONS_MAX = 44
# The handlers may ask for a command's name, and settings have names too. The rest of server/ is the engine.
NOT_ENGINE = ("server/commands/", "server/families/", "server/platform/config/")
# Replies arrive here as bytes: from another process, or as the text of the control group's errors.
REPLY_EDGES = ("server/http/", "server/node/join_request.cc", "server/transfer/redis/master_handshake.cc",
               "server/partition/execution/outcome.", "server/cluster/forwarding/call_codec.cc",
               "server/shard/call_sender.cc", "server/commands/session/session_client_list.cc",
               "server/client/session_commands.cc")


def folder_of(path: str) -> str | None:
    """The most specific row of DEPENDENCIES; None for tests and tools."""
    folders = [folder for folder in DEPENDENCIES if path.startswith(folder + "/")]
    return max(folders, key=len) if folders else None


@functools.cache
def may_include() -> dict[str, set[str]]:
    """Direct and indirect dependencies. A row that names a later row raises KeyError, so there is no cycle."""
    below: dict[str, set[str]] = {}
    for folder, direct in DEPENDENCIES.items():
        below[folder] = {"base", folder}.union(*(below[each] for each in direct.split()))
    return below


@dataclass
class Class:
    path: str
    name: str
    bases: list[str]
    members: int = 0
    functions: list[str] = field(default_factory=list)


def declarations(body: str) -> Iterator[str]:
    """The declarations up to the brace that closes a class, without the contents of their brackets."""
    depth, text = 0, ""
    for char in body:
        depth -= char in ")}"
        if depth < 0:
            return
        if depth == 0:
            text += char
            if char == ";" or (char == "}" and is_function(text)):
                yield re.sub(r"\b(public|protected|private):", "", text).strip()
                text = ""
        depth += char in "({"


def is_function(declaration: str) -> bool:
    return "operator" in declaration or "(" in re.sub(r"<[^=]*>", "", declaration).split("=")[0]


def classes_in(path: str, source: str) -> Iterator[Class]:
    """Structs are plain data and are left out."""
    source = re.sub(r"""//.*|/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])'""", "", source)
    for head in re.finditer(r"(?m)^ *class ([\w:]+)([^;{]*)\{", source):
        bases = re.findall(r"(\w+)\s*(?:,|$)", head[2].partition(":")[2].strip())
        found = Class(path, head[1], bases)
        for text in declarations(source[head.end():]):
            if re.match(r"(using|friend|struct|class|enum|static_assert)\b|[;,{]", text) or "= delete" in text:
                continue
            if is_function(text):
                found.functions.append(re.sub(r"<[^=]*>", "", text).partition("(")[0].split()[-1].lstrip("*&"))
            elif not text.startswith("static"):
                found.members += 1
        yield found


def with_inherited(own: Class, classes: list[Class]) -> Class:
    """Adds the data members of all base classes, and the functions that `own` does not override."""
    total = Class(own.path, own.name, own.bases, own.members, list(own.functions))
    for name in own.bases:
        # Nested interfaces share names such as Owner. All their functions are overridden.
        named = [each for each in classes if each.name == name and each is not own]
        if len(named) != 1:
            continue
        base = with_inherited(named[0], classes)
        total.members += base.members
        total.functions += [each for each in base.functions if each not in (*total.functions, name, "~" + name)]
    return total


def oversized_classes(sources: dict[str, str]) -> Iterator[Class]:
    """The classes of server/ that exceed a limit. `sources` maps paths to texts."""
    classes = [each for path, source in sources.items() for each in classes_in(path, source)]
    for total in (with_inherited(each, classes) for each in classes if each.path.startswith("server/")):
        if total.members > MEMBERS_MAX or len(total.functions) > FUNCTIONS_MAX:
            yield total


def command_words(sources: dict[str, str]) -> set[str]:
    """The names and groups in the rows of the command table."""
    rows = "".join(source for path, source in sources.items() if path.startswith("server/commands/"))
    return {*re.findall(r'\{"([a-z_.|-]+)", -?\d+,', rows), *re.findall(r'(?m)^ +"([a-z-]+)", "[\d.]*",', rows)}


def decides_by_name(line: str, words: set[str]) -> bool:
    """Whether the line compares a command's name or group with a literal, or looks for it in a list."""
    code = line.partition("//")[0]
    comparison = r"(?:name|group)(?:\(\))? [!=]= |EqualsIgnoreCase\([\w.>-]*name(?:\(\))?, "
    compared = re.findall(rf'(?:{comparison})"([^"]*)"', code)
    of_row = r"(command|row)(\(\))?(\.|->)(name|group)"
    return (not words.isdisjoint(compared) or
            re.search(rf'{of_row}\.(starts|ends)_with\("|(find|count)\(\w+, {of_row}\)', code) is not None)


def decides_by_reply(line: str) -> bool:
    """Whether the line compares a reply with the bytes of an error or of OK. Assertions may."""
    code = line.partition("//")[0].partition("assert(")[0]
    compares = r"(?:(?:starts_with|find)\(| [!=]= )"
    reply = r"\b(?:\w*repl(?:y|ies)|out|answer)_?(?:\[\w+\]|\.front\(\))*\.?"
    literal = r'(?:"-[A-Z]{3}|"\+OK|(?:commands::)?(?:Ok|Error)Reply\()'
    return re.search(rf"""{compares}{literal}|{reply}{compares}['"]-|Outcome::Recognize""", code) is not None
