"""services.md: the OpenStack services that a cluster file may name."""

from __future__ import annotations

import markdown
from markdown import table

from fournines.layers.openstack.services import SERVICES, descriptions


def page() -> str:
    """One row for each service and for each of its variants."""
    rows = ((f"`{each.name}`", ", ".join(each.releases), ", ".join(each.needs_layers) or "none",
             str(each.port or "none"),
             each.endpoint.type if each.endpoint else "none",
             ", ".join(database.name for database in each.databases) or "none", ", ".join(each.units),
             f"`{each.config}`") for service in SERVICES for each in descriptions(service.name))
    return markdown.page(
        "OpenStack services", "The values of `layers.api.services`. See [API services](../layers/api.md).",
        table(("service", "releases", "further layers", "port", "catalog type", "databases", "units",
               "configuration"), rows))
