"""pip fetches wheels from a real index on loopback, and a failure stops an apply before any node changes."""

from __future__ import annotations

import asyncio
import hashlib
import io
import os
import socket
import threading
import zipfile
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines.blueprint.requests import SendWheels
from fournines.blueprint.steps import On, Step
from fournines.distros import platform_of
from fournines.distros.environment import Wheel
from fournines.engine.environment import wheels
from fournines.operations.context import Opened

OPTIONS = platform_of("2026.1").release.environment.pip_options
NAME = "sample-1.0-cp313-cp313-manylinux_2_28_x86_64.whl"


def built() -> bytes:
    content = io.BytesIO()
    with zipfile.ZipFile(content, "w") as archive:
        archive.writestr("sample-1.0.dist-info/METADATA",
                         "Metadata-Version: 2.1\nName: sample\nVersion: 1.0\nRequires-Python: >=3.13\n")
        archive.writestr("sample-1.0.dist-info/WHEEL", "Wheel-Version: 1.0\n")
    return content.getvalue()


CONTENT = built()
WHEEL = Wheel("sample", "1.0", hashlib.sha256(CONTENT).hexdigest())


class Index(BaseHTTPRequestHandler):
    def do_GET(self) -> None:
        self.server.asked.append(self.path)
        link = f'<a href="/{NAME}"{self.server.attributes}>{NAME}</a>'
        body = CONTENT if self.path.endswith(".whl") else link.encode()
        self.send_response(200)
        self.send_header("Content-Type", "text/html")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture(autouse=True)
def _only_loopback(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    for name in [each for each in os.environ if each.startswith("PIP_") or each.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("PIP_CONFIG_FILE", os.devnull)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


@pytest.fixture
def index():
    with ThreadingHTTPServer(("127.0.0.1", 0), Index) as server:
        server.asked, server.attributes = [], ""
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


def sending(port: int, wheel: Wheel = WHEEL) -> SendWheels:
    return SendWheels("/wheels", (wheel,), (*OPTIONS, f"--index-url=http://127.0.0.1:{port}/simple"))


def apply(monkeypatch: pytest.MonkeyPatch, request: SendWheels) -> int:
    def with_step(*arguments):
        whole = compiled(*arguments)
        step = Step("packages: send", On.EACH, dict.fromkeys(whole.nodes, (request,)), "the test needs it")
        return replace(whole, steps=(*whole.steps, step))

    compiled = Opened.blueprint
    monkeypatch.setattr(Opened, "blueprint", with_step)
    return run("apply")


def test_a_wheel_is_fetched_once_for_all_nodes_and_again_if_it_is_damaged(file, world, index, monkeypatch):
    request = sending(index.server_port)
    assert apply(monkeypatch, request) == 0
    path = f"/wheels/{WHEEL.sha256}/{NAME}"
    assert {node.files[path].content for node in world.nodes.values()} == {CONTENT}
    asyncio.run(wheels.fetch([request], print))
    assert index.asked.count(f"/{NAME}") == 1

    wheels.cached(WHEEL).write_bytes(b"damaged")
    asyncio.run(wheels.fetch([request], print))
    assert wheels.cached(WHEEL).read_bytes() == CONTENT


def test_a_wrong_hash_changes_no_node(file, world, index, monkeypatch, capsys):
    assert apply(monkeypatch, sending(index.server_port, WHEEL._replace(sha256="0" * 64))) == 1
    said = capsys.readouterr().err
    assert ("does not have the expected hash" in said, WHEEL.sha256 in said) == (True, True)
    assert ([node.files for node in world.nodes.values()], list(wheels.cache().iterdir())) == ([{}] * 3, [])


def test_a_silent_index_changes_no_node(file, world, monkeypatch, capsys):
    monkeypatch.setattr(wheels, "SILENCE_S", 0.2)
    monkeypatch.setattr(wheels, "RETRIES", 1)
    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert apply(monkeypatch, sending(silent.getsockname()[1])) == 1
    said = " ".join(capsys.readouterr().err.split())
    assert ("cannot download" in said, "timed out" in said) == (True, True)
    assert [node.files for node in world.nodes.values()] == [{}] * 3
