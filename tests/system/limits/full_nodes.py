"""Keeps nodes full, and keeps one value on them, whatever commands do to either."""

import argparse
import contextlib
import time
from typing import Any

import values
from fixture import MB, loop_cpu_ns
from loomtools import resp
from loomtools.deployment import Deployment
from loomtools.memory_load import dump_of
from loomtools.wait import poll, wait_until
from values import KEY, KINDS

FILLER_BYTES = 32 << 10
FAR_KEY = "{b}new"  # It is not in the value's partition.
LIBRARY = ("#!lua name=l\nredis.register_function"
           "{function_name='f', callback=function(_, a) return a end, flags={'no-writes'}}")


class FullNodes:
    """Commands work in databases 0 and 2. Database 1 has the fillers, which expire, so that a cache evicts them."""

    def __init__(self, fleet: Deployment, options: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.fleet, self.options, self.limit = fleet, options, options.limit_mb * MB
        clients = [stack.enter_context(resp.Connection(port, timeout=options.timeout))
                   for port in [*fleet.ports, fleet.ports[0]]]
        for client in clients:
            client.call("CLIENT", "NO-EVICT", "ON")
        *self.clients, self.filler = clients
        self.client = clients[0]
        self.filler.call("SELECT", 1)
        self.fillers = 0
        self.dump = dump_of(self.filler, b"a" * (FILLER_BYTES - 200))  # SET would not fill a store's reserve.
        self.held: tuple[str, int] | None = None
        self.built: tuple[int, Any] = 0, None

    def memory(self) -> list[dict[str, str]]:
        return [resp.parse_info(client.call("INFO", "memory")) for client in self.clients]

    def loop_seconds(self) -> float:
        return sum(loop_cpu_ns(node.process.pid) for node in self.fleet.servers) / 1e9

    def let_work(self) -> None:
        """Returns when the nodes have done what they can without their clients, or after a second."""
        deadline = time.monotonic() + 1
        while time.monotonic() < deadline:
            before = self.loop_seconds()
            for client in self.clients:
                client.call("PING")
            time.sleep(0.003)
            if self.loop_seconds() - before < 0.001 * len(self.clients):
                return

    def check_reservations(self) -> None:
        left = poll(lambda: max(int(info["memory_reserved"]) for info in self.memory()), lambda size: size == 0,
                    self.options.timeout)
        if left:
            raise RuntimeError(f"{left} bytes stay reserved")

    def _free_bytes(self) -> int:
        return min(int(info["maxmemory_data"]) - int(info["used_memory_dataset"]) for info in self.memory())

    def _delete_fillers(self, size: int) -> None:
        while size > 0 and self.fillers:
            numbers = range(max(self.fillers - 16, 0), self.fillers)
            size -= FILLER_BYTES * sum(self.filler.call_all([("DEL", number) for number in numbers]))
            self.fillers = numbers.start

    def fill(self) -> None:
        """A store keeps a little room. Otherwise it would refuse each write before the command's handler runs."""
        room = self.limit // 128 if self.options.profile == "store" else 0
        self._fill_up_to(room)
        wait_until(self._admits_writes, self.options.timeout, "a small write is admitted")

    def _admits_writes(self) -> bool:
        """Makes room if not. A cluster also refuses until its nodes have announced their new sizes."""
        self.filler.send("SET", KEY, "a")
        if is_refused := self.filler.read_or_error() != "OK":
            self._delete_fillers(self.limit // 512)
        return not is_refused

    def _fill_up_to(self, room: int) -> None:
        free = self._free_bytes()
        if room and free < room // 2:
            self._delete_fillers(room - free)
        # Several partitions of a cache evict to keep 1/64 of their budget free.
        slack = self.limit // (48 if self.options.nodes > 1 and not room else 256)
        for _ in range(self.limit // MB):
            if free - room < slack:
                return
            numbers = range(self.fillers, self.fillers + min((free - room) // FILLER_BYTES, 128))
            self.fillers = numbers.stop
            self.filler.send_all(("RESTORE", number, 10**9, self.dump, "REPLACE") for number in numbers)
            if any([isinstance(self.filler.read_or_error(), resp.ReplyError) for _ in numbers]):
                return
            free = self._free_bytes()

    def hold(self, kind: str, size: int) -> None:
        """Afterwards the value is the only data besides the fillers. A large one is kept if it has changed little."""
        if self.held == (kind, size):
            if kind not in KINDS:
                return
            self.client.call_all([("DEL", f"{{{KEY}}}new"), ("DEL", FAR_KEY), ("PERSIST", KEY)])
            usage, summary = self._describe(kind)
            if summary == self.built[1] and abs(usage - self.built[0]) <= size // 10:
                return
        wait_until(lambda: self._rebuild(kind, size), self.options.timeout, f"there is room for the {kind}")
        self.held = kind, size

    def _describe(self, kind: str) -> tuple[int, Any]:
        self.client.send_all(values.words(f"MEMORY USAGE @;DBSIZE;{KINDS[kind].summary}"))
        return self.client.read() or 0, [str(self.client.read_or_error()) for _ in range(2)]

    def _rebuild(self, kind: str, size: int) -> bool:
        for index in self.client.call("FT._LIST"):
            self.client.call("FT.DROPINDEX", index)
        self.client.call_all(values.words("SELECT 2;FLUSHDB SYNC;SELECT 0;FLUSHDB SYNC"))
        if kind not in KINDS:
            return self._admits_writes()
        try:
            if size > values.BATCH_BYTES:
                self._delete_fillers(size * 3 // 2 - self._free_bytes())
            values.build(self.client, KINDS[kind], size, self.options.element_bytes)
        except resp.ReplyError as error:
            if not str(error).startswith("OOM"):
                raise
            self._delete_fillers(max(size // 4, MB))
            return False
        self.built = self._describe(kind)
        return True

    def provide(self, name: str, kind: str) -> bytes:
        """The bytes for a `$name` of a recipe."""
        call = self.client.call
        if name == "$dump":  # A full node has no memory for it.
            self._delete_fillers(4 * self.built[0])
        if name.startswith("$function"):
            call("FUNCTION", "LOAD", "REPLACE", LIBRARY)
        return bytes({
            "$dump": lambda: call("DUMP", KEY),
            "$header": lambda: call("BF.SCANDUMP" if kind == "bloom" else "CF.SCANDUMP", KEY, 0)[1],
            "$vector": lambda: values.vector(7),
            "$cursor": lambda: b"%d" % call("FT.AGGREGATE", "i", "*", "LOAD", 1, "@n", "WITHCURSOR", "COUNT", 1)[1],
            "$script": lambda: [client.call("SCRIPT", "LOAD", "return ARGV") for client in self.clients][0],
            "$function": lambda: b"f",
            "$functions": lambda: call("FUNCTION", "DUMP"),
            "$scan": lambda: resp.call_once(self.fleet.ports_of("redis-cluster")[0], "CLUSTERSCAN", 0, "SLOT", 7629)[0],
            "$node": lambda: call("CLUSTER", "MYID"),
        }[name]())
