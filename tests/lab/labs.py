"""The labs that tests share. A module names one with ``pytestmark = pytest.mark.on_lab(NAME)``."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from pathlib import Path

from fournines.lab.lab import Lab
from lab.conftest import on
from lab.controlplane import EXAMPLE, HEALTHY_TIMEOUT_S, on_release
from lab.package_updates import Archive, put
from selection import RELEASES

EXAMPLES, OWN_FILES = EXAMPLE.parent, Path(__file__).with_name("clusters")


@dataclass(frozen=True, slots=True)
class Recipe:
    """How to build a lab."""

    example: Path
    changes: Mapping[str, str] = field(default_factory=dict)
    """Replacements in the example's text. They give the cluster a name that no user's lab has."""
    before: Callable[[Lab], None] | None = None
    """Runs on the booted nodes before the first apply."""
    shared_disks: bool = False
    """The host must be able to provide them."""
    healthy_within_s: float = HEALTHY_TIMEOUT_S
    later: Mapping[str, str] = field(default_factory=dict)
    """Changes for which the nodes get the packages, so that tests can apply them."""
    is_saved: bool = False
    """Later modules and runs start from a copy. That pays only for a lab that is slow and often built."""


def with_services(*names: str) -> dict[str, str]:
    """The changes that give the cloud example these optional services."""
    changes = {"neutron, cinder": f"neutron, cinder, {', '.join(names)}"}
    if "swift" in names:
        changes["  ovn:\n"] = "  swift: {plain_directory: true, part_power: 6}\n  ovn:\n"
    if "ceilometer" in names:
        changes["    volume_backups:"] = "    notifications: true\n    volume_backups:"
    return changes


def _controllers(release: str) -> Recipe:
    # The health checks for 5 s can take most of two slow cores. With more than 15 s, the tests' short faults
    # would end before they cause a failover.
    changes = {"cluster: demo": "cluster: controllers", "recover_within: 5s": "recover_within: 15s"}
    if release == "zed":
        return Recipe(EXAMPLES / "three-controllers-zed.yaml", changes)
    return Recipe(EXAMPLE, {**changes, **on_release(release),
                            "[keystone, glance]": "[keystone, glance, placement], workers: 1"})


def _cloud(release: str) -> Recipe:
    return Recipe(_CLOUD, {"cluster: cloud": "cluster: cloudtest", **on_release(release)},
                  later=with_services("swift", "designate", "horizon", "gnocchi", "ceilometer"),
                  is_saved=release == RELEASES[0])


def _groups(release: str) -> Recipe:
    changes = {"cluster: active-passive": "cluster: groups", "recover_within: 20s": "recover_within: 30s",
               "    services: [keystone": "    workers: 1\n    services: [keystone"}
    if release == "zed":
        return Recipe(EXAMPLES / "three-node-active-passive-zed.yaml", changes)
    return Recipe(_ACTIVE_PASSIVE, {**changes, **on_release(release)})


def _install_older_haproxy(lab: Lab) -> None:
    with tempfile.TemporaryDirectory() as folder:
        archive = Archive(Path(folder), "trixie")
        older = archive.download("haproxy", archive.versions("haproxy")[-1]).read_bytes()
    for machine in lab.machines:
        put(machine, "/var/tmp/older.deb", older)
        on(lab, machine.name, "dpkg", "--force-confold", "--install", "/var/tmp/older.deb")


def _create_databases(lab: Lab) -> None:
    statements = ("CREATE DATABASE cloud;\nCREATE TABLE cloud.images (id INT PRIMARY KEY) ENGINE=InnoDB;\n"
                  "INSERT INTO cloud.images VALUES (1), (2);")
    on(lab, "node1", "sh", "-c", f"echo '{statements}' | mariadbd --no-defaults --user=mysql --bootstrap "
                                 "--innodb-buffer-pool-size=16M --innodb-buffer-pool-size-max=16M")


def _second_link() -> dict[str, str]:
    changes = {"  public:     {cidr": "  replication: {cidr: 10.0.54.0/24}\n  public:     {cidr"}
    for end in (11, 12, 13):
        changes[f"public: 198.51.100.{end},"] = f"replication: 10.0.54.{end}, public: 198.51.100.{end},"
    return changes


def _only_membership() -> dict[str, str]:
    text = _ACTIVE_PASSIVE.read_text()
    other_layers = text[text.index("  database:"):text.index("  membership:")]
    return {"  api:      192.168.42.103": "# ", other_layers: "",
            "{backend_clients: [192.168.42.254]}": "{}"}


_CLOUD, _ACTIVE_PASSIVE = EXAMPLES / "cloud.yaml", EXAMPLES / "three-node-active-passive.yaml"

WITHOUT_CEPH = {
    "storage, ": "",
    "  ceph:\n    file_size: 10GiB ": "  images: {} ",
    ", cinder]": "]",
    "    volume_backups: {} ": "",
    "    hypervisor: qemu ": "    disks: local\n    hypervisor: qemu ",
}
"""The changes that take Ceph and Cinder out of the cloud example, which leaves CPU for other services."""

VIRTUAL_COMPUTE = {
    "[controller, storage]": "[controller, storage, gateway]", "[storage]": "[storage, compute]",
    "172.24.6.0/24": "172.24.6.0/24, gateway: 172.24.6.1",
    "\nlayers:\n": """
