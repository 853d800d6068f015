"""The work of Glance, Neutron, Heat, Octavia and Designate."""

from __future__ import annotations

from fournines.layers.api.services.work import IMAGE, LOAD_BALANCER, STACK, ZONE
from fournines.layers.api.services.work.description import (
    INTERRUPTED,
    TOUCH,
    DaemonWork,
    Listing,
    Repair,
    Rule,
    sql_list,
)

# Glance does not record which server has an upload, so a slow one cannot be told from a lost one.
GLANCE = DaemonWork(listings=(
    Listing(IMAGE.name, "glance.images", f"t.deleted = 0 AND t.status IN {sql_list(IMAGE.transitional)}",
            project="t.owner", host="IF(t.status = 'importing', '*', '')", unit="glance-api.service",
            slow=IMAGE.transitional, advice="its owner can delete it, and upload it again"),))

# Each worker in the hash ring handles a share of OVN's events, such as that a port is up. Neutron drops one
# after 120 s without a heartbeat. The row must stay: a worker that was only cut off would not add it again.
NEUTRON_OVN = DaemonWork(
    heartbeats="SELECT node_uuid, hostname, updated_at, 15 FROM neutron.ovn_hash_ring",
    rules=(Rule("Neutron worker", "taken out of the hash ring", "neutron.ovn_hash_ring",
                "t.hostname = %(host)s AND t.updated_at > UTC_TIMESTAMP() - INTERVAL 120 SECOND",
                "updated_at = updated_at - INTERVAL 120 SECOND", key="node_uuid", after_s=20),))

# Heat records the engine of each resource; see heat_stacks.py.
HEAT = DaemonWork(
    heartbeats="SELECT engine_id, host, updated_at, report_interval FROM heat.service"
               " WHERE deleted_at IS NULL",
    listings=(Listing(STACK.name, "heat.stack",
                      "t.deleted_at IS NULL AND t.owner_id IS NULL AND t.status = 'IN_PROGRESS'",
                      status="CONCAT(t.action, '_', t.status)", project="t.tenant", slow=STACK.transitional,
                      advice="run heat-manage reset_stack_status ID on a controller"),))

# The OVN provider works in a thread of the API's worker, and needs less than a second.
_PENDING = f"t.provisioning_status IN {sql_list(LOAD_BALANCER.transitional)}"
_FAILED = f"provisioning_status = 'ERROR', {TOUCH}"
_PARTS = ("member", "health_monitor", "pool", "listener")
OCTAVIA = DaemonWork(
    rules=tuple(Rule(table.replace("_", " "), "marked as ERROR", f"octavia.{table}",
                     f"{_PENDING} AND {INTERRUPTED}", _FAILED,
                     lost_with=("octavia-api.service", "octavia-driver-agent.service"))
                for table in (*_PARTS, "load_balancer")),
    listings=(Listing(LOAD_BALANCER.name, "octavia.load_balancer", _PENDING, status="t.provisioning_status",
                      repairs=(Repair((), "mark as ERROR", _FAILED),)),))

# Designate's producers retry pending zones.
DESIGNATE = DaemonWork(listings=(
    Listing(ZONE.name, "designate.zones", f"t.deleted = '0' AND t.status IN {sql_list(ZONE.transitional)}",
            project="t.tenant_id", advice="see journalctl -u designate-worker on the controllers"),))
