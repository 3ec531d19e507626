"""Reads all data of a server in a form that is equal across encodings and versions.

It includes what DEBUG DIGEST omits: exact deadlines, the metadata and consumer groups of streams, and functions.
"""

import os
import re
from collections.abc import Iterator, Sequence
from typing import Any

from . import resp

Name = tuple[str, bytes]  # "db3" and a key, "library" and its name, or DIGEST.
Dataset = dict[Name, Any]
DIGEST = ("DEBUG", b"DIGEST")
BATCH = 500
READS = {"string": "GET ?", "list": "LRANGE ? 0 -1", "set": "SMEMBERS ?", "hash": "HGETALL ?",
         "zset": "ZRANGE ? 0 -1 WITHSCORES", "stream": "XINFO STREAM ? FULL COUNT 0", "none": "EXISTS ?"}


def pipeline(client: resp.Connection, commands: Sequence[Sequence[object]]) -> list[Any]:
    """Returns the replies, with errors as values."""
    replies = []
    for first in range(0, len(commands), BATCH):
        batch = commands[first:first + BATCH]
        client.send_all(batch)
        replies += [client.read_or_error() for _ in batch]
    return replies


def fields(reply: list[Any]) -> dict[bytes, Any]:
    return dict(zip(reply[::2], reply[1::2]))


def read(client: resp.Connection, deliveries: bool = True, redis6: bool = False) -> Dataset:
    """Without `deliveries`, it omits the details of groups that a Redis 7.0 master does not replicate exactly.

    With `redis6`, it omits what Redis 6.2 cannot report.
    """
    found: Dataset = {DIGEST: client.call("DEBUG", "DIGEST")}
    for database in re.findall(r"^db(\d+):", client.call("INFO", "keyspace").decode(), re.MULTILINE):
        client.call("SELECT", database)
        for key, kind, value, deadline in _keys(client, "PTTL" if redis6 else "PEXPIRETIME"):
            value = _stream(value, deliveries, redis6) if kind == "stream" else _canonical(kind, value)
            found[f"db{database}", key] = (kind, deadline >= 0 if redis6 else deadline, value)
    for library in map(fields, [] if redis6 else client.call("FUNCTION", "LIST", "WITHCODE")):
        found["library", library[b"library_name"]] = library[b"library_code"]
    return found


def differences(one: Dataset, other: Dataset) -> dict[Name, str]:
    """Describes both values of each name that differs, starting shortly before the first difference."""
    found = {}
    for name in sorted(one.keys() | other.keys()):
        if one.get(name) != other.get(name):
            texts = [repr(side.get(name)) for side in (one, other)]
            start = max(0, len(os.path.commonprefix(texts)) - 100)
            found[name] = " != ".join(text[start:start + 250] for text in texts)
    return found


def _keys(client: resp.Connection, deadline_command: str) -> Iterator[tuple[bytes, str, Any, int]]:
    keys = client.call("KEYS", "*")
    kinds = pipeline(client, [["TYPE", key] for key in keys])
    for kind in kinds:
        if isinstance(kind, resp.ReplyError):
            raise kind
    values = pipeline(client, [[key if word == "?" else word for word in READS[kind].split()]
                               for key, kind in zip(keys, kinds)])
    deadlines = pipeline(client, [[deadline_command, key] for key in keys])
    for key, kind, value, deadline in zip(keys, kinds, values, deadlines):
        if deadline == -2:  # The key has just expired.
            continue
        for reply in (value, deadline):
            if isinstance(reply, resp.ReplyError):
                raise reply
        yield key, kind, value, deadline


def _canonical(kind: str, value: Any) -> Any:
    if kind == "set":
        return sorted(value)
    if kind == "hash":
        return sorted(fields(value).items())
    if kind == "zset":
        return [(member, repr(float(score))) for member, score in fields(value).items()]  # Keeps the sign of zero.
    return value


def _stream(reply: list[Any], deliveries: bool, redis6: bool) -> dict[bytes, Any]:
    stream = fields(reply)
    names = [b"entries", b"last-generated-id"] + ([] if redis6 else [b"max-deleted-entry-id", b"entries-added"])
    groups = [_group(fields(group), deliveries) for group in stream[b"groups"]]
    return {name: stream[name] for name in names} | {b"groups": groups}


def _group(group: dict[bytes, Any], deliveries: bool) -> dict[str, Any]:
    """A pending entry consists of its id, its consumer, and the time and count of its deliveries."""
    return {"name": group[b"name"], "last": group[b"last-delivered-id"],
            "pending": [entry if deliveries else entry[:2] for entry in group[b"pending"]],
            "consumers": [fields(consumer)[b"name"] for consumer in group[b"consumers"] if deliveries]}
