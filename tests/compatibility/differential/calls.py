"""Chooses the next command and how to send it: alone, in MULTI, or from Lua."""

import dataclasses
import re

import patterns
from replies import CONTAINERS, SCANS, Reference, in_any_order, same
from syntax import Writer
from words import Key, Words

DATA_GROUPS = {"string", "bitmap", "hyperloglog", "hash", "list", "set", "sorted-set", "geo", "stream", "generic"}
# Excluded here: these contact other servers, wait for replicas, or iterate over everything (data.py tests scans).
ELSEWHERE = {"migrate", "wait", "waitaof", "pfselftest", "pfdebug", "keyspace|delete", "keyspace|expire", *SCANS}
# Calls that create data. Without enough of them, most other calls would find nothing.
BUILDERS = """
set <k> <v>
hset <k> <m> <v> <m> <v> <m> <v>
rpush <k> <v> <v> <v>
sadd <k> <m> <m> <m>
zadd <k> <s> <m> <s> <m> <s> <m>
geoadd <k> <lon> <lat> <city> <lon> <lat> <m>
geoadd <k> 13.361389 38.115556 Palermo 15.087269 37.502669 Catania
zadd flat 0 <m> 0 <m> 0 <m>
xadd <k> <newid> <m> <v>
xadd <k> <newid> <m> <v>
expire <k> <far>
xgroup create <k> <group> 0|0|$ mkstream
xgroup create <k> <group> 0 mkstream
xreadgroup group <group> <c> streams <k> >
xreadgroup group <group> <c> count 3 streams <k> >
pfadd <k> <v> <v> <m> <m>
setbit <k> <bit> 1
set <k> <v>
""".strip().splitlines()
# Like patterns.PATTERNS, for a server that has the commands of Redis 8.8.
NEWER = """
increx <k> byint <n> lbound <i> ubound <n> ?saturate
increx <k> byfloat <f> ubound <i> ?saturate ex <far> ?enx
increx <k> ?persist
hexpire <k> <far> ?nx|xx|gt|lt fields 2 <m> <m>
hgetex <k> fields 2 <m> <m> persist
hgetex <k> fields 1 <m> ex <far>
hsetex <k> fields 2 <m> <v> <m> <v> ?fnx|fxx ex <far>
hsetex <k> fields 3 a 1 b 2 c 3 ?ex ?<far>
hpersist <k> fields 3 a|b a|b c
hgetex <k> pxat 1 fields 2 a|b a|c
hsetex <k> pxat 1 fields 1 a|d 1
set <k> <v> pxat 1 ?get
msetex 1 <k> <v> pxat 1
increx <k> pxat 1
zrank <k> <m> withscore
zrevrank <k> <m> withscore
zincrby <k> <lon> <m>
xread streams <x> \\x2b
eval cjson.decode_array_with_array_mt(true);return(cjson.encode(cjson.decode(ARGV[1]))) 0 <json>
eval return(redis.call('echo',ARGV[1]/ARGV[2])) 0 <n> 3|1e7|1e-7|-1
""".strip().splitlines()
# Calls that make keys expire soon, and a call that waits for the expiry.
DYING = """
set <k> <v> px 1|5|10
psetex <k> 1|5 <v>
pexpire <k> 1|5|10 ?gt|lt|xx|nx
getex <k> px 1|5
""".strip().splitlines()
PAUSE = ["BLPOP", "nobody", "0.05"]
SCRIPTS = ("return redis.call(unpack(ARGV))", "return redis.call(unpack(ARGV))",
           "local reply = redis.pcall(unpack(ARGV)) return reply",
           "redis.setresp(3) return redis.call(unpack(ARGV))")


