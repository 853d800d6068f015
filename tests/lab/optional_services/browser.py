"""Headless Chromium, driven through chromedriver's WebDriver protocol, and the steps of a Horizon user."""

from __future__ import annotations

import base64
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx

from loopback import free_port

PATIENCE_S = 300.0
_ELEMENT = "element-6066-11e4-a52e-4f735466cecf"   # WebDriver's key for a reference to an element


@dataclass(frozen=True, slots=True)
class Browser:
    """One window."""

    driver: httpx.Client

    def _call(self, method: str, path: str, **body: object) -> Any:
        answer = self.driver.request(method, path, json=body if method == "POST" else None)
        assert answer.is_success, answer.text[:500]
        return answer.json()["value"]

    def _element(self, selector: str) -> str:
        return f"/element/{self._call('POST', '/element', using='css selector', value=selector)[_ELEMENT]}"

    def open(self, url: str) -> None:
        self._call("POST", "/url", url=url)

    def type(self, selector: str, text: str) -> None:
        self._call("POST", f"{self._element(selector)}/value", text=text)

    def click(self, selector: str) -> None:
        self._call("POST", f"{self._element(selector)}/click")

    def evaluate(self, expression: str) -> Any:
        return self._call("POST", "/execute/sync", script=f"return {expression}", args=[])

    def session_id(self) -> str:
        return self._call("GET", "/cookie/sessionid")["value"]

    def save_screenshot(self, path: Path) -> None:
        path.write_bytes(base64.b64decode(self._call("GET", "/screenshot")))

    def wait_until(self, expression: str, retry: Callable[[], None] = lambda: None) -> None:
        """Wait until a JavaScript expression is true. ``retry`` runs before each further attempt."""
        deadline = time.monotonic() + PATIENCE_S
        while not self.evaluate(expression):
            assert time.monotonic() < deadline, f"{expression}: {self.evaluate('document.body.innerText')}"
            time.sleep(3)
            retry()

    def log_in(self, origin: str, user: str, password: str) -> None:
        self.open(origin)
        self.type("#id_username", user)
        self.type("#id_password", password)
        self.click("#loginBtn")
        self.wait_until("!!document.querySelector('#sidebar')")

    def see(self, url: str, text: str) -> None:
        """Reload a page until it has the text. It must never ask for a login."""
        def load() -> None:
            self.driver.post("/url", json={"url": url})   # fails while the VIP moves
            assert "/auth/login" not in self.evaluate("location.href")

        load()
        self.wait_until(f"document.body.innerText.includes({text!r})", load)


@contextmanager
def browser(resolver_rules: str) -> Iterator[Browser]:
    """A browser that reaches only the names in Chromium's ``resolver_rules``."""
    arguments = ["--headless", "--no-sandbox", "--disable-gpu", "--no-proxy-server", "--window-size=1280,800",
                 f"--host-resolver-rules={resolver_rules}, MAP * ~NOTFOUND"]
    desired = {"acceptInsecureCerts": True, "goog:chromeOptions": {"args": arguments}}
    # With --port=0, chromedriver can choose one that is in use for IPv4.
    port = free_port()
    with subprocess.Popen(["chromedriver", f"--port={port}"], stdout=subprocess.PIPE, text=True) as process:
        try:
            assert process.stdout is not None
            started = (re.search(r"successfully on port (\d+)", line) for line in process.stdout)
            sessions = f"http://127.0.0.1:{next(filter(None, started))[1]}/session"
            threading.Thread(target=process.stdout.read, daemon=True).start()
            with httpx.Client(trust_env=False, timeout=2 * PATIENCE_S) as driver:
                made = driver.post(sessions, json={"capabilities": {"alwaysMatch": desired}})
                session = f"{sessions}/{made.raise_for_status().json()['value']['sessionId']}"
                driver.base_url = httpx.URL(session)
                try:
                    yield Browser(driver)
                finally:
                    driver.delete(session)
        finally:
            process.terminate()
