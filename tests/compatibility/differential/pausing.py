"""Compares what becomes of the calls that CLIENT PAUSE holds, when their client stays and when it leaves."""

import contextlib

from calls import Calls, Step
from contents import differing
from findings import Difference, Findings
from loomtools.wait import poll
from servers import Pair
from wire import Connection

PLAYS = 6
PREPARATION = 20
HELD = 5
WAIT_S = 20


class Pausing:
    def __init__(self, pair: Pair, calls: Calls, findings: Findings) -> None:
        self.pair, self.calls, self.findings, self.compared = pair, calls, findings, 0
        self.held: list[Step] = []
        self.leaves = False

    def round(self) -> None:
        for _ in range(PLAYS):
            steps, self.held = self.calls.batch(PREPARATION), self.calls.batch(HELD)
            self.leaves = self.calls.random.random() < 0.5
            if found := self.difference(steps):
                held = "; ".join(step.text()[:300] for step in self.held)
                self.findings.add(found, steps, self.difference,
                                  f"then a client {'leaves' if self.leaves else 'waits'} after {held}")
                return

    def difference(self, steps: list[Step]) -> Difference | None:
        self.pair.flush()
        self.pair.exchange([call for step in steps for call in step.wires()])
        self.compared += 1
        for server in self.pair.servers:
            self.play(server.next_port())
        found = differing(self.pair)
        return Difference("client|pause", "leaves other contents", *found[1:]) if found else None

    def play(self, port: int) -> None:
        with contextlib.closing(Connection(port)) as operator, contextlib.closing(Connection(port)) as client:
            number = client.ask("CLIENT", "ID")[1].decode()
            operator.ask("CLIENT", "PAUSE", "600000", "WRITE")
            client.send_all([["PING", "=before="], *(call for step in self.held for call in step.wires())])
            client.read_until("=before=")
            if self.leaves:
                client.close()
                poll(lambda: operator.ask("CLIENT", "LIST", "ID", number)[1], lambda listed: not listed, WAIT_S)
            operator.ask("CLIENT", "UNPAUSE")
            if not self.leaves:
                client.exchange([])
