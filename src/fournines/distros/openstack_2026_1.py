"""OpenStack 2026.1 (Gazpacho), from upstream's wheels, in a virtual environment on Debian 13."""

from __future__ import annotations

from dataclasses import replace
from functools import cache

from fournines.distros import openstack_2025_1
from fournines.distros.environment import Environment, Part, Wheel
from fournines.distros.release import Options, Release

_BEFORE = openstack_2025_1.RELEASE
_API = ("pymemcache", "pymysql", "python-memcached")
_LOCAL, _DASHBOARD = "{site}/openstack_dashboard/local", "/etc/openstack-dashboard"
_HORIZON_SETTINGS = f'''import os

COMPRESS_OFFLINE = True
CACHES = {{"default": {{"BACKEND": "django.core.cache.backends.locmem.LocMemCache"}}}}
if os.path.exists("{_DASHBOARD}/local_settings.py"):
    with open("{_DASHBOARD}/local_settings.py") as _file:
        exec(_file.read())
'''
# On a node that has had 2025.1, one of Debian's snippets sets STATIC_ROOT to the directory of its package.
_HORIZON_SNIPPETS = f'''import glob

for _path in sorted(glob.glob("{_DASHBOARD}/local_settings.d/**/*.py", recursive=True)):
    try:
        with open(_path, encoding="utf-8") as _file:
            exec(_file.read())
    except Exception:
        _LOG.exception("Can not exec settings snippet %s", _path)
STATIC_ROOT = "{{site}}/static"
'''
_HORIZON_MANAGE = '''#!/bin/sh
DJANGO_SETTINGS_MODULE=openstack_dashboard.settings exec {root}/bin/django-admin "$@"
'''
_STATIC_FILES = (("{root}/bin/horizon-manage", "collectstatic", "--no-input"),
                 ("{root}/bin/horizon-manage", "compress", "--force"))


def _stock(directory: str, *sources: str) -> tuple[tuple[str, ...], ...]:
    """Copy files to /etc, unless the node has them: the operator may have edited those."""
    return (("mkdir", "-p", directory), ("cp", "-r", "--update=none", *sources, directory))


_PARTS = {
    "keystone": Part(("keystone", "ldappool", *_API), "keystone",
                     commands=_stock("/etc/keystone", "{root}/etc/keystone/sso_callback_template.html")),
    # Debian's fixed ID. Every controller must use the same one in the shared directory of images.
    "glance": Part(("glance", *_API), "glance", ("--uid=64062",), ("/var/lib/glance/images",)),
    "placement": Part(("openstack-placement", *_API), "placement"),
    "cinder": Part(("cinder", "etcd3gw", *_API), "cinder",
                   commands=_stock("/etc/cinder", "{root}/etc/cinder/resource_filters.json")),
    "neutron": Part(("neutron", *_API), "neutron"),
    # The shell is for migrations over SSH. Masakari's API does not start without an api-paste.ini in /etc.
    "nova": Part(("nova", *_API), "nova", ("--shell=/bin/sh",),
                 commands=_stock("/etc/nova", "{root}/etc/nova/api-paste.ini")),
    "nova-compute": Part(("nova",), "nova", ("--shell=/bin/sh",), ("/var/lib/nova/instances",),
                         commands=(("usermod", "--append", "--groups=libvirt", "nova"),)),
    "barbican": Part(("barbican", *_API), "barbican"),
    # Its API reads api-paste.ini and designate.conf from one directory.
    "designate": Part(("designate", "etcd3gw", *_API), "designate", commands=(
        ("ln", "-sf", "/etc/designate/designate.conf", "{root}/etc/designate/"),)),
    "swift": Part(("swift",), "swift"),
    "swift-proxy": Part(("swift", "keystonemiddleware", "python-memcached"), "swift"),
    "octavia": Part(("octavia", "ovn-octavia-provider", *_API), "octavia"),
    "heat": Part(("openstack-heat", *_API), "heat",
                 commands=_stock("/etc/heat", "{root}/etc/heat/environment.d", "{root}/etc/heat/templates")),
    "horizon": Part(
        ("horizon", "pymysql"), "horizon",
        files={f"{_LOCAL}/local_settings.py": _HORIZON_SETTINGS,
               f"{_LOCAL}/local_settings.d/_0000_node.py": _HORIZON_SNIPPETS,
               "{root}/bin/horizon-manage": _HORIZON_MANAGE},
        commands=(("mkdir", "-p", f"{_DASHBOARD}/local_settings.d"), *_STATIC_FILES)),
    "heat-dashboard": Part(("heat-dashboard",), extends="horizon", commands=(
        ("cp", "-rT", "{site}/heat_dashboard/enabled", f"{_LOCAL}/enabled"),
        ("cp", "-rT", "{site}/heat_dashboard/conf", "{site}/openstack_dashboard/conf"),
        *_stock(f"{_DASHBOARD}/local_settings.d",
                "{site}/heat_dashboard/local_settings.d/_1699_orchestration_settings.py"), *_STATIC_FILES)),
    "gnocchi": Part(("gnocchi", "etcd3gw", *_API), "gnocchi"),
    "aodh": Part(("aodh", "etcd3gw", *_API), "aodh"),
    "ceilometer": Part(("ceilometer", "etcd3gw", "gnocchiclient"), "ceilometer",
                       commands=_stock("/etc/ceilometer", "{root}/etc/ceilometer/polling.yaml")),
    "ceilometer-compute": Part(("ceilometer",), "ceilometer", commands=(
        *_stock("/etc/ceilometer", "{root}/etc/ceilometer/polling.yaml"),
        ("usermod", "--append", "--groups=libvirt", "ceilometer"))),
    "masakari": Part(("masakari", *_API), "masakari",
                     commands=_stock("/etc/masakari", "{root}/etc/masakari/api-paste.ini")),
}

