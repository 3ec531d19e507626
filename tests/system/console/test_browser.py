"""The console in Chromium, against three nodes and a single server."""

import json
import math
import os
import random
import time

from browser import Browser
from console_case import MARKUP, PAGES, SCREENSHOTS, ClusterTest, ConsoleTest
from fixture import WAIT_SECONDS, with_console
from loomtools import resp
from loomtools.case import main


def run_shop(client: resp.Connection, seconds: int) -> None:
    """A small cache-aside load, so that the pictures have something to show."""
    chance = random.Random(1)
    client.call("CLIENT", "SETNAME", "shop-frontend")
    for tick in range(4 * seconds):
        began = time.monotonic()
        keys = [f"{chance.choice(('product', 'product', 'session', 'page'))}:{int(3000 ** chance.random())}"
                for _ in range(int(70 + 25 * math.sin(tick / 30)))]
        client.socket.sendall(b"".join(resp.encode(("GET", key)) for key in keys))
        missed = [key for key in keys if client.read_or_error() is None]
        for key in missed:
            value = json.dumps({"text": "x" * min(20000, int(200 * chance.paretovariate(1.5)))})
            client.send("CACHE.SET", key, value, "EX", 3600, "TAGS", 1, f"{key.partition(':')[0]}s")
        for _ in missed:
            client.read_or_error()
        time.sleep(max(0, began + 0.25 - time.monotonic()))


