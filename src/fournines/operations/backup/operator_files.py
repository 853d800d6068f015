"""The operator's files in a backup: the cluster file, the files that it names, and the secret store."""

from __future__ import annotations

import base64
import json
import os
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path, PurePosixPath
from typing import TYPE_CHECKING, Protocol

from fournines.cluster.document import read_document
from fournines.errors import FourninesError
from fournines.operations.backup import signing

if TYPE_CHECKING:
    from fournines.cluster.identity import Identity
    from fournines.cluster.needs import SecretNeed


class ClusterPaths(Protocol):
    """Where a cluster file and its secret store are."""

    @property
    def file(self) -> Path: ...

    @property
    def secrets_file(self) -> Path: ...

    @property
    def secrets_place(self) -> Path: ...


@dataclass(frozen=True, slots=True)
class OperatorFiles:
    """The files, ready for an archive."""

    description: dict[str, object]
    """For backup.json: which member is which file."""
    members: dict[str, bytes]

    def for_nodes(self, identity: Identity, cluster: str) -> str:
        """As JSON for scheduled backups, with the public key to encrypt them for and the key to sign them."""
        files = {name: base64.b64encode(content).decode() for name, content in self.members.items()}
        return json.dumps({"recipient": identity.recipient, "signing_key": signing.pem_of(identity, cluster),
                           "description": self.description, "files": files})


def is_below(written: str) -> bool:
    """Whether a path in a cluster file stays below that file's directory."""
    path = PurePosixPath(written)
    return bool(path.parts) and not path.is_absolute() and ".." not in path.parts


def collect(opened: ClusterPaths, needs: Iterable[SecretNeed]) -> OperatorFiles:
    """Read the files. The secret store stays encrypted. Raises ``FourninesError``."""
    file = opened.file.resolve()
    cluster_file, store = "site/cluster.yaml", f"site/{opened.secrets_place}"
    members = {cluster_file: _read(file), store: _read(opened.secrets_file)}
    paths = {**{need.file: file.parent / need.file for need in needs if need.file},
             **{written: opened.file.parent / written for written in _policies(members[cluster_file])}}
    named = {}
    for number, (written, path) in enumerate(sorted(paths.items())):
        below = f"site/{os.path.normpath(written)}"
        fits = is_below(written) and below.isprintable() and "\\" not in below and below != cluster_file
        named[written] = below if fits else f"outside/{number}"
        members[named[written]] = _read(path)
    return OperatorFiles({"cluster_file": cluster_file, "secret_store": store, "named_files": named}, members)


def _policies(cluster_file: bytes) -> Iterator[str]:
    data = read_document(cluster_file).data
    policies = data.get("policies") if isinstance(data, dict) else None
    return map(str, policies.values() if isinstance(policies, dict) else ())


def _read(path: Path) -> bytes:
    try:
        return path.read_bytes()
    except OSError as error:
        raise FourninesError(f"cannot read {path}: {error.strerror}",
                             hint="a backup holds the cluster file, the files that it names and the secret "
                                  "store") from None
