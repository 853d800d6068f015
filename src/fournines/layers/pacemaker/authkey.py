"""Give running Corosync members a new key.

Members with different keys cannot talk, so a rolling restart would get one of them fenced. Instead all get
the file first. Corosync 3.1 then switches the whole cluster at a reload, and accepts both keys meanwhile.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import Run
from fournines.blueprint.running_config import changed, parse_configuration
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import artifacts

LOAD, PROBE = "membership: load Corosync's key", "membership.key"
_LOADED = "/run/fournines/corosync-reloaded"
_CURRENT = Fact(PROBE, "older", desired=False)


def probe(site: Site) -> Probe:
    """Whether the key file is outdated, or newer than both Corosync's start and its last reload."""
    request = changed((artifacts.COROSYNC_UNIT,), (artifacts.key_file(site),), reloaded=_LOADED)
    return Probe(PROBE, dict.fromkeys(site.controllers, request), parse_configuration)


def step(site: Site) -> Step:
    """One reload reaches every member in the same partition. Each asks for its own, in case there are two."""
    names = site.controllers
    reload = (Run(("corosync-cfgtool", "-R")), Run(("install", "-D", "/dev/null", _LOADED)))
    return Step(LOAD, On.ROLLING, dict.fromkeys(names, reload),
                why="all members switch to the new key together, without a restart",
                unless=_CURRENT, only_if=OnEvery(names, Fact(PROBE, "unwritten", desired=())),
                refusal="every member must have the new key file first: bring it back, then apply again",
                until=Gate(_CURRENT, 30.0))


def invariant(site: Site) -> Invariant:
    """Otherwise a member that restarts cannot rejoin."""
    return Invariant("Corosync runs with the key that was written",
                     OnEvery(site.controllers, Fact(PROBE, "behind", desired=False)), "fournines apply")