class Cluster(ClusterTest):
    def test_markup_stays_text(self) -> None:
        self.call("HSET", MARKUP, MARKUP, MARKUP)
        self.browser.go("keys")
        self.browser.click(MARKUP)
        self.browser.see("Add field")
        self.assertEqual(self.browser.text().count(MARKUP), 4)
        self.picture("keys-markup")
        with resp.Connection(self.fleet.servers[2].port, timeout=WAIT_SECONDS) as client:
            client.call("CLIENT", "SETNAME", MARKUP)
            client.call("CONFIG", "SET", "slowlog-log-slower-than", 0)
            client.call("ECHO", MARKUP)
            client.call("CONFIG", "SET", "slowlog-log-slower-than", 10000)
            for page in ("clients", "slowlog", "cache", "audit"):
                self.browser.go(page)
                self.browser.see(MARKUP)
            client.call("SLOWLOG", "RESET")

    def test_what_spans_partitions_is_named_as_text(self) -> None:
        prefix = "<img/src=x/onerror=window.broken=1>:"
        keys = [f"{prefix}{number}" for number in range(8)]
        digest = self.call("SCRIPT", "LOAD", "return redis.call('exists', unpack(KEYS))")
        self.call("EVALSHA", digest, len(keys), *keys)
        self.browser.go("cache")
        self.browser.see(digest.decode())
        cards = self.browser.evaluate("[...document.querySelectorAll('.card')].map((card) => card.innerText)")
        self.assertTrue(any("Across partitions" in text and prefix in text for text in cards), cards)
        self.picture("cache-spanning")

    def test_search_pages_through_all_partitions(self) -> None:
        keys = {f"user:{i}" for i in range(160)}
        for key in (*keys, "other"):
            self.call("SET", key, 1)
        self.browser.go("keys")
        self.browser.enter("[type=search]", "user:*")
        self.browser.press("Enter")
        pages = []
        while True:
            self.browser.settle()
            pages.append(self.browser.evaluate("[...document.querySelectorAll('.key .name')].map((e) => e.innerText)"))
            if self.browser.evaluate("document.querySelector('footer > :last-child').disabled"):
                break
            self.browser.click("Next")
        self.assertGreater(len(pages), 1)
        self.assertEqual(set().union(*pages), keys)

    def test_collections_are_edited(self) -> None:
        for noun, create, read, edited in (
                ("field", "HSET k a 1 b 2", "HGETALL k", "a 7 b 2"), ("element", "RPUSH k a b", "LRANGE k 0 -1", "7 b"),
                ("member", "SADD k 1 8", "SMEMBERS k", "7 8"), ("member", "ZADD k 1 a 2 b", "ZRANGE k 0 -1", "b a")):
            self.call(*create.split())
            self.call("EXPIRE", "k", 9000)
            self.open_key("k")
            self.browser.click("Edit")
            self.browser.enter("textarea", "7")
            self.browser.click("Save")
            self.expect(edited.encode().split(), *read.split())
            self.browser.click("Delete")
            self.browser.see(f"Delete this {noun}?")
            self.browser.click("Delete")
            self.expect(edited.encode().split()[2 if noun == "field" else 1:], *read.split())
            self.assertGreater(self.call("TTL", "k"), 0)
            self.browser.click("Delete key")
            self.browser.click("Delete")
            self.expect(0, "EXISTS", "k")

    def test_streams_are_paged(self) -> None:
        for i in range(1, 53):
            self.call("XADD", "s", f"{i}-0", "n", i)
        self.open_key("s")
        self.browser.click("Next")
        self.browser.see("Page 2")
        self.browser.click("Delete")
        self.browser.click("Delete")
        self.expect([], "XRANGE", "s", 2, 2)
        self.browser.click("Add entry")
        self.browser.enter("textarea", "added")
        self.browser.click("Add")
        self.expect(52, "XLEN", "s")

    def test_binary_strings_are_edited_without_loss(self) -> None:
        key = b"caf\xc3\xa9\xff\\"
        self.call("SET", key, bytes(range(256)))
        self.browser.go("keys")
        self.browser.click("café\\xff\\\\")
        self.browser.click("Expiry")
        self.browser.enter("input", "9000")
        self.browser.press("Enter")
        self.browser.see("in 2h")
        self.browser.settle()
        self.browser.enter("textarea", self.browser.evaluate("document.querySelector('textarea').value") + "é")
        self.browser.click("Save")
        self.browser.see("Saved.")
        self.assertEqual(self.call("GET", key), bytes(range(256)) + "é".encode())
        self.assertGreater(self.call("TTL", key), 0)
        self.call("SET", key, "theirs")
        self.browser.click("Save")
        self.browser.see("The value has changed")
        self.browser.click("New key")
        self.browser.enter("input", "new\\x00")
        self.browser.click("Create")
        self.expect(b"", "GET", b"new\0")

    def test_a_value_of_100_mb_comes_in_pages(self) -> None:
        self.call("SETRANGE", "large", 100_000_000 - 3, "end")
        self.open_key("large")
        self.browser.see("of 1,526")
        self.browser.enter(".detail [type=number]", "1526")
        self.browser.press("Enter")
        self.browser.see("to 99,999,999")
        self.picture("keys-100mb")
        self.browser.evaluate("{const area = document.querySelector('textarea'); "
                              "area.value = area.value.replace(/end$/, 'END'); 0}")
        self.browser.click("Save")
        self.expect(b"\0END", "GETRANGE", "large", -4, -1)
        fetched = self.browser.evaluate(
            "performance.getEntriesByType('resource').reduce((sum, each) => sum + each.decodedBodySize, 0)")
        self.assertLess(fetched, 1_000_000)

    def test_a_user_without_rights_sees_nothing(self) -> None:
        self.call("SET", "secret", "value")
        self.call("ACL", "SETUSER", "guest", "on", ">pässword")
        self.browser.click("Log in")
        self.browser.enter("[name=user]", "guest")
        self.browser.enter("[name=password]", "wrong")
        self.browser.press("Enter")
        self.browser.see("the password is wrong")
        self.picture("login")
        self.browser.enter("[name=password]", "pässword")
        self.browser.press("Enter")
        self.browser.see("Log out")
        for page in PAGES[:-1]:
            self.browser.go(page)
            self.browser.see("Your user may not do this")
            self.assertNotIn("secret", self.browser.text())
            if page == "overview":
                self.picture("no-rights")
        self.call("ACL", "DELUSER", "guest")
        self.browser.see("no longer valid")

    def test_keys_are_hidden_without_the_setting(self) -> None:
        self.browser.load(self.fleet.ports_of("http")[2])
        self.fleet.servers[2].call("CONFIG", "SET", "http-console-data", "no")
        for page in ("cache", "keys", "indexes", "slowlog"):
            self.browser.go(page)
            self.browser.see("Keys and values are hidden")
        self.call("CONFIG", "SET", "timeout", 12345)
        self.browser.go("audit")
        self.browser.see("CONFIG SET")
        self.assertNotIn("timeout", self.browser.text())
        self.browser.go("cluster")
        self.assertNotIn("Drain", self.browser.text())

    def test_each_node_has_its_charts(self) -> None:
        crowded, other = (f"127.0.0.1:{node.port}" for node in self.fleet.servers[1:])
        for _ in range(40):
            self.enterContext(resp.Connection(self.node.port, timeout=WAIT_SECONDS))
        clients = "Chart.getChart(document.querySelector('[aria-label$=Clients]')).data.datasets[0]?.data"
        self.browser.go("cluster")
        self.browser.evaluate(f"document.querySelector('.node a[href$=\"{self.node.port}\"]').click()")
        self.browser.wait(f"document.querySelector('[aria-label=Node]')?.value === '{crowded}'")
        self.browser.wait(f"{clients}.at(-1)?.y >= 40")
        self.picture("overview-node")
        self.browser.choose("Node", other)
        self.browser.wait(f"{clients}.length > 0 && {clients}.every((point) => point.y < 40)")
        self.browser.choose("Node", "")
        self.browser.wait(f"{clients}.at(-1)?.y >= 40")
        self.browser.go("overview?node=gone")
        self.browser.see("Unknown node gone")

    def test_command_line(self) -> None:
        self.browser.go("terminal")
        self.browser.enter("input", "hgeta")
        self.browser.see("HGETALL")
        self.browser.press("Tab")
        self.browser.see("HGETALL key")
        for line, reply in (('set a "x y\\xff"', "OK"), ("MULTI", "OK"), ("INCR {a}b", "QUEUED"), ("GET a", "QUEUED"),
                            ("EXEC", '1) (integer) 1\n2) "x y\\xff"'), ("BLPOP l 0", "may block"),
                            ('GET "a', "not closed"), ("HELP SET", "[NX | XX"), ("SELECT 99", "(error)"),
                            ("SELECT 1", "OK"), ("GET a", "(nil)")):
            self.type_command(line, reply)
        self.browser.press("ArrowUp")
        self.assertEqual(self.browser.evaluate("document.activeElement.value"), "GET a")

    def test_whole_cluster_healthy_and_with_nodes_down(self) -> None:
        """It comes last by its name, because it stops nodes."""
        self.call("HSET", "cart:1042", "items", 3, "total", "59.90", "currency", "EUR", "note", "Leave at the door")
        self.call("FT.CREATE", "carts", "PREFIX", 1, "cart:", "SCHEMA", "items", "NUMERIC", "note", "TEXT")
        client = self.enterContext(resp.Connection(self.fleet.servers[1].port, timeout=WAIT_SECONDS))
        run_shop(client, int(os.environ.get("CONSOLE_LOAD_SECONDS", 300)) if SCREENSHOTS else 1)
        self.browser.go("overview")
        self.browser.see("All is well")
        self.browser.wait("Chart.getChart(document.querySelector('canvas')).data.datasets[0].data.length > 0")
        self.tour("healthy")
        self.browser.resize(390, 844)
        self.tour("narrow")
        self.browser.resize(1360, 860)
        self.browser.click("Theme")
        self.fleet.servers[2].kill()
        self.browser.go("cluster")
        self.browser.see(f"{self.fleet.servers[2].port} is down")
        self.browser.wait("document.querySelectorAll('.badge.leader').length === 6 && "
                          "document.querySelectorAll('td .badge.critical').length === 6")
        self.browser.see("Zone west-c")
        self.tour("down")
        self.browser.go("cache")
        self.browser.see(f"did not answer: 127.0.0.1:{self.fleet.servers[2].port}")
        self.browser.go(f"overview?node=127.0.0.1:{self.fleet.servers[2].port}")
        self.browser.see(f"did not answer: 127.0.0.1:{self.fleet.servers[2].port}")
        self.browser.go("overview")
        self.fleet.servers[0].kill()
        self.browser.see("This node does not answer")
        self.picture("unreachable")
        self.fleet.servers[1].kill()


