"""Released names that have no direct successor. Only ``_aliases.py`` refers to this module."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from functools import wraps
from pathlib import Path
from typing import Any

from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, Test
from fournines.cli import lab_faults
from fournines.distros import DISTROS, Layout, openstack_2025_1, openstack_zed
from fournines.distros.debian import PACKAGES
from fournines.findings import Place
from fournines.inventory.deployment import Deployment
from fournines.inventory.notes import Topic, note
from fournines.inventory.reading import read_variables
from fournines.inventory.templates import is_template
from fournines.inventory.variables import Tagged, Variable, Variables
from fournines.layers.api.lifecycle import departure as api
from fournines.layers.ceph import departure as ceph
from fournines.layers.ceph.health import CLUSTER
from fournines.layers.ceph.topology import MIN_SIZE, REPLICAS, Topology
from fournines.layers.database import departure as database
from fournines.layers.departure import Departure
from fournines.layers.etcd import departure as etcd
from fournines.layers.images import departure as images
from fournines.layers.instances import departure as instances
from fournines.layers.layer import Site
from fournines.layers.loadbalancer.node import handover
from fournines.layers.membership import departure as membership
from fournines.layers.messaging import departure as messaging
from fournines.layers.ovn import departure as ovn
from fournines.layers.storage import departure as storage
from fournines.layers.swift import departure as swift

# api.operations.members. Operations read each layer's ``Lifecycle.depart`` instead.
Table = Mapping[str, Callable[[Site, Departure], Work]]
PREPARE: Table = {"swift": swift.prepare, "api": api.prepare, "instances": instances.prepare,
                  "ceph": ceph.prepare}
FORGET: Table = {"membership": membership.forget, "storage": storage.forget, "database": database.forget,
                 "messaging": messaging.forget, "images": images.forget, "etcd": etcd.forget,
                 "ovn": ovn.forget, "ceph": ceph.forget, "api": api.forget}


# cli.lab
@wraps(lab_faults.bmc, assigned=())
def bmc(*arguments: Any, **keywords: Any) -> int:
    """Also takes the cluster file and ``as_json`` as the second and third arguments."""
    if arguments[1:] and not isinstance(arguments[1], str):
        return lab_faults.bmc(arguments[0], "", "", "", *arguments[1:], **keywords)
    return lab_faults.bmc(*arguments, **keywords)


# distros, and the layers' constants that moved there
DEBIAN12, DEBIAN13 = DISTROS["debian12"], DISTROS["debian13"]
LAYERS, OPTIONAL_LAYERS = DEBIAN13.layers, {"backup": PACKAGES.backup}
HOST, DATABASE, MESSAGING, IMAGES, LOADBALANCER = (
    LAYERS[name] for name in ("host", "database", "messaging", "images", "loadbalancer"))
SINGLE_DATABASE, CEPH_CLIENT = PACKAGES.single_database, PACKAGES.ceph_client
PACEMAKER, QDEVICE, QNETD = PACKAGES.pacemaker, PACKAGES.qdevice, PACKAGES.qnetd
SBD, PING, DRBD, SHARED_DISK = PACKAGES.sbd, PACKAGES.ping, PACKAGES.drbd, PACKAGES.shared_disk
_PARTS = openstack_2025_1.RELEASE.packages
SWIFT = (*PACKAGES.rsync, *_PARTS["swift.rings"], *_PARTS["swift.storage"], *PACKAGES.xfs)
WITHOUT_BACKEND_TLS = openstack_zed.RELEASE.name

_LAYOUT = Layout()
CHRONY_FILE, CHRONY_UNIT, SWITCH_UNIT = _LAYOUT.chrony_config, _LAYOUT.chrony_unit, _LAYOUT.openvswitch_unit
CHRONY_DROP_IN = f"/etc/systemd/system/{CHRONY_UNIT}.d/fournines.conf"
SERVER_FILE, SST_FILE, SST_TLS_FILE = (f"{_LAYOUT.mariadb_includes}/99-fournines{part}.cnf"
                                       for part in ("", "-sst", "-sst-tls"))
SBD_FILE, ETCD_FILE = "/etc/default/sbd", "/etc/default/etcd"
ETCD_FILES = (ETCD_FILE, "/etc/systemd/system/etcd.service.d/fournines.conf")
LIBVIRT_FILES = ("/etc/libvirt/libvirtd.conf", "/etc/default/libvirtd")


# inventory
def read_all(paths: Iterable[Path]) -> dict[str, Variable]:
    """The variables of several files. Later files win."""
    return {name: variable for path in paths for name, variable in read_variables(path).items()}


def mapping(value: object) -> dict[str, object]:
    """The value if it is a mapping, else an empty one."""
    return {str(key): item for key, item in value.items()} if isinstance(value, dict) else {}


def unused(self: Variables) -> Iterator[tuple[str, Variable]]:
    """The variables that nothing has used so far, without those that Ansible itself defines."""
    return ((name, each) for name, each in self.defined.items()
            if each.place != Place("") and (name, each.place) not in self.used)


def skip(self: Deployment, where: Place | str, what: str, remedy: str = "") -> None:
    """Note something that the cluster file will not have, once."""
    if note(Topic.FEATURES, where, what, remedy) not in self.notes:
        self.note(Topic.FEATURES, where, what, remedy)


def skip_unused(self: Deployment, scopes: Iterable[Variables]) -> None:
    """Note each variable that was not translated. Values are left out, because they may be secret."""
    for scope in scopes:
        for name, each in unused(scope):
            skip(self, each.place, f"{name} is encrypted or has a YAML tag" if isinstance(each.value, Tagged)
                 else f"{name} is a template" if is_template(each.value) else name)


# layers.ceph.health
def pool_ready(ceph: Topology, pool: str) -> Fact:
    """The pool exists, is initialised for RBD, and has exactly our sizes and rule."""
    return Fact(CLUSTER, f"pools.{pool}", Test.EQ, f"size {REPLICAS}, min_size {MIN_SIZE}, rule {ceph.rule}")


# layers.loadbalancer.node.handover, when it is imported. Nodes run the script without this package.
CLOSE_WITHIN_S, RELOAD_S, FINISH_S = 1.0, 5.0, 1.0


def handover_settings(current: Callable[..., None], self: handover.Settings, vips: list[str],
                      inside: list[str], apis: dict[str, int], single: dict[str, tuple[str, int]],
                      streams: dict[str, int] | None = None) -> None:
    """``streams`` is optional."""
    current(self, vips, inside, apis, single, streams or {})


def hold_rules(settings: handover.Settings, flags: str) -> str:
    """The nftables table that drops the packets with one of these TCP flags."""
    ports = ", ".join(f"{port} timeout {handover.EXPIRES_S}s" for port in sorted(set(settings.apis.values())))
    return f"""table {handover.TABLE}
