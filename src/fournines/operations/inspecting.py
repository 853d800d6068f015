"""The operations that read the nodes and change nothing on them: plan, status and verify."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

from fournines.operations.checking import refuse_unsafe
from fournines.operations.connection import Location, Via, connected
from fournines.operations.context import Notify, Opened, ignore

if TYPE_CHECKING:
    from fournines.blueprint.snapshot import Snapshot
    from fournines.cluster.secrets import SecretStore
    from fournines.engine.compile import Blueprint
    from fournines.engine.plan import Plan
    from fournines.engine.status import Status
    from fournines.engine.verify import Checked
    from fournines.transport.node import Node


def plan(opened: Opened, *, via: Via = Via.AUTO, ssh_config: Path | None = None,
         on_notice: Notify = ignore, preflight: bool = True) -> Plan:
    """Compare the nodes with the cluster file. Secrets that do not exist yet are generated and stored.

    The plan's ``actions`` are what ``apply`` would do, and ``blocking`` has any reasons why it would refuse.
    ``disruptive`` has the changes since the last apply that users will notice.
    While TLS is being turned on in a running cluster, it is the plan of the next stage.
    With ``preflight``, real hosts are first checked for what would make the deployment fail.
    Raises ``Refused`` if the secret store is older than the cluster's, and ``ClusterFileError`` if the file
    risks a loss or a leak that it does not accept, or does not name a default that is newer than the cluster.
    """
    refuse_unsafe(opened)
    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)
    store = opened.store()

    async def run() -> Plan:
        async with _prepared(opened, store, location) as (nodes, blueprint):
            from fournines.operations import tls_stages
            from fournines.operations.nodes.roster import survey
            from fournines.operations.planning import check_hosts, plan_with_diffs
            from fournines.operations.record.changes import pending
            from fournines.operations.record.precondition import refuse_outdated_store

            await refuse_outdated_store(opened, store, nodes, location, on_notice)
            checked = preflight and location.needs_preflight
            members = await survey(opened.cluster, blueprint, nodes)
            entering = replace(opened, joining=members.joining)
            if members.joining:
                blueprint = entering.blueprint(store)
            changes = await pending(opened, store, nodes)
            findings = (*members.findings, *(() if changes.is_known else members.unrecorded_vip),
                        *(await check_hosts(opened, blueprint, nodes) if checked else ()))
            for stage in (stages := await tls_stages.stages(entering, store, nodes)):
                staged = changes.completed(blueprint if stage is entering else stage.blueprint(store), stage,
                                           store)
                found = await plan_with_diffs(staged, nodes, store.mask, stage, changes.former)
                if stage is not entering and found.exit_code:
                    on_notice(f"{tls_stages.describe(stage, stages)}; apply continues with the later stages")
                    break
            if halt := changes.stopping(staged, stage, store):
                first = await plan_with_diffs(halt, nodes, store.mask)
                found = replace(found, waves=(*first.waves, *found.waves))
            return changes.classified(found).after_preflight(findings)

    return asyncio.run(run())


def status(opened: Opened, *, via: Via = Via.AUTO, ssh_config: Path | None = None) -> Status:
    """Get each service's state, the singleton roles, each layer's health, failure tolerance and capacity."""
    found, _ = health(opened, via=via, ssh_config=ssh_config)
    return found


def verify(opened: Opened, *, wait_s: float = 0.0, via: Via = Via.AUTO, ssh_config: Path | None = None,
           on_wait: Callable[[str, float], None] | None = None) -> tuple[Checked, ...]:
    """Evaluate every invariant. Each result's ``finding`` is None if its invariant holds.

    Polls for up to ``wait_s`` seconds until all required invariants hold. Whenever the first unmet one
    changes, ``on_wait`` gets its description and the seconds waited.
    """
    from fournines.engine.wait_healthy import check

    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)

    async def run() -> tuple[Checked, ...]:
        async with _prepared(opened, opened.store(), location) as (nodes, blueprint):
            return await check(blueprint, nodes, wait_s, on_wait, paced=location.is_paced(opened.cluster))

    return asyncio.run(run())


def health(opened: Opened, *, wait_s: float = 0.0, via: Via = Via.AUTO, ssh_config: Path | None = None,
           on_wait: Callable[[str, float], None] | None = None) -> tuple[Status, tuple[Checked, ...]]:
    """The results of ``status`` and ``verify`` from the same probes, after waiting as ``verify`` does."""
    from fournines.engine.observe_for import observe_for
    from fournines.engine.verify import verify as evaluate
    from fournines.engine.wait_healthy import check
    from fournines.operations import capacity, down_servers
    from fournines.operations.record import releases

    location = opened.locate(via, ssh_config)
    opened = opened.with_settings(location.substitute)
    paced = location.is_paced(opened.cluster)

    async def run() -> tuple[Status, tuple[Checked, ...]]:
        async with _prepared(opened, opened.store(), location) as (nodes, blueprint):
            if wait_s:
                await check(blueprint, nodes, wait_s, on_wait, paced=paced)
            cluster = opened.cluster

            def judge(snapshot: Snapshot) -> Status:
                return capacity.added(releases.status(cluster, blueprint, snapshot), cluster, snapshot)

            probes = (*blueprint.probes, releases.probe(cluster), *capacity.probes(cluster))
            snapshot = await observe_for(judge, nodes, probes, paced=paced)
            found = await down_servers.added(judge(snapshot), cluster, snapshot, nodes)
            return found, evaluate(blueprint, snapshot)

    return asyncio.run(run())


@asynccontextmanager
async def _prepared(opened: Opened, store: SecretStore,
                    location: Location) -> AsyncIterator[tuple[Mapping[str, Node], Blueprint]]:
    """Compile in a thread while the connections open."""
    async with connected(location, opened.cluster) as nodes:
        yield nodes, await asyncio.to_thread(opened.blueprint, store)
