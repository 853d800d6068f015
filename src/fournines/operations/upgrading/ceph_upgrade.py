"""The stages of ``upgrade`` that move a built-in Ceph to the release of this version of Fournines."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.blueprint.node_names import name_list
from fournines.distros import ceph as release
from fournines.layers.ceph import backup, keys, trees, upgrade
from fournines.operations.ceph_daemons import HEALTHY_S, Restarts, Running, survey
from fournines.operations.operation import Context, Local, Stage, Steps


def has_begun(context: Context) -> bool:
    """Whether an earlier run stopped in these stages."""
    return Restarts.KEY in context.remembered


async def stages(context: Context) -> list[Stage]:
    """None if there is nothing to move. Raises ``Refused`` unless every server and a quorum answer."""
    ceph = backup.built_in(context.site)
    if ceph is None:
        return []
    if not has_begun(context):   # the upgrade may have cost the quorum, which only its own steps bring back
        running = await survey(context, ceph)
        if reason := why_it_stays(running.trees):
            context.notice(f"Ceph keeps its release: {reason}")
        if reason or _is_upgraded(running):
            return []
    restarts, version = Restarts(ceph, context.remembered), release.lock().version
    context.result["ceph"] = version
    return [
        Steps(f"install Ceph {version} beside the running release",
              upgrade.install(ceph, context.site.cluster.specs.host.mirror)),
        Local("begin with Ceph's daemons, which cannot return to a former major release", restarts.begin),
        Steps("move Ceph's monitors", upgrade.daemons(ceph, "mon")),
        Steps("move Ceph's managers", upgrade.daemons(ceph, "mgr")),
        restarts.hold_data(),
        Steps("move Ceph's OSDs", upgrade.osds(ceph)),
        Steps(f"require Ceph {release.MAJOR}", upgrade.require_release(ceph)),
        *restarts.replace_keys("weak keys", keys.weak),
        restarts.release_data(),
        Steps("finish Ceph's upgrade", upgrade.finish(ceph), HEALTHY_S),
        Local("record that Ceph is upgraded", restarts.end)]


def _is_upgraded(running: Running) -> bool:
    """An OSD whose disk has failed cannot get a new key."""
    in_use = {tree for each in running.trees.values() for tree in each.in_use.values()}
    weak = keys.of_kind(keys.weak(running.cluster.daemon_keys), "osd")
    return (in_use == {release.lock().tree} and running.cluster.osd_release == release.NAME
            and running.cluster.service_cipher == keys.STRONG
            and not any(weak.keys() & set(working) for working in running.osds.values()))


def why_it_stays(found: Mapping[str, trees.Trees]) -> str:
    """Why this version's lock is not for these nodes, or an empty string."""
    own = release.version_of(release.lock().tree)
    if other := [node for node, each in found.items() if each.machine != release.MACHINE]:
        return f"the packages are for {release.MACHINE}, unlike {name_list(other)}"
    if newer := [node for node, each in found.items()
                 if any(release.version_of(tree) > own for tree in each.links.values())]:
        return f"a later version of Fournines has installed a newer one on {name_list(newer)}"
    return ""
