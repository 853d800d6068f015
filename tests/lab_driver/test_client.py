from __future__ import annotations

import sys
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path

import pytest

from fournines.cluster.topology import Vip
from fournines.errors import LabError
from fournines.lab.client import client_argv, client_environment, client_hosts
from fournines.lab.paths import Paths
from lab_cluster import small_cluster


def test_proxies_and_another_clouds_variables_are_removed():
    inherited = {"PATH": "/usr/bin", "HOME": "/root", "https_proxy": "p", "ALL_PROXY": "p", "OS_CLOUD": "x"}

    assert client_environment(inherited, {"OS_USERNAME": "admin"}) == {
        "PATH": f"/usr/bin:{Path(sys.executable).parent}", "HOME": "/root", "OS_USERNAME": "admin"}


def test_nodes_and_the_public_fqdn_have_hosts_entries():
    cluster = small_cluster()
    public = Vip("public", IPv4Address("192.168.42.102"), "management", "cloud.example.org")

    lines = client_hosts(replace(cluster, vips={**cluster.vips, "public": public})).splitlines()

    assert {"192.168.42.11 ctl1", "192.168.42.102 cloud.example.org"} <= set(lines)


def test_a_lab_that_is_not_up_is_refused(tmp_path):
    with pytest.raises(LabError, match=r"is not up|needs root"):
        client_argv(small_cluster(), ["true"], Paths(labs=tmp_path))
