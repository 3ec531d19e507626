"""Reads the contents of the servers key by key, in a form that does not depend on the encoding."""

from replies import is_error, pairs, without_clock

READ = {
    b"string": ["GET"],
    b"list": ["LRANGE", "0", "-1"],
    b"set": ["SMEMBERS"],
    b"hash": ["HGETALL"],
    b"zset": ["ZRANGE", "0", "-1", "WITHSCORES"],
    b"stream": ["XINFO", "STREAM", "FULL", "COUNT", "0"],
}


def reading(kind, key):
    words = READ[kind]
    return [*words[:2], key, *words[2:]] if words[0] == "XINFO" else [words[0], key, *words[1:]]


def canonical(kind, reply):
    if is_error(reply):
        return reply
    if kind == b"set":
        return sorted(item[1] for item in reply[1])
    if kind == b"hash":
        return pairs(reply[1])
    if kind == b"zset":
        return with_numbers(reply)
    return without_clock(reply) if kind == b"stream" else reply


def with_numbers(reply: tuple) -> list:
    """The members and scores of ZRANGE WITHSCORES, independent of how scores are printed."""
    items = [item for each in reply[1] for item in (each[1] if isinstance(each[1], list) else [each])]
    return [(member[1], repr(float(score[1]))) for member, score in zip(items[::2], items[1::2])]


def differing(pair):
    """Returns the first key that differs between the servers as (key, one, other), or None."""
    names = pair.keys()
    if names[0] != names[1]:
        key = min(set(names[0]) ^ set(names[1]))
        return key, *((b"+", b"there" if key in one else b"not there") for one in names)
    keys = names[0]
    if not keys:
        return None
    kinds = pair.ask([["TYPE", key] for key in keys])
    for key, one, other in zip(keys, *kinds):
        if one != other:
            return key, one, other
    kinds = [kind for _, kind in kinds[0]]
    known = [(key, kind) for key, kind in zip(keys, kinds) if kind in READ]
    calls = [call for key, kind in known for call in (reading(kind, key), ["PTTL", key])]
    theirs, ours = pair.exchange(calls)
    if theirs == ours:
        return None
    theirs, ours = pair.ask(calls)
    # One server may have run a call later by a whole exchange: both when it set a deadline, and when it read it.
    return first_difference(known, theirs, ours, 2 * pair.slowest_ms)


def first_difference(known, theirs, ours, lag_ms=0.0):
    for n, (key, kind) in enumerate(known):
        a, b = theirs[2 * n], ours[2 * n]
        if canonical(kind, a) != canonical(kind, b):
            return key, a, b
        a, b = theirs[2 * n + 1], ours[2 * n + 1]
        # tools/copy-from-redis slightly shortens deadlines near the largest possible time.
        if abs(int(a[1]) - int(b[1])) > lag_ms + (1500 if int(a[1]) < 1 << 62 else 10_000):
            return f"{key} (time to live)", a, b
    return None
