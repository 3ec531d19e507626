"""Checks that what the manual names exists: links, paths, commands, settings, metrics and log messages."""

import re
from collections.abc import Iterator
from pathlib import Path

FOLDERS = "base|resp|raft|storage|discovery|server|tests|tools|k8s|docs"
PROGRAM_OPTIONS = {"help", "version", "check-config"}
NOT_SETTINGS = re.compile(r"seed-\d+|failpoints|binary|released")  # Other LOOMCACHE_ variables.
# Only the changelog has these, with the step to take.
REMOVED = {"pod-labels-master", "cluster-forward", "cluster-standalone", "cluster-require-proof", "cluster-features",
           "unused-features", *(f"k8s/overlays/{name}" for name in ("cache", "dev", "growing", "replicated"))}
INSTALLED = re.compile(r"tools/(admin|cluster|copy-from-redis|inspect)(?![\w/-])")  # As loomcache-NAME.
LINK = re.compile(r"\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)")


def lines_of(text: str) -> Iterator[tuple[int, str, str | None]]:
    """Each line with its number, and the language of its code block: None outside of one."""
    language = None
    for number, line in enumerate(text.splitlines(), 1):
        if line.lstrip().startswith("```"):
            language = line.strip()[3:] if language is None else None
        else:
            yield number, line, language


def anchors_of(text: str) -> set[str]:
    titles = (line.lstrip("# ") for _, line, language in lines_of(text) if language is None and line.startswith("#"))
    return {re.sub(r"[^\w -]", "", title.lower()).replace(" ", "-") for title in titles}


