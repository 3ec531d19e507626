"""The console's files and its request for commands, without a browser."""

import http.client
import unittest

from fixture import WAIT_SECONDS, with_console
from loomtools import resp
from loomtools.case import main
from loomtools.wait import wait_until


class Console(unittest.TestCase):
    def setUp(self) -> None:
        self.fleet = self.enterContext(with_console(1, "--rename-command", "RANDOMKEY", "ANYKEY"))
        self.admin = self.enterContext(resp.Connection(self.fleet.servers[0].port, timeout=WAIT_SECONDS))

    def send(self, method: str, path: str, body: bytes | None = None, **headers: str) -> http.client.HTTPConnection:
        connection = http.client.HTTPConnection("127.0.0.1", self.fleet.ports_of("http")[0], timeout=WAIT_SECONDS)
        self.addCleanup(connection.close)
        connection.request(method, path, body, {name.replace("_", "-"): value for name, value in headers.items()})
        return connection

    def post(self, *commands: str, **headers: str) -> http.client.HTTPConnection:
        body = b"".join(resp.encode(command.split()) for command in commands)
        return self.send("POST", "/console/run", body, **{"X_Console": "1", **headers})

    def run_commands(self, *commands: str, **headers: str) -> tuple[int, bytes]:
        response = self.post(*commands, **headers).getresponse()
        return response.status, response.read()

    def allow_data(self) -> None:
        self.admin.call("CONFIG", "SET", "http-console-data", "yes")

    def test_files_are_confined_and_revalidated(self) -> None:
        page = self.send("GET", "/").getresponse()
        self.assertIn(b"console/main.js", page.read())
        policy = page.headers["Content-Security-Policy"]
        self.assertRegex(policy, "default-src 'none'.*frame-ancestors 'none'")
        self.assertNotIn("unsafe", policy)
        self.assertEqual(self.send("GET", "/", If_None_Match=page.headers["ETag"]).getresponse().status, 304)
        self.assertIn(b"Chart.js", self.send("GET", "/console/chart.min.js").getresponse().read(100))
        for path in ("/console/", "/console/../main.js", "/console/tsconfig.json"):
            self.assertEqual(self.send("GET", path).getresponse().status, 404, path)
        self.assertEqual(self.send("GET", "/console/run").getresponse().status, 405)
        self.admin.call("CONFIG", "SET", "http-console", "no")
        self.assertEqual(self.send("GET", "/").getresponse().status, 404)
        self.assertEqual(self.run_commands("PING")[0], 404)

    def test_keys_and_values_need_the_setting(self) -> None:
        self.admin.call("SET", "k", "v")
        self.assertEqual(self.run_commands("PING", "DBSIZE"), (200, b"+PONG\r\n:1\r\n"))
        for command in ("GET k", "SCAN 0", "ANYKEY", "SLOWLOG GET", "OVERVIEW SLOWLOG", "CACHE.REPORT HOT", "DEL k",
                        "CACHE.REPORT PREFIXES", "CACHE.REPORT SPANNING", "HOTKEYS GET", "ACL LOG",
                        "CONFIG SET http-console-data yes"):
            status, text = self.run_commands("PING", command)
            self.assertEqual(status, 403, command)
            self.assertIn(b"http-console-data", text)
        self.allow_data()
        self.assertEqual(self.run_commands("GET k"), (200, b"$1\r\nv\r\n"))

    def test_commands_that_do_not_fit_a_request_are_refused(self) -> None:
        self.allow_data()
        for command in ("BLPOP l 0", "XREAD BLOCK 0 STREAMS s $", "SUBSCRIBE c", "UNSUBSCRIBE", "MONITOR", "SYNC",
                        "CLIENT REPLY OFF", "AUTH a b", "HELLO 2", "QUIT", "DEBUG DIGEST", "http.auth a b",
                        "cache.sample a b", "RANDOMKEY", "CONFIG NOTHING"):
            self.assertEqual(self.run_commands("SET k v", command)[0], 403, command)
        self.assertEqual(self.admin.call("DBSIZE"), 0)
        self.assertEqual(self.run_commands("XREAD STREAMS s 0"), (200, b"_\r\n"))
        for body in (b"*2\r\n$3\r\nGET\r\n", b"*1\r\n$x\r\n"):
            self.assertEqual(self.send("POST", "/console/run", body, X_Console="1").getresponse().status, 400)
        self.assertEqual(self.run_commands(*["PING"] * 513)[0], 413)
        self.assertEqual(self.run_commands(Content_Length="1048577")[0], 413)

    def test_other_sites_are_refused(self) -> None:
        own = f"127.0.0.1:{self.fleet.ports_of('http')[0]}"
        self.assertEqual(self.run_commands("PING", Origin=f"http://{own}")[0], 200)
        for headers in ({"X_Console": ""}, {"Origin": "http://other.example"}, {"Origin": "null"},
                        {"Sec_Fetch_Site": "same-site"}, {"Host": "other.example", "Origin": "http://other.example"}):
            self.assertEqual(self.run_commands("PING", **headers)[0], 403, headers)

    def test_each_request_runs_as_its_user(self) -> None:
        self.allow_data()
        self.admin.call("ACL", "SETUSER", "a:b", "on", ">p w", "~mine:*", "+get")
        login = {"X_Console_User": "a%3Ab", "X_Console_Password": "p%20w"}
        self.assertRegex(self.run_commands("GET mine:1", "GET other", **login, Host="cache.example")[1],
                         b"^_\r\n-NOPERM")
        self.assertEqual(self.run_commands("GET mine:1", **login, X_Console_Database="1")[0], 403)
        self.admin.call("ACL", "SETUSER", "a:b", "resetpass", ">new")
        self.assertEqual(self.run_commands("SET k v", **login)[0], 401)
        self.assertEqual(self.admin.call("DBSIZE"), 0)
        self.assertIn(b"auth", self.admin.call("ACL", "LOG")[0])
        self.admin.call("CONFIG", "SET", "requirepass", "secret")
        self.assertEqual(self.run_commands("PING")[0], 401)

    def test_replies_are_bounded(self) -> None:
        self.allow_data()
        self.admin.call("SET", "k", "x" * 200_000)
        self.assertEqual(self.run_commands("GET k"), (200, b"/200000\r\n$131072\r\n" + b"x" * 131072 + b"\r\n"))
        self.assertEqual(self.run_commands("MGET" + " k" * 70)[0], 502)

    def test_stalled_requests_do_not_keep_probes_out(self) -> None:
        self.allow_data()
        self.admin.call("CLIENT", "PAUSE", 1000 * WAIT_SECONDS, "WRITE")
        stalled = []
        for count in range(1, 17):
            stalled.append(self.post("INCR n"))
            wait_until(lambda: self.admin.call("CLIENT", "LIST").count(b"cmd=incr") == count,
                       WAIT_SECONDS, "the request is paused")
        self.assertEqual(self.run_commands("PING")[0], 503)
        self.assertEqual(self.send("GET", "/livez").getresponse().status, 200)
        self.admin.call("CLIENT", "UNPAUSE")
        self.assertEqual([each.getresponse().status for each in stalled], [200] * 16)
        self.assertEqual(self.run_commands("GET n"), (200, b"$2\r\n16\r\n"))


if __name__ == "__main__":
    main()
