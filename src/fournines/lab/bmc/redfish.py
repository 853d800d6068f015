"""Redfish responses as values: the part of DSP0266 and the ComputerSystem schema that fence agents use.

One service covers all machines of a lab. Each is a member of ``/redfish/v1/Systems``.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

ROOT = "/redfish/v1"
SYSTEMS = f"{ROOT}/Systems"
RESET = "Actions/ComputerSystem.Reset"


class ResetType(StrEnum):
    """The supported power actions, with the schema's names."""

    ON = "On"
    FORCE_OFF = "ForceOff"
    GRACEFUL_SHUTDOWN = "GracefulShutdown"
    FORCE_RESTART = "ForceRestart"


@dataclass(frozen=True, slots=True)
class Response:
    """An HTTP response."""

    status: int
    data: Mapping[str, object] | None = None
    """The JSON body, or None."""


@dataclass(frozen=True, slots=True)
class Reset:
    """A power action to perform before responding with ``DONE``."""

    node: str
    kind: ResetType


DONE = Response(204)


def system_uri(node: str) -> str:
    """A machine's URI, which ``fence_redfish`` calls ``systems_uri``."""
    return f"{SYSTEMS}/{node}"


def system_of(path: str) -> str:
    """The machine that a request is about, or empty."""
    return path.removeprefix(f"{SYSTEMS}/").partition("/")[0] if path.startswith(f"{SYSTEMS}/") else ""


def is_open(method: str, path: str) -> bool:
    """Whether a request needs no password. Only the service root does not."""
    return method == "GET" and path.rstrip("/") in ("/redfish", ROOT)


def answer(method: str, path: str, body: bytes, power: Mapping[str, str]) -> Response | Reset:
    """Route a request. ``power`` maps each machine to ``on``, ``off``, ``frozen`` or ``starting``. A BMC
    reports the last two as on."""
    path = path.rstrip("/")
    node, _, action = path.removeprefix(f"{SYSTEMS}/").partition("/")
    is_system = path.startswith(f"{SYSTEMS}/") and node in power
    if is_system and action == RESET:
        return _reset(node, body) if method == "POST" else problem(405, "an action requires POST")
    documents: dict[str, dict[str, object]] = {
        "/redfish": {"v1": f"{ROOT}/"}, ROOT: _root(), SYSTEMS: _collection(power)}
    if is_system:
        documents[system_uri(node)] = _system(node, power[node])
    if path not in documents:
        return problem(404, f"there is no {path}")
    if method != "GET":
        return problem(405, "this resource supports only GET")
    return Response(200, documents[path])


def problem(status: int, message: str) -> Response:
    """An error response in the specification's format."""
    return Response(status, {"error": {"code": "Base.1.0.GeneralError", "message": message}})


def _reset(node: str, body: bytes) -> Response | Reset:
    try:
        return Reset(node, ResetType(json.loads(body)["ResetType"]))
    except (ValueError, KeyError, TypeError):
        return problem(400, f"ResetType must be one of {', '.join(ResetType)}")


def _root() -> dict[str, object]:
    return {"@odata.id": f"{ROOT}/", "@odata.type": "#ServiceRoot.v1_5_0.ServiceRoot", "Id": "RootService",
            "Name": "Fournines lab", "RedfishVersion": "1.6.0", "Systems": {"@odata.id": SYSTEMS}}


def _collection(power: Mapping[str, str]) -> dict[str, object]:
    return {"@odata.id": SYSTEMS, "@odata.type": "#ComputerSystemCollection.ComputerSystemCollection",
            "Name": "Machines of the lab", "Members@odata.count": len(power),
            "Members": [{"@odata.id": system_uri(node)} for node in power]}


def _system(node: str, power: str) -> dict[str, object]:
    uri = system_uri(node)
    reset = {"target": f"{uri}/{RESET}", "ResetType@Redfish.AllowableValues": list(ResetType)}
    return {"@odata.id": uri, "@odata.type": "#ComputerSystem.v1_10_0.ComputerSystem", "Id": node,
            "Name": node, "HostName": node, "PowerState": "Off" if power == "off" else "On",
            "Actions": {"#ComputerSystem.Reset": reset}}
