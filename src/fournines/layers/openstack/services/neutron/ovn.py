"""Neutron with the OVN driver, for clusters with the ovn layer.

There are no agents that use RPC, so no RPC server runs. The API's workers talk to OVN's databases directly.
"""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.topology import Cluster, Node
from fournines.formats import ini
from fournines.layers.common import backends, oslo, service_registry
from fournines.layers.common.layer import Site
from fournines.layers.openstack import settings, units, uwsgi
from fournines.layers.openstack.service import Registry
from fournines.layers.openstack.services import designate, neutron
from fournines.layers.openstack.tenant_work.description import DaemonWork

PERIODIC_UNIT, MAINTENANCE_UNIT = "neutron-periodic-workers.service", "neutron-ovn-maintenance-worker.service"
_GENEVE_HEADER_BYTES = 38
# Workers register in OVN's hash ring under the server's start time, which is uWSGI's variable %t.
_START_TIME = b"start-time = %t\n"
_EXIT_HOOK = "/usr/lib/fournines/uwsgi_exit.py"


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, uWSGI settings and units."""
    skips_teardown = "skip-atexit-teardown" in site.release.wsgi[neutron.NEUTRON_WSGI.name]
    application = replace(neutron.NEUTRON_WSGI, options={"import": _EXIT_HOOK} if skips_teardown else {})
    return (
        *((script("openstack", _EXIT_HOOK, 0o644),) if skips_teardown else ()),
        NodeFile(neutron.CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "neutron",
                 secret=True),
        NodeFile(neutron.ML2, ini.emit(_ml2(site)).encode(), 0o640, "root", "neutron"),
        NodeFile(neutron.UWSGI, uwsgi.emit(site, node, application) + _START_TIME),
        units.unit_file(site, neutron.UNIT, "neutron", "OpenStack Networking API",
                        uwsgi.command(neutron.UWSGI, site.distribution.layout), port=neutron.PORT),
        units.companion_file(site, PERIODIC_UNIT, "neutron", "OpenStack Networking periodic workers",
                             (site.release.program("neutron-periodic-workers"), *neutron.ARGUMENTS)),
        units.companion_file(site, MAINTENANCE_UNIT, "neutron", "OpenStack Networking OVN maintenance worker",
                             (site.release.program("neutron-ovn-maintenance-worker"), *neutron.ARGUMENTS)),
    )


def _config(site: Site, node: Node) -> ini.Document:
    cluster, messaging = site.cluster, settings.messaging(site, SERVICE.broker_account)
    has_nova, has_designate = (name in settings.spec_of(cluster).services for name in ("nova", "designate"))
    dns = {"url": f"{cluster.tls.login_scheme}://{settings.internal_host(site)}:{designate.PORT}/v2",
           **oslo.login(site, "neutron")}
    client = {**oslo.login(site, "neutron"), "region_name": oslo.region(cluster), "endpoint_type": "internal"}
    return ini.oslo({
        "DEFAULT": {
            "use_stderr": True,
            "host": node.name,
            "core_plugin": "ml2",
            "service_plugins": "ovn-router,port_forwarding,qos,trunk",
            **({"dns_domain": f"{domain}."} if (domain := _dns_domain(cluster)) else {}),
            **({"external_dns_driver": "designate"} if has_designate else {}),
            "api_workers": neutron.NEUTRON_WSGI.processes(cluster),   # the size of its part of the hash ring
            "rpc_workers": 0,
            **({"agent_down_time": sizes.OVN_AGENT_DOWN_S.of(cluster)} if sizes.is_large(cluster) else {}),
            "global_physnet_mtu": cluster.specs.ovn.mtu,
            "state_path": "/var/lib/neutron",
            "notify_nova_on_port_status_changes": has_nova,
            "notify_nova_on_port_data_changes": has_nova,
            **messaging.get("DEFAULT", {}),
        },
        **SERVICE.database_sections(site),
        **({"designate": dns} if has_designate else {}),
        "keystone_authtoken": SERVICE.authtoken(site),
        "nova": client,
        **({"placement": client} if has_nova else {}),   # the segments plugin deletes resource providers
        "oslo_concurrency": {"lock_path": "/var/lib/neutron/lock"},
        "oslo_middleware": {"enable_proxy_headers_parsing": True},
        **oslo.without_default(messaging),
    })


def _dns_domain(cluster: Cluster) -> str:
    """Neutron publishes nothing in Designate unless it has a domain for the internal names."""
    default = "openstack.internal" if "designate" in settings.spec_of(cluster).services else ""
    return cluster.specs.ovn.dns_domain or default


def _ml2(site: Site) -> ini.Document:
    cluster = site.cluster
    ovn: Any = cluster.layers["ovn"]   # another layer's spec
    providers = ovn.provider_networks
    dns = ",dns_domain_keywords" if _dns_domain(cluster) else ""   # it includes the other DNS extensions
    vlans = [entry for name, provider in providers.items()
             for entry in [f"{name}:{first}:{last}" for first, last in provider.vlan_ranges] or [name]]
    if backends.PHYSICAL_NETWORK in (network.physical_network for network in ovn.external_networks.values()):
        vlans.append(backends.PHYSICAL_NETWORK)
    bfd: oslo.Section = {"ha_failover_strategy": "manual", "bfd_min_rx": site.timers.ms("ovn.bfd_min_rx")}
    return ini.oslo({
        "ml2": {
            "type_drivers": "flat,geneve,vlan" if vlans else "flat,geneve",
            "tenant_network_types": "geneve",
            "mechanism_drivers": "ovn",
            "extension_drivers": f"port_security,qos{dns}",
        },
        "ml2_type_flat": {"flat_networks": ",".join((backends.PHYSICAL_NETWORK, *providers))},
        **({"ml2_type_vlan": {"network_vlan_ranges": ",".join(vlans)}} if vlans else {}),
        # One VNI per network. Neutron writes a row for each at its first start, so the range is modest.
        "ml2_type_geneve": {"vni_ranges": "1:8192", "max_header_size": _GENEVE_HEADER_BYTES},
        "ovn": {
            "ovn_nb_connection": backends.ovn_remotes(cluster, backends.NORTHBOUND_PORT),
            "ovn_sb_connection": backends.ovn_remotes(cluster, backends.SOUTHBOUND_PORT),
            "ovsdb_probe_interval": sizes.OVN_PROBE_MS.of(cluster),
            **(bfd if site.release.sets_bfd else {}),
            "ovn_metadata_enabled": True,
            "mac_binding_age_threshold": 300,   # seconds; by default, a router never forgets a neighbor
            **({"enable_distributed_floating_ip": True} if ovn.distributed_floating_ips else {}),
            **oslo.ovn_tls(cluster, settings.client_identity("neutron"), "nb", "sb"),
        },
    })


# Each worker in the hash ring handles a share of OVN's events, such as that a port is up. Neutron drops one
# after 120 s without a heartbeat. The row must stay: a worker that was only cut off would not add it again.
_WORK = DaemonWork(
    heartbeats="SELECT node_uuid, hostname, updated_at, 15 FROM neutron.ovn_hash_ring",
    when_silent="UPDATE neutron.ovn_hash_ring SET updated_at = updated_at - INTERVAL 120 SECOND"
                " WHERE hostname = %(host)s AND updated_at > UTC_TIMESTAMP() - INTERVAL 120 SECOND")

SERVICE = replace(
    neutron.SERVICE.on_layer("ovn"), needs_layers=("ovn",), agent="", files=files, administrator=True,
    companions=(PERIODIC_UNIT, MAINTENANCE_UNIT), client_certificate=True, work=_WORK,
    background=(PERIODIC_UNIT, MAINTENANCE_UNIT),
    registries=(Registry(service_registry.NETWORK_AGENTS, "/v2.0/agents", "agents",
                         ("binary", "host", "alive")),))
