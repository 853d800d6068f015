"""A task for Masakari's recovery workflow that also works where a node has an FQDN.

Masakari 19 takes an evacuation for done once the instance's hypervisor differs from the failed host. libvirt
expands the hypervisor's name to the FQDN, so it differs at once. Neither name can change on a deployed
compute, because nova-compute then refuses to start.

Installed in /usr/lib/fournines/masakari, which is on the engine's import path.
"""

from __future__ import annotations

from importlib import import_module
from typing import Any

_Stock: Any = import_module("masakari.engine.drivers.taskflow.host_failure").EvacuateInstancesTask


class EvacuateInstancesTask(_Stock):  # type: ignore[misc]
    """Compares the hypervisor's short name, which is the name of its host."""

    def _get_state_and_host_of_instance(self, context: object, instance: object) -> tuple[str, str, str]:
        before, now, hypervisor = super()._get_state_and_host_of_instance(context, instance)
        return before, now, hypervisor and hypervisor.partition(".")[0]
