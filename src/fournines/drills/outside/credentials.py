"""Reads a tenant's credentials from clouds.yaml, secure.yaml and OS_*, with openstacksdk's loader."""

from __future__ import annotations

import getpass
import os
import re
import sys
import urllib.request
import warnings
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from fournines.bounded import read_limited
from fournines.cluster.document import read_document
from fournines.drills.clients import trust
from fournines.drills.model.settings import KeystoneSettings
from fournines.errors import Refused
from fournines.limits import TEXT_BYTES, YAML_BYTES

PASSWORD, APPLICATION_CREDENTIAL = ("password", "v3password"), "v3applicationcredential"
_CERTIFICATE = re.compile(r"-----BEGIN CERTIFICATE-----[A-Za-z0-9+/=\s]+-----END CERTIFICATE-----")
_SELECTORS = ("OS_CLOUD", "OS_CLOUD_NAME", "OS_CLIENT_CONFIG_FILE", "OS_CLIENT_SECURE_FILE")
_WHERE = "put clouds.yaml here or in ~/.config/openstack and give --os-cloud NAME, or source an openrc file"


@dataclass(frozen=True, slots=True)
class Account:
    """A tenant's account on one cloud."""

    name: str
    """The cloud's name in clouds.yaml, or else Keystone's host."""
    keystone: KeystoneSettings
    cloud: str = ""
    """What ``--os-cloud`` selected. Empty if the environment has the credentials."""
    region: str = ""
    interface: Callable[[str], Any] = field(default=lambda service_type: "public", repr=False)
    """The interface of a service's endpoint, or a list of them in the order of preference."""
    override: Callable[[str], str | None] = field(default=lambda service_type: None, repr=False)
    """The URL that replaces a service's endpoint in the catalog, if any."""


def load_account(cloud: str = "", region: str = "") -> Account:
    """As the openstack client would, with OS_* before the files. Raises ``Refused``, and sends nothing."""
    cloud = cloud or os.environ.get("OS_CLOUD", "")
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")   # the SDK's deprecations, and verify: false, which the plan names
        config = _load(cloud, region)
        verify, identity = config.get_requests_verify_args()
    auth = config.get_auth_args()
    url = re.sub(r"/v(3|2\.0)$", "", str(auth.get("auth_url", "")).rstrip("/"))
    host = _host_of(url)
    if verify is True:
        verify = os.environ.get("REQUESTS_CA_BUNDLE") or True
    certificate, key = identity if isinstance(identity, tuple) else (identity or "", "")
    keystone = KeystoneSettings(
        url, "", "", ca=_roots(Path(verify)) if isinstance(verify, str) else "", insecure=not verify,
        auth=_login(str(config.config.get("auth_type")), auth), certificate_file=certificate, key_file=key,
        proxied=bool(urllib.request.getproxies().keys() & {"http", "https", "all"}))
    try:
        trust.of_account(keystone)
    except OSError as problem:
        raise Refused(f"cannot use {certificate or verify}: {problem.strerror or problem}",
                      hint="give PEM files, and a key without a passphrase") from None
    return Account(cloud or host, keystone, cloud, config.get_region_name() or "", config.get_interface,
                   config.get_endpoint)


def _load(cloud: str, region: str) -> Any:
    """The loader's ``CloudRegion``."""
    from keystoneauth1.exceptions import ClientException
    from openstack.config import OpenStackConfig
    from openstack.config.loader import CONFIG_FILES, SECURE_FILES, VENDOR_FILES
    from openstack.exceptions import ConfigException

    given = {name.removeprefix("OS_").lower(): value for name, value in os.environ.items()
             if name.startswith("OS_") and name not in _SELECTORS and value}
    if region:
        given["region_name"] = region
    names: list[str] = []
    clouds = _checked(os.environ.get("OS_CLIENT_CONFIG_FILE", ""), *CONFIG_FILES)
    secure = _checked(os.environ.get("OS_CLIENT_SECURE_FILE", ""), *SECURE_FILES)
    vendors = _checked(*VENDOR_FILES)
    try:
        loader = OpenStackConfig(load_envvars=False, pw_func=_ask_password if sys.stdin.isatty() else None,
                                 config_files=[clouds], secure_files=[secure], vendor_files=[vendors])
        for name, taken in ((clouds, loader.config_filename),
                            (secure, getattr(loader, "secure_config_filename", secure))):   # not in 4.0
            if name and not taken:   # the loader skips a file that its own parser refuses
                raise Refused(f"openstacksdk cannot read {name}",
                              hint="save it as UTF-8, without tabs and without YAML tags")
        names = [name for name in loader.get_cloud_names() if name != "defaults"]
        if cloud and cloud not in names:
            raise Refused(f"there is no cloud {cloud} in {loader.config_filename or 'any clouds.yaml'}",
                          hint=f"choose from: {', '.join(names)}" if names else _WHERE)
        if not cloud and "auth_url" not in given:
            raise Refused("no cloud is selected",
                          hint=f"give --os-cloud with one of: {', '.join(names)}" if names else _WHERE)
        return loader.get_one(cloud, **given)
    except (ConfigException, ClientException) as problem:
        raise Refused(f"cannot use the credentials: {problem}", hint="`openstack token issue` must work with "
                                                                      "them") from None
    except Refused:
        raise
    except Exception as problem:   # it checks no types, and its parser's errors quote lines with passwords
        raise Refused(f"openstacksdk cannot read the cloud's settings ({type(problem).__name__})",
                      hint="`openstack token issue` must work with them") from None


