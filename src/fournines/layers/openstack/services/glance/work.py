"""The work of Glance."""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    DaemonWork,
    Listing,
    sql_list,
)
from fournines.layers.openstack.tenant_work.resources import IMAGE

# Glance does not record which server has an upload, so a slow one cannot be told from a lost one.
WORK = DaemonWork(listings=(
    Listing(IMAGE.name, "glance.images", f"t.deleted = 0 AND t.status IN {sql_list(IMAGE.transitional)}",
            project="t.owner", host="IF(t.status = 'importing', '*', '')", unit="glance-api.service",
            slow="TRUE", advice="its owner can delete it, and upload it again"),))
