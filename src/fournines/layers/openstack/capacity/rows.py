"""A probe for a query whose rows are JSON arrays, so that a name may contain any character."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.snapshot import Probe
from fournines.cluster.topology import Cluster
from fournines.layers.openstack.tenant_work import facts


def probe(name: str, cluster: Cluster, query: str, summarize: Callable[[list[Any]], object]) -> Probe:
    """Any controller can answer. ``summarize`` turns the rows into the probe's value."""
    @replies.text
    def parse(output: str) -> object:
        with replies.or_unreadable("not the rows of the query"):
            return summarize([json.loads(line) for line in output.split("\n") if line])

    request = facts.sql(query, "--default-character-set=utf8mb4")
    return Probe(name, {node.name: request for node in cluster.controllers}, parse, costly=True)
