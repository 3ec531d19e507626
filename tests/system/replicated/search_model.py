"""Random writes and queries for search, and the answers that a scan of all documents gives."""

import dataclasses
import fnmatch
import functools
import itertools
import json
import math
import random
import re
import struct
from collections.abc import Callable, Iterable
from typing import Any

from loomtools import resp

Command = tuple[object, ...]
Document = dict[str, Any]

PREFIXES = ("a:", "b:")
STEMS = {"run": "run", "runs": "run", "running": "run", "runner": "runner", "apple": "appl", "apples": "appl",
         "apply": "appli", "red": "red", "green": "green", "öl": "öl"}
WORDS = list(STEMS)
SYNONYMS = ("green", "apply")
LEFT_OUT = 13  # The FILTER of the indexes refuses this number.
TAGS = ["new", "news", "on sale", "x-1", "old"]
COLORS = ["cyan", "pink", "teal"]
NAMES = ["number", "color", "tags", "text", "title", "place", "vector"]
KM_PER_STEP = 11.12  # Places are a tenth of a degree apart, near the equator.
RADII_KM = (5, 13, 20, 28, 42)  # No place is near the edge of such a circle.


def definition(index: str) -> list[str]:
    """The indexes `hash` and `json` cover the same keys. Only exact queries use the field `graph`."""
    root, each = ("$.", "[*]") if index == "json" else ("", "")
    vector = "6 TYPE FLOAT32 DIM 4 DISTANCE_METRIC L2"
    return f"""FT.CREATE {index} ON {index} PREFIX 2 {" ".join(PREFIXES)} FILTER !(@number=={LEFT_OUT}) SCHEMA
        {root}number AS number NUMERIC SORTABLE {root}color AS color TAG INDEXMISSING {root}tags{each} AS tags TAG
        {root}text AS text TEXT {root}title AS title TEXT NOSTEM {root}place AS place GEO
        {root}vector AS vector VECTOR FLAT {vector} {root}vector AS graph VECTOR HNSW {vector}""".split()


def blob(vector: list[int]) -> bytes:
    return struct.pack(f"<{len(vector)}f", *vector)


def pairs(flat: list[Any]) -> dict[str, Any]:
    return {(name if isinstance(name, str) else name.decode()): value for name, value in zip(flat[::2], flat[1::2])}


def document_of(stored: list[bytes] | bytes) -> Document | None:
    """Takes the reply to HGETALL or JSON.GET. Returns None if a value does not fit the schema or its filter."""
    if isinstance(stored, bytes):
        document = {name: value for name, value in json.loads(stored).items() if value is not None}
    else:
        readers: dict[str, Callable[[bytes], object]] = {
            "number": lambda text: text if text == b"bad" else int(text),
            "tags": lambda text: [tag.strip() for tag in text.decode().split(",")],
            "vector": lambda data: struct.unpack(f"<{len(data) // 4}f", data)}
        document = {name: readers.get(name, bytes.decode)(value) for name, value in pairs(stored).items()}
    if not isinstance(document.get("number", 0), int) or len(document.get("vector", range(4))) != 4:
        return None
    if document.get("number") == LEFT_OUT:
        return None
    for name in "text", "title":
        document[f"{name} words"] = [word for word in re.findall(r"\w+", document.get(name, "").lower())
                                     if word != "the"]
    return document