ENVIRONMENT = Environment(
    "2026.1", python="3.13", glibc=41, parts=_PARTS,
    series={"aodh": "==22.*", "barbican": "==22.*", "ceilometer": "==26.*", "cinder": "==28.*",
            "designate": "==22.*", "glance": "==32.*",
            "gnocchi": "[keystone,mysql]==4.7.*", "heat-dashboard": "==15.*", "keystone": "==29.*",
            "masakari": "==21.*", "neutron": "==28.*", "nova": "==33.*", "octavia": "==18.*",
            "openstack-heat": "==26.*", "openstack-placement": "==15.*", "ovn-octavia-provider": "==10.*",
            "swift": "==2.37.*"},
    library_series={"keystonemiddleware": "12"},
    borrowed={
        "certifi": ("certifi",),   # Debian's reads the node's trust store, which has the cluster's CA
        # These need a compiler. Debian's ovs also has the fast JSON parser.
        "libvirt-python": ("libvirt*",), "mysqlclient": ("MySQLdb",), "ovs": ("ovs",),
        "python-ldap": ("ldap", "_ldap.*", "ldapurl.py", "ldif.py"), "rados": ("rados.*",), "rbd": ("rbd.*",),
        # These have no wheel. No service imports the last two.
        "jsonpath-rw": ("jsonpath_rw",), "simplegeneric": ("simplegeneric.py",), "ncclient": (),
        "testresources": ()})

_TRUST, _OVS, _WSME = "python3-certifi", "python3-openvswitch", "python3-simplegeneric"
_GLANCE = ("part:glance", "qemu-utils", _WSME)
_CEILOMETER = ("python3-jsonpath-rw", _TRUST)
_SERVICES = {
    "keystone": ("part:keystone", "python3-ldap", "xmlsec1"),
    "glance": _GLANCE,
    "glance.ceph": _GLANCE,
    "placement": ("part:placement",),
    "cinder": ("part:cinder",),
    "cinder.ceph": ("part:cinder", "cryptsetup-bin", "qemu-utils", "sudo"),
    "neutron.ovn": ("part:neutron", "openvswitch-common", _OVS),   # it runs ovsdb-client
    "nova": ("part:nova", "novnc", "spice-html5", _OVS),
    "barbican": ("part:barbican",),
    "designate": ("part:designate",),
    "swift": ("part:swift-proxy",),
    "octavia": ("part:octavia", _OVS, _WSME),
    "heat": ("part:heat",),
    "horizon": ("part:horizon", "python3-mysqldb"),
    "gnocchi": ("part:gnocchi", "python3-rados"),
    "aodh": ("part:aodh", _WSME),
    "ceilometer": ("part:ceilometer", "etcd-client", *_CEILOMETER),
    "masakari": ("part:masakari",),
}
_PACKAGES = {
    "api": (_TRUST,),
    "images": ("part:glance",),   # creates the user
    "compute": ("part:neutron", "part:nova-compute", "dosfstools", "e2fsprogs", "genisoimage",
                "libvirt-daemon-driver-storage-rbd", "libvirt-daemon-system", "ovmf", "python3-libvirt",
                "qemu-block-extra", "qemu-system-x86", "qemu-utils", "rsync", "sudo", "swtpm", "swtpm-tools",
                _OVS, _TRUST),
    "compute.ceilometer": ("part:ceilometer-compute", *_CEILOMETER),
    "horizon.heat": ("part:heat-dashboard",),
    "swift.rings": ("part:swift", _TRUST),
    "swift.storage": ("part:swift",),
    "cinder.backup": (),
}
_MODULES = {
    **{f"{name}-api": f"{name}.wsgi.api" for name in ("aodh", "cinder", "gnocchi", "heat", "keystone",
                                                      "masakari", "neutron", "octavia", "placement")},
    "designate-api": "designate.wsgi.api", "heat-api-cfn": "heat.wsgi.cfn",
    "horizon": "openstack_dashboard.wsgi",
    "nova-api": "nova.wsgi.osapi_compute", "nova-metadata": "nova.wsgi.metadata",
}


