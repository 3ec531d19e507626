"""A LoomCache replica recovers from lost connections, restarts and failovers."""

import signal

import samples
from loomtools import resp
from loomtools.case import main
from loomtools.interop import Case, replicaof
from samples import Ledger

TRANSACTION = ["MULTI", "INCR a", "INCR b", "EXEC"]
TRANSACTION_BYTES = sum(len(resp.encode(command.split())) for command in TRANSACTION)


class ReplicaFaults(Case):
    def start(self, *settings: str) -> None:
        self.master = self.redis("repl-diskless-sync no", "repl-backlog-size 64mb", "repl-ping-replica-period 3600")
        samples.fill(self.master)
        self.proxy = self.link(self.master)
        self.ours = self.loomcache(replicaof(self.proxy), *settings)
        self.caught_up(1, 0)

    def caught_up(self, full: int, partial: int) -> None:
        self.wait_equal(self.master, self.ours)
        self.assertEqual(self.master.synchronisations(), (full, partial))

    def test_cuts_in_the_handshake_and_the_transfer(self) -> None:
        pairs = []
        for diskless in ("yes", "no"):
            master = self.redis(f"repl-diskless-sync {diskless}")
            samples.fill(master)
            size = self.download(master).stat().st_size
            # About 80 bytes precede the file, or 120 without disk. Then a mark of 40 bytes also follows it.
            for cut in (3, 40, 77, 130, size // 2, size + (140 if diskless == "yes" else 70)):
                link = self.link(master)
                link.cut_after(cut)
                pairs.append((master, link, self.loomcache(replicaof(link))))
        for master, link, ours in pairs:
            master.run("INCR a")
            self.wait_equal(master, ours)
            self.assertEqual(link.budgets, [])

    def test_cuts_in_a_transaction_keep_the_database_and_apply_it_once(self) -> None:
        self.start()
        self.master.run("SELECT 5", *TRANSACTION)
        for count, cut in enumerate((1, 15, 30, 36, TRANSACTION_BYTES - 1, TRANSACTION_BYTES)):
            self.caught_up(1, count)
            self.proxy.cut_after(cut)
            self.master.run("SELECT 5", *TRANSACTION, *TRANSACTION)
        self.caught_up(1, 6)

    def test_promotion_drops_an_incomplete_transaction(self) -> None:
        self.start()
        self.master.run(*TRANSACTION)
        self.caught_up(1, 0)
        with self.proxy.stalled(after=2 * TRANSACTION_BYTES - 20):
            self.master.run(*TRANSACTION, *TRANSACTION)
            self.eventually(lambda: self.ours.call("GET", "b"), b"2")
            self.assertEqual(self.ours.run("REPLICAOF NO ONE", "MGET a b")[1], [b"2", b"2"])

    def test_an_incomplete_transfer_leaves_the_old_data(self) -> None:
        master, ours = self.redis(), self.loomcache("appendonly yes")
        samples.fill(master)
        ours.run("SET old 1")
        for interrupt in (ours.crash_and_restart, lambda: ours.run("REPLICAOF NO ONE")):
            link = self.link(master)
            with link.stalled(after=5000):
                ours.run(replicaof(link))
                self.wait_info(ours, master_sync_in_progress=1, master_link_status="down")
                self.assertEqual(ours.call("ROLE")[3], b"sync")
                interrupt()
            self.assertEqual(ours.run("INCR old", "KEYS *")[1], [b"old"])

    def test_keep_alives_count_and_silence_ends_the_connection(self) -> None:
        self.start()
        self.master.run("CONFIG SET repl-ping-replica-period 1")
        self.eventually(lambda: int(self.master.call("ROLE")[2][0][2]) > 0)
        with self.proxy.stalled():
            self.ours.run("CONFIG SET repl-timeout 1")
            self.wait_info(self.ours, master_link_status="down")
            self.ours.run("CONFIG SET repl-timeout 60")
        self.master.run("INCR a")
        self.caught_up(1, 1)

    def test_an_overrun_backlog_causes_a_full_synchronisation(self) -> None:
        self.start()
        with self.proxy.down():
            self.wait_info(self.master, connected_slaves=0)
            self.master.run("CONFIG SET repl-backlog-size 16kb", "DEL text", "FUNCTION FLUSH")
            samples.write_bulk(self.master, 1)
        self.caught_up(2, 0)
        self.ours.crash_and_restart()
        self.caught_up(2, 1)

    def test_restarts_under_writes_resume_partially(self) -> None:
        for setting in ("appendfsync always", "threads 2", "appendonly no"):
            with self.subTest(setting):
                self.start(setting)
                ledger = Ledger(self.connect(self.master))
                ledger.client.call("SELECT", 2)
                with samples.repeating(ledger.step):
                    for command, number in (("PING", signal.SIGKILL), ("PING", signal.SIGTERM),
                                            ("SAVE", signal.SIGKILL), ("BGSAVE", signal.SIGKILL)):
                        ledger.wait_for_more()
                        self.ours.run(command)
                        self.ours.kill(number)
                        self.wait_info(self.ours.start().wait_ready(), master_link_status="up")
                self.caught_up(1, 4)

    def test_restarts_of_the_master(self) -> None:
        self.start()
        self.master.run("INCR a", "CONFIG SET save '3600 1'", "WAIT 1 0")
        self.master.stop()
        samples.change(self.master.start().wait_ready())
        self.caught_up(0, 1)
        self.master.crash_and_restart()  # It loses the changes, so the replica must drop them too.
        self.caught_up(1, 0)

    def test_a_failover_of_the_master_resumes_partially(self) -> None:
        self.start()
        successor = self.redis(replicaof(self.master))
        samples.change(self.master)
        self.wait_equal(self.master, self.ours, successor)
        self.master.kill()
        self.master = successor
        successor.run("REPLICAOF NO ONE", "INCR a")
        self.proxy.target = successor.port
        self.caught_up(0, 1)
        self.wait_info(self.ours, master_replid=successor.info()["master_replid"])
        self.ours.crash_and_restart()
        self.caught_up(0, 2)
        self.ours.run(replicaof(successor))
        samples.change(successor)
        self.caught_up(0, 3)

    def test_promotion_makes_all_data_durable(self) -> None:
        for appendonly in ("yes", "no"):
            with self.subTest(appendonly=appendonly):
                master, ours = self.redis(), self.loomcache(f"appendonly {appendonly}")
                samples.fill(master)
                ours.run(replicaof(master))
                self.wait_equal(master, ours)
                samples.change(master)
                self.wait_equal(master, ours)
                ours.run("REPLICAOF NO ONE")
                ours.crash_and_restart()
                self.assert_data(ours, master.data())
                self.assertEqual(ours.run("INCR a"), [1])

    def test_writes_after_a_promotion_invalidate_the_position(self) -> None:
        self.start("appendonly yes")
        for full, demote in enumerate((self.ours.crash_and_restart, lambda: self.ours.run(replicaof(self.master))), 2):
            self.ours.run("REPLICAOF NO ONE", "SET diverged 1")
            demote()
            self.caught_up(full, 0)

    def test_an_unknown_command_causes_a_full_synchronisation(self) -> None:
        master = self.redis("rename-command INCR RENAMED", "repl-diskless-sync no")
        ours = self.loomcache(replicaof(master))
        self.wait_equal(master, ours)
        master.run("RENAMED a")
        self.eventually(lambda: ours.call("GET", "a"), b"1")
        self.assertRegex(ours.log(), "(?i)cannot apply.*renamed")
        self.assertEqual(master.synchronisations(), (2, 0))


if __name__ == "__main__":
    main()
