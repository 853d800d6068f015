"""Repair tenants' resources whose work is lost."""

from fournines.operations.repair import repair

__all__ = ["repair"]
