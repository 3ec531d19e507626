"""Who did what, who causes load, and the commands that act on it. Takes the program, then unittest's arguments."""

import os
import pathlib
import socket
import struct
import subprocess
import unittest
from typing import Any

from loomtools import case, certificates, haproxy, resp
from loomtools.deployment import ELECTING, Deployment
from loomtools.ports import free_ports
from loomtools.server import Server

SHAPES: dict[str, dict[str, Any]] = {
    "single": {}, "threads": {"threads": 3}, "one-redis": {"view": "one-redis", "partitions": 1},
    "partitioned": {"view": "forwarding", "partitions": 4, "threads": 2}}
SPIN = "local t = 0 for i = 1, 2000000 do t = t + i end return redis.call('exists', KEYS[1])"


def text(value: Any) -> Any:
    return value.decode() if isinstance(value, bytes) else value


def rows(client: Server | resp.Connection, subcommand: str, name: str, *options: object) -> list[dict[str, Any]]:
    listed = resp.fields(client.call("OVERVIEW", subcommand, *options))[name]
    return [{field: text(value) for field, value in resp.fields(row).items()} for row in listed]


def trail(node: Server, *options: object) -> list[tuple[str, str, str]]:
    return [(row["command"], row["user"], row["outcome"]) for row in reversed(rows(node, "AUDIT", "entries", *options))]


def walk(client: Server | resp.Connection, subcommand: str, *words: object) -> int:
    cursor, keys = 0, 0
    while cursor != b"0":
        step = resp.fields(client.call("KEYSPACE", subcommand, cursor, *words))
        cursor, keys = step["cursor"], keys + step["keys"]
    return keys


