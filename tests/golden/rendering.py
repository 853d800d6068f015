"""Render a cluster file in the golden layout: a tree of files and a listing for each node."""

from __future__ import annotations

import base64
import hashlib
import os
import re
from collections.abc import Mapping, Sequence
from pathlib import Path

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import FOLDER, source
from fournines.cluster import file, timers
from fournines.cluster.certificates import QuorumCertificates
from fournines.cluster.fernet import FernetKeys
from fournines.cluster.needs import SecretKind, SecretNeed
from fournines.engine.compile import Blueprint, compile, exchange
from fournines.layers import LAYERS, SPECS
from fournines.layers.common.resource_agents import META_DATA

ROOT = Path(__file__).parents[2]
LIST = "FILES"
_DIGEST = re.compile(r"(/opt/fournines/openstack/[0-9.]+-[a-z]+)-[0-9a-f]{8}")   # it changes with the lock


def blueprint(example: Path) -> Blueprint:
    """The compiled example, with secrets derived from their names."""
    cluster = file.load(example, SPECS)
    derived = timers.derive(cluster)
    secrets = {need.name: _secret(need) for need in exchange(cluster, derived, LAYERS).secrets}
    return compile(cluster, derived, secrets, LAYERS)


def rendered(example: Path) -> dict[str, str]:
    """Map each path below the example's golden folder to its text.

    The files of ``on_node`` appear only in the listing. So does the agents' meta-data, which
    tests/on_node/ocf checks.
    """
    compiled = blueprint(example)
    scripts = {b"": "empty"}
    for path in sorted(FOLDER.rglob("*")):
        if path.is_file() and path.suffix != ".pyc":
            name = str(path.relative_to(FOLDER))
            scripts[path.read_bytes()] = scripts[source(*os.path.split(name)).encode()] = f"on_node/{name}"
    texts: dict[str, str] = {}
    for node in compiled.nodes:
        files = [each for each in compiled.files[node] if not each.path.startswith(META_DATA)]
        texts[f"{node}/{LIST}"] = _list(compiled, node, scripts)
        texts |= {node + each.path: _DIGEST.sub(r"\1-HASH", each.content.decode())
                  for each in files if each.content not in scripts}
    return texts


def _list(compiled: Blueprint, node: str, scripts: Mapping[bytes, str]) -> str:
    paths = [f"{each.mode:04o} {each.owner}:{each.group} {each.path}/"
             for each in compiled.directories[node]]
    paths += [_line(each, scripts) for each in compiled.files[node]]
    return (_lines("packages", sorted(compiled.packages[node]))
            + _lines("files", sorted(paths, key=_path)))


def _line(each: NodeFile, scripts: Mapping[bytes, str]) -> str:
    source = f" = {scripts[each.content]}" if each.content in scripts else ""
    secret = " (secret)" if each.secret else ""
    return f"{each.mode:04o} {each.owner}:{each.group} {each.path}{source}{secret}"


def _path(line: str) -> str:
    return line.split()[2]


def _lines(title: str, lines: Sequence[str]) -> str:
    return "".join(f"{line}\n" for line in (f"{title}:", *(f"  {line}" for line in lines)))


def _secret(need: SecretNeed) -> str:
    if need.kind is SecretKind.FERNET_KEYS:
        digests = [hashlib.sha256(f"{need.name} {number}".encode()).digest() for number in range(2)]
        return FernetKeys(tuple(base64.urlsafe_b64encode(digest).decode() for digest in digests)).as_json()
    if need.kind is SecretKind.COROSYNC_KEY:
        return base64.b64encode(f"SECRET {need.name}".encode()).decode()
    if need.kind is SecretKind.QUORUM_CERTIFICATES:
        return QuorumCertificates("SECRET of the arbitrator\n", "SECRET of the members\n").as_json()
    return "SECRET" + re.sub(r"[^A-Za-z0-9]", "", need.name)
