"""A backup of a cluster is of one moment, and restores into any shape."""

import contextlib
import pathlib
import random
import shutil
import subprocess
import tempfile
import threading

import fixture
from loomtools import case, forwarding, real_redis, reference, resp
from loomtools.deployment import STEADY
from loomtools.seeds import choose_seed
from loomtools.wait import wait_until

ACCOUNTS = [f"account:{number}" for number in range(100)]
BALANCE = 1000


class Transfers(threading.Thread):
    """Moves money between accounts of any partitions."""

    def __init__(self, port: int) -> None:
        super().__init__()
        self.port = port
        self.done = 0
        self.stopping = threading.Event()

    def run(self) -> None:
        seed = choose_seed()
        print(f"SEED={seed}", flush=True)
        chance = random.Random(seed)
        while not self.stopping.wait(0.05):
            with contextlib.suppress(OSError, resp.ReplyError), resp.Connection(self.port, timeout=60) as client:
                while not self.stopping.is_set():
                    payer, payee = chance.sample(ACCOUNTS, 2)
                    amount = chance.randint(1, 99)
                    client.call_all([["MULTI"], ["DECRBY", payer, amount], ["INCRBY", payee, amount], ["EXEC"]])
                    self.done += 1

    def wait_for_more(self) -> None:
        wanted = self.done + 20
        wait_until(lambda: self.done >= wanted, fixture.WAIT_SECONDS, "transfers succeed")

    def stop(self) -> None:
        self.stopping.set()
        self.join()


class Cluster(fixture.Backups):
    def take_backups(self) -> list[pathlib.Path]:
        """Takes them before, while and after a leader is killed."""
        files = [self.folder / f"{number}.rdb" for number in range(3)]
        with fixture.running(5, "--cluster-view", "forwarding", "--partitions", "8", "--replication-factor", "3",
                             *fixture.ELECTING) as fleet, contextlib.ExitStack() as cleanup:
            forwarding.wait_for_transactions(fleet.ports)
            victim = fleet.leader_of(ACCOUNTS[0])
            node, other = [each for each in fleet.servers if each is not victim][:2]
            node.call("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)), timeout=60)
            transfers = Transfers(other.port)
            transfers.start()
            cleanup.callback(transfers.stop)
            transfers.wait_for_more()
            self.succeeds(node, "backup", files[0])
            with subprocess.Popen(fixture.admin(node, "backup", files[1]), stdout=subprocess.DEVNULL) as backup:
                victim.kill()
            self.assertEqual(backup.returncode, 0)
            transfers.wait_for_more()
            self.succeeds(node, "backup", files[2])
        return files

    def load_in_redis(self, file: pathlib.Path) -> list[bytes]:
        directory = tempfile.mkdtemp(dir=self.folder)
        shutil.copy(file, f"{directory}/dump.rdb")
        with real_redis.single(directory, "--bind", "127.0.0.1", program=reference.choose()) as redis:
            return list(redis.servers[0].call("MGET", *ACCOUNTS))

    def test_the_total_is_right_in_backups_taken_during_transfers(self) -> None:
        files = self.take_backups()
        single = self.single()
        three = self.enterContext(fixture.running(3, "--partitions", "3", *STEADY))
        forwarding.wait_balanced(three.ports)
        for file in files:
            balances = self.load_in_redis(file)
            self.assertEqual(sum(map(int, balances)), BALANCE * len(ACCOUNTS))
            self.assertGreater(len(set(balances)), 1)
            for target in (single, three.servers[0]):
                self.succeeds(target, "restore", file, "--overwrite", "--yes")
            self.assertEqual(single.call("MGET", *ACCOUNTS), balances)
            self.assertEqual([three.leader_of(key).call("GET", key) for key in ACCOUNTS], balances)

    def test_a_restore_survives_the_loss_of_a_leader(self) -> None:
        source = self.single()
        fixture.fill(source, 5000)
        self.succeeds(source, "backup", self.file)
        fleet = self.enterContext(fixture.running(3, "--cluster-view", "one-redis", "--partitions", "3",
                                                  *fixture.ELECTING))
        victim = fleet.leader_of("key:0")
        survivor = next(node for node in fleet.servers if node is not victim)
        with subprocess.Popen(fixture.admin(victim, "restore", self.file), stdout=subprocess.DEVNULL) as restore:
            wait_until(lambda: survivor.answers("DBSIZE"), fixture.WAIT_SECONDS, "the first keys")
            victim.kill()
        self.assertEqual(restore.returncode, 0)
        wait_until(lambda: survivor.answers("DBSIZE") == 5000, fixture.WAIT_SECONDS, "all keys")


if __name__ == "__main__":
    case.main(programs=2)
