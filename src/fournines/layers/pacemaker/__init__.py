"""Corosync tracks the members, and Pacemaker with fencing runs what must run only once.

Other layers request resources in their ``Exchange``. This layer combines them into one configuration.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.hardware import Hardware
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.lifecycle import Drain, Forget, Lifecycle, Resume, Skip, Stop, Upgrade
from fournines.layers.pacemaker import ports
from fournines.layers.pacemaker.spec import MembershipSpec


def _exchange(cluster: Cluster, timers: Timers) -> Exchange:
    from fournines.layers.pacemaker import arbitrator, artifacts, fencing, watchdog

    guarded = cluster.controllers if watchdog.entry(cluster) else ()
    return Exchange(secrets=(SecretNeed(artifacts.KEY_SECRET, SecretKind.COROSYNC_KEY),
                             *fencing.secrets(cluster), *arbitrator.secrets(cluster)),
                    hardware=tuple(Hardware(node.name, watchdog=True) for node in guarded))


def _contribute(site: Site) -> Contribution:
    from fournines.layers.pacemaker import (
        arbitrator,
        artifacts,
        fencing,
        health,
        maintenance,
        nodelist,
        procedures,
        reach,
        watchdog,
    )

    members, alone, packages = site.controllers, arbitrator.nodes(site), site.distribution.packages
    base = sorted((*packages.pacemaker, site.distribution.fence_base))
    more = (*(packages.qdevice if site.cluster.arbitrated else ()),
            *(packages.sbd if watchdog.entry(site.cluster) else ()),
            *(packages.ping if reach.measured(site) else ()), *fencing.packages(site))
    return Contribution(
        packages={**dict.fromkeys(members, (*base, *more)),
                  **dict.fromkeys(alone, packages.qnetd)},
        directories=dict.fromkeys(members, (*artifacts.DIRECTORIES, *fencing.directories(site.cluster))),
        files={**{node.name: artifacts.files(site, node) for node in site.cluster.controllers},
               **{name: arbitrator.files(site, "arbitrator") for name in alone}},
        checks=(maintenance.none_drained(site), *procedures.preparing(site)),
        services=procedures.services(site),
        gates={artifacts.PACEMAKER_UNIT: health.idle(site)},
        steps=procedures.steps(site),
        probes=(*health.probes(site, procedures.desired(site)), *nodelist.probes(site)),
        invariants=health.invariants(site),
        singletons=health.singletons(site),
        members=(health.members(site),),
        self_tests=health.self_tests(site))


def _lifecycle() -> Lifecycle:
    from fournines.layers.pacemaker import departure, maintenance, power_cut

    return Lifecycle(
        drain={Drain.PACEMAKER: maintenance.drain},
        resume={Resume.PACEMAKER: maintenance.resume},
        depart={Forget.MEMBERS: departure.forget},
        stop=Stop(hold=power_cut.hold, release=power_cut.release),
        restore=Skip("an apply loads Pacemaker's whole configuration"),
        upgrade=Upgrade(resume_first=True),
        availability=Skip("its quorum is part of each service that Pacemaker runs"))


LAYER = Layer("membership", MembershipSpec, after=("host",), exchange=_exchange, contribute=_contribute,
              ports=ports.ports, lifecycle=_lifecycle)