vips: {internal: 192.168.62.101}
tls: false
layers:
  backup: false
  database: {}
  messaging: {}
  cache: {}
  loadbalancer: {}
  ovn: {floating_range: 172.24.6.100-172.24.6.200, tunnel_network: tunnel, datapath: userspace}
  api:
    services: [keystone, glance, placement, nova, neutron]
    workers: 1
    quotas: false
    scratch: false
    flavors:
      pinned: {vcpus: 1, ram_mib: 128, disk_gib: 1,
               properties: {"hw:cpu_policy": dedicated, "hw:mem_page_size": large}}
  compute:
    node_hardware:
      vm1: {dedicated_cpus: "0", huge_pages: {count: 64}}
"""}
"""The changes that make the lab virtual-machine a small cloud on KVM."""

BY_RELEASE: Mapping[str, Callable[[str], Recipe]] = {"controllers": _controllers, "groups": _groups}
"""The labs whose tests run once for each of ``RELEASES``."""

# The lab has one of the four workers that 52 computes get, so it takes a quarter of their periodic requests.
_SELDOM = ("config: {nova: {DEFAULT: {heal_instance_info_cache_interval: 960,"
           " update_resources_interval: 960}}}")

LABS: Mapping[str, Recipe] = {
    "controllers": _controllers(RELEASES[0]),
    # The example's short timers are the likeliest to take slowness for a failure.
    "overload": Recipe(EXAMPLE, {"cluster: demo": "cluster: overload",
                                 "[keystone, glance]": "[keystone, glance, placement], workers: 1"}),
    # On 2025.1, Keystone is a Debian package too.
    "packaged": Recipe(EXAMPLE, {"cluster: demo": "cluster: packaged", **on_release("2025.1"),
                                 "recover_within: 5s": "recover_within: 30s"}, _install_older_haproxy),
    # Arbitrators are the cheapest nodes that can store copies.
    "backup": Recipe(EXAMPLE, {"cluster: demo": "cluster: backups", "\nlayers:\n": """
  - {name: far1, arbitrator: true, management: 192.168.42.21, rack: r1}
  - {name: far2, arbitrator: true, management: 192.168.42.22, rack: r2}
layers:
""", "backup: false": "backup: {keep: 2}"}),
    "cloud": _cloud(RELEASES[0]),
    # It is named as the lab cloud, so that with KEEP_LAB it can be grown from that one.
    "two-sites": Recipe(_CLOUD, {"cluster: cloud": "cluster: cloudtest",
                                 "\nlayers:\n": f"\n{(OWN_FILES / 'second_site.txt').read_text()}layers:\n"}),
    "cloud-2026.1": _cloud("2026.1"),
    "optional-services": Recipe(_CLOUD, {
        "cluster: cloud": "cluster: optionaltest", **WITHOUT_CEPH,
        "neutron]": "neutron, octavia, heat, horizon]",
        "    hypervisor: qemu": "    consoles: [novnc, spice]\n    hypervisor: qemu"}),
    "break-in": Recipe(_CLOUD, {"cluster: cloud": "cluster: breakintest", **WITHOUT_CEPH,
                                "neutron]": "neutron, heat, barbican]"}),
    "instance-recovery": Recipe(_CLOUD, {
        "cluster: cloud": "cluster: recovertest", "cinder]": "cinder, masakari]", **_second_link(),
        "  database: {}": "  membership: {fencing: lab}\n  instances: {recover: true}\n  database: {}"}),
    # It is named as the lab cloud, so that with KEEP_LAB it can be grown from that one.
    "size": Recipe(_CLOUD, {"cluster: cloud": "cluster: cloudtest", "172.24.4.100-": "172.24.4.30-",
                            "    hypervisor: qemu": "    simulated: 50\n    hypervisor: qemu",
                            "{name: cmp1,": f"{{name: cmp1, {_SELDOM},",
                            "{name: cmp2,": f"{{name: cmp2, {_SELDOM},"}),
    "monitoring": Recipe(_CLOUD, {"cluster: cloud": "cluster: cloudtest",
                                  "  # lab; real hosts write monitoring: {}":
                                  '  monitoring: {webhooks: ["http://192.168.52.254:9095/"]}'}),
    "production": Recipe(EXAMPLES / "production-lab.yaml",
                         {"cluster: production-lab": "cluster: productiontest"}, healthy_within_s=1800.0),
    "quotas": Recipe(OWN_FILES / "quotas.yaml"),
    "swift": Recipe(OWN_FILES / "swift.yaml"),
    "ceph": Recipe(OWN_FILES / "ceph.yaml"),
    "virtual-machine": Recipe(OWN_FILES / "virtual-machine.yaml", later=VIRTUAL_COMPUTE),
    # The next two have a longer recovery target than their example, because the lab host is busy.
    "pacemaker": Recipe(_ACTIVE_PASSIVE, {"cluster: active-passive": "cluster: actpass", **_only_membership(),
                                          "recover_within: 20s": "recover_within: 30s"}),
    "groups": _groups(RELEASES[0]),
    "drbd": Recipe(EXAMPLES / "guide-two-node.yaml",
                   {"cluster: guide": "cluster: test-guide",
                    "vip: mysql,": "vip: mysql, existing_data: node1,"}, _create_databases),
    "san": Recipe(EXAMPLES / "three-node-shared-disk.yaml", {"cluster: shared-disk": "cluster: test-san"},
                  shared_disks=True),
}


def recipe_of(name: str, release: str) -> Recipe:
    """``release`` matters only for the labs in ``BY_RELEASE``."""
    return BY_RELEASE[name](release) if name in BY_RELEASE else LABS[name]
