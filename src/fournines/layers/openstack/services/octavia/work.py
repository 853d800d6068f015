"""The work of Octavia."""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    TOUCH,
    Correction,
    Daemon,
    DaemonWork,
    Listing,
    Repair,
    sql_list,
)
from fournines.layers.openstack.tenant_work.resources import LOAD_BALANCER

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
WORK = DaemonWork(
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
