"""The probe of tenants' work in progress, with the check that none of it is stuck, and the corrections."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.predicate import Answers, FirstKnown, unless_false
from fournines.blueprint.steps import On, Step
from fournines.layers.common.layer import Site
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.tenant_work import facts
from fournines.layers.openstack.tenant_work.description import Correction


def _step(site: Site, correction: Correction) -> Step:
    return Step(f"api: correct {correction.what}", On.FIRST,
                dict.fromkeys(site.controllers, (facts.sql(correction.statement),)),
                "an earlier version of the work watchdog or of repair has left them so",
                unless=unless_false(FirstKnown(site.controllers, facts.undamaged(correction.what))),
                only_if=Answers(facts.PROBE), refusal="the database does not answer; see fournines status")


def contribute(site: Site) -> Contribution:
    """Nothing if no service has such work."""
    if not facts.listings(site.cluster):
        return Contribution()
    steps = [_step(site, correction) for service in chosen(site.cluster)
             for correction in service.work.corrections]
    return Contribution(probes=(facts.probe(site),), steps=tuple(steps), invariants=(facts.invariant(site),),
                        stuck=(facts.stuck_resources,))
