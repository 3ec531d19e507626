"""Stores an element of an eighth of the container and the longest key, and fills the store until it refuses writes.

The full nodes must save, verify, restart and split, and must take the memory for keys again once the value is deleted.
"""

import argparse
import sys
from collections.abc import Callable

import fixture
from fixture import MB
from loomtools import growing, resp
from loomtools.deployment import Deployment
from loomtools.wait import poll, wait_until
from values import DEADLINE, KEY, TEXT, Command, element

WRITES: dict[str, Callable[[bytes], list[Command]]] = {
    "list": lambda text: [("RPUSH", KEY, "a", text)],
    "set": lambda text: [("SADD", KEY, "a", text)],
    "zset": lambda text: [("ZADD", KEY, 1, "a", 2, text)],
    "hash": lambda text: [("HSET", KEY, "a", 1, "b", text)],
    "deadlines": lambda text: [("HSET", KEY, "a", 1, "b", text), ("HEXPIREAT", KEY, DEADLINE, "FIELDS", 1, "b")],
    "stream": lambda text: [("XADD", KEY, 1, "a", text)],
    # Parsing takes several times the text, so these grow in steps.
    "json": lambda text: [("JSON.SET", KEY, "$", "[]"),
                          *(("JSON.ARRAPPEND", KEY, "$", b'"%s"' % part) for part in parts_of(text))],
    "top-k": lambda text: [("TOPK.RESERVE", KEY, 32, 1000, 4, 0.9),
                           *(("TOPK.ADD", KEY, part) for part in parts_of(text))],
    "vectors": lambda text: [("VADD", KEY, "VALUES", 1, 1, part) for part in parts_of(text)],
}
FILLER_BYTES = 8000


def parts_of(text: bytes) -> list[bytes]:
    """These types encode 32 neighbouring elements as one chunk."""
    size = len(text) // 32
    return [b"%02d" % number + text[number * size:(number + 1) * size - 2] for number in range(32)]


class FullStore:
    def __init__(self, options: argparse.Namespace, fleet: Deployment, kind: str) -> None:
        self.options, self.fleet, self.home = options, fleet, fleet.servers[0]
        self.store_longest_key()
        size = options.limit_mb * MB // 8 - 1000
        limit = self.home.call("CONFIG", "GET", "maxmemory-process")[1]
        if options.nodes > 1:  # The write may need seven times its size there, which the usual limit does not leave.
            self.home.call("CONFIG", "SET", "maxmemory-process", "100%")
        for command in WRITES[kind]((TEXT * (size // len(TEXT) + 1))[:size]):
            # A cluster's nodes announce their free memory a moment after a large write.
            if error := poll(lambda: self.error_of(command), lambda error: not error, options.timeout):
                raise RuntimeError(f"{command[0]}: {error}")
        self.home.call("CONFIG", "SET", "maxmemory-process", limit)
        self.digest = self.home.call("DEBUG", "DIGEST-VALUE", KEY)
        self.fillers = 0

    def error_of(self, command: Command) -> str:
        """It is empty if the command succeeds."""
        with resp.Connection(self.home.port, timeout=self.options.timeout) as client:
            client.send(*command)
            reply = client.read_or_error()
            return str(reply) if isinstance(reply, resp.ReplyError) else ""

    def store_longest_key(self) -> None:
        key = TEXT[:int(self.home.info("memory")["maxmemory_process"]) // 1024]
        self.home.call("SET", key, 1)
        key += b"x"
        for command in ("SET", key, 1), ("RENAME", key[:-1], key), ("EVAL", "redis.call('incr', KEYS[1])", 1, key):
            if "The key is too long" not in (error := self.error_of(command)):
                raise RuntimeError(f"{command[0]} with a key of {len(key)} bytes: {error or 'accepted'}")

    def fill(self) -> None:
        """Refusals may stem from buffers that are freed soon, so it ends only after several."""
        with resp.Connection(self.home.port, timeout=self.options.timeout) as client:
            def stores() -> bool:
                numbers = range(self.fillers, self.fillers + 50)
                self.fillers = numbers.stop
                client.send_all(("SET", number, element(number, FILLER_BYTES)) for number in numbers)
                return any([client.read_or_error() == "OK" for _ in numbers])
            while poll(stores, bool, 0.5):
                pass

    def save(self) -> None:
        for node in self.fleet.servers:
            fixture.save(node, self.options.timeout)

    def verify(self) -> None:
        """A pass ends without a result if the restarted node takes the leadership back."""
        def run_pass() -> str:
            return str([node.call("CLUSTER", "VERIFY") for node in self.fleet.servers])

        def has_result(text: str) -> bool:
            return "replicas=3" in text or "lacks the memory" in text

        if "replicas=3 equal=2 differing=0 silent=0" not in (text := poll(run_pass, has_result, self.options.timeout)):
            raise RuntimeError(text)

    def restart(self) -> None:
        self.fleet.servers[-1].stop()
        self.fleet.servers[-1].start()
        self.fleet.wait_for("healed")

    def split(self) -> None:
        self.home.call("CLUSTER", "PARTITIONS", 2)
        wait_until(lambda: growing.is_at_rest(self.fleet.servers) and
                   growing.fields(self.home, "CLUSTER", "REBALANCE", "STATUS").get("partitions") == "2",
                   5 * self.options.timeout, "the split has ended")  # A full store moves few slots at a time.

    def compare(self) -> None:
        self.home.call("DEBUG", "OBJECT", KEY)
        if (digest := self.home.call("DEBUG", "DIGEST-VALUE", KEY)) != self.digest:
            raise RuntimeError(f"the digest is {digest} instead of {self.digest}")

    def delete(self) -> None:
        self.home.call("DEL", KEY)
        for node in self.fleet.servers:
            wait_until(lambda: node.info("memory")["memory_for_long_elements"] == "0", self.options.timeout,
                       f"{node.name} keeps no memory free")


def main() -> int:
    parser = fixture.parser_of(__doc__)
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--types", nargs="+", choices=list(WRITES), default=list(WRITES))
    options = parser.parse_args()
    fixture.enter()
    findings = fixture.Findings()
    shape = {"view": "forwarding", "partitions": 1} if options.nodes == 3 else {}
    for kind in options.types:
        step, peaks = "write", []
        try:
            with fixture.contained(options, "--verify-interval", "0", **shape) as fleet:
                fixture.start(fleet)
                store = FullStore(options, fleet, kind)
                for step in "fill", "save", "restart", *(("verify", "split") if shape else ()), "compare", "delete":
                    for node in fleet.servers:
                        node.reset_peak_rss()
                    getattr(store, step)()
                    peaks.append(f"{step} {max(fixture.peak_of(node, options) for node in fleet.servers) // MB}")
        except fixture.FAILURES as error:
            findings.add(f"{kind}, {step}", error)
        print(f"{kind}, peaks in MB:", ", ".join(peaks), flush=True)
    return findings.exit_code()


if __name__ == "__main__":
    sys.exit(main())
