"""A gateway's ruleset in a network namespace with an interface for each network."""

from __future__ import annotations

import os
import shutil
import subprocess
import uuid
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from firewall_cluster import with_firewall
from fournines.engine.compile import Blueprint
from fournines.lab.network.bridges import fabric_socket
from fournines.layers import nftables
from fournines.layers.nftables import lockout
from fournines.operations.context import open_cluster
from tls_cluster import EXAMPLES

pytestmark = [pytest.mark.root, pytest.mark.skipif(not shutil.which("nft"), reason="needs nftables")]

OWN = {"management": "192.168.52.11", "public": "198.51.100.11", "tunnel": "10.0.53.11",
       "br-ex": "172.24.4.11"}
PUBLIC_VIP, TENANT, OPERATOR, RACK = "198.51.100.10", "172.24.4.150", "203.0.113.7", "192.168.60.22"
PEER, PEER_TUNNEL, GENEVE, SOUTHBOUND = "192.168.52.12", "10.0.53.12", 6081, 16642


def blueprint_of(folder: Path, settings: str, edition: int | None = None) -> Blueprint:
    """cmp2 is in a routed rack."""
    text = with_firewall((EXAMPLES / "cloud.yaml").read_text(), settings).replace("192.168.52.22", RACK)
    (folder / "cluster.yaml").write_text(text.replace("52.0/24}", "52.0/24, routed: [192.168.60.0/24]}"))
    return open_cluster(folder / "cluster.yaml", edition).blueprint_with_placeholders()


class Gateway:
    """Each interface leads to a namespace of its own. The default route is through the external network."""

    def __init__(self, stack: ExitStack, blueprint: Blueprint) -> None:
        self.stack, self.names = stack, {each: f"fw-{uuid.uuid4().hex[:8]}" for each in ("node", *OWN)}
        for name in self.names.values():
            subprocess.run(["ip", "netns", "add", name], check=True)
            stack.callback(subprocess.run, ["ip", "netns", "delete", name], check=True)
        for link, address in OWN.items():
            self.run("node", "ip", "-batch", "-", stdin=(
                f"link add {link} address 02:00:00:00:00:01 type veth peer wire netns {self.names[link]}\n"
                f"address add {address}/24 dev {link}\nlink set {link} up\n"))
            self.run(link, "ip", "-batch", "-", stdin=(
                "link set lo up\nlink set wire up\n"
                "neighbor add 169.254.0.1 lladdr 02:00:00:00:00:01 dev wire\n"
                "route add default via 169.254.0.1 dev wire onlink\n"))
        self.run("node", "ip", "-batch", "-", stdin=(
            f"link set lo up\naddress add {PUBLIC_VIP}/24 dev public\nroute add default via 172.24.4.1\n"))
        self.run("node", "sh", "-c", "echo 0 | tee /proc/sys/net/ipv4/conf/*/rp_filter")
        rules = next(item.content for item in blueprint.files["ctl1"] if item.path == nftables.RULESET)
        self.run("node", "nft", "--file", "-", stdin=rules.decode() + (
            "table inet after { chain input { type filter hook input priority 9; ip protocol { tcp, udp } "
            "counter drop; }; }\n"))

    def run(self, where: str, *argv: str, stdin: str = "", **env: str) -> str:
        return subprocess.run(["ip", "netns", "exec", self.names[where], *argv], input=stdin, check=True,
                              text=True, stdout=subprocess.PIPE, env={**os.environ, **env}).stdout

    def counted(self, table: str) -> int:
        words = self.run("node", "nft", "list", "table", "inet", table).split()
        return sum(int(words[index + 1]) for index, word in enumerate(words) if word == "packets")

    def accepts(self, link: str, source: str, target: str, port: int, *, udp: bool = False) -> bool:
        """Every packet is counted by one of the two tables, so no timeout decides the result."""
        passed, dropped = self.counted("after"), self.counted("fournines")
        self.run(link, "ip", "address", "replace", source, "dev", "wire")
        if udp:
            self.run(link, "bash", "-c", f"ip route replace default via 169.254.0.1 dev wire onlink "
                                         f"src {source}; echo >/dev/udp/{target}/{port}")
        else:
            with fabric_socket(Path("/run/netns", self.names[link])) as client:
                client.bind((source, 0))
                client.setblocking(False)
                client.connect_ex((target, port))
        for _ in range(200):
            if (is_passed := self.counted("after") > passed) or self.counted("fournines") > dropped:
                return is_passed
        raise AssertionError(f"the packet from {source} to {target} was lost")


