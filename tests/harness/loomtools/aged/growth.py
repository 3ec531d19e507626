"""Many commands that each take a few bytes, up to more than the whole memory.

Up to a tenth of the memory, the replies are those of Redis. Beyond it the server may answer OOM, but must go on.
"""

import dataclasses
import random
import re

from .. import resp
from .scene import DEADLINE_MS, END, END_REPLY, Finding, Inconclusive, Scene
from .servers import Role
from .values import MB, any_magnitude

NUMBER = "########"  # Stands for the number of the step.
PAGE = f"XREADGROUP GROUP {NUMBER} worker COUNT 100 STREAMS key >"
STREAM = ("XGROUP CREATE key group 0 MKSTREAM", *(f"XADD key {number} n 1" for number in range(1, 1001)))
TEXT = "x" * 100


@dataclasses.dataclass(frozen=True)
class Pattern:
    step_bytes: int  # About what a step takes in Redis, over all phases.
    phases: tuple[tuple[str, ...], ...]  # A phase runs all its steps, or until OOM, before the next begins.
    setup: tuple[str, ...] = ()


PATTERNS = {
    "deadlines of keys": Pattern(200, ((f"SET key:{NUMBER} {TEXT}",), (f"PEXPIREAT key:{NUMBER} {DEADLINE_MS}",))),
    "deadlines of fields": Pattern(200, ((f"HSET key {NUMBER} {TEXT}",),
                                         (f"HPEXPIREAT key {DEADLINE_MS} FIELDS 1 {NUMBER}",))),
    "longer names": Pattern(400, ((f"SET {{k}}{NUMBER} {TEXT}",), (f"RENAME {{k}}{NUMBER} {{k}}{NUMBER}{TEXT * 2}",))),
    "pending entries": Pattern(100_000, ((f"XGROUP CREATE key {NUMBER} 0",), (PAGE,) * 10), STREAM),
    "consumers": Pattern(400, ((f"XREADGROUP GROUP group {NUMBER}{TEXT} STREAMS key 0",),), STREAM),
    "appended bytes": Pattern(1000, ((f"APPEND key {TEXT * 10}",),)),
    "queued elements": Pattern(420, ((f"RPUSH key {NUMBER}{TEXT * 4}",),)),
    "scores": Pattern(220, ((f"ZINCRBY key 1 {NUMBER}{TEXT}",),)),
}


def encoded(lines: tuple[str, ...]) -> bytes:
    return b"".join(resp.encode(line.split()) for line in lines)


def unparsed_replies(client: resp.Connection, request: bytes) -> bytes:
    client.socket.sendall(request + END)
    data = bytearray()
    while not data.endswith(END_REPLY):
        if not (more := client.file.read1(1 << 16)):
            raise resp.Incomplete("the server closed the connection")
        data += more
    return bytes(data)


def errors_in(replies: bytes) -> set[bytes]:
    return set(re.findall(rb"\n-([^\r]*)", b"\n" + replies))


class Growth:
    def __init__(self, chance: random.Random, memory: int, _: Role) -> None:
        self.name = chance.choice(list(PATTERNS))
        self.pattern = PATTERNS[self.name]
        steps_max = 3 * memory // 2 // self.pattern.step_bytes
        self.steps = chance.choice([any_magnitude(chance, 1, steps_max), steps_max])
        self.compared_steps = min(self.steps, memory // 10 // self.pattern.step_bytes)
        self.depth = max(1, any_magnitude(chance, MB // 32, MB // 2) // self.pattern.step_bytes)
        self.text = TEXT[:chance.randint(60, len(TEXT))]  # A few more bytes cost memory only at some lengths.

    def __str__(self) -> str:
        return (f"{self.name} grow in {self.steps} steps, {self.depth} in a pipeline"
                f" ({self.steps * self.pattern.step_bytes / MB:.2f} MB in all)")

    def _request(self, phase: tuple[str, ...], first: int, end: int) -> bytes:
        parts = encoded(tuple(line.replace(TEXT, self.text) for line in phase)).split(NUMBER.encode())
        return b"".join([(b"%08d" % step).join(parts) for step in range(first, min(end, first + self.depth))])

    def run(self, scene: Scene) -> None:
        self._compare(scene, encoded(self.pattern.setup), 0)
        for phase in self.pattern.phases:
            for step in range(0, self.compared_steps, self.depth):
                self._compare(scene, self._request(phase, step, self.compared_steps), step)
        end = self.steps
        for phase in self.pattern.phases:
            for step in range(self.compared_steps, end, self.depth):
                errors = errors_in(unparsed_replies(scene.ours, self._request(phase, step, end)))
                refusals = {error for error in errors if error.startswith(b"OOM")}
                self._check_errors(scene, errors - refusals, step)
                if refusals:
                    end = step
                    break

    def _compare(self, scene: Scene, request: bytes, step: int) -> None:
        if errors := errors_in(theirs := unparsed_replies(scene.theirs, request)):
            raise Inconclusive(f"Redis answers {min(errors)!r}")
        if (ours := unparsed_replies(scene.ours, request)) != theirs:
            self._check_errors(scene, errors_in(ours), step)
            scene.excuse_by_eviction(1, f"the replies differ from step {step} on")

    @staticmethod
    def _check_errors(scene: Scene, errors: set[bytes], step: int) -> None:
        for error in errors:
            if not re.search(rb"^NOGROUP|no such key|requires the key to exist", error):
                raise Finding(f"error at step {step}: {error.decode()}")
        scene.excuse_by_eviction(min(1, len(errors)), f"a key is missing at step {step}")
