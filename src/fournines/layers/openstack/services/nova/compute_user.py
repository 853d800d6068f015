"""The Keystone user of nova-compute, and the policies that let it work without the role admin.

Placement, and Neutron for ports, accept the role service. The rules here add the rest. Each repeats
upstream's default, because oslo.policy cannot extend one.
"""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Cluster
from fournines.layers.common import oslo
from fournines.layers.openstack import settings
from fournines.layers.openstack.service import AgentUser

ROLE = "compute-host"
USER = AgentUser(oslo.COMPUTE_USER, ("service", ROLE))

_ADMIN_OR_COMPUTE = f"rule:admin_only or role:{ROLE}"
_NEUTRON = {
    **dict.fromkeys(("get_network:provider:network_type", "get_network:provider:physical_network",
                     "get_network:provider:segmentation_id", "get_network:segments",
                     "get_port:resource_request"), _ADMIN_OR_COMPUTE),
    "get_floatingip": f"{_ADMIN_OR_COMPUTE} or (role:reader and project_id:%(project_id)s)",
}
# Nova has no user's token when it finishes a deletion or a resize later. Cinder finds another project's
# attachment only for is_admin, so that must grant a compute nothing else.
_CINDER_ADMIN = f"(is_admin:True and not role:{ROLE}) or (role:admin and is_admin_project:True)"
_CINDER = {
    "context_is_admin": f"role:admin or role:{ROLE}",
    "admin_api": _CINDER_ADMIN,
    "admin_or_owner": f"{_CINDER_ADMIN} or project_id:%(project_id)s",
    "volume:attachment_delete": f"rule:xena_system_admin_or_project_member or role:{ROLE}",
}


def files(cluster: Cluster) -> tuple[NodeFile, ...]:
    """oslo.policy reads them when they change, so they belong to no unit."""
    services = settings.spec_of(cluster).services
    if "nova" not in services or oslo.compute_user(cluster) != USER.name:
        return ()
    return tuple(NodeFile(f"/etc/{service}/policy.d/fournines.yaml", oslo.policy_text(rules))
                 for service, rules in (("neutron", _NEUTRON), ("cinder", _CINDER)) if service in services)
