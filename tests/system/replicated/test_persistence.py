"""Changes of persistence, profile and view on existing data, and disks that refuse writes."""

import itertools
import os
import pathlib
import resource
import sys
import unittest
from collections.abc import Sequence
from typing import Any

from loomtools import growing, resp, server
from loomtools.case import main
from loomtools.wait import wait_until
from released import RELEASED

STORE = ()
UNSYNCED = ("--appendfsync", "no")
SAVING = ("--appendonly", "no")
CACHE = ("--profile", "cache")
LOGGED_CACHE = (*CACHE, "--appendonly", "yes")
MODES = (STORE, UNSYNCED, SAVING, CACHE, LOGGED_CACHE)
GROW = ("--cluster-allow-join", "yes")
VIEWS = [("--cluster-view", view) for view in ("redis-cluster", "one-redis", "forwarding")]
KEYS = "abc"  # One in each of three partitions.


class Nodes(unittest.TestCase):
    def setUp(self) -> None:
        settings = ["--wal-segment-size", "1mb", "--threads", "2", "--election-timeout-ms", "1000"]
        self.nodes = self.enterContext(growing.Nodes(sys.argv[1], settings))
        self.three = (*self.nodes.cluster_settings(3, "one-redis"), "--partitions", "3")
        self.writes = 0

    def call(self, *command: object) -> Any:
        """Repeats the command until some node runs it."""
        replies = []

        def runs(node: server.Server) -> bool:
            node.check_ended()
            try:
                replies.append(node.call(*command))
            except (OSError, resp.ReplyError):
                return False
            return True
        wait_until(lambda: any(map(runs, self.nodes.servers)), 60, str(command))
        return replies[0]

    def restart(self, *arguments: str, count: int = 1) -> None:
        self.nodes.stop()
        for number in range(count):
            self.nodes.make(number, *arguments).start()

    def check(self) -> None:
        for key in KEYS:
            self.assertEqual(sorted(map(int, self.call("SMEMBERS", key))), list(range(self.writes)))

    def check_and_write(self, is_empty: bool = False) -> None:
        """Checks that exactly the writes since the last empty start are there, and adds one."""
        if is_empty:
            self.writes = 0
        self.check()
        for key in KEYS:
            self.call("SADD", key, self.writes)
        self.writes += 1


class Changes(Nodes):
    def check_one_node(self, *kind: str) -> None:
        for mode in (STORE, SAVING, STORE, LOGGED_CACHE):
            self.restart(*kind, *mode)
            self.check_and_write()
        self.restart(*kind, *CACHE)
        self.check()  # A write could reach the checkpoint with which a cluster recovers, or miss it.
        for mode in (STORE, CACHE):
            self.restart(*kind, *mode)
            self.check_and_write()
        for mode, is_empty in ((CACHE, True), (STORE, True), (STORE, False)):
            self.restart(*kind, *mode)
            self.check_and_write(is_empty)

    def test_a_single_server_keeps_what_was_durable(self) -> None:
        self.check_one_node()

    def test_a_cluster_of_one_keeps_what_was_durable(self) -> None:
        self.check_one_node(*GROW)

    def test_a_killed_store_keeps_its_functions_and_deletions(self) -> None:
        self.restart()
        self.call("SET", "deleted", 1)
        self.call("SAVE")
        self.call("DEL", "deleted")
        self.call("FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('f', function() return 42 end)")
        for mode in (SAVING, SAVING, STORE):
            self.nodes.servers[0].kill()
            self.restart(*mode)
            self.assertEqual([self.call("EXISTS", "deleted"), self.call("FCALL", "f", 0)], [0, 42])

    def test_a_saved_store_starts_again_after_a_time_as_a_cache(self) -> None:
        self.restart()
        self.check_and_write()
        self.call("SAVE")
        for mode, is_empty in ((CACHE, False), (CACHE, True), (STORE, True), (STORE, False)):
            self.restart(*mode)
            self.check_and_write(is_empty)

    @unittest.skipUnless(RELEASED, "needs RELEASED_SERVER")
    def test_a_store_of_the_last_release_finds_its_data_after_a_start_as_a_cache(self) -> None:
        for mode, program in ((STORE, RELEASED), (CACHE, sys.argv[1]), (STORE, sys.argv[1])):
            self.nodes.stop()
            self.nodes.make(0, *mode, program=program).start()
            self.check_and_write()
            self.writes = 1

    def test_three_nodes_become_a_cache_at_once(self) -> None:
        for mode in (STORE, CACHE):
            self.restart(*self.three, *mode, count=3)
            self.check_and_write()


