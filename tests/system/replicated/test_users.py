"""The latest statement about a user or the password wins, whole, on all nodes.

tests/simulation/scenarios/statements_test.cc draws random statements. These cases need real files or another release.
"""

import pathlib
import shutil
import sys
import unittest
from typing import Any

from fixture import AWAITING_LEADERS
from loomtools import growing, resp, server
from loomtools.case import main
from loomtools.wait import wait_until
from released import RELEASED

WAIT_SECONDS = 120
ADMIN = "user admin on >admin ~* &* +@all"
OPEN = "user default on nopass ~* &* +@all"
WORDS = ("old", "new", "other")  # An open user accepts all of them.


def call(node: server.Server, *command: str) -> Any:
    with resp.Connection(node.port, timeout=60) as client:
        client.call("AUTH", "admin", "admin")
        return client.call(*command)


def accepted(node: server.Server, user: str) -> list[str]:
    return [word for word in WORDS if node.answers("AUTH", user, word) == "OK"]


class Nodes(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["--wal-segment-size", "1mb", "--partitions", "1", "--cluster-view", "one-redis", *AWAITING_LEADERS]
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], settings))

    def start(self, number: int, *lines: str, acl: bool = False, program: str = "", empty: bool = False) -> None:
        """The `user` lines go into an ACL file if `acl` is set."""
        node = self.nodes.make(number, *self.nodes.cluster_settings(3), program=program)
        if empty:
            shutil.rmtree(node.directory)
            pathlib.Path(node.directory).mkdir()
        lines = (ADMIN, *lines)
        if acl:
            self.acl_file(number).write_text("".join(f"{line}\n" for line in lines if line.startswith("user ")))
            lines = (f"aclfile {self.acl_file(number)}", *[line for line in lines if not line.startswith("user ")])
        node.configure(*lines)
        node.start()

    def acl_file(self, number: int) -> pathlib.Path:
        return pathlib.Path(self.nodes.directory, f"{number}.acl")

    def form(self, *lines: str, **options: Any) -> None:
        for number in range(3):
            self.start(number, *lines, **options)
        self.settle()

    def restart(self, number: int, *lines: str, **options: Any) -> None:
        self.start(number, *lines, **options)
        self.settle()

    def settle(self) -> None:
        """A change of the users follows the statements of each node's start."""
        def is_settled(node: server.Server) -> bool:
            try:
                status = resp.parse_info(call(node, "CLUSTER", "STATUS"))
                wanted = {"cluster_state": "ok", "cluster_unsettled_groups": "0", "cluster_lost_replicas": "0"}
                return wanted.items() <= status.items() and call(node, "ACL", "SETUSER", "later") == "OK"
            except (OSError, resp.ReplyError):
                return False
        wait_until(lambda: all(map(is_settled, self.nodes.servers)), WAIT_SECONDS, "the nodes are at rest")

    def node(self, number: int) -> server.Server:
        return next(node for node in self.nodes.servers if node.port == self.nodes.first_port + number)

    def expect(self, user: str, *words: str) -> None:
        wait_until(lambda: all(accepted(node, user) == list(words) for node in self.nodes.servers), WAIT_SECONDS,
                   f"all nodes accept exactly {words} for {user}")


