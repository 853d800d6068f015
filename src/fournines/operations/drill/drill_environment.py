"""Builds a drill's environment from a cluster file and the location of its nodes."""

from __future__ import annotations

import os
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from ipaddress import IPv4Network
from typing import TYPE_CHECKING

from fournines.errors import Refused
from fournines.operations.connection import Location, leave
from fournines.operations.context import Notify, Opened, ignore, open_cluster

if TYPE_CHECKING:
    from fournines.cluster.secrets import SecretStore
    from fournines.drills.faults.bmc import BmcMachine
    from fournines.drills.model.jobs import JobOptions
    from fournines.drills.model.settings import KeystoneSettings
    from fournines.drills.model.tenant import TenantOptions
    from fournines.drills.observe.environment import Environment
    from fournines.drills.run.cleanup import Cleanup
    from fournines.drills.run.series import Planned


def refuse_if_nothing_is_allowed(planned: Sequence[Planned], opened: Opened) -> None:
    """Raises ``Refused`` if the cluster file allows none of the drills, before any confirmation."""
    allowed = set(opened.cluster.drills.allow)
    if all(item.drill.needs - allowed for item in planned):
        first = planned[0].drill
        lacking, needed = (", ".join(sorted(each)) for each in (first.needs - allowed, first.needs))
        raise Refused(f"{first.name} needs {lacking}, which the cluster file does not allow on real machines",
                      hint=f"write drills: {{allow: [{needed}]}} in {opened.file}, or run it in a lab: "
                           "fournines lab up")


def check_firewall(opened: Opened, location: Location, on_notice: Notify) -> None:
    """The drills' clients use SQL, AMQP and memcached. Raises ``Refused`` if the firewall keeps them out."""
    from fournines.layers.nftables.spec import FirewallSpec

    cluster = opened.with_settings(location.substitute).cluster
    spec = cluster.spec(FirewallSpec)
    if spec is None or not cluster.vips or not cluster.layers.keys() & {"database", "messaging", "cache"}:
        return
    address = location.client_address(cluster)
    if address is None:
        on_notice("the drill's clients need this host's address under layers.firewall.backend_clients")
        return
    if not any(address in IPv4Network(entry) for entry in spec.backend_clients):
        raise Refused(f"the firewall does not admit the drill's clients, which connect from {address}",
                      hint=f"add {address} to backend_clients of layer firewall in {opened.file}, and apply")


