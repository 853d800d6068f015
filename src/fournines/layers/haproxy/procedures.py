"""Start and reload HAProxy and Keepalived. An invalid configuration never replaces a working one.

A running service's files are replaced at its reload, which waits for the checks here.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Invariant
from fournines.blueprint.drained import UnlessDrained
from fournines.blueprint.predicate import (
    All,
    Answers,
    Either,
    Not,
    OnEvery,
    OnOthers,
    Predicate,
    unless_false,
)
from fournines.blueprint.requests import FileFacts, JsonValue, RemoveFile, Request, Run, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, OnChange, Service, Step, restart_of
from fournines.cluster.topology import Node
from fournines.layers.common.layer import Site
from fournines.layers.haproxy import artifacts, health
from fournines.layers.haproxy.keepalived_config import instance_vips

CONFIGURATIONS = "loadbalancer.configurations"
_CANDIDATE = "/var/lib/fournines/candidates/keepalived.conf"
_HAPROXY_ACCEPTS = "loadbalancer: let HAProxy check its configuration"
_KEEPALIVED_ACCEPTS = "loadbalancer: let Keepalived check its configuration"
_CHECK_S, _READY_S = 20.0, 30.0


@dataclass(frozen=True, slots=True)
class Configurations:
    """The SHA-256 of the installed files, or empty for a missing one."""

    haproxy: str
    keepalived: str


def parse_configurations(reply: JsonValue) -> Configurations:
    """Parse the facts of the two files."""
    digests = replies.digests(reply)
    return Configurations(digests.get(artifacts.HAPROXY, ""), digests.get(artifacts.KEEPALIVED, ""))


def probe(site: Site) -> Probe:
    """Which configurations are installed."""
    return Probe(CONFIGURATIONS, {name: FileFacts((artifacts.HAPROXY, artifacts.KEEPALIVED))
                                  for name in site.controllers}, parse_configurations)


def _in_place(program: str, desired: Mapping[str, str]) -> Predicate:
    """The configuration is already installed, so it was checked before. ``desired`` maps node to SHA-256."""
    def judge(installed: Configurations, node: str) -> Judgement:
        sha256 = getattr(installed, program)
        what = "is already installed" if sha256 == desired[node] else "is new"
        return Judgement(sha256 == desired[node], f"the configuration of {program} {what}", seen=sha256)

    return Check(CONFIGURATIONS, Configurations, f"the configuration of {program} is installed", judge,
                 fact=program)


def steps(site: Site) -> tuple[Step, ...]:
    """Each program validates its new configuration before it is installed."""
    nodes = site.cluster.controllers
    haproxy = artifacts.haproxy_texts(site)
    keepalived = {node.name: artifacts.keepalived_text(site, node) for node in nodes}
    return (
        Step(_HAPROXY_ACCEPTS, On.EACH,
             {name: (Run(("haproxy", "-c", "-f", "/dev/stdin"), stdin=text, timeout_s=_CHECK_S),)
              for name, text in haproxy.items()},
             why="an invalid HAProxy configuration must not replace a working one",
             unless=_haproxy_in_place(site)),
        Step(_KEEPALIVED_ACCEPTS, On.EACH,
             {node.name: _try_keepalived(site, node, keepalived[node.name]) for node in nodes},
             why="an invalid Keepalived configuration must not replace a working one",
             unless=_in_place("keepalived", _hashes(keepalived))),
    )


def _haproxy_in_place(site: Site) -> Predicate:
    return _in_place("haproxy", _hashes(artifacts.haproxy_texts(site)))


def invariants(site: Site) -> tuple[Invariant, ...]:
    """Only an installed file must be running. One that is not installed yet is left to the next apply."""
    runs = Either((Not(_haproxy_in_place(site)), health.runs_with_desired(site)))
    return (Invariant(
        "every HAProxy runs its installed configuration", OnEvery(site.controllers, runs),
        f"its reload failed, and a restart would fail too: see journalctl -u {artifacts.HAPROXY_UNIT} there "
        "(for example, an address in use), fix the cause, then run fournines apply"),)


def _hashes(texts: Mapping[str, str]) -> dict[str, str]:
    return {name: hashlib.sha256(text.encode()).hexdigest() for name, text in texts.items()}


def _try_keepalived(site: Site, node: Node, text: str) -> tuple[Request, ...]:
    """Keepalived tests only regular files, and reports success for anything else."""
    return (WriteFile(_CANDIDATE, text.encode()), Run(artifacts.prepare_command(site, node)),
            Run(artifacts.try_keepalived_command(_CANDIDATE), timeout_s=_CHECK_S),
            RemoveFile(_CANDIDATE))


def _stands_by(site: Site) -> Predicate:
    """A node that has not been reloaded yet has no instance for a new VIP, so only a known fault counts."""
    names = sorted(instance_vips(site), key=lambda name: name != site.cluster.service_vip.name)
    further = (unless_false(health.takes_part(site, (name,))) for name in names[1:])
    return UnlessDrained(All((health.takes_part(site, names[:1]), *further)))


def services(site: Site) -> tuple[Service, ...]:
    """HAProxy starts first, because Keepalived takes no VIP until it responds.

    A joining node's Keepalived starts last. It would take the VIP while the holder sends it no adverts."""
    names = site.controllers
    balances = Answers(health.HAPROXY)
    takes_part = UnlessDrained(health.takes_part(site, tuple(instance_vips(site))))
    return (
        Service(artifacts.HAPROXY_UNIT, names, artifacts.HAPROXY_FILES, Gate(balances, _READY_S),
                others_ok=OnOthers(names, balances), on_change=OnChange.RELOAD,
                effective=health.runs_with_desired(site), needs=(_HAPROXY_ACCEPTS,)),
        Service(artifacts.KEEPALIVED_UNIT, names, artifacts.KEEPALIVED_FILES, Gate(takes_part, _READY_S),
                others_ok=OnOthers(site.established, _stands_by(site)), on_change=OnChange.RELOAD,
                starts_last=tuple(name for name in names if name in site.joining),
                needs=(_KEEPALIVED_ACCEPTS, restart_of("loadbalancer", artifacts.HAPROXY_UNIT))),
    )
