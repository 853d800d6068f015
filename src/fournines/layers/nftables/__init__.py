"""An nftables table on every node that admits to each port only those who need it."""

from __future__ import annotations

from fournines.blueprint import replies, unit_active
from fournines.blueprint.contribution import Contribution, Exchange, Invariant
from fournines.blueprint.files import NodeDirectory, NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, OnEvery, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, OnChange, Service
from fournines.cluster.topology import Cluster
from fournines.formats import systemd
from fournines.layers.common.layer import Layer, Site
from fournines.layers.common.leftovers import withdraw
from fournines.layers.common.lifecycle import Lifecycle, Skip, Upgrade
from fournines.layers.common.retired_units import retire
from fournines.layers.nftables import lockout, ruleset
from fournines.layers.nftables.spec import FirewallSpec

UNIT = "fournines-firewall.service"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
RULESET, SCRIPT = "/etc/fournines/firewall.nft", "/usr/lib/fournines/firewall"
ACTIVE, TABLE = "firewall.active", "firewall.table"
_RUNTIME = "fournines-firewall"


def _contribute(site: Site) -> Contribution:
    spec = site.cluster.spec(FirewallSpec) or FirewallSpec()
    rulesets = ruleset.rulesets(site.cluster, spec, site.exchange.ports)
    nodes, loaded = tuple(rulesets), Fact(TABLE, "", Test.EQ, "loaded")
    shared = (script("nftables", SCRIPT), NodeFile(UNIT_FILE, systemd.emit(_unit()).encode()))
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.firewall),
        directories=dict.fromkeys(nodes, (NodeDirectory("/etc/fournines"),
                                          NodeDirectory("/usr/lib/fournines"))),
        files={node: (NodeFile(RULESET, text.encode()), *shared) for node, text in rulesets.items()},
        services=(Service(UNIT, nodes, (RULESET, SCRIPT, UNIT_FILE), ready=Gate(Fact(ACTIVE), 30.0),
                          on_change=OnChange.RELOAD, effective=loaded),),
        checks=lockout.checks(site.cluster, spec),
        probes=(*lockout.probes(site.cluster, spec), unit_active.active(ACTIVE, UNIT, nodes),
                Probe(TABLE, dict.fromkeys(nodes, Run(_command("check"), timeout_s=10)), replies.stripped)),
        invariants=(Invariant(f"every node has the nftables table {ruleset.TABLE}, unchanged",
                              OnEvery(nodes, loaded),
                              "apply again, and find out what flushed or edited the ruleset"),))


def _command(verb: str) -> tuple[str, ...]:
    return (SCRIPT, verb, RULESET, f"/run/{_RUNTIME}")


def _unit() -> systemd.Document:
    """Loaded before any interface is up, and not stopped at shutdown. Debian's nftables.service flushes all
    tables, so this unit follows its restarts and reloads."""
    load = systemd.command(_command("load"))
    return systemd.document({
        "Unit": {"Description": "nftables table for the ports of the cluster", "DefaultDependencies": False,
                 "After": "local-fs.target nftables.service", "Before": "network-pre.target",
                 "Wants": "network-pre.target", "PartOf": "nftables.service",
                 "ReloadPropagatedFrom": "nftables.service"},
        "Service": {"Type": "oneshot", "RemainAfterExit": True, "RuntimeDirectory": _RUNTIME,
                    "ExecStart": load, "ExecReload": load, "ExecStop": systemd.command(_command("unload"))},
        "Install": {"WantedBy": "multi-user.target nftables.service"},
    })


def _leftovers(cluster: Cluster) -> Work:
    """A table that is no longer updated would keep new nodes out. Stopping the unit deletes it."""
    if "firewall" in cluster.layers:
        return Work()
    nodes = tuple(node.name for node in cluster.nodes)
    files = sum((withdraw("firewall", path, nodes) for path in (RULESET, SCRIPT, UNIT_FILE)), Work())
    return retire("firewall", (UNIT,), nodes).then(files)


def _lifecycle() -> Lifecycle:
    return Lifecycle(
        drain=Skip("it has no role"),
        resume=Skip("it has no role"),
        depart=Skip("the apply that follows takes the node out of the rules"),
        stop=Skip("the node stays protected"),
        restore=Skip("it has no data"),
        upgrade=Upgrade(),
        availability=Skip("it fails only with its node"))


# Every other layer comes after it, so a new node or port is admitted before it is used.
LAYER = Layer("firewall", FirewallSpec, after=(), exchange=lambda cluster, timers: Exchange(),
              contribute=_contribute, lifecycle=_lifecycle, leftovers=_leftovers)
