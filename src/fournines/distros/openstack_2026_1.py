"""OpenStack 2026.1 (Gazpacho), from upstream's wheels, in a virtual environment on Debian 13."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from fournines.distros import openstack_2025_1, services
from fournines.distros.environment import Environment, Wheel
from fournines.distros.release import Release

_BEFORE = openstack_2025_1.RELEASE

ENVIRONMENT = Environment(
    "2026.1", python="3.13", glibc=41, parts=services.parts("2026.1"), series=services.series("2026.1"),
    library_series={"keystonemiddleware": "12"},
    borrowed={
        "certifi": ("certifi",),   # Debian's reads the node's trust store, which has the cluster's CA
        # These need a compiler. Debian's ovs also has the fast JSON parser.
        "libvirt-python": ("libvirt*",), "mysqlclient": ("MySQLdb",), "ovs": ("ovs",),
        "python-ldap": ("ldap", "_ldap.*", "ldapurl.py", "ldif.py"), "rados": ("rados.*",), "rbd": ("rbd.*",),
        # These have no wheel. No service imports the last two.
        "jsonpath-rw": ("jsonpath_rw",), "simplegeneric": ("simplegeneric.py",), "ncclient": (),
        "testresources": ()})


def release_in(environment: Environment) -> Release:
    """This release in that environment, without its services. A later release starts from it."""
    return Release(
        name="2026.1", aliases=("gazpacho",), options="Gazpacho", oslo_messaging=(17, 3),
        packages={"api": ("python3-certifi",)}, environment=environment, pinned=_release,
        programs=f"{environment.root}/bin", python=(f"{environment.link}/bin/python", "-I"),
        renamed={("cache", "memcache_socket_timeout"): "socket_timeout"},
        upgrades_from={"2025.1": _BEFORE.projects},
        unsupported_layers=_BEFORE.unsupported_layers, successors=_BEFORE.successors, company_logins=True,
        sets_bfd=True)


@cache
def _release(pins: tuple[Wheel, ...]) -> Release:
    return services.with_services(release_in(replace(ENVIRONMENT, pins=pins)))


RELEASE = _release(())