@dataclasses.dataclass
class Step:
    """One call, or a whole transaction."""

    words: list
    about: list | None = None  # The words that select the comparison, if they differ from those sent.
    transaction: bool = False  # Then `words` is a list of calls.
    dying: bool = False  # The key expires within milliseconds, or already has.

    def wires(self):
        return [["MULTI"], *self.words, ["EXEC"]] if self.transaction else [self.words]

    def text(self):
        return "; ".join(" ".join(map(quoted, words)) for words in self.wires())

    def command(self):
        """Returns the words that select the comparison. For a transaction, they are those of its first call."""
        return self.words[0] if self.transaction else self.about or self.words

    def difference(self, theirs, ours):
        """Returns the first pair of differing replies, with the call that caused them."""
        for words, a, b in zip(self.wires(), theirs, ours):
            if not same(["multi"] if self.transaction else self.command(), a, b):
                if not self.transaction:
                    return self.command(), a, b
                if words != ["EXEC"] or not isinstance(a[1], list) or not isinstance(b[1], list):
                    return words, a, b
                for words, one, other in zip(self.words, a[1], b[1]):
                    if not same(words, one, other):
                        return words, one, other
        return None


def quoted(word):
    plain = word and all(" " < sign < "\x7f" and sign not in "\"'\\" for sign in word)
    return word if plain else '"' + word.encode("latin-1").decode("latin-1").encode("unicode_escape").decode(
    ).replace('"', '\\"') + '"'


class Calls:
    def __init__(self, seed, commands, missing=(), only=None, words=None):
        self.words = words or Words(seed)
        self.random, self.writer = self.words.random, Writer(self.words)
        self.commands, self.missing = commands, set(missing)
        self.patterns = {}
        for pattern in [*patterns.PATTERNS, *(NEWER if "increx" in commands else ())]:
            self.patterns.setdefault(self.command_of(pattern), []).append(pattern)
        self.only = only
        self.weights = {name: 1.0 for name, command in commands.items()
                        if command.group in DATA_GROUPS and name not in ELSEWHERE and name not in self.missing}
        self.weights |= {name: 0.5 for name in ("command|getkeys", "command|getkeysandflags") if not only}
        self.weights |= {name: 0.3 for name in ("del", "unlink", "getdel", "rename", "move")
                         if name in self.weights}
        if only:
            self.weights = {name: weight for name, weight in self.weights.items() if only(name)}
        self.builders = [line for line in BUILDERS if self.command_of(line) not in self.missing]
        self.used = {}

    @staticmethod
    def command_of(pattern):
        first, second, *_ = pattern.lower().split(" ") + [""]
        return f"{first}|{second}" if first in CONTAINERS and second.isalpha() else first

    def tire_of(self, name):
        """Chooses a command less often after its difference has been reported."""
        if name in self.weights:
            self.weights[name] *= 0.3

    def name(self):
        return self.random.choices(list(self.weights), list(self.weights.values()))[0]

    def one(self):
        """Returns a random call, usually a valid one."""
        if self.random.random() < 0.3 or not self.weights:  # --commands may select no data command.
            return self.from_pattern(self.random.choice(self.builders))
        name = self.name()
        self.used[name] = self.used.get(name, 0) + 1
        if name in self.patterns and self.random.random() < 0.5:
            words = self.from_pattern(self.random.choice(self.patterns[name]))
        else:
            words = self.write(name)
        if self.random.random() < 0.06:
            self.words.spoil(words)
        return tame(among_equal_scores(self.apart(words)))

    def apart(self, words):
        """Avoids repeating a TTL with GT or LT: the old deadline started earlier, so equal TTLs are no reliable tie."""
        lower = [word.lower() for word in words]
        compares = lower[0] in ("expire", "pexpire", "hexpire", "hpexpire") and {"gt", "lt"} & set(lower[3:])
        if compares and re.fullmatch(r"[1-9]\d{0,10}", words[2]):
            words[2] = str(int(words[2]) + self.random.randrange(10_000))
        return words

    def write(self, name):
        self.words.group = self.commands[name].group
        return self.writer.call(self.commands[name])

    def from_pattern(self, pattern):
        command = self.commands.get(self.command_of(pattern))
        self.words.group = command.group if command else None
        words = []
        for token in pattern.split(" "):
            self.words.expand(token, words)
        return words

    def may_wait(self, words):
        command = self.commands.get(words[0].lower())
        return command is not None and "blocking" in command.flags

    def suits_scripts(self, words: list[str]) -> bool:
        """Redis 7.0 refuses blocking commands in scripts."""
        return "eval" not in self.missing and (Reference.version >= (7, 2) or not self.may_wait(words))

    def batch(self, size):
        steps = []
        while len(steps) < size:
            steps += self.steps()
        return steps

    def steps(self):
        """Generates one call and the supporting steps that it needs."""
        if self.random.random() < 0.002 and "blpop" not in self.missing:
            yield Step(self.from_pattern(self.random.choice(DYING)), dying=True)
            yield Step(PAUSE)
        how = self.random.random()
        words = self.one()
        if how < 0.08 or self.may_wait(words):
            if not self.suits_scripts(words) or how < 0.06 or how > 0.6:
                yield from self.transaction(words)
                return
            how = 0.1
        if how < 0.16 and "eval" not in self.missing:
            yield Step(self.from_lua(words), about=words)
        else:
            yield Step(words)
        yield from self.aftermath(words)

    def from_lua(self, words):
        keys = [word for word in words if isinstance(word, Key)]
        # Lua reorders RESP3 maps.
        scripts = SCRIPTS[:-1] if words[0].lower() in ("xinfo", "xread", "xreadgroup") else SCRIPTS
        return ["EVAL", self.random.choice(scripts), str(len(keys)), *keys, *words]

    def transaction(self, words):
        inner = [words]
        # A call with a random outcome ends the transaction.
        while self.random.random() < 0.5 and not list(self.aftermath(inner[-1])):
            inner.append(self.one())
        yield Step(inner, transaction=True)
        yield from self.aftermath(inner[-1])

    @staticmethod
    def aftermath(words):
        """Yields cleanup for a call whose effect depends on randomness or the clock, and so differs between servers."""
        name = words[0].lower()
        if name == "spop" or name == "xadd" and "*" in words or in_any_order(words):
            # Words.spoil may have replaced the destination by a word that is no Key.
            stored = [word for option, word in zip(words, words[1:]) if option.lower() == "store"]
            yield Step(["DEL", "none", *(word for word in words if isinstance(word, Key) or word in stored)])


