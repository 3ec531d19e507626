"""loomcache-admin against real servers. Takes the server, loomcache-admin, then unittest's arguments.

With `--aged ROLE`, the clusters are full of other keys.
"""

import argparse
import json
import os
import pathlib
import pty
import select
import subprocess
import sys
import unittest
from collections.abc import Callable, Sequence
from typing import Any

from loomtools import own_network, resp, server
from loomtools.aged import servers as aged
from loomtools.deployment import ELECTING, Deployment
from loomtools.wait import wait_until

ROOT = pathlib.Path(__file__).resolve().parents[3]
SERVER, ADMIN = (os.path.abspath(path) for path in sys.argv[1:3])
WAIT_SECONDS = 180
OPTIONS = argparse.Namespace()


def may_evict() -> bool:
    return bool(OPTIONS.aged) and aged.ROLES[OPTIONS.aged].may_evict


class Screen:
    """loomcache-admin on a terminal of its own."""

    def __init__(self, words: Sequence[str], variables: dict[str, str]) -> None:
        self.ours, self.theirs = pty.openpty()
        self.shown = b""
        self.process = subprocess.Popen([ADMIN, *words], env=variables, stdin=self.theirs, stdout=self.theirs,
                                        stderr=self.theirs, start_new_session=True)

    def __enter__(self) -> "Screen":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()
        os.close(self.ours)
        os.close(self.theirs)

    def read(self) -> bytes:
        while select.select([self.ours], [], [], 0)[0]:
            self.shown += os.read(self.ours, 4096)
        return self.shown


class AdminCase(unittest.TestCase):
    def setUp(self) -> None:
        self.fleet = self.enterContext(Deployment(SERVER, nodes=0, spare=16))
        self.folder, self.base = self.fleet.directory, self.fleet.first_port
        self.variables = {"LOOMADMIN_ADDRESS": f"127.0.0.1:{self.base}"}

    def start(self, index: int, *arguments: str, program: str = SERVER) -> server.Server:
        node = self.fleet.make(index, *arguments, program=program).start()
        self.addCleanup(node.kill)
        wait_until(lambda: "Ready to accept" in node.log(), WAIT_SECONDS, "the server listens")
        return node

    def admin(self, *words: str, code: int | None = 0, says: str = "") -> str:
        result = subprocess.run([ADMIN, *words], env=self.variables, stdin=subprocess.DEVNULL, capture_output=True,
                                text=True, timeout=2 * WAIT_SECONDS)
        if code is not None:
            self.assertEqual(result.returncode, code, result.stdout + result.stderr)
        self.assertRegex(result.stdout + result.stderr, says or "^")
        return result.stdout

    def on_terminal(self, *words: str, prompt: bytes, answer: bytes) -> bytes:
        with Screen(words, self.variables) as screen:
            self.eventually(lambda: prompt in screen.read())
            os.write(screen.ours, answer)
            screen.process.wait(WAIT_SECONDS)
            return screen.read()

    def status(self) -> Any:
        return json.loads(self.admin("status", "--json"))

    def eventually(self, holds: Callable[[], bool]) -> None:
        wait_until(holds, WAIT_SECONDS, "the status changes", pause_max=0.5)


class CommandLine(AdminCase):
    def test_mistakes_are_explained(self) -> None:
        self.admin("stauts", code=2, says="Did you mean status")
        self.admin("status", "--jsno", code=2, says="Did you mean --json")
        self.admin("check", "-h", "cache-1", code=3, says="Use --address")
        self.admin("drain", code=2, says="Usage: loomcache-admin drain")
        self.admin("status", "--password=secret", code=2, says="--password-file")
        self.admin("status", "--timeout", "soon", code=2, says="whole number")
        self.admin("status", code=3, says="--address")
        self.admin("status", "--address", "", code=2, says="empty")
        self.admin("check", "--jsno", code=3)
        self.assertEqual(json.loads(self.admin("stauts", "--json", code=2))["error"]["kind"], "usage")

    def test_text_cannot_command_the_terminal(self) -> None:
        self.admin("\033[2J", code=2, says=r"Unknown command \\x1b\[2J")

    def complete(self, *words: str) -> list[str]:
        script = ('. "$1"; shift; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1));'
                  '_loomcache "$1" "${COMP_WORDS[-1]}" "${COMP_WORDS[-2]}"; echo "${COMPREPLY[*]}"')
        return subprocess.check_output(["bash", "-c", script, "bash", ROOT / "tools/packaging/completion/bash", ADMIN,
                                        *words], text=True).split()

    def test_completion_and_man_page_know_the_commands(self) -> None:
        self.assertEqual(self.complete("dr"), ["drain"])
        self.assertEqual(self.complete("--json", "remove", "--if"), ["--if-member"])
        page = (ROOT / "tools/packaging/man/loomcache-admin.1").read_text()
        for command in self.complete(""):
            self.assertIn(f"\\fB{command}\\fR", page)


