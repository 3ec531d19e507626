"""Decides whether two replies are equivalent. They must match byte for byte, except as the tables here allow."""

import math
import re
import time

# The order of items, or of pairs of items, is unspecified.
UNORDERED = {"smembers", "sinter", "sunion", "sdiff", "keys", "hkeys", "hvals", "command|list",
             "pubsub|channels", "pubsub|shardchannels"}
UNORDERED_PAIRS = {"hgetall", "config|get"}
# These depend on randomness, the clock or the process. Only the shape is compared, except for errors.
BY_CHANCE = {"spop", "srandmember", "hrandfield", "zrandmember", "randomkey", "time", "lastsave", "info",
             "client|list", "client|info", "client|id", "acl|genpass", "memory|usage", "object|idletime",
             "object|freq", "dump", "function|dump", "lolwut", "cluster|myid", "memory|stats",
             "memory|malloc-stats"}
# These depend on all earlier commands.
ANYTHING = {"command", "latency|histogram", "latency|latest", "latency|history", "slowlog|get", "slowlog|len",
            "acl|cat"}
# Scans must find the same elements, in any order and any number of steps (`scan_all` in data.py).
SCANS = {"scan", "hscan", "sscan", "zscan"}
# Tolerances for numbers that change between two calls, such as TTLs.
NEAR = {"ttl": 1, "pttl": 1500, "expiretime": 1, "pexpiretime": 1500,
        "dbsize": 2}  # Keys that have expired count until they are removed.
FIELD_TIMES = {"httl": "ttl", "hpttl": "pttl", "hexpiretime": "expiretime", "hpexpiretime": "pexpiretime"}
# Fields that depend on time, the client, or a server's internal representation.
FREE_FIELDS = {b"id", b"client-info", b"age-seconds", b"version", b"modules", b"entry-id", b"timestamp-created",
               b"timestamp-last-updated",
               b"radix-tree-keys", b"radix-tree-nodes", b"idle", b"inactive", b"seen-time", b"active-time",
               b"active"}
WITH_FREE_FIELDS = {"hello", "acl|log"}
TODAY = re.compile(rf"\b{int(time.time() * 1000) // 10**9}\d{{9}}(-\d+)?\b")
# In Redis a string's encoding also depends on the command that created it, such as INCRBYFLOAT or COPY.
SHORT_ENCODINGS = (b"int", b"embstr", b"raw")
# Commands whose replies contain scores or coordinates.
WITH_DOUBLES = ("z", "bz", "geo")
DOUBLE = re.compile(rb"-?\d+(\.\d+)?(e[-+]\d+)?")
# The fields that each version of Redis has added to a reply, or computes differently.
NEW_FIELDS = {
    (7, 2): b"inactive active-time entry-id timestamp-created timestamp-last-updated",
    (8, 8): b"lag entries-read nacked-count idmp-duration idmp-maxsize pids-tracked iids-tracked iids-added"
            b" iids-duplicates",
}


class Reference:
    """What comparisons need to know of the reference's version."""

    version = (8, 8)
    unknown_fields: set[bytes] = set()


def allow_for(version: tuple[int, int]) -> None:
    Reference.version = version
    Reference.unknown_fields = {name for since, names in NEW_FIELDS.items() if version < since
                                for name in names.split()}


CONTAINERS = {"acl", "client", "cluster", "command", "commandlog", "config", "function", "hotkeys", "latency",
              "memory", "module", "object", "pubsub", "script", "slowlog", "xgroup", "xinfo"}


def name_of(words):
    """Returns the name used in the tables: "xinfo|stream" for XINFO STREAM."""
    name = words[0].lower()
    return f"{name}|{words[1].lower()}" if name in CONTAINERS and len(words) > 1 else name


def is_error(reply):
    return reply[0] == b"-"


def shape(reply):
    sign, value = reply
    if isinstance(value, list):
        return (sign, sorted(map(repr, map(shape, value))))
    return reply if is_error(reply) or value is None else sign


def with_sorted_sets(reply, also=b""):
    """Sorts the unordered aggregates of RESP3, at any depth."""
    sign, value = reply
    if not isinstance(value, list):
        return reply
    items = [with_sorted_sets(item, also) for item in value]
    return (sign, sorted(items, key=repr) if sign in (b"~", also) else items)


def without_free_fields(reply):
    sign, value = reply
    if not isinstance(value, list):
        return reply
    items = [without_free_fields(item) for item in value]
    for i in reversed(range(len(items) - 1)):
        name = items[i][1] if isinstance(items[i][1], bytes) else b""
        if name in Reference.unknown_fields:
            del items[i:i + 2]
        elif name in FREE_FIELDS:
            items[i + 1] = (b"?", None)
    return (sign, items)


