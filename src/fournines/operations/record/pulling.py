"""Fetch the applied cluster file and the secret store from the controllers. No local content is lost."""

from __future__ import annotations

import hashlib
import os
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path

from fournines.cluster.identity import VARIABLE, Identity, identity_file, read_identity
from fournines.cluster.secrets import decrypt_contents
from fournines.durable import make_private_directory, write_durably
from fournines.engine.lock import only_one
from fournines.errors import FourninesError, Refused, SecretsError
from fournines.operations import signals
from fournines.operations.backup.operator_files import is_below
from fournines.operations.connection import Via, leave
from fournines.operations.context import STORE_NAME, Notify, ignore, open_cluster, state_of
from fournines.operations.location.choice import named_hosts
from fournines.operations.record import applied
from fournines.operations.record.precondition import objection
from fournines.transport import pipe
from fournines.transport.channel import Transport


class Outcome(StrEnum):
    """What happened to a local file. The values appear in JSON."""

    WRITTEN = "written"
    UNCHANGED = "unchanged"
    REPLACED = "replaced"
    NEWER = "newer"
    DIFFERS = "differs"


@dataclass(frozen=True, slots=True)
class PulledFile:
    """One local file."""

    path: str
    outcome: Outcome
    other: str = ""
    """Where the other version is: the former one if replaced, and the cluster's if it differs."""


@dataclass(frozen=True, slots=True)
class Pulled:
    """The result of ``pull``."""

    cluster: str
    recorded_at: str
    recorded_by: str
    store_serial: int
    files: tuple[PulledFile, ...]


def pull(file: str | os.PathLike[str], hosts: Sequence[str] = (), *, via: Via = Via.AUTO,
         ssh_config: Path | None = None, on_notice: Notify = ignore) -> Pulled:
    """Fetch what was applied last into the directory of ``file``. Changes no node.

    It reads the controllers in ``file``, or ``hosts``, each a ``[USER@]HOST[:PORT]``. Missing files are
    written. Of the existing ones only a secret store that ``apply`` would refuse is replaced.
    """
    file = Path(file)
    opened = open_cluster(file) if file.exists() else None
    if hosts:
        transports, owns_store = named_hosts(hosts, via, ssh_config), True
    elif opened:
        location = opened.locate(via, ssh_config)
        every, owns_store = location.transports(opened.cluster), location.owns_store
        transports = {node.name: every[node.name] for node in opened.cluster.controllers}
    else:
        raise FourninesError(f"there is no {file} that names the controllers",
                             hint="name one of them: --from [USER@]HOST[:PORT]")
    identity = read_identity(identity_file(os.environ, Path.home()).path)
    record = signals.run(_fetch(transports, identity, on_notice), "nothing was changed")
    if opened and opened.cluster.name != record.cluster:
        raise Refused(f"the controllers belong to the cluster {record.cluster}, but {file} describes "
                      f"{opened.cluster.name}", hint="name a file that does not exist yet, and use --from")
    state, files = state_of(file, record.cluster), record.files
    with only_one(state, f"pull of {record.cluster}"):
        try:   # the cluster file is last, because it cannot be opened without the files that it names
            done = (_place_store(state / STORE_NAME, record, identity, owns_store=owns_store),
                    *(_place(file.resolve().parent / written, content, state, may_create=is_below(written))
                      for written, content in files.named.items()),
                    _place(file.resolve(), files.cluster_file, state, may_create=True))
        except OSError as error:
            raise FourninesError(f"{error.filename or file.parent}: {error.strerror}",
                                 hint="fix the cause, then run the same command again") from None
    return Pulled(record.cluster, record.at, record.by, record.secrets.serial, done)


async def _fetch(transports: Mapping[str, Transport], identity: Identity,
                 on_notice: Notify) -> applied.Record:
    nodes = {name: pipe.PipeNode(transport) for name, transport in transports.items()}
    try:
        copies = await applied.read(nodes, identity)
    finally:
        await leave(nodes, transports)
    gone = [f"{name} is {why}" for name, why in copies.gone.items()]
    if not copies.by_node:
        raise Refused("\n".join(gone), hint="check that ssh logs in there, or name another with --from")
    for line in gone:
        on_notice(line)
    if record := copies.newest():
        return record
    if any(copies.by_node.values()):
        raise SecretsError("the cluster's record is encrypted for another identity",
                           hint=f"get the identity that deployed the cluster, and name it in ${VARIABLE}")
    raise Refused(f"there is no record on {', '.join(copies.by_node)}",
                  hint="only controllers keep one. A cluster that an earlier version deployed gets it with "
                       "the next fournines apply, from the machine that has its secret store")


def _place_store(path: Path, record: applied.Record, identity: Identity, *, owns_store: bool) -> PulledFile:
    sealed = record.files.store
    if not path.exists():
        write_durably(path, sealed)
        return PulledFile(str(path), Outcome.WRITTEN)
    if (former := path.read_bytes()) == sealed:
        return PulledFile(str(path), Outcome.UNCHANGED)
    with suppress(SecretsError):   # a store that cannot be decrypted is replaced too
        ours = decrypt_contents(former, identity, path)
        if record.is_of(ours) and not objection(ours, record.secrets, owns_store=owns_store):
            is_same = ours.versions[-1] == record.secrets.versions[-1]
            return PulledFile(str(path), Outcome.UNCHANGED if is_same else Outcome.NEWER)
    aside = _put_aside(path, former, path.parent / "replaced")
    write_durably(path, sealed)
    return PulledFile(str(path), Outcome.REPLACED, aside)


def _place(path: Path, content: bytes, state: Path, *, may_create: bool) -> PulledFile:
    """An existing file may have edits that are not applied yet, so it stays."""
    if path.exists() and path.read_bytes() == content:
        return PulledFile(str(path), Outcome.UNCHANGED)
    if path.exists() or not may_create:
        return PulledFile(str(path), Outcome.DIFFERS, _put_aside(path, content, state / "pulled"))
    make_private_directory(path.parent)
    write_durably(path, content)
    return PulledFile(str(path), Outcome.WRITTEN)


def _put_aside(path: Path, content: bytes, directory: Path) -> str:
    """The name has a digest, so that no other version is overwritten."""
    aside = directory / f"{path.stem}-{hashlib.sha256(content).hexdigest()[:8]}{path.suffix}"
    make_private_directory(directory)
    write_durably(aside, content)
    return str(aside)
