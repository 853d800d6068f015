"""Installs ``node/repeat_port_events.py`` beside each northbound database, in a cloud that has instances."""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service, start_of
from fournines.blueprint.unit_active import active
from fournines.findings import Severity
from fournines.layers.common.daemon_unit import daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.ovn.central import DATABASES
from fournines.layers.ovn.health import raft_nodes

UNIT, SCRIPT = "fournines-port-events.service", "/usr/lib/fournines/repeat_port_events.py"
RUNS = "ovn.port events"
_UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_READY_S = 20.0


def _is_needed(site: Site) -> bool:
    return "nova" in site.cluster.specs.api.services


def files(site: Site) -> tuple[NodeFile, ...]:
    """It runs as root, whom both databases admit on their local sockets."""
    if not _is_needed(site):
        return ()
    unit = daemon_unit(site, UNIT, "Repeats the port events that Neutron or Nova has missed", (SCRIPT,))
    return (unit, script("ovn", SCRIPT))


def services(site: Site) -> tuple[Service, ...]:
    """The daemon."""
    if not _is_needed(site):
        return ()
    watched = (_UNIT_FILE, SCRIPT)
    databases = tuple(start_of("ovn", each.unit) for each in DATABASES)
    return (Service(UNIT, raft_nodes(site.cluster), watched, Gate(Fact(RUNS), _READY_S), needs=databases),)


def probes(site: Site) -> tuple[Probe, ...]:
    """Whether it runs."""
    return (active(RUNS, UNIT, raft_nodes(site.cluster)),) if _is_needed(site) else ()


def invariants(site: Site) -> tuple[Invariant, ...]:
    """Only a warning, because one daemon serves the whole cloud."""
    if not _is_needed(site):
        return ()
    return (Invariant("missed port events are repeated beside every northbound database",
                      OnEvery(raft_nodes(site.cluster), Fact(RUNS)),
                      f"see journalctl -u {UNIT} on that node; then: fournines apply", Severity.WARNING),)
