"""The files of Open vSwitch and ovn-controller, on each compute and gateway."""

from __future__ import annotations

import json

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.cluster import sizes
from fournines.cluster.topology import COMPUTE, GATEWAY, Cluster, Node
from fournines.formats import systemd
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site
from fournines.layers.ovn.central import OVN_CTL, drop_in, drop_in_path
from fournines.layers.ovn.spec import OvnSpec

CONTROLLER_UNIT = "ovn-controller.service"
SETUP_UNIT = "fournines-ovn-chassis.service"
SYSTEM_ID = "/etc/openvswitch/system-id.conf"
SETUP_FILES = ("/usr/lib/fournines/ovn_chassis.py", "/etc/fournines/ovn-chassis.json",
               f"/etc/systemd/system/{SETUP_UNIT}")
HOLD_ARP = "/usr/lib/fournines/hold_arp.py"
AS_GATEWAY = "enable-chassis-as-gw"
_DELETE_TUNNELS = (f"systemctl is-active --quiet {CONTROLLER_UNIT} || "
                   "ovs-vsctl --bare --columns=name find Port 'external_ids:ovn-chassis-id!=none' | "
                   "xargs -r -n 1 ovs-vsctl --no-wait del-port")
_VSCTL = ("/usr/bin/ovs-vsctl", "--no-wait", "--timeout=5")
_KEEP_FLOWS = "ovn-ofctrl-wait-before-clear"
_STOP = (OVN_CTL, "stop_controller", "--no-monitor")
# A gateway that shuts down deletes its chassis, which moves its routers sooner than BFD would.
_STOP_GATEWAY = ("/bin/sh", "-c", '[ "$(systemctl is-system-running)" = stopping ] && exec "$@"; '
                 'exec "$@" --restart', "sh", *_STOP)
_EXTERNAL_BRIDGE, _TUNNEL_BRIDGE = BRIDGES = backends.EXTERNAL_BRIDGE, "br-geneve"


def nodes(cluster: Cluster) -> tuple[Node, ...]:
    """The nodes that are a chassis."""
    return cluster.with_role(COMPUTE, GATEWAY)


def files(site: Site, spec: OvnSpec, node: Node) -> tuple[NodeFile, ...]:
    """The chassis is named after its node, so that ``ovn-sbctl show`` is readable."""
    program, settings, unit = SETUP_FILES
    return (
        NodeFile(SYSTEM_ID, f"{node.name}\n".encode()),
        script("ovn", program),
        NodeFile(settings, (json.dumps(_settings(site.cluster, spec, node), indent=1) + "\n").encode()),
        NodeFile(unit, systemd.emit(_setup_unit(site.cluster, node, (program, settings))).encode()),
        _controller_drop_in(site, node),
        _switch_drop_in(node),
        *((script("ovn", HOLD_ARP),) if other_gateways(site.cluster, node) else ()),
        *(tls.of_chassis(node).files(site, node) if site.cluster.tls.backends else ()),
    )


def other_gateways(cluster: Cluster, node: Node) -> list[str]:
    """None for a node that is no gateway."""
    return [each.name for each in cluster.with_role(GATEWAY) if node.has(GATEWAY) and each != node]


def _controller_drop_in(site: Site, node: Node) -> NodeFile:
    """Without ``--restart``, ovn-controller deletes its chassis, tunnels and port bindings when it stops.
    Its next start leaves the flows in the switch until it has computed all of them again."""
    wait_ms = sizes.OVN_KEEP_FLOWS_MS.of(site.cluster)
    keep_flows = (*_VSCTL, "set", "Open_vSwitch", ".", f"external_ids:{_KEEP_FLOWS}={wait_ms}")
    commands: dict[str, tuple[str, ...]] = {"ExecStopPost": keep_flows}
    if others := other_gateways(site.cluster, node):
        commands["ExecStartPre"] = (HOLD_ARP, "hold", "--at-first-start")
        commands["ExecStartPost"] = ("/usr/bin/setsid", "--fork", HOLD_ARP, "release", *others)
    return drop_in(site, CONTROLLER_UNIT, after=SETUP_UNIT,
                   stop=_STOP_GATEWAY if node.has(GATEWAY) else (*_STOP, "--restart"),
                   further={key: "-" + systemd.command(command) for key, command in commands.items()})


