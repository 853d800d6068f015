"""Before a drill: refuses what cannot run here, and undoes the faults of killed runs."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

from fournines.blueprint.predicate import Evaluation
from fournines.blueprint.reasons import overall
from fournines.cluster.topology import Cluster
from fournines.drills.catalog.cloud import BUILT_IN_CEPH, VOLUME_BACKUPS
from fournines.drills.catalog.instances import RECOVERY
from fournines.drills.clients.endpoints import is_one
from fournines.drills.model.drill import Drill, Target
from fournines.drills.observe.environment import Environment, Health
from fournines.drills.run import actions, racks
from fournines.drills.run.retarget import redirected, refuse_what_makes_no_sense
from fournines.drills.store.writer import RunFolder, armed, broken_by
from fournines.engine.wait import wait_until
from fournines.errors import Refused
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.spec import ApiSpec
from fournines.layers.pacemaker import watchdog

Progress = Callable[[str], None]


def silently(message: str) -> None:
    """Discard a progress message."""


async def wait_until_healthy(env: Environment, within_s: float, progress: Progress,
                             seen: Callable[[Health], None] = lambda health: None) -> Health:
    """Poll until the cluster is healthy, with all checks.

    ``seen`` gets each result, and the last is returned. Raises ``GateTimeout`` with the remaining error.
    """
    polls: list[Health] = []

    async def probe() -> Evaluation:
        health = await env.health(gently=False)
        polls.append(health)
        seen(health)
        return Evaluation(not health.broken, overall(str(next(iter(health.broken), "nothing is wrong"))))

    def tell(wrong: str, waited_s: float) -> None:
        progress(f"waiting up to {within_s:.0f} s until the cluster is healthy: {wrong}")

    await wait_until(probe, "the cluster is healthy", within_s, progress=tell)
    return polls[-1]


def why_not_of(drill: Drill, cluster: Cluster) -> str:
    """Why the drill does not apply to the cluster. Empty if it does."""
    missing = [layer for layer in (drill.layer, drill.then_layer) if layer and layer not in cluster.layers]
    if missing:
        return f"needs the layer {' and '.join(missing)}, which the cluster does not have"
    networks = {name for fault in drill.faults for name in fault.networks}
    if missing := sorted(networks - set(cluster.networks)):
        return f"needs the network {' and '.join(missing)}, which the cluster does not have"
    if drill.pattern and cluster.pattern(drill.layer) != drill.pattern:
        return f"needs an {drill.pattern} {drill.layer} layer"
    if drill.service and drill.service not in _services(cluster):
        return f"needs {drill.service}, which the cluster does not have"
    units = [service.units for service in chosen(cluster) if service.name == drill.service] \
        if "api" in cluster.layers else []
    if units and drill.fault.unit not in units[0]:
        return f"needs {drill.fault.unit}, which the cluster's {drill.service} does not have"
    if drill.fault.target is Target.RACK and not racks.spare_racks(cluster):
        return "needs a rack of several nodes that the cluster can lose"
    if drill.rolling and is_one(cluster, drill.layer):
        return f"is a rolling restart, but the cluster's {drill.layer} is active-passive"
    return ""


def _services(cluster: Cluster) -> set[str]:
    """The cluster's optional services."""
    api = cluster.spec(ApiSpec)
    return {*(api.services if api is not None else ()), *(("qdevice",) if cluster.arbitrated else ()),
            *((BUILT_IN_CEPH,) if cluster.has_own_ceph else ()),
            *((VOLUME_BACKUPS,) if api is not None and api.volume_backups else ()),
            *((RECOVERY,) if cluster.remote_nodes else ()),
            *(("qnetd",) if cluster.arbitrators else ()),
            *(("sbd",) if watchdog.entry(cluster) is not None else ()),
            *(("cache-guard",) if "loadbalancer" in cluster.layers else ()),
            *(("vip-witness",) if len(cluster.controllers) > 2 else ())}


def refuse_what_cannot_be(drill: Drill, env: Environment, named: str = "") -> None:
    """Raises ``Refused`` if the drill can never run here. ``named`` is the value of ``--on``."""
    lacking = drill.needs - env.can
    if lacking:
        raise Refused(f"{drill.name} needs a capability that is missing or not allowed: "
                      f"{', '.join(sorted(lacking))}",
                      hint="containers share the lab host's clock: fournines lab down, then up with "
                           "--own-kernel" if env.made_of else
                           "run it in a lab of the same file (fournines lab up), or list it under drills: "
                           "allow: in the cluster file")
    if why_not := why_not_of(drill, env.cluster):
        raise Refused(f"{drill.name} {why_not}", hint="see 'fournines drill list' for others")
    refuse_what_makes_no_sense(drill, named, env.cluster)
    if env.bmcs and redirected(drill, named, env.cluster).needs_a_lab:
        raise Refused(f"{drill.name} is more than the loss of a node that the cluster can spare",
                      hint="run it in a lab of the same file: fournines lab up")


async def heal_left_behind(env: Environment, runs: Path, progress: Progress = silently) -> tuple[str, ...]:
    """Undo the faults of killed runs below ``runs``, and return the affected nodes.

    Faults of another cluster are only reported. A cluster's lab and its real hosts count as different
    clusters.
    """
    healed = []
    for path, undos in armed(runs).items():
        broken = broken_by(path)
        if broken is not None and broken != (env.cluster.name, bool(env.made_of)):
            name, in_lab = broken
            progress(f"{path.name} was killed, and may have left {'the lab of ' if in_lab else ''}cluster "
                     f"{name} broken")
            continue
        for undo in undos:
            reached = env.powered if actions.is_outside(undo.act) else env.nodes
            if undo.target not in reached:
                raise Refused(f"{path.name} left a fault on {undo.target}, which cannot be undone from here",
                              hint=f"do '{undo}' there yourself, then remove {path / 'undo.json'}")
            progress(f"{undo}: {undo.target}, left behind by {path.name}")
            healed.append(undo.target)
        # Undo all at once, because members may need each other to start.
        await actions.at_once(actions.heal(env, undo) for undo in undos)
        RunFolder(path).disarm()
    return tuple(healed)