def same_doubles(theirs: tuple, ours: tuple) -> bool:
    """Whether the replies differ only in how they print numbers. Redis does not always find the shortest form."""
    (sign, a), (other_sign, b) = theirs, ours
    if sign != other_sign or a == b:
        return bool(sign == other_sign)
    if isinstance(a, list) and isinstance(b, list):
        return len(a) == len(b) and all(map(same_doubles, a, b))
    if sign not in b"$," or not all(isinstance(text, bytes) and DOUBLE.fullmatch(text) for text in (a, b)):
        return False
    if Reference.version < (8, 0):  # It prints 17 digits, and coordinates with 17 decimals.
        return math.isclose(float(a), float(b), rel_tol=0, abs_tol=1e-17 if len(a) > 12 else 0)
    return float(a) == float(b) and len(a) > 16 and len(b) <= len(a)


def without_clock(reply):
    """Returns the reply as text with current timestamps masked, such as generated stream IDs and delivery times."""
    return TODAY.sub("now", repr(without_free_fields(reply)))


def pairs(items):
    return sorted(map(repr, zip(items[::2], items[1::2])))


def in_any_order(words, ours=None):
    """Whether SORT's order is unspecified: weights may tie, or a set is returned unsorted. We sort such a set."""
    lower = [word.lower() for word in words]
    if lower[0] not in ("sort", "sort_ro") or "by" not in lower[:-1]:
        return False
    if "*" in lower[lower.index("by") + 1]:
        return "alpha" in lower
    return ours is None or "get" in lower or ours in (sorted(ours), sorted(ours, reverse=True))


def same(words, a, b):
    """Whether the two replies to the call are equivalent."""
    if a == b or (a := with_sorted_sets(a)) == (b := with_sorted_sets(b)):
        return True
    name = name_of(words)
    if a[0] != b[0] or is_error(a):
        return False
    if name.startswith(WITH_DOUBLES) and same_doubles(a, b):
        return True
    if name in FIELD_TIMES and a[0] == b"*":
        return len(a[1]) == len(b[1]) and all(same([FIELD_TIMES[name]], *both) for both in zip(a[1], b[1]))
    if name == "object|encoding":
        return a[1] in SHORT_ENCODINGS and b[1] in SHORT_ENCODINGS
    if name in BY_CHANCE:
        return shape(a) == shape(b)
    if name in NEAR and a[0] == b":":
        return abs(int(a[1]) - int(b[1])) <= NEAR[name] and (name == "dbsize" or int(a[1]) > 0 and int(b[1]) > 0)
    if name in ANYTHING:
        return True
    if name == "command|getkeysandflags":
        return with_sorted_sets(a, b"*") == with_sorted_sets(b, b"*")
    if name in WITH_FREE_FIELDS:
        return without_free_fields(a) == without_free_fields(b)
    if name == "xpending":
        a, b = without_idle_times(a), without_idle_times(b)
    if name[0] == "x":
        return without_clock(a) == without_clock(b)
    if not isinstance(a[1], list) or not isinstance(b[1], list) or len(a[1]) != len(b[1]):
        return False
    free = in_any_order(words, b[1])
    if free and any(word.lower() == "limit" for word in words):
        return True
    if name in UNORDERED or free:
        return sorted(map(repr, a[1])) == sorted(map(repr, b[1]))
    return name in UNORDERED_PAIRS and pairs(a[1]) == pairs(b[1])


def without_idle_times(reply):
    """XPENDING's lines without the time since the last delivery."""
    sign, value = reply
    if not isinstance(value, list):
        return reply
    if len(value) == 4 and value[2][0] == value[3][0] == b":":
        return (sign, [*value[:2], (b"?", None), value[3]])
    return (sign, [without_idle_times(item) for item in value])


def general(reply):
    """Returns an error without its variable parts, or the type of any other reply."""
    sign, value = reply
    if sign not in b"-!":
        return "null" if value is None or sign == b"_" else f"a {sign.decode()}"
    text = re.sub(r"'[^']*'|\"[^\"]*\"|\b\d+\b", "…", value.decode("latin-1"))
    return sign.decode() + text[:100]


def kind_of_difference(a, b):
    """Returns a key that is equal for duplicate findings."""
    one, other = general(a), general(b)
    if a[0] == b[0] == b"-" and a[1] == re.sub(rb"\0[^']*'", b"'", b[1]):
        return f"{one}, cut at a zero byte"
    if one == other and isinstance(a[1], list) and isinstance(b[1], list):
        return f"{one}, other lengths" if len(a[1]) != len(b[1]) else f"{one}, other items"
    return f"{one}, other contents" if one == other else f"{one} but here {other}"


def show(reply, limit=400):
    def text(one):
        sign, value = one
        if isinstance(value, list):
            ends = {b"*": "[]", b"~": "()", b"%": "{}", b">": "<>"}[sign]
            return ends[0] + ", ".join(map(text, value)) + ends[1]
        if value is None or sign == b"_":
            return "null"
        return repr(value)[1:] if sign in b"$=" else sign.decode() + value.decode("latin-1")

    whole = text(reply)
    return whole if limit is None or len(whole) <= limit else f"{whole[:limit]}… ({len(whole)} signs)"
