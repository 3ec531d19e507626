"""A standby follows its source, takes over, and changes places with it."""

import contextlib
import pathlib
import re
import time

import fixture
from loomtools import case, certificates, forwarding, resp
from loomtools.deployment import Deployment
from loomtools.link import Link
from loomtools.ports import free_ports
from loomtools.server import Server
from test_cluster import ACCOUNTS, BALANCE, Transfers
from test_continuous import LIBRARY, LOGGED, digests, write_all_types

MANUAL = pathlib.Path(__file__).parents[3] / "docs/operate/standby.md"
FETCHING = "Fetching a full copy"


def address_of(node: Server | Link) -> str:
    return f"127.0.0.1:{node.port}"


class Standby(fixture.Backups):
    def follow(self, standby: Server, source: str, *options: object) -> fixture.Job:
        return fixture.Job(self, standby, "follow", source, *options)

    def pair(self) -> tuple[Server, Server, fixture.Job]:
        source, standby = self.single(*LOGGED), self.single(*LOGGED)
        relay = self.follow(standby, address_of(source))
        self.catch_up(source, standby)
        return source, standby, relay

    def cluster(self, partitions: int, view: str = "forwarding") -> Deployment:
        fleet: Deployment = self.enterContext(fixture.running(
            3, *LOGGED, "--cluster-view", view, "--partitions", str(partitions), *fixture.ELECTING))
        return fleet

    def catch_up(self, source: Server, standby: Server) -> None:
        mark = str(time.monotonic_ns()).encode()
        source.call("SET", "mark", mark, timeout=60)
        self.until(lambda: standby.answers("GET", "mark") == mark, "the standby has caught up")

    def refuses_writes(self, node: Server) -> None:
        for write in (("SET", "a", 1), ("EVAL", "return redis.call('del', 'mark')", 0), ("BLPOP", "list", 1)):
            self.assertRaisesRegex(resp.ReplyError, "READONLY", node.call, *write)

    def findings(self, node: Server) -> str:
        return self.run_admin(node, "check").stdout.decode()

    def test_it_has_every_value_through_the_base_and_the_changes(self) -> None:
        self.has_every_value(self.single(*LOGGED))

    def test_several_partitions_have_every_value_too(self) -> None:
        self.has_every_value(self.cluster(4).servers[0])

    def has_every_value(self, standby: Server) -> None:
        source = self.single(*LOGGED)
        with resp.Connection(source.port, timeout=fixture.WAIT_SECONDS) as client:
            write_all_types(client, "old")
            client.call("SET", "large", b"x" * (20 << 20))
            client.call("RPUSH", "long", *(f"element {number}" * 20 for number in range(20_000)))
            client.call("RESTORE.PIECE", "pieces", 1, 0, 7, b"\0abc")
            relay = self.follow(standby, address_of(source))
            relay.await_log("has the full copy")
            write_all_types(client, "new")
            client.call_all([
                ("RESTORE.PIECE", "pieces", 1, 4, 7, b"def"), ("RESTORE.FINISH", "pieces", 1, 7),
                ("SPOP", "old:set"), ("RENAME", "old:tagged", "renamed"), ("MOVE", "old:zset", 1), ("SWAPDB", 1, 2),
                ("XREADGROUP", "GROUP", "g", "c", "STREAMS", "old:stream", ">"), ("CACHE.INVALIDATE", "new"),
                ("SET", "uploaded", b"y" * (20 << 20)), ("RENAME", "uploaded", "a"), ("RENAME", "large", "b"),
                ("RENAME", "pieces", "c"), ("MULTI",), ("CACHE.TAG", "long", "tag"), ("COPY", "long", "d"),
                ("LMOVE", "long", "e", "LEFT", "LEFT"), ("EXEC",)])
        self.catch_up(source, standby)
        self.assertEqual(relay.log().count(FETCHING), 1, relay.log())
        self.assertEqual(digests(standby), digests(source))
        self.refuses_writes(standby)
        self.until(lambda: standby.info("replication")["standby_state"] == "following", "INFO has the state")

    def test_renames_of_more_than_a_workspace_holds_need_no_copy(self) -> None:
        source = self.single(*LOGGED)
        fixture.fill(source, 60, b"x" * 600_000)
        with fixture.running(3, *LOGGED, "--cluster-view", "forwarding", "--partitions", "4", "--compression", "no",
                             "--maxmemory-process", "160mb", *fixture.ELECTING) as fleet:
            standby = fleet.servers[0]
            relay = self.follow(standby, address_of(source), "--no-settings")
            self.catch_up(source, standby)
            source.call("EVAL", "for n = 0, 59 do redis.call('RENAME', 'key:' .. n, 'renamed:' .. n) end", 0)
            self.catch_up(source, standby)
            self.assertEqual(digests(standby), digests(source))
            self.assertEqual(relay.log().count(FETCHING), 1, relay.log())

    def test_a_step_may_change_more_compressed_values_than_fit_plain(self) -> None:
        source = self.single(*LOGGED)
        standby = self.single(*LOGGED, "--maxmemory-process", "128mb", "--compression", "yes",
                              "--maxmemory-policy", "allkeys-lru")
        relay = self.follow(standby, address_of(source), "--no-settings")
        fixture.fill(source, 5000, b"a page of text " * 2000)
        self.catch_up(source, standby)
        source.call("EVAL", "for n = 0, 4999 do redis.call('APPEND', 'key:' .. n, '.') end", 0)
        self.catch_up(source, standby)
        self.assertEqual(standby.call("GETRANGE", "key:4999", -2, -1), b" .")
        self.assertEqual(relay.log().count(FETCHING), 1, relay.log())

    def test_it_expires_and_evicts_only_what_its_source_does(self) -> None:
        source = self.single(*LOGGED)
        standby = self.single(*LOGGED, "--maxmemory", "2mb", "--maxmemory-policy", "allkeys-lru")
        relay = self.follow(standby, address_of(source), "--no-settings")
        source.call("SET", "brief", 5, "PX", 5000)
        fixture.fill(source, 5000, bytes(range(256)) * 4)
        self.catch_up(source, standby)
        relay.stop()
        persists = source.call("PERSIST", "brief")
        self.until(lambda: standby.call("GET", "brief") is None, "the key is hidden")
        self.follow(standby, address_of(source), "--no-settings")
        self.catch_up(source, standby)
        self.assertEqual(standby.call("GET", "brief"), b"5" if persists else None)
        self.assertEqual(standby.call("DBSIZE"), source.call("DBSIZE"))

    def test_it_has_the_sources_users_settings_functions_and_indexes(self) -> None:
        source, standby, _ = self.pair()
        questions = (("ACL", "LIST"), ("CONFIG", "GET", "timeout"), ("CONFIG", "GET", "maxmemory-policy"),
                     ("FUNCTION", "LIST", "WITHCODE"), ("FT._LIST", "DEFINITIONS"))
        rounds: list[list[tuple[object, ...]]] = [
            [("ACL", "SETUSER", "shop", "on", ">secret", "+get"), ("CONFIG", "SET", "timeout", 900),
             ("FUNCTION", "LOAD", LIBRARY), ("FT.CREATE", "words", "SCHEMA", "f", "TAG"),
             ("FT.ALIASADD", "alias", "words"), ("CONFIG", "SET", "maxmemory-policy", "volatile-lru")],
            [("FUNCTION", "LOAD", "REPLACE", LIBRARY.replace("hi", "ho")), ("ACL", "SETUSER", "shop", "off"),
             ("FT.ALTER", "words", "SCHEMA", "ADD", "g", "TEXT"), ("FT.SYNUPDATE", "words", "group", "a", "b")],
            [("ACL", "DELUSER", "shop"), ("CONFIG", "SET", "timeout", 0), ("FUNCTION", "FLUSH"), ("FLUSHALL",)]]
        for changes in rounds:
            for change in changes:
                source.call(*change)
            self.until(lambda: all(standby.call(*each) == source.call(*each) for each in questions), "they are equal")

    def test_it_resumes_after_each_crash_and_a_broken_link_without_a_copy(self) -> None:
        source, standby = self.single(*LOGGED), self.single(*LOGGED)
        link = self.enterContext(Link(source.port))
        relays = [self.follow(standby, address_of(link))]
        self.catch_up(source, standby)
        for node in (source, standby):
            source.call("INCR", "count")
            node.kill()
            node.start().wait_ready()
            self.catch_up(source, standby)
        with link.down():
            source.call("INCR", "count")
            self.until(lambda: "This standby lacks the last" in self.findings(standby), "the lag is a finding")
            self.assertGreater(int(standby.info("replication")["standby_lag_ms"]), 9000)
            relays[0].kill()
        relays += [self.follow(standby, address_of(link)) for _ in range(2)]
        for _ in range(20):
            source.call("INCR", "count")
            self.catch_up(source, standby)
        self.assertEqual(standby.call("GET", "count"), b"23")
        self.assertEqual(sum(relay.log().count(FETCHING) for relay in relays), 1)
        self.refuses_writes(standby)

    def test_it_never_shows_half_a_transaction_of_a_cluster_that_changes(self) -> None:
        with fixture.running(3, *LOGGED, "--cluster-view", "forwarding", "--partitions", "3",
                             *fixture.ELECTING) as fleet, contextlib.ExitStack() as cleanup:
            forwarding.wait_for_transactions(fleet.ports)
            victim = fleet.leader_of(ACCOUNTS[0])
            node, other = [each for each in fleet.servers if each is not victim]
            node.call("MSET", *(word for account in ACCOUNTS for word in (account, BALANCE)), timeout=60)
            standby = self.cluster(2).servers[0]
            self.follow(standby, f"{address_of(victim)},{address_of(node)}")
            self.catch_up(node, standby)
            transfers = Transfers(other.port)
            transfers.start()
            cleanup.callback(transfers.stop)
            for partitions in (5, 2, None):
                self.succeeds(node, "partitions", partitions, "--yes") if partitions else victim.kill()
                standby.call("CLUSTER", "PARTITIONS", 6 - (partitions or 3), timeout=60)
                for _ in range(5):
                    transfers.wait_for_more()
                    self.assertEqual(sum(map(int, standby.call("MGET", *ACCOUNTS))), BALANCE * len(ACCOUNTS))
            transfers.stop()
            self.catch_up(node, standby)
            self.assertEqual(digests(standby), digests(node))
            node.call("EVAL", "redis.call('SWAPDB', 0, 1) redis.call('SET', 'a', 1) redis.call('FLUSHDB')", 0,
                      timeout=60)
            self.catch_up(node, standby)
            self.assertEqual(digests(standby), digests(node))

    def test_a_flush_of_one_master_deletes_only_its_keys(self) -> None:
        with fixture.running(3, *LOGGED, "--partitions", "3", *fixture.ELECTING) as fleet:
            for account in ACCOUNTS:
                fleet.leader_of(account).call("SET", account, BALANCE)
            standby = self.cluster(2).servers[0]
            self.follow(standby, address_of(fleet.servers[0]))
            self.until(lambda: standby.answers("DBSIZE") == len(ACCOUNTS), "the standby has the keys")
            with resp.Connection(fleet.leader_of(ACCOUNTS[0]).port, timeout=60) as client:
                client.call_all([("CLUSTER", "SLOTS"), ("FLUSHALL",)])
            left = {account.encode() for account in ACCOUNTS if fleet.leader_of(account).call("EXISTS", account)}
            self.assertTrue(0 < len(left) < len(ACCOUNTS))
            self.until(lambda: set(standby.call("KEYS", "*")) == left, "the standby has the other keys")

    def test_a_switchover_and_its_way_back_lose_nothing_and_copy_nothing(self) -> None:
        with fixture.running(3, *LOGGED, "--cluster-view", "one-redis", "--partitions", "3",
                             *fixture.ELECTING) as fleet:
            writer, other = self.single(*LOGGED), fleet.servers[0]
            relays = [self.follow(other, address_of(writer))]
            self.catch_up(writer, other)
            relays.append(self.follow(writer, address_of(other)))
            for count in range(1, 4):
                with resp.Connection(writer.port, timeout=60) as blocked:
                    blocked.send("BLPOP", "jobs", 0)
                    self.assertEqual(writer.call("INCR", "count"), count)
                    self.succeeds(other, "switchover", address_of(writer), "--yes")
                    writer, other = other, writer
                    writer.call("RPUSH", "jobs", count)
                    self.catch_up(writer, other)
                self.refuses_writes(other)
                self.assertEqual(digests(other), digests(writer))
            self.assertEqual(sum(relay.log().count(FETCHING) for relay in relays), 1)

    def test_after_a_disaster_the_old_source_saves_its_writes_and_follows(self) -> None:
        source, standby, relay = self.pair()
        relay.stop()
        source.call("SET", "late", "write")
        source.kill()
        self.fails("may be missing", standby, "promote")
        self.assertGreater(self.succeeds(standby, "promote", "--yes")["until_us"], 0)
        standby.call("SET", "new", 1)
        source.start().wait_ready()
        self.follow(standby, address_of(source)).await_log("takes writes of its own")
        self.follow(source, address_of(standby)).await_log("takes writes of its own")
        source.call("INCR", "later")
        report = self.succeeds(source, "rejoin", address_of(standby), "--output", self.file, "--yes")
        self.assertEqual(report["saved"], 2)
        self.assertEqual(self.file.read_bytes().split()[-1], b"later")
        self.catch_up(standby, source)
        self.assertCountEqual(source.call("KEYS", "*"), [b"mark", b"new"])

    def test_follow_never_demotes_a_source_that_becomes_empty(self) -> None:
        source, standby, _ = self.pair()
        self.follow(source, address_of(standby)).await_log("takes writes of its own")
        self.succeeds(standby, "promote", "--yes")
        source.call("FLUSHALL")
        source.call("CONFIG", "RESETSTAT")
        reads = re.compile(rb"cmdstat_standby\|read:calls=\d\d")
        self.until(lambda: bool(reads.search(source.call("INFO", "commandstats"))), "follow has looked")
        self.assertEqual(source.call("SET", "a", 1), "OK")

    def test_it_keeps_its_keys_and_users_when_the_source_returns_empty(self) -> None:
        source, standby = self.single(*LOGGED), self.single(*LOGGED)
        source.call("ACL", "SETUSER", "shop", "on", ">secret")
        source.call("SET", "only", "copy")
        link = self.enterContext(Link(source.port))
        relay = self.follow(standby, address_of(link))
        self.catch_up(source, standby)
        empty = self.single(*LOGGED)
        link.target = empty.port
        link.cut()
        relay.await_log("the standby keeps its keys")
        self.until(lambda: "may be the only copy" in self.findings(standby), "the gap is a finding")
        self.assertEqual(standby.call("GET", "only"), b"copy")
        self.assertIn(b"shop", standby.call("ACL", "USERS"))
        self.succeeds(standby, "rejoin", address_of(empty), "--yes")
        self.catch_up(empty, standby)
        self.assertEqual(standby.call("KEYS", "*"), [b"mark"])

    def test_the_standby_of_a_standby_does_not_show_a_base_that_is_being_loaded(self) -> None:
        source, middle, _ = self.pair()
        last = self.single(*LOGGED)
        self.succeeds(last, "rejoin", address_of(middle), "--yes")
        relay = self.follow(last, address_of(middle))
        self.catch_up(source, last)
        self.succeeds(middle, "rejoin", address_of(source), "--yes")
        relay.await_log("the standby keeps its keys")
        self.assertEqual(last.call("KEYS", "*"), [b"mark"])

    def test_an_old_source_of_several_partitions_saves_its_writes_and_follows(self) -> None:
        old, standby = self.cluster(2).servers[0], self.single(*LOGGED)
        relay = self.follow(standby, address_of(old))
        self.catch_up(old, standby)
        relay.stop()
        self.succeeds(standby, "promote", "--yes")
        old.call("SET", "late", "write", timeout=60)
        rejoin = ("rejoin", address_of(standby), "--output", self.file, "--yes")
        self.succeeds(old, *rejoin)
        self.fails("name a new file", old, *rejoin)
        self.assertIn(b"late", self.file.read_bytes())
        self.follow(old, address_of(standby))
        self.catch_up(standby, old)
        self.assertEqual(old.call("KEYS", "*"), [b"mark"])

    def test_a_standby_in_the_cluster_view_splits_as_its_first_copy_arrives(self) -> None:
        source = self.single(*LOGGED)
        fixture.fill(source, 40_000, bytes(range(256)) * 2)
        with fixture.running(3, *LOGGED, "--partition-size-max", "1mb", "--compression", "no",
                             *fixture.ELECTING) as fleet:
            node = fleet.servers[0]
            before = len(node.call("CLUSTER", "SLOTS"))
            self.follow(node, address_of(source), "--no-settings").await_log("has the full copy")
            self.until(lambda: len(node.call("CLUSTER", "SLOTS")) > before, "the standby has split")
            source.call("RENAME", "key:1", "renamed")
            self.until(lambda: fleet.leader_of("renamed").answers("EXISTS", "renamed") == 1, "the standby follows")
            self.until(lambda: sum(each.answers("DBSIZE") or 0 for each in fleet.servers) == 40_000, "it has all keys")
            self.succeeds(node, "switchover", address_of(source), "--yes")
            self.until(lambda: all(fleet.leader_of(key).answers("SET", key, 1) == "OK" for key in ACCOUNTS),
                       "it takes writes")

    def test_the_manuals_user_suffices_over_tls(self) -> None:
        port = free_ports(1)
        source = self.single(*LOGGED, "--tls-port", str(port), *certificates.make(str(self.folder)))
        standby = self.single(*LOGGED)
        source.call("ACL", "SETUSER", *re.findall("^user (standby .*)", MANUAL.read_text(), re.MULTILINE)[0].split())
        url = f"rediss://standby:a-long-password@127.0.0.1:{port}?ssl_ca_certs={self.folder}/tls.crt"
        url += "&ssl_check_hostname=no"
        relay = self.follow(standby, url)
        self.catch_up(source, standby)
        self.assertNotIn("Trying again", relay.log())
        self.fails("NOPERM", standby, "switchover", url, "--yes")
        source.call("ACL", "SETUSER", "standby", "+standby")
        self.succeeds(standby, "switchover", url, "--yes")
        self.refuses_writes(source)

    def test_what_cannot_work_is_refused(self) -> None:
        source, standby, relay = self.pair()
        unlogged = self.single("--appendonly", "no")
        self.fails("needs appendonly yes", unlogged, "follow", address_of(source))
        self.fails("needs appendonly yes", source, "follow", address_of(unlogged))
        self.fails("name the same cluster", source, "follow", address_of(source))
        self.fails("is no standby", source, "promote", "--yes")
        self.fails("no standby that follows that source", source, "switchover", address_of(standby), "--yes")
        self.assertRaisesRegex(resp.ReplyError, "promote it first", standby.call, "REPLICAOF", "127.0.0.1", source.port)
        self.assertRaisesRegex(resp.ReplyError, "malformed", standby.call, "STANDBY", "APPLY", "text")
        self.catch_up(source, standby)
        relay.stop()


if __name__ == "__main__":
    case.main(programs=2)
