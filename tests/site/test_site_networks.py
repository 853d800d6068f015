"""Named interfaces, provider networks and routed subnets."""

from __future__ import annotations

import json
import os
import subprocess

import pytest

from fournines.blueprint.snapshot import Snapshot
from fournines.errors import LabError
from fournines.lab.lab import Lab
from fournines.layers.host import interfaces

CHASSIS = "/etc/fournines/ovn-chassis.json"
NAMED = (("10.1.0.0/24}", "10.1.0.0/24, interface: mgmt}"),
         ("gateway: 203.0.113.1}", "gateway: 203.0.113.1, interface: ext}"),
         *((f",\n     external: 203.0.113.{number}", "") for number in (11, 12, 13)))
ROUTED = (("cidr: 10.1.0.0/24", "cidr: 10.1.0.0/24, routed: [10.1.2.0/25]"),
          ("cidr: 10.2.0.0/24", "cidr: 10.2.0.0/24, routed: [10.2.2.0/25]"),
          ("management: 10.1.0.22, tunnel: 10.2.0.22", "management: 10.1.2.22, tunnel: 10.2.2.22"))


def providers(text):
    return "tunnel_network: tunnel", f"tunnel_network: tunnel, provider_networks: {text}"


def test_provider_networks_get_a_bridge_on_the_nodes_with_their_roles(site):
    files = site.files("", *NAMED, ("name: cmp2,", "name: cmp2, interfaces: {physnet2: eno4},"), providers(
        "{physnet2: {interface: bond1, vlans: '100-199,300:310'}, dmz: {interface: eno3, roles: [gateway]}}"))
    gateway, compute = (json.loads(files[node, CHASSIS]) for node in ("ctl1", "cmp2"))
    assert gateway["ports"] == {"br-ex": "ext", "br-physnet2": "bond1", "br-dmz": "eno3"}
    assert gateway["bridges"] == {}
    assert gateway["external_ids"]["ovn-bridge-mappings"] == "external:br-ex,physnet2:br-physnet2,dmz:br-dmz"
    assert compute["ports"] == {"br-physnet2": "eno4"}
    ml2 = files["ctl1", "/etc/neutron/plugins/ml2/ml2_conf.ini"].splitlines()
    assert {"type_drivers = flat,geneve,vlan", "flat_networks = external,physnet2,dmz",
            "network_vlan_ranges = physnet2:100:199,physnet2:300:310,dmz"} <= set(ml2)


def test_every_list_of_allowed_sources_has_the_routed_subnet(site):
    files = site.files("", *ROUTED)
    assert "allow 10.1.2.0/25\n" in files["ctl1", "/etc/chrony/chrony.conf"]
    assert "public_network = 10.1.0.0/24,10.1.2.0/25\n" in files["ctl1", "/etc/ceph/ceph.conf"]
    assert not [key for key, text in files.items() if "10.1.0.0/24" in text and "10.1.2.0/25" not in text]


@pytest.mark.parametrize(("changes", "problem"), [
    ((*ROUTED, ("10.1.0.13", "10.1.2.13")), "controllers and arbitrators must share one subnet"),
    ((*ROUTED, ("10.1.2.22", "10.1.3.22")), "in no subnet of that network"),
    ((*ROUTED, ("10.1.2.22", "10.1.2.127")), "broadcast address"),
    ((*ROUTED, ("10.1.0.21", "10.1.2.22")), "which is management of node cmp1"),
    ((*ROUTED, ("internal: 10.1.0.100", "internal: 10.1.2.100")), "VIP internal"),
    ((*ROUTED, ("[10.1.2.0/25]", "[10.1.2.0/25, 10.2.2.0/24]")), "overlaps"),
    ((*ROUTED, ("[10.1.2.0/25]", "[10.1.2.0]")), "without a prefix length"),
    ((("gateway: 203.0.113.1}", "routed: [10.9.0.0/24]}"),), "floating IPs, which need one subnet"),
    ((("10.1.0.0/24}", "10.1.0.0/24, interface: 'a b'}"),), "not the name of an interface"),
    ((("10.1.0.0/24}", "10.1.0.0/24, interface: a}"), ("host: {}", "host: false")), "needs layer host"),
    ((("name: cmp2,", "name: cmp2, interfaces: {external: a},"),), "cmp2 is not in a network external"),
    ((providers("{tunnel: {interface: a}}"),), "both a network and a provider network"),
    ((providers("{int: {interface: a}}"),), 'provider network "int"'),
    ((providers("{p: {interface: a, vlans: 9-5000}}"),), 'has vlans "9-5000"'),
    ((providers("{p: {roles: [compute]}}"), ("name: cmp1,", "name: cmp1, interfaces: {p: a},")),
     "cmp2 has no interface for network p"),
    ((providers("{p: {interface: a}}"), ("name: cmp1,", "name: cmp1, interfaces: {management: a},")),
     "would take over a of node cmp1"),
])
def test_refusals(site, changes, problem):
    assert problem in site.refusal("", *changes).summary


