"""Compares blocked clients, which are served in arrival order when a command fills their key."""

import select

from calls import Step
from findings import Difference
from loomtools.wait import poll
from replies import same
from wire import FLUSHERS, Connection, Lost, parse_all

ROUNDS = 10
WAITING = """
blpop <k> <k> <secs>
brpop <k> <secs>
blmove <k> <k> left|right left|right <secs>
brpoplpush <k> <k> <secs>
blmpop <secs> 2 <k> <k> left|right ?count ?2
bzpopmin <z> <z> <secs>
bzpopmax <z> <secs>
bzmpop <secs> 1 <z> min|max ?count ?2
xread block <ms> streams <x> $
xread count 1 block <ms> streams <x> <x> $ 0-0
xreadgroup group g1 alice|bob block <ms> streams <x> >
xreadgroup group g1 carol count 1 block <ms> noack streams <x> >
""".strip().splitlines()
# Calls that may or may not unblock them.
FILLING = """
lpush <k> <v>
rpush <k> <v> <v> <v>
lpushx <k> <v>
rpoplpush <k> <k>
lmove <k> <k> left right
linsert <k> before a b
rename <k> <k>
renamenx <k> <k>
copy <k> <k> replace
sort <k> alpha store <k>
set <k> <v>
del <k>
del <z>
del <x>
flushall
swapdb 0 1
zadd <z> 1 a
zadd <z> 1 a 2 b 3 c
zincrby <z> 1 a
zunionstore <z> 1 <z>
zrangestore <z> <z> 0 -1
geoadd <z> 13.361389 38.115556 Palermo
xadd <x> 1-* f v
xadd <x> 2-* f v
xgroup create <x> g1 0 mkstream
xgroup create <x> g1 $ mkstream
xgroup destroy <x> g1
xgroup setid <x> g1 0
xtrim <x> maxlen 0
""".strip().splitlines()


def is_answered(waiter: Connection) -> bool:
    return bool(waiter.unread or select.select([waiter.socket], [], [], 0)[0])


def wait_for_disk(driver: Connection, waiters: list[Connection]) -> None:
    """Waits until each client is answered or blocked. Others may overtake a command whose value is being read.

    CLIENT LIST would not tell, because it shows a forwarded command as blocked from the start.
    """
    def have_run() -> bool:
        unanswered = sum(not is_answered(waiter) for waiter in waiters)
        return b"\nblocked_clients:%d\r" % unanswered in driver.ask("INFO", "clients")[1]
    poll(have_run, bool, 10)


class Waiting:
    def __init__(self, pair, calls, findings):
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0
        self.random = calls.random
        self.waiting, self.filling = (
            [line for line in lines if self.fits(calls.command_of(line))] for lines in (WAITING, FILLING))

    def fits(self, name):
        return name not in self.calls.missing and (
            not self.calls.only or self.calls.only(name) or name not in {self.calls.command_of(w) for w in WAITING})

    def round(self):
        if not self.waiting or "client|unblock" in self.calls.missing:
            return
        for _ in range(ROUNDS):
            steps = [self.step() for _ in range(self.random.randrange(3, 14))]
            found = self.difference(steps)
            if found:
                self.findings.add(found, steps, self.difference, "each that waits is a client", seconds=8)

    def step(self):
        """Returns a blocking call, or a call, transaction or script that may unblock one."""
        if self.random.random() < 0.45:
            return Step(self.write(self.random.choice(self.waiting)), about=[self.random.choice((2, 3))])
        calls = [self.write(self.random.choice(self.filling)) for _ in range(self.random.choice((1, 1, 1, 2, 3)))]
        # Redis wakes nobody if SORT replaces a value of another type.
        calls = [each for call in calls for each in ([["del", call[-1]], call] if call[0] == "sort" else [call])]
        if len(calls) > 1:
            return Step(calls, transaction=True)
        if self.random.random() < 0.1 and "eval" not in self.calls.missing:
            return Step(["EVAL", "return redis.call(unpack(ARGV))", "0", *calls[0]])
        return Step(calls[0])

    def write(self, pattern):
        name = self.calls.command_of(pattern)
        self.calls.used[name] = self.calls.used.get(name, 0) + 1
        choices = {"<k>": ["l1", "l2", "l3"], "<z>": ["z1", "z2"], "<x>": ["x1", "x2"], "<secs>": ["0", "30"],
                   "<ms>": ["0", "30000"], "<v>": list("abcdefgh")}
        words = []
        for token in pattern.split(" "):
            if token in choices:
                words.append(self.random.choice(choices[token]))
            else:
                self.calls.words.expand(token, words)
        return words

    def difference(self, steps):
        """Finds a step whose replies differ."""
        self.pair.flush()
        self.compared += len(steps)
        theirs, ours = (self.play(server.next_port(), steps) for server in self.pair.servers)
        for step, a, b in zip(steps, theirs, ours):
            if len(a) != len(b) or not all(same(step.words, *both) for both in zip(a, b)):
                words = step.words[-1] if step.transaction else step.words
                return Difference.of(words, *((one[0] if len(one) == 1 else (b"*", one)) for one in (a, b)))
        return None

    @staticmethod
    def play(port, steps):
        """Returns each step's final reply. Each blocking call has its own connection."""
        driver = Connection(port)
        said: list = [None] * len(steps)
        waiters = []
        try:
            for at, step in enumerate(steps):
                if step.about:  # A blocking call, with its protocol version.
                    waiter = Connection(port, step.about[0])
                    number = waiter.ask("CLIENT", "ID")[1].decode()
                    # The PONG shows that the server has also read the command after it.
                    waiter.send_all([["PING", "=before="], step.words])
                    waiter.read_until("=before=")
                    waiters.append((at, waiter, number))
                    if port in FLUSHERS:
                        wait_for_disk(driver, [each for _, each, _ in waiters])
                else:
                    said[at] = parse_all(driver.exchange(step.wires()))
            for at, waiter, number in waiters:
                step = steps[at]
                waiter.send_all([["PING", "=end="]])
                driver.ask("CLIENT", "UNBLOCK", number, "TIMEOUT" if len(step.words) % 2 else "ERROR")
                try:
                    said[at] = parse_all(waiter.read_until("=end="))
                except Lost as lost:
                    said[at] = [*parse_all(lost.data), (b"!", str(lost).encode())]
        except Lost as lost:
            return [one or [(b"!", str(lost).encode())] for one in said]
        finally:
            for connection in (driver, *(waiter for _, waiter, _ in waiters)):
                connection.close()
        return said
