"""A loaded cluster file, with its timers, secrets and blueprint."""

from __future__ import annotations

import base64
import json
import os
import sys
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias

from fournines.cluster import rotation
from fournines.cluster.defaults import EDITION
from fournines.cluster.topology import ROLES, Cluster
from fournines.durable import write_durably
from fournines.errors import FourninesError
from fournines.findings import Finding, Severity
from fournines.lab.paths import Paths

if TYPE_CHECKING:   # imported on use, so that commands start quickly
    from fournines.blueprint.contribution import Exchange
    from fournines.blueprint.hardware import Hardware
    from fournines.blueprint.ports import Port
    from fournines.cluster.needs import SecretNeed
    from fournines.cluster.secrets import SecretStore
    from fournines.cluster.timers import Timers
    from fournines.engine.compile import Blueprint
    from fournines.layers.common.layer import Site
    from fournines.operations.backup.operator_files import OperatorFiles

DEFAULT_FILE = Path("cluster.yaml")
STORE_NAME = "secrets.age"
_NOTE = "cluster_file"

Notify: TypeAlias = Callable[[str], None]
"""Receives a message for the operator that is not part of the result."""


def ignore(message: object) -> None:
    """The default for callbacks."""


@dataclass(frozen=True, slots=True)
class Opened:
    """A cluster file that has been read and validated."""

    file: Path
    """Its path, as given."""
    cluster: Cluster
    timers: Timers
    """The timers derived from the recovery target, with the file's overrides."""
    joining: frozenset[str] = field(default=frozenset(), kw_only=True)
    """The nodes that enter the running cluster. ``plan`` and ``apply`` find them out from the nodes."""
    upgrading: bool = field(default=False, kw_only=True)
    """The nodes may run another release than the file names."""
    repairing: bool = field(default=False, kw_only=True)
    """The same, but only during an unfinished upgrade: a lost node is being replaced or removed."""
    work_timeout_s: float | None = field(default=None, kw_only=True)
    """How long tenants' jobs may delay the stop of a daemon. By default, no job is broken."""
    substitute: Callable[[Cluster], Cluster] | None = field(default=None, kw_only=True)
    """What a lab has done to the file's cluster, if ``cluster`` is the result."""

    @property
    def state(self) -> Path:
        """The local directory with the cluster's secret store, journals and lock."""
        return state_of(self.file, self.cluster.name)

    @property
    def secrets_file(self) -> Path:
        """The encrypted secret store. It does not exist before the first plan or apply."""
        return self.state / STORE_NAME

    @property
    def role_counts(self) -> dict[str, int]:
        """The number of nodes with each role, and of arbitrators. A node may have several roles."""
        return {**{role: len(self.cluster.with_role(role)) for role in ROLES},
                "arbitrator": len(self.cluster.arbitrators)}

    @property
    def warnings(self) -> tuple[Finding, ...]:
        """Valid but risky settings: overrides that miss the recovery target, or shared failure domains."""
        from fournines.cluster.rules import advice

        return (*self.timers.warnings, *advice(self.cluster),
                *(replace(each, severity=Severity.WARNING) for each in self.certificate_findings))

    @property
    def certificate_findings(self) -> tuple[Finding, ...]:
        """About the operator's certificates today. Only ``check`` fails for an error among them."""
        if not self.cluster.tls.own:
            return ()
        from fournines.cluster.tls import own

        return tuple(own.advice(self.cluster, self.file.resolve().parent))

    def tell_warnings(self) -> None:
        """Print the warnings on standard error."""
        for finding in self.warnings:
            print(f"{finding.severity}: {finding.as_lines()}", file=sys.stderr)

    def store(self) -> SecretStore:
        """Open the secret store. This creates the user's identity if needed, but no secret."""
        from fournines.cluster.identity import identity_file
        from fournines.cluster.secrets import open_store

        return open_store(self.secrets_file, identity_file(os.environ, Path.home()))

    def _exchange(self) -> Exchange:
        """What the layers need from one another, from the secret store and from the hardware."""
        from fournines.engine.compile import exchange
        from fournines.layers import LAYERS

        return exchange(self.cluster, self.timers, LAYERS)

    def secrets(self, store: SecretStore) -> Mapping[str, str]:
        """The values of all secrets that the layers need, by name. Missing ones are generated and stored."""
        from fournines.cluster.fernet import former_of
        from fournines.cluster.needs import SecretKind
        from fournines.cluster.secrets import given_by, given_by_files

        needs = self._exchange().secrets
        values = store.ensure(needs, {**given_by(os.environ, needs), **self._given_by_lab(needs),
                                      **given_by_files(self.file.resolve().parent, needs)})
        of_rotations = (rotation.SECRET, *(former_of(need.name) for need in needs
                                           if need.kind is SecretKind.FERNET_KEYS))
        states = {name: state for name in of_rotations if (state := store.get(name)) is not None}
        return {**values, **states, **self._for_scheduled_backups(store, needs)}

    @property
    def secrets_place(self) -> Path:
        """Where the store belongs, from the file's directory. A preview may use a copy elsewhere."""
        return state_of(self.file, self.cluster.name).relative_to(self.file.resolve().parent) / STORE_NAME

    def operator_files(self) -> OperatorFiles:
        """Read the cluster file, the files that it names and the encrypted store."""
        from fournines.operations.backup.operator_files import collect

        return collect(self, self._exchange().secrets)

    def _for_scheduled_backups(self, store: SecretStore, needs: Iterable[SecretNeed]) -> Mapping[str, str]:
        """The operator's files. A backup that a node takes must hold them too."""
        if "backup" not in self.cluster.layers:
            return {}
        from fournines.layers.backup.contents import OPERATOR_FILES
        from fournines.operations.backup.operator_files import collect

        return {OPERATOR_FILES: collect(self, needs).for_nodes(store.identity, self.cluster.name)}

    def _given_by_lab(self, needs: Iterable[SecretNeed]) -> Mapping[str, str]:
        """The password of the lab's BMC, which only the lab knows."""
        from fournines.cluster.needs import LAB_SWITCHES

        if not self.has_lab or LAB_SWITCHES not in needs:
            return {}
        from fournines.lab.lab import Lab

        return {LAB_SWITCHES.name: Lab(self.cluster).bmc.password}

    def ports(self) -> tuple[Port, ...]:
        """The ports that the layers listen on."""
        return self._exchange().ports

    def hardware(self) -> Mapping[str, Hardware]:
        """The hardware that the layers need, by node. Most need none."""
        from fournines.blueprint.hardware import by_node

        return by_node(self._exchange().hardware)

    def site(self, store: SecretStore) -> Site:
        """What the layers read to contribute their steps."""
        from fournines.layers.common.layer import Site

        return Site(self.cluster, self.timers, self.secrets(store), self._exchange())

    def blueprint(self, store: SecretStore) -> Blueprint:
        """The desired state of every node."""
        from fournines.engine.compile import compile
        from fournines.layers import LAYERS

        return compile(self.cluster, self.timers, self.secrets(store), LAYERS, self.joining)

    def blueprint_with_placeholders(self, known: Mapping[str, str] | None = None) -> Blueprint:
        """The blueprint with a placeholder for each secret not in ``known``. It does not touch the store."""
        from fournines.engine.compile import compile
        from fournines.layers import LAYERS

        secrets = {need.name: _placeholder(need) for need in self._exchange().secrets} | dict(known or {})
        return compile(self.cluster, self.timers, secrets, LAYERS, self.joining)

    @property
    def has_lab(self) -> bool:
        """Whether this host runs a lab of this cluster that this user may enter."""
        return os.access(Paths().lab(self.cluster.name).state, os.R_OK)

    def note_in_lab(self) -> None:
        """Record the cluster file's path in its lab, as the default for later commands."""
        note = Paths().lab(self.cluster.name).directory / _NOTE
        write_durably(note, str(self.file.resolve()).encode())


