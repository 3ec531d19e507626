"""Compares what becomes of the calls that CLIENT PAUSE holds, when their client stays and when it leaves."""

from calls import Calls, Step
from contents import differing
from findings import Difference, Findings
from loomtools.wait import wait_until
from servers import Pair
from wire import PATIENT_S, Connection

PLAYS = 6
PREPARATION = 20
HELD = 5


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
        with self.pair.as_one_exchange():
            for server in self.pair.servers:
                self.play(server.next_port())
        found = differing(self.pair)
        return Difference("client|pause", "leaves other contents", *found[1:]) if found else None

    def play(self, port: int) -> None:
        with Connection(port, timeout=PATIENT_S) as operator, Connection(port, timeout=PATIENT_S) as client:
            number = client.ask("CLIENT", "ID")[1].decode()
            operator.ask("CLIENT", "PAUSE", "600000", "WRITE")
            client.send_all([["PING", "=before="], *(call for step in self.held for call in step.wires())])
            client.read_until("=before=")
            if self.leaves:
                client.close()
                wait_until(lambda: not operator.ask("CLIENT", "LIST", "ID", number)[1], PATIENT_S,
                           f"port {port} notices that a paused client has left")
            operator.ask("CLIENT", "UNPAUSE")
            if not self.leaves:
                client.exchange([])
