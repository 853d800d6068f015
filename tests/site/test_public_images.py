"""The script that creates a public image, with qemu-img and a server that records its requests."""

from __future__ import annotations

import hashlib
import json
import subprocess
import threading
from dataclasses import replace
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from fournines.blueprint.requests import SendFile
from fournines.engine import execute_step
from fournines.on_node.lib.errors import Refused
from fournines.on_node.lib.keystone import Token
from fournines.on_node.openstack import public_image

DISK = b"boot" * (5 << 18)
CHECKSUM = f"sha256:{hashlib.sha256(DISK).hexdigest()}"


@pytest.fixture
def server():
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def answer(self):
            requests.append((self.command, self.rfile.read(int(self.headers.get("Content-Length", 0)))))
            self.send_response(200)
            self.end_headers()
            self.wfile.write(DISK if self.path == "/disk" else b'{"images": [{"id": "left"}], "id": "new"}')

        do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = answer

    with HTTPServer(("127.0.0.1", 0), Handler) as httpd:
        threading.Thread(target=httpd.serve_forever, args=(0.01,)).start()
        yield f"http://127.0.0.1:{httpd.server_port}", requests
        httpd.shutdown()


def test_a_file_beside_the_cluster_file_arrives_whole(site):
    (site.folder / "disk").write_bytes(DISK)
    images = json.dumps({"a": {"path": "disk", "checksum": CHECKSUM}})
    blueprint = site.blueprint("", ("cinder]", f"cinder], images: {images}"))
    requests = blueprint.step("api: create the image a").do["ctl1"]
    [send] = (request for request in requests if isinstance(request, SendFile))
    for piece in execute_step._pieces(replace(send, directory=str(site.folder))):
        Path(piece.path).write_bytes(piece.content)
    public_image.store(public_image.received(site.folder), site.folder / "copy", CHECKSUM)
    assert (site.folder / "copy").read_bytes() == DISK
    assert json.loads(requests[-1].stdin)["image"]["disk_format"] == "raw"


def test_a_download_with_another_checksum_is_refused(server, tmp_path):
    with pytest.raises(Refused, match=CHECKSUM):
        public_image.store(public_image.downloaded(f"{server[0]}/disk", ""), tmp_path / "copy", "sha256:00")


@pytest.mark.tool("qemu-img", "qemu-utils")
def test_it_is_converted_and_becomes_public_last(server, tool, tmp_path):
    url, requests = server
    (tmp_path / "disk").write_bytes(DISK)
    subprocess.run([tool, "convert", "-c", "-O", "qcow2", "disk", "image"], cwd=tmp_path, check=True)
    raw = public_image.in_format(tmp_path / "image", "qcow2", "raw")
    public_image.upload(f"{url}/images", raw, {"name": "a"}, lambda: Token("token", "user", "admin"))
    bodies = dict(requests)
    assert list(bodies) == ["GET", "DELETE", "POST", "PUT", "PATCH"]
    assert bodies["PUT"] == DISK
    assert (b"public" in bodies["POST"], b"public" in bodies["PATCH"]) == (False, True)


@pytest.mark.tool("qemu-img", "qemu-utils")
@pytest.mark.parametrize(("options", "declared", "words"), [
    ("backing_file=disk,backing_fmt=raw", "qcow2", "another file"),
    ("data_file=disk", "qcow2", "another file"), ("compat=1.1", "raw", "not raw")])
def test_an_image_that_is_not_what_it_should_be_is_refused(tool, tmp_path, options, declared, words):
    (tmp_path / "disk").write_bytes(DISK)
    subprocess.run([tool, "create", "-f", "qcow2", "-o", options, "image", "1M"], cwd=tmp_path, check=True)
    with pytest.raises(Refused, match=words):
        public_image.in_format(tmp_path / "image", declared, "raw")