class Statements(Nodes):
    def test_an_edit_replaces_a_user_that_a_command_has_changed(self) -> None:
        self.form("user default on >old ~* +@all", acl=True)
        call(self.node(0), "ACL", "SETUSER", "default", "-flushall", ">other")
        self.restart(0, "user default on >old >new ~* +@all", acl=True)
        self.expect("default", "old", "new")
        self.restart(0, "user default on >new ~* +@read", acl=True)
        self.expect("default", "new")
        self.assertIn(b"no permissions", call(self.node(1), "ACL", "DRYRUN", "default", "SET", "a", "1"))
        self.restart(1, "user default on >old >new ~* +@all", acl=True)  # It is behind in the rollout.
        self.expect("default", "new")

    def test_config_set_replaces_the_password_of_an_acl_file(self) -> None:
        self.form("user default on >old ~* +@all", acl=True)
        call(self.node(0), "CONFIG", "SET", "requirepass", "new")
        self.expect("default", "new")
        self.assertRaisesRegex(resp.ReplyError, "All nodes", call, self.node(0),
                               "CONFIG", "SETLOCAL", "requirepass", "x")
        self.restart(1, acl=True)  # A missing line opens nothing.
        self.expect("default", "new")

    def test_a_file_that_a_command_has_written_is_no_edit(self) -> None:
        self.form("requirepass old", "user app on >old", acl=True)
        first = self.node(0)
        for command in ("ACL SETUSER app resetpass >other", "CONFIG SET requirepass other", "CONFIG REWRITE",
                        "ACL SAVE", "ACL SETUSER app resetpass >new", "CONFIG SET requirepass new"):
            call(first, *command.split())
        shutil.copy(self.acl_file(0), self.acl_file(1))
        for node in first, self.node(1):
            node.stop()
            node.start()
            self.settle()
        self.expect("app", "new")
        self.expect("default", "new")

    def test_nodes_without_volumes_change_the_password_and_remove_a_user(self) -> None:
        self.form("requirepass old", "user app on >old")
        call(self.node(0), "ACL", "SETUSER", "default", ">new")
        for number in range(3):
            self.restart(number, "requirepass new", empty=True)
            self.expect("default", "new")
        self.expect("app")

    def test_acl_load_keeps_the_password_unless_the_file_gives_one(self) -> None:
        self.form("requirepass old", acl=True)
        call(self.node(0), "CONFIG", "SET", "requirepass", "new")
        self.restart(2, acl=True)
        for line, word in ("", "new"), (OPEN, "new"), ("user default on >other", "other"):
            for number in 1, 2:
                self.acl_file(number).write_text(f"{ADMIN}\n{line}\n")
                call(self.node(number), "ACL", "LOAD")
                self.expect("default", word)

    def test_a_line_with_nopass_opens_nothing_and_revives_nothing(self) -> None:
        secret = "cluster-secret a-secret-of-the-nodes"
        self.form(secret, OPEN, "requirepass old")
        self.restart(0, secret, OPEN)
        self.expect("default", "old")
        self.restart(1, secret, f"{OPEN} -flushdb", empty=True)
        self.expect("default", "old")
        call(self.node(0), "CONFIG", "SET", "requirepass", "new")
        self.restart(2, secret, f"{OPEN} -flushall", "requirepass old")
        self.expect("default", "new")
        self.assertIn(b"no permissions", call(self.node(0), "ACL", "DRYRUN", "default", "FLUSHALL"))

    def test_acl_pubsub_default_is_no_edit_of_a_line(self) -> None:
        lines = "user app on >old", "user gone on >old"
        self.form(*lines, "user news on >old +@all")
        for command in "ACL SETUSER app resetpass >new", "ACL DELUSER gone":
            call(self.node(0), *command.split())
        for rule in "", "&*", "resetchannels":
            self.restart(0, *lines, f"user news on >old +@all {rule}", "acl-pubsub-default allchannels")
            self.expect("app", "new")
            self.expect("gone")
            allowed = call(self.node(0), "ACL", "DRYRUN", "news", "PUBLISH", "a", "b") == "OK"
            self.assertEqual(allowed, rule == "&*")

    def test_a_replaced_machine_removes_nothing_that_a_command_wrote_into_its_files(self) -> None:
        self.form("requirepass old", acl=True)
        first = self.node(0)
        for command in "ACL SETUSER app on >new", "ACL SAVE", "CONFIG SET timeout 200", "CONFIG REWRITE":
            call(first, *command.split())
        first.stop()
        first.start()
        self.settle()
        for _ in range(2):
            self.restart(0, "requirepass old", acl=True, empty=True)
            self.expect("app", "new")
            self.assertEqual({call(node, "CONFIG", "GET", "timeout")[1] for node in self.nodes.servers}, {b"200"})

    def test_a_line_that_is_changed_back_takes_away_what_it_lacks(self) -> None:
        first = ("user reader on >old %R~page:* +@read", "user second on >old", "user spare off >old",
                 "user writer on >old ~* +@all", "user open on >old")
        self.form(*first)
        self.restart(0, "user reader on >old ~page:* ~job:* &* +@all", "user second on >old >new",
                     "user spare on >old", "user writer on >old ~* +@read +select|0", "user open on nopass")
        self.expect("second", "old", "new")
        self.expect("spare", "old")
        self.restart(0, *first)
        self.expect("second", "old")
        self.expect("spare")
        for node in self.nodes.servers:
            self.assertIn("nopass", str(call(node, "ACL", "GETUSER", "open")))
            self.assertEqual(call(node, "ACL", "DRYRUN", "reader", "GET", "page:1"), "OK")
            for user, *command in ("reader", "SET", "page:1", "x"), ("reader", "GET", "job:1"), ("writer", "DEL", "k"):
                self.assertIn(b"no permissions", call(node, "ACL", "DRYRUN", user, *command))

    def test_a_file_that_is_changed_back_restores_only_settings(self) -> None:
        first = "requirepass old", "user app on >old", "user gone on >old", "timeout 100"
        self.form(*first)
        self.restart(0, "requirepass new", "user app on >new", "timeout 200")
        self.restart(0, *first)
        self.expect("default", "new")
        self.expect("app", "new")
        self.expect("gone")
        self.assertEqual({call(node, "CONFIG", "GET", "timeout")[1] for node in self.nodes.servers}, {b"100"})
        for command in "CONFIG SET requirepass", "ACL SETUSER app reset", "ACL SETUSER gone reset":
            self.assertIn(command, self.node(0).log())
        call(self.node(0), "ACL", "SETUSER", "gone", "reset", "on", ">old")
        call(self.node(0), "ACL", "SETUSER", "default", ">old")
        self.restart(0, "requirepass new")
        self.expect("gone")
        self.expect("default", "new")

    def test_each_rescue_with_a_new_password_works(self) -> None:
        self.form("requirepass old")
        for word in "new", "other":
            self.restart(0, "requirepass old", f"user rescue on >{word} ~* &* +@all")
            self.expect("rescue", word)
            self.restart(0, "requirepass old")
            self.expect("rescue")

    def test_an_edit_of_a_loaded_aclfile_counts_at_the_next_start_unless_it_is_empty(self) -> None:
        self.form("requirepass old", "user gone on >old", "user changed on >old", acl=True)
        first = self.node(0)
        call(first, "ACL", "LOAD")
        edited = f"{ADMIN}\nuser changed on >new\n"
        for text, has_user in ("", True), (edited, False), (edited + "user gone on >new\n", True):
            self.acl_file(0).write_text(text)
            first.stop()
            first.start()
            self.settle()
            self.assertEqual(b"gone" in call(first, "ACL", "USERS"), has_user)
            self.expect("default", "old")
        self.nodes.make(0, *self.nodes.cluster_settings(3)).configure("requirepass old")  # It has no aclfile.
        self.node(0).start()
        self.settle()
        self.expect("changed", "new")

    def test_a_new_requirepass_replaces_the_password_of_a_line(self) -> None:
        line = "user default on >old ~* +@read"
        self.form(line, "requirepass other", acl=True)
        self.expect("default", "old")  # As in Redis.
        for number in range(2):
            self.restart(number, line, "requirepass new", acl=True)
            self.expect("default", "new")
        self.assertIn(b"no permissions", call(self.node(2), "ACL", "DRYRUN", "default", "SET", "a", "1"))

    def test_an_edit_counts_on_its_node_without_a_majority(self) -> None:
        self.form("requirepass old")
        for node in self.nodes.servers:
            node.kill()
        self.start(0, "requirepass new")
        wait_until(lambda: accepted(self.node(0), "default"), WAIT_SECONDS, "the node listens")
        self.assertEqual(accepted(self.node(0), "default"), ["new"])
        for number in 1, 2:
            self.start(number, "requirepass old")
        self.settle()
        self.expect("default", "new")

    def test_a_single_server_takes_the_same_requirepass_again(self) -> None:
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], []))
        node = self.nodes.make(0, "--requirepass", "old", "--user", *ADMIN.split()[1:]).start()
        self.expect("default", "old")
        call(node, "ACL", "SETUSER", "default", ">other")
        call(node, "CONFIG", "SET", "requirepass", "old")
        self.expect("default", "old")


@unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
class Upgrade(Nodes):
    def test_both_passwords_of_a_change_stay_until_the_next_statement(self) -> None:
        passwords = "requirepass new", "requirepass old", "requirepass old"
        self.form("requirepass old", program=RELEASED)
        self.restart(0, passwords[0], program=RELEASED)
        self.expect("default", "old", "new")
        for number in range(3):
            self.restart(number, passwords[number])
            self.expect("default", "old", "new")
        self.restart(1, "requirepass new")
        self.expect("default", "new")

    def test_a_line_with_nopass_revives_no_requirepass(self) -> None:
        self.form(OPEN, "requirepass old", program=RELEASED)
        call(self.node(0), "ACL", "SETUSER", "default", "resetpass", ">new")
        for number in range(3):
            self.restart(number, OPEN, "requirepass old")
            self.expect("default", "new")

    def test_lines_are_recognized_with_any_acl_pubsub_default(self) -> None:
        lines = "user app on >old", "user news on >old +@all &*"
        self.form(*lines, "acl-pubsub-default allchannels", program=RELEASED)
        call(self.node(0), "ACL", "SETUSER", "app", "resetpass", ">new")
        for number, channels in enumerate(("resetchannels", "allchannels", "resetchannels")):
            self.restart(number, *lines, f"acl-pubsub-default {channels}")
            self.expect("app", "new")
        self.restart(0, lines[0], "user news on >old +@all")
        self.assertIn(b"no permissions", call(self.node(0), "ACL", "DRYRUN", "news", "PUBLISH", "a", "b"))

    def test_a_saved_user_outlasts_the_machine_that_saved_it(self) -> None:
        self.form("requirepass old", acl=True, program=RELEASED)
        for command in "ACL SETUSER app on >new", "ACL SAVE", "ACL SETUSER later on":
            call(self.node(0), *command.split())
        self.restart(0, "requirepass old", acl=True, empty=True)
        self.expect("app", "new")

    def roll(self, **options: Any) -> None:
        lines = ("user default on >old ~* +@all", "user app on >old", "user gone on >old", "user plain on >old",
                 "timeout 100")
        self.form(*lines, acl=True, program=RELEASED)
        for command in "ACL SETUSER app resetpass >new", "ACL DELUSER gone", "CONFIG SET timeout 200":
            call(self.node(0), *command.split())
        for number in range(3):
            self.restart(number, *lines, acl=True, **options)
            for user, words in {"default": "old", "app": "new", "gone": "", "plain": "old"}.items():
                self.expect(user, *words.split())
            self.assertEqual({call(node, "CONFIG", "GET", "timeout")[1] for node in self.nodes.servers}, {b"200"})
        self.restart(0, *lines[:3], acl=True)
        self.expect("plain")

    def test_stored_and_configured_users_stay(self) -> None:
        self.roll()

    def test_they_stay_on_nodes_without_volumes(self) -> None:
        self.roll(empty=True)


if __name__ == "__main__":
    main()
