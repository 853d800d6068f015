"""The preflight's checks on given facts, and its probes with the real tools in a network namespace."""

from __future__ import annotations

import sys
from dataclasses import replace
from ipaddress import IPv4Interface
from pathlib import Path

import pytest

from fournines.api import load
from fournines.blueprint.requests import FileFacts
from fournines.engine.preflight import checks, facts, preflight
from fournines.engine.preflight.checks import GIB
from fournines.engine.preflight.facts import Address, Host, Socket
from fournines.transport.pipe import PipeNode
from fournines.transport.transport import CommandTransport

CLOUD = Path(__file__).parents[2] / "examples" / "cloud.yaml"


def at(address, interface="eth0", **more):
    return Address(IPv4Interface(address), interface, **more)


TUNNEL = at("10.0.53.11/24", "eth1")
OTHERS = (at("198.51.100.11/24", "eth2"), at("172.24.4.11/24", "eth3"))
MANAGEMENT = at("192.168.52.11/24")
GOOD = Host(False, "systemd", "ctl1.example.org", (MANAGEMENT, TUNNEL, *OTHERS), (),
            50 * GIB, 16 * GIB, 0.0, False)


def addresses(*changed):
    return {"addresses": (*changed, *OTHERS)}


def listening(*fields):
    return {"sockets": (Socket(*fields),)}


PROBLEMS = [
    ({"init": "tini"}, "error: systemd is not running"),
    ({"name": "debian"}, "error: its host name is debian"),
    (addresses(TUNNEL), "error: no interface has 192.168.52.11, its address in network management"),
    (addresses(TUNNEL, replace(MANAGEMENT, up=False)), "error: eth0 in network management has no link"),
    (addresses(TUNNEL, at("192.168.52.11/22")), "warning: network management is 192.168.52.0/24, but eth0"),
    (addresses(TUNNEL, replace(MANAGEMENT, dynamic=True)), "warning: the address of eth0"),
    (addresses(TUNNEL, MANAGEMENT, at("192.168.52.101/32")), "error: eth0 already has 192.168.52.101"),
    (addresses(replace(TUNNEL, mtu=1450), MANAGEMENT), "warning: eth1 has MTU 1450"),
    ({"disk": GIB - 1}, "error: /var/lib has less than 1 GiB free"),
    ({"disk": 5 * GIB}, "warning: /var/lib has less than 10 GiB free"),
    ({"memory": 2 * GIB}, "warning: less than 4 GiB of memory"),
    ({"clock": -90.0}, "warning: the clock is 90 s behind"),
    ({"upgrades": True}, "warning: unattended-upgrades is enabled"),
    (listening("tcp", "", 5000, "apache2", 7, "apache2.service"), "error: TCP port 5000 is in use"),
    (listening("tcp", "192.168.52.11", 3306, "mariadbd", 7, "docker-1.scope"), "error: TCP port 3306"),
    (listening("udp", "", 123, "ntpd", 7, "ntpsec.service"), "warning: UDP port 123"),
    ({"sockets": None, "unread": {"sockets": "no ss"}}, "warning: the preflight could not check sockets"),
]


@pytest.fixture(scope="module")
def cloud():
    opened = load(CLOUD)
    return opened.cluster, opened.blueprint_with_placeholders(), opened.ports()


def found(cloud, **changes):
    return [f"{each.severity}: {each.summary}"
            for each in checks.problems(*cloud, cloud[0].node("ctl1"), replace(GOOD, **changes))]


@pytest.mark.parametrize(("changes", "expected"), PROBLEMS)
def test_each_problem_is_found_on_a_new_node_and_blocks_no_deployed_one(cloud, changes, expected):
    (problem,) = found(cloud, **changes)
    assert problem.startswith(expected)
    assert not [each for each in found(cloud, **changes, deployed=True) if each.startswith("error")]


@pytest.mark.parametrize("changes", [
    {}, listening("tcp", "", 22, "sshd", 7, "ssh.service"), listening("udp", "", 5000, "x", 7, "x.service"),
    listening("tcp", "10.9.9.9", 5000, "x", 7, "x.service"),
    listening("tcp", "", 3306, "mariadbd", 7, "mariadb.service"),
    listening("tcp", "", 4369, "epmd", 7, "epmd.service")])
def test_other_ports_and_managed_services_are_fine(cloud, changes):
    assert not found(cloud, **changes)


def test_sockets_of_both_families():
    assert facts.parse_sockets('tcp LISTEN 0 511 *:80 *:* users:(("apache2",pid=9,fd=4),("x",pid=8,fd=4))\n'
                               "tcp LISTEN 0 128 [::]:22 [::]:*\nudp UNCONN 0 0 127.0.0.53%lo:53 0.0.0.0:*\n"
                               "tcp LISTEN 0 50 [::ffff:10.0.0.1]:81 *:*") == (
        Socket("tcp", "", 80, "apache2", 9), Socket("udp", "127.0.0.53", 53), Socket("tcp", "10.0.0.1", 81))


LISTEN_THEN_RUN = ("import os, socket, sys; server = socket.create_server(('192.168.52.21', 5900)); "
                   "server.set_inheritable(True); os.execvp(sys.argv[1], sys.argv[1:])")


@pytest.mark.root
@pytest.mark.tool("ss", "iproute2")
async def test_real_tools_and_an_unreachable_compute(cloud, tool, tmp_path, monkeypatch):
    marker = FileFacts((str(tmp_path / "deployed"),))
    monkeypatch.setitem(facts._FACTS, "deployed", (marker, facts._FACTS["deployed"][1]))
    setup = 'hostname cmp1; ip link set lo up; ip address add 192.168.52.21/23 dev lo; exec "$@"'
    prefix = ("unshare", "--net", "--uts", "sh", "-ec", setup, "sh", sys.executable, "-c", LISTEN_THEN_RUN)
    nodes = {"cmp1": PipeNode(CommandTransport("cmp1", prefix)),
             "cmp2": PipeNode(CommandTransport("cmp2", ("false",)))}
    try:
        new = "\n".join(each.summary for each in await preflight(*cloud, nodes))
        (tmp_path / "deployed").mkdir()
        deployed = await preflight(*cloud, nodes)
    finally:
        for node in nodes.values():
            await node.close()
    for expected in ("cmp1: no interface has 10.0.53.21", "lo is in 192.168.52.0/23", "TCP port 5900"):
        assert expected in new
    for unexpected in ("cmp2", "host name", "clock", "could not check", "no interface has 192"):
        assert unexpected not in new
    assert all(each.severity == "warning" for each in deployed)
