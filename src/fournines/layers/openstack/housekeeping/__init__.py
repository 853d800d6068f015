"""What keeps the controllers in order besides the services themselves."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Contribution
from fournines.layers.common.layer import Site
from fournines.layers.openstack.housekeeping import api_records, outside_servers, purge, scratch_room
from fournines.layers.openstack.services.glance import public_images
from fournines.layers.openstack.services.neutron import name_servers
from fournines.layers.openstack.services.nova import unused_units
from fournines.layers.openstack.tenant_work import facts, pauses, watchdog


def added(site: Site, part: Contribution) -> Contribution:
    """The layer's contribution with that of each module here."""
    for module in (purge, unused_units, name_servers, api_records, facts, watchdog, pauses,
                   scratch_room, outside_servers, public_images):
        more = module.contribute(site)
        part = replace(
            part, files={node: (*files, *more.files.get(node, ())) for node, files in part.files.items()},
            services=(*part.services, *more.services), steps=(*part.steps, *more.steps),
            probes=(*part.probes, *more.probes), invariants=(*part.invariants, *more.invariants),
            checks=(*part.checks, *more.checks), pauses={**part.pauses, **more.pauses},
            stuck=(*part.stuck, *more.stuck))
    return part
