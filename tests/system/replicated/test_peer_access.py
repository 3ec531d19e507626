"""Only nodes that know a cluster's password or key get links to it."""

import hashlib
import pathlib
import re
import socket
import sys
import unittest
from typing import Any

from fixture import AWAITING_LEADERS
from loomtools import growing, resp, server
from loomtools.case import main
from loomtools.wait import wait_until
from released import RELEASED

PASSWORD = "secret"
LOCKED = ("--requirepass", PASSWORD)
WAIT_SECONDS = 120
KIND_OFFSET, CHALLENGE, PROOF, REFUSAL = 13, 32, 33, 34  # See raft/frame.h and server/cluster/peer_frame.h.


def call(node: server.Server, *command: str) -> Any:
    with resp.Connection(node.port, timeout=60) as client:
        client.call("AUTH", PASSWORD)
        return client.call(*command)


def wait_for_log(node: server.Server, text: str) -> None:
    log = node.log_path
    wait_until(lambda: text in log.read_text(), WAIT_SECONDS, f"{node.name} logs '{text}'")


def read_frame(link: socket.socket) -> bytes:
    frame = b""
    while missing := 12 + (int.from_bytes(frame[:4], "little") if len(frame) >= 4 else 0) - len(frame):
        part = link.recv(missing)
        if not part:
            raise ConnectionError("the link is closed")
        frame += part
    return frame


