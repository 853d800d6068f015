"""Configuration sections that OpenStack services share across layers: the broker and logins to other APIs."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from ipaddress import IPv4Address
from typing import TypeAlias
from urllib.parse import quote

from fournines.blueprint.contribution import BrokerAccount
from fournines.cluster.topology import Cluster, Node
from fournines.formats import systemd
from fournines.formats.document import Scalar, notice
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site

Section: TypeAlias = Mapping[str, Scalar]

IDENTITY_PORT = 5000
SERVICE_PROJECT, DOMAIN = "service", "Default"
ACTIVE_PASSIVE = "active-passive"
# The oslo.messaging versions that added these options.
_TRANSIENT_QUORUM_SINCE, _HOSTNAME_VERIFICATION_SINCE = (14, 7), (17, 3)
_QUEUE_MANAGER_SINCE = (17, 3)   # older ones can give two workers one reply queue (bug 2110957)
OWN_USER, DRILL_USER = "fournines", "drills"
COMPUTE_USER, COMPUTE_AGENT_USER = "nova-compute", "ceilometer-compute"
_AGENT_LOOKUPS = ("fetch_extra_metadata", "instance_discovery_method", "identity_name_discovery",
                  "tenant_name_discovery")


def one_address(cluster: Cluster, layer: str) -> IPv4Address | None:
    """The VIP of a layer whose pattern is active-passive. None for any other pattern."""
    if cluster.pattern(layer) != ACTIVE_PASSIVE:
        return None
    return cluster.vips.get(cluster.specs.vip(layer), cluster.service_vip).address


def _several_brokers(cluster: Cluster) -> list[IPv4Address]:
    """The load balancer's VIP if there is one. Given a list of brokers, oslo.messaging retries the dead one
    before it tries another."""
    if "loadbalancer" in cluster.layers:
        return [cluster.service_vip.address]
    return [node.management for node in cluster.controllers]


def configured(cluster: Cluster, nodes: Sequence[Node], service: str, name: str) -> tuple[str, ...]:
    """The values that ``config`` gives an option of a service on any of these nodes. A node's come last."""
    options = (*cluster.config, *(option for node in nodes for option in node.config))
    return tuple(item for option in options if (option.service, option.name) == (service, name)
                 for item in option.value.items)


def url_login(site: Site, user: str, secret: str) -> str:
    """``USER:PASSWORD`` for a URL."""
    current = site.login(user, secret)
    return f"{current.user}:{quote(current.password, safe='')}"


def password_options(site: Site, user: str, secret: str) -> Section:
    """keystoneauth's ``username`` and ``password`` for a service user."""
    current = site.login(user, secret)
    return {"username": current.user, "password": current.password}


def rpc_virtual_host(cluster: Cluster, account: BrokerAccount) -> str:
    """A reply needs the right to publish to the default exchange, which delivers to any queue of its virtual
    host. So only the services that run on computes share theirs with them."""
    is_on_computes = account.user in ("nova", COMPUTE_USER, "ceilometer", COMPUTE_AGENT_USER)
    return backends.VIRTUAL_HOST if is_on_computes else cluster.specs.messaging.rpc_virtual_host


def _brokers(cluster: Cluster) -> Sequence[IPv4Address]:
    one = one_address(cluster, "messaging")
    return [one] if one else _several_brokers(cluster)


def transport_url(site: Site, account: BrokerAccount, virtual_host: str) -> str:
    """It names every broker."""
    login, port = url_login(site, account.user, account.secret), backends.broker_port(site.cluster)
    brokers = ",".join(f"{login}@{address}:{port}" for address in _brokers(site.cluster))
    return f"rabbit://{brokers}/{virtual_host.removeprefix('/')}"


