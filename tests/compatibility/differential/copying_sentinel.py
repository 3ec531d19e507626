"""Follows both procedures for a switch as the manual words them, while real Sentinels watch the old Redis."""

import pathlib
import re
import subprocess

from copying_fixture import Copying, fill, main, run, url, wait
from loomtools.server import Server

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs/migrate"
REMOVE = "SENTINEL REMOVE"


def section(page: str, title: str) -> str:
    return (DOCS / page).read_text().split(f"## {title}\n")[1].split("\n## ")[0]


def commands_in(text: str) -> list[str]:
    return re.findall(r"redis-cli [^`#\n]+(?:#.*)?", text)


def log_of(node: Server) -> str:
    return node.log()


def role(node: Server) -> bytes | None:
    return (node.answers("ROLE") or [None])[0]


def watchers(node: Server) -> int:
    return int(node.call("PUBSUB", "NUMSUB", "__sentinel__:hello")[1])


def priorities(sentinel: Server) -> set[int]:
    return {int(each[each.index(b"slave-priority") + 1]) for each in sentinel.call("SENTINEL", "REPLICAS", "mymaster")}


class UnderSentinel(Copying):
    def watched_redis(self, sentinels: int) -> None:
        self.old, self.new = self.redis("--repl-ping-replica-period 999"), self.loomcache()
        self.spare = self.redis(f"--replicaof 127.0.0.1 {self.old.port}")
        fill(self.old)
        self.sentinels = [self.sentinel() for _ in range(sentinels)]
        wait(lambda: watchers(self.spare) == sentinels and self.spare.info()["master_link_status"] == "up", "a replica")

    def sentinel(self) -> Server:
        sentinel = self.start_sentinel()
        # Keep ping-period. A candidate's INFO must be newer than five such periods, but a replica without a master is
        # asked only once a second. Without tilt-trigger, a stall of two seconds would suspend all failovers.
        run(sentinel.wait_ready(), "SENTINEL DEBUG info-period 100 publish-period 100 tilt-trigger 600000",
            f"SENTINEL MONITOR mymaster 127.0.0.1 {self.old.port} 1")
        return sentinel

    def type(self, line: str, old: Server, new: Server) -> None:
        """Runs a line of the manual with this test's addresses, and waits for what its comment says."""
        command, _, comment = line.partition("#")
        for name, node in (("old", old), ("new", new)):
            command = command.replace(f"-h {name}", f"-p {node.port}").replace(f"{name} 6379", f"127.0.0.1 {node.port}")
        for sentinel in self.sentinels if "-h sentinel" in command else self.sentinels[:1]:
            words = command.replace("-h sentinel -p 26379", f"-p {sentinel.port}").split()
            self.assertEqual(subprocess.check_output(words, text=True), "OK\n", line)
        if "master_link_status:up" in comment:
            wait(lambda: new.info()["master_link_status"] == "up", comment)
            wait(lambda: watchers(new) == len(self.sentinels), "Sentinel finds the new replica")
        if "master_repl_offset" in comment:
            wait(lambda: old.info()["master_repl_offset"] == new.info()["master_repl_offset"], comment)

    def assert_unwatched(self) -> None:
        """A Sentinel without a master and without links has nothing to fail over."""
        self.assertEqual([sentinel.call("SENTINEL", "MASTERS") for sentinel in self.sentinels], [[], []])
        wait(lambda: not any(map(watchers, (self.old, self.new, self.spare))), "the Sentinels disconnect")

    def fail_over(self) -> None:
        self.sentinels[0].call("SENTINEL", "SET", "mymaster", "down-after-milliseconds", 500, "failover-timeout", 2000)
        wait(lambda: role(self.spare) == b"master", "Sentinel promotes the other replica")

    def test_a_switch_and_the_way_back_keep_every_write(self) -> None:
        self.watched_redis(sentinels=2)
        for count, (old, new) in enumerate(((self.old, self.new), (self.new, self.old)), start=1):
            if role(new) == b"slave":  # The first step expects a server that follows nobody.
                new.call("REPLICAOF", "NO", "ONE")
            for line in commands_in(section("moving-from-redis.md", "Switch without downtime")):
                if "CLIENT PAUSE" in line:
                    self.assert_unwatched()
                self.type(line, old, new)
                if "NO ONE" in line:
                    new.call("INCR", "orders")
            wait(lambda: watchers(old) == 2 and old.answers("GET", "orders") == b"%d" % count, "the old one follows")
            for sentinel in self.sentinels:
                self.assertEqual(int(sentinel.call("SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster")[1]), new.port)
            self.assertEqual(role(new), b"master")
            self.assert_same(old, new)
        self.assertNotIn("still watches", log_of(self.new))

    def test_without_the_removal_the_server_warns_and_sentinel_undoes_the_switch(self) -> None:
        self.watched_redis(sentinels=1)
        steps = [line for line in commands_in(section("moving-from-redis.md", "Switch without downtime"))
                 if REMOVE not in line]
        # Sentinel would otherwise promote the new server if the other replica stalls during the selection.
        self.new.call("CONFIG", "SET", "replica-priority", 0)
        self.type(steps[0], self.old, self.new)
        wait(lambda: 0 in priorities(self.sentinels[0]), "Sentinel knows the priority")
        wait(lambda: "Sentinel watches this server" in log_of(self.new), "the first warning")
        for line in steps[1:3]:
            self.type(line, self.old, self.new)
        self.assertIn("Sentinel still watches", log_of(self.new))
        self.new.call("INCR", "orders")
        self.old.kill()
        self.fail_over()
        wait(lambda: role(self.new) == b"slave" and self.new.answers("EXISTS", "orders") == 0, "the loss")
        self.assertEqual(log_of(self.new).count("Sentinel watches this server"), 1)

    def test_a_copy_ends_without_a_failover(self) -> None:
        self.watched_redis(sentinels=2)
        tool = self.follow(self.old, self.new)
        self.assertIn(REMOVE, tool.log.read_text())
        self.old.call("INCR", "orders")
        steps = re.findall(r"^\d\. .*(?:\n   .*)*", section("copying.md", "From a running server"), re.MULTILINE)
        for step in steps:
            if "CLIENT PAUSE" in step:
                self.assert_unwatched()
            for line in commands_in(step):
                self.type(line, self.old, self.new)
            if "SIGTERM" in step:
                self.assertNotIn("has replaced the master", tool.finish())
        self.assertEqual(tool.process.returncode, 0)
        self.assertEqual((role(self.old), role(self.spare)), (b"master", b"slave"))
        self.assert_same(self.old, self.new)
        self.assertNotIn("Sentinel", self.copy(self.old, self.new, "--replace").ends())

    def test_the_tool_warns_with_any_method_because_a_pause_starts_a_failover(self) -> None:
        self.watched_redis(sentinels=1)
        run(self.old, "ACL SETUSER mover on >secret ~* +psync +replconf +info +@read +@connection")
        for old, *options in ((url(self.old).replace("//", "//mover:secret@"),), (self.old, "--scan")):
            self.assertIn(REMOVE, self.copy(old, self.new, "--replace", *options).ends())
        self.old.call("CLIENT", "PAUSE", 600_000, "WRITE")
        self.fail_over()


if __name__ == "__main__":
    main()
