"""Change which of two sites is the primary."""

from fournines.operations.sites.demoting import demote
from fournines.operations.sites.promoting import promote
from fournines.operations.sites.switching import switch

__all__ = ["demote", "promote", "switch"]