class Writes:
    """`expiry_ms` is the longest of the short lifetimes, and `touched` has the keys that commands have named."""

    def __init__(self, chance: random.Random, keys: int) -> None:
        self.chance = chance
        self.keys = [f"{chance.choice(PREFIXES * 3 + ('outside:',))}{number}" for number in range(keys)]
        self.touched: set[str] = set()
        self.dumps: list[bytes] = []
        self.expiry_ms = 0

    def key(self) -> str:
        key = self.chance.choice(self.keys)
        self.touched.add(key)
        return key

    def value(self, name: str) -> Any:
        chance = self.chance
        is_bad = chance.random() < 0.03
        if name == "number":
            return "bad" if is_bad else chance.randint(-10, 30)
        if name == "color":
            return chance.choice(COLORS)
        if name == "tags":
            return [chance.choice((tag, tag.upper())) for tag in chance.choices(TAGS, k=chance.randint(1, 3))]
        if name == "place":
            return f"{chance.randint(-3, 3) / 10},{chance.randint(-3, 3) / 10}"
        if name == "vector":  # Sums of small integers are exact.
            return [chance.randint(-5, 5) for _ in range(3 if is_bad else 4)]
        words = chance.choices([*WORDS, "the", "Red", "ÖL"], k=chance.randint(1, 6))
        return chance.choice((" ", ", ", "-")).join(words)

    def names(self) -> list[str]:
        return self.chance.sample(NAMES, self.chance.choice((1, 2, 6, 7, 7)))

    def hset(self, key: str) -> Command:
        writers: dict[str, Callable[[Any], object]] = {"tags": " , ".join, "vector": blob}
        fields = [(name, writers.get(name, str)(self.value(name))) for name in self.names()]
        return "HSET", key, *(word for field in fields for word in field)

    def json_set(self, key: str) -> Command:
        return "JSON.SET", key, "$", json.dumps({name: self.value(name) for name in self.names()})

    def fill(self) -> list[Command]:
        self.touched.update(self.keys)
        return [self.chance.choice((self.hset, self.json_set))(key) for key in self.keys]

    def lifetime_ms(self) -> int:
        if self.chance.random() < 0.3:
            return 10_000_000
        lifetime_ms = self.chance.randint(1, 20)
        self.expiry_ms = max(self.expiry_ms, lifetime_ms)
        return lifetime_ms

    def expire_field(self, key: str, name: str) -> Command:
        """A bad value gets no deadline, because its key returns to the index only once the value is deleted."""
        if name not in ("number", "vector"):
            return "HPEXPIRE", key, self.lifetime_ms(), "FIELDS", 1, name
        return "HSETEX", key, "PX", self.lifetime_ms(), "FIELDS", 1, name, 3 if name == "number" else blob([1, 2, 3, 4])

    def script(self, key: str) -> Command:
        """The second key is not declared. If another partition has it, the script is undone and runs again."""
        ending = self.chance.choice(("", "error('failed')"))
        text = f"""if redis.call('type', KEYS[1]).ok == 'hash' then redis.call('hset', KEYS[1], 'number', ARGV[2])
                   else redis.call('del', KEYS[1]) end
                   redis.call('copy', KEYS[1], ARGV[1], 'replace') {ending}"""
        return "EVAL", text, 1, key, self.key(), self.value("number")

    def undone_script(self, key: str) -> Command:
        """Its writes leave the key as it was, whether they are undone or not."""
        text = """local old = redis.call('dump', KEYS[1])
                  if not old or redis.call('pttl', KEYS[1]) >= 0 then return end
                  redis.call('del', KEYS[1])
                  redis.call('hset', KEYS[1], 'color', 'pink', 'number', 7)
                  redis.call('exists', ARGV[1])
                  redis.call('restore', KEYS[1], 0, old, 'replace')"""
        return "EVAL", text, 1, key, self.key()

    def command(self) -> Command:
        chance, key, name = self.chance, self.key(), self.chance.choice(NAMES)
        kinds: list[tuple[int, Callable[[], Command]]] = [
            (8, lambda: self.hset(key)),
            (6, lambda: self.json_set(key)),
            (2, lambda: ("HDEL", key, *self.names())),
            (1, lambda: ("HINCRBY", key, "number", 1)),
            (3, lambda: ("JSON.SET", key, f"$.{name}", json.dumps(chance.choice((self.value(name), None))))),
            (1, lambda: ("JSON.DEL", key, f"$.{name}")),
            (1, lambda: ("JSON.ARRAPPEND", key, "$.tags", json.dumps(chance.choice(TAGS)))),
            (2, lambda: (chance.choice(("DEL", "UNLINK")), key)),
            (1, lambda: ("SET", key, "a string")),
            (1, lambda: ("RENAME", key, self.key())),
            (2, lambda: ("COPY", key, self.key(), "REPLACE")),
            (2, lambda: ("RESTORE", key, 0, chance.choice(self.dumps), "REPLACE") if self.dumps else ("DEL", key)),
            (2, lambda: ("PEXPIRE", key, self.lifetime_ms())),
            (3, lambda: self.expire_field(key, name)),
            (1, lambda: ("PERSIST", key)),
            (1, lambda: self.script(key)),
            (1, lambda: self.undone_script(key))]
        return chance.choices([make for _, make in kinds], [weight for weight, _ in kinds])[0]()

    def batch(self, count: int) -> list[Command]:
        commands: list[Command] = []
        while len(commands) < count:
            is_transaction = self.chance.random() < 0.1
            commands += [("MULTI",), self.command(), self.command(), ("EXEC",)] if is_transaction else [self.command()]
        return commands


