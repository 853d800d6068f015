"""Take a running cluster to TLS in stages, each of which is a complete blueprint.

The host layer records on every node which stage has begun. A stage begins only when the one before has ended
healthy on all nodes, so the latest record tells where to continue.
"""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import replace
from typing import TYPE_CHECKING

from fournines.api.context import Opened
from fournines.blueprint.requests import FileFacts, JsonValue, ReadFile
from fournines.blueprint.snapshot import Absent, Gone, Probe, Unreadable
from fournines.cluster.needs import TLS_AUTHORITY
from fournines.cluster.tls.settings import Stage, Tls
from fournines.engine.observe import observe_twice
from fournines.engine.steps.service_steps import STAMPS
from fournines.errors import Refused
from fournines.layers.tls import STAGE_FILE

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore
    from fournines.nodes.node import Node

_BEGUN, _DEPLOYED = "tls.stage", "tls.deployed"
_PURPOSES = {Stage.ACCEPT: "servers accept TLS besides plain text", Stage.USE: "clients switch to TLS",
             Stage.REQUIRE: "servers refuse plain text"}


async def stages(opened: Opened, store: SecretStore, nodes: Mapping[str, Node]) -> list[Opened]:
    """The cluster at each stage that is left. The last is ``opened`` itself. Raises ``Refused``."""
    desired = opened.cluster.tls
    if not desired.apis and store.get(TLS_AUTHORITY) is None:
        return [opened]
    begun = await _begun(nodes)
    earlier = [] if begun is None else route(begun, desired)[:-1]
    return [*(replace(opened, cluster=replace(opened.cluster, tls=tls)) for tls in earlier), opened]


def route(begun: Tls, desired: Tls) -> list[Tls]:
    """The settings to apply in turn, ending with ``desired``. Raises ``Refused`` if that turns TLS off."""
    if begun.apis and not desired.apis:
        raise Refused("the nodes use TLS, which cannot be turned off in a running cluster",
                      hint="write tls: {}, or for clients without TLS tls: {plain_text: accept}")
    if begun.backends and not desired.backends:
        raise Refused("the back ends use TLS, which cannot be turned off in a running cluster",
                      hint="remove backends: false from tls")
    now = replace(desired, apis=min(begun.apis, desired.apis), backends=min(begun.backends, desired.backends))
    unfinished = Stage.OFF < now.apis < desired.apis or Stage.OFF < now.backends < desired.backends
    found = [now] if unfinished or now == desired else []
    while now != desired:
        now = replace(desired, apis=Stage(min(now.apis + 1, desired.apis)),
                      backends=Stage(min(now.backends + 1, desired.backends)))
        found.append(now)
    return found


def describe(stage: Opened) -> str:
    """One line about a stage, for the operator."""
    tls = stage.cluster.tls
    slowest = min(each for each in (tls.apis, tls.backends) if each)
    return f"turning TLS on, stage {slowest.value} of {Stage.REQUIRE.value}: {_PURPOSES[slowest]}"


async def _begun(nodes: Mapping[str, Node]) -> Tls | None:
    """The latest stage on any node, or None if nothing is deployed. Planning reports unreachable nodes."""
    snapshot = await observe_twice(nodes, (
        Probe(_BEGUN, dict.fromkeys(nodes, ReadFile(STAGE_FILE)), _parse_stage),
        Probe(_DEPLOYED, dict.fromkeys(nodes, FileFacts((STAMPS,))),
              lambda reply: isinstance(reply, dict) and reply.get(STAMPS) is not None)))
    begun, deployed = Tls(), False
    for node in nodes:
        stage, has_services = snapshot.value(node, _BEGUN), snapshot.value(node, _DEPLOYED)
        if isinstance(stage, Gone):
            continue
        if not isinstance(stage, Tls) or isinstance(has_services, Absent):
            raise Refused(f"{node}: cannot tell whether TLS is in use: "
                          f"{has_services if isinstance(stage, Tls) else stage}",
                          hint=f"check the node, and remove {STAGE_FILE} there if it is damaged")
        begun = Tls(max(begun.apis, stage.apis), max(begun.backends, stage.backends))
        deployed = deployed or has_services is True
    return begun if deployed or begun.apis else None


def _parse_stage(reply: JsonValue) -> Tls:
    if not isinstance(reply, dict):
        return Tls()
    try:
        apis, backends = base64.b64decode(str(reply["content"])).decode().split()
        return Tls(Stage[apis], Stage[backends])
    except (KeyError, ValueError):
        raise Unreadable(f"{STAGE_FILE} does not name two stages") from None
