"""The work of Neutron with OVN."""

from __future__ import annotations

from fournines.layers.openstack.tenant_work.description import (
    DaemonWork,
)

# Each worker in the hash ring handles a share of OVN's events, such as that a port is up. Neutron drops one
# after 120 s without a heartbeat. The row must stay: a worker that was only cut off would not add it again.
WORK = DaemonWork(
    heartbeats="SELECT node_uuid, hostname, updated_at, 15 FROM neutron.ovn_hash_ring",
    when_silent="UPDATE neutron.ovn_hash_ring SET updated_at = updated_at - INTERVAL 120 SECOND"
                " WHERE hostname = %(host)s AND updated_at > UTC_TIMESTAMP() - INTERVAL 120 SECOND")
