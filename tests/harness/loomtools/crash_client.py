"""The program that writes, records every answer, and checks them (tests/harness/crash/)."""

import contextlib
import json
import os
import subprocess

from .server import ROOT


class LoadProgram:
    """A program that reads commands from standard input, and answers each with a line of JSON."""

    def __init__(self, command):
        self.program = command[0]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                        text=True)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with contextlib.suppress(BrokenPipeError):
            self.process.stdin.close()
        try:
            self.process.wait(timeout=5)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()

    def begin(self, action, *arguments):
        with contextlib.suppress(BrokenPipeError):  # finish() reports the failure.
            self.process.stdin.write(" ".join([action, *map(str, arguments)]) + "\n")
            self.process.stdin.flush()

    def finish(self):
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"{self.program} ended with {self.process.wait(5)}")
        return json.loads(line)

    def call(self, action, *arguments):
        self.begin(action, *arguments)
        return self.finish()

    def verify(self, action="verify", seconds=60):
        return self.call(action, seconds * 1000)


class CrashClient(LoadProgram):
    def __init__(self, nodes, preset="release", **options):
        program = os.path.join(ROOT, "build", preset, "tests", "crash_client")
        arguments = [program, "--nodes", nodes]
        for name, value in options.items():
            arguments += ["--" + name.replace("_", "-"), str(value)]
        super().__init__(arguments)