def _checked(*names: str) -> str:
    """The first file that may be read, or "". Raises ``Refused`` if it is not YAML within the limits.

    The loader has no limits, but still parses the file itself, so that values mean what they do to a client.
    """
    for name in filter(None, names):
        try:
            document = read_document(read_limited(Path(name), YAML_BYTES), foreign=True)
        except (FileNotFoundError, NotADirectoryError, PermissionError):
            continue
        except OSError as problem:
            raise Refused(f"cannot read {name}: {problem.strerror}", hint=_WHERE) from None
        for mistake in document.problems:
            found = document.finding(mistake, name)
            raise Refused(f"{found.where}: {found.summary}", hint=found.remedy)
        return name
    return ""


def _ask_password(prompt: str | None = None) -> str:
    return getpass.getpass(prompt or "Password: ")


def _host_of(url: str) -> str:
    try:
        parts = urlsplit(url)
        valid = parts.scheme in ("http", "https") and not parts.username and parts.port != 0
    except ValueError:
        valid = False
    if not valid or not parts.hostname:
        raise Refused("auth_url is not the URL of a Keystone", hint="write it as https://HOST:5000/v3")
    return parts.hostname


def _roots(file: Path) -> str:
    try:
        certificates = _CERTIFICATE.findall(read_limited(file, TEXT_BYTES).decode(errors="replace"))
    except OSError as problem:
        raise Refused(f"cannot read the CA file {file}: {problem.strerror}",
                      hint="correct cacert in clouds.yaml, or OS_CACERT") from None
    if not certificates:
        raise Refused(f"{file} has no certificate", hint="cacert must name a PEM file")
    return "\n".join(certificates) + "\n"


def _login(auth_type: str, auth: Mapping[str, Any]) -> dict[str, object]:
    """The ``auth`` object for Keystone. Only these two methods can log in again for a whole day."""
    user = _named(auth, "user_id", "username", "user_domain")
    if auth_type == APPLICATION_CREDENTIAL:
        credential = {"id": auth["application_credential_id"]} if auth.get("application_credential_id") \
            else {"name": auth.get("application_credential_name"), "user": user}
        return {"identity": {"methods": ["application_credential"], "application_credential": {
            **credential, "secret": str(auth["application_credential_secret"])}}}
    if auth_type not in PASSWORD:
        raise Refused(f"auth_type {auth_type} is not supported",
                      hint="use a password, or run `openstack application credential create fournines`")
    if not user or not auth.get("password"):
        raise Refused("the credentials have no user name or no password",
                      hint=f"add them; an application credential needs auth_type: {APPLICATION_CREDENTIAL}")
    if not (project := _named(auth, "project_id", "project_name", "project_domain")):
        raise Refused("the credentials name no project", hint="add project_name, or set OS_PROJECT_NAME")
    return {"identity": {"methods": ["password"],
                         "password": {"user": {**user, "password": str(auth["password"])}}},
            "scope": {"project": project}}


def _named(auth: Mapping[str, Any], id_key: str, name_key: str, domain_key: str) -> dict[str, object]:
    """A user or a project: its ID, or its name and domain. Empty if the settings have neither."""
    if auth.get(id_key):
        return {"id": str(auth[id_key])}
    if not auth.get(name_key):
        return {}
    for prefix in (domain_key, "default_domain"):
        for attribute in ("id", "name"):
            if value := auth.get(f"{prefix}_{attribute}"):
                return {"name": str(auth[name_key]), "domain": {attribute: str(value)}}
    return {"name": str(auth[name_key]), "domain": {"id": "default"}}