class PeerAccess(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["--wal-segment-size", "1mb", "--partitions", "1", "--cluster-view", "one-redis", *AWAITING_LEADERS]
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], settings))

    def seeded(self, number: int, *arguments: str, program: str = "") -> server.Server:
        return self.nodes.make(number, *self.nodes.cluster_settings(2), *arguments, program=program).start()

    def settle(self, password: str = PASSWORD) -> None:
        self.nodes.wait_at_rest(WAIT_SECONDS, password)

    def wait_protected(self) -> None:
        copies = [pathlib.Path(node.directory, "documents") for node in self.nodes.servers]
        wait_until(lambda: all(copy.exists() and b"peers/protected" in copy.read_bytes() for copy in copies),
                   WAIT_SECONDS, "all nodes require proofs")

    def assert_refused(self, *arguments: str) -> None:
        node = self.seeded(5, *arguments)
        log = node.log_path
        copy = pathlib.Path(node.directory, "documents")
        wait_until(lambda: copy.exists() or "refuses this node" in log.read_text(), WAIT_SECONDS, "an answer")
        node.kill()
        self.nodes.servers.remove(node)
        self.assertFalse(copy.exists(), "the node has joined")
        log.unlink()

    def test_a_new_node_needs_the_password(self) -> None:
        first, _ = [self.seeded(number, *LOCKED) for number in range(2)]
        self.settle()
        self.assert_refused()
        self.assert_refused("--requirepass", "wrong")
        self.wait_protected()
        self.assert_refused("--user", "default", "on", "#" + hashlib.sha256(PASSWORD.encode()).hexdigest())
        wait_for_log(first, "does not know the cluster's password")
        self.seeded(2, *LOCKED)
        self.settle()

    def test_the_password_changes_by_restarts_while_a_node_joins(self) -> None:
        for number in range(2):
            self.seeded(number, "--requirepass", "old")
        self.settle("old")
        self.wait_protected()
        self.seeded(0, *LOCKED)
        self.seeded(2, *LOCKED)
        self.settle()
        wait_until(lambda: not any(growing.fields(node, "INFO", password="old") for node in self.nodes.servers),
                   WAIT_SECONDS, "the old password has ended")
        self.seeded(1, "--requirepass", "old")  # It has the key.
        self.settle()
        self.assert_refused("--requirepass", "old")

    def test_a_revoked_or_restricted_password_admits_no_node(self) -> None:
        first, _ = [self.seeded(number, *LOCKED) for number in range(2)]
        self.settle()
        self.wait_protected()
        with resp.Connection(first.port, timeout=60) as client:
            client.call("AUTH", PASSWORD)
            client.call("ACL", "SETUSER", "default", "resetpass", ">new")
            self.assert_refused(*LOCKED)
            client.call("ACL", "SETUSER", "admin", "on", ">strong", "+@all")
            client.call("ACL", "SETUSER", "default", "-@admin")
        self.assert_refused("--requirepass", "new")

    def test_a_secret_replaces_the_password_and_the_key_and_can_be_changed(self) -> None:
        old, new = "the-first-long-secret", "the-second-long-secret"
        for secrets in "", old, f"{new},{old}", new:
            for number in range(2):
                self.seeded(number, *LOCKED, "--cluster-secret", secrets)
                if len(self.nodes.servers) == 2:
                    self.settle()
        self.assert_refused(*LOCKED)
        self.assert_refused(*LOCKED, "--cluster-secret", old)
        self.seeded(2, *LOCKED, "--cluster-secret", new)
        self.settle()
        wait_for_log(self.seeded(1, *LOCKED), "refuses this node")  # It has the key.

    def test_a_password_from_acl_setuser_protects_a_running_cluster(self) -> None:
        first, _ = [self.seeded(number) for number in range(2)]
        self.settle("")
        first.call("ACL", "SETUSER", "default", ">" + PASSWORD)
        self.wait_protected()
        self.seeded(1)
        self.assert_refused()
        self.seeded(2, *LOCKED)
        self.settle()

    def test_an_administrators_password_counts_if_the_default_user_is_restricted(self) -> None:
        users = "--user default on nopass -@all +ping --user admin on >secret ~* +@all".split()
        for number in range(2):
            self.seeded(number, *users)
        self.wait_protected()
        self.assert_refused()

    def test_requirepass_protects_the_links_if_no_users_password_does(self) -> None:
        users = "--user default off --user app on >app +get".split()
        for number in range(2):
            self.seeded(number, *users, *LOCKED)
        self.wait_protected()
        self.assert_refused(*users)
        self.seeded(2, *users, *LOCKED)
        self.wait_protected()

    def test_a_password_protects_the_links_once_all_members_are_connected(self) -> None:
        first, _, third = [self.nodes.make(number, *self.nodes.cluster_settings(3)).start() for number in range(3)]
        self.settle("")
        third.stop()
        first.call("ACL", "SETUSER", "default", ">" + PASSWORD)
        wait_until(lambda: "peers-unprotected" in str(call(first, "OVERVIEW", "STATUS")), WAIT_SECONDS, "the finding")
        third.start()
        self.wait_protected()
        self.assert_refused()

    def test_a_member_that_has_lost_its_definitions_refuses_the_first_key(self) -> None:
        first = self.nodes.make(0, *LOCKED, "--cluster-allow-join", "yes").start()
        second, _ = [self.nodes.joiner(number, *LOCKED).start() for number in (1, 2)]
        self.settle()
        self.wait_protected()
        for node in self.nodes.servers:
            node.kill()
        # As if an earlier release had grown the cluster, and the second node knew only the first key.
        for node, keys in (first, r"\g<0>key=old\n"), (second, "key=old\n"):
            joined = pathlib.Path(node.directory, "joined")
            joined.write_text(re.sub(r"proof-key=\w+\n", keys, joined.read_text()))
            pathlib.Path(node.directory, "documents").unlink()
            node.start()
        copy = pathlib.Path(first.directory, "documents")  # It returns only with a majority.
        wait_until(lambda: copy.exists() or "refuses this node" in second.log(), WAIT_SECONDS, "an answer")
        self.assertFalse(copy.exists(), "the first key has opened a link")

    def test_the_key_stays_on_the_members(self) -> None:
        first = self.nodes.make(0, *LOCKED, "--cluster-allow-join", "yes").start()
        second = self.nodes.joiner(1, *LOCKED).start()
        self.settle()
        second.kill()
        listener = self.enterContext(socket.create_server(("127.0.0.1", second.port + 10000)))
        listener.settimeout(WAIT_SECONDS)
        dialled = self.enterContext(listener.accept()[0])
        dialled.settimeout(WAIT_SECONDS)
        greeting = read_frame(dialled)
        keys = re.findall(rb"key=(\w+)", pathlib.Path(first.directory, "joined").read_bytes())
        self.assertEqual({key in greeting for key in keys}, {False})
        for name in ("joined", "documents", "wal", "checkpoints"):
            self.assertEqual(pathlib.Path(second.directory, name).stat().st_mode & 0o077, 0, name)

        def greet() -> tuple[socket.socket, bytes]:
            link = self.enterContext(socket.create_connection(("127.0.0.1", first.port + 10000), WAIT_SECONDS))
            link.sendall(greeting)
            return link, read_frame(link)

        challenge = greet()[1]
        dialled.sendall(challenge)
        proof = read_frame(dialled)
        self.assertEqual((challenge[KIND_OFFSET], proof[KIND_OFFSET]), (CHALLENGE, PROOF))
        dialled.sendall(proof + greeting)  # A proof does not count in the other direction,
        wait_for_log(first, "is refused")
        other = greet()[0]
        other.sendall(proof)  # nor on another connection.
        self.assertEqual(read_frame(other)[KIND_OFFSET], REFUSAL)

    def roll(self, *arguments: str) -> None:
        for number in range(2):
            self.seeded(number, *arguments, program=RELEASED)
        self.settle()
        new = self.seeded(2, *arguments)
        for number in range(2):
            self.settle()
            self.seeded(number, *arguments)
        self.settle()
        self.wait_protected()
        self.assert_refused()
        self.assertNotIn("peers-unprotected", str(call(new, "OVERVIEW", "STATUS")))

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_a_cluster_with_a_password_upgrades(self) -> None:
        self.roll(*LOCKED)

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_a_cluster_with_a_secret_upgrades(self) -> None:
        self.roll(*LOCKED, "--cluster-secret", "the-first-long-secret")

    def grow_without_proofs(self) -> server.Server:
        """Leaves the stopped nodes of a cluster whose second node knows only the first key. Returns the first node."""
        unproven = (*LOCKED, "--cluster-require-proof", "no")
        first = self.nodes.make(0, *unproven, "--cluster-allow-join", "yes", program=RELEASED).start()
        second = self.nodes.make(1, *unproven, "--cluster-join", f"127.0.0.1:{first.port}", program=RELEASED).start()
        self.settle()
        call(first, "SET", "kept", "value")
        first.stop()
        second.stop()
        return first

    def grow_without_a_key(self) -> None:
        """As under 0.2.0, which had only the first key."""
        joined = pathlib.Path(self.grow_without_proofs().directory, "joined")
        joined.write_text(re.sub(r"proof-key=\w+\n", "", joined.read_text()))

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_the_data_of_a_cluster_without_a_key_opens(self) -> None:
        self.grow_without_a_key()
        self.assert_opens_protected()

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_the_data_of_a_cluster_that_grew_without_proofs_opens(self) -> None:
        self.grow_without_proofs()
        self.assert_opens_protected()

    def assert_opens_protected(self) -> None:
        self.nodes.make(0, *LOCKED, "--cluster-allow-join", "yes").start()
        self.assert_refused(*LOCKED)
        second = self.nodes.joiner(1, *LOCKED).start()
        self.settle()
        self.wait_protected()
        self.assertEqual(call(second, "GET", "kept"), b"value")

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_a_cluster_that_began_without_a_key_upgrades(self) -> None:
        self.grow_without_a_key()
        roles = ("--cluster-allow-join", "yes"), ("--cluster-join", f"127.0.0.1:{self.nodes.first_port}")
        for number, role in enumerate(roles):
            self.nodes.make(number, *LOCKED, *role, program=RELEASED).start()
        self.wait_protected()
        for number, role in enumerate(roles):
            node = self.nodes.make(number, *LOCKED, *role).start()
            self.settle()
            self.assertEqual(call(node, "GET", "kept"), b"value")

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_a_grown_cluster_upgrades(self) -> None:
        self.nodes.make(0, *LOCKED, "--cluster-allow-join", "yes", program=RELEASED).start()
        self.nodes.joiner(1, *LOCKED).start()
        self.settle()
        self.assert_refused(*LOCKED)
        first = self.nodes.make(0, *LOCKED, "--cluster-allow-join", "yes").start()
        self.wait_protected()
        self.assertEqual(pathlib.Path(first.directory, "joined").stat().st_mode & 0o777, 0o600)
        self.nodes.joiner(2, *LOCKED).start()
        self.settle()


if __name__ == "__main__":
    main()
