"""Replace and wipe Ceph's disks."""

from fournines.operations.ceph import replace_disk, wipe_disk

__all__ = ["replace_disk", "wipe_disk"]
