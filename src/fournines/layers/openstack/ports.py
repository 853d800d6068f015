"""The ports of the OpenStack APIs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from fournines.blueprint.contribution import Exchange
from fournines.blueprint.ports import Port, Source
from fournines.cluster.topology import Cluster, Stage
from fournines.layers.common import backends
from fournines.layers.openstack import agent_check, settings
from fournines.layers.openstack.services import chosen

_INTERNAL = (Source.MANAGEMENT, Source.NODES, Source.API_CLIENTS, Source.BACKEND_CLIENTS)
_AUTHENTICATION = {backends.METADATA_PORT: "shared secret", backends.CONSOLE_PORT: "console token",
                   backends.SPICE_PORT: "console token"}


def ports(cluster: Cluster, requests: Exchange) -> Iterator[Port]:
    """Without a separate public VIP, the service VIP has the public endpoints."""
    for service in chosen(cluster):
        if service.website:
            yield from _website(cluster, service.name, service.port)
        elif service.port:
            yield from _endpoint(cluster, service.name, service.port, public=True)
        for each in service.frontends:
            yield from _endpoint(cluster, each.name, each.port, public=each.public)
        yield from service.ports(cluster)
    if not settings.is_active_passive(cluster):
        yield Port(agent_check.PORT, "agent-check of the APIs", cluster.controllers, "management",
                   (Source.CONTROLLERS,))


def _website(cluster: Cluster, name: str, number: int) -> Iterator[Port]:
    *on_vips, on_member = _endpoint(cluster, name, number, public=True)
    for port in on_vips:
        if cluster.tls.apis:
            yield replace(port, number=backends.HTTPS_PORT)
        yield replace(port, number=backends.HTTP_PORT, encryption="none",
                      purpose=f"{name}; with TLS, only a redirect")
    yield on_member


def _endpoint(cluster: Cluster, name: str, number: int, *, public: bool) -> Iterator[Port]:
    port = Port(number, name, cluster.controllers, cluster.service_vip, (Source.ANYONE,),
                _AUTHENTICATION.get(number, "Keystone"), "TLS")
    if settings.is_active_passive(cluster):
        yield replace(port, at=settings.api_vip(cluster), encryption="none")
        return
    if not public:
        yield replace(port, sources=(Source.CONTROLLERS, Source.COMPUTES))
    elif cluster.public_vip:
        yield replace(port, at=cluster.public_vip)
        yield replace(port, sources=_INTERNAL)
    else:
        yield port
    # With TLS, the other controllers connect to this node's HAProxy instead.
    direct = () if cluster.tls.backends is Stage.REQUIRE else (Source.CONTROLLERS,)
    yield replace(port, at="management", sources=direct, encryption="none")
