"""The OpenStack administrator's credentials: as environment variables, an openrc file or a clouds.yaml."""

from __future__ import annotations

import io
import re
import shlex
from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

from fournines.bounded import read_limited
from fournines.cluster.document import read_document
from fournines.durable import make_private_directory, write_durably
from fournines.errors import FourninesError, Refused
from fournines.limits import YAML_BYTES
from fournines.operations.context import Opened


class Format(StrEnum):
    """A file format that OpenStack clients read."""

    CLOUDS = "clouds"
    OPENRC = "openrc"
    CA = "ca"


class Interface(StrEnum):
    """Which endpoints of the service catalog a client uses."""

    PUBLIC = "public"
    INTERNAL = "internal"


@dataclass(frozen=True, slots=True)
class Credentials:
    """What a client needs to authenticate with Keystone."""

    cloud: str
    """The cluster's name, which is the cloud's name in clouds.yaml."""
    auth_url: str
    """Keystone's v3 endpoint."""
    username: str
    password: str = field(repr=False)
    project: str
    domain: str
    """The domain of both the user and the project."""
    region: str
    interface: str
    ca: str = field(default="", repr=False)
    """The root that signed the endpoints' certificate, as PEM. Empty if the system's roots suffice."""
    ca_file: str = ""
    """The absolute path of a file with ``ca``."""

    def environment(self) -> dict[str, str]:
        """The ``OS_*`` variables. One of them is the password."""
        return {
            "OS_AUTH_TYPE": "password",
            "OS_AUTH_URL": self.auth_url,
            "OS_USERNAME": self.username,
            "OS_PASSWORD": self.password,
            "OS_PROJECT_NAME": self.project,
            "OS_USER_DOMAIN_NAME": self.domain,
            "OS_PROJECT_DOMAIN_NAME": self.domain,
            "OS_REGION_NAME": self.region,
            "OS_INTERFACE": self.interface,
            "OS_IDENTITY_API_VERSION": "3",
            **({"OS_CACERT": self.ca_file} if self.ca_file else {}),
        }

    def openrc(self) -> str:
        """A script for a POSIX shell to source."""
        exports = "".join(f"export {name}={shlex.quote(value)}\n"
                          for name, value in self.environment().items())
        return (f"# The administrator of the cloud {self.cloud}. This file contains a password.\n"
                "# Variables left from another cloud, such as OS_CLOUD or OS_PROJECT_ID, would override it.\n"
                "unset $(env | sed -n 's/^\\(OS_[A-Z0-9_]*\\)=.*/\\1/p') OS_CLOUD\n"
                f"{exports}")

    def clouds_yaml(self) -> str:
        """A clouds.yaml with this one cloud."""
        from ruamel.yaml import YAML
        from ruamel.yaml.scalarstring import DoubleQuotedScalarString as Quoted

        # Clients read YAML 1.1, in which an unquoted no, 1e3 or 12:30 is not a string.
        auth = {"auth_url": self.auth_url, "username": self.username, "password": self.password,
                "project_name": self.project, "user_domain_name": self.domain,
                "project_domain_name": self.domain}
        cloud = {"auth_type": "password", "auth": {key: Quoted(value) for key, value in auth.items()},
                 "region_name": Quoted(self.region), "interface": self.interface, "identity_api_version": 3,
                 **({"cacert": Quoted(self.ca_file)} if self.ca_file else {})}
        text = io.StringIO()
        YAML().dump({"clouds": {Quoted(self.cloud): cloud}}, text)
        return (f"# The administrator of the cloud {self.cloud}. This file contains a password.\n"
                f"{text.getvalue()}")

    def text(self, file_format: Format) -> str:
        """The content of a file in that format. Raises ``FourninesError`` if there is no CA to give."""
        if Format(file_format) is Format.CA:
            if not self.ca:
                raise FourninesError(f"the {self.interface} endpoints of {self.cloud} have no private CA",
                                     hint="there is one with tls: {}, or with ca: beside your certificate")
            return self.ca
        return self.clouds_yaml() if Format(file_format) is Format.CLOUDS else self.openrc()


def has_keystone(opened: Opened) -> bool:
    """Whether the cluster file deploys Keystone. Every ``api`` layer includes it."""
    return "api" in opened.cluster.layers


