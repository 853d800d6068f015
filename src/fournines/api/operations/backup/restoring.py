"""Restore a cluster from an archive."""

from fournines.operations.backup.restoring import restore

__all__ = ["restore"]
