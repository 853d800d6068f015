"""The record of what was applied: the cluster file, the files that it names, and the secret store.

Every controller has a copy, encrypted for the operator's identity, and the highest serial number is valid. It
is written before the first step, because from then on a node may have any secret of that store. It is no part
of the blueprint, so plans never show it. It also keeps the earlier cluster files that nodes may still
run with.
"""

from __future__ import annotations

import asyncio
import base64
import json
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import TYPE_CHECKING, cast

from fournines.blueprint.requests import Failed, JsonValue, ReadFile, WriteFile
from fournines.blueprint.snapshot import Absent, Probe, Unreadable
from fournines.cluster.identity import Damaged, Identity, WrongIdentity
from fournines.cluster.secrets import Contents, decrypt_contents
from fournines.engine.lock import operator
from fournines.engine.observe import observe_twice
from fournines.errors import Refused, RequestFailed, Unreachable
from fournines.layers.host.artifacts import OWNER_SECRET

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore
    from fournines.operations.context import Opened
    from fournines.transport.node import Node

FILE, _PROBE = "/var/lib/fournines/applied.age", "record.applied"
_VERSION = 1
_MOST_BYTES = 32 << 20


@dataclass(frozen=True, slots=True)
class Files:
    """The operator's files."""

    cluster_file: bytes
    named: Mapping[str, bytes]
    """By their paths as the cluster file has them."""
    store: bytes
    """As on disk, so still encrypted."""

    @staticmethod
    def of(opened: Opened, store: SecretStore) -> Files:
        """Read them. Raises ``FourninesError``."""
        if not opened.secrets_file.exists():   # no layer needs a secret
            store.put({})
        found = opened.operator_files()
        where, members = found.description, found.members
        named = cast("Mapping[str, str]", where["named_files"])
        return Files(members[str(where["cluster_file"])],
                     {written: members[member] for written, member in named.items()},
                     members[str(where["secret_store"])])


@dataclass(frozen=True, slots=True)
class Record:
    """One controller's copy."""

    serial: int
    at: str
    by: str
    cluster: str
    files: Files
    secrets: Contents
    """What the store in ``files`` holds."""
    completed: bytes | None = None
    """The last cluster file for which an apply has run all its steps."""
    begun: tuple[bytes, ...] = ()
    """The cluster files whose apply has begun since."""

    def is_of(self, secrets: Contents) -> bool:
        """Whether these are secrets of the same deployment, of whatever age."""
        return self.secrets.held.get(OWNER_SECRET) == secrets.held.get(OWNER_SECRET)


@dataclass(frozen=True, slots=True)
class Sealed:
    """A copy that is encrypted for another identity."""


@dataclass(frozen=True, slots=True)
class Copies:
    """What the controllers answered."""

    by_node: Mapping[str, Record | Sealed | None]
    gone: Mapping[str, str]
    """Why each of the others is unreachable."""

    def newest(self, of: Contents | None = None) -> Record | None:
        """The valid copy, or the valid one among those of the deployment that has these secrets."""
        return max((each for each in self.by_node.values()
                    if isinstance(each, Record) and (of is None or each.is_of(of))),
                   key=lambda each: (each.serial, each.at), default=None)


def controllers(opened: Opened, nodes: Mapping[str, Node]) -> dict[str, Node]:
    """The nodes that keep the record and the lock."""
    return {node.name: nodes[node.name] for node in opened.cluster.controllers}


async def read(keepers: Mapping[str, Node], identity: Identity) -> Copies:
    """Raises ``Refused`` if a copy is unreadable."""
    probe = Probe(_PROBE, dict.fromkeys(keepers, ReadFile(FILE, _MOST_BYTES)),
                  lambda reply: _parse(reply, identity))
    found = await observe_twice(keepers, (probe,))
    by_node: dict[str, Record | Sealed | None] = {}
    for name in keepers:
        if isinstance(value := found.value(name, _PROBE), Absent):
            raise Refused(f"{name}: cannot tell what was applied last: {value.reason}",
                          hint=f"check the node. If {FILE} is damaged there, remove it")
        if name not in found.gone:
            by_node[name] = value if isinstance(value, Record | Sealed) else None
    return Copies(by_node, {name: str(why) for name, why in found.gone.items()})


async def save(opened: Opened, store: SecretStore, nodes: Mapping[str, Node], files: Files | None, *,
               completed: bool = False) -> None:
    """Record the files on each controller that answers and has others. The caller holds the lock.

    Without ``files``, only the store is brought up to date, and only if there is a record. ``completed``
    says that their apply has run all its steps.
    """
    copies = await read(controllers(opened, nodes), store.identity)
    record = copies.newest(store.contents)
    if files is None:
        if record is None:
            return
        files = replace(record.files, store=opened.secrets_file.read_bytes())
    last, begun = (record.completed, record.begun) if record else (None, ())
    if completed:
        last, begun = files.cluster_file, ()
    elif last is not None and files.cluster_file not in (last, *begun):
        begun = (*begun, files.cluster_file)
    if record is None or (record.files, record.completed, record.begun) != (files, last, begun):
        newest = copies.newest()
        record = Record(newest.serial + 1 if newest else 1, datetime.now(UTC).isoformat(timespec="seconds"),
                        operator(), opened.cluster.name, files,
                        decrypt_contents(files.store, store.identity, opened.secrets_file), last, begun)
    request = WriteFile(FILE, _encrypted(record, store.identity), 0o600)

    async def write(name: str) -> None:
        with suppress(Unreachable):   # the others have the higher serial number
            if isinstance(reply := (await nodes[name].ask([request]))[0], Failed):
                raise RequestFailed(name, f"{request.describe()}: {reply.reason}",
                                    hint="fix the cause, then run the same command again")

    await asyncio.gather(*(write(name) for name, copy in copies.by_node.items() if copy != record))


def _encrypted(record: Record, identity: Identity) -> bytes:
    def text(content: bytes) -> str:
        return base64.b64encode(content).decode()

    files = record.files
    return identity.encrypt(json.dumps({
        "version": _VERSION, "serial": record.serial, "at": record.at, "by": record.by,
        "cluster": record.cluster, "cluster_file": text(files.cluster_file), "store": text(files.store),
        "completed": record.completed and text(record.completed), "begun": [*map(text, record.begun)],
        "named": {path: text(content) for path, content in files.named.items()}}).encode())


def _parse(reply: JsonValue, identity: Identity) -> Record | Sealed | None:
    if not isinstance(reply, dict):
        return None
    decode = base64.b64decode
    try:
        data = json.loads(identity.decrypt(decode(str(reply["content"]))))
        if data["version"] != _VERSION:
            raise Refused(f"a later version of Fournines wrote {FILE} on the controllers",
                          hint="use that version")
        files = Files(decode(data["cluster_file"]),
                      {path: decode(content) for path, content in data["named"].items()},
                      decode(data["store"]))
        return Record(int(data["serial"]), str(data["at"]), str(data["by"]), str(data["cluster"]), files,
                      decrypt_contents(files.store, identity, Path(FILE)),
                      decode(data["completed"]) if data.get("completed") else None,
                      tuple(map(decode, data.get("begun", ()))))
    except WrongIdentity:
        return Sealed()
    except (Damaged, ValueError, KeyError, TypeError, AttributeError):
        raise Unreadable(f"{FILE} is damaged") from None
