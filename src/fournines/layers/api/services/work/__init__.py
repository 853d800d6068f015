"""Tenants' resources whose work goes on after the request that asked for it has been answered."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ResourceKind:
    """A kind of resource, and the states in which a daemon works on it. Drills, ``status``, the waits before
    a stop and ``repair`` all read it."""

    name: str
    service_type: str
    """Its service's type in the catalog."""
    path: str
    """Its list with details, below that endpoint."""
    key: str
    """The key of the list in the response."""
    status_field: str
    transitional: tuple[str, ...]
    """The values of that field that end without a further request."""

    def is_transitional(self, status: str) -> bool:
        """Whether a resource with this status waits for a daemon."""
        return status in self.transitional


VOLUME = ResourceKind(
    "volume", "volumev3", "/volumes/detail", "volumes", "status",
    ("creating", "downloading", "uploading", "deleting", "extending", "retyping", "reverting", "backing-up",
     "restoring-backup", "attaching", "detaching"))
SNAPSHOT = ResourceKind("snapshot", "volumev3", "/snapshots/detail", "snapshots", "status",
                        ("creating", "deleting", "backing-up", "restoring"))
BACKUP = ResourceKind("backup", "volumev3", "/backups/detail", "backups", "status",
                      ("creating", "deleting", "restoring"))
IMAGE = ResourceKind("image", "image", "/v2/images", "images", "status", ("saving", "importing"))
SERVER = ResourceKind("server", "compute", "/servers/detail", "servers", "status",
                      ("BUILD", "REBUILD", "REBOOT", "HARD_REBOOT", "RESIZE", "REVERT_RESIZE", "MIGRATING"))
STACK = ResourceKind(
    "stack", "orchestration", "/stacks", "stacks", "stack_status",
    tuple(f"{action}_IN_PROGRESS" for action in ("CREATE", "UPDATE", "DELETE", "ROLLBACK", "SUSPEND",
                                                 "RESUME", "ADOPT", "SNAPSHOT", "CHECK", "RESTORE")))
LOAD_BALANCER = ResourceKind("load balancer", "load-balancer", "/v2/lbaas/loadbalancers", "loadbalancers",
                             "provisioning_status", ("PENDING_CREATE", "PENDING_UPDATE", "PENDING_DELETE"))
ZONE = ResourceKind("zone", "dns", "/v2/zones", "zones", "status", ("PENDING",))
