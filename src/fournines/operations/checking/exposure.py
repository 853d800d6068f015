"""Whether a cluster's settings expose it to an advisory. The rendered files decide, so ``config`` counts."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from enum import StrEnum
from typing import TYPE_CHECKING, NamedTuple

from fournines.distros import ceph
from fournines.layers.common.config import Options, options_in
from fournines.layers.openstack.services import aodh, glance, horizon

if TYPE_CHECKING:
    from fournines.blueprint.files import NodeFile
    from fournines.cluster.topology import Cluster
    from fournines.distros.advisories import Advisory
    from fournines.engine.compile import Blueprint

_RABBIT = "oslo_messaging_rabbit"
_VERIFY = "ssl_enforce_hostname_verification"
_ALWAYS_VERIFIES_SINCE = (18, 3)
_NO_FIX = "Debian 13 had no fixed package when this Fournines was made"
_UPGRADE = "fournines upgrade installs one once it exists"
CEPH_TICKETS = "ceph-tickets"
_CEPH_CLIENTS = (". Daemons and service tickets use aes256k. Clients keep keys of the type aes, because "
                 "Debian 13's libraries know no other. Upstream says that the most serious aspects are "
                 "resolved without updating them")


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
    rule = glance.TASKS_RULE
    own = cluster.policies.get("glance", {}).get(rule)
    if own not in (None, "!"):
        return Exposure(Status.EXPOSED, f"those whom the policy {rule} admits may use that API",
                        "remove it from the file that policies.glance names")
    if own is None and not all(glance.POLICIES in options.get(("oslo_policy", "policy_dirs"), ())
                               for options in _files_with(blueprint, "glance_store")):
        return Exposure(Status.EXPOSED, f"Glance does not read {glance.POLICIES}, so administrators may use "
                        "that API", "add it to policy_dirs in config")
    return Exposure(Status.PROTECTED, f"the policy {rule} refuses every request")


def _files_at(blueprint: Blueprint, path: str) -> set[NodeFile]:
    return {file for own in blueprint.files.values() for file in own if file.path == path}


def _alarm_filter(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    if all(_value(options_in(file), "api", "paste_config") == aodh.PASTE
           for file in _files_at(blueprint, aodh.CONFIG)):
        return Exposure(Status.PROTECTED, "the filter aodh_ownership.py refuses such a request")
    return Exposure(Status.EXPOSED, "Aodh runs without the filter aodh_ownership.py",
                    "remove paste_config from config")


def _rc_template(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    if _files_at(blueprint, horizon.RC_TEMPLATE):
        return Exposure(Status.PROTECTED, "the RC file comes from a template that quotes every name")
    return Exposure(Status.EXPOSED)


def _ovn_dhcpv6(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return Exposure(Status.EXPOSED, "any project can create an IPv6 subnet with DHCP",
                    f"there is no remedy. {_NO_FIX}; {_UPGRADE}. Upstream's only mitigation is that no port "
                    "has DHCPv6")


def _ovn_icmp(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return Exposure(Status.EXPOSED, "tenants' routers send ICMP errors, such as for path MTU discovery",
                    f"there is no remedy. {_NO_FIX}; {_UPGRADE}. Upstream's only mitigation turns off path "
                    "MTU discovery, which it advises against")


def _qemu(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return Exposure(Status.UNKNOWN, "Debian has fixed it in a later QEMU. Fournines does not know whether "
                    "this one has the flaw", "see https://security-tracker.debian.org")


def _behind_firewall(cluster: Cluster, clients: str) -> Exposure:
    if "firewall" in cluster.layers:
        return Exposure(Status.PROTECTED, f"the firewall admits only {clients} and backend_clients")
    return Exposure(Status.EXPOSED, "any host that reaches the management network can connect",
                    "turn on the layer firewall")


def _broker_port(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return _behind_firewall(cluster, "controllers, computes")


def _etcd_port(cluster: Cluster, blueprint: Blueprint) -> Exposure:
    return _behind_firewall(cluster, "controllers")


CONDITIONS: Mapping[str, Callable[[Cluster, Blueprint], Exposure]] = {
    "broker-tls": _broker_tls, "broker-name": _broker_name, "image-download": _image_download,
    "image-tasks": _image_tasks, "alarm-filter": _alarm_filter, "rc-template": _rc_template,
    "ovn-dhcpv6": _ovn_dhcpv6, "ovn-icmp": _ovn_icmp, "qemu": _qemu, "broker-port": _broker_port,
    "etcd-port": _etcd_port}
"""By ``Advisory.condition``."""


def by_settings(cluster: Cluster, blueprint: Blueprint, advisory: Advisory) -> Exposure:
    """The exposure of a cluster that has an affected version."""
    if advisory.unused:
        return Exposure(Status.UNUSED, advisory.unused)
    if advisory.protected:
        return Exposure(Status.PROTECTED, advisory.protected)
    if advisory.condition in ("", CEPH_TICKETS):
        return Exposure(Status.EXPOSED)
    return CONDITIONS[advisory.condition](cluster, blueprint)


def by_ceph_version(cluster: Cluster, advisory: Advisory) -> Exposure:
    """One that the lock has fixed counts too, because a deployed cluster needs ``upgrade`` for that."""
    is_tickets = advisory.condition == CEPH_TICKETS
    if not cluster.has_own_ceph:
        return Exposure(Status.UNKNOWN, "Fournines does not know the release of an external Ceph",
                        f"`ceph versions` must show {' or '.join(advisory.fixed)}"
                        + (", and `ceph mon dump` the service cipher aes256k" if is_tickets else ""))
    if advisory.affects(ceph.lock().version) is not False:
        return Exposure(Status.EXPOSED, remedy="update Fournines once its lock has the fix")
    return Exposure(Status.PROTECTED, f"this release has the fix{_CEPH_CLIENTS if is_tickets else ''}",
                    "a cluster that was built with Debian 13's Ceph is exposed until fournines upgrade has "
                    "moved it; fournines verify warns of that")
