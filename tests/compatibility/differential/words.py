"""Generates arguments: keys, numbers at their limits, and binary strings."""

import random

import patterns

# Keys that usually hold the type that a command group expects. Any command may get any of them.
POOLS = {
    "string": ("str1", "str2"),
    "bitmap": ("str2", "bits"),
    "hyperloglog": ("hll1", "hll2"),
    "hash": ("hash1", "hash2"),
    "list": ("list1", "list2"),
    "set": ("set1", "set2"),
    "sorted-set": ("zset1", "zset2", "set1"),
    "geo": ("geo1", "geo2"),
    "stream": ("stream1", "stream2"),
}
ANY_KEY = sorted({key for pool in POOLS.values() for key in pool} | {"key1", "key2", "none"})

# The word kinds that name keys, with their groups. None means the command's own group.
KEYS = {"k": None, "h": "hyperloglog", "g": "geo", "x": "stream"}

CHOICES = {
    "wait": ["0.01", "0.001", "x", "-1", "", "1e400", "0.01"],
    "soon": ["5", "50", "200", "300"],
    "km": ["100", "0", "200.5", "5000", "1000", "300", "20000", "1", "1e10", "700"],
    "odd": ["-1", "x", "nan", "", "181", "-85.06", "inf", "1e400"],
    "lon": ["13.361389", "15.087269", "2.35", "-180", "180", "0", "-0.1276", "14", "12.75"],
    "lat": ["38.115556", "37.502669", "48.85", "85.05112878", "0", "51.507351", "37", "38.5"],
    "city": ["Palermo", "Catania", "Paris", "London", "edge", "none"],
    # Avoid 2^24 to 2^32: both servers would allocate and send that many bits.
    "bit": ["0", "1", "7", "8", "100", "1000", "13", "2", "5", "-1", "x", "4294967296", str(2**63 - 1)],
    "bits": ["u8", "i8", "u1", "i64", "u63", "i5", "i16", "u8", "u4", "i1", "u64", "i65", "u0", "x"],
    "digest": ["e6c632b61e964e1f", "9555e8555c62dcfd", "0000000000000000", "x"],  # Of "a" and of "hello".
    "json": ["[]", "{}", '{"a":[ ],"b":[{},[[]],null]}', '["]","\\\\",[],"\\"[]"]', "[1,]", "[[]", "3"],
    "binary": ["\x00", "\xff\xfe\x00", "a\x00b", "\xc3\xa9", "\r\n", "\x80" * 5],
    # Payloads from Redis 7.0.15: two strings, a list, a hash, two sets, a sorted set, a stream with a group.
    "dump": [
        "\x00\x05hello\n\x00cr\xdfve4 \n",
        "\x00\xc0\x0c\n\x00<*\xf8Q\\\x04\xbc\xd5",
        "\x12\x01\x02\x0f\x0f\x00\x00\x00\x03\x00\x81a\x02\x81b\x02\x07\x01\xff\n\x00\xa4\xd5}\x13~\x93C\x9c",
        "\x10\x12\x12\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x81x\x02\xff\n\x00x\x07Lk\xd9\xd7\x05\x1f",
        "\x0b\x0c\x02\x00\x00\x00\x02\x00\x00\x00\x01\x00\x02\x00\n\x00oy8\xb14\xeb .",
        "\x02\x02\x01b\x01a\n\x00u\xd9\x9d\x83^\xf8_e",
        "\x11\x14\x14\x00\x00\x00\x04\x00\x81a\x02\x01\x01\x81b\x02\x832.5\x04\xff\n\x00\xd4Ln\xa4\xf6D\xd9\xd7",
        "\x13\x01\x10\x00\x00\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00\x00\x01\x1d\x1d\x00\x00\x00\n\x00"
        "\x01\x01\x00\x01\x01\x01\x81f\x02\x00\x01\x02\x01\x00\x01\x00\x01\x81v\x02\x04\x01\xff\x01\x01\x01\x01"
        "\x01\x00\x00\x01\x01\x02g1\x00\x00\x81\xff\xff\xff\xff\xff\xff\xff\xff\x00\x00\n\x008\x1d\x88\x84\xdd"
        "\x92\xbe\x1d",
    ],
    "library": ["#!lua name=lib1\nredis.register_function('f1', function(keys, args) return #keys end)",
                "#!lua name=lib2\nredis.register_function{function_name='f2', flags={'no-writes'},"
                " callback=function(keys, args) return redis.call('get', keys[1]) end}",
                "#!lua name=lib1\n", "#!lua\n", "return 1", "#!js name=a\n", "#!lua name=lib3\nfoo("],
}


class Key(str):
    """A word that names a key. Cluster tests prefix it with a hash tag."""


class Words(patterns.Generator):
    def __init__(self, seed):
        super().__init__(seed)
        self.random = random.Random(seed)
        self.group = None  # The group of the command being generated.

    def word(self, kind):
        if kind in KEYS:
            pool = POOLS.get(KEYS[kind] or self.group or "", ANY_KEY)
            return Key(self.random.choice(pool if self.random.random() < 0.85 else ANY_KEY))
        if kind in ("km", "lon", "lat") and self.random.random() < 0.02:
            kind = "odd"
        if kind in ("lon", "lat") and self.random.random() < 0.9:  # Members at equal coordinates have no fixed order.
            return f"{self.random.uniform(-85, 85):.6f}"
        if kind in CHOICES:
            return self.random.choice(CHOICES[kind])
        return super().word(kind)

    def expand(self, token, words):
        token = token.replace("\\x20", " ")
        if token == "\\x2b":
            words.append("+")
        elif token in ("flat", "none"):
            words.append(Key(token))
        elif token.startswith(("#", "(")) and token.endswith(">"):
            part = []
            super().expand(token[1:], part)
            words += [token[0] + part[0]]
        else:
            super().expand(token, words)
