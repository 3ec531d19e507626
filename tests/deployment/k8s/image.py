"""What the Dockerfile says, as far as manifests must agree with it."""

import json
import os
import re

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
CLASSIC = {"FROM", "RUN", "COPY", "ADD", "ENV", "ARG", "WORKDIR", "VOLUME", "USER", "EXPOSE", "LABEL",
           "ENTRYPOINT", "CMD", "STOPSIGNAL"}
FLAGS = {"COPY": ("--from=", "--chown="), "ADD": ("--chown=",), "FROM": ()}


class Dockerfile:
    def __init__(self, text=None):
        if text is None:
            with open(os.path.join(ROOT, "Dockerfile"), encoding="utf-8") as file:
                text = file.read()
        self.text = text
        lines = [line for line in text.splitlines() if line and not line.startswith("#")]
        joined = re.sub(r"\\\n\s*", "", "\n".join(lines))
        self.instructions = [tuple(line.split(None, 1)) for line in joined.splitlines()]
        self.stages = []  # Instructions by stage.
        for word, rest in self.instructions:
            if word == "FROM":
                self.stages.append([])
            self.stages[-1].append((word, rest))

    def last(self, word):
        """The final stage's last instruction of that kind, or None."""
        found = [rest for name, rest in self.stages[-1] if name == word]
        return found[-1] if found else None

    @property
    def environment(self):
        pairs = [pair for word, rest in self.stages[-1] if word == "ENV" for pair in rest.split()]
        return dict(pair.split("=", 1) for pair in pairs)

    def faults(self):
        """What keeps it from building everywhere, or from running as Kubernetes wants it."""
        if re.search(r"^#\s*syntax\s*=", self.text, re.MULTILINE):
            yield "a syntax line asks for a builder that fetches its frontend"
        for word, rest in self.instructions:
            if word not in CLASSIC:
                yield f"{word} is not a classic instruction"
            if "<<" in rest:
                yield f"{word} {rest}: here-documents are not for every builder"
            for flag in re.findall(r"(?<!\S)--[a-z]+=?", rest) if word in FLAGS else ():
                if flag not in FLAGS[word]:
                    yield f"{word} {flag}: not for every builder"
            if word == "RUN" and rest.startswith("--"):
                yield f"RUN {rest}: mounts are not for every builder"
        if not re.fullmatch(r"[1-9]\d*:[1-9]\d*", self.last("USER") or ""):
            yield "USER is not a number other than root's, with its group"
        try:
            entrypoint = json.loads(self.last("ENTRYPOINT") or "")
        except ValueError:
            entrypoint = []
        if entrypoint != ["/usr/local/bin/loomcache"]:
            yield "the entrypoint is not the server itself, so that signals would not reach it"
