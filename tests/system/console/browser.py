"""Headless Chromium, driven through the DevTools protocol on a pipe."""

import base64
import json
import os
import pathlib
import select
import shutil
import subprocess
import tempfile
from typing import Any

from fixture import WAIT_SECONDS
from loomtools.wait import wait_until

CHROMIUM = shutil.which("chromium")
FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking",
         "--disable-component-update", "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars",
         "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1", "--remote-debugging-pipe")
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, "ArrowUp": 38, "ArrowDown": 40}
# While a dialog is open, a user can reach nothing else.
SCOPE = "(document.querySelector('dialog[open]') ?? document)"


class Browser:
    """One tab. `faults` collects uncaught exceptions and violations of the content security policy."""

    def __enter__(self) -> "Browser":
        self.profile = tempfile.mkdtemp(prefix="loomcache-chromium-")
        flags = [*FLAGS, f"--user-data-dir={self.profile}", *(["--no-sandbox"] if os.geteuid() == 0 else [])]
        # Chromium reads from descriptor 3 and writes to 4.
        self.process = subprocess.Popen(["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >&2', "sh", str(CHROMIUM), *flags],
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                                        bufsize=0)
        self.unread = b""
        self.sent = 0
        self.session: dict[str, str] = {}
        self.faults: list[str] = []
        target = self.call("Target.createTarget", url="about:blank")
        self.session = self.call("Target.attachToTarget", **target, flatten=True)
        self.call("Runtime.enable")
        self.call("Log.enable")
        self.call("Emulation.setFocusEmulationEnabled", enabled=True)
        self.resize(1360, 860)
        return self

    def __exit__(self, *_: object) -> None:
        self.process.stdin.close()  # Chromium exits when its pipe closes.
        try:
            self.process.wait(WAIT_SECONDS)
        finally:
            self.process.kill()
            self.process.stdout.close()
            shutil.rmtree(self.profile, ignore_errors=True)

    def receive(self) -> Any:
        while b"\0" not in self.unread:
            ready = select.select([self.process.stdout], [], [], WAIT_SECONDS)[0]
            if not ready or not (more := self.process.stdout.read(1 << 20)):
                raise ConnectionError("Chromium does not answer")
            self.unread += more
        message, _, self.unread = self.unread.partition(b"\0")
        return json.loads(message)

    def call(self, method: str, **parameters: object) -> Any:
        self.sent += 1
        request = {"id": self.sent, "method": method, "params": parameters, **self.session}
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != self.sent:
            event = message.get("params", {})
            if "exceptionDetails" in event or event.get("entry", {}).get("source") == "security":
                self.faults.append(json.dumps(event))
        if "error" in message:
            raise RuntimeError(f"{method}: {message['error']}")
        return message["result"]

    def evaluate(self, script: str) -> Any:
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise RuntimeError(f"{script}: {result['result']}")
        return result["result"].get("value")

    def wait(self, script: str) -> None:
        try:
            wait_until(lambda: self.evaluate(script), WAIT_SECONDS, script)
        except TimeoutError as error:
            raise AssertionError(f"{error}\n{self.faults}\nThe page says:\n{self.text()[:3000]}") from None

    def text(self) -> str:
        return str(self.evaluate("document.body.innerText"))

    def see(self, text: str) -> None:
        self.wait(f"document.body?.innerText.includes({json.dumps(text)})")

    def settle(self) -> None:
        self.wait("document.querySelector('main') && !document.querySelector('.loading, dialog')")

    def load(self, port: int, scheme: str = "http", path: str = "/") -> None:
        self.evaluate("window.isOld = true")
        self.call("Page.navigate", url=f"{scheme}://127.0.0.1:{port}{path}?{self.sent}")
        self.wait("!window.isOld && !!document.querySelector('main')")

    def go(self, page: str) -> None:
        address = f"{page}{'&' if '?' in page else '?'}{self.sent}"  # It differs, so the page opens anew.
        self.evaluate("new Promise((done) => { addEventListener('hashchange', () => done(), {once: true});"
                      f"location.hash = {json.dumps(address)} }})")
        self.settle()

    def click(self, label: str) -> None:
        """Presses the first enabled button whose text, or whose first part, is the label."""
        self.wait(f"[...{SCOPE}.querySelectorAll('button:enabled')].filter((each) => each.firstChild.textContent === "
                  f"{json.dumps(label)}).slice(0, 1).map((each) => each.click()).length")

    def enter(self, selector: str, text: str) -> None:
        """Replaces the text of a field, as by typing."""
        self.wait(f"[{SCOPE}.querySelector({json.dumps(selector)})].some((field) => "
                  "field && (field.focus(), field.select(), true))")
        self.call("Input.insertText", text=text)

    def choose(self, label: str, value: str) -> None:
        """Chooses an option of the menu with this label."""
        self.wait(f"[{SCOPE}.querySelector('select[aria-label={label}]')].some((menu) => menu && "
                  f"(menu.value = {json.dumps(value)}) === menu.value && menu.dispatchEvent(new Event('change')))")

    def press(self, key: str) -> None:
        text = {"text": "\r"} if key == "Enter" else {}
        self.call("Input.dispatchKeyEvent", type="keyDown", key=key, windowsVirtualKeyCode=KEY_CODES[key], **text)
        self.call("Input.dispatchKeyEvent", type="keyUp", key=key, windowsVirtualKeyCode=KEY_CODES[key])

    def resize(self, width: int, height: int) -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)

    def screenshot(self, path: pathlib.Path) -> None:
        path.write_bytes(base64.b64decode(self.call("Page.captureScreenshot")["data"]))
