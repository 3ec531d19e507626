"""What the tests in Chromium share. CONSOLE_SCREENSHOTS names a folder for pictures.

With that folder, test_browser.py first runs a load for five minutes, or for CONSOLE_LOAD_SECONDS.
"""

import json
import os
import pathlib
import unittest
import urllib.parse
from typing import Any

from browser import CHROMIUM, Browser
from fixture import WAIT_SECONDS, with_console
from loomtools import server
from loomtools.deployment import Deployment
from loomtools.wait import wait_until

SCREENSHOTS = os.environ.get("CONSOLE_SCREENSHOTS")
PAGES = ("overview", "cluster", "cache", "keys", "indexes", "slowlog", "clients", "users", "audit", "settings",
         "terminal")
MARKUP = "<script>window.broken=1</script><img/src=x/onerror=window.broken=1>"


@unittest.skipUnless(CHROMIUM, "chromium is not on PATH")
class ConsoleTest(unittest.TestCase):
    fleet: Deployment
    node: server.Server  # It takes the commands of the test itself.
    browser: Browser

    def setUp(self) -> None:
        self.call("FLUSHALL")
        self.browser.load(self.fleet.ports_of("http")[0])

    def tearDown(self) -> None:
        self.assertIsNone(self.browser.evaluate("window.broken"))
        faults, self.browser.faults = self.browser.faults, []
        self.assertEqual(faults, [])

    def call(self, *command: object) -> Any:
        return self.node.call(*command, timeout=WAIT_SECONDS)

    def expect(self, reply: object, *command: object) -> None:
        wait_until(lambda: self.call(*command) == reply, WAIT_SECONDS, f"{command} returns {reply!r}")
        self.browser.settle()

    def log_in(self, user: str) -> None:
        self.browser.click("Log in")
        self.browser.enter("[name=user]", user)
        self.browser.enter("[name=password]", "password")
        self.browser.press("Enter")
        self.browser.see("Log out")

    def open_key(self, key: str) -> None:
        self.browser.go(f"keys?key={urllib.parse.quote(key)}")

    def type_command(self, line: str, reply: str) -> None:
        self.browser.enter("input", line)
        self.browser.press("Enter")
        self.browser.wait(f"document.querySelector('.log > :last-child').innerText.includes({json.dumps(reply)})")

    def picture(self, name: str) -> None:
        if SCREENSHOTS:
            self.browser.screenshot(pathlib.Path(SCREENSHOTS, f"{name}.png"))

    def tour(self, state: str, pages: tuple[str, ...] = PAGES) -> None:
        for page in pages:
            self.browser.go("keys?key=cart:1042" if page == "keys" else page)
            if page == "terminal":
                self.type_command("HGETALL cart:1042", '"items" => "3"')
                self.browser.enter("input", "set greeting")
            self.assertEqual(self.browser.evaluate("document.querySelector('[role=alert]')?.innerText"), None, page)
            self.assertTrue(self.browser.evaluate("document.documentElement.scrollWidth <= innerWidth"), page)
            self.picture(f"{page}-{state}")


class ClusterTest(ConsoleTest):
    @classmethod
    def setUpClass(cls) -> None:
        # The console's node answers MOVED to ordinary clients. The tests use the second node, which forwards.
        cls.fleet = cls.enterClassContext(with_console(
            3, "--partitions", "6", "--http-console-data", "yes", "--election-timeout-ms", "4000",
            "--phi-acceptable-pause-ms", "3000", "--cluster-election-wait", "60000"))
        cls.node = cls.fleet.servers[1]
        cls.node.call("CONFIG", "SET", "cluster-view", "forwarding")
        cls.browser = cls.enterClassContext(Browser())
