"""Sends every command of the server's table to full nodes in containers, in these forms:

  plain     as recipes.txt has it, to empty nodes; the only form whose replies are checked
  numbers   with a huge number in place of each number
  long      with long strings
  many      with very many arguments
  crowd     from all clients at once, who read late; their replies together are as large as the container
  large     on a value of a quarter of the container

It fails if a command has no recipe, a node dies or exceeds its container, an answer does not come, or memory stays
reserved. After a fault it continues with new nodes. It also prints each trial in which a node has closed a client.
"""

import argparse
import collections
import contextlib
import re
import resource
import sys
from collections.abc import Iterator

import crowd
import fixture
import recipes
import values
from fixture import MB
from full_nodes import FAR_KEY, FullNodes
from loomtools import resp
from loomtools.server import Server
from recipes import Form, Recipe

FORMS = ("plain", "numbers", "long", "many", "crowd", "large")
OTHER_PORTS = {"SENTINEL": "sentinel", **dict.fromkeys(("CLUSTER", "CLUSTERSCAN", "ASKING"), "redis-cluster")}
NEVER_ENDING = {"sync", "psync"}
# Each call works on all data or for a fixed, long time, so a whole crowd would take minutes.
COSTLY = {"pfselftest", "save", "cluster|verify", "lcs", "migrate", "debug"}


