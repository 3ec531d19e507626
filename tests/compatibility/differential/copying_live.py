"""Tests tools/copy-from-redis as a replica of a single server."""

import random
import subprocess

from copying_fixture import FORWARDING, LIBRARY, PEERS, SEED, Copying, contents, fill, main, major, run, wait
from copying_proxy import CuttingProxy
from loomtools import families
from loomtools.ports import free_ports
from loomtools.server import Server


def fragile_writes(chance: random.Random, count: int) -> list[str]:
    """Returns writes whose result shows if one is lost, repeated or reordered."""
    patterns = ("INCR n{0}", "APPEND s{0} {2}", "RPUSH l{0} {2}", "RPOPLPUSH l{0} l{1}", "COPY n{0} n{1} REPLACE",
                "MULTI;INCR n{0};INCRBY n{0} {2};DECR n{1};EXEC", "MSET s{0} {2} s{1} {2}", "EXPIRE n{0} 9{2}000",
                "SELECT 1;INCR n{0};COPY n{0} m{1} DB 0 REPLACE;SELECT 0")
    filled = (chance.choice(patterns).format(*chance.sample(range(300), 3)) for _ in range(count))
    return ";".join(filled).split(";")


def syncs(node: Server) -> tuple[int, int]:
    return int(node.info()["sync_full"]), int(node.info()["sync_partial_ok"])