@dataclasses.dataclass
class Filter:
    text: str
    holds: Callable[[Document], bool]
    options: Command = ()  # Of FT.SEARCH, with the same effect as the text.


@dataclasses.dataclass
class Question:
    command: Command
    read: Callable[[Any, resp.Connection], object]  # Takes the reply.
    expect: Callable[[dict[str, Document]], object]  # Takes the documents of the index.


def squared_distance(document: Document, vector: list[int]) -> float:
    return sum((a - b) ** 2 for a, b in zip(document["vector"], vector)) if "vector" in document else math.inf


@functools.cache
def edits_between(a: str, b: str) -> int:
    if not a or not b:
        return len(a + b)
    return min(edits_between(a[1:], b) + 1, edits_between(a, b[1:]) + 1, edits_between(a[1:], b[1:]) + (a[0] != b[0]))


def finds(wanted: str, name: str, word: str) -> bool:
    """Whether a word of a query matches a word in the field `name`."""
    return {wanted, word} <= {*SYNONYMS} or (wanted == word if name == "title" else STEMS[wanted] == STEMS.get(word))


def are_near(document: Document, operands: list[list[str]], slop: int, in_order: bool) -> bool:
    """Each operand is a list of alternatives."""
    words = [(name, word) for name in ("text", "title") for word in document[f"{name} words"]]
    positions = [[at for at, word in enumerate(words) if any(finds(wanted, *word) for wanted in operand)]
                 for operand in operands]
    return any(max(choice) - min(choice) < len(choice) + slop and (not in_order or list(choice) == sorted({*choice}))
               for choice in itertools.product(*positions))


def ordered(documents: dict[str, Document], name: str, descends: bool) -> list[str]:
    """Ties go by the key, and documents without the field come last."""
    def value(key: str) -> Any:
        return documents[key][name] if name == "number" else documents[key][name].lower()
    keys = sorted(documents)
    return (sorted((key for key in keys if name in documents[key]), key=value, reverse=descends)
            + [key for key in keys if name not in documents[key]])


def hits_with(name: str) -> Callable[[Any, resp.Connection], object]:
    """Reads the total, and each key with the number in its field `name`."""
    return lambda reply, _: (reply[0], [(key.decode(), float(pairs(fields)[name]) if fields else None)
                                        for key, fields in zip(reply[1::2], reply[2::2])])


