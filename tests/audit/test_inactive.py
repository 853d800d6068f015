"""Files of programs that no node starts are not evaluated."""

from __future__ import annotations

import pytest

from .planting import cloud

SSH = "Id=ssh.service\nActiveState=active\n"


def asleep(texts: dict[str, str]) -> set[tuple[str, str]]:
    return {(each.file.node, each.program) for each in cloud(texts).asleep}


def test_without_unit_states_every_file_is_evaluated() -> None:
    assert asleep({"nova": "", "haproxy": ""}) == set()


def test_a_program_that_nothing_starts_is_inactive() -> None:
    assert asleep({"nova": "", "units": SSH, "ctl2 nova": "", "ctl2 units": SSH}) == {
        ("ctl1", "nova"), ("ctl2", "nova")}


@pytest.mark.parametrize("unit", [
    "Id=nova-api.service\nActiveState=active\n",
    "Id=openstack-nova-api.service\nActiveState=failed\n",
    "Id=nova-api.service\nActiveState=inactive\nUnitFileState=enabled\n",
    "Id=apache2.service\nActiveState=active\n",    # which may serve the API
    "Id=docker.service\nActiveState=active\n",     # whose containers may run anything
])
def test_a_program_that_may_run_on_one_node_is_active_on_all(unit: str) -> None:
    assert asleep({"nova": "", "units": SSH, "ctl2 nova": "", "ctl2 units": f"{SSH}\n{unit}"}) == set()


def test_an_enabled_program_is_active() -> None:
    texts = {"my.cnf": "", "units": SSH}
    assert asleep(texts) == {("ctl1", "mysql")}
    assert asleep({**texts, "wants-mariadb": ""}) == set()


def test_one_node_without_unit_states_keeps_all_programs_active() -> None:
    assert asleep({"nova": "", "units": SSH, "ctl2 nova": ""}) == set()


@pytest.mark.parametrize("kind", ["nova", "corosync"])
def test_a_program_that_pacemaker_manages_is_active(kind: str) -> None:
    managed = "primitive p_nova ocf:openstack:nova-api\n"
    assert asleep({kind: "", "units": SSH, "crm": managed}) == set()
    assert asleep({"haproxy": "", "units": SSH, "crm": managed}) == {("ctl1", "haproxy")}


def test_a_file_belongs_to_one_program() -> None:
    """An HAProxy file that is named after a service still belongs to HAProxy."""
    haproxy = "Id=haproxy.service\nActiveState=active\n"
    assert asleep({"haproxy-pem": "", "units": SSH}) == {("ctl1", "haproxy")}
    assert asleep({"haproxy-pem": "", "units": haproxy}) == set()