def messaging(site: Site, account: BrokerAccount) -> Mapping[str, Section]:
    """The broker's URL, queue types and timeouts."""
    timers, one, addresses = site.timers, one_address(site.cluster, "messaging"), _brokers(site.cluster)
    return {
        "DEFAULT": {
            "transport_url": transport_url(site, account, rpc_virtual_host(site.cluster, account)),
            "rpc_response_timeout": round(timers.seconds("oslo.messaging.rpc_response_timeout")),
        },
        "oslo_messaging_rabbit": {
            # A single broker has no quorum queues. Its durable queues are on the volume that moves with it.
            **({"amqp_durable_queues": True} if one else {"rabbit_quorum_queue": True}),
            # Reply and fanout queues too. Otherwise they are lost with the broker that has them.
            **({"rabbit_transient_quorum_queue": True}
               if not one and site.release.oslo_messaging >= _TRANSIENT_QUORUM_SINCE else {}),
            # With one address there is no other broker to try, so the retry interval adds to the gap.
            **({"rabbit_interval_max": round(timers.seconds("oslo.messaging.interval_max"))}
               if len(addresses) == 1 else {}),
            "heartbeat_timeout_threshold": round(timers.seconds("oslo.messaging.heartbeat_timeout")),
            "heartbeat_rate": timers.count("oslo.messaging.heartbeat_rate"),
            "rabbit_retry_interval": round(timers.seconds("oslo.messaging.retry_interval")),
            "rabbit_retry_backoff": round(timers.seconds("oslo.messaging.retry_backoff")),
            "kombu_reconnect_delay": timers.seconds("oslo.messaging.kombu_reconnect_delay"),
            **_broker_tls(site, addresses),
        },
    }


def without_default(sections: Mapping[str, Section]) -> dict[str, Section]:
    """All but ``[DEFAULT]``, whose options a service merges with its own."""
    return {name: section for name, section in sections.items() if name != "DEFAULT"}


def rpc_server(site: Site, node: Node, service: str,
               variables: Sequence[str] = ()) -> dict[str, systemd.Value]:
    """The unit's settings for a daemon that takes RPC requests, with further environment ``variables``.

    It must lose no message when it stops. Without the queue manager, which needs a ``lock_path``,
    oslo.messaging deletes its fanout queue before it disconnects. While it waits for the answer, it
    acknowledges and drops every message that was delivered since the stop began.

    The APIs and commands that share the daemon's file keep their random queue names. The boot ID keeps a node
    that returns away from queues that hold stale messages, or have expired without its broker.

    Its Guru Meditation Reports go to a private folder, where ``repair`` reads them.
    """
    # The environment would override the operator's own choices.
    options = [option for option in (*site.cluster.config, *node.config) if option.service == service]
    queue_manager = {"use_queue_manager": "true", "processname": "%N-%b"}
    environment = list(variables)
    if site.release.oslo_messaging >= _QUEUE_MANAGER_SINCE and not any(
            option.name in queue_manager for option in options):
        for name, value in queue_manager.items():
            environment.append(f"OS_OSLO_MESSAGING_RABBIT__{name.upper()}={value}")
    if any(option.section == "oslo_reports" for option in options):
        return {"Environment": environment}
    return {"Environment": [*environment, "OS_OSLO_REPORTS__LOG_DIR=%t/%N-reports"],
            "RuntimeDirectory": "%N-reports", "RuntimeDirectoryMode": "0700"}


def _broker_tls(site: Site, addresses: Sequence[IPv4Address]) -> Section:
    """Without the check of its name, any node's certificate would pass as the broker's (OSSN-0096).

    With several addresses, kombu keeps expecting the name of the first after a failover."""
    if not backends.uses_tls(site.cluster):
        return {}
    section: dict[str, Scalar] = {"ssl": True, "ssl_ca_file": tls.CA}
    if len(addresses) == 1 and site.release.oslo_messaging >= _HOSTNAME_VERIFICATION_SINCE:
        section["ssl_enforce_hostname_verification"] = True
    return section


