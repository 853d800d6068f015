"""Keep unattended-upgrades and needrestart from restarting members, which they do on all nodes in one night.

Their settings are written only on nodes that have one of them.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.requests import Run, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.findings import Severity
from fournines.formats.document import notice

PROBE = "host.automatic_restarts"
# Both programs read their directory in alphabetical order, and the last setting wins.
APT_FILE, NEEDRESTART_FILE = "/etc/apt/apt.conf.d/zz-fournines", "/etc/needrestart/conf.d/zz-fournines.conf"
_SETTINGS = (WriteFile(APT_FILE, (notice("//") + 'APT::Periodic::Unattended-Upgrade "0";\n').encode()),
             WriteFile(NEEDRESTART_FILE, (notice() + "$nrconf{restart} = 'l';\n").encode()))
_ENABLED = r"""
if command -v unattended-upgrade >/dev/null; then
    eval "$(apt-config shell days APT::Periodic::Unattended-Upgrade)"
    [ "${days:-0}" = 0 ] || echo unattended-upgrades
fi
if command -v needrestart >/dev/null; then
    perl -e 'do "/etc/needrestart/needrestart.conf"; exit($nrconf{restart} ne "l")' || echo needrestart
fi
"""
_NONE = Fact(PROBE, desired=())


def probe(nodes: tuple[str, ...]) -> Probe:
    """It reads their effective settings."""
    return Probe(PROBE, dict.fromkeys(nodes, Run(("sh", "-c", _ENABLED))), replies.words)


def step(nodes: tuple[str, ...]) -> Step:
    """apt still refreshes its lists, and needrestart still lists what needs a restart."""
    return Step("host: turn off automatic upgrades and restarts", On.EACH, dict.fromkeys(nodes, _SETTINGS),
                why="they could restart several members at once; fournines upgrade takes one node at a time",
                unless=_NONE, until=Gate(_NONE, 10.0))


def invariant(nodes: tuple[str, ...]) -> Invariant:
    """A warning, because the cluster works until the next update."""
    return Invariant("no node upgrades packages or restarts services by itself", OnEvery(nodes, _NONE),
                     "fournines apply turns that off; install updates with fournines upgrade",
                     Severity.WARNING)
