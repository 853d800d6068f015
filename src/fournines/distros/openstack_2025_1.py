"""OpenStack 2025.1 (Epoxy), from Debian 13's packages. All programs run as packaged."""

from __future__ import annotations

from fournines.distros.release import Release, wsgi_files

# Python's teardown would wait for threads that never end, so that a stop takes a minute.
_CINDER_API = {"wsgi-file": "/usr/bin/cinder-wsgi", "skip-atexit-teardown": "true"}

RELEASE = Release(
    name="2025.1", aliases=("epoxy",), options="Epoxy", oslo_messaging=(16, 1),
    services={
        "keystone": ("keystone",),
        "glance": ("glance-api",),
        "glance.ceph": ("glance-api",),
        "placement": ("placement-api",),
        "cinder": ("cinder-api",),
        "cinder.ceph": ("cinder-api", "cinder-scheduler", "cinder-volume", "python3-etcd3gw"),
        "neutron.ovn": ("neutron-api", "neutron-ovn-maintenance-worker", "neutron-periodic-workers",
                        "python3-ovsdbapp"),
        "nova": ("nova-api", "nova-conductor", "nova-consoleproxy", "nova-scheduler"),
        "swift": ("python3-keystonemiddleware", "swift-object-expirer", "swift-proxy"),
        "octavia": ("octavia-api", "octavia-driver-agent", "python3-ovn-octavia-provider"),
        "heat": ("heat-api", "heat-api-cfn", "heat-engine"),
        "horizon": ("openstack-dashboard", "python3-mysqldb"),
        "gnocchi": ("gnocchi-api", "gnocchi-metricd", "python3-etcd3gw", "python3-rados"),
        "aodh": ("aodh-api", "aodh-evaluator", "aodh-listener", "aodh-notifier", "python3-etcd3gw"),
        "ceilometer": ("ceilometer-agent-central", "ceilometer-agent-notification", "etcd-client",
                       "python3-etcd3gw", "python3-gnocchiclient"),
        "masakari": ("masakari-api", "masakari-engine"),
    },
    packages={
        "api": ("python3-memcache",),
        "images": ("glance-common",),   # creates the user
        "compute": ("neutron-ovn-metadata-agent", "nova-compute", "nova-compute-kvm"),
        "compute.ceilometer": ("ceilometer-agent-compute",),
        "cinder.backup": ("cinder-backup",),
        "horizon.heat": ("python3-heat-dashboard",),
        "swift.rings": ("swift",),
        "swift.storage": ("swift-account", "swift-container", "swift-object"),
    },
    wsgi=wsgi_files({
        "keystone-api": "/usr/bin/keystone-wsgi-public", "placement-api": "/usr/bin/placement-api",
        "neutron-api": "/usr/bin/neutron-api",
        "nova-api": "/usr/bin/nova-api-wsgi", "nova-metadata": "/usr/bin/nova-metadata-wsgi",
        "octavia-api": "/usr/bin/octavia-wsgi", "masakari-api": "/usr/bin/masakari-wsgi",
        "heat-api": "/usr/bin/heat-wsgi-api", "heat-api-cfn": "/usr/bin/heat-wsgi-api-cfn",
        "gnocchi-api": "/usr/bin/gnocchi-api", "aodh-api": "/usr/share/aodh-common/app.wsgi",
        "horizon": "/usr/share/openstack-dashboard/wsgi.py",
    }) | {"cinder-api": _CINDER_API},
    paths={
        "glance.metadefs": "/usr/share/glance-common/metadefs",
        "heat.paste": "/etc/heat/api-paste.ini",
        "aodh.paste": "/usr/share/aodh-common/api-paste.ini",
        "horizon.manage": "/usr/share/openstack-dashboard/manage.py",
        "horizon.static": "/var/lib/openstack-dashboard/static",
    },
    default_policies="/etc/*/policy.d/00_default_policy.yaml",
    later_revisions=("e8725d6fa226", "742c857f1dfb",    # Keystone 2026.1
                     "d553edeb540f", "b1bca967e19d"),   # Neutron 2026.1
    upgrades_from={"zed": ("keystone", "glance")},
    unsupported_layers={"network": "its Neutron has no Linux bridge driver. There, OVN's highly available "
                                   "gateways replace the network controller group"},
    successors={"network": "ovn"},
)
