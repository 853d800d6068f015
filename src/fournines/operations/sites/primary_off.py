"""Proof that the primary site is off, before its standby takes over."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from contextlib import suppress

from fournines.blueprint.node_names import name_list
from fournines.drills.observe.environment import Powered
from fournines.errors import FourninesError, Refused
from fournines.operations.drill.drill_environment import bmcs_of
from fournines.operations.sites.roles import OtherSite


def _switches(primary: OtherSite) -> Mapping[str, Powered]:
    """A lab's machines, or the BMCs of drills and of fencing."""
    if machines := primary.location.machines(primary.opened.cluster).controls:
        return machines
    with suppress(Refused):   # the operator's word then takes their place
        return bmcs_of(primary.opened, primary.opened.store())
    return {}


async def _power(machine: Powered) -> str:
    """Empty if its BMC does not answer."""
    with suppress(FourninesError):
        return await asyncio.to_thread(getattr, machine, "power")
    return ""


async def to_switch_off(primary: OtherSite, *, is_stated: bool) -> dict[str, Powered]:
    """The machines that still have power. Raises ``Refused`` if the primary may serve, or if a node's state
    is unknown and the operator has not stated it."""
    cluster, answering = primary.opened.cluster, primary.answering
    assert cluster.sites is not None
    if 2 * sum(node.name in answering for node in cluster.controllers) > len(cluster.controllers):
        raise Refused(f"the {cluster.sites.own} site is still up: {name_list(answering)} answer",
                      hint=f"run fournines site switch {cluster.sites.other}, which loses no write. If it "
                           "cannot work any more, power it off first")
    switches = _switches(primary)
    powers = dict(zip(switches, await asyncio.gather(*map(_power, switches.values())), strict=True))
    unswitched = [node.name for node in cluster.nodes if not powers.get(node.name)]
    if running := [name for name in unswitched if name in answering]:
        raise Refused(f"these nodes of the primary still run, and no BMC switches them: {name_list(running)}",
                      hint="power them off, so that no instance runs twice")
    if unswitched and not is_stated:
        raise Refused(f"nothing shows that these nodes of the primary are off: {name_list(unswitched)}",
                      hint="only the link to them may be lost. Make sure that they have no power, then add "
                           "--primary-is-off")
    return {name: switches[name] for name, power in powers.items() if power not in ("", "off")}