def state_of(file: Path, cluster: str) -> Path:
    """The state directory of a cluster whose file need not exist yet."""
    return file.resolve().parent / ".fournines" / cluster


def load(file: str | os.PathLike[str]) -> Opened:
    """Read and validate a cluster file. Raises ``ClusterFileError``, which has every problem in it.

    An unsafe file opens, because a deployed cluster may have it. ``plan`` and ``apply`` refuse it."""
    return open_cluster(Path(file))


def open_cluster(file: Path | None, edition: int | None = None) -> Opened:
    """Like ``load``, but None selects the default cluster file. ``edition`` is that of the defaults, if the
    cluster's secret store is not to tell it."""
    from fournines.cluster.file import load as load_file
    from fournines.cluster.timers import derive
    from fournines.layers import SPECS

    path = file or _default_file()
    cluster = load_file(path, SPECS, lambda name: _edition(path, name) if edition is None else edition)
    return Opened(path, cluster, derive(cluster))


def _edition(file: Path, cluster: str) -> int:
    store = state_of(file, cluster) / STORE_NAME
    if not os.path.exists(store):
        return EDITION
    from fournines.cluster.identity import identity_file
    from fournines.cluster.secrets import edition_of

    return edition_of(store, identity_file(os.environ, Path.home()))


def _placeholder(need: SecretNeed) -> str:
    from fournines.cluster.needs import SecretKind

    if need.kind is SecretKind.COROSYNC_KEY:
        return base64.b64encode(b"the key of Corosync belongs here").decode()
    if need.kind is SecretKind.QUORUM_CERTIFICATES:
        from fournines.cluster.certificates import QuorumCertificates

        return QuorumCertificates("the arbitrator's key and certificates belong here\n",
                                  "the members' key and certificates belong here\n").as_json()
    if need.kind is not SecretKind.FERNET_KEYS:
        return f"SECRET-{need.name}"
    words = (b"the staged key belongs here", b"the primary key belongs here")
    return json.dumps([base64.urlsafe_b64encode(word.ljust(32, b".")).decode() for word in words])


