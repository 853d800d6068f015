"""The preflight's checks of one host. No I/O."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from ipaddress import IPv4Network

from fournines.blueprint.ports import LOOPBACK, Port
from fournines.blueprint.requests import Unit
from fournines.cluster.topology import COMPUTE, CONTROLLER, GATEWAY, Cluster, Node, Vip
from fournines.engine.compile import Blueprint
from fournines.engine.preflight.facts import DATA, Host, Socket
from fournines.findings import Finding, Severity

GIB = 1 << 30
LEAST_DISK, USUAL_DISK = 1 * GIB, 10 * GIB
CONTROLLER_MEMORY, OTHER_MEMORY = 4 * GIB, 1 * GIB
CLOCK_LIMIT_S = 5.0
_DOCUMENTATION = tuple(map(IPv4Network, ("192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24")))   # RFC 5737
_HELPER_UNITS = {"rabbitmq-server": "epmd", "openvswitch-switch": "ovsdb-server"}
_error, _warning = partial(Finding, Severity.ERROR), partial(Finding, Severity.WARNING)


def problems(cluster: Cluster, blueprint: Blueprint, ports: Sequence[Port], node: Node,
             host: Host) -> Iterator[Finding]:
    """A deployed node gets only warnings, about its disk and about unattended upgrades."""
    yield from _disk(node, host)
    if host.upgrades:
        yield _warning("unattended-upgrades is enabled, and can restart services on several nodes at once",
                       "apply turns it off; install updates with fournines upgrade instead")
    if host.deployed:
        return
    yield from _platform(node, host)
    yield from _addresses(cluster, node, host)
    yield from _tenant_networks(cluster, node, host)
    yield from _memory(node, host)
    yield from _clock(host)
    yield from _ports(blueprint, ports, node, host)
    if host.unread:
        yield _warning(f"the preflight could not check {', '.join(host.unread)}",
                       "it needs the packages coreutils, iproute2 and procps",
                       "; ".join(host.unread.values()))


def _platform(node: Node, host: Host) -> Iterator[Finding]:
    """The distribution is checked by every plan, see ``os_release``."""
    if host.init not in (None, "systemd"):
        yield _error("systemd is not running", "boot the host with systemd as its init system")
    if host.name is not None and host.name.partition(".")[0] != node.name:
        yield _error(f"its host name is {host.name}", "check that this is the right machine, then run "
                     f"hostnamectl set-hostname {node.name} on it or correct the cluster file")


def _addresses(cluster: Cluster, node: Node, host: Host) -> Iterator[Finding]:
    if host.addresses is None:
        return
    present = {each.address.ip: each for each in host.addresses}
    for name, address in node.addresses.items():
        found = present.get(address)
        if found is None:
            has = ", ".join(f"{each.address} on {each.interface}" for each in host.addresses
                            if not each.address.is_loopback)
            yield _error(f"no interface has {address}, its address in network {name}",
                         "configure the address on the host, or correct the cluster file", f"it has {has}")
            continue
        if not found.up:
            yield _error(f"{found.interface} in network {name} has no link", "check its cable and switch")
        if found.address.network != (subnet := cluster.networks[name].subnet_of(address)):
            yield _warning(f"network {name} is {subnet}, but {found.interface} is in {found.address.network}",
                           "correct the prefix length in the cluster file or on the host")
        if found.dynamic:
            yield _warning(f"the address of {found.interface} in network {name} is a DHCP lease",
                           "configure it statically, so that it survives an outage of the DHCP server")
    for vip in cluster.vips.values():
        if vip.address in present:
            yield _error(f"{present[vip.address].interface} already has {vip.address}, the VIP {vip.name}",
                         "remove the address and stop whatever manages it, or choose another VIP")


def _tenant_networks(cluster: Cluster, node: Node, host: Host) -> Iterator[Finding]:
    if "ovn" not in cluster.layers or not (node.has(COMPUTE) or node.has(GATEWAY)):
        return
    ovn = cluster.specs.ovn
    tunnel, external, mtu = ovn.tunnel_network, ovn.external_network, ovn.mtu
    for each in host.addresses or ():
        if each.address.ip == node.addresses.get(tunnel) and each.mtu < mtu:
            yield _warning(f"{each.interface} has MTU {each.mtu}, but layer ovn has mtu {mtu}",
                           "raise the interface's MTU or lower the setting, or large packets will be lost")
    cidr = cluster.networks[external].cidr
    if node.has(GATEWAY) and any(map(cidr.overlaps, _DOCUMENTATION)):
        yield _warning(f"network {external} is {cidr}, which is reserved for examples",
                       "write the subnet of your floating IPs")


def _disk(node: Node, host: Host) -> Iterator[Finding]:
    if host.disk is None or host.disk >= (LEAST_DISK if node.arbitrator else USUAL_DISK):
        return
    limit = LEAST_DISK if host.disk < LEAST_DISK else USUAL_DISK
    finding = _error if limit == LEAST_DISK and not host.deployed else _warning
    yield finding(f"{DATA} has less than {limit // GIB} GiB free", "free or add space for packages and data")


def _memory(node: Node, host: Host) -> Iterator[Finding]:
    desired = CONTROLLER_MEMORY if node.has(CONTROLLER) else OTHER_MEMORY
    if host.memory is not None and host.memory < desired and not node.arbitrator:
        yield _warning(f"less than {desired // GIB} GiB of memory is available",
                       "add memory or stop other programs: swapping causes false failovers")


def _clock(host: Host) -> Iterator[Finding]:
    if host.clock is not None and abs(host.clock) > CLOCK_LIMIT_S:
        side = "ahead of" if host.clock > 0 else "behind"
        yield _warning(f"the clock is {abs(host.clock):.0f} s {side} this machine's",
                       "correct the wrong one: apt and TLS refuse signatures from the future")


def _ports(blueprint: Blueprint, ports: Sequence[Port], node: Node, host: Host) -> Iterator[Finding]:
    """A service that apply manages may be running already, such as a MariaDB with data to keep."""
    conflicts = {socket: port for port in ports for socket in host.sockets or ()
                 if _takes(socket, port, node)}
    managed = _managed(blueprint, node) if conflicts else set()
    for socket, port in conflicts.items():
        if socket.unit.removesuffix(".service").partition("@")[0] in managed:
            continue
        # apt replaces other time servers with chrony, and the kernel and systemd hold sockets for others.
        certain = socket.protocol == "tcp" and socket.pid > 1 and socket.unit and not port.last
        holder = f"{socket.process or 'the kernel'}{f' ({socket.unit})' if socket.unit else ''}"
        yield (_error if certain else _warning)(
            f"{socket.protocol.upper()} port {socket.port} is in use by {holder}",
            "stop and disable it, so that the cluster can use the port")


def _takes(socket: Socket, port: Port, node: Node) -> bool:
    if socket.protocol != port.protocol or not port.number <= socket.port <= (port.last or port.number):
        return False
    address = (port.at.address if isinstance(port.at, Vip) else "127.0.0.1" if port.at == LOOPBACK
               else node.addresses.get(port.at))
    return socket.address in ("", str(address)) and any(each.name == node.name for each in port.nodes)


def _managed(blueprint: Blueprint, node: Node) -> set[str]:
    """The services that apply controls or installs on the node. Debian names most after their package."""
    names = {request.unit for step in blueprint.steps for request in step.do.get(node.name, ())
             if isinstance(request, Unit) and request.unit} | {*blueprint.packages[node.name]}
    names |= {unit for package, unit in _HELPER_UNITS.items() if package in names}
    return {name.removesuffix(suffix) for name in names for suffix in (".service", "-server")}
