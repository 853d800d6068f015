from __future__ import annotations

import json

import pytest

from fournines.lab.bmc.redfish import DONE, Reset, ResetType, Response, answer, is_open, system_uri

POWER = {"ctl1": "on", "ctl2": "off", "ctl3": "frozen"}


def get(path: str) -> Response:
    found = answer("GET", path, b"", POWER)
    assert isinstance(found, Response)
    return found


def post(path: str, **body: object) -> Response | Reset:
    return answer("POST", path, json.dumps(body).encode(), POWER)


def test_an_agent_finds_every_machine_from_the_root() -> None:
    root = get("/redfish/v1").data
    assert root is not None
    systems = get(root["Systems"]["@odata.id"]).data
    assert systems is not None

    members = [member["@odata.id"] for member in systems["Members"]]

    assert members == [system_uri(node) for node in POWER]
    assert {get(uri).data["Id"] for uri in members} == set(POWER)
    assert get("/redfish/v1/").data == root   # as the specification writes it


@pytest.mark.parametrize(("node", "state"), [("ctl1", "On"), ("ctl2", "Off"), ("ctl3", "On")])
def test_a_machine_that_hangs_is_on(node: str, state: str) -> None:
    system = get(system_uri(node))

    assert system.status == 200
    assert system.data is not None
    assert system.data["PowerState"] == state


@pytest.mark.parametrize("kind", list(ResetType))
def test_the_advertised_reset_action_is_accepted(kind: ResetType) -> None:
    system = get(system_uri("ctl2")).data
    assert system is not None
    action = system["Actions"]["#ComputerSystem.Reset"]

    assert kind in action["ResetType@Redfish.AllowableValues"]
    assert post(action["target"], ResetType=kind.value) == Reset("ctl2", kind)
    assert DONE.status == 204


@pytest.mark.parametrize("body", [b"", b"[]", b"{}", b'{"ResetType": "Explode"}', b'{"ResetType": []}',
                                  b"\xff"])
def test_an_unknown_reset_type_is_refused_with_the_valid_ones(body: bytes) -> None:
    found = answer("POST", f"{system_uri('ctl1')}/Actions/ComputerSystem.Reset", body, POWER)

    assert isinstance(found, Response)
    assert found.status == 400
    assert "ForceOff" in str(found.data)


@pytest.mark.parametrize(("method", "path", "status"), [
    ("GET", "/redfish/v1/Systems/ctl9", 404), ("GET", "/redfish/v1/Systems/ctl1/x", 404), ("GET", "/", 404),
    ("GET", "/redfish/v1/Systems/ctl1/Actions/ComputerSystem.Reset", 405),
    ("POST", "/redfish/v1/Systems", 405),
    ("POST", "/redfish/v1/Systems/ctl1", 405), ("POST", "/redfish/v1/Systems/ctl9/Actions/x", 404)])
def test_an_unknown_path_or_method_is_refused(method: str, path: str, status: int) -> None:
    found = answer(method, path, b'{"ResetType": "On"}', POWER)

    assert isinstance(found, Response)
    assert found.status == status


def test_only_the_service_root_needs_no_password() -> None:
    assert is_open("GET", "/redfish/v1/")
    assert not is_open("GET", "/redfish/v1/Systems")
    assert not is_open("POST", "/redfish/v1")
