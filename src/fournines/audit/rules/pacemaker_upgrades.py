"""Pacemaker: what version 2 runs and version 3 drops."""

from __future__ import annotations

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.pacemaker import clusters
from fournines.findings import Severity

CHANGES = "Pacemaker 3.0.0 change log"


@rule("PCM105", Severity.WARNING, Effect.OUTAGE, "A resource that Pacemaker 3 cannot run",
      consequence="After the upgrade the resource is gone or fails. Upstart and Nagios resources are deleted "
                  "from the CIB, together with their constraints.",
      fix="before the upgrade, replace it with a systemd or OCF resource",
      source=f"{CHANGES}; xml/upgrade-3.10-4.xsl", versions="Pacemaker 3")
def dropped_agents(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        for each in cluster.primitives:
            if each.agent.startswith(("upstart:", "nagios:")):
                yield Hit(each.at, f"{each.id} is of the class {each.agent.partition(':')[0]}")
            elif each.agent == "ocf:pacemaker:o2cb":
                yield Hit(each.at, f"{each.id} uses ocf:pacemaker:o2cb",
                          fix="before the upgrade, remove it: OCFS2 needs only ocf:pacemaker:controld")


_RENAMED = {"crmd-transition-delay": "transition-delay",
            "crmd-integration-timeout": "join-integration-timeout",
            "crmd-finalization-timeout": "join-finalization-timeout"}


@rule("PCM106", Severity.WARNING, Effect.BLIND, "A cluster option that Pacemaker 3 no longer supports",
      consequence="Pacemaker 3 does not know the name or value. A default in its place changes how the "
                  "cluster fences and recovers.",
      fix="use the current name or value", source=CHANGES, versions="Pacemaker 3")
def dropped_options(cloud: Cloud) -> Hits:
    for cluster in clusters(cloud):
        action = cluster.setting("stonith-action")
        if action is not None and action.text == "poweroff":
            yield Hit(action.at, "stonith-action is poweroff", fix="stonith-action=off")
        for old, new in _RENAMED.items():
            if old in cluster.properties:
                yield Hit(cluster.properties[old].at, f"{old} is set", fix=f"rename it to {new}")
