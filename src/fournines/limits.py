"""How large an input may be. docs/reference/input-limits.md shows every value.

Each limit is above what a site has, and low enough that a wrong file is refused in seconds.
"""

from __future__ import annotations

MIB = 1 << 20

YAML_BYTES = MIB   # a cluster file of several thousand nodes
YAML_DEPTH = 20
YAML_VALUES = 100_000
YAML_CHARACTERS = 16_000_000   # with aliases expanded

TEXT_BYTES = 4 * MIB

INVENTORY_FILES = 10_000
INVENTORY_HOSTS = 5000
INVENTORY_GROUPS = 5000
INVENTORY_ENTRIES = 500_000   # hosts and their own variables, each time that they are named
INVENTORY_VARIABLES = 10_000_000   # each counted for every host that has it

AUDIT_FILE_BYTES = 16 * MIB
AUDIT_FILE_LINES = 400_000
AUDIT_FILE_WORDS = 2_000_000   # a sign such as = counts as one, and so does a comment line
AUDIT_BYTES = 512 * MIB
AUDIT_WORDS = 20_000_000
ARCHIVE_MEMBERS = 500_000
ARCHIVE_BYTES = 16 * 1024 * MIB
ARCHIVE_HEADER_BYTES = MIB

STORED_BYTES = 512 * MIB
STORED_LINE_BYTES = 64 * MIB
BACKUP_FILES_BYTES = 256 * MIB   # all that is read into memory
AGE_HEADER_BYTES = 64 * 1024


def size(count: int) -> str:
    """A limit in bytes as text, such as ``4 MiB``."""
    units = ((30, "GiB"), (20, "MiB"), (10, "KiB"), (0, "bytes"))
    return next(f"{count >> shift} {unit}" for shift, unit in units if count % (1 << shift) == 0)


def too_large(most_bytes: int) -> str:
    """The reason to give for a file past its limit."""
    return f"it is too large: the limit is {size(most_bytes)}"
