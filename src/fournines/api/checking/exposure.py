"""Whether a cluster's settings expose it to an advisory. The rendered files decide, so ``config`` counts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from fournines.layers.config import Options, options_in

if TYPE_CHECKING:
    from fournines.cluster.topology import Cluster
    from fournines.engine.compile import Blueprint

_RABBIT = "oslo_messaging_rabbit"
_VERIFY = "ssl_enforce_hostname_verification"
_ALWAYS_VERIFIES_SINCE = (18, 3)


class Status(StrEnum):
    """Ordered from most to least urgent."""

    EXPOSED = "exposed"
    UNKNOWN = "unknown"
    PROTECTED = "protected"
    UNUSED = "unused"


class Exposure(NamedTuple):
    """A status, with the setting that causes it."""

    status: Status
    reason: str = ""
    remedy: str = ""


_NO_BROKER_TLS = Exposure(Status.UNUSED, "no service connects to the broker with TLS")


def _files_with(blueprint: Blueprint, section: str) -> Iterator[Options]:
    """The options of each distinct configuration file that has the section."""
    files = {file.content: file for own in blueprint.files.values() for file in own
             if f"\n[{section}]\n".encode() in file.content}
    return map(options_in, files.values())


def _value(options: Options, section: str, name: str) -> str:
    return ",".join(options.get((section, name), ()))


def _is_on(options: Options, section: str, name: str) -> bool:
    return _value(options, section, name).lower() in ("true", "1", "on", "yes")


def _broker_clients_with_tls(blueprint: Blueprint) -> list[Options]:
    return [options for options in _files_with(blueprint, _RABBIT) if _is_on(options, _RABBIT, "ssl")]


def _broker_tls(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return Exposure(Status.EXPOSED) if _broker_clients_with_tls(blueprint) else _NO_BROKER_TLS


def _broker_name(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    clients = _broker_clients_with_tls(blueprint)
    if not clients:
        return _NO_BROKER_TLS
    if any("," in _value(options, "DEFAULT", "transport_url") for options in clients):
        return Exposure(Status.EXPOSED, "services have several addresses of brokers, and can verify only one",
                        "let them connect through the load balancer")
    if cluster.platform.release.oslo_messaging >= _ALWAYS_VERIFIES_SINCE:
        return Exposure(Status.PROTECTED, "services have one address of the broker, and verify it")
    if all(_is_on(options, _RABBIT, _VERIFY) for options in clients):
        return Exposure(Status.PROTECTED, f"{_VERIFY} is on")
    return Exposure(Status.EXPOSED, f"{_VERIFY} is off", "remove it from config")


def _image_download(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    for options in _files_with(blueprint, "glance_store"):
        if "web-download" in _value(options, "DEFAULT", "enabled_import_methods"):
            return Exposure(Status.EXPOSED, "web-download is on",
                            "remove layers.api.web_download_hosts, and enabled_import_methods from config")
        if ":http" in _value(options, "DEFAULT", "enabled_backends"):
            return Exposure(Status.EXPOSED, "Glance has an HTTP store", "remove it from enabled_backends")
    return Exposure(Status.PROTECTED, "web-download is off, because layers.api.web_download_hosts is empty")


def _image_tasks(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    rule = cluster.policies.get("glance", {}).get("tasks_api_access")
    if rule == "!":
        return Exposure(Status.PROTECTED, "the policy tasks_api_access refuses every request")
    admitted = "only administrators" if rule is None else "those whom the policy tasks_api_access admits"
    return Exposure(Status.EXPOSED, f"{admitted} may use that API",
                    'write tasks_api_access: "!" in a file that policies.glance names')


CONDITIONS: Mapping[str, Callable[[Cluster, Blueprint], Exposure]] = {
    "broker-tls": _broker_tls, "broker-name": _broker_name, "image-download": _image_download,
    "image-tasks": _image_tasks}
"""By ``Advisory.condition``. Each is asked only if the cluster has an affected version."""
