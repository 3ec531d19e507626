"""Compares session and server commands: HELLO, MULTI, SUBSCRIBE, CLIENT, CONFIG, ACL ..."""

import pathlib

from calls import Step, tame
from findings import Difference
from replies import name_of, same
from wire import Connection, Lost, parse_all

PATTERNS = [line for line in pathlib.Path(__file__).with_name("sessions.txt").read_text().splitlines()
            if line and line[0] != "#"]
GROUPS = {"connection", "server", "transactions", "pubsub", "scripting", "cluster"}
# These stop the server, close other connections, disturb other comparisons, or never reply.
NEVER = {"shutdown", "debug", "monitor", "sync", "psync", "replconf", "replicaof", "slaveof", "failover",
         "module|load", "module|loadex", "module|unload", "client|kill", "client|pause", "client|reply",
         "config|set", "config|rewrite", "save", "bgsave", "bgrewriteaof", "restore-asking", "acl|setuser",
         "acl|save", "acl|load", "command", "command|info", "command|docs", "swapdb", "hotkeys|start"}
# Restores the state for the next round. A user that passes AUTH has all permissions, or the connection is dropped.
CLEAN = [["FUNCTION", "FLUSH"], ["SCRIPT", "FLUSH"], ["ACL", "DELUSER", "u1", "u2"],
         ["ACL", "LOG", "RESET"], ["SLOWLOG", "RESET"]]
SETTINGS = {"hz": "10", "maxmemory": "0", "maxmemory-policy": "noeviction", "notify-keyspace-events": ""}
# No other command changes what these restore. They are slow in a cluster, so they only follow a session that used them.
CLEANED_AFTER_USE = {"CONFIG", "FUNCTION"}
SESSIONS = 40
LEAVING = {"unsubscribe", "punsubscribe", "sunsubscribe"}  # Channels in the order of a hash table.


class Sessions:
    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings = pair, calls, findings
        self.random, self.compared = calls.random, 0
        self.unused: set[str] = set()
        known = [name for name in calls.commands if name not in calls.missing]
        self.patterns = [line for line in PATTERNS if calls.command_of(line) in known and pair.allows(line)]
        self.names = [name for name in known if calls.commands[name].group in GROUPS and name not in NEVER]
        if calls.only:
            self.patterns = [line for line in self.patterns if calls.only(calls.command_of(line))]
            self.names = [name for name in self.names if calls.only(name)]

    def round(self):
        if not self.names:
            return
        for _ in range(SESSIONS):
            self.protocol = self.random.choice((2, 3))
            steps = [Step(self.call()) for _ in range(self.random.randrange(1, 7))]
            if any(name_of(step.words) == "client|tracking" for step in steps):  # Redis forgets to invalidate.
                steps = [step for step in steps if step.words[0].lower() != "swapdb"]
            if any(name_of(step.words) == "script|debug" for step in steps):  # Its debugger garbles the replies.
                steps = [step for step in steps if not step.words[0].lower().startswith("eval")]
            steps = [step for step in steps if not self.enters_filler(step.words)]
            found = self.difference(steps)
            if found:
                self.findings.add(found, steps, self.difference, f"a session in RESP{self.protocol}")

    def enters_filler(self, words: list[str]) -> bool:
        """The filler differs between the servers, and must stay."""
        return words[0].lower() in ("select", "swapdb") and any(
            self.pair.is_filler(int(word)) for word in words[1:] if word.isascii() and word.isdigit())

    def call(self):
        if self.patterns and self.random.random() < 0.6:
            pattern = self.random.choice(self.patterns)
            words, name = self.calls.from_pattern(pattern), self.calls.command_of(pattern)
        else:
            name = self.random.choice(self.names)
            words = self.calls.write(name)
        self.calls.used[name] = self.calls.used.get(name, 0) + 1
        return tame(words)

    def converse(self, port: int, steps: list[Step]) -> dict[int, list]:
        return converse(port, self.protocol, steps)

    def difference(self, steps):
        """Finds the first call whose replies differ."""
        clean = [*self.pair.emptying(), *CLEAN, self.pair.restoring(SETTINGS)]
        self.pair.on_all_nodes([call for call in clean if call[0] not in self.unused])
        self.unused = CLEANED_AFTER_USE - {step.words[0].upper() for step in steps}
        self.compared += len(steps)
        theirs, ours = (self.converse(server.next_port(), steps) for server in self.pair.servers)
        for at in sorted(theirs.keys() | ours.keys()):
            a, b = theirs.get(at, []), ours.get(at, [])
            words = steps[min(at, len(steps) - 1)].words
            if name_of(words) in LEAVING:
                a, b = sorted(map(in_no_order, a)), sorted(map(in_no_order, b))
            if a != b and (len(a) != len(b) or not all(
                    same(words, *both) or same_in_exec(steps, *both) for both in zip(a, b))):
                return Difference.of(words, *((one[0] if len(one) == 1 else (b"*", one)) for one in (a, b)))
        return None


def same_in_exec(steps, a, b):
    """Whether two EXEC replies are equivalent. The marks assign each element to its step."""
    if not isinstance(a[1], list) or not isinstance(b[1], list) or len(a[1]) != len(b[1]):
        return False
    words = None
    for one, other in zip(a[1], b[1]):
        if one != other and (words is None or not (same(words, one, other) or is_intended(words, one, other))):
            return False
        number = mark_of(one)
        words = steps[number + 1].words if number is not None and number + 1 < len(steps) else None
    return True


def is_intended(words: list, theirs: tuple, ours: tuple) -> bool:
    return Difference.of(words, theirs, ours).reason() is not None


def mark_of(reply):
    """Returns the step that this PING reply marks, or None."""
    text = reply[1]
    is_mark = isinstance(text, bytes) and len(text) > 2 and text[:1] == text[-1:] == b"=" and text[1:-1].isdigit()
    return int(text[1:-1]) if is_mark else None


def in_no_order(reply):
    """Strips the number of remaining subscriptions from an unsubscribe reply."""
    return (reply[0], reply[1][:2]) if isinstance(reply[1], list) else reply


def converse(port, protocol, steps):
    """Returns the replies by step index. Within MULTI, they all arrive after EXEC."""
    connection = Connection(port, protocol)
    calls = []
    for at, step in enumerate(steps):
        calls += [step.words, ["PING", f"={at}="]]
    calls += [["CLIENT", "REPLY", "ON"], ["DISCARD"]]  # Ensures a final reply in any session state.
    try:
        replies = parse_all(connection.exchange(calls))
    except Lost as lost:
        replies = [*parse_all(lost.data), (b"!", str(lost).encode())]
    finally:
        connection.close()
    said, since = {}, []
    for reply in replies:
        mark = reply[1][1][1] if reply[0] in b"*>" and reply[1] and len(reply[1]) == 2 else reply[1]
        if isinstance(mark, bytes) and mark[:1] == mark[-1:] == b"=" and mark[1:-1].isdigit():
            said[int(mark[1:-1])], since = since, []
        else:
            since.append(reply)
    said[len(steps)] = since
    return said
