"""The structure of the C++ sources: which folder includes which, and how large the classes are."""

import functools
import re
from collections.abc import Iterator
from dataclasses import dataclass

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
    "storage/keyspace": "storage/types",
    "storage/rdb": "storage/keyspace",
    "storage/wal": "storage/disk raft/core",
    "storage/checkpoint": "storage/keyspace storage/wal",
    "server/config": "resp discovery",
    "server/http": "resp",
    "server/acl": "server/config",
    "server/logging": "server/config",
    "server/io": "server/logging",
    "server/call": "server/acl storage/rdb",
    "server/scripting": "server/call",
    "server/notification": "server/call raft",
    "server/partition": "server/notification storage/checkpoint",
    "server/participant": "server/partition",
    "server/forwarding": "server/partition",
    "server/replica": "server/partition",
    "server/host": "server/replica server/participant",
    "server/commands": "server/replica server/scripting server/http",
    "server/cluster": "server/commands server/logging",
    "server/transaction": "server/commands",
    "server/client": "server/transaction server/host server/forwarding",
    "server/peer": "server/cluster server/forwarding server/io",
    "server/shard": "server/client server/peer",
    "server/admin": "server/shard",
    "server/interop": "server/commands",
    "server/psync": "server/shard server/interop",
    "server/node": "server/admin server/psync",
    "server": "server/node",
}
MEMBERS_MAX = 27
FUNCTIONS_MAX = 44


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
class ClassSize:
    name: str
    members: int = 0
    functions: int = 0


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


def class_sizes(source: str) -> Iterator[ClassSize]:
    """Counts data members and member functions. Structs are plain data and are left out."""
    source = re.sub(r"""//.*|/\*.*?\*/|"(\\.|[^"\\])*"|'(\\.|[^'\\])'""", "", source)
    for head in re.finditer(r"(?m)^ *class ([\w:]+)[^;{]*\{", source):
        size = ClassSize(head[1])
        for text in declarations(source[head.end():]):
            if re.match(r"(using|friend|struct|class|enum|static_assert)\b|[;,{]", text) or "= delete" in text:
                continue
            if is_function(text):
                size.functions += 1
            elif not text.startswith("static"):
                size.members += 1
        yield size