class FullDisk(Nodes):
    def test_a_node_whose_checkpoints_fail_leads_nothing(self) -> None:
        self.restart(*self.three, count=3)
        self.nodes.wait_at_rest()
        self.check_and_write()
        node = next(each for each in self.nodes.servers if each.call("ROLE")[0] == b"master")
        staging = pathlib.Path(node.directory, "checkpoints", "staging")
        staging.rmdir()
        self.assertRaises(resp.ReplyError, node.call, "SAVE")
        self.check_and_write()
        wait_until(lambda: growing.fields(node, "CLUSTER", "STATUS").get("cluster_node_unfit") == "full", 60,
                   "the node is unfit")

    def test_the_manifest_has_space_for_its_next_records(self) -> None:
        self.restart(*SAVING)
        self.call("SAVE")
        folder = pathlib.Path(self.nodes.servers[0].directory, "checkpoints")
        manifest = (folder / (folder / "CURRENT").read_text().strip()).stat()
        self.assertGreater(manifest.st_blocks * 512, manifest.st_size + 32_000)

    def test_no_failed_write_of_a_checkpoint_ends_the_server(self) -> None:
        """A limit on the size of files passes the check for space, as a disk does that fills up after it."""
        for limit in (2000, 0):
            self.restart(*SAVING, "--save", "", "--rdb-save", "no")
            node = self.nodes.servers[0]
            self.check_and_write()
            self.call("SAVE")
            resource.prlimit(node.process.pid, resource.RLIMIT_FSIZE, (limit, resource.RLIM_INFINITY))
            for _ in range(15):
                node.call("SET", "noise", os.urandom(20))
                node.answers("SAVE")
            self.assertRaises(resp.ReplyError, node.call, "SAVE")
        self.restart(*SAVING)
        self.check_and_write()


def every_change(modes: Sequence[Sequence[str]]) -> list[Sequence[str]]:
    """Returns a sequence in which each mode directly follows each other one."""
    steps = [mode for one, other in itertools.combinations(modes, 2) for mode in (one, other, one)]
    return [mode for mode, _ in itertools.groupby(steps)]


class EveryChange(Nodes):
    def check_at_once(self, *kind: str, count: int = 1) -> None:
        for mode in every_change(MODES):
            if count > 1 and mode in (CACHE, LOGGED_CACHE):
                self.nodes.wait_at_rest()  # A cache starts empty if the last restart has left it one copy.
            self.restart(*kind, *mode, count=count)
            self.check_and_write()
            if mode == CACHE:
                for node in self.nodes.servers:
                    wait_until(lambda node=node: node.answers("SAVE") == "OK", 60, "SAVE succeeds")

    def check_node_by_node(self, modes: Sequence[Sequence[str]]) -> None:
        first, *others = every_change(modes)
        self.restart(*self.three, *first, count=3)
        for mode, number in itertools.product(others, range(3)):
            self.nodes.wait_at_rest()
            self.check_and_write()
            self.nodes.make(number, *self.three, *mode).start()
        self.nodes.wait_at_rest()
        self.check_and_write()

    def test_a_single_server(self) -> None:
        self.check_at_once()

    def test_a_cluster_of_one(self) -> None:
        self.check_at_once(*GROW)

    def test_three_nodes_at_once(self) -> None:
        self.check_at_once(*self.three, count=3)

    def test_three_nodes_one_by_one(self) -> None:
        self.check_node_by_node(MODES)

    def test_views(self) -> None:
        self.check_node_by_node(VIEWS)

    def test_views_of_a_cluster_of_one(self) -> None:
        for view in every_change(VIEWS):
            self.restart(*GROW, *view)
            self.check_and_write()


if __name__ == "__main__":
    main()