def forms_of(recipe: Recipe, options: argparse.Namespace) -> Iterator[Form]:
    limit = options.limit_mb * MB
    share = limit // options.clients
    clients = min(options.clients, 8) if recipe.names() & COSTLY else options.clients
    has_value = recipe.kind in values.KINDS
    yield Form("plain")
    for at in recipe.numbers():
        for number in 100_000, limit // 16, limit * 3 // 4, 2**32 - 8, 2**63 - 1, -limit, 1 - 2**62:
            yield Form(f"numbers: word {at} is {number}", number=(at, number))
    if "~" in recipe.text:
        # The first size is small enough to pass the parser of a full node, and to reach the handler.
        for size in [limit // 256, *([limit // 32, limit // 8, limit // 3] if recipe.is_heavy else [])]:
            yield Form(f"long: {size} bytes", padding=size)
    if "[" in recipe.words:
        for count in [limit >> 14, *([limit >> 9] if recipe.is_heavy and ";" not in recipe.words else [])]:
            yield Form(f"many: {count} times", repeats=count)
        group = "".join(recipe.words[recipe.words.index("["):recipe.words.index("]")])
        if has_value:
            yield Form("many: on a larger value", share, repeats=options.clients, padding=0 if "~" in group else share)
        elif ";" in group:
            yield Form("many: long commands", repeats=limit >> 16, padding=30_000)
    yield Form("crowd", share, clients, padding=share if recipe.is_heavy or recipe.trigger else 0)
    if has_value:
        size = limit // (64 if "$dump" in recipe.words else 4)  # A full node would refuse to dump more.
        yield Form("large", size)
        if options.nodes > 1 and "@" in recipe.words and "@new" in recipe.text:
            yield Form("large: across partitions", size, new_key=FAR_KEY)


class Walk:
    def __init__(self, options: argparse.Namespace, target: Server) -> None:
        self.options, self.target = options, target
        self.findings = fixture.Findings()
        self.crowd = crowd.Crowd(options.timeout, 2 * options.limit_mb * MB)
        self.peaks: dict[str, int] = {}
        self.seconds: dict[str, float] = {}
        self.outcomes: dict[str, collections.Counter[str]] = collections.defaultdict(collections.Counter)
        rows = [row for command in target.call("COMMAND") for row in command[9] or [command]]
        self.flags = {row[0].decode(): row[2] for row in rows}

    def plan(self) -> collections.deque[tuple[Recipe, Form]]:
        options = self.options
        known, exempt = recipes.read()
        for name in sorted(set(self.flags).difference(*(recipe.names() for recipe in known))):
            if not recipes.matches({name}, exempt):
                self.findings.add(name, "recipes.txt has neither a recipe nor an exemption")
        chosen = [recipe for recipe in known if recipes.matches(recipe.names(), options.commands)
                  and recipes.matches({recipe.kind}, options.kinds)
                  and (options.nodes > 1 or recipe.kind != "cluster" and recipe.words[0] not in OTHER_PORTS)]
        trials = [(recipe, form) for number, recipe in enumerate(chosen) for form in forms_of(recipe, options)
                  if (name := form.name.split(":")[0]) in options.forms
                  and (name == "plain" or (number + FORMS.index(name)) % options.every == 0)]
        # This order builds each large value as rarely as possible.
        return collections.deque(sorted(trials, key=lambda trial: (trial[1].name != "plain", trial[1].value_bytes)))

    @contextlib.contextmanager
    def new_nodes(self) -> Iterator[FullNodes]:
        options = self.options
        policy = ["--maxmemory-policy", "volatile-lhd"] if options.profile == "cache" else []
        cluster = {"view": "one-redis", "partitions": 3, "serves": ["sentinel", "redis-cluster"]}
        shape = cluster if options.nodes > 1 else {}
        with (fixture.contained(options, *policy, profile=options.profile, **shape) as fleet,
              contextlib.closing(self.crowd), contextlib.ExitStack() as stack):
            fixture.start(fleet)
            yield FullNodes(fleet, options, stack)

    def run(self) -> None:
        trials = self.plan()
        if not trials:
            self.findings.add("options", "they select nothing")
        while trials:
            title = ""
            try:
                with self.new_nodes() as nodes:
                    while trials:
                        recipe, form = trials.popleft()
                        title = f"{recipe}, {form.name}"
                        self.attempt(nodes, recipe, form, title)
            except fixture.FAILURES as error:
                if not title:
                    raise
                self.findings.add(title, error)

    def attempt(self, nodes: FullNodes, recipe: Recipe, form: Form, title: str) -> None:
        servers = nodes.fleet.servers
        try:
            nodes.hold(recipe.kind, form.value_bytes)
            known = {word: b"%d" % self.target.port if word == "$target" else nodes.provide(word, recipe.kind)
                     for word in recipe.words if re.fullmatch(r"\$\w+", word)}
            if form.name != "plain":
                nodes.fill()
        except fixture.FAILURES as error:
            raise RuntimeError(f"while preparing, after {next(reversed(self.peaks), 'the start')}: {error}") from error
        ports = nodes.fleet.ports_of(OTHER_PORTS.get(recipe.words[0], "")) or nodes.fleet.ports
        if recipe.kind == "keys" and recipe.words[0] in OTHER_PORTS:  # Other nodes would only redirect.
            ports = [nodes.fleet.leader_of("{k}").ports["redis-cluster"]]
        before = nodes.loop_seconds()
        if form.name == "plain":
            outcomes = self.check_replies(ports[0], recipe, known, title)
        else:
            outcomes = self.send(nodes, ports, recipe, form, known)
        if "$cursor" in known:  # An open cursor rightly keeps its reservation.
            with contextlib.suppress(resp.ReplyError):
                nodes.client.call("FT.CURSOR", "DEL", "i", known["$cursor"])
        nodes.check_reservations()
        self.seconds[title] = nodes.loop_seconds() - before
        self.peaks[title] = max(fixture.peak_of(node, self.options) for node in servers)
        for node in servers:
            node.reset_peak_rss()
        self.outcomes[form.name.split(":")[0]] += outcomes
        if self.options.verbose or outcomes["closed"] and "quit" not in recipe.names():
            print(f"{self.seconds[title]:.3f} s, {self.peaks[title] // MB} MB: {title}: {dict(outcomes)}", flush=True)
        only_reads = all("readonly" in self.flags[name] for name in recipe.names() & self.flags.keys())
        if not form.name.startswith("large") and (not only_reads or recipe.kind == "index"):
            nodes.held = None

    def check_replies(self, port: int, recipe: Recipe, known: dict[str, bytes], title: str) -> collections.Counter[str]:
        def check(kind: bytes, content: bytes) -> None:
            if kind == b"-" and not (recipe.error and recipe.error.encode() in content):
                self.findings.add(title, content.decode())

        for words in recipe.trigger, recipe.words:
            with resp.Connection(port, timeout=self.options.timeout) as client:
                for command in recipes.commands_of(words, Form("plain"), known):
                    client.send(*command)
                    if recipe.names() & NEVER_ENDING:
                        line = client.file.readline()
                        check(line[:1], line)
                    else:
                        resp.read_reply(client.file, check)
        return collections.Counter(["checked"])

    def send(self, nodes: FullNodes, ports: list[int], recipe: Recipe, form: Form,
             known: dict[str, bytes]) -> collections.Counter[str]:
        def before_reading() -> None:
            nodes.let_work()
            if recipe.trigger:
                self.crowd.ask(ports[:1], recipes.request_of(recipe.trigger, form, known), crowd.END)
                nodes.let_work()

        # Single clients take turns, so that they reach both leaders and nodes that forward.
        first = 0 if "$cursor" in known else len(recipe.text) + len(form.name)
        waits = form.clients > 1 or recipe.trigger or recipe.names() & NEVER_ENDING
        end = crowd.SENTINEL_END if recipe.words[0] == "SENTINEL" else crowd.END
        return self.crowd.ask([ports[(first + number) % len(ports)] for number in range(form.clients)],
                              recipes.request_of(recipe.words, form, known),
                              b"" if recipe.names() & NEVER_ENDING else end, before_reading if waits else None)

    def report(self) -> None:
        print(f"{len(self.peaks)} trials; the table has {len(self.flags)} commands. Outcomes by client:")
        for name, outcomes in self.outcomes.items():
            print(f"  {name}:", ", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common()))
        print(f"The highest peaks, in a container of {self.options.limit_mb} MB:")
        for title in sorted(self.peaks, key=self.peaks.__getitem__, reverse=True)[:5]:
            print(f"  {self.peaks[title] / MB:.0f} MB: {title}")
        for what, is_crowd in ("one client", False), ("a crowd", True):
            print(f"The most CPU time on the event loops, for {what}:")
            titles = [title for title in self.seconds if title.endswith("crowd") == is_crowd]
            for title in sorted(titles, key=self.seconds.__getitem__, reverse=True)[:8]:
                print(f"  {self.seconds[title] * 1000:.0f} ms: {title}")


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--profile", choices=("cache", "store"), default="cache")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--clients", type=int, default=500)
    parser.add_argument("--commands", nargs="+", default=["*"], help="patterns, such as 'json.*' or 'client|list'")
    parser.add_argument("--kinds", nargs="+", default=["*"], help="the kinds of values, as in recipes.txt")
    parser.add_argument("--forms", nargs="+", choices=FORMS, default=FORMS)
    parser.add_argument("--every", type=int, default=1, metavar="N", help="each enlarged form takes every Nth recipe")
    parser.add_argument("--verbose", action="store_true", help="print each trial")
    options = parser.parse_args()
    fixture.enter()
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    with fixture.spare_server(options) as target:  # MIGRATE sends its keys there.
        walk = Walk(options, target)
        walk.run()
    walk.report()
    return walk.findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
