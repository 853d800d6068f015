"""The stages of a rehearsal that compare what an archive holds with what the restored APIs list."""

from __future__ import annotations

import json
from dataclasses import dataclass, field
from typing import NamedTuple

from fournines.blueprint.requests import NODE_PYTHON
from fournines.blueprint.scripts import source
from fournines.layers.openstack import cloud
from fournines.layers.openstack.services import chosen
from fournines.operations.backup.instances import Instances, output
from fournines.operations.operation import Context, Local, Stage


class _Kind(NamedTuple):
    name: str
    path: str
    sql: str


_KINDS = {
    "keystone": _Kind("projects", "/v3/projects", "SELECT id FROM keystone.project WHERE NOT is_domain;"),
    "nova": _Kind("servers", "/v2.1/servers?all_tenants=1",
                  "SELECT uuid FROM nova.instances WHERE deleted = 0 AND hidden IS NOT TRUE"
                  " AND vm_state != 'soft-delete'"
                  " UNION SELECT uuid FROM nova_cell0.instances WHERE deleted = 0;"),
    "cinder": _Kind("volumes", "/v3/{project}/volumes?all_tenants=1",
                    "SELECT id FROM cinder.volumes WHERE deleted = 0;"),
    "neutron": _Kind("networks", "/v2.0/networks?fields=id", "SELECT id FROM neutron.networks;")}


class Count(NamedTuple):
    """Of one kind of resource."""

    in_archive: int
    listed: int
    """Those of them that its API lists."""


@dataclass(slots=True)
class Counts(Instances):
    """What one rehearsal has found."""

    found: dict[str, Count] = field(default_factory=dict)
    _archived: dict[str, set[str]] = field(default_factory=dict)

    def before_nova(self) -> list[Stage]:
        return [Local("count what the archive holds", self._read_databases)]

    def after_nova(self) -> list[Stage]:
        return [Local("log in, and count what the APIs list", self._read_apis)]

    async def _read_databases(self, context: Context) -> None:
        """Before any migration or service has touched them."""
        for service, kind in _KINDS.items():
            if service in context.site.cluster.specs.api.services:
                self._archived[kind.name] = set((await self.query(context, kind.sql)).split())

    async def _read_apis(self, context: Context) -> None:
        site = context.site
        node = site.cluster.controllers[0]
        urls = {_KINDS[each.name].name: each.member_url(site, node) + _KINDS[each.name].path
                for each in chosen(site.cluster) if each.name in _KINDS}
        printed = await output(context, node.name, "list the resources",
                               (*NODE_PYTHON, "-c", source("openstack", "list_resources.py")),
                               json.dumps({"login": cloud.login(site, node), "urls": urls}))
        for kind, ids in json.loads(printed).items():
            self.found[kind] = Count(len(self._archived[kind]), len(self._archived[kind].intersection(ids)))
