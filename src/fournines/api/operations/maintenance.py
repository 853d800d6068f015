"""Drain, evacuate, resume and reboot nodes, and shut the cluster down and start it."""

from fournines.operations.nodes.evacuation import evacuate
from fournines.operations.nodes.maintenance import drain, reboot, resume
from fournines.operations.power_cut.shutting_down import shutdown
from fournines.operations.power_cut.starting import start

__all__ = ["drain", "evacuate", "reboot", "resume", "shutdown", "start"]
