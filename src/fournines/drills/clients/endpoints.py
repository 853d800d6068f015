"""The clients' settings for a cluster: the VIP, its ports, and the drills' accounts."""

from __future__ import annotations

from collections.abc import Callable, Mapping

from fournines.cluster.timers import Timers
from fournines.cluster.timers.chains import ACTIVE_PASSIVE
from fournines.cluster.topology import INTERNAL, Cluster
from fournines.drills.model.settings import (
    CLOUD_LAB_LISTING_PERIOD_S,
    CLOUD_LAB_PERIOD_S,
    GLANCE,
    IMAGES,
    LISTING_PERIOD_S,
    PERIOD_S,
    PLANNED_WORK_PERIOD_S,
    AmqpSettings,
    ClientSettings,
    KeystoneSettings,
    SqlSettings,
    listing_path,
    often_enough,
)
from fournines.layers.common import backends, tls
from fournines.layers.mariadb import DRILL as SQL_ACCOUNT
from fournines.layers.mariadb.spec import DatabaseSpec
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone.records import DRILL_PROJECT, DRILL_SECRET, DRILL_USER
from fournines.layers.openstack.settings import DOMAIN, IDENTITY_PORT, SQL_PORT, api_vip, is_active_passive
from fournines.layers.openstack.spec import ApiSpec
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT, DRILL_VHOST
from fournines.layers.rabbitmq.spec import MessagingSpec

MANY_SERVICES = 4   # besides Keystone


def is_one(cluster: Cluster, layer: str) -> bool:
    """Whether the layer is active-passive."""
    return cluster.pattern(layer) == ACTIVE_PASSIVE


def is_cloud(cluster: Cluster) -> bool:
    """Whether tenants can run instances."""
    return "compute" in cluster.layers


def has_many_services(cluster: Cluster) -> bool:
    """Whether drills need a cloud's longer times. Optional services need them without computes too."""
    services = chosen(cluster) if "api" in cluster.layers else ()
    listed = [service for service in services if service.listing]
    return is_cloud(cluster) or len(listed) >= MANY_SERVICES


def address_of(cluster: Cluster, layer: str) -> str:
    """The address of the database or the broker. An active-passive layer may have its own VIP."""
    spec = cluster.spec(DatabaseSpec) if layer == "database" else cluster.spec(MessagingSpec)
    own = spec.vip if spec is not None and is_one(cluster, layer) else ""
    return str((cluster.vips[own] if own else cluster.service_vip).address)


def _host(cluster: Cluster) -> str:
    vip = api_vip(cluster)
    return vip.host if INTERNAL in cluster.tls.own else str(vip.address)   # such a certificate has no address


def _urls(cluster: Cluster) -> dict[str, str]:
    """The URL of each service with an API, without the version."""
    return {service.name: service.origin(cluster, _host(cluster))
            for service in chosen(cluster) if service.port}


def _pages(cluster: Cluster) -> dict[str, str]:
    """The URL of each client path on a service's further ports."""
    return {each.client_path: f"{cluster.tls.scheme}://{_host(cluster)}:{each.port}{each.check_path}"
            for service in chosen(cluster) for each in service.frontends if each.client_path}


def clients_of(cluster: Cluster, timers: Timers,
               secrets: Mapping[str, str], *, arp: bool = False, uploads: bool = True,
               low_rates: bool = False, planned_work: bool = False,
               with_listings: bool = True) -> Callable[[str], ClientSettings]:
    """A function from a run's name to its settings, with a path for everything that the cluster serves.

    ``arp``: the clients are on the VIP's network. ``low_rates``: send fewer requests, for a lab with little
    idle CPU. ``planned_work``: send somewhat fewer, for a lab that runs an operation meanwhile.
    ``uploads``: also upload images. ``with_listings``: also read from the APIs other than Keystone and
    Glance.
    """
    host, ca = str(cluster.service_vip.address), "".join(tls.trusted(cluster, secrets).values())
    encrypted = backends.uses_tls(cluster)
    backend_ca = tls.authority(secrets) if encrypted else ""
    cache_identity = tls.node_pem(secrets, cluster.controllers[0]) if encrypted else ""

    def settings(run: str) -> ClientSettings:
        sql = amqp = keystone = None
        if "database" in cluster.layers:
            sql = SqlSettings(address_of(cluster, "database"), SQL_PORT, SQL_ACCOUNT.user,
                              secrets[SQL_ACCOUNT.secret], SQL_ACCOUNT.database, table=run, ca=backend_ca)
        if "messaging" in cluster.layers:
            amqp = AmqpSettings(address_of(cluster, "messaging"), backends.broker_port(cluster),
                                DRILL_ACCOUNT.user, secrets[DRILL_ACCOUNT.secret], DRILL_VHOST, queue=run,
                                queue_type="classic" if is_one(cluster, "messaging") else "quorum",
                                heartbeat_s=round(timers.seconds("oslo.messaging.heartbeat_timeout")),
                                confirm_timeout_s=timers.seconds("amqp.confirm_timeout"), ca=backend_ca)
        api = cluster.spec(ApiSpec)
        urls = _urls(cluster) if api is not None else {}
        if api is not None:
            keystone = KeystoneSettings(urls["keystone"], DRILL_USER, secrets[DRILL_SECRET], DRILL_PROJECT,
                                        DOMAIN, ca)
        cache_port = backends.cache_port(cluster) if "cache" in cluster.layers else 0
        # Active-passive APIs have their own VIP, so the service VIP is probed at the cache's port.
        tcp_port = IDENTITY_PORT if api is not None and not is_active_passive(cluster) else cache_port
        # The clients derive Glance's listing from its URL, which they also need for uploads.
        listed = {path: service for service in chosen(cluster) if service.listing and service.name in urls
                  and (path := listing_path(service.title)) != GLANCE}
        listings = {path: urls[each.name] + each.listing for path, each in listed.items()} | _pages(cluster)
        if not with_listings:
            listed, listings = {}, {}
        periods_s = {**dict.fromkeys(listings, LISTING_PERIOD_S), **PERIOD_S,
                     **(PLANNED_WORK_PERIOD_S if planned_work else {})}
        if low_rates:
            periods_s |= CLOUD_LAB_PERIOD_S
            periods_s |= dict.fromkeys((GLANCE, *listings), CLOUD_LAB_LISTING_PERIOD_S)
            if not has_many_services(cluster):   # its baseline is too short for those
                periods_s = {path: min(period_s, PERIOD_S[IMAGES]) for path, period_s in periods_s.items()}
        periods_s = often_enough(periods_s, cluster.recovery.recover_within_s)
        return ClientSettings(host, tcp_port, sql, amqp, keystone, urls.get("glance", ""), listings,
                              cache_port, run, arp, periods_s=periods_s, ca=ca, uploads=uploads,
                              cache_identity=cache_identity, swift_url=urls.get("swift", ""),
                              listing_headers={path: dict(each.headers) for path, each in listed.items()},
                              dashboard=next((path for path, each in listed.items() if each.website), ""))

    return settings