class SingleServer(ConsoleTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(with_console(1, "--http-console-data", "yes"))
        cls.node = cls.fleet.servers[0]
        cls.browser = cls.enterClassContext(Browser())

    def test_all_pages_open(self) -> None:
        self.call("HSET", "cart:1042", "items", 3)
        self.browser.go("indexes")
        self.browser.see("No indexes")
        self.call("FT.CREATE", "carts", "PREFIX", 1, "cart:", "SCHEMA", "items", "NUMERIC", "note", "TEXT")
        self.browser.go("overview")
        self.browser.see("single server")
        self.browser.see("1 of 1")
        self.tour("single")

    def test_adding_overwrites_nothing(self) -> None:
        for noun, create, read in (("field", "HSET h 7 1", "HGET h 7"), ("member", "ZADD z 1 7", "ZSCORE z 7")):
            self.call(*create.split())
            self.open_key(create.split()[1])
            self.browser.click(f"Add {noun}")
            self.browser.enter("textarea", "7")
            self.browser.enter(".field + .field textarea", "2")
            self.browser.click("Add")
            self.browser.see(f"This {noun} exists already")
            self.assertEqual(self.call(*read.split()), b"1")

    def test_command_line_catches_slips(self) -> None:
        self.browser.go("terminal")
        for line, reply in (("MULTI", "OK"), ("INCR a", "QUEUED"), ("MULTI", "nested"), ("EXEC", "1) (integer) 1")):
            self.type_command(line, reply)
        self.browser.enter("input", '"flushall"')
        self.browser.press("Enter")
        self.browser.see("Run FLUSHALL?")

    def test_a_mistyped_database_is_not_kept(self) -> None:
        self.call("SET", "in-zero", 1)
        self.browser.go("keys")
        self.browser.enter("[type=number]", "99")
        self.browser.press("Enter")
        self.browser.see("out of range")
        self.browser.go("keys")
        self.browser.see("in-zero")
        self.browser.enter("[type=number]", "1")
        self.browser.press("Enter")
        self.browser.see("No keys found")

    def test_the_focus_survives_an_edit(self) -> None:
        self.call("ZADD", "z", 1, "a", 2, "b")
        self.open_key("z")
        self.browser.evaluate("document.querySelector('tr:last-child button').focus()")
        self.browser.press("Enter")
        for score, focused in (("x", "Save"), ("3", "Edit")):
            self.browser.wait("document.activeElement.matches('textarea')")
            self.browser.enter("textarea", score)
            for key in ("Tab", "Tab", "Enter"):
                self.browser.press(key)
            self.browser.wait(f"document.activeElement.matches(':enabled') && "
                              f"document.activeElement.innerText === '{focused}'")
            self.browser.evaluate("document.querySelector('textarea')?.focus()")
        self.assertIn("b3", self.browser.evaluate("document.activeElement.closest('tr').textContent"))

    def test_a_key_leaves_the_list_with_its_last_element(self) -> None:
        self.call("RPUSH", "l", "last")
        self.open_key("l")
        self.browser.click("Delete")
        self.browser.wait("document.querySelector('dialog')?.innerText.includes('last')")
        self.browser.click("Delete")
        self.browser.see("No keys found")

    def test_a_lone_sample_is_drawn(self) -> None:
        self.assertEqual(self.browser.evaluate("""import('./console/charts.js').then(({LineChart}) => {
            const line = new LineChart('', String);
            line.draw([{label: '', points: [1, 1, null, 1, null].map((y, x) => ({x, y}))}], {ticks: []});
            return line.chart.getDatasetMeta(0).data.map((point) => point.options.radius > 0).slice(0, 4);
        })"""), [False, False, False, True])


class Tiering(ConsoleTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.fleet = cls.enterClassContext(with_console(
            1, "--profile", "cache", "--maxmemory", "4mb", "--tiering", "yes", "--tiering-max-disk", "64mb"))
        cls.node = cls.fleet.servers[0]
        cls.browser = cls.enterClassContext(Browser())

    def see_the_page_without_tiering(self) -> None:
        self.browser.go("cache")
        self.browser.see("Miss ratio against memory")
        self.assertNotIn("disk", self.browser.text())
        self.assertIsNone(self.browser.evaluate("document.querySelector('[role=alert]')"))

    def test_the_cache_page_tells_memory_from_disk(self) -> None:
        chance = random.Random(1)
        with resp.Connection(self.node.port, timeout=WAIT_SECONDS) as client:
            for _ in range(400):
                keys = [f"page:{int(8000 ** chance.random())}" for _ in range(50)]
                missed = [key for key, value in zip(keys, client.call("MGET", *keys)) if value is None]
                client.call_all([("SET", key, chance.randbytes(4000)) for key in missed])
        self.browser.go("cache")
        self.browser.see("of reads go to disk. With twice the maxmemory")
        self.browser.see("of reads miss. With disk for twice the data")
        self.browser.see("of 64 MiB")
        info = self.node.info("tiering")
        self.assertGreater(int(info["tiering_disk_hits"]), 0)
        shown = self.browser.evaluate("[...document.querySelectorAll('.tile strong')].map((e) => e.innerText)")
        for percent, hits in zip(shown, ("tiering_memory_hits", "tiering_disk_hits")):
            self.assertAlmostEqual(float(percent.rstrip("%")), 100 * int(info[hits]) / 20000, delta=0.1)
        self.picture("cache-tiering")

        self.call("CONFIG", "SET", "tiering", "followers")
        self.browser.see("Miss ratio against memory")
        self.browser.see("Hits on disk")
        self.call("CONFIG", "SET", "tiering", "no")
        self.see_the_page_without_tiering()
        self.call("CONFIG", "SET", "tiering", "yes")

    def test_a_user_without_the_disk_report_sees_the_miss_ratio(self) -> None:
        self.call("ACL", "SETUSER", "watcher", "on", ">password", "+info", "+cache.report|misses")
        self.log_in("watcher")
        self.see_the_page_without_tiering()


if __name__ == "__main__":
    main()
