"""Back up a cluster."""

from fournines.operations.backup.taking import backup

__all__ = ["backup"]