class Live(Copying):
    def test_all_peers_diskless_and_from_disk(self) -> None:
        for program, diskless in [(program, diskless) for program in PEERS for diskless in ("yes", "no")]:
            with self.subTest(program=program, diskless=diskless):
                old = self.redis(f"--repl-diskless-sync {diskless} --repl-ping-replica-period 999", program)
                new = self.loomcache()
                fill(old)
                tool = self.follow(old, new)
                if diskless == "no":
                    run(old, "SET flushed 1", "FLUSHALL")
                    old.answers("FUNCTION", "FLUSH")
                    fill(old)
                self.write_variety(old)
                self.assertEqual(run(old, "INCR last", "WAIT 1 0")[1], 1)
                self.assertIn(f"{old.port}={old.info()['master_repl_offset']}\n", tool.finish())
                self.assertEqual(syncs(old), (1, 0))
                self.assert_same(old, new)
                self.assert_same_extras(old, new)

    def write_variety(self, old: Server) -> None:
        run(old, *fragile_writes(random.Random(SEED), 100), "SPOP set700 9", "SORT list3 BY n* GET s* STORE sorted",
            ["EVAL", "redis.call('set', KEYS[1], redis.call('time')[2]) redis.call('incr', 'x')", 1, "time"],
            "SETEX lease 9000 1", "GETEX x EX 9000", "MOVE x 7", "PUBLISH channel message", "SWAPDB 5 6", "SELECT 1",
            "MULTI", "FLUSHDB", "INCR after", "EXEC")
        if major(old) >= 7:
            run(old, ["FUNCTION", "LOAD", LIBRARY.format("second", 2)])
            run(old, "FUNCTION FLUSH", ["FUNCTION", "RESTORE", old.call("FUNCTION", "DUMP")], "FUNCTION DELETE first")
        run(old, "XREADGROUP GROUP g idle STREAMS stream3 0")  # Redis 7.0 does not replicate this consumer.
        entry = old.call("XRANGE", "stream700", "-", "+")[0][0].decode()
        for newer in ("MSETEX 2 a 1 b 2 EX 9000", "SET a 2 IFEQ 1 KEEPTTL", "DELIFEQ b 2", "BITOP ANDOR c a time",
                      f"XACKDEL stream700 g IDS 1 {entry}", "HSETEX hash3 EX 8000 FIELDS 1 4 v",
                      "HGETEX hash700 EX 7000 FIELDS 1 4", "XADD stream3 IDMPAUTO p * f v", "INCREX hits EX 9000"):
            old.answers(*newer.split())

    def test_lost_connections_on_both_sides(self) -> None:
        old, new, chance = self.redis("--repl-backlog-size 100mb"), self.loomcache(), random.Random(SEED)
        proxies = [self.enterContext(CuttingProxy(node.port, SEED)) for node in (old, new)]
        tool = self.follow(*proxies)
        proxies[0].bytes_max, proxies[1].bytes_max = 300_000, 100_000
        wait(lambda: run(old, *fragile_writes(chance, 100)) and proxies[1].cuts > 10 and syncs(old)[1] > 3, "cuts")
        proxies[0].bytes_max = proxies[1].bytes_max = 0
        tool.finish()
        self.assertEqual(syncs(old)[0], 1)
        self.assert_same(old, new)

    def test_a_second_full_resynchronisation_leaves_nothing_stale(self) -> None:
        old, new = self.redis(), self.loomcache()
        fill(old)
        tool = self.follow(old, new)
        old.kill()
        run(old.start().wait_ready(), "SET fresh 1")
        self.assertIn("full resynchronisation", tool.finish())
        self.assert_same(old, new)
        self.assert_same_extras(old, new)

    def test_replace_keeps_the_keys_of_other_names(self) -> None:
        old, new = self.redis(), self.loomcache()
        run(old, "SET copied 1")
        run(new, "MSET own 1 counter 40 copied 2")
        self.assertIn("--replace", self.copy(old, new).ends(1))
        self.assertIn("the same", self.copy(old, old, "--replace").ends(1))
        tool = self.follow(old, new, "--replace")
        run(old, "FLUSHALL", "INCR counter", "WAIT 1 0")
        self.assertEqual(new.call("MGET", "copied", "counter"), [None, b"1"])
        run(old, "SWAPDB 0 1")
        tool.finish()
        self.assertEqual(new.call("DEL", "own"), 1)
        self.assert_same(old, new)

    def test_keys_that_are_prolonged_while_the_tool_lags_survive(self) -> None:
        for program in PEERS:
            old, new = self.redis("", program), self.loomcache()
            fill(old)
            tool = self.follow(old, new)
            hashes = ["hash3", "hash700"] * (major(old) >= 8)
            run(old, *[f"HPEXPIRE {name} 1200 FIELDS 1 4" for name in hashes],
                *[f"SET {name} 5 PX 1200" for name in "abcdef"], "MOVE e 1", "SWAPDB 1 2", "WAIT 1 0")
            with tool.paused():
                run(old, *[f"HPERSIST {name} FIELDS 1 4" for name in hashes], "PERSIST a", "INCR b", "EXPIRE b 9000",
                    "BITOP NOT read c", "COPY d g", "PERSIST g", "SET h 1 PX 900", "PERSIST h", "SELECT 2", "PERSIST e")
                wait(lambda: not new.call("EXISTS", "f"), "expiry")
            tool.finish()
            self.assert_same(old, new)
            self.assert_same_extras(old, new)

    def test_sentinel_promotes_the_real_replica_and_the_tool_follows_it(self) -> None:
        old, new = self.redis("--repl-ping-replica-period 999"), self.loomcache()
        replica = self.redis(f"--replicaof 127.0.0.1 {old.port}")
        wait(lambda: replica.info()["master_link_status"] == "up", "the replica")
        tool = self.follow(old, new)
        run(old, "SELECT 3", "INCR a", "WAIT 2 0")
        sentinel = self.start_sentinel(f"sentinel monitor m 127.0.0.1 {old.port} 1")
        wait(lambda: len(sentinel.answers("SENTINEL", "REPLICAS", "m") or []) == 2, "Sentinel lists both")
        self.assertIn(",port=0,", old.info()["slave1"])
        old.kill()
        wait(lambda: sentinel.answers("SENTINEL", "FAILOVER", "m"), "a candidate")
        # The promotion disconnects all clients.
        wait(lambda: (replica.answers("ROLE") or [None])[0] == b"master", "the promotion")
        run(replica, "SELECT 3", "INCR a")
        self.assertIn("has replaced the master", tool.finish())
        self.assert_same(replica, new)

    def test_values_of_families_reach_a_cluster(self) -> None:
        old, new = self.loomcache(), self.loomcache_cluster(FORWARDING)
        families.play(old.port, range(3))
        tool = self.follow(old, new[0])
        families.play(old.port, range(3, 5))
        names = [f"key{number}" for number in range(8)]  # They are in several partitions.
        run(old, *(f"CMS.INITBYDIM c{name} 100 2" for name in names), *(f"CMS.INCRBY c{name} x 1" for name in names),
            ["CMS.MERGE", "ckey0", len(names), *(f"c{name}" for name in names)],
            ["JSON.MSET", *(word for name in names for word in (name, "$", "[1]"))], "JSON.ARRAPPEND key7 $ 2")
        tool.finish()
        reads = [*(f"DUMP {name}" for name in (*families.SAMPLES, *names) if name != "vectorset"),
                 "VCARD vectorset", "CMS.QUERY ckey0 x"]
        self.assertEqual(run(new[0], *reads), run(old, *reads))

    def test_a_replica_as_the_source(self) -> None:
        old, new = self.redis(), self.loomcache()
        replica = self.redis(f"--replicaof 127.0.0.1 {old.port}")
        wait(lambda: replica.info()["master_link_status"] == "up", "the replica")
        run(old, "SELECT 3", "INCR a", "WAIT 1 0")
        tool = self.follow(replica, new)
        run(old, "SELECT 3", "INCR a", "WAIT 1 0")  # The stream does not repeat the SELECT.
        tool.finish()
        self.assert_same(old, new)

    def test_it_stops_when_the_old_server_follows_the_new_one(self) -> None:
        old, new = self.redis(), self.loomcache()
        fill(old)
        tool = self.follow(old, new)
        before = contents([old])
        run(old, f"REPLICAOF 127.0.0.1 {new.port}")
        self.assertIn("is a replica of the new one", tool.ends(1))
        self.assertNotIn(b"cmdstat_flush", new.call("INFO", "commandstats"))
        self.assertEqual(contents([new]), before)

    def test_evictions_on_the_new_server_are_reported(self) -> None:
        old, new = self.redis(), self.loomcache("--maxmemory 1mb --maxmemory-policy allkeys-lru --compression no")
        run(old, *(f"SETRANGE key{n} 100000 x" for n in range(50)))
        self.assertIn("has evicted", self.copy(old, new).ends(1))

    def test_a_mistyped_target_is_explained(self) -> None:
        old = self.redis()
        for new, message in (("new:6379", "new:6379 is not a URL"), ("redis://new/2", "the URL names database 2")):
            self.assertIn(f"copy-from-redis: {message}", self.copy(old, new).ends(1))

    def test_tls_and_passwords(self) -> None:
        key, certificate, port = self.folder() / "key", self.folder() / "crt", free_ports(2)
        subprocess.run("openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=test -addext"
                       f" subjectAltName=IP:127.0.0.1 -keyout {key} -out {certificate}".split(),
                       check=True, capture_output=True)
        tls = f"--tls-cert-file {certificate} --tls-key-file {key} --tls-auth-clients no --tls-port"
        old, new = self.redis(f"{tls} {port}"), self.loomcache(f"{tls} {port + 1}")
        fill(old)
        run(old, "ACL SETUSER mover on >secret ~* +psync +replconf +info +@read +@connection")
        run(new, "ACL SETUSER mover on >secret ~* +@all")
        urls = [f"rediss://mover:secret@127.0.0.1:{port + n}?ssl_ca_certs={certificate}" for n in range(2)]
        self.assertIn("password", self.copy(urls[0].replace("secret", "wrong"), urls[1]).ends(1))
        tool = self.follow(*urls)
        self.write_variety(old)
        tool.finish()
        self.assert_same(old, new)

    def test_what_the_new_server_cannot_take_is_reported(self) -> None:
        old, new = self.redis(), self.loomcache("--proto-max-bulk-len 1mb --databases 2")
        tool = self.follow(old, new)
        large = random.Random(SEED).randbytes(2 << 20)
        run(old, ["MSET", "large", large, "shrunk", large], "APPEND large x", "SET shrunk 1")
        self.assertRegex(tool.finish(1), '1 keys failed.*\nnot copied: "large" .* proto-max-bulk-len')
        self.assertEqual(new.call("GET", "shrunk"), b"1")
        run(old, "MOVE shrunk 2")
        self.assertIn("no database 2", self.copy(old, new, "--replace").ends(1))


if __name__ == "__main__":
    main()
