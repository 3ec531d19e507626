"""The structure of the C++ sources: which folder includes which, and
who may ask for a command's name or read a reply."""

import functools
import re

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
    "server/operations": "",
    "server/http/protocol": "resp",
    "server/http/console": "server/http/protocol",
    "server/platform/acl": "server/platform/config",
    "server/platform/logging": "server/platform/config",
    "server/platform/io": "server/platform/logging",
    "server/call": "server/platform/acl storage/rdb",
    "server/scripting": "server/call",
    "server/sampling": "server/call",
    "server/partition/notification": "server/call raft",
    "server/partition/execution": "server/partition/notification storage/checkpoint",
    "server/partition/participant": "server/partition/execution",
    "server/cluster/forwarding": "server/partition/execution",
    "server/partition/replica": "server/partition/execution",
    "server/partition/host": "server/partition/replica server/partition/participant",
    "server/api": "server/partition/replica server/scripting",
    "server/commands": "server/api server/sampling server/http/protocol server/operations",
    "server/families": "server/commands",
    "server/cluster": "server/api server/platform/logging",
    "server/transaction": "server/commands",
    "server/client": "server/transaction server/partition/host server/cluster/forwarding",
    "server/cluster/peer": "server/cluster server/cluster/forwarding server/platform/io",
    "server/shard": "server/client server/cluster/peer",
    "server/info": "server/shard",
    "server/web": "server/info server/http/console",
    "server/transfer/redis": "server/families",
    "server/transfer/changes": "server/transfer/redis",
    "server/transfer": "server/shard server/transfer/redis",
    "server/node": "server/web server/transfer",
    "server": "server/node",
}
# The handlers may ask for a command's name, and settings have names too. The rest of server/ is the engine.
NOT_ENGINE = ("server/commands/", "server/families/", "server/platform/config/")
# Replies arrive here as bytes: from another process, or as the text of the control group's errors.
REPLY_EDGES = ("server/http/", "server/web/", "server/node/join_request.cc",
               "server/transfer/redis/master_handshake.cc",
               "server/partition/execution/outcome.", "server/cluster/forwarding/call_codec.cc",
               "server/shard/peers/call_sender.cc", "server/commands/session/session_client_list.cc",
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
