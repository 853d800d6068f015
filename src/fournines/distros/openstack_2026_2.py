"""OpenStack 2026.2 (Hibiscus), from upstream's wheels. It states what differs from 2026.1."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from fournines.distros import openstack_2026_1
from fournines.distros.distribution import Patch
from fournines.distros.environment import Wheel
from fournines.distros.release import Release

_ENVIRONMENT = replace(
    openstack_2026_1.ENVIRONMENT, release="2026.2", library_series={},
    series={"aodh": "==23.*", "barbican": "==23.*", "ceilometer": "==27.*",
            "cinder": "[gcs,s3,swift]==29.*",   # its backup drivers have become extras
            "designate": "==23.*", "glance": "==33.*", "gnocchi": "[keystone,mysql]==4.7.*",
            "heat-dashboard": "==16.*", "horizon": "==27.0.*", "keystone": "==30.*", "masakari": "==22.*",
            "neutron": "==29.*", "nova": "==34.*", "octavia": "==19.*", "openstack-heat": "==27.*",
            "openstack-placement": "==16.*", "ovn-octavia-provider": "==11.*", "swift": "==2.38.*"})
# Nova's daemons now stop as soon as their tasks have ended, and wait for them 20 s less than the first
# timeout. systemd kills them after 90 s.
_NOVA_STOP = {("DEFAULT", "manager_shutdown_timeout"): "70", ("DEFAULT", "graceful_shutdown_timeout"): "80"}
_NOVA_FILES = ("/etc/nova/nova.conf", "/etc/nova/nova-compute.conf")


@cache
def _release(pins: tuple[Wheel, ...]) -> Release:
    environment = replace(_ENVIRONMENT, pins=pins)
    before = openstack_2026_1.release_in(environment)
    return replace(
        before, name="2026.2", aliases=("hibiscus",), options="Hibiscus", oslo_messaging=(18, 3),
        pinned=_release, patches=frozenset((Patch.CEILOMETER, Patch.NOVA_COMPUTE, Patch.OCTAVIA)),
        # Glance no longer has a server of its own.
        wsgi={**before.wsgi,
              "glance-api": openstack_2026_1.wsgi_options(environment, "glance-api", "glance.wsgi.api")},
        settings={**before.settings, "/etc/barbican/barbican.conf": {},
                  **{path: {**before.settings[path], **_NOVA_STOP} for path in _NOVA_FILES}},
        # Neutron now asks uWSGI for the number of workers, and scopes are always enforced.
        renamed={**before.renamed, ("DEFAULT", "api_workers"): "", ("oslo_policy", "enforce_scope"): ""},
        # Neutron's maintenance worker converts each router's gateways in OVN to an HA chassis group.
        cannot_return=("neutron",),
        # It reads enabled_backends without registering that option. It checks nothing newer than Wallaby.
        broken_checks=("glance",),
        further_auth_methods=("ec2credential",),
        # With native threads, the new default, libvirt's event loop waits for the conductor. After one lost
        # call libvirtd closes the connection for missed keepalives, and nova-compute hangs for good.
        compute_variables=("OS_NOVA_DISABLE_EVENTLET_PATCHING=false",),
        upgrades_from={"2026.1": before.projects})


RELEASE = _release(())