def labs_of(file: Path | None) -> tuple[str, ...]:
    """The names of the labs built from the file, even if it has since been changed or removed.

    If there is no such lab, the name of the file's cluster.
    """
    path = file or _default_file()
    made = tuple(note.parent.name for note in sorted(Paths().labs.glob(f"*/{_NOTE}"))
                 if Path(note.read_text(encoding="utf-8")) == path.resolve())
    return made or (open_cluster(path).cluster.name,)


def file_or_new(file: Path | None) -> Path:
    """``file`` or the default cluster file, which need not exist while no lab is up."""
    return file or (_default_file() if any(Paths().labs.glob(f"*/{_NOTE}")) else DEFAULT_FILE)


def _default_file() -> Path:
    """The cluster file of the only lab on this host, else ``./cluster.yaml``."""
    noted = [Path(note.read_text(encoding="utf-8")) for note in sorted(Paths().labs.glob(f"*/{_NOTE}"))]
    if len(noted) == 1:
        if DEFAULT_FILE.exists() and DEFAULT_FILE.resolve() != noted[0]:
            print(f"note: using the lab of {noted[0]}, not ./{DEFAULT_FILE}", file=sys.stderr)
        return noted[0]
    if DEFAULT_FILE.exists():
        return DEFAULT_FILE
    files = f" ({', '.join(map(str, noted))})" if noted else ""
    raise FourninesError(f"no cluster file was given, and there is no {DEFAULT_FILE} here; "
                         f"{len(noted) or 'no'} labs are up",
                         hint=f"name the cluster file: fournines COMMAND FILE{files}")