def _switch_drop_in(node: Node) -> NodeFile:
    """A switch that starts has no flows, so ovn-controller must not wait before it installs them.

    It also answers BFD on the tunnels in its database at once, and the other chassis then send to a gateway
    that has no flows yet. ovn-controller creates the tunnels again along with its flows."""
    commands: list[tuple[str, ...]] = [(*_VSCTL, "remove", "Open_vSwitch", ".", "external_ids", _KEEP_FLOWS)]
    if node.has(GATEWAY):
        commands.append(("/bin/sh", "-c", _DELETE_TUNNELS))
    service = {"ExecStartPre": ["-" + systemd.command(command) for command in commands]}
    return NodeFile(drop_in_path("ovs-vswitchd.service"),
                    systemd.emit(systemd.document({"Service": service})).encode())


def gateway_options(cluster: Cluster, node: Node) -> str:
    """``ovn-cms-options`` of a gateway that takes routers."""
    zone = backends.availability_zone(cluster, node)
    return f"{AS_GATEWAY},availability-zones={zone}" if zone else AS_GATEWAY


def _settings(cluster: Cluster, spec: OvnSpec, node: Node) -> dict[str, object]:
    userspace, gateway = spec.datapath_of(node.name) == "userspace", node.has(GATEWAY)
    external = any(map(node.has, spec.external_roles))
    datapath = "netdev" if userspace else "system"
    # The userspace datapath can only terminate a tunnel at an address that is on one of its bridges.
    bridges = {**({_EXTERNAL_BRIDGE: spec.external_network} if external else {}),
               **({_TUNNEL_BRIDGE: spec.tunnel_network} if userspace else {})}
    by_address = {bridge: network for bridge, network in bridges.items() if network in node.addresses}
    ports = cluster.switch_ports(node)
    providers = {name: f"br-{name}" for name in spec.provider_networks if name in ports}
    mappings = {**({backends.PHYSICAL_NETWORK: _EXTERNAL_BRIDGE} if external else {}), **providers}
    by_name = {**{bridge: ports[network] for bridge, network in bridges.items() if bridge not in by_address},
               **{bridge: ports[name] for name, bridge in providers.items()}}
    return {
        "datapath": datapath,
        "external_ids": {
            "hostname": node.name,
            "ovn-remote": backends.chassis_remotes(cluster, node),
            "ovn-remote-probe-interval": str(sizes.OVN_PROBE_MS.of(cluster)),
            "ovn-encap-type": "geneve",
            "ovn-encap-ip": str(node.addresses[spec.tunnel_network]),
            "ovn-bridge-datapath-type": datapath,
            "ovn-bridge-mappings": ",".join(f"{name}:{bridge}" for name, bridge in mappings.items()),
            "ovn-cms-options": gateway_options(cluster, node) if gateway else "",
        },
        # Virtual interfaces hand over packets with unfinished checksums. Without this, TCP hangs.
        "other_config": {"userspace-tso-enable": "true"} if userspace else {},
        # os-vif and the metadata agent connect here.
        "manager": f"ptcp:{backends.OVSDB_LOCAL_PORT}:127.0.0.1" if node.has(COMPUTE) else "",
        "bridges": {bridge: _with_prefix(cluster, node, network) for bridge, network in by_address.items()},
        **({"ports": by_name} if by_name else {}),
    }


def _with_prefix(cluster: Cluster, node: Node, network: str) -> str:
    address = node.addresses[network]
    return f"{address}/{cluster.networks[network].subnet_of(address).prefixlen}"


def _setup_unit(cluster: Cluster, node: Node, command: tuple[str, ...]) -> systemd.Document:
    """It runs at every boot, because the host's network configuration puts addresses back on interfaces.

    ovn-controller takes its certificate from Open vSwitch's SSL table, which needs no restart."""
    switch, identity = cluster.platform.distribution.layout.openvswitch_unit, tls.of_chassis(node)
    set_ssl = ("/usr/bin/ovs-vsctl", "--timeout=60", "set-ssl",
               identity.key, identity.certificate, identity.ca)
    return systemd.document({
        "Unit": {"Description": "Configure Open vSwitch as an OVN chassis",
                 "After": f"network-online.target {switch}", "Wants": "network-online.target",
                 "Requires": switch, "StartLimitIntervalSec": 0},
        "Service": {"Type": "oneshot", "RemainAfterExit": True, "ExecStart": systemd.command(command),
                    **({"ExecStartPre": systemd.command(set_ssl)} if backends.uses_tls(cluster) else {}),
                    "Restart": "on-failure", "RestartSec": 5},
        "Install": {"WantedBy": "multi-user.target"},
    })
