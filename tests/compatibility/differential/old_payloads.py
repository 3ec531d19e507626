"""Payloads in every encoding that Redis has ever written. payloads.py covers the current encodings."""

import functools
import struct

from calls import Step
from findings import Difference
from replies import kind_of_difference

POLYNOMIAL = 0x95AC9329AC4BC9B5
NEWEST = 10  # The version of Redis 7.0.


@functools.cache
def crc_of_byte(crc: int) -> int:
    for _ in range(8):
        crc = crc >> 1 ^ (POLYNOMIAL if crc & 1 else 0)
    return crc


def crc64(data):
    crc = 0
    for byte in data:
        crc = crc >> 8 ^ crc_of_byte(crc & 0xFF ^ byte)
    return crc


@functools.lru_cache
def sealed(value, version=NEWEST):
    payload = value + struct.pack("<H", version)
    return payload + struct.pack("<Q", crc64(payload))


def length(number):
    if number < 64:
        return bytes([number])
    if number < 16384:
        return struct.pack(">H", 0x4000 | number)
    return b"\x80" + struct.pack(">I", number)


def string(data):
    return length(len(data)) + data


def ziplist(elements):
    """Strings, and integers in each of their sizes."""
    body, before, last = b"", 0, 10
    for element in elements:
        entry = bytes([before]) if before < 254 else b"\xfe" + struct.pack("<I", before)
        if isinstance(element, int):
            if 0 <= element <= 12:
                entry += bytes([0xF1 + element])
            elif -128 <= element < 128:
                entry += b"\xfe" + struct.pack("<b", element)
            elif -(2**15) <= element < 2**15:
                entry += b"\xc0" + struct.pack("<h", element)
            elif -(2**23) <= element < 2**23:
                entry += b"\xf0" + struct.pack("<i", element)[:3]
            elif -(2**31) <= element < 2**31:
                entry += b"\xd0" + struct.pack("<i", element)
            else:
                entry += b"\xe0" + struct.pack("<q", element)
        elif len(element) < 64:
            entry += bytes([len(element)]) + element
        elif len(element) < 16384:
            entry += struct.pack(">H", 0x4000 | len(element)) + element
        else:
            entry += b"\x80" + struct.pack(">I", len(element)) + element
        last, before = 10 + len(body), len(entry)
        body += entry
    return struct.pack("<IIH", len(body) + 11, last, len(elements)) + body + b"\xff"


def zipmap(pairs):
    def size(data):
        return bytes([len(data)]) if len(data) < 254 else b"\xfe" + struct.pack("<I", len(data))

    body = b"".join(size(f) + f + size(v) + b"\x02" + v + b"??" for f, v in pairs)
    return bytes([min(len(pairs), 254)]) + body + b"\xff"


TEXTS = [b"a", b"", b"hello", b"x" * 70, b"y" * 300, b"z" * 17000]
NUMBERS = [0, 12, 13, -1, 127, -128, 1000, -30000, 70000, -8000000, 10**9, -(2**31), 2**40, -(2**63)]
PAIRS = [(b"f%d" % i, text) for i, text in enumerate(TEXTS[:5])]
SCORES = [(b"a", b"1"), (b"b", b"2.5"), (b"c", b"-7")]

VALUES = {
    "string": b"\x00" + string(b"hello"),
    "string of 8 bits": b"\x00\xc0\xf4",
    "string of 16 bits": b"\x00\xc1\x00\x80",
    "string of 32 bits": b"\x00\xc2\x00\x00\x00\x80",
    "string with a 32-bit length": b"\x00\x80\x00\x00\x00\x03abc",
    "string with a 64-bit length": b"\x00\x81" + bytes(7) + b"\x03abc",
    "compressed string": b"\x00\xc3\x05\x0a\x00a\xe0\x00\x00",
    "list": b"\x01" + length(len(TEXTS)) + b"".join(map(string, TEXTS)),
    "set": b"\x02" + length(len(TEXTS)) + b"".join(map(string, TEXTS)),
    "set of numbers": b"\x02\x03\xc0\x01\xc0\x02\xc0\x03",
    "sorted set, scores as text": b"\x03\x05" + b"".join(string(m) + string(s) for m, s in SCORES)
    + b"\x01d\xfe\x01e\xff",
    "hash": b"\x04" + length(len(PAIRS)) + b"".join(string(f) + string(v) for f, v in PAIRS),
    "sorted set": b"\x05\x02\x01a" + struct.pack("<d", 1.5) + b"\x01b" + struct.pack("<d", -3),
    "zipmap": b"\x09" + string(zipmap(PAIRS)),
    "list as a ziplist": b"\x0a" + string(ziplist(TEXTS + NUMBERS)),
    "intset of 16 bits": b"\x0b" + string(struct.pack("<IIhhh", 2, 3, -5, 0, 9)),
    "intset of 32 bits": b"\x0b" + string(struct.pack("<IIii", 4, 2, -70000, 70000)),
    "intset of 64 bits": b"\x0b" + string(struct.pack("<IIqq", 8, 2, -(2**40), 2**40)),
    "sorted set as a ziplist": b"\x0c" + string(ziplist([b"a", -7, b"b", 1, b"c", b"2.5"])),
    "hash as a ziplist": b"\x0d" + string(ziplist([x for pair in PAIRS for x in pair])),
    "hash of numbers as a ziplist": b"\x0d" + string(ziplist(NUMBERS)),
    "quicklist of ziplists": b"\x0e\x02" + string(ziplist(TEXTS)) + string(ziplist(NUMBERS)),
    "quicklist with a plain node": b"\x12\x01\x01" + string(b"plain"),
    # Malformed ones.
    "nothing": b"",
    "empty list": b"\x01\x00",
    "empty ziplist": b"\x0a" + string(ziplist([])),
    "member twice": b"\x02\x02\x01a\x01a",
    "score that is no number": b"\x05\x01\x01a" + struct.pack("<d", float("nan")),
    "module": b"\x07\x01\x02\x03",
    "unknown type": b"\x63\x01a",
    "string that is cut off": b"\x00\x20abc",
}


class OldPayloads:
    def __init__(self, pair, calls, findings):
        self.pair, self.findings, self.compared = pair, findings, 0
        self.missing = "restore" in calls.missing

    def round(self):
        if self.missing:
            return
        for self.name, value in VALUES.items():
            for version in (NEWEST, 6, 13):
                steps = [Step(["RESTORE", "old", "0", sealed(value, version).decode("latin-1")]),
                         Step(["DEBUG", "DIGEST-VALUE", "old"]), Step(["OBJECT", "ENCODING", "old"])]
                found = self.difference(steps)
                if found:
                    self.findings.add(found, steps, self.difference, "a value of an older Redis")

    def difference(self, steps):
        """Newer payload versions are relabelled for the reference. LoomCache goes by the value's type instead."""
        self.pair.flush()
        self.compared += len(steps)
        words = [step.words for step in steps]
        theirs, ours = self.pair.ask_each([list(map(readable, words)), words])
        if theirs == ours:
            return None
        kind = next(kind_of_difference(a, b) for a, b in zip(theirs, ours) if a != b)
        return Difference("restore", f"of {self.name}, {kind}", (b"*", theirs), (b"*", ours))


def readable(words):
    """The same call, with its payload in a version that the reference reads."""
    if words[0] != "RESTORE":
        return words
    payload = words[3].encode("latin-1")
    version = struct.unpack("<H", payload[-10:-8])[0]
    return [*words[:3], sealed(payload[:-10], min(version, NEWEST)).decode("latin-1")]
