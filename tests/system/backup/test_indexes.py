"""Search indexes and their aliases travel with backups, RDB files and copies."""

import pathlib
import shutil
import subprocess
import sys

import fixture
from loomtools import case, forwarding, resp, server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

ODD_NAME = b"a \xff\r\n"
DEFINITIONS = [[b"FT.CREATE", ODD_NAME, *b"ON JSON SCHEMA $.n AS n NUMERIC".split()],
               b"FT.CREATE shop PREFIX 1 item: SCHEMA title TEXT color TAG".split(),
               b"FT.ALIASADD current shop".split()]
CONFLICTING = "FT.CREATE shop SCHEMA other TAG".split()


def url(node: server.Server) -> str:
    return f"redis://127.0.0.1:{node.port}"


def copy(*arguments: str) -> subprocess.CompletedProcess[str]:
    program = pathlib.Path(sys.argv[2]).with_name("loomcache-copy-from-redis")
    return subprocess.run([program, *arguments], capture_output=True, text=True, timeout=fixture.WAIT_SECONDS,
                          check=False)


class Indexes(fixture.Backups):
    def setUp(self) -> None:
        super().setUp()
        self.source, self.target = self.single(), self.single()
        self.source.call(*DEFINITIONS[0])
        for line in ("FT.CREATE shop PREFIX 1 item: SCHEMA title TEXT", "FT.ALTER shop SCHEMA ADD color TAG",
                     "FT.ALIASADD current shop", "HSET item:1 title shoes color red", 'JSON.SET j $ {"n":1}'):
            self.source.call(*line.split())
        self.succeeds(self.source, "backup", self.file)

    def assert_searchable(self, node: server.Server) -> None:
        self.assertEqual(node.call("FT._LIST", "DEFINITIONS"), DEFINITIONS)
        self.assertEqual(node.call("FT.SEARCH", "current", "shoe @color:{red}", "NOCONTENT"), [1, b"item:1"])
        self.assertEqual(node.call("FT.SEARCH", ODD_NAME, "@n:[1 1]", "NOCONTENT"), [1, b"j"])

    def test_they_go_into_a_cluster_and_back(self) -> None:
        nodes = self.enterContext(fixture.running(3, "--partitions", "4", *fixture.ELECTING)).servers
        forwarding.wait_balanced([node.port for node in nodes])
        self.assertEqual(self.succeeds(nodes[0], "restore", self.file, "--check")["indexes"], 2)
        for _ in range(2):
            self.assertEqual(self.succeeds(nodes[0], "restore", self.file)["indexes"], 2)
        self.assert_searchable(nodes[1])
        self.succeeds(nodes[2], "backup", self.file)
        self.succeeds(self.target, "restore", self.file)
        self.assert_searchable(self.target)

    def test_a_restore_replaces_another_definition_only_when_told_to(self) -> None:
        self.target.call(*CONFLICTING)
        self.fails("shop differently. Nothing was changed", self.target, "restore", self.file)
        self.fails("--yes", self.target, "restore", self.file, "--overwrite")
        self.assertEqual(self.target.call("DBSIZE"), 0)
        self.assertEqual(self.succeeds(self.target, "restore", self.file, "--no-indexes")["indexes"], 0)
        self.assertEqual(self.target.call("FT._LIST"), [b"shop"])
        self.succeeds(self.target, "restore", self.file, "--overwrite", "--yes")
        self.assert_searchable(self.target)

    def test_a_server_starts_from_a_saved_file_and_keeps_them(self) -> None:
        self.source.call("SAVE")
        for appends in "yes", "no":
            [node] = self.enterContext(Deployment(sys.argv[1], ["--appendonly", appends], until="created")).servers
            shutil.copy(pathlib.Path(self.source.directory, "dump.rdb"), node.directory)
            self.assert_searchable(node.start().wait_ready())
            node.kill()
            self.assert_searchable(node.start().wait_ready())

    def test_a_replica_takes_its_masters_lasting_ones_and_keeps_its_others(self) -> None:
        self.source.call(*"FT.CREATE passing TEMPORARY 9999 SCHEMA title TEXT".split())
        self.source.call("FT.ALIASADD", "fleeting", "passing")
        self.target.call(*CONFLICTING)
        self.target.call(*"FT.CREATE own SCHEMA title TEXT".split())
        self.target.call("REPLICAOF", "127.0.0.1", self.source.port)
        wait_until(lambda: self.target.answers("DBSIZE") == 2, fixture.WAIT_SECONDS, "the replica has loaded")
        for line in "FT.DROPINDEX own DD", "FT.CREATE brief TEMPORARY 1 SCHEMA title TEXT":
            self.assertRaisesRegex(resp.ReplyError, "READONLY", self.target.call, *line.split())
        self.assertEqual(self.target.call("FT.DROPINDEX", "own"), "OK")
        self.assert_searchable(self.target)

    def test_the_copier_brings_them_and_reports_a_conflict(self) -> None:
        for source in [str(self.file)], [url(self.source)], ["--scan", url(self.source)]:
            with self.subTest(source):
                self.target.call("FLUSHALL")
                self.target.call(*CONFLICTING)
                ended = copy(*source, url(self.target))
                self.assertEqual(ended.returncode, 1)
                self.assertIn('not copied: search index "shop": Index already exists', ended.stderr)
                self.assertNotIn(DEFINITIONS[2], self.target.call("FT._LIST", "DEFINITIONS"))
                self.target.call("FT.DROPINDEX", "shop")
                ended = copy("--replace", *source, url(self.target))
                self.assertEqual(ended.returncode, 0, ended.stderr)
                self.assert_searchable(self.target)


if __name__ == "__main__":
    case.main(programs=2)
