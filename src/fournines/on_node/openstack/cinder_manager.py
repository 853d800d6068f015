"""Cinder's volume manager, which also claims uploads to images and deletions of snapshots.

Cinder records in its table ``workers`` which daemon creates or deletes a volume, and cleans up those rows
when that daemon is gone or starts again. It records nothing for these two jobs, so a lost one could not be
told from a slow one.

Installed in /usr/lib/fournines/cinder, which is on the import path of cinder-volume.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from typing import Any

_objects: Any = import_module("cinder.objects")
_Stock: Any = import_module("cinder.volume.manager").VolumeManager


@contextmanager
def _claim(resource: Any) -> Iterator[None]:
    resource.set_worker()
    try:
        yield
    finally:
        resource.unset_worker()


def _is_being_restored(context: Any, volume: Any) -> bool:
    """A volume that is created from a backup keeps its claim while cinder-backup has the work."""
    filters = {"status": "restoring", "restore_volume_id": volume.id}
    return bool(_objects.BackupList.get_all(context, filters=filters).objects)


class VolumeManager(_Stock):  # type: ignore[misc]
    """Cinder's cleanup already knows what to do with a volume that is being uploaded."""

    def copy_volume_to_image(self, context: Any, volume_id: str, image_meta: dict[str, Any]) -> None:
        with _claim(_objects.Volume.get_by_id(context, volume_id)):
            super().copy_volume_to_image(context, volume_id, image_meta)

    def delete_snapshot(self, context: Any, snapshot: Any, unmanage_only: bool = False) -> Any:
        with _claim(snapshot):
            return super().delete_snapshot(context, snapshot, unmanage_only)

    def _do_cleanup(self, ctxt: Any, vo_resource: Any) -> Any:
        """True if the claim stays. A volume's deletion includes its snapshots."""
        if vo_resource.status == "creating" and _is_being_restored(ctxt, vo_resource):
            return False
        is_deletion = isinstance(vo_resource, _objects.Snapshot) and vo_resource.status == "deleting"
        if is_deletion and vo_resource.volume.status != "deleting":
            self._add_to_threadpool(self.delete_snapshot, ctxt, vo_resource)   # the daemon may be starting
            return True
        return super()._do_cleanup(ctxt, vo_resource)
