"""The layers and limits that the services get without being named."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from fournines.cluster.defaults import Default, at, has_layer, is_active_passive
from fournines.cluster.document import Data
from fournines.distros import PLATFORMS
from fournines.layers.openstack.services import descriptions
from fournines.layers.openstack.settings import DEFAULT_SERVICES

_API = ("layers", "api")
_WITHOUT_CHOICES = ("database", "loadbalancer", "messaging", "etcd", "compute")


def _services(data: Data) -> list[str]:
    written = at(data, *_API, "services")
    if isinstance(written, list):
        return [str(name).lower() for name in written]
    return list(DEFAULT_SERVICES) if has_layer(data, "api") else []


def _needed_layers(data: Data) -> Iterator[str]:
    yield from ("database", "loadbalancer")
    for name in _services(data):
        for index, service in enumerate(descriptions(name)):
            if not index or has_layer(data, service.needs_layers[0]) or (
                    name == "cinder" and at(data, *_API, "volume_backends")):
                yield from service.needs_layers


def _if_needed(layer: str, data: Data) -> Data:
    """Active-passive APIs imply no layer, because each has a pattern and a VIP to choose."""
    if not has_layer(data, "api") or is_active_passive(data, "api") or any(
            each.release.name == str(at(data, "release")) and layer in each.release.unsupported_layers
            for each in PLATFORMS):
        return None
    return {} if layer in _needed_layers(data) else None


def _cache(data: Data) -> Data:
    return {} if has_layer(data, "compute") else _if_needed("cache", data)


def _scratch(data: Data) -> Data:
    return {} if "glance" in _services(data) else None


DEFAULTS = (
    *(Default(("layers", layer), partial(_if_needed, layer)) for layer in _WITHOUT_CHOICES),
    Default(("layers", "cache"), _cache, "memcached is installed, and the services restart to use it"),
    Default((*_API, "quotas"), lambda data: {} if has_layer(data, "api") else None,
            "a project that is over a quota can store no more"),
    Default((*_API, "scratch"), _scratch, "an image that does not fit cannot be imported or converted"),
    Default((*_API, "alarm_receivers"), lambda data: [] if "aodh" in _services(data) else None,
            "alarms reach no private address, except floating IPs", former=["0.0.0.0/0"]),
    Default((*_API, "tenant_metrics"), lambda data: False if "gnocchi" in _services(data) else None,
            "only administrators store resources, metrics and measures in Gnocchi", former=True),
    Default((*_API, "openid_connect", "membership_days"),
            lambda data: 1 if at(data, *_API, "openid_connect") else None,
            "application credentials lose their groups' roles one day after their user's last login",
            former=7),
)
