"""What an operator sees and does in the console: on one server, and on three nodes behind TLS and a path prefix."""

import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest
from collections.abc import Iterator

from browser import Browser
from console_case import MARKUP, ConsoleTest
from fixture import WAIT_SECONDS, with_console
from loomtools import certificates, haproxy, resp
from loomtools.case import main
from loomtools.deployment import Deployment
from loomtools.ports import free_ports
from loomtools.wait import wait_until

PROXY = """
listen console
  mode http
  timeout connect 60s
  timeout client 120s
  timeout server 120s
  bind 127.0.0.1:{port} ssl crt {folder}/tls.pem
  http-request deny unless {{ path_beg /ops/cache/ }}
  http-request replace-path /ops/cache/(.*) /\\1
  server node 127.0.0.1:{target} send-proxy-v2
"""


@contextlib.contextmanager
def proxy_for(fleet: Deployment) -> Iterator[int]:
    folder, port = pathlib.Path(fleet.directory), free_ports(1)
    certificates.make(fleet.directory)
    (folder / "tls.pem").write_text((folder / "tls.crt").read_text() + (folder / "tls.key").read_text())
    (folder / "proxy.cfg").write_text(PROXY.format(port=port, folder=folder, target=fleet.ports_of("http")[0]))
    with subprocess.Popen([haproxy.PROGRAM, "-q", "-n", "50", "-f", folder / "proxy.cfg"]) as process:
        try:
            haproxy.wait_listening(port)
            yield port
        finally:
            process.kill()