class OneServer(AdminCase):
    def test_reports(self) -> None:
        self.start(0).call("SET", "a", "1")
        self.admin("status", says="Single server")
        self.eventually(lambda: self.status()["cluster"]["keys"] == 1)
        self.assertNotIn("\033", self.admin("top", "--count", "1", says="COMMANDS/S"))
        self.admin("replicas", "3", code=1, says="single server")

    def test_keys_of_a_pattern_go_after_a_question_and_leave_a_trail(self) -> None:
        node = self.start(0)
        node.call("MSET", *(word for number in range(1200) for word in (f"{'ab'[number % 2]}:{number}", 1)))
        self.admin("delete-keys", "a:*", code=1, says="--yes")
        self.admin("delete-keys", "a:*", "--dry-run", says="Found 600 keys")
        self.admin("delete-keys", "a:*", "--db", "1", says="Found 0 keys")
        self.on_terminal("delete-keys", "a:*", prompt=b"Delete 600 keys of a:* in database 0?", answer=b"n\n")
        self.assertEqual(node.call("DBSIZE"), 1200)
        self.assertEqual(json.loads(self.admin("delete-keys", "a:*", "--yes", "--json"))["keys"], 600)
        self.admin("expire-keys", "b:*", "7200", "--yes", says="Made 600 keys .* expire within 2h")
        self.assertEqual((node.call("DBSIZE"), node.call("TTL", "b:1") > 0), (600, True))
        self.admin("audit", says=r"default +127.0.0.1:\d+.* ok +KEYSPACE DELETE a:\*.*\n.*KEYSPACE EXPIRE b:\* 7200")
        self.admin("audit", "--match", "flush", says="No entries")
        self.admin("users", says=r"default +1 ")
        node.call("ACL", "SETUSER", "team", "on", ">password", "~b:1*", "+@all", "-@dangerous", "+keyspace")
        self.admin("delete-keys", "b:*", "--yes", "--address", f"redis://team:password@127.0.0.1:{node.port}",
                   says="Deleted 156 keys")

    def test_password_and_tls(self) -> None:
        key, cert = f"{self.folder}/key", f"{self.folder}/cert"
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1",
                        "-nodes", "-keyout", key, "-out", cert, "-subj", "/CN=cache", "-addext",
                        "subjectAltName=DNS:cache"], check=True, capture_output=True)
        self.start(0, "--requirepass", "se,same", "--tls-port", str(self.base + 1), "--tls-cert-file", cert,
                   "--tls-key-file", key, "--tls-ca-cert-file", cert)
        self.admin("status", code=3, says="needs a password")
        screen = self.on_terminal("top", "--count", "1", prompt=b"Password for", answer=b"se,same\n")
        self.assertIn(b"\033[HOK", screen)
        self.assertNotIn(b"se,same", screen)
        self.admin("status", "-a", f"redis://:se,same@127.0.0.1:{self.base}")
        self.variables["LOOMADMIN_PASSWORD"] = "wrong"
        self.admin("status", code=3, says="password is wrong")
        pathlib.Path(self.folder, "password").write_text("se,same\n")
        self.variables["LOOMADMIN_PASSWORD_FILE"] = f"{self.folder}/password"
        for encoding in ("utf-8-sig", "utf-16"):
            pathlib.Path(self.folder, encoding).write_text("se,same\r\n", encoding=encoding)
            self.admin("status", "--password-file", f"{self.folder}/{encoding}", says="Single server")
        self.admin("status", "--tls", "--timeout", "1", code=3, says="tls-port")
        self.variables["LOOMADMIN_ADDRESS"] = f"127.0.0.1:{self.base + 1}"
        self.admin("status", code=3, says="add --tls")
        self.admin("status", "--tls", code=3, says="--cacert")
        self.admin("status", "--cacert", cert, "--cert", cert, "--key", key, "--sni", "cache", says="Single server")

    def test_redis_is_recognised(self) -> None:
        self.start(0, program="redis-server")
        self.admin("status", code=1, says="it is Redis")


