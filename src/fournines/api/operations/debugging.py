"""Turn a service's debug logging on for a while."""

from fournines.operations.logs.debugging import debug

__all__ = ["debug"]