def among_equal_scores(words):
    """Lexicographic ranges are undefined if scores differ. All scores in the key "flat" are equal."""
    lower = [word.lower() for word in words]
    if not lower[0].endswith(("bylex", "lexcount")) and "bylex" not in lower:
        return words
    first = 2 if lower[0] == "zrangestore" else 1
    return [Key("flat") if at >= first and isinstance(word, Key) else word for at, word in enumerate(words)]


# Arguments that would make Redis allocate gigabytes: the argument's index, and the range to avoid.
GREEDY = {
    "srandmember": (2, -(2**63) + 1, -1000),
    "hrandfield": (2, -(2**63) + 1, -1000),
    "zrandmember": (2, -(2**63) + 1, -1000),
    "setbit": (2, 1 << 22, (1 << 32) - 1),
    "setrange": (2, 1 << 20, (1 << 29) - 1),
}


# Keys that expire within this many milliseconds make results depend on timing. DYING waits for its keys instead.
SOON = 60_000


def tame(words):
    for at, word in enumerate(words[:-1]):
        in_ms = word.lower() == "px" or at == 1 and words[0].lower() in ("psetex", "pexpire", "hpexpire")
        if in_ms and words[at + 1].isdigit() and 0 < int(words[at + 1]) < SOON:
            words[at + 1] = str(SOON)
        # Redis 8.0 takes a negative offset of a range for 0. Other versions return nothing.
        if Reference.version == (8, 0) and word.lower() == "limit" and words[0][:1] in "zZ":
            words[at + 1] = words[at + 1].removeprefix("-")
    # In a small list, Redis since 7.2 cuts LSET's index to 32 bits, and changes an element instead of refusing.
    if Reference.version >= (7, 2) and words[0].lower() == "lset" and len(words) > 2 and len(words[2]) > 9:
        words[2] = "1000000"
    # The record of an entry from 1970 has expired at once, but Redis keeps it until its next sweep.
    if words[0].lower() == "xidmprecord" and len(words) == 5 and re.fullmatch(r"\d{1,9}(-\d{1,9})?", words[4]):
        words[4] = "1000-1000"
    place, low, high = GREEDY.get(words[0].lower(), (0, 0, 0))
    if 0 < place < len(words):
        try:
            if low <= int(words[place]) <= high:
                words[place] = "-3" if low < 0 else "3"
        except ValueError:
            pass
    return words
