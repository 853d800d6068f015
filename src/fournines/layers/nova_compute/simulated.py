"""Simulated computes: the real nova-compute with Nova's fake driver, to try the control plane at a size.

The real computes run them. Each has a chassis in OVN, so that its ports bind, but no ovn-controller.
"""

from __future__ import annotations

from collections.abc import Iterator
from ipaddress import IPv4Address
from pathlib import PurePosixPath

from fournines.blueprint.check import Check
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.node_names import name_list
from fournines.blueprint.predicate import All, Fact, FirstKnown, Predicate
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.blueprint.steps import Gate, On, Service, Step, restart_of, start_of
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Cluster, Node
from fournines.findings import Finding, Severity
from fournines.formats import systemd
from fournines.layers.common import backends, oslo, service_logs, service_registry
from fournines.layers.common.layer import Site
from fournines.layers.nova_compute import artifacts

# The broker account has rights only to reply queues whose process name starts with nova-compute.
UNIT, PROBE = "nova-compute-simulated.service", "compute.simulated"
_PROGRAM, _UNIT_FILE = "/usr/lib/fournines/simulated_computes.py", f"/etc/systemd/system/{UNIT}"
_CHASSIS = "compute: add the chassis of the simulated computes"
_REGISTERED_S = 1800.0
_FIRST_ADDRESS = IPv4Address("127.99.0.1")   # what a real chassis sends to one never leaves its node
# $1: a real chassis, $2: the name, $3: the address. ovn-northd uses only the features that every chassis has
# in other_config. Neutron takes a chassis for alive while its nb_cfg is not behind.
_ADD_CHASSIS = """
sb() { ovn-sbctl --db=unix:/var/run/ovn/ovnsb_db.sock --no-leader-only --timeout=60 "$@"; }
[ -z "$(sb --if-exists get Chassis "$2" name)" ] || exit 0
features=$(sb get Chassis "$1" other_config) || exit
sb --id=@encap create Encap type=geneve "ip=$3" "chassis_name=$2" \\
    -- --id=@chassis create Chassis "name=$2" "hostname=$2" encaps=@encap "other_config=$features" \\
        'other_config:ovn-cms-options=""' \\
    -- create Chassis_Private "name=$2" chassis=@chassis nb_cfg=1000000000000
"""


def problems(cluster: Cluster) -> Iterator[Finding]:
    """What keeps them from being added."""
    where, names = "layers.compute.simulated", backends.simulated_computes(cluster)
    if names and cluster.platform.release.environment is None:
        yield Finding(Severity.ERROR, f"release {cluster.release} cannot have simulated computes",
                      "write release 2026.1 or later", where=where)
    for node in cluster.nodes:
        if node.name in names:
            yield Finding(Severity.ERROR, f"node {node.name} has the name of a simulated compute",
                          "give it another name", where=where)


def by_node(cluster: Cluster) -> dict[str, tuple[str, ...]]:
    """The simulated computes that each real one runs."""
    names, hosts = backends.simulated_computes(cluster), cluster.computes
    return {node.name: names[first::len(hosts)] for first, node in enumerate(hosts[:len(names)])}


def _files(site: Site, node: Node, names: tuple[str, ...]) -> tuple[NodeFile, ...]:
    python = PurePosixPath(site.release.program("nova-compute")).with_name("python")
    command = (str(python), _PROGRAM, artifacts.NOVA_FILES[0], *names)
    service = {"User": "nova", "Group": "nova", "WorkingDirectory": "~", "TasksMax": "infinity",
               **oslo.rpc_server(site, node, "nova", site.release.compute_variables),
               "ExecStart": systemd.command(command)}
    return (script("nova_compute", _PROGRAM, 0o644),
            artifacts.unit_file(site, _UNIT_FILE, "Simulated computes", artifacts.LIBVIRT_UNIT, service))


def _listed(site: Site, probe: str, program: str) -> Predicate:
    """The registry has that program as up on every simulated compute."""
    names = backends.simulated_computes(site.cluster)

    def problem(entries: frozenset[str], _node: str) -> str:
        down = [name for name in names if f"{program} {name}" not in entries]
        return f"{program} is not up on {name_list(down)}" if down else ""

    return FirstKnown(site.controllers, Check(probe, frozenset, f"{program} is up on {name_list(names)}",
                                              problem, fact="simulated", names_node=False))


def contribution(site: Site) -> Contribution:
    """Nothing unless the cluster file asks for them."""
    cluster, names_of = site.cluster, by_node(site.cluster)
    if not names_of:
        return Contribution()
    have_chassis = _listed(site, service_registry.NETWORK_AGENTS, "ovn-controller")
    are_up = _listed(site, service_registry.HYPERVISORS, "hypervisor")
    adding = tuple(Run(("sh", "-c", _ADD_CHASSIS, "sh", cluster.computes[0].name, name,
                        str(_FIRST_ADDRESS + number)), timeout_s=200.0)
                   for number, name in enumerate(backends.simulated_computes(cluster)))
    members = [node.name for node in backends.raft_members(cluster)]
    add = Step(_CHASSIS, On.FIRST, dict.fromkeys(members, adding), "Neutron binds a port only to a chassis",
               unless=have_chassis, until=Gate(have_chassis, 300.0),
               needs=(start_of("compute", artifacts.NOVA_UNIT),))
    paths = (artifacts.NOVA_FILES[0], _UNIT_FILE, _PROGRAM, *service_logs.paths(cluster, "nova"))
    service = Service(UNIT, tuple(names_of), paths, Gate(Fact(PROBE), 120.0), needs=(_CHASSIS,))
    wait = Step("compute: wait for the simulated computes", On.FIRST, dict.fromkeys(site.controllers, ()),
                "they all register at once, which takes minutes", unless=are_up,
                until=Gate(are_up, _REGISTERED_S), needs=(restart_of("compute", UNIT),))
    return Contribution(
        files={node: _files(site, cluster.node(node), names) for node, names in names_of.items()},
        services=(service,), steps=(add, wait), probes=(active(PROBE, UNIT, tuple(names_of)),),
        invariants=(Invariant("every simulated compute is up in Nova and has a chassis",
                              All((are_up, have_chassis)),
                              f"read journalctl -u {UNIT} on the computes, then run fournines apply"),))
