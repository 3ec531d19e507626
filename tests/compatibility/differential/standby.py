"""A standby of several partitions equals a single server that runs random commands, while it splits and merges.

    tests/run tests/compatibility/differential/standby.py SERVER_PROGRAM ADMIN_PROGRAM

ROUNDS sets the length of the run.
"""

import contextlib
import os
import pathlib
import signal
import subprocess
import sys
import unittest.mock

from loomtools import case, dataset, resp, tiering
from loomtools.deployment import ELECTING
from loomtools.seeds import choose_seed
from loomtools.server import Server
from loomtools.wait import poll
from replication_traffic import Traffic
from syntax import read_commands
from wire import Connection

SETTINGS = ("--bind", "127.0.0.1", "--save", "", "--appendonly", "yes", "--appendfsync", "no",
            "--enable-debug-command", "yes")
ROUNDS = int(os.environ.get("ROUNDS", "60"))


def keys_of(node: Server) -> dataset.Dataset:
    with resp.Connection(node.port, timeout=case.WAIT_SECONDS) as client:
        return {name: value for name, value in dataset.read(client).items() if name[0].startswith("db")}


class Standby(case.Case):
    def test_with_values_in_memory(self) -> None:
        self.compare([])

    def test_with_values_that_are_compressed_and_on_disk(self) -> None:
        self.compare(["COMPRESSION", "TIERING"])

    def compare(self, features: list[str]) -> None:
        seed = choose_seed()
        print(f"SEED={seed}", flush=True)
        source = self.deploy(*SETTINGS).servers[0]
        self.enterContext(unittest.mock.patch.dict(os.environ))
        tiering.force_everywhere(features)
        standby = self.deploy(*SETTINGS, *ELECTING, view="one-redis", partitions=4, until="healed").servers[0]
        log = pathlib.Path(source.directory, "follow.log")
        relay = self.enterContext(subprocess.Popen(
            [sys.argv[2], "--address", f"127.0.0.1:{standby.port}", "follow", f"127.0.0.1:{source.port}"],
            stderr=self.enterContext(log.open("w"))))
        self.addCleanup(lambda: print(log.read_text()))
        self.addCleanup(relay.kill)
        with contextlib.closing(Connection(source.port, 3)) as client:
            traffic = Traffic(source.port, read_commands(client), None, master_is_ours=True)
        for number in range(ROUNDS + 1):
            traffic.seed(f"{seed}/{number}")
            if number % 2 == 1:  # The round becomes one step.
                relay.send_signal(signal.SIGSTOP)
            for _ in range(3 if number > 0 else 0):
                traffic.run()
            source.call("SET", "round", number)
            relay.send_signal(signal.SIGCONT)
            self.eventually(lambda: standby.answers("GET", "round"), b"%d" % number)
            # Keys may expire between the two reads.
            found = poll(lambda: dataset.differences(keys_of(source), keys_of(standby)), lambda each: not each, 5)
            self.assertEqual(found, {}, [traffic.about(name.decode("latin-1")) for _, name in list(found)[:1]])
            traffic.history.clear()
            if number % 10 == 5:
                standby.call("CLUSTER", "PARTITIONS", traffic.random.randint(2, 6), timeout=case.WAIT_SECONDS)
        self.assertNotIn("has failed", log.read_text())  # A new base would have hidden the difference.


if __name__ == "__main__":
    case.main(programs=2)