class Activity(case.Case):
    def start(self, shape: str, *arguments: str) -> tuple[Deployment, Server]:
        """The node is one that has to forward, if there is one."""
        fleet = self.deploy(*arguments, *ELECTING, serves=["http"], **SHAPES[shape])
        return fleet, (fleet.replicas() if shape == "one-redis" else fleet.servers)[0]

    def as_user(self, node: Server, name: str, *rules: str) -> resp.Connection:
        node.call("ACL", "SETUSER", name, "on", ">sesame", *(rules or ("~*", "+@all")))
        client = self.connect(node)
        client.call("AUTH", name, "sesame")
        return client

    def test_the_trail_names_the_user_of_each_way_to_flush(self) -> None:
        for shape in SHAPES:
            with self.subTest(shape):
                fleet, node = self.start(shape)
                ada = self.as_user(node, "ada")
                ada.call("CLIENT", "SETNAME", "deploy")
                ada.call("FLUSHALL")
                ada.call_all([("MULTI",), ("FLUSHDB",), ("CONFIG", "SET", "timeout", 7000), ("EXEC",)])
                ada.call("EVAL", "return redis.call('flushall', 'async')", 0)
                ada.call_all([("MULTI",), ("FLUSHDB", "sync"), ("EXEC",)])
                ada.call_all([("MULTI",), ("SWAPDB", 0, 1), ("DISCARD",)])
                self.refused("syntax", ada, "FLUSHALL", "now")
                expected = {("ACL SETUSER ada on (redacted) ~* +@all", "default", "ok"), ("FLUSHALL", "ada", "ok"),
                            ("FLUSHDB", "ada", "ok"), ("CONFIG SET timeout 7000", "ada", "ok"),
                            ("FLUSHALL async", "ada", "ok"), ("FLUSHDB sync", "ada", "ok"),
                            ("FLUSHALL now", "ada", "ERR")}
                for each in fleet.servers:
                    self.eventually(lambda: set(trail(each)), expected)
                self.assertEqual([(entry["client"], entry["count"])
                                  for entry in rows(node, "AUDIT", "entries", "MATCH", "DEPLOY")],
                                 [("%s:%d" % ada.socket.getsockname(), 1)] * 6)
                self.eventually(lambda: b"a flush" in resp.fields(node.call("OVERVIEW", "STATUS"))["summary"], True)
                self.assertIn(b"A client ran FLUSHDB.", sum(node.call("OVERVIEW", "EVENTS"), []))
                self.eventually(lambda: 'command="FLUSHDB" outcome=ok user="ada"' in node.log(), True)
                fleet.stop()

    def test_refusals_are_recorded_without_secrets_and_outlast_a_crash(self) -> None:
        _, node = self.start("single", "--http-data", "yes")
        guest = self.as_user(node, "guest", "+ping", "+eval")
        self.refused("flushdb", guest, "EVAL", "redis.call('flushdb')", 0)
        self.refused("NOPERM", guest, "FLUSHALL")
        self.refused("NOPERM", guest, "GET", "no-entry")
        for _ in range(50):
            self.refused("WRONGPASS", node, "AUTH", "guest", "sesam")
        self.refused("WRONGPASS", node, "AUTH", "sesame", "guest")
        self.refused("ERR", node, "ACL", "SETUSER", "guest", "sesame")
        with socket.create_connection(("127.0.0.1", node.ports["http"])) as web:
            web.sendall(b"GET /v1/keys/a HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic ZGVmYXVsdHg6eA==\r\n\r\n")
            self.assertIn(b" 401 ", web.recv(1000))
        node.call("CONFIG", "SET", "masterauth", "sesame")
        before = rows(node, "AUDIT", "entries")
        self.assertEqual([(each["command"], each["user"], each["outcome"], each["count"]) for each in before[::-1]][1:],
                         [("FLUSHDB", "guest", "NOPERM", 1), ("FLUSHALL", "guest", "NOPERM", 1),
                          ("AUTH", "guest", "WRONGPASS", 50),
                          ("AUTH", None, "WRONGPASS", 2), ("ACL SETUSER guest (redacted)", "default", "ERR", 1),
                          ("CONFIG SET masterauth (redacted)", "default", "ok", 1)])
        file = pathlib.Path(node.directory, "audit")
        self.eventually(lambda: file.exists() and b"masterauth" in file.read_bytes(), True)
        node.kill()
        self.assertNotIn("sesam", node.log() + file.read_bytes().decode("latin-1"))
        self.assertEqual(file.stat().st_mode & 0o77, 0)
        node.start().wait_ready()
        self.assertEqual(rows(node, "AUDIT", "entries"), before)
        node.answers("SHUTDOWN", "NOSAVE")
        node.check_ended(wait=True)
        node.start().wait_ready()
        self.assertEqual(trail(node)[-1][:2], ("SHUTDOWN NOSAVE", "default"))
        node.stop()
        file.write_bytes(file.read_bytes()[:-1] + b"?")
        node.start().wait_ready()
        self.assertEqual(trail(node), [])
        self.assertIn("audit is damaged", node.log())

    def test_load_is_counted_for_each_user(self) -> None:
        for shape in SHAPES:
            with self.subTest(shape):
                fleet, node = self.start(shape, "--slowlog-log-slower-than", "1000")
                heavy, odd = self.as_user(node, "heavy"), self.as_user(node, "a:b,=\"", "+info", "+ping")
                node.call("CONFIG", "RESETSTAT")
                self.eventually(lambda: node.info("userstats")["userstat_heavy"].startswith("calls=0,"), True)
                for number in range(8):
                    heavy.call("EVAL", SPIN, 1, f"key{number}")
                self.refused("not an integer", heavy, "EXPIRE", "a", "soon")
                stats = dict(field.split("=") for field in node.info("userstats")["userstat_heavy"].split(","))
                self.assertEqual([stats[name] for name in ("calls", "errors", "connections")], ["9", "1", "1"])
                slow = [row for row in rows(node, "SLOWLOG", "entries") if row["args"][0] == b"EVAL"]
                self.assertEqual([row["user"] for row in slow], ["heavy"] * 8)
                self.assertGreater(int(stats["usec"]), 0.9 * sum(row["duration-us"] for row in slow))
                self.assertGreater(int(stats["net_input_bytes"]), 8 * len(SPIN))
                self.assertEqual(list(resp.parse_info(odd.call("INFO", "userstats"))), ["userstat_a%3Ab%2C%3D\""])
                self.assertIn('loomcache_user_commands_total{user="heavy"} 10\n', node.page("/metrics"))
                self.assertEqual({row["user"]: row["commands"] for row in rows(fleet.servers[-1], "USERS", "users")}
                                 ["heavy"], 9)
                fleet.stop()

    def test_the_busiest_client_comes_first_among_all_and_can_be_closed(self) -> None:
        fleet, node = self.start("partitioned")
        for _ in range(600):
            self.connect(node)
        busy, named = self.connect(node), self.connect(node)
        named.call("CLIENT", "SETNAME", "Needle")
        busy.call("EVAL", SPIN, 1, "key")
        other = fleet.servers[1]
        [first] = rows(other, "CLIENTS", "clients", "COUNT", 1)
        self.assertEqual(int(first["id"]), busy.call("CLIENT", "ID"))
        self.assertGreater(float(first["usec-per-second"]), 0)
        [found] = rows(other, "CLIENTS", "clients", "COUNT", 5, "MATCH", "needle")
        self.assertEqual(other.call("CLIENT", "CLOSE", f"127.0.0.1:{other.port}", found["id"]), 0)
        self.assertEqual(other.call("CLIENT", "CLOSE", found["node"], found["id"]), 1)
        self.assertEqual(named.socket.recv(1), b"")

    def test_keys_of_a_pattern_are_counted_grouped_expired_and_deleted(self) -> None:
        for shape in SHAPES:
            with self.subTest(shape):
                fleet, node = self.start(shape)
                client = self.connect(node)
                client.call("SELECT", 2)
                client.call_all([("SET", f"{team}:{kind}:{number}", 1) for team in ("a", "b*") for kind in "xy"
                                 for number in range(1500)] + [("SET", "b*:lone", 1, "EX", 5000)])
                self.assertEqual((walk(client, "COUNT", "*:x:*"), walk(node, "COUNT", "*")), (3000, 0))
                self.assertEqual(walk(client, "PREFIXES", "b*:"), 3001)
                self.assertEqual(walk(client, "EXPIRE", "b*", 9000), 3001)
                self.assertEqual([client.call("TTL", key) > 5000 for key in ("b*:x:7", "b*:lone", "a:x:7")],
                                 [True, False, False])
                tenant = self.as_user(node, "tenant", "~a:*", "%R~b*", "+@all")
                tenant.call("SELECT", 2)
                self.assertEqual((walk(tenant, "COUNT", "*:x:*"), walk(tenant, "DELETE", "*:x:*")), (1500, 1500))
                self.assertEqual(client.call("DBSIZE"), 4501)
                app = self.as_user(node, "app", "~*", "+@all", "-@dangerous")
                self.refused("NOPERM", app, "KEYSPACE", "DELETE", 0, "*")
                self.assertIn(("KEYSPACE DELETE *:x:*", "tenant", "ok"), trail(node))
                fleet.stop()

    def test_a_full_store_can_be_emptied_by_pattern(self) -> None:
        _, node = self.start("single")
        client = self.connect(node)
        client.call_all([("SET", f"key:{number}", "x" * 1000) for number in range(5000)])
        node.call("CONFIG", "SET", "maxmemory", "1mb")
        self.refused("OOM", client, "SET", "a", 1)
        self.assertEqual((walk(client, "DELETE", "key:*"), client.call("DBSIZE")), (5000, 0))

    def test_failover_hands_the_master_over(self) -> None:
        fleet, replica = self.start("one-redis")
        master = fleet.master()
        master.call("SET", "key", "kept")
        self.refused("is a replica", replica, "FAILOVER")
        for error, options in (("No failover in progress", "ABORT"), ("not a replica", "TO 127.0.0.1 1"),
                               ("syntax", "NOW"), ("requires both", "FORCE"), ("greater than 0", "TIMEOUT 0")):
            self.refused(error, master, "FAILOVER", *options.split())
        self.assertEqual(master.call("FAILOVER", "TO", "127.0.0.1", replica.port, "TIMEOUT", 50000), "OK")
        self.assertIs(fleet.master(), replica)
        self.assertEqual(replica.call("FAILOVER"), "OK")
        self.assertIsNot(fleet.master(), replica)
        self.assertEqual(master.call("GET", "key"), b"kept")

    def test_commands_take_a_node_by_its_shown_name(self) -> None:
        fleet, node = self.start("partitioned")
        other = fleet.servers[1]
        name = f"127.0.0.1:{other.port}"
        self.refused("could mean", node, "CLUSTER", "DRAIN", "127.0.0.1")
        self.assertEqual(node.call("OVERVIEW", "QUESTION", "DRAIN", name),
                         f"Each partition will have only 2 of its 3 replicas. Drain {name}?".encode())
        self.assertEqual(node.call("CLUSTER", "DRAIN", name, "NOWAIT"), "OK")
        node.call("CLUSTER", "DRAIN", other.call("CLUSTER", "MYID"), "NOWAIT")
        self.assertEqual(trail(node)[-1][0], f"CLUSTER DRAIN {name} NOWAIT")
        self.assertEqual(node.call("CLUSTER", "UNDRAIN", other.call("CLUSTER", "MYID")[:8]), "OK")
        node.call("CONFIG", "SETNODE", name, "maxclients", 777)
        self.assertEqual([each.call("CONFIG", "GET", "maxclients")[1] == b"777" for each in fleet.servers],
                         [False, True, False])
        self.refused("integer", node, "CONFIG", "SETNODE", name, "maxclients", "many")
        described = {row[1]: resp.fields(row) for row in resp.fields(node.call("CONFIG", "DESCRIBE"))["settings"]}
        self.assertEqual(resp.fields(described[b"maxclients"]["values"])[name], b"777")
        self.assertNotIn(b"requirepass", described)

    def test_large_keys_count_exactly_in_their_prefix(self) -> None:
        _, node = self.start("single")
        client = self.connect(node)
        client.call_all([("SET", f"small:{number}", 1) for number in range(50000)])
        client.call_all([("SET", f"report:{number}", os.urandom(1700000)) for number in range(3)])
        exact = sum(client.call("MEMORY", "USAGE", f"report:{number}") for number in range(3))
        for _ in range(10):
            listed = map(resp.fields, resp.fields(client.call("CACHE.REPORT", "PREFIXES"))["prefixes"])
            [row] = [row for row in listed if row["prefix"] == b"report:"]
            self.assertEqual(row["keys"], 3)
            self.assertAlmostEqual(row["bytes"], exact, delta=1000)

    def test_the_miss_curve_is_over_the_setting(self) -> None:
        for setting in ("maxmemory", "maxmemory-process"):
            with self.subTest(setting):
                fleet, node = self.start("single", "--maxmemory-policy", "allkeys-lru", f"--{setting}", "400mb")
                client = self.connect(node)
                client.call_all([("SET", number, "x" * 2000) for number in range(5000)])
                client.call_all([("GET", number) for number in range(5000)] * 3)
                report = resp.fields(client.call("CACHE.REPORT", "MISSES"))
                limit = resp.fields(report["limit"])
                halved = [float(resp.fields(curve[3])["miss-ratio"]) for curve in (report["curve"], limit["curve"])]
                self.assertEqual((limit["setting"], limit["bytes"]), (setting.encode(), 400 << 20))
                self.assertEqual([ratio > 0.1 for ratio in halved], [True, False])
                fleet.stop()


