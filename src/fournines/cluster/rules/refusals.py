"""The errors that stop only ``check``, ``plan`` and ``apply``.

A deployed cluster may have such a file, which must still open for every other command.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from fournines.cluster.defaults import Unnamed
from fournines.cluster.document import Problem, setting_name
from fournines.cluster.rules.firewall import firewall_refusals
from fournines.cluster.rules.hardware import hardware_refusals
from fournines.cluster.rules.services import service_refusals
from fournines.cluster.rules.system import hidden_mounts
from fournines.cluster.rules.tls import tls_refusals
from fournines.cluster.rules.usage import unsafe_mistakes
from fournines.cluster.topology import Cluster
from fournines.cluster.wording import flow
from fournines.findings import Finding, Severity


def how_to_decide(unnamed: Unnamed) -> str:
    """The two things that the file may say."""
    *around, name = unnamed.keys
    under = f" under {'.'.join(around)}" if around else ""
    return (f"write {name}: {flow(unnamed.value)}{under} to accept that, or {name}: "
            f"{flow(unnamed.former)} to keep the cluster as it is")


def _undecided(cluster: Cluster) -> Iterator[Problem]:
    for each in cluster.choices.undecided:
        yield Problem(each.keys, f"this cluster is older than the default of {each.keys[-1]}, "
                      f"with which {each.effect}", how_to_decide(each))


def _backups_on_controllers(cluster: Cluster) -> Iterator[Problem]:
    if "backup" in cluster.layers and cluster.nodes == cluster.controllers \
            and not cluster.specs.backup.names_a_place:
        yield Problem(("layers", "backup"), "every node is a controller, so the backups would be lost with "
                      "the data that they protect",
                      'under layers, write backup: {copy: [rsync, "{}", "vault:backups/"]}, or backup: '
                      "{directory: PATH} for a network file system, or backup: false")


RULES: tuple[Callable[[Cluster], Iterable[Problem]], ...] = (
    _undecided, tls_refusals, firewall_refusals, service_refusals, hardware_refusals, hidden_mounts,
    unsafe_mistakes, _backups_on_controllers)


def refusals(cluster: Cluster) -> tuple[Finding, ...]:
    """The errors of all rules, each at the name of its setting. A standby must be fit to take over."""
    sites = cluster.sites.clusters.values() if cluster.sites else (cluster,)
    problems = dict.fromkeys(problem for site in sites for rule in RULES for problem in rule(site))
    return tuple(Finding(Severity.ERROR, each.what, each.instead, where=setting_name(each.path))
                 for each in problems)
