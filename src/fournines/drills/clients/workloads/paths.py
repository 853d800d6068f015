"""Builds the workload of each client path.

The client libraries are slow to import, so only the client process imports them, and only those that it
needs.
"""

from __future__ import annotations

from collections.abc import Mapping

from fournines.drills.clients import trust
from fournines.drills.clients.workloads.arp import ArpWorkload
from fournines.drills.clients.workloads.memcached import MemcachedWorkload
from fournines.drills.clients.workloads.tcp import TcpWorkload
from fournines.drills.clients.workloads.workload import Emit, Workload
from fournines.drills.model.jobs import tag_of
from fournines.drills.model.settings import (
    AMQP,
    ARP,
    CACHE,
    CONNECTION,
    GLANCE,
    IMAGES,
    KEYSTONE,
    LISTING_PERIOD_S,
    NOVA,
    OBJECTS,
    PERIOD_S,
    PING,
    SERVER,
    SQL_BANK,
    SQL_NEW,
    SQL_REGISTER,
    SQL_STANDING,
    TCP,
    TRANSFER,
    VOLUME,
    AmqpSettings,
    ClientSettings,
    KeystoneSettings,
    SqlSettings,
)
from fournines.drills.model.tenant import TenantSettings


def workloads(settings: ClientSettings, emit: Emit) -> list[Workload]:
    """One workload per path that the settings name."""
    periods_s = {**PERIOD_S, **settings.periods_s}
    found: list[Workload] = []
    if settings.sql is not None:
        found += _of_database(settings.sql, emit, periods_s)
    if settings.amqp is not None:
        found.append(_of_broker(settings.amqp, emit, periods_s))
    if settings.keystone is not None:
        found += _of_services(settings, settings.keystone, emit, periods_s)
    if settings.tcp_port:
        found.append(TcpWorkload(settings.host, settings.tcp_port, TCP, periods_s[TCP]))
    if settings.cache_port:
        tls = trust.identified(settings.ca, settings.cache_identity) if settings.cache_identity else None
        found.append(MemcachedWorkload(settings.host, settings.cache_port, f"fournines-drill-{settings.run}",
                                       CACHE, periods_s[CACHE], tls=tls))
    if settings.arp:
        found.append(ArpWorkload(settings.host, ARP, periods_s[ARP]))
    if settings.tenant is not None:
        found += _of_instance(settings.tenant, settings.run, emit, periods_s)
    return found


def tasks(settings: ClientSettings) -> list[Workload]:
    """The workloads that run once, when the runner starts them."""
    tenant, keystone = settings.tenant, settings.keystone
    if tenant is None or keystone is None:
        return []
    from fournines.drills.clients.workloads.servers import ServerWorkload
    from fournines.drills.clients.workloads.transfer import TransferWorkload

    found: list[Workload] = [ServerWorkload(keystone, tenant, SERVER)] if tenant.create_server else []
    return [*found, TransferWorkload(keystone, settings.run, TRANSFER)] if tenant.transfer else found


def _of_instance(tenant: TenantSettings, run: str, emit: Emit,
                 periods_s: Mapping[str, float]) -> list[Workload]:
    from fournines.drills.clients.workloads.instance import ConnectionWorkload, VolumeWorkload
    from fournines.drills.clients.workloads.ping import PingWorkload

    found: list[Workload] = []
    if tenant.floating_ip and tenant.ping:
        found.append(PingWorkload(tenant.address, PING, periods_s[PING]))
    if tenant.floating_ip and not tenant.restarts:
        found.append(ConnectionWorkload(tenant, CONNECTION, periods_s[CONNECTION]))
    if tenant.device:
        found.append(VolumeWorkload(tenant, run, emit, VOLUME, periods_s[VOLUME]))
    return found


def _of_database(sql: SqlSettings, emit: Emit, periods_s: Mapping[str, float]) -> list[Workload]:
    from fournines.drills.clients.workloads.sql import SqlWorkload
    from fournines.drills.clients.workloads.transactions import Exchange, Insert, Transfer

    return [SqlWorkload(sql, emit, standing, path, periods_s[path], transaction)
            for standing, path, transaction in (
                (True, SQL_STANDING, Insert()), (False, SQL_NEW, Insert()),
                (True, SQL_REGISTER, Exchange()), (True, SQL_BANK, Transfer()))]


def _of_broker(amqp: AmqpSettings, emit: Emit, periods_s: Mapping[str, float]) -> Workload:
    from fournines.drills.clients.workloads.amqp import AmqpWorkload

    return AmqpWorkload(amqp, emit, AMQP, periods_s[AMQP])


def _of_services(settings: ClientSettings, keystone: KeystoneSettings, emit: Emit,
                 periods_s: Mapping[str, float]) -> list[Workload]:
    from fournines.drills.clients.workloads.dashboard import DashboardWorkload
    from fournines.drills.clients.workloads.http import client_of
    from fournines.drills.clients.workloads.images import ImageWorkload
    from fournines.drills.clients.workloads.keystone import KeystoneWorkload
    from fournines.drills.clients.workloads.listing import ListingWorkload
    from fournines.drills.clients.workloads.objects import ObjectWorkload

    images = {GLANCE: f"{settings.glance_url}/v2/images?limit=1"} if settings.glance_url else {}
    found: list[Workload] = [KeystoneWorkload(keystone, KEYSTONE, periods_s[KEYSTONE],
                                              web=client_of(keystone))]
    for path, url in {**images, **settings.listings}.items():
        if path == settings.dashboard:
            continue
        listing = ListingWorkload(url, keystone, path, periods_s.get(path, LISTING_PERIOD_S),
                                  web=client_of(keystone), headers=settings.listing_headers.get(path, {}))
        if path == NOVA and settings.tenant is not None and settings.tenant.server_name:
            listing.expect_server(settings.tenant.server_id, settings.tenant.server_name)
        found.append(listing)
    if path := settings.dashboard:
        found.append(DashboardWorkload(settings.listings[path], keystone, path,
                                       periods_s.get(path, LISTING_PERIOD_S), client_of(keystone)))
    tag = tag_of(settings.run) if settings.shares_project else ""
    if settings.glance_url and settings.uploads:
        found.append(ImageWorkload(settings.glance_url, keystone, settings.run, emit, IMAGES,
                                   periods_s[IMAGES], web=client_of(keystone), tag=tag))
    if settings.swift_url:
        found.append(ObjectWorkload(settings.swift_url, keystone, settings.run, emit, OBJECTS,
                                    periods_s[OBJECTS], web=client_of(keystone), tag=tag))
    return found
