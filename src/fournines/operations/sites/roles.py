"""What the operations on two sites share: the other site's state, and the steps that change a site's role."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import Run, WriteFile
from fournines.blueprint.steps import On, Step
from fournines.cluster.topology import Sites
from fournines.engine import os_release
from fournines.engine.observe import observe_twice
from fournines.errors import Refused
from fournines.layers.ceph import health, procedures, standby, topology
from fournines.on_node.ceph.site_record import RECORD, Record
from fournines.operations.connection import Location, connected
from fournines.operations.context import Opened
from fournines.operations.operation import Context
from fournines.operations.record import primary_site

_ANSWER_S = 120.0   # a busy site must not pass for a lost one, to which no connection succeeds at all


@dataclass(frozen=True, slots=True)
class OtherSite:
    """As it is now."""

    opened: Opened
    location: Location
    gone: Mapping[str, object]
    """Its nodes that do not answer."""
    record: Record | None

    @property
    def answering(self) -> list[str]:
        """Its other nodes."""
        return [node.name for node in self.opened.cluster.nodes if node.name not in self.gone]


def sites_of(context: Context) -> Sites:
    """``Opened.at_site`` has made sure that there are two."""
    assert context.opened.cluster.sites is not None
    return context.opened.cluster.sites


async def own_record(context: Context) -> Record:
    """Raises ``Refused`` if the site has none."""
    if (record := await primary_site.read(context.opened.cluster, context.nodes)) is None:
        raise Refused(f"no controller of the {sites_of(context).own} site answers with a record of its role",
                      hint="check SSH. A new site gets its record from fournines apply")
    return record


async def other_site(context: Context) -> OtherSite:
    """Ask all its nodes."""
    opened = context.opened.at_site(sites_of(context).other)
    location = opened.locate(context.location.via, getattr(context.location, "ssh_config", None))
    async with connected(location, opened.cluster) as nodes:
        seen = await observe_twice(nodes, (os_release.probe(tuple(nodes)),), timeout_s=_ANSWER_S)
        controllers = [node.name for node in opened.cluster.controllers]
        is_lost = set(controllers) <= set(seen.gone)
        record = None if is_lost else await primary_site.read(opened.cluster, nodes)
    return OtherSite(opened, location, dict(seen.gone), record)


def in_ceph(context: Context, name: str, why: str, request: Run) -> Work:
    """A step for any one monitor's node."""
    monitors = topology.monitors(context.opened.cluster)
    return Work((Step(f"ceph: {name}", On.FIRST, dict.fromkeys(monitors, (request,)), why,
                      only_if=health.IN_QUORUM, refusal=procedures.NO_QUORUM),))


def on_images(context: Context, command: str, name: str, why: str) -> Work:
    """A command of ``site_roles.py`` that visits every image."""
    request = standby.command(standby.ROLES, command, timeout_s=standby.ALL_IMAGES_S)
    return in_ceph(context, name, why, request)


def recording(context: Context, record: Record) -> Work:
    """Ceph gets it first, because the other site reads that copy."""
    what = f"record that the {record.primary} site is the primary"
    controllers = [node.name for node in context.opened.cluster.controllers]
    on_nodes = Step(f"host: {what}", On.EACH,
                    dict.fromkeys(controllers, (WriteFile(RECORD, record.as_json().encode()),)),
                    "a controller reads it at its boot")
    return in_ceph(context, what, "the other site's controllers read it at their boot",
                   standby.command(standby.ROLES, "record", stdin=record.as_json())).then(Work((on_nodes,)))