def wsgi_options(environment: Environment, application: str, module: str) -> dict[str, str]:
    """How uWSGI loads an application such as ``nova-api`` from a module."""
    service = application.partition("-")[0]
    root = environment.root_of(service)
    # Nova takes its pipeline from the first of these files. An upgraded node has 2025.1's in /etc.
    variable = {"nova": f"OS_NOVA_CONFIG_FILES={root}/etc/nova/api-paste.ini;nova.conf",
                "designate": f"OS_DESIGNATE_CONFIG_DIR={root}/etc/designate"}.get(service)
    # Without eventlet, Python's teardown waits for threads that never end, and a stop takes a minute.
    return {"virtualenv": root, "module": f"{module}:application", "skip-atexit-teardown": "true",
            **({"env": variable} if variable else {})}


def _options(environment: Environment) -> dict[str, Options]:
    def paste(service: str, name: str = "api-paste.ini") -> str:
        return f"{environment.root_of(service)}/etc/{service}/{name}"

    # Nova's daemons sleep this long whenever they stop, busy or not. The default of 160 s exceeds the time
    # after which systemd kills them.
    stop = {("DEFAULT", "manager_shutdown_timeout"): "5", ("DEFAULT", "graceful_shutdown_timeout"): "60"}
    # Masakari refuses to start without this option. Empty, it keeps no progress details, as before.
    no_details = {("taskflow", "connection"): ""}
    return {
        "/etc/cinder/cinder.conf": {("DEFAULT", "api_paste_config"): paste("cinder")},
        "/etc/glance/glance-api.conf": {
            ("paste_deploy", "config_file"): paste("glance", "glance-api-paste.ini")},
        "/etc/heat/heat.conf": {("paste_deploy", "api_paste_config"): paste("heat")},
        "/etc/keystone/keystone.conf": {},
        "/etc/masakari/masakari.conf": {**no_details, ("wsgi", "api_paste_config"): paste("masakari")},
        "/etc/masakari/masakari-manage.conf": no_details,
        "/etc/neutron/neutron.conf": {("DEFAULT", "api_paste_config"): paste("neutron")},
        "/etc/neutron/plugins/ml2/ml2_conf.ini": {},
        "/etc/nova/nova.conf": {**stop, ("wsgi", "api_paste_config"): paste("nova")},
        "/etc/nova/nova-compute.conf": stop,
    }


def release_in(environment: Environment) -> Release:
    """This release with the paths of that environment. A later release starts from it."""
    root, site = environment.root_of, environment.site_of
    return Release(
        name="2026.1", aliases=("gazpacho",), options="Gazpacho", oslo_messaging=(17, 3),
        services=_SERVICES, packages=_PACKAGES, environment=environment, pinned=_release,
        programs=f"{environment.root}/bin", python=(f"{environment.link}/bin/python", "-I"),
        wsgi={**{name: wsgi_options(environment, name, module) for name, module in _MODULES.items()},
              # Its module would read the pipeline from /etc.
              "barbican-api": {"virtualenv": root("barbican"), "skip-atexit-teardown": "true",
                               "paste": f"config:{root('barbican')}/etc/barbican/barbican-api-paste.ini"}},
        paths={"glance.metadefs": f"{root('glance')}/etc/glance/metadefs",
               "heat.paste": f"{root('heat')}/etc/heat/api-paste.ini",
               "aodh.paste": f"{site('aodh')}/aodh/api/api-paste.ini",
               "horizon.manage": f"{root('horizon')}/bin/horizon-manage",
               "horizon.static": f"{site('horizon')}/static"},
        settings=_options(environment),
        rootwrap={"/etc/cinder/cinder.conf": "cinder", "/etc/nova/nova-compute.conf": "nova"},
        renamed={("cache", "memcache_socket_timeout"): "socket_timeout",
                 ("ml2", "tenant_network_types"): "project_network_types"},
        upgrades_from={"2025.1": _BEFORE.projects},
        unsupported_layers=_BEFORE.unsupported_layers, successors=_BEFORE.successors, company_logins=True)


@cache
def _release(pins: tuple[Wheel, ...]) -> Release:
    return release_in(replace(ENVIRONMENT, pins=pins))


RELEASE = _release(())