@asynccontextmanager
async def environment_of(opened: Opened, location: Location, tenant: TenantOptions | None = None,
                         on_notice: Notify = ignore, *,
                         planned_work: bool = False,
                         jobs: JobOptions | None = None, power: bool = False) -> AsyncIterator[Environment]:
    """Nodes are connected on first use and disconnected at the end.

    With ``planned_work``, clients that share the nodes' host send fewer requests, because the operation needs
    the same CPUs. With ``power``, the BMCs must be known unless the location controls the machines.
    """
    from fournines.blueprint.constraints import precedences
    from fournines.cluster.timers.waits import give_up_s
    from fournines.drills.clients.endpoints import clients_of
    from fournines.drills.model.drill import Capability
    from fournines.drills.model.jobs import JobKind
    from fournines.drills.model.tenant import TenantOptions, TenantPath
    from fournines.drills.observe.environment import (
        Environment,
        health_of,
        mounts_of,
        recheck_of,
        resources_of,
    )
    from fournines.drills.observe.host_cpu import has_room_for_full_rates
    from fournines.drills.observe.leftovers import configuration_of
    from fournines.drills.observe.liveness import working
    from fournines.drills.observe.quorum_groups import majorities_of
    from fournines.drills.observe.roles import finding
    from fournines.drills.run.jobs import job_settings, jobs_of
    from fournines.drills.run.tenant import chosen_paths, preparing, rpc_settings
    from fournines.operations.nodes.fenced_compute import return_to_service
    from fournines.transport.pipe import PipeNode

    opened = opened.with_settings(location.substitute)
    store = opened.store()
    blueprint = opened.blueprint(store)
    machines, shares_host = location.machines(opened.cluster), location.shares_host
    secrets, prefix = opened.secrets(store), location.client_prefix(opened.cluster)
    low_rates = location.is_paced(opened.cluster)
    if shares_host and not low_rates and not await has_room_for_full_rates():
        on_notice("the lab host has little idle CPU, so the clients send fewer requests")
        low_rates = True
    options = tenant or TenantOptions()
    paths = chosen_paths(options, opened.cluster, has_own_image=location.is_disposable, progress=on_notice)
    chosen_jobs = job_settings(jobs, jobs_of(opened.cluster), options.flavor) if jobs else None
    small_flavor = shares_host and chosen_jobs is not None and JobKind.SERVER in chosen_jobs.kinds
    needs_tenant = small_flavor or bool(paths - {TenantPath.LISTINGS})
    prepare = preparing(paths, options, prefix, accounts_of(opened, secrets), opened.state,
                        partial(location.guest_image, on_notice), small_flavor) if needs_tenant else None
    can = location.capabilities(opened.cluster)
    bmcs = bmcs_of(opened, store) if power and not machines.controls and Capability.POWER in can else {}
    transports = location.transports(opened.cluster)
    nodes = {node: PipeNode(transport) for node, transport in transports.items()}
    resources = resources_of(opened.cluster, opened.timers)
    try:
        yield Environment(
            opened.cluster, transports, nodes, health_of(blueprint, nodes, paced=low_rates),
            clients_of(opened.cluster, opened.timers, secrets, arp=shares_host, low_rates=low_rates,
                       planned_work=planned_work and shares_host,
                       uploads=TenantPath.IMAGES not in options.skip,
                       with_listings=TenantPath.LISTINGS not in options.skip),
            machines=machines.controls,
            can=can, bmcs=bmcs, members=blueprint.members, pinned=machines.pinned,
            client_prefix=prefix, tenant=prepare,
            rpc=rpc_settings(secrets, opened.cluster) if TenantPath.RPC in paths else None,
            timers={timer.name: timer.shown for timer in opened.timers.values()}, chains=opened.timers.chains,
            views_apart_s=give_up_s(opened.timers),
            find=finding(blueprint, nodes), work=working(blueprint, nodes),
            majorities=majorities_of(opened.cluster, blueprint), configuration=configuration_of(blueprint),
            made_of=machines.made_of,
            mounts=mounts_of(resources), orders=precedences(resources), recheck=recheck_of(blueprint, nodes),
            resume=partial(return_to_service, opened, nodes), jobs=chosen_jobs,
            reopen=lambda: environment_of(open_cluster(opened.file), location, tenant,
                                          planned_work=planned_work))
    finally:
        await leave(nodes, transports)


def bmcs_of(opened: Opened, store: SecretStore) -> Mapping[str, BmcMachine]:
    """A password comes from the environment, or else from the secret store."""
    from fournines.cluster.secrets import variable_of
    from fournines.drills.run.real_power import bmc_machines

    machines = bmc_machines(opened.cluster, opened.file.resolve().parent,
                            lambda name: os.environ.get(variable_of(name)) or store.get(name))
    if not machines:
        raise Refused(f"{opened.file} allows power faults, but names no BMC",
                      hint="write drills: {power: {agent: fence_redfish, nodes: ...}}")
    return machines


async def tenant_resources(opened: Opened, location: Location, on_notice: Notify) -> list[Cleanup]:
    """The OpenStack resources that drills have created. Only an administrator can delete their flavor."""
    from fournines.drills.clients.fixture_process import run_listing
    from fournines.drills.run.cleanup import Cleanup

    if "api" not in opened.cluster.layers:
        return []
    prefix = location.client_prefix(opened.cluster)
    tenant, admin = accounts_of(opened, opened.secrets(opened.store()))
    cleanups = []
    for account in (tenant, admin):
        listed, unlisted = await run_listing(prefix, account, on_notice, flavors=account is admin)
        resources = tuple(resource for resource in listed if resource.is_of_a_clusters_drill)
        cleanups.append(Cleanup(account.project, account, resources, unlisted, prefix=prefix))
    return cleanups


def accounts_of(opened: Opened, secrets: Mapping[str, str]) -> tuple[KeystoneSettings, KeystoneSettings]:
    """The drills' Keystone user, and Fournines's own. An earlier version's cluster has only the
    administrator."""
    from fournines.drills.clients.endpoints import clients_of
    from fournines.layers.common.layer import Site
    from fournines.layers.openstack.services.keystone.records import (
        ADMIN,
        ADMIN_PROJECT,
        ADMIN_SECRET,
        own_login,
    )

    drills = clients_of(opened.cluster, opened.timers, secrets)("fixture").keystone
    assert drills is not None   # the api layer has Keystone
    own = own_login(Site(opened.cluster, opened.timers, secrets))
    return drills, replace(drills, user=own.user, password=own.password, project=ADMIN_PROJECT,
                           fallback_user=ADMIN, fallback_password=secrets[ADMIN_SECRET])
