"""Cinder's volume manager, which also claims uploads to images and deletions of snapshots.

Cinder records in its table ``workers`` which daemon creates or deletes a volume, and cleans up those rows
when that daemon is gone or starts again. It records nothing for these two jobs, so a lost one could not be
told from a slow one.

Cinder also keeps the claim of a job that an error has ended, until the daemon restarts. A failover of the
database causes such errors, so a deletion is tried again, and a creation is cleaned up at once.

Installed in /usr/lib/fournines/cinder, which is on the import path of cinder-volume.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from importlib import import_module
from typing import Any

_objects: Any = import_module("cinder.objects")
_Stock: Any = import_module("cinder.volume.manager").VolumeManager
_NotFound: Any = import_module("cinder.exception").NotFound


def _outlasting_failover(job: Callable[[], Any]) -> Any:
    """Run it again after it has lost the database, for up to three minutes."""
    retrying = import_module("oslo_db.api").wrap_db_retry(retry_on_disconnect=True, retry_on_deadlock=True)
    return retrying(job)()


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

    def create_volume(self, context: Any, volume: Any, *arguments: Any, **options: Any) -> Any:
        with self._cleanup_after_error(context, volume):
            return super().create_volume(context, volume, *arguments, **options)

    def create_snapshot(self, context: Any, snapshot: Any) -> Any:
        with self._cleanup_after_error(context, snapshot):
            return super().create_snapshot(context, snapshot)

    def delete_volume(self, context: Any, volume: Any, *arguments: Any, **options: Any) -> Any:
        return _outlasting_failover(partial(super().delete_volume, context, volume, *arguments, **options))

    def delete_snapshot(self, context: Any, snapshot: Any, unmanage_only: bool = False) -> Any:
        return _outlasting_failover(partial(self._delete_snapshot_once, context, snapshot, unmanage_only))

    def _delete_snapshot_once(self, context: Any, snapshot: Any, unmanage_only: bool) -> Any:
        """Cinder would free the quota of a deleted snapshot a second time."""
        with _claim(snapshot):
            try:
                _objects.Snapshot.get_by_id(context.elevated(), snapshot.id)
            except _NotFound:
                return None
            return super().delete_snapshot(context, snapshot, unmanage_only)

    @contextmanager
    def _cleanup_after_error(self, context: Any, resource: Any) -> Iterator[None]:
        """The cleanup does nothing unless this daemon still has the claim, and the status is the same."""
        try:
            yield
        except Exception:
            request = _objects.CleanupRequest(service_id=self.service_id, resource_id=resource.id)
            _outlasting_failover(partial(self.do_cleanup, context.elevated(), request))
            raise

    def _do_cleanup(self, ctxt: Any, vo_resource: Any) -> Any:
        """True if the claim stays. A volume's deletion includes its snapshots."""
        if vo_resource.status == "creating" and _is_being_restored(ctxt, vo_resource):
            return False
        is_deletion = isinstance(vo_resource, _objects.Snapshot) and vo_resource.status == "deleting"
        if is_deletion and vo_resource.volume.status != "deleting":
            self._add_to_threadpool(self.delete_snapshot, ctxt, vo_resource)   # the daemon may be starting
            return True
        return super()._do_cleanup(ctxt, vo_resource)
