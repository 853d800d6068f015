"""The work of Designate."""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    DaemonWork,
    Listing,
    sql_list,
)
from fournines.layers.openstack.tenant_work.resources import ZONE

# Designate's producers retry pending zones.
WORK = DaemonWork(listings=(
    Listing(ZONE.name, "designate.zones", f"t.deleted = '0' AND t.status IN {sql_list(ZONE.transitional)}",
            project="t.tenant_id", advice="see journalctl -u designate-worker on the controllers"),))