class Proxies(case.Case):
    def address_after(self, node: Server, *parts: bytes) -> str:
        client = self.connect(node)
        for part in parts:
            client.socket.sendall(part)
            node.call("PING")  # The server has then seen this part alone.
        return dict(field.split("=") for field in client.call("CLIENT", "INFO").decode().split())["addr"]

    def test_only_a_named_proxy_can_name_its_client(self) -> None:
        node = self.deploy("--protected-mode", "no").servers[0]
        line = b"PROXY TCP4 10.1.2.3 10.0.0.1 4711 6379\r\n"
        binary = b"\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c" + struct.pack("!IIHH", 0x0a010204, 1, 4712, 1)
        node.call("CONFIG", "SET", "proxy-protocol-from", "10.0.0.0/8")
        with self.assertRaisesRegex(resp.ReplyError, "unknown command 'PROXY'"):
            self.address_after(node, line)
        self.refused("addresses or networks", node, "CONFIG", "SET", "proxy-protocol-from", "haproxy")
        node.call("CONFIG", "SET", "proxy-protocol-from", "::1 127.0.0.0/8")
        self.assertEqual(self.address_after(node, line), "10.1.2.3:4711")
        self.assertEqual(self.address_after(node, binary[:3], binary[3:20], binary[20:]), "10.1.2.4:4712")
        self.assertRegex(self.address_after(node), "^127.0.0.1:")
        silent = self.connect(node)
        self.eventually(lambda: b"addr=%b:%d " % (b"127.0.0.1", silent.socket.getsockname()[1])
                        in node.call("CLIENT", "LIST"), True)
        with self.assertRaises(ConnectionError):
            self.address_after(node, b"PROXY TCP4 nobody\r\n")
        node.call("CONFIG", "SET", "protected-mode", "yes")
        stranger = self.connect(node)
        stranger.socket.sendall(line)
        self.assertTrue(stranger.socket.recv(100).startswith(b"-DENIED"))

    @unittest.skipUnless(os.path.exists(haproxy.PROGRAM), "HAProxy is not installed")
    def test_haproxy_passes_the_address_before_tls(self) -> None:
        fleet = self.deploy(until="created", serves=["tls"])
        node, port = fleet.servers[0], free_ports(1)
        node.command += [*certificates.make(fleet.directory), "--proxy-protocol-from", "127.0.0.1"]
        node.start().wait_ready()
        path = pathlib.Path(fleet.directory, "proxy.cfg")
        path.write_text(f"listen all\n bind 127.0.0.1:{port}\n"
                        f" server one 127.0.0.1:{node.ports['tls']} send-proxy-v2\n")
        proxy = self.enterContext(subprocess.Popen([haproxy.PROGRAM, "-q", "-n", "50", "-f", path]))
        self.addCleanup(proxy.kill)
        haproxy.wait_listening(port)
        with certificates.connect(port, fleet.directory) as client:
            client.call("FLUSHALL")
            self.assertEqual(rows(node, "AUDIT", "entries")[0]["client"], "%s:%d" % client.socket.getsockname())


if __name__ == "__main__":
    case.main()