def ovn_tls(cluster: Cluster, identity: tls.Identity, *databases: str) -> Section:
    """The options in Neutron's ``[ovn]`` that identify it to the databases ``nb`` or ``sb``."""
    paths = {"private_key": identity.key, "certificate": identity.certificate, "ca_cert": identity.ca}
    return {f"ovn_{database}_{name}": path for database in databases for name, path in paths.items()
            if backends.uses_tls(cluster)}


def notifications(cluster: Cluster) -> Section:
    """``[oslo_messaging_notifications]``."""
    return {"driver": "messagingv2" if cluster.specs.api.notifications else "noop"}


def region(cluster: Cluster) -> str:
    """The region of the cluster's endpoints."""
    return cluster.specs.api.region


def identity_secret(user: str) -> str:
    """The name of the secret with a service user's Keystone password."""
    return f"api.{user}.identity"


def login(site: Site, user: str) -> Section:
    """keystoneauth's options for a service user that calls other APIs."""
    return {
        "auth_type": "password",
        "auth_url": _identity_url(site.cluster),
        **password_options(site, user, identity_secret(user)),
        "user_domain_name": DOMAIN,
        "project_name": SERVICE_PROJECT,
        "project_domain_name": DOMAIN,
    }


def service_credentials(site: Site, user: str) -> Section:
    """``[service_credentials]``: how a Telemetry service calls other APIs."""
    return {**login(site, user), "region_name": region(site.cluster), "interface": "internal"}


def compute_user(cluster: Cluster) -> str:
    """The Keystone user of nova-compute. Before 2026.1 it is Nova's own, which has the role admin."""
    return COMPUTE_USER if cluster.platform.release.environment else "nova"


def compute_agent_reader(cluster: Cluster) -> str:
    """The unprivileged Keystone user of Ceilometer's compute agent. Empty if the agent asks the APIs about
    other projects, as it does before 2026.1, and so needs Ceilometer's own account."""
    options = (*cluster.config, *(option for node in cluster.nodes for option in node.config))
    asks_apis = any(option.service == "ceilometer" and option.name in _AGENT_LOOKUPS for option in options)
    return "" if asks_apis or cluster.platform.release.environment is None else COMPUTE_AGENT_USER


def policy_text(rules: Mapping[str, str]) -> bytes:
    """The content of a policy file."""
    lines = (f"{json.dumps(name, ensure_ascii=False)}: {json.dumps(rule, ensure_ascii=False)}\n"
             for name, rule in rules.items())
    return (notice() + "".join(lines)).encode()


def key_manager(site: Site) -> dict[str, Section]:
    """How a service reaches Barbican, if the cloud has it. It does so with the user's token."""
    if "barbican" not in site.cluster.specs.api.services:
        return {}
    return {"key_manager": {"backend": "barbican"},
            "barbican": {"auth_endpoint": _identity_url(site.cluster), "barbican_endpoint_type": "internal",
                         "barbican_region_name": region(site.cluster)}}


def _identity_url(cluster: Cluster) -> str:
    return f"{cluster.tls.login_scheme}://{cluster.service_vip.host}:{IDENTITY_PORT}/v3"


def nova_clients(site: Site, user_name: str = "nova") -> dict[str, Section]:
    """How Nova calls other APIs, on controllers and computes alike. Connections are retried for longer than
    the VIP takes to move."""
    user, name = login(site, user_name), region(site.cluster)
    internal: Section = {"region_name": name, "valid_interfaces": "internal", "connect_retries": 5}
    return {
        "cinder": {**user, "os_region_name": name, "catalog_info": "volumev3::internalURL",
                   "http_retries": 5},
        "glance": internal,
        "keystone": internal,
        "neutron": {**user, **internal, "http_retries": 5},
        "placement": {**user, **internal},
        # Lets long operations outlive the user's token. Cinder also requires it to detach a volume.
        "service_user": {**user, "send_service_user_token": True},
        **key_manager(site),
    }