def test_a_lab_refuses_what_it_cannot_build(site):
    with pytest.raises(LabError, match="routed subnets"):
        Lab(site.open("", *ROUTED).cluster).up()


def test_no_service_starts_before_the_check(site):
    blueprint = site.blueprint("", *NAMED, ("layers:", "layers:\n  firewall: false"))
    behind = {"host: check the interfaces and routes"}
    for step in blueprint.steps:
        behind |= {step.name} if behind & set(step.needs) else set()
    assert {step.name for step in blueprint.steps if ": start " in step.name} <= behind


LINKS = ("ip link add mgmt type veth peer name ext; ip link add tun type veth peer name spare; "
         "for each in mgmt ext tun spare; do ip link set $each up; done; "
         "ip address add 10.1.0.11/24 dev mgmt; ip address add 10.2.0.11/24 dev tun; "
         "ip route add default via 10.1.0.1; ip route add 10.2.2.0/25 via 10.2.0.1")


@pytest.mark.skipif(os.geteuid() != 0, reason="a network namespace needs root")
@pytest.mark.parametrize(("change", "said"), [
    ("true", "are in place"),
    ("ip link set ext down; ip link set ext name other", "there is no interface ext (network external)"),
    ("ip address add 10.9.0.1/24 dev ext", "ext has the address 10.9.0.1"),
    ("ip link add name bridge0 type bridge; ip link set ext master bridge0", "ext is part of bridge0"),
    ("ip address flush dev mgmt", "mgmt does not have the address 10.1.0.11"),
    ("ip route del default", "there is no route to 10.1.2.22"),
    ("ip route del 10.2.2.0/25", "the route to 10.2.2.22 is from 10.1.0.11, not 10.2.0.11"),
])
def test_the_check_reads_real_interfaces_and_routes(site, change, said):
    desired = interfaces.desired(site.open("", *NAMED, *ROUTED).cluster)
    (probe,) = interfaces.probes(desired)
    printed = subprocess.run(["unshare", "--net", "sh", "-ec", f'{LINKS}; {change}; exec "$@"', "sh",
                              *probe.requests["ctl1"].argv],
                             capture_output=True, text=True, check=True).stdout
    snapshot = Snapshot({"ctl1": {probe.name: probe.parse({"stdout": printed})}}, {})
    evaluation = interfaces.connected(desired).evaluate(snapshot, "ctl1")
    assert said in evaluation.because
    assert evaluation.truth is (change == "true")


def test_nodes_may_differ_in_datapath_and_hypervisor(site):
    changes = (("tunnel_network: tunnel", "tunnel_network: tunnel, node_datapaths: {cmp1: userspace}"),
               ("compute: {}", "compute: {node_hypervisors: {cmp1: qemu}}"))
    files = site.files("", *changes)
    assert [(json.loads(files[node, CHASSIS])["datapath"], list(json.loads(files[node, CHASSIS])["bridges"]))
            for node in ("cmp1", "cmp2")] == [("netdev", ["br-geneve"]), ("system", [])]
    assert "virt_type = qemu" in files["cmp1", "/etc/nova/nova-compute.conf"]
    assert "virt_type = kvm" in files["cmp2", "/etc/nova/nova-compute.conf"]
    assert {"cmp1", "cmp2"} & set(site.open("", *changes).hardware()) == {"cmp2"}


@pytest.mark.parametrize("change", [
    ("tunnel_network: tunnel", "tunnel_network: tunnel, node_datapaths: {cmp7: userspace}"),
    ("compute: {}", "compute: {node_hypervisors: {cmp7: qemu}}")])
def test_a_setting_for_an_unknown_node_is_refused(site, change):
    assert "names cmp7" in site.refusal("", change).summary
