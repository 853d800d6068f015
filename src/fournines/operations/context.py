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
from fournines.cluster.topology import ROLES, SITES, Cluster
from fournines.errors import FourninesError
from fournines.findings import Finding, Severity
from fournines.operations.connection import Location, Via
from fournines.operations.location import choice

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

DEFAULT_FILE = choice.DEFAULT_FILE
STORE_NAME = "secrets.age"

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
    changes_role: bool = field(default=False, kw_only=True)
    """The site is becoming the primary or the standby, so its nodes may record the other role."""
    work_timeout_s: float | None = field(default=None, kw_only=True)
    """How long tenants' jobs may delay the stop of a daemon. By default, no job is broken."""
    substitute: Callable[[Cluster], Cluster] | None = field(default=None, kw_only=True)
    """What the nodes' location has done to the file's cluster, if ``cluster`` is the result."""

    def locate(self, via: Via = Via.AUTO, ssh_config: Path | None = None) -> Location:
        """Where the nodes are. Raises ``FourninesError`` if ``via`` demands a lab and none is running."""
        return choice.choose(self.cluster, self.file, via, ssh_config)

    def at_site(self, name: str, primary: str = "") -> Opened:
        """The site ``first``, ``second``, ``primary`` or ``standby``. ``primary`` replaces the file's. Raises
        ``FourninesError`` if the file has one site."""
        from fournines.cluster.timers import derive

        if (sites := self.cluster.sites) is None:
            raise FourninesError(f"{self.file} has no second site", hint="describe one under second_site")
        sites = replace(sites, own=primary or sites.primary, primary=primary or sites.primary)
        cluster = sites.cluster_of({"primary": sites.own, "standby": sites.other}.get(name, name))
        return replace(self, cluster=cluster, timers=derive(cluster))

    @property
    def site_path(self) -> Path:
        """What opens this site again. The file's own path opens the primary."""
        return Path(f"{self.file}:standby") if self.cluster.is_standby else self.file

    def with_settings(self, substitute: Callable[[Cluster], Cluster] | None) -> Opened:
        """The cluster as nodes with this ``Location.substitute`` run it."""
        if substitute is None:
            return self
        from fournines.cluster.timers import derive

        cluster = substitute(self.cluster)
        return replace(self, cluster=cluster, timers=derive(cluster), substitute=substitute)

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
        values = store.ensure(needs, {**given_by(os.environ, needs),
                                      **choice.provided_secrets(self.cluster, needs),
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

        secrets = {need.name: placeholder(need) for need in self._exchange().secrets} | dict(known or {})
        return compile(self.cluster, self.timers, secrets, LAYERS, self.joining)


def state_of(file: Path, cluster: str) -> Path:
    """The state directory of a cluster whose file need not exist yet."""
    return file.resolve().parent / ".fournines" / cluster


def load(file: str | os.PathLike[str]) -> Opened:
    """Read and validate a cluster file. Raises ``ClusterFileError``, which has every problem in it.

    An unsafe file opens, because a deployed cluster may have it. ``plan`` and ``apply`` refuse it. Of
    two sites, it opens the primary, unless the path ends in ``:standby``, ``:first`` or ``:second``."""
    return open_cluster(Path(file))


def open_cluster(file: Path | None, edition: int | None = None) -> Opened:
    """Like ``load``, but None selects the default cluster file. ``edition`` is that of the defaults, if the
    cluster's secret store is not to tell it."""
    from fournines.cluster.file import load as load_file
    from fournines.cluster.timers import derive
    from fournines.layers import SPECS

    path = file or choice.default_file()
    whole, _, site = str(path).rpartition(":")
    if whole and site in (*SITES, "primary", "standby") and not os.path.exists(path):
        return open_cluster(Path(whole), edition).at_site(site)
    cluster = load_file(path, SPECS, lambda name: _edition(path, name) if edition is None else edition)
    return Opened(path, cluster, derive(cluster))


def _edition(file: Path, cluster: str) -> int:
    store = state_of(file, cluster) / STORE_NAME
    if not os.path.exists(store):
        return EDITION
    from fournines.cluster.identity import identity_file
    from fournines.cluster.secrets import edition_of

    return edition_of(store, identity_file(os.environ, Path.home()))


def placeholder(need: SecretNeed) -> str:
    """What stands for a secret where no store is opened. It has the form that the secret's readers need."""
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
