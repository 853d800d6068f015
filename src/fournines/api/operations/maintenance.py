"""Drain, evacuate, resume and reboot nodes."""

from fournines.operations.nodes.evacuation import evacuate
from fournines.operations.nodes.maintenance import drain, reboot, resume

__all__ = ["drain", "evacuate", "reboot", "resume"]
