"""When a member of Corosync and Pacemaker may depart. The apply that follows changes the list of nodes."""

from __future__ import annotations

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work, wait_for
from fournines.blueprint.predicate import All, Fact, Not, OnAny, OnEvery, Test
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import On, Step
from fournines.errors import Refused
from fournines.layers.common.departure import Departure, Split
from fournines.layers.common.layer import Site
from fournines.layers.pacemaker import arbitrator, artifacts, health, nodelist
from fournines.layers.pacemaker.answers import PACEMAKER

_PAIR = 2
_LEFT_S = 120.0


def forget(site: Site, departure: Departure) -> Work:
    """Require that the others have quorum, and know that the departing members are off."""
    members = departure.split(departure.before.controllers)
    if not members.leaving:
        return Work()
    names, staying = name_list(members.names), members.staying
    if not staying:
        raise Refused("no member of Pacemaker would remain", hint="rebuild it with fournines restore")
    if not departure.returns and len(site.controllers) <= _PAIR:
        raise Refused(f"Corosync counts votes differently without {names}, and cannot change that while it "
                      "runs", hint="keep at least three controllers, or replace the node instead")
    works = All((health.QUORATE, health.online(), Fact(PACEMAKER, "dc", Test.NE, "")))
    requires = [Invariant(f"Pacemaker has quorum without {names}", OnEvery(staying, works), _no_quorum(site)),
                *(Invariant(f"Pacemaker knows that the former {name} is off",
                            OnAny(staying, Fact(PACEMAKER, f"nodes.{name}", Test.EQ, "offline")),
                            "wait until it is fenced. If its BMC cannot do that, make sure that it is off, "
                            f"and run on {staying[0]}: stonith_admin --confirm {name}")
                  for name in members.names if name not in departure.running)]
    if not departure.returns:
        return Work((_wait_until_left(departure, members),),
                    requires=(*requires, members.majority("Corosync", works)))
    clear = tuple(Run(("crm_attribute", "--type=nodes", f"--node={name}", f"--name={attribute}", "--delete"))
                  for name in members.names for attribute in ("standby", "maintenance"))
    return Work((Step(f"membership: end any standby or maintenance of {names}", On.FIRST,
                      dict.fromkeys(staying, clear), "the new node would inherit it, and run nothing"),),
                requires=tuple(requires))


def _wait_until_left(departure: Departure, members: Split) -> Step:
    """If a stopped member's leave message is lost, the others count it until the token timeout."""
    ids = [str(artifacts.node_id(departure.before, node)) for node in members.leaving]
    left = All(tuple(Not(Fact(nodelist.RUNNING, "connected", Test.HAS, each)) for each in ids))
    return wait_for(f"membership: wait until Corosync's membership excludes {name_list(members.names)}",
                    members.staying[0], OnEvery(members.staying, left), _LEFT_S,
                    why="only nodes that have left can be removed by a reload")


def _no_quorum(site: Site) -> str:
    if len(site.controllers) == _PAIR and not arbitrator.name_of(site.cluster):
        return ("a node of a pair that has booted alone waits for its peer. End that on it with: "
                "corosync-cmapctl -s quorum.cancel_wait_for_all u8 1")
    return "bring the other members back first; see fournines status"