class Operations(ConsoleTest):
    """Both shapes run these."""

    def connect(self, *user: str) -> resp.Connection:
        client = self.enterContext(resp.Connection(self.node.port, timeout=WAIT_SECONDS))
        if user:
            self.call("ACL", "SETUSER", user[0], "reset", "on", ">password", *user[1:])
            client.call("AUTH", user[0], "password")
        return client

    def fill(self, *names: str, count: int) -> None:
        self.connect().call_all([("MSET", *(word for number in range(first, min(first + 500, count))
                                            for word in (name % number, 1)))
                                 for name in names for first in range(0, count, 500)])

    def search(self, pattern: str) -> None:
        self.browser.enter("[type=search]", pattern)
        self.browser.press("Enter")
        self.browser.settle()

    def buttons(self) -> set[str]:
        return set(self.browser.evaluate(
            "[...document.querySelectorAll('main button')].filter((e) => e.checkVisibility()).map((e) => e.innerText)"))

    def pictures(self, name: str) -> None:
        for width, size in ((390, "narrow"), (1360, "wide")):
            self.browser.resize(width, 860)
            self.browser.wait("document.documentElement.scrollWidth <= innerWidth")
            self.picture(f"{name}-{type(self).__name__}-{size}")

    def test_the_audit_trail_says_who_flushed(self) -> None:
        self.connect("ada", "+@all").call("FLUSHDB")
        with self.assertRaises(resp.ReplyError):
            self.connect().call("AUTH", "ada", "wrong")
        self.browser.go("overview")
        self.browser.see("after a flush just now")
        self.pictures("overview")
        self.browser.go("audit")
        self.browser.see("WRONGPASS")
        self.assertNotIn("\\x", self.browser.text())
        self.pictures("audit")
        self.browser.enter("[type=search]", "flushdb")
        self.browser.wait("[...document.querySelectorAll('tbody tr')].map((row) => /FLUSHDB\\s+ada\\s+ok/.test("
                          "row.innerText)).join() === 'true'")

    def test_the_busiest_user_and_client_come_first_and_a_client_is_closed(self) -> None:
        for _ in range(520):
            self.connect()
        heavy = self.connect("reports", "~*", "+@all")
        heavy.call("CLIENT", "SETNAME", "nightly-export")
        for page, name in (("users", "reports"), ("clients", "nightly-export"), ("slowlog", "reports")):
            self.browser.go(page)
            first = f"document.querySelector('tbody tr')?.innerText.includes('{name}')"
            wait_until(lambda: heavy.call("EVAL", "for i = 1, 1e7 do end return 1", 1, "key") and
                       self.browser.evaluate(first), WAIT_SECONDS, f"{name} comes first")
            self.pictures(page)
        self.browser.go("clients?filter=NIGHTLY")
        self.browser.see("1 of ")
        self.browser.click("Close")
        self.pictures("close-client")
        self.browser.click("Close client")
        self.browser.see("No client matches")
        self.assertEqual(heavy.socket.recv(1), b"")

    def test_keys_are_browsed_as_a_tree(self) -> None:
        self.fill("shop:cart:%d", "shop:page:%d", f"{MARKUP}[*]:%d", count=700)
        self.call("SET", "shop:open", "yes")
        self.browser.go("keys")
        self.browser.click("Show as a tree")
        self.browser.see("1,401")
        self.browser.click("shop:")
        self.browser.see("page:")
        self.browser.click("shop:open")
        self.browser.wait("document.querySelector('textarea')?.value === 'yes'")
        self.pictures("tree")
        self.browser.evaluate("document.querySelector('[aria-label*=script]').click()")
        self.browser.see(f"{MARKUP}[*]:")
        self.browser.click("Delete all…")
        self.browser.see("700 keys match")

    def test_a_pattern_is_counted_and_then_expired_or_deleted(self) -> None:
        self.fill("old:%d", "new:%d", count=3000)
        self.browser.go("keys")
        self.search("old:*")
        self.browser.click("Expire all…")
        self.browser.see("3,000 keys match")
        self.pictures("expire-pattern")
        self.browser.click("Expire keys")
        self.browser.see("Set the deadline of 3,000 keys.")
        self.assertEqual([self.call("TTL", key) > 0 for key in ("old:7", "new:7")], [True, False])
        self.browser.click("Delete all…")
        self.browser.click("Delete keys")
        self.browser.see("Deleted 3,000 keys.")
        self.expect(3000, "DBSIZE")

    def test_a_deletion_shows_its_progress_and_can_be_stopped(self) -> None:
        self.fill("key:%d", count=3000)
        self.browser.go("keys?pattern=key:*")
        self.browser.click("Delete all…")
        self.browser.see("3,000 keys match")
        # However fast the server is, this walk has no end. Its second step waits until the test has pressed Stop.
        self.browser.evaluate(r"""{const real = fetch; window.steps = 0; fetch = async (path, request) => {
            const response = await real(path, request);
            const isStep = /KEYSPACE\r\n\$6\r\nDELETE/i.test(new TextDecoder().decode(request.body));
            if (!isStep || request.headers.has('X-Console-Dry-Run')) return response;
            if (++steps === 2) await new Promise((go) => window.go = go);
            return new Response((await response.text()).replace(/(cursor\r\n\$1\r\n)0/, '$11'), response);
        }; 0}""")
        self.browser.click("Delete keys")
        self.browser.wait("window.go && /Deleting: [\\d,]+ keys so far/.test(document.body.innerText)")
        self.pictures("deleting")
        self.browser.click("Stop")
        self.browser.evaluate("go()")
        self.browser.see("Stopped. Deleted")
        self.browser.see(f"Deleted {3000 - self.call('DBSIZE'):,} keys")
        self.assertEqual(self.browser.evaluate("steps"), 2)

    def test_a_rare_pattern_fills_its_page_and_a_name_is_found_at_once(self) -> None:
        self.fill("common:%d", count=50_000)
        self.fill("rare:%d", "list[%d]", count=9)
        self.browser.go("keys")
        self.search("rare:*")
        self.browser.see("Page 1: 9 keys")
        self.search("list[3]")
        self.browser.see("Page 1: 1 key")
        scans = self.fleet.servers[0].info("commandstats")["cmdstat_scan"]
        self.search("common:4711")
        self.browser.see("Page 1: 1 key")
        self.search("rare")
        self.browser.see("No key has this name")
        self.assertEqual(self.fleet.servers[0].info("commandstats")["cmdstat_scan"], scans)
        self.browser.click("Find the keys that contain it")
        self.browser.see("Page 1: 9 keys")

    def test_nothing_typed_is_lost(self) -> None:
        self.call("MSET", "note:1", "old", "other", 1)
        self.browser.go("keys")
        self.search("note:*")
        self.browser.click("note:1")
        self.browser.enter("textarea", "typed")
        self.browser.click("Expiry")
        self.browser.enter("input", "9000")
        self.browser.press("Enter")
        self.browser.see("in 2h")
        self.browser.go("clients")
        self.browser.evaluate("history.back()")
        self.browser.see("not saved yet")
        self.browser.see("Page 1: 1 key")
        self.pictures("draft")
        self.assertEqual(self.browser.evaluate("document.querySelector('[type=search]').value"), "note:*")
        self.browser.click("Save")
        self.expect(b"typed", "GET", "note:1")

    def test_a_setting_is_changed(self) -> None:
        for name, value in (("slowlog-max-len", "77"), ("maxclients", "5555")):
            self.browser.go(f"settings?filter={name}")
            self.browser.click("Change")
            self.browser.enter("input", "many")
            self.browser.click("Change setting")
            self.browser.wait("document.querySelector('dialog [role=alert]')?.innerText.includes('integer')")
            self.pictures(f"change-{name}")
            self.browser.enter("input", value)
            self.browser.click("Change setting")
            self.browser.see(f"Changed {name}.")
            for node in self.fleet.servers:
                wait_until(lambda: node.call("CONFIG", "GET", name)[1] == value.encode(), WAIT_SECONDS, name)
        self.browser.go("settings?filter=memory")
        self.pictures("settings")

    def test_a_user_sees_only_the_actions_that_it_may_take(self) -> None:
        self.call("MSET", "mine:a", 1, "theirs:a", 1)
        self.call("HSET", "theirs:hash", "a", 1)
        actions = {"Close", "Change", "Drain", "Move leaders", "Make master", "Delete all…", "Expire all…", "Save",
                   "Delete key", "Expiry", "Edit", "Delete", "Add field", "Invalidate a tag…"}
        self.call("ACL", "SETUSER", "watcher", "reset", "on", ">password", "~mine:*", "%R~theirs:*", "+@read", "+set",
                  "+del", "+overview", "+client|list", "+config|get", "+cache.report", "+info")
        self.fleet.servers[0].call("ACL", "LOG", "RESET")
        self.log_in("watcher")
        for page in ("cluster", "clients", "settings", "cache", "keys?pattern=*&key=theirs:a", "keys?key=theirs:hash"):
            self.browser.go(page)
            self.assertEqual(self.buttons() & actions, set(), page)
        self.browser.go("keys?key=mine:a")
        self.assertEqual(self.buttons() & actions, {"Save", "Delete key"})
        self.assertEqual(self.fleet.servers[0].call("ACL", "LOG"), [])

    def test_fullness_hits_and_the_curve_refer_to_the_setting(self) -> None:
        for node in self.fleet.servers:
            node.call("CONFIG", "SET", "maxmemory", "40mb")
            self.addCleanup(node.call, "CONFIG", "SET", "maxmemory", 0)
            node.call("CONFIG", "RESETSTAT")
        client = self.connect()
        client.call_all([("SET", f"page:{number}", "x" * 3000) for number in range(2000)])
        client.call_all([("GET", f"page:{number}") for number in range(2000)] * 3)
        self.browser.go("cache")
        self.browser.see("With twice the maxmemory, about 0% would miss, and with half of it, 0%.")
        self.pictures("cache")
        self.browser.go("overview")
        self.browser.wait(r"/Memory full\s+1\d(\.\d)?%\s+\S+ MiB of 40 MiB/.test(document.body.innerText)")
        self.browser.wait(r"/Hit rate\s+[\d.]+%\s+of \S+ reads in (\d\ds|\d+m)/.test(document.body.innerText)")

    def test_the_console_of_a_frozen_node_says_so(self) -> None:
        self.browser.go("overview")
        self.browser.see("All is well")
        self.fleet.servers[0].signal(signal.SIGSTOP)
        try:
            self.browser.see("This node does not answer")
            self.assertNotIn("All is well", self.browser.text())
            links = self.browser.evaluate("[...document.querySelectorAll('[role=alert] a')].map((a) => a.origin)")
            self.assertEqual(set(links), {f"http://127.0.0.1:{port}" for port in self.fleet.ports_of("http")[1:]})
            self.pictures("frozen")
        finally:
            self.fleet.servers[0].signal(signal.SIGCONT)
        self.browser.see("All is well")
        self.fleet.wait_for("complete")


