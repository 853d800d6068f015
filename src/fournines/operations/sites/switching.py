"""A planned change of the primary site."""

from __future__ import annotations

from fournines.cluster.topology import OTHER_SITE
from fournines.operations.context import Opened
from fournines.operations.operation import Operation
from fournines.operations.sites.demoting import demote, hand_over
from fournines.operations.sites.promoting import promote


def switch(opened: Opened, site: str) -> list[tuple[Opened, Operation]]:
    """The operations that make ``site`` the primary without losing a write, each with the site to run it on.
    Run them in order. One that is done has nothing to do."""
    other = OTHER_SITE[site]
    former = opened.at_site(other, primary=other)
    return [(former, hand_over()), (opened.at_site(site, primary=other), promote()), (former, demote())]
