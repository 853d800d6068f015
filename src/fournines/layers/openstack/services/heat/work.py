"""The work of Heat."""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    DaemonWork,
    Listing,
)
from fournines.layers.openstack.tenant_work.resources import STACK

# Heat records the engine of each resource; see heat_stacks.py.
WORK = DaemonWork(
    heartbeats="SELECT engine_id, host, updated_at, report_interval FROM heat.service"
               " WHERE deleted_at IS NULL",
    listings=(Listing(STACK.name, "heat.stack",
                      "t.deleted_at IS NULL AND t.owner_id IS NULL AND t.status = 'IN_PROGRESS'",
                      status="CONCAT(t.action, '_', t.status)", project="t.tenant", slow="TRUE",
                      advice="run heat-manage reset_stack_status ID on a controller"),))
