"""Read an archive for ``restore``."""

from fournines.operations.backup.archive import read_archive

__all__ = ["read_archive"]
