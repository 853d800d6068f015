"""The checks before a restore changes any node."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import closing

from fournines.blueprint.datasets import Dataset
from fournines.blueprint.node_names import name_list
from fournines.blueprint.preconditions import first_entry
from fournines.blueprint.snapshot import Absent, Gone
from fournines.distros import PLATFORMS
from fournines.errors import Refused
from fournines.layers.backup import contents
from fournines.layers.ceph import backup as ceph
from fournines.layers.common.layer import Site
from fournines.operations.backup import progress
from fournines.operations.backup.archive import Archive, Header
from fournines.operations.backup.progress import Phase, Progress
from fournines.operations.nodes import roster
from fournines.operations.operation import Context

MIGRATIONS = {(old, each.release.name): services for each in PLATFORMS
              for old, services in each.release.upgrades_from.items()}
"""For a pair of releases, the services whose schema migrations can go from one to the other in one run."""


def refuse_other_release(header: Header, site: Site) -> None:
    """Raises ``Refused`` unless the cluster's services can use the archive's databases."""
    old, new = header.release, site.release.name
    if old == new:
        return
    if (old, new) not in MIGRATIONS:
        raise Refused(f"the backup is of release {old}, and its databases cannot be migrated to {new}",
                      hint=f"write release: {old} in the cluster file")
    if others := [name for name in contents.services(site.cluster)
                  if name in header.services and name not in MIGRATIONS[old, new]]:
        raise Refused(f"the databases of {name_list(others)} cannot be migrated from {old} to {new}",
                      hint=f"list only {' and '.join(MIGRATIONS[old, new])} under services, or keep release "
                           f"{old}")


def refuse_incomplete(archive: Archive, datasets: Iterable[Dataset]) -> None:
    """A dump may have been cut short before it was checksummed and signed. Raises ``Refused``."""
    for dataset in datasets:
        if dataset.is_complete is not None:
            with closing(archive.pieces(dataset.name)) as pieces:
                if not dataset.is_complete(pieces):
                    raise Refused(f"{archive.path} has only a part of {dataset.title}: the dump is cut short",
                                  hint="use an earlier backup")


def datasets_to_load(header: Header, site: Site) -> tuple[Dataset, ...]:
    """Raises ``Refused`` if the cluster file has no layer for some of the data."""
    known = {each.name for each in site.exchange.datasets}
    if homeless := [title for name, title in header.datasets.items() if name not in known]:
        raise Refused(f"the backup holds {', '.join(homeless)}, which no layer of the cluster file uses",
                      hint="restore with the layers that the backup was taken with, and change them later")
    return tuple(each for each in site.exchange.datasets if each.name in header.datasets)


async def progress_or_blank(context: Context, archive: Archive, *, keeps_ceph: bool = False) -> Progress:
    """How far this archive's restore has come. Raises ``Refused`` if a controller has any other data.

    With ``keeps_ceph``, the nodes are a standby site's, whose Ceph runs already."""
    controllers = context.site.controllers
    traces = [first_entry(f"restore.{each.name}", controllers, each.traces[0], matching=each.traces[1:])
              for each in context.site.exchange.datasets if not (keeps_ceph and each.name == ceph.DATASET)]
    probes = (progress.probe(controllers), *traces)
    snapshot = await context.observe(probes)
    for node in controllers:
        for probe in probes:
            if isinstance(value := snapshot.value(node, probe.name), Absent | Gone):
                raise Refused(f"cannot tell whether {node} holds data: {value}",
                              hint="a restore needs every controller. Bring it back, or remove it from the "
                                   "cluster file")
    ours = {node: each for node, each in snapshot.known(progress.PROBE).items()
            if isinstance(each, Progress) and each.archive == archive.header.id}
    furthest = max(ours.values(), key=lambda each: each.rank,
                   default=Progress(archive.header.id, archive.path.name))
    if furthest.phase is Phase.FINISHED:
        return furthest
    others = [node for node in controllers if node not in ours]
    if found := [f"{node} has {path}" for node in others for probe in traces
                 if (path := snapshot.value(node, probe.name)) != "nothing"]:
        raise Refused("\n".join(("a restore needs blank controllers, and these hold data:", *found)),
                      hint="nothing was changed. Reinstall all controllers first. If some have survived, use "
                           "fournines node replace for the others")
    if others and furthest.begun:
        raise Refused(f"{name_list(others)} lost the data that this restore had already loaded",
                      hint="reinstall all controllers, and restore again")
    if not ours and not keeps_ceph:
        await _refuse_used_arbitrators(context)
    return furthest


async def _refuse_used_arbitrators(context: Context) -> None:
    """They would vote as members of the lost cluster."""
    arbitrators = [node.name for node in context.site.cluster.nodes if node.arbitrator]
    records = (await context.observe((roster.probe(arbitrators),))).known(roster.PROBE) if arbitrators else {}
    if used := [name for name, each in records.items() if isinstance(each, roster.Roster) and each.serial]:
        raise Refused(f"a restore needs blank arbitrators, and these are still members: {name_list(used)}",
                      hint="nothing was changed. Fetch any backup that they store, then reinstall them")
