#!/usr/bin/python3
"""Creates one public image: gets its file, verifies and converts it, and uploads it with the role admin.

The arguments are JSON on standard input, because they include the password. The image gets its name and
becomes public last, so tenants never see an incomplete one. It may be repeated.
"""

from __future__ import annotations

import hashlib
import json
import shutil
import sys
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from http.client import HTTPException
from pathlib import Path
from urllib.parse import urlencode

from fournines.on_node.lib.commands import run
from fournines.on_node.lib.errors import Refused
from fournines.on_node.lib.keystone import Token, cached_login
from fournines.on_node.lib.rest import Json, ask

CHUNK_BYTES = 1 << 20
SPARE_BYTES = 1 << 30   # the database may be on the same file system
SILENCE_S = 300.0
DRAFT_TAG = "fournines-incomplete"


def downloaded(url: str, proxy: str) -> Iterator[bytes]:
    """The content at the URL."""
    proxies = dict.fromkeys(("http", "https"), proxy) if proxy else {}
    opener = urllib.request.build_opener(urllib.request.ProxyHandler(proxies))
    try:
        with opener.open(url, timeout=SILENCE_S) as answer:
            while chunk := answer.read(CHUNK_BYTES):
                yield chunk
    except (OSError, HTTPException) as error:
        raise Refused(f"cannot download {url.partition('?')[0]}: {error}. If the controllers cannot reach "
                      "it, download it yourself and write path") from None


def received(directory: Path) -> Iterator[bytes]:
    """The content of the pieces that the engine has sent."""
    for piece in sorted(directory.glob("[0-9]*")):
        yield piece.read_bytes()
        piece.unlink()


def require_room(directory: Path, size: int) -> None:
    """Raises ApiError unless so many more bytes fit."""
    if shutil.disk_usage(directory).free < size + SPARE_BYTES:
        raise Refused(f"the image would leave less than 1 GiB free in {directory}")


def store(chunks: Iterable[bytes], file: Path, checksum: str) -> None:
    """Write the file. Raises ApiError if it has another checksum."""
    algorithm, expected = checksum.lower().split(":")
    digest = hashlib.new(algorithm)
    with file.open("wb") as stored:
        for chunk in chunks:
            require_room(file.parent, len(chunk))
            digest.update(chunk)
            stored.write(chunk)
    if digest.hexdigest() != expected:
        raise Refused(f"the file has the checksum {algorithm}:{digest.hexdigest()}, not that of the "
                      "cluster file. No image was created")


qemu_img = partial(run, "qemu-img", timeout_s=None)


def in_format(file: Path, declared: str, desired: str) -> Path:
    """The file to upload. A conversion would copy any file that a qcow2 image refers to, so its header must
    have neither a backing file nor, from version 3, the feature bit of an external data file."""
    with file.open("rb") as image:
        header = image.read(80).ljust(80, b"\0")
    is_qcow2 = header.startswith(b"QFI\xfb")
    if is_qcow2 != (declared == "qcow2"):
        raise Refused(f"the file is not {declared}: correct format, or unpack the file and write path")
    if is_qcow2 and (any(header[8:16]) or (header[7] >= 3 and header[79] & 4)):
        raise Refused("the image refers to another file: flatten it with qemu-img convert")
    if declared == desired:
        return file
    extents = json.loads(qemu_img("map", "--output=json", "-f", declared, file))
    require_room(file.parent, sum(extent["length"] for extent in extents if not extent["zero"]))
    qemu_img("convert", "-f", declared, "-O", desired, file, file.with_name(desired))
    return file.with_name(desired)


def upload(url: str, file: Path, image: Json, login: Callable[[], Token]) -> None:
    """First delete what an interrupted attempt has left. An upload may outlast its token."""
    def send(method: str, path: str, body: Iterable[bytes], size: int, content_type: str) -> None:
        headers = {"X-Auth-Token": login().text, "Content-Type": content_type, "Content-Length": str(size)}
        ask(method, url + path, body, headers, SILENCE_S)

    token = login()
    headers = {"X-Auth-Token": token.text}
    query = urlencode({"tag": DRAFT_TAG, "owner": token.project, "visibility": "private"})
    for draft in ask("GET", f"{url}?{query}", None, headers, SILENCE_S)[0]["images"]:
        ask("DELETE", f"{url}/{draft['id']}", None, headers, SILENCE_S)
    incomplete = {"name": f"{image['name']} (incomplete)", "visibility": "private", "tags": [DRAFT_TAG],
                  "protected": False}
    path = "/" + ask("POST", url, {**image, **incomplete}, headers, SILENCE_S)[0]["id"]
    with file.open("rb") as content:
        send("PUT", f"{path}/file", iter(lambda: content.read(CHUNK_BYTES), b""), file.stat().st_size,
             "application/octet-stream")
    complete = {"name": image["name"], "visibility": "public", "tags": [],
                "protected": image.get("protected", False)}
    patch = json.dumps([{"op": "replace", "path": f"/{key}", "value": value}
                        for key, value in complete.items()]).encode()
    send("PATCH", path, [patch], len(patch), "application/openstack-images-v2.1-json-patch")


def main() -> None:
    """A failure is one line on standard error."""
    given = json.load(sys.stdin)
    directory, image = Path(given["directory"]), given["image"]
    try:
        chunks = downloaded(given["source"], given["proxy"]) if given["source"] else received(directory)
        store(chunks, directory / "original", given["checksum"])
        file = in_format(directory / "original", given["format"], image["disk_format"])
        upload(given["url"], file, image, lambda: cached_login(given["login"]))
    except (Refused, OSError) as error:
        sys.exit(f"image {image['name']}: {error}")
    finally:
        shutil.rmtree(directory, ignore_errors=True)


if __name__ == "__main__":
    main()