class Questions:
    def __init__(self, chance: random.Random) -> None:
        self.chance = chance

    def vector(self) -> list[int]:
        return [self.chance.randint(-5, 5) for _ in range(4)]

    def tags(self) -> Filter:
        tags = self.chance.sample(TAGS, self.chance.randint(1, 2))
        text, pattern = self.chance.choice((
            ("|".join(re.sub(r"\W", r"\\\g<0>", tag.title()) for tag in tags), "|".join(tags)), ("ne*", "ne.*"),
            ("w'?E*'", ".e.*"), ("w'o* s?le' | w'?-?'", "on sale|x-1")))
        return Filter(f"@tags:{{{text}}}",
                      lambda document: any(re.fullmatch(pattern, tag.lower()) for tag in document.get("tags", ())))

    def color(self) -> Filter:
        color = self.chance.choice([*COLORS, None])
        return Filter(f"@color:{{{color}}}" if color else "ismissing(@color)", lambda each: each.get("color") == color)

    def numbers(self) -> Filter:
        low = self.chance.randint(-12, 25)
        high = low + self.chance.randint(0, 20)
        text, least, most = self.chance.choice((
            (f"{low} {high}", low, high), (f"({low} ({high}", low + 1, high - 1), (f"-inf ({high}", -99, high - 1),
            (f"{low} +inf", low, math.inf)))
        return Filter(f"@number:[{text}]", lambda document: least <= document.get("number", math.nan) <= most,
                      ("FILTER", "number", *text.split()))

    def circle(self) -> Filter:
        x, y, radius = self.chance.randint(-3, 3), self.chance.randint(-3, 3), self.chance.choice(RADII_KM)
        return Filter(f"@place:[{x / 10} {y / 10} {radius} km]", lambda document: "place" in document and math.dist(
            (x, y), [10 * float(part) for part in document["place"].split(",")]) * KM_PER_STEP <= radius,
            ("GEOFILTER", "place", x / 10, y / 10, radius, "km"))

    def in_text(self, text: str, holds: Callable[[str, list[str]], bool]) -> Filter:
        scope, names = self.chance.choice((("@text:", ["text"]), ("@title:", ["title"]), ("", ["text", "title"])))
        return Filter(scope + text, lambda document: any(holds(name, document[f"{name} words"]) for name in names))

    def word(self) -> Filter:
        word = self.chance.choice(WORDS)
        return self.in_text(self.chance.choice((word, word.upper())),
                            lambda name, words: any(finds(word, name, each) for each in words))

    def misspelled(self, letters: str) -> str:
        word = self.chance.choice(WORDS)
        for _ in range(self.chance.randint(1, 3)):
            at = self.chance.randint(0, len(word))
            word = word[:at] + self.chance.choice(letters) + word[at + self.chance.randint(0, 2):]
        return word

    def fuzzy_word(self) -> Filter:
        word, edits = self.misspelled("enrö"), self.chance.randint(1, 3)
        return self.in_text("%" * edits + word + "%" * edits,
                            lambda _, words: any(edits_between(word, each) <= edits for each in words))

    def wildcard(self) -> Filter:
        pattern = self.misspelled("*?")
        return self.in_text(f"w'{pattern}'", lambda _, words: bool(fnmatch.filter(words, pattern)))

    def near_words(self) -> Filter:
        operands = [self.chance.sample(WORDS, self.chance.randint(1, 2)) for _ in range(self.chance.randint(2, 3))]
        slop, in_order = self.chance.randint(0, 3), self.chance.random() < 0.5
        text = " ".join(f"({'|'.join(operand)})" for operand in operands)
        return Filter(f"({text})=>{{$slop: {slop}; $inorder: {in_order}}}",
                      lambda document: are_near(document, operands, slop, in_order))

    def part_of_word(self) -> Filter:
        text = self.chance.choice(("ru*", "runn*", "apple*", "gr*", "zz*", "*ing", "*es", "*nn*", "*re*"))
        pattern = re.compile(text.replace("*", ".*"))
        return self.in_text(text, lambda _, words: any(map(pattern.fullmatch, words)))

    def phrase(self) -> Filter:
        phrase = " ".join(self.chance.choices(WORDS, k=self.chance.choice((1, 2, 2, 2, 3))))
        return self.in_text(f'"{phrase}"', lambda _, words: f" {phrase} " in f" {' '.join(words)} ")

    def filter(self, depth: int = 0) -> Filter:
        kind = self.chance.choice(("all", "any", "any", "not", "optional", *["leaf"] * (2 + 4 * depth)))
        if kind == "leaf" or depth == 3:
            return self.chance.choice((self.tags, self.color, self.numbers, self.circle, self.word, self.part_of_word,
                                       self.phrase, self.fuzzy_word, self.wildcard, self.near_words))()
        parts = [self.filter(depth + 1) for _ in range(self.chance.randint(2, 3))]
        if kind == "not":
            return Filter(f"-({parts[0].text})", lambda document: not parts[0].holds(document))
        if kind == "optional":
            return Filter(f"({parts[0].text} ~({parts[1].text}))", parts[0].holds)
        joint, test = (" ", all) if kind == "all" else (" | ", any)
        return Filter(f"({joint.join(part.text for part in parts)})",
                      lambda document: test(part.holds(document) for part in parts))

    def all_keys(self, index: str, query: str) -> Question:
        return Question(("FT.SEARCH", index, query, "NOCONTENT", "LIMIT", 0, 100_000),
                        lambda reply, _: (reply[0], sorted(key.decode() for key in reply[1:])),
                        lambda documents: (len(documents), sorted(documents)))

    def narrowed(self, index: str, query: str) -> Question:
        question, extra = self.all_keys(index, query), self.chance.choice((self.numbers, self.circle))()
        scorer = self.chance.choice(("TFIDF", "TFIDF.DOCNORM", "DISMAX", "DOCSCORE", "BM25", "BM25STD.NORM"))
        return Question((*question.command, *extra.options, "SCORER", scorer), question.read, lambda documents: (
            question.expect({key: document for key, document in documents.items() if extra.holds(document)})))

    def tag_values(self, index: str) -> Question:
        return Question(("FT.TAGVALS", index, "tags"), lambda reply, _: reply, lambda documents: sorted(
            {tag.lower().encode() for document in documents.values() for tag in document.get("tags", ())}))

    def contents(self, index: str, query: str) -> Question:
        def read(reply: Any, _: resp.Connection) -> object:
            return [(key.decode(), document_of(pairs(fields)["$"] if index == "json" else fields))
                    for key, fields in zip(reply[1::2], reply[2::2])]
        return Question(("FT.SEARCH", index, query, "SORTBY", "color"), read,
                        lambda documents: [(key, documents[key]) for key in ordered(documents, "color", False)[:10]])

    def page(self, index: str, query: str) -> Question:
        name, order = self.chance.choice(("number", "number", "color", "title")), self.chance.choice(("ASC", "DESC"))
        first, count = self.chance.choice((0, 0, 3, 20)), self.chance.choice((0, 1, 7, 50))
        return Question(
            ("FT.SEARCH", index, query, "SORTBY", name, order, "RETURN", 1, "number", "LIMIT", first, count),
            hits_with("number"), lambda documents: (len(documents), [
                (key, documents[key].get("number"))
                for key in ordered(documents, name, order == "DESC")[first:first + count]]))

    def by_distance(self, documents: dict[str, Document], vector: list[int]) -> list[tuple[str, float]]:
        hits = sorted((squared_distance(each, vector), key) for key, each in documents.items() if "vector" in each)
        return [(key, distance) for distance, key in hits]

    def nearest(self, index: str, query: str) -> Question:
        vector, count = self.vector(), self.chance.choice((1, 5, 30))
        field = self.chance.choice(("@vector $v", "@graph $v HYBRID_POLICY ADHOC_BF"))

        def expect(documents: dict[str, Document]) -> object:
            hits = self.by_distance(documents, vector)[:count]
            return len(hits), hits[:20]
        return Question(("FT.SEARCH", index, f"({query})=>[KNN {count} {field} AS far]", "RETURN", 1, "far",
                         "LIMIT", 0, 20, "PARAMS", 2, "v", blob(vector)), hits_with("far"), expect)

    def within(self, index: str, query: str) -> Question:
        vector, radius = self.vector(), self.chance.randint(0, 60)
        sphere = f"@{self.chance.choice(('vector', 'graph'))}:[VECTOR_RANGE {radius} $v]=>{{$YIELD_DISTANCE_AS: far}}"

        def expect(documents: dict[str, Document]) -> object:
            hits = [hit for hit in self.by_distance(documents, vector) if hit[1] <= radius]
            return len(hits), hits[:10]
        return Question(("FT.SEARCH", index, f"{sphere} ({query})", "RETURN", 1, "far", "SORTBY", "far",
                         "PARAMS", 2, "v", blob(vector)), hits_with("far"), expect)

    def groups(self, index: str, query: str) -> Question:
        def expect(documents: dict[str, Document]) -> object:
            groups: dict[bytes | None, tuple[int, int]] = {}
            for document in documents.values():
                color = document["color"].encode() if "color" in document else None
                count, total = groups.get(color, (0, 0))
                groups[color] = count + 1, total + document.get("number", 0)
            return groups
        return Question(
            ("FT.AGGREGATE", index, query, *"GROUPBY 1 @color REDUCE COUNT 0 AS n REDUCE SUM 1 @number AS sum".split()),
            lambda reply, _: {row["color"]: (int(row["n"]), int(row["sum"])) for row in map(pairs, reply[1:])}, expect)

    def cursor(self, index: str, query: str) -> Question:
        def read(reply: Any, client: resp.Connection) -> object:
            rows = reply[0][1:]
            while reply[1] != 0:
                reply = client.call("FT.CURSOR", "READ", index, reply[1])
                rows += reply[0][1:]
            return sorted(pairs(row)["__key"].decode() for row in rows)
        return Question(("FT.AGGREGATE", index, query, "LOAD", 1, "@__key", "WITHCURSOR", "COUNT", 17), read, sorted)

    def about(self, index: str, condition: Filter, make: Callable[[str, str], Question]) -> Question:
        question = make(index, condition.text)
        return Question((*question.command, "DIALECT", 2), question.read, lambda documents: question.expect(
            {key: document for key, document in documents.items() if condition.holds(document)}))

    def batch(self, count: int) -> Iterable[Question]:
        """It begins with the list of all keys in each index."""
        everything = Filter("*", lambda _: True)
        for index in "hash", "json":
            yield self.about(index, everything, self.all_keys)
        yield self.tag_values(self.chance.choice(("hash", "json")))
        for _ in range(count):
            yield self.about(self.chance.choice(("hash", "json")),
                             everything if self.chance.random() < 0.1 else self.filter(),
                             self.chance.choice((self.all_keys, self.all_keys, self.contents, self.page, self.nearest,
                                                 self.within, self.groups, self.cursor, self.narrowed)))
