"""Drain, resume and reboot nodes."""

from fournines.operations.nodes.maintenance import drain, reboot, resume

__all__ = ["drain", "reboot", "resume"]