class OneServer(Operations):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(with_console(1, "--http-console-data", "yes"))
        cls.node = cls.fleet.servers[0]
        cls.browser = cls.enterClassContext(Browser())


@unittest.skipUnless(os.path.exists(haproxy.PROGRAM), "HAProxy is not installed")
class ThreeNodes(Operations):
    port: int

    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(Deployment(
            sys.argv[1], ["--http-console-data", "yes", "--appendfsync", "no", "--proxy-protocol-from", "127.0.0.1",
                          "--election-timeout-ms", "4000", "--phi-acceptable-pause-ms", "3000"],
            view="one-redis", partitions=1, serves=["http"]))
        cls.node = cls.fleet.servers[1]
        cls.port = cls.enterClassContext(proxy_for(cls.fleet))
        cls.browser = cls.enterClassContext(Browser())
        cls.browser.call("Security.setIgnoreCertificateErrors", ignore=True)

    def setUp(self) -> None:
        self.call("FLUSHALL")
        self.browser.load(self.port, "https", "/ops/cache/")

    def act_on(self, port: int, label: str) -> None:
        self.browser.wait(f"[...document.querySelectorAll('.node button')].some((each) => each.innerText === "
                          f"{json.dumps(label)} && each.closest('.node').innerText.includes(':{port}') && "
                          "(each.click(), true))")

    def test_the_master_is_moved_and_a_node_is_drained(self) -> None:
        replica = self.fleet.replicas()[0]
        self.browser.go("cluster")
        self.pictures("cluster")
        self.act_on(replica.port, "Make master")
        self.browser.click("Make master")
        self.browser.see(f":{replica.port} is the master.")
        self.assertIs(self.fleet.master(), replica)
        self.act_on(replica.port, "Move leaders")
        self.browser.click("Move leaders")
        self.browser.see("has handed over 1 partition")
        drained = self.fleet.servers[2]
        self.act_on(drained.port, "Drain")
        self.browser.see("Each partition will have only 2 of its 3 replicas.")
        self.pictures("drain")
        self.browser.click("Drain node")
        self.browser.see("drained")
        self.act_on(drained.port, "Undrain")
        self.browser.see("may hold replicas again")
        self.browser.see("All is well")

    def test_without_a_majority_nothing_is_called_empty(self) -> None:
        """It comes last by its name, because it stops nodes."""
        self.fill("key:%d", count=100)
        for node in self.fleet.servers[1:]:
            node.kill()
        self.browser.go("overview")
        self.browser.see("which may lose the latest writes")
        self.browser.go("cache")
        self.browser.wait(r"/Large keys\s+Not known[^]*Compression[^]*Not known/.test(document.body.innerText)")
        self.assertNotRegex(self.browser.text(), r"No keys|\b0 B")
        self.pictures("no-majority")


del Operations

if __name__ == "__main__":
    main()