@pytest.fixture(scope="module")
def blueprint(tmp_path_factory: pytest.TempPathFactory) -> Blueprint:
    return blueprint_of(tmp_path_factory.mktemp("firewall"), f"{{external_clients: [{OPERATOR}]}}")


@pytest.fixture(scope="module")
def gateway(blueprint: Blueprint) -> Iterator[Gateway]:
    with ExitStack() as stack:
        yield Gateway(stack, blueprint)


@pytest.mark.parametrize(("source", "network", "port", "udp"), [
    (PEER, "management", SOUTHBOUND, False), (PEER_TUNNEL, "tunnel", GENEVE, True)])
def test_an_address_counts_only_in_its_own_network(gateway: Gateway, source, network, port, udp) -> None:
    assert {(link, target) for link in OWN for target in {OWN[network], OWN[link]}
            if gateway.accepts(link, source, target, port, udp=udp)} == {(network, OWN[network])}


def test_a_routed_rack_is_admitted_although_the_route_back_differs(gateway: Gateway) -> None:
    assert [link for link in OWN if gateway.accepts(link, RACK, OWN["management"], 5671)] == ["management"]


def test_the_public_endpoints_are_open_on_every_interface(gateway: Gateway) -> None:
    assert all(gateway.accepts(link, "203.0.113.99", PUBLIC_VIP, 5000) for link in ("public", "br-ex"))


def test_only_listed_hosts_connect_through_the_external_network(gateway: Gateway) -> None:
    for target in (OWN["br-ex"], OWN["management"]):
        assert not any(gateway.accepts("br-ex", TENANT, target, port) for port in (22, 9100))
        assert gateway.accepts("br-ex", OPERATOR, target, 22)
    assert gateway.accepts("management", "203.0.113.99", OWN["management"], 22)
    assert [gateway.accepts("br-ex", TENANT, OWN["br-ex"], port, udp=True)
            for port in (161, 8125, 40000)] == [False, False, True]


def test_a_deployed_cloud_s_external_network_stays_open_until_its_file_decides(tmp_path: Path) -> None:
    with ExitStack() as stack:
        gateway = Gateway(stack, blueprint_of(tmp_path, "{}", edition=0))
        assert gateway.accepts("br-ex", TENANT, OWN["br-ex"], 22)
        assert not gateway.accepts("br-ex", PEER_TUNNEL, OWN["br-ex"], GENEVE, udp=True)


@pytest.mark.parametrize(("client", "server", "is_locked_out"), [
    ("192.168.52.200", "management", False), ("192.168.52.200", "br-ex", True),
    ("203.0.113.99", "br-ex", True), (OPERATOR, "br-ex", False)])
def test_apply_notices_that_it_would_lock_itself_out(gateway: Gateway, blueprint: Blueprint, client, server,
                                                     is_locked_out) -> None:
    probe = next(each for each in blueprint.probes if each.name == lockout.PROBE)
    printed = gateway.run("node", "sh", "-c", 'env -u SSH_CONNECTION "$@"; :', "sh",
                          *probe.requests["ctl1"].argv, SSH_CONNECTION=f"{client} 50000 {OWN[server]} 22")
    assert (probe.parse({"stdout": printed}) == client) is is_locked_out