class Manual:
    def __init__(self, root: Path) -> None:
        self.root = root.resolve()
        patterns = "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md", "docs/**/*.md", "tests/bench/*.md"
        self.pages = [self.root / "README.md", *(page for each in patterns for page in sorted(self.root.glob(each)))]
        self.settings = set(re.findall(r'(?:\{|Other\()"([\w-]+)",', self._read("server/platform/config/*.cc")))
        self.settings -= REMOVED
        rows = re.findall(r'\.name = "([^"]+)"',
                          self._read("server/commands/docs/*_docs.cc", "server/families/**/*.cc"))
        self.commands = {name.upper().replace("|", " ") for name in rows}
        self.containers = {name.split()[0] for name in self.commands if " " in name}
        metrics = self._read("server/web/metrics/http_metrics*.cc", "server/info/memory_use.cc")
        self.metrics = set(re.findall(r'"([a-z_]+)"', metrics))
        # Adjacent string literals are joined, as the compiler does.
        self.product = re.sub(r'"\s+"', "", self._read("server/**/*", "storage/**/*", "raft/**/*", "discovery/*"))
        others = self._read("tools/**/*", "tests/run", "tests/harness/**/*",
                            "k8s/**/*", "tests/**/*.cc", "tests/**/*.h", "tests/**/*.toml", "CMake*",
                            "tests/CMake*", ".ci/*", "Dockerfile")
        self.words = set(re.findall(r"\w+(?:-\w+)*", self.product + others)) - REMOVED | self.commands

    def _read(self, *patterns: str) -> str:
        paths = (path for pattern in patterns for path in self.root.glob(pattern))
        return "\n".join(path.read_text(errors="replace") for path in paths if path.is_file() and path.suffix != ".pyc")

    def faults(self) -> list[str]:
        found = [f"{page.relative_to(self.root)}:{number}: there is no {missing}"
                 for page in self.pages for number, missing in self.missing_in(page, page.read_text())]
        return found + [f"{page.relative_to(self.root)}: no links lead here from README.md"
                        for page in sorted(set(self.pages) - self._reachable())]

    def _reachable(self) -> set[Path]:
        reached = self.pages[:1]
        for page in reached:
            targets = {(page.parent / path).resolve() for path, _ in LINK.findall(page.read_text())}
            reached += (targets & set(self.pages)) - set(reached)
        return set(reached)

    def missing_in(self, page: Path, text: str) -> Iterator[tuple[int, str]]:
        is_for_users = page.parents[1] == self.root / "docs" and page.parent.name not in ("internals", "development")
        in_messages = False
        previous = ""
        for number, line, language in lines_of(text):
            missing: list[str] = []
            if is_for_users:  # A user's page may name both forms in one line.
                missing += [f"tools/{name} in the package: write loomcache-{name}"
                            for name in INSTALLED.findall(line) if f"loomcache-{name}" not in line]
            if language is None:
                in_messages = line.startswith("|" if in_messages else "| message |")
                missing += self._links(page, line)
                for code in re.findall(r"`([^`]+)`", line):
                    missing += [*self._names(code), *self._code(code)]
                if in_messages:
                    messages = re.findall(r"`([^`]+)`", line.split("|")[1])
                    missing += [f"message {message}" for message in messages if message not in self.product]
            elif language == "conf":
                missing += [f"setting {name}" for name in re.findall(r"^[\w-]+", line) if name not in self.settings]
            elif line.endswith("\\"):
                previous += line
            else:
                missing += self._code(previous + line)
                previous = ""
            known = REMOVED if page.name == "CHANGELOG.md" else set()
            yield from ((number, what) for what in dict.fromkeys(missing) if what.partition(" ")[2] not in known)

    def _links(self, page: Path, line: str) -> Iterator[str]:
        for path, anchor in LINK.findall(line):
            target = page.parent / path if path else page
            if not target.exists():
                yield f"page {path}"
            elif anchor and anchor not in anchors_of(target.read_text()):
                yield f"heading {path}#{anchor}"

    def _names(self, code: str) -> Iterator[str]:
        """A first word that looks like a command or a setting must at least occur in the sources."""
        word = re.match(r"([A-Z]{3,}|[a-z]+(?:-[a-z]+)+|[a-z]+(?= (?:yes|no)$))(?: |$)", code)
        if word and word[1] not in self.words and not re.fullmatch(r"loomcache-.*", word[1]):
            yield f"name {word[1]}"

    def _code(self, code: str) -> Iterator[str]:
        for path in re.findall(rf"(?<![\w/.-])(?:{FOLDERS})/[\w./*-]*", code):
            if not any(self.root.glob(path.rstrip("."))):
                yield f"path {path}"

        for name in re.findall(r"tests/run ([a-z][a-z0-9-]+)(?![\w/])", code):
            if not any(self.root.glob(f"tests/harness/loomtools/commands/{name.replace('-', '_')}.*")):
                yield f"command tests/run {name}"

        commands = re.findall(r"redis-cli(?: -c| -\w \S+)* ([A-Z]+)\b", code)
        commands += [f"{first} {second}" for first, second in re.findall(r"\b([A-Z]+)(?= ([A-Z][A-Z-]+)\b)", code)
                     if first in self.containers]
        yield from (f"command {name}" for name in commands if name not in self.commands)

        settings = re.findall(r"CONFIG [GS]ET ([a-z][\w-]+)", code)
        settings += [name.lower().replace("_", "-") for name in re.findall(r"LOOMCACHE_(\w*[A-Z\d])\b", code)]
        for arguments in re.findall(r"(?:^loomcache|/loomcache|tools/run) (.*)", code):
            if not code.startswith(("kubectl", "sudo loomcache-", "python3 ", "tests/run ")):  # The options are theirs.
                settings += re.findall(r"--([\w-]+)", arguments)
        yield from (f"setting {name}" for name in settings
                    if name not in self.settings | PROGRAM_OPTIONS and not NOT_SETTINGS.fullmatch(name))

        for name in re.findall(r"\bloomcache_([a-z_]*[a-z])\b", code):
            if name not in self.metrics and f"loomcache_{name}" not in self.words:
                yield f"metric loomcache_{name}"
