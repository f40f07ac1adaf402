"""Headless Chromium through W3C WebDriver. It resolves no name but REBOUND, and that to loopback, so it can't leave the machine.

python -m tests.e2e.netlab.browser URL FILE.png    takes a screenshot of a dashboard, a timeline or an SVG file
"""

import base64
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import httpx

REBOUND = "rebound.test"
FLAGS = [
    "--headless",
    "--disable-gpu",
    "--disable-quic",
    "--disable-dev-shm-usage",
    "--no-first-run",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--hide-scrollbars",
    "--window-size=1440,900",
    f"--host-resolver-rules=MAP {REBOUND} 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    *(["--no-sandbox"] if os.geteuid() == 0 else []),
]


class Browser:
    def __init__(self, client):
        self._client = client
        self._session = "/session"
        options = {"binary": shutil.which("chromium") or shutil.which("chromium-browser"), "args": FLAGS}
        capabilities = {"goog:chromeOptions": options, "goog:loggingPrefs": {"browser": "ALL"}, "timeouts": {"script": 90_000}}
        self._session += "/" + self._post("", capabilities={"alwaysMatch": capabilities})["sessionId"]

    def open(self, url):
        self._post("/url", url="about:blank")  # until it is left, a dashboard's page keeps polling, and logs each failure
        self.errors()
        self._post("/url", url=url)

    def evaluate(self, expression, *arguments):
        return self._post("/execute/sync", script=f"return {expression}", args=arguments)

    def texts(self, selector):
        return self.evaluate("[...document.querySelectorAll(arguments[0])].map(element => element.textContent)", selector)

    def wait_for(self, selector, text=""):
        """Wait until an element matches and has this text."""
        holds = "[...document.querySelectorAll(arguments[0])].some(element => element.textContent.includes(arguments[1]))"
        polling = f"const poll = () => {holds} ? done(true) : setTimeout(poll, 50); poll(); setTimeout(done, 60000)"
        assert self.evaluate(f"new Promise(done => {{ {polling} }})", selector, text), (selector, text, self.texts("main, #freshness"))

    def click(self, selector):
        (element,) = self._post("/element", using="css selector", value=selector).values()
        self._post(f"/element/{element}/click")

    def errors(self):
        """Return the console's errors since the last call: exceptions, failed requests and violations of the page's policy."""
        return [entry["message"] for entry in self._post("/se/log", type="browser") if entry["level"] == "SEVERE"]

    def screenshot(self, file):
        width, height = self.evaluate("[document.documentElement.scrollWidth, document.documentElement.scrollHeight]")
        parameters = {"captureBeyondViewport": True, "clip": {"x": 0, "y": 0, "width": width, "height": min(height, 1800), "scale": 1}}
        Path(file).write_bytes(base64.b64decode(self._post("/goog/cdp/execute", cmd="Page.captureScreenshot", params=parameters)["data"]))

    def close(self):
        self._client.delete(self._session)

    def _post(self, path, **body):
        response = self._client.post(self._session + path, json=body)
        assert response.is_success, response.text
        return response.json()["value"]


@contextmanager
def chromium():
    with ExitStack() as stack:
        home = stack.enter_context(tempfile.TemporaryDirectory(ignore_cleanup_errors=True))
        environment = {**os.environ, "HOME": home, "TMPDIR": home}
        driver = subprocess.Popen(["chromedriver", "--port=0"], stdout=subprocess.PIPE, text=True, env=environment, start_new_session=True)
        stack.enter_context(driver)
        stack.callback(os.killpg, driver.pid, signal.SIGKILL)
        port = next(match[1] for line in driver.stdout if (match := re.search(r"successfully on port (\d+)", line)))
        browser = Browser(stack.enter_context(httpx.Client(base_url=f"http://127.0.0.1:{port}", timeout=120, trust_env=False)))
        stack.callback(browser.close)
        yield browser


if __name__ == "__main__":
    with chromium() as window:
        window.open(sys.argv[1])
        if sys.argv[1].startswith("http:"):
            window.wait_for("body:not(.stale) #freshness", "live")
        window.screenshot(sys.argv[2])
