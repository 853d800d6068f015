"""Fail builds that a conductor has lost, with the conductor's own code for a build that fails.

    nova_work.py SERVER:TOKEN...

It takes each claim over first. So one controller settles a build, and if that is interrupted, the claim is
lost again and the next run goes on. The server ends in ERROR, and deleting it frees its volumes.

Installed as /usr/lib/fournines/nova_work.py. It runs as the user nova, with Nova's Python.
"""

from __future__ import annotations

import sys
from importlib import import_module
from typing import Any

from fournines.on_node.openstack import build_claims

REASON = "its conductor was interrupted. Delete this server, and try again."
_FAILED = {"vm_state": "error", "task_state": None}


class Nova:
    """Nova's configuration, objects and conductor."""

    def __init__(self) -> None:
        self._objects: Any = import_module("nova.objects")
        self._objects.register_all()
        import_module("nova.config").parse_args(["nova"])
        self._contexts: Any = import_module("nova.context")
        self._errors: Any = import_module("nova.exception")
        self._conductor = import_module("nova.conductor.manager").ComputeTaskManager()

    def _find(self, kind: Any, context: Any, server: str) -> Any:
        try:
            return kind.get_by_instance_uuid(context, server)
        except self._errors.NotFound:
            return None

    def _find_in_cells(self, context: Any, server: str) -> tuple[Any, Any, Any]:
        """The instance, its cell and a context for that. Its mapping may not name the cell yet."""
        for cell in self._objects.CellMappingList.get_all(context):
            with self._contexts.target_cell(context, cell) as in_cell:
                try:
                    return self._objects.Instance.get_by_uuid(in_cell, server), cell, in_cell
                except self._errors.InstanceNotFound:
                    continue
        return None, None, None

    def _disks_of(self, context: Any, request: Any) -> list[Any]:
        """Its block device mappings as new objects. Nova writes only fields that count as changed."""
        disks = []
        for stored in request.block_device_mappings:
            fields = {name: getattr(stored, name) for name in stored.fields if stored.obj_attr_is_set(name)}
            disks.append(self._objects.BlockDeviceMapping(context, **fields))
        return disks

    def fail(self, server: str) -> str:
        """Go on from wherever the conductor stopped, and return the outcome."""
        objects, context = self._objects, self._contexts.get_admin_context()
        request = self._find(objects.BuildRequest, context, server)
        spec = self._find(objects.RequestSpec, context, server)
        instance, cell, in_cell = self._find_in_cells(context, server)
        error = self._errors.BuildAbortException(instance_uuid=server, reason=REASON)
        if request is not None and instance is None:
            self._conductor._bury_in_cell0(context, spec, error, build_requests=[request],
                                           block_device_mapping=self._disks_of(context, request),
                                           tags=request.tags)
        elif request is not None:
            for disk in objects.BlockDeviceMappingList.get_by_instance_uuid(in_cell, server):
                disk.destroy()   # the conductor may have created only some
            self._conductor._cleanup_build_artifacts(context, error, [instance], [request], [spec],
                                                     self._disks_of(context, request), request.tags,
                                                     {server: cell})
        elif instance is None or instance.vm_state != "building" or instance.host is not None:
            return "it had ended"
        elif getattr(self._find(objects.InstanceMapping, context, server), "cell_mapping", None) is None:
            instance.destroy()   # the API could delete only its build request
            return "its owner had deleted it"
        else:
            self._conductor._set_vm_state_and_notify(in_cell, server, "build_instances", _FAILED, error, spec)
        return "marked as error"


def main(claims: list[str]) -> None:
    """A build that cannot be settled does not hold back the others."""
    nova, problems = Nova(), []
    for claim in claims:
        server, _, token = claim.partition(":")
        try:
            with build_claims.holding() as holder:
                if holder.take_over(server, token):
                    print(f"the lost build of server {server}: {nova.fail(server)}", flush=True)
        except Exception as problem:
            problems.append(f"the lost build of server {server}: {problem!r}")
    if problems:
        sys.exit("\n".join(problems))


if __name__ == "__main__":
    main(sys.argv[1:])