delete table {handover.TABLE}
table {handover.TABLE} {{
  set held {{ type inet_service; flags timeout; elements = {{ {ports} }}; }}
  chain input {{
    type filter hook input priority -10;
    ip saddr {{ {", ".join(settings.inside)} }} accept
    ip daddr {{ {", ".join(settings.vips)} }} tcp dport @held tcp flags & ({flags}) != 0 drop
  }}
}}
"""


@contextmanager
def holding(settings: handover.Settings, flags: str) -> Iterator[None]:
    """Hold clients back during the block, if this node can."""
    held = handover.hold(settings, f"({flags})", settings.apis.values())
    try:
        yield
    finally:
        if held:
            handover.nft()


def when_quiet(current: Callable[..., None], settings: handover.Settings, flags: str,
               prepare: Callable[[], bool | None], move: Callable[[], None]) -> None:
    """The script now passes a condition in place of ``prepare``. Only the result tells the two apart, so
    ``prepare``, which every attempt repeats anyway, is called once more before the first hold."""
    if flags in handover.HOLD_S and prepare() is not None:
        current(settings, flags, prepare, move)
        return
    for left in (2, 1, 0):
        with holding(settings, flags):
            until_s = time.monotonic() + handover.LONG_HOLD_S
            prepare()
            until_s = max(until_s, time.monotonic() + FINISH_S)
            if handover.wait(lambda: handover.is_quiet(settings), until_s) or not left:
                move()
                return
        time.sleep(handover.REST_S)