def admin_credentials(opened: Opened, interface: Interface = Interface.PUBLIC) -> Credentials:
    """Read the administrator's credentials from the secret store. Contacts no node and creates no secret.

    A cluster file's lab and its real hosts have the same credentials. The CA, if there is one, is written to
    the cluster's state directory, because clients take it by path.
    """
    from fournines.layers.common.layer import Site
    from fournines.layers.openstack import settings
    from fournines.layers.openstack.services import keystone
    from fournines.layers.openstack.services.keystone import records

    cluster = opened.cluster
    if not has_keystone(opened):
        raise FourninesError(f"the cluster {cluster.name} has no Keystone, so it has no credentials",
                             hint=f"add api: {{services: [keystone]}} under layers: in {opened.file}, "
                                  "then apply it")
    password = opened.store().get(records.ADMIN_SECRET) if _has_store(opened) else None
    if password is None:
        raise FourninesError(
            f"the cluster {cluster.name} has no administrator password yet: Keystone has not been deployed",
            hint=f"run fournines apply {opened.file} or fournines lab up {opened.file}; if it was deployed "
                 f"from another directory, copy its secret store to {opened.secrets_file}")
    site, chosen = Site(cluster, opened.timers, {}), Interface(interface).value
    ca, ca_file = _root(opened, chosen), opened.state / f"{chosen}-ca.pem"
    if ca:
        _write(ca_file, ca)
    return Credentials(cluster.name, keystone.SERVICE.url(site, chosen), records.ADMIN, password,
                       records.ADMIN_PROJECT, settings.DOMAIN, settings.spec_of(cluster).region, chosen,
                       ca, str(ca_file) if ca else "")


def _root(opened: Opened, interface: str) -> str:
    from fournines.layers.common import tls

    if not opened.cluster.tls.apis:
        return ""
    root = tls.endpoint_root(opened.cluster, interface, opened.store().get)
    if root is None:
        raise FourninesError(f"the secret store of {opened.cluster.name} has no certificates yet",
                             hint=f"run fournines plan {opened.file}, which creates the CA")
    return root


def _write(path: Path, text: str) -> None:
    try:
        make_private_directory(path.parent)
        write_durably(path, text.encode())
    except OSError as problem:
        raise _unwritable(path, problem) from problem


def _unwritable(path: Path, problem: OSError) -> FourninesError:
    return FourninesError(f"cannot write {path}: {problem.strerror}",
                          hint="choose a path in a writable directory")


def admin_environment(opened: Opened, interface: Interface = Interface.PUBLIC) -> dict[str, str]:
    """The administrator's ``OS_*`` variables. Remove other ``OS_*`` variables before you add these."""
    return admin_credentials(opened, interface).environment()


def save_credentials(opened: Opened, credentials: Credentials, file_format: Format, path: Path) -> None:
    """Replace ``path`` atomically with a file of mode 0600, and create its directory if needed.

    Raises ``Refused`` if that would destroy the cluster file, its state or another cloud's credentials.
    """
    if path.resolve() == opened.file.resolve() or path.resolve().is_relative_to(opened.state):
        raise Refused(f"{path} belongs to the cluster {opened.cluster.name} and would be overwritten",
                      hint="choose another path, such as clouds.yaml or openrc")
    try:
        if others := sorted(_clouds_in(path) - {credentials.cloud}):
            raise Refused(f"{path} has the credentials of other clouds: {', '.join(others)}",
                          hint="choose another path, or leave out --out and add the entry to that file")
    except OSError as problem:
        raise _unwritable(path, problem) from problem
    _write(path, credentials.text(file_format))


def _has_store(opened: Opened) -> bool:
    """Checked first, because opening a store that does not exist would create an identity."""
    try:
        return opened.secrets_file.exists()
    except PermissionError:
        return True   # opening it reports the reason


def _clouds_in(path: Path) -> set[str]:
    """The names of the clouds in an existing clouds.yaml. Any other file has none.

    Raises ``Refused`` for a clouds.yaml with a mistake, which may hide other clouds."""
    if path.parent == Path("/dev") or not path.is_file():
        return set()
    content = read_limited(path, YAML_BYTES)
    document = read_document(content, foreign=True)
    if document.problems and re.search(rb"(?m)^clouds:", content):
        found = document.finding(document.problems[0], path)
        raise Refused(f"{found.where}: {found.summary}", hint="correct the file, or choose another path")
    clouds = document.data.get("clouds") if isinstance(document.data, dict) else None
    return set(clouds) if isinstance(clouds, dict) else set()
