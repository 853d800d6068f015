"""Finds the nodes that a drill's faults hit, and checks that they can be hit."""

from __future__ import annotations

import asyncio
import time
from collections.abc import Sequence
from dataclasses import replace

from fournines.drills.clients.endpoints import is_one
from fournines.drills.faults.effects import Running
from fournines.drills.faults.injection import injection
from fournines.drills.model.drill import Drill, Fault, Target
from fournines.drills.model.settings import ClientSettings
from fournines.drills.observe import instance_hosts
from fournines.drills.observe.environment import Environment
from fournines.drills.observe.roles import draw, role
from fournines.drills.observe.sampling import Sampling
from fournines.drills.run import actions
from fournines.drills.run.injector import NodeFault
from fournines.errors import DrillError, Refused
from fournines.transport.node import Node

ATTEMPTS = 15
FRESH_S = 1.0   # the greatest age of a sample that identifies the VIP holder


def computes(env: Environment) -> dict[str, Node]:
    """The computes that Pacemaker would fence."""
    return {node.name: env.nodes[node.name] for node in env.cluster.remote_nodes}


class Targets:
    """The targets of one run. ``named`` replaces that of the main fault, and ``seed`` chooses among
    equals. ``rack`` has the nodes of the rack that fails, if one does."""

    def __init__(self, drill: Drill, env: Environment, settings: ClientSettings, samples: Sampling,
                 named: str, seed: int, rack: tuple[str, ...] = ()) -> None:
        self._rack = rack
        self._drill, self._env, self._settings, self._samples = drill, env, settings, samples
        self._fault, self._named, self._seed = drill.fault, named, seed
        self._address = str(env.cluster.service_vip.address)
        self.role = role(drill.fault.target, self._address, drill.fault.unit, named=bool(named),
                         node_role=drill.fault.role)

    async def find(self, fault: Fault | None = None) -> tuple[str, ...]:
        """Retry while the role has no single holder: it may be moving, or a sample may be late."""
        for _ in range(ATTEMPTS - 1):
            found = await self._find(fault)
            if len(found) == 1 or (fault or self._fault).target.is_several:
                return found
            await asyncio.sleep(FRESH_S)
        return await self._find(fault)

    async def _find(self, fault: Fault | None = None, *, hit: str = "") -> tuple[str, ...]:
        """The current targets of ``fault``, or of the main fault. ``hit`` is a node to exclude."""
        holders = self._samples.holders(self._address, time.monotonic() - FRESH_S)
        candidates = [name for name in (fault or self._fault).candidates(self._env.cluster) if name != hit]
        others = tuple(name for name in candidates if hit or name not in holders)
        match (fault or self._fault).target:
            case Target.RACK:
                return self._rack
            case _ if self._named and fault is None:
                return (self._named,)
            case Target.VIP_HOLDER:
                return holders
            case Target.API if is_one(self._env.cluster, "api"):
                return await self._env.find(Target.API, self._settings)
            case Target.ONE | Target.API:
                return draw(candidates, self._seed)
            case Target.INSTANCE_HOST if self._settings.tenant is not None:
                return await instance_hosts.hosts(computes(self._env), self._settings.tenant.server_id)
            case Target.ARBITRATOR:
                return tuple(node.name for node in self._env.cluster.arbitrators)
            case Target.OTHER:
                return draw(others, self._seed)
            case Target.MINORITY | Target.MAJORITY | Target.ALL as several:
                return draw(candidates, self._seed, several.how_many(len(candidates)))
            case target:
                return await self._env.find(target, self._settings)

    def checked(self, found: tuple[str, ...], at_first: Sequence[str], fault: Fault) -> tuple[str, ...]:
        """The targets, if their number is right and they did not change during the baseline."""
        if len(found) != 1 and not fault.target.is_several:
            raise DrillError(f"{self.role.thing} is held by {' and '.join(found) or 'no node'}",
                             hint="exactly one node must hold it: see 'fournines status'")
        if found != tuple(at_first):
            raise DrillError(f"{self.role.thing} moved from {' and '.join(at_first) or 'no node'} to "
                             f"{found[0]} before the fault", hint="see 'fournines status'")
        if missing := [name for name in found
                       if actions.is_outside(fault.inject) and name not in self._env.powered]:
            raise Refused(f"{missing[0]}, {self.role.which}: its power and links cannot be controlled",
                          hint="name its BMC under drills: power: in the cluster file")
        return found

    async def beside(self, target: str) -> tuple[NodeFault, ...]:
        """The simultaneous second fault, on another node than ``target``."""
        fault = self._drill.beside
        if fault is None:
            return ()
        found = await self._find(fault, hit=target)
        if len(found) != 1:
            raise DrillError(f"the second fault has no target ({fault.target.value})",
                             hint="see 'fournines status'")
        return (await self.node_fault(found[0], fault),)

    async def node_fault(self, node: str, fault: Fault, which: str = "") -> NodeFault:
        """The fault on that node. Raises ``DrillError`` if its unit is not running there."""
        resolved = replace(fault, unit=await actions.resolve_unit(self._env, node, fault.unit))
        intervention = injection(resolved, self._env.cluster, node)
        return NodeFault(fault, intervention, await self._serving_unit(resolved, node), which)

    async def _serving_unit(self, fault: Fault, target: str) -> Running | None:
        """The current state of the fault's unit. It must be running, or the effect could not be confirmed."""
        if not fault.unit:
            return None
        seen = await actions.unit_now(self._env, target, fault.unit, fault.program)
        if isinstance(seen, str) or not seen.serves:
            state = seen if isinstance(seen, str) else f"{seen.active}, {len(seen.stopped)} processes stopped"
            raise DrillError(f"{target}: {fault.unit} is not running ({state})",
                             hint="see 'fournines verify'")
        return seen
