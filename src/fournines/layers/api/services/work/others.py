"""The work of Glance, Neutron, Heat, Octavia and Designate."""

from __future__ import annotations

from fournines.layers.api.services.work import IMAGE, LOAD_BALANCER, STACK, ZONE
from fournines.layers.api.services.work.description import (
    TOUCH,
    Correction,
    Daemon,
    DaemonWork,
    Listing,
    Repair,
    sql_list,
)

# Glance does not record which server has an upload, so a slow one cannot be told from a lost one.
GLANCE = DaemonWork(listings=(
    Listing(IMAGE.name, "glance.images", f"t.deleted = 0 AND t.status IN {sql_list(IMAGE.transitional)}",
            project="t.owner", host="IF(t.status = 'importing', '*', '')", unit="glance-api.service",
            slow="TRUE", advice="its owner can delete it, and upload it again"),))

# Each worker in the hash ring handles a share of OVN's events, such as that a port is up. Neutron drops one
# after 120 s without a heartbeat. The row must stay: a worker that was only cut off would not add it again.
NEUTRON_OVN = DaemonWork(
    heartbeats="SELECT node_uuid, hostname, updated_at, 15 FROM neutron.ovn_hash_ring",
    when_silent="UPDATE neutron.ovn_hash_ring SET updated_at = updated_at - INTERVAL 120 SECOND"
                " WHERE hostname = %(host)s AND updated_at > UTC_TIMESTAMP() - INTERVAL 120 SECOND")

# Heat records the engine of each resource; see heat_stacks.py.
HEAT = DaemonWork(
    heartbeats="SELECT engine_id, host, updated_at, report_interval FROM heat.service"
               " WHERE deleted_at IS NULL",
    listings=(Listing(STACK.name, "heat.stack",
                      "t.deleted_at IS NULL AND t.owner_id IS NULL AND t.status = 'IN_PROGRESS'",
                      status="CONCAT(t.action, '_', t.status)", project="t.tenant", slow="TRUE",
                      advice="run heat-manage reset_stack_status ID on a controller"),))

# The OVN provider works in a thread of the API's worker. Only an ACTIVE load balancer can be changed, so a
# lost change ends as one that the provider has failed: the innermost part in ERROR, its parents ACTIVE.
_API = (Daemon("octavia-api.service"),)
_PENDING = f"provisioning_status IN {sql_list(LOAD_BALANCER.transitional)}"
_UPDATING = "provisioning_status = 'PENDING_UPDATE'"
_FAILED, _ACTIVE = f"provisioning_status = 'ERROR', {TOUCH}", f"provisioning_status = 'ACTIVE', {TOUCH}"
_OURS = "load_balancer_id = @id"
_POOLS = f"SELECT id FROM octavia.pool WHERE {_OURS}"
_FAIL_PARTS = (
    *(f"UPDATE octavia.{part} SET {_FAILED} WHERE pool_id IN ({_POOLS}) AND {_PENDING}"
      for part in ("member", "health_monitor")),
    *(f"UPDATE octavia.{part} SET {_FAILED} WHERE {_OURS} AND {_PENDING}" for part in ("pool", "listener")))
_RELEASE_PARENTS = (
    f"UPDATE octavia.listener SET {_ACTIVE} WHERE {_OURS} AND {_UPDATING}"
    f" AND EXISTS ({_POOLS} AND {_PENDING})",
    *(f"UPDATE octavia.pool SET {_ACTIVE} WHERE {_OURS} AND {_UPDATING}"
      f" AND id IN (SELECT pool_id FROM octavia.{part} WHERE {_PENDING})"
      for part in ("member", "health_monitor")))
OCTAVIA = DaemonWork(
    listings=(Listing(
        LOAD_BALANCER.name, "octavia.load_balancer", f"t.{_PENDING}", status="t.provisioning_status",
        repairs=(Repair(f"t.{_UPDATING}", "mark as ACTIVE, and the changed part as ERROR", _ACTIVE, _API,
                        further=(*_RELEASE_PARENTS, *_FAIL_PARTS)),
                 Repair(f"NOT t.{_UPDATING}", "mark as ERROR", f"{_FAILED}, operating_status = 'ERROR'", _API,
                        further=_FAIL_PARTS))),),
    # The provider sets the operating status to ERROR when it fails a load balancer itself.
    corrections=(Correction(
        "working load balancers in ERROR, which cannot be changed", "octavia.load_balancer",
        "t.provisioning_status = 'ERROR' AND t.operating_status IN ('ONLINE', 'DEGRADED')", _ACTIVE),))

# Designate's producers retry pending zones.
DESIGNATE = DaemonWork(listings=(
    Listing(ZONE.name, "designate.zones", f"t.deleted = '0' AND t.status IN {sql_list(ZONE.transitional)}",
            project="t.tenant_id", advice="see journalctl -u designate-worker on the controllers"),))
