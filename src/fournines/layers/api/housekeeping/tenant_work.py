"""The probe of tenants' work in progress, with the check that none of it is stuck."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution
from fournines.layers.api.tenant_work import facts
from fournines.layers.layer import Site


def contribute(site: Site) -> Contribution:
    """Nothing if no service has such work."""
    if not facts.listings(site.cluster):
        return Contribution()
    return Contribution(probes=(facts.probe(site),), invariants=(facts.invariant(site),),
                        stuck=(facts.stuck_resources,))
