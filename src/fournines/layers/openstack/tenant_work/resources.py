"""Tenants' resources whose work goes on after the request that asked for it has been answered."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class ResourceKind:
    """A kind of resource, and the states in which a daemon works on it. Drills, ``status``, the waits before
    a stop and ``repair`` all read it."""

    name: str
    transitional: tuple[str, ...]
    """The states that the API shows and that end without a further request."""


VOLUME = ResourceKind("volume", ("creating", "downloading", "uploading", "deleting", "extending", "retyping",
                                 "reverting", "backing-up", "restoring-backup", "attaching", "detaching"))
SNAPSHOT = ResourceKind("snapshot", ("creating", "deleting", "backing-up", "restoring"))
BACKUP = ResourceKind("backup", ("creating", "deleting", "restoring"))
IMAGE = ResourceKind("image", ("saving", "importing"))
SERVER = ResourceKind("server",
                      ("BUILD", "REBUILD", "REBOOT", "HARD_REBOOT", "RESIZE", "REVERT_RESIZE", "MIGRATING"))
STACK = ResourceKind(
    "stack",
    tuple(f"{action}_IN_PROGRESS" for action in ("CREATE", "UPDATE", "DELETE", "ROLLBACK", "SUSPEND",
                                                 "RESUME", "ADOPT", "SNAPSHOT", "CHECK", "RESTORE")))
LOAD_BALANCER = ResourceKind("load balancer", ("PENDING_CREATE", "PENDING_UPDATE", "PENDING_DELETE"))
ZONE = ResourceKind("zone", ("PENDING",))