class Cluster(AdminCase):
    def form(self, count: int, partitions: int = 4) -> list[server.Server]:
        nodes = self.enterContext(aged.deployment_class(OPTIONS)(
            SERVER, ELECTING, view="one-redis", nodes=count, partitions=partitions, threads=1, serves=["cluster"],
            until="complete" if OPTIONS.aged else "answering", port=self.base)).servers
        for node in nodes:
            self.addCleanup(node.kill)
        self.settle(count)
        nodes[0].call("SET", "kept", "1", timeout=WAIT_SECONDS)
        return nodes

    def settle(self, count: int) -> None:
        self.admin("wait", "--nodes", str(count), "--wait", str(WAIT_SECONDS))
        self.eventually(lambda: all(each["state"] == "ok" for each in
                                    json.loads(self.admin("status", "--partitions", "--json"))["partitions"]))

    def row(self, node: server.Server) -> Any:
        return next(each for each in self.status()["nodes"] if each["port"] == node.port)

    def lasting_keys(self, node: server.Server) -> set[bytes]:
        """The filler, unless the cluster may evict it."""
        if may_evict():
            return set()
        with resp.Connection(node.port, timeout=WAIT_SECONDS) as client:
            return set(client.call_all([("SELECT", aged.FILLER_DATABASE), ("KEYS", "*")])[1])

    def test_a_cluster_takes_its_own_backup(self) -> None:
        node, file = self.form(3)[0], f"{self.folder}/backup.rdb"
        keys = self.lasting_keys(node)
        self.admin("backup", file)
        # A full cache evicts during a restore, which the verification reports.
        self.admin("restore", file, *(["--check"] if may_evict() else ["--overwrite", "--yes"]))
        self.assertEqual(node.call("GET", "kept"), b"1")
        self.assertEqual(self.lasting_keys(node), keys)

    def test_planned_changes(self) -> None:
        nodes = self.form(4)
        keys = self.lasting_keys(nodes[1])
        last = self.row(nodes[3])
        self.admin("drain", "nobody", code=1, says="No node is called nobody")
        self.admin("drain", "nobody", "--if-member", says="None of these")
        self.admin("drain", "127.0.0.1", code=1, says="could mean")
        self.admin("drain", last["id"][:8], says="Drained")
        self.assertEqual(self.row(nodes[-1])["leaders"], 0)
        self.assertEqual(self.row(nodes[3])["replicas"], 0)
        self.admin("drain", *(self.row(node)["name"] for node in nodes[:3]), code=1, says="Nothing was changed")
        self.admin("undrain", last["name"])
        self.assertEqual(self.row(nodes[3])["membership"], "active")
        self.settle(4)
        self.admin("partitions", "5")
        self.assertEqual(self.status()["cluster"]["partitions"], 5)
        self.admin("replicas", "2", code=1, says="add --yes")
        self.admin("maintenance", "30m", says="30m 0s")
        self.admin("maintenance", "off")

        first = self.row(nodes[0])["name"]
        self.assertIn(b"Not confirmed", self.on_terminal("remove", first, prompt=b"[y/N]", answer=b"n\n"))
        self.assertEqual(self.row(nodes[0])["membership"], "active")
        self.admin("remove", first, "--yes", says="Removed")  # This is the node of --address.
        self.variables["LOOMADMIN_ADDRESS"] = f"127.0.0.1:{nodes[1].port}"
        self.eventually(lambda: len(self.status()["nodes"]) == 3)
        self.admin("remove", first, "--yes", "--if-member", says="None of these")
        self.admin("replicas", "2", "--yes")
        self.assertEqual(self.status()["cluster"]["replication-factor"], 2)
        self.assertEqual(nodes[1].call("GET", "kept", timeout=WAIT_SECONDS), b"1")
        self.assertEqual(self.lasting_keys(nodes[1]), keys)

    def test_failover(self) -> None:
        self.form(3)
        busiest = max(self.status()["nodes"], key=lambda each: each["leaders"])["name"]
        self.admin("failover", busiest, says="has handed over")
        self.eventually(lambda: (busiest, 0) in [(each["name"], each["leaders"]) for each in self.status()["nodes"]])

    def test_failover_to_a_node(self) -> None:
        self.form(3, partitions=1)
        names = {each["leaders"]: each["name"] for each in self.status()["nodes"]}
        self.admin("failover", names[1], "--to", names[0])
        self.eventually(lambda: (names[0], 1) in [(each["name"], each["leaders"]) for each in self.status()["nodes"]])

    def test_waiting_outlives_the_node_that_was_asked(self) -> None:
        nodes = self.form(3)
        self.admin("wait", "--nodes", "4", "--wait", "1", code=4, says="3 of 4 nodes are up")
        screen = self.enterContext(Screen(["wait", "--nodes", "4"], self.variables))
        self.eventually(lambda: b"3 of 4" in screen.read())
        nodes[0].kill()
        self.eventually(lambda: b"2 of 4" in screen.read())

    def test_dead_nodes(self) -> None:
        nodes = self.form(3)
        dead = self.row(nodes[2])["name"]
        self.admin("recover", dead, "--yes", code=1, says="still runs")
        nodes[2].kill()
        self.eventually(lambda: self.row(nodes[2])["health"] == "down" and self.status()["verdict"] == "warning")
        self.admin("status", says=f"{dead} +[0-9a-f]+ +down")
        self.admin("check", code=1, says="node-down")
        self.admin("recover", "--yes", code=1, says="Use remove")
        nodes[1].kill()
        self.eventually(lambda: self.row(nodes[1])["health"] == "down" and self.status()["verdict"] == "critical")
        self.admin("check", code=2)
        self.admin("recover", code=1, says="4 partitions may lose their latest writes")
        self.admin("recover", "--yes", says="Gave up")
        self.eventually(lambda: nodes[0].answers("SET", "after", "1") == "OK")


if __name__ == "__main__":
    own_network.enter()
    parser = argparse.ArgumentParser(add_help=False)
    aged.add_options(parser)
    _, others = parser.parse_known_args(sys.argv[3:], OPTIONS)
    unittest.main(argv=[sys.argv[0], *others])
