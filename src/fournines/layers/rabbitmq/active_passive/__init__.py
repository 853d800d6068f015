"""The active-passive pattern: one RabbitMQ in a Pacemaker group with its volume and VIP."""

from __future__ import annotations

from fournines.blueprint.contribution import Contribution, Exchange, SecretKind, SecretNeed
from fournines.blueprint.resources import LOAD_RESOURCES
from fournines.blueprint.volumes import Volume, how_to_write, volume_named
from fournines.cluster.timers import Timers
from fournines.cluster.topology import Cluster
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Severity
from fournines.layers.common.layer import Site
from fournines.layers.rabbitmq import account_steps
from fournines.layers.rabbitmq.accounts import DRILL_ACCOUNT
from fournines.layers.rabbitmq.active_passive import artifacts, health, procedures, resources
from fournines.layers.rabbitmq.artifacts import COOKIE_SECRET, DATADIR
from fournines.layers.rabbitmq.spec import MessagingSpec


def exchange(cluster: Cluster, timers: Timers, spec: MessagingSpec) -> Exchange:
    """The broker's group and secrets. Raises ClusterFileError if it has no volume."""
    return Exchange(
        secrets=(SecretNeed(COOKIE_SECRET, SecretKind.ERLANG_COOKIE),
                 SecretNeed(DRILL_ACCOUNT.secret, SecretKind.PASSWORD)),
        resources=resources.resources(cluster, timers, spec, volume_of(cluster, spec)),
        before_resources=procedures.BEFORE_RESOURCES,
        before_service_resources=(procedures.RESTART, account_steps.IMPORT))


def contribute(site: Site, spec: MessagingSpec) -> Contribution:
    """Every controller gets the same files. Pacemaker decides where the broker runs."""
    volume, nodes = volume_of(site.cluster, spec), site.controllers
    files = dict.fromkeys(nodes, artifacts.files(site, spec))
    return Contribution(
        packages=dict.fromkeys(nodes, site.distribution.packages.broker),
        directories=dict.fromkeys(nodes, artifacts.DIRECTORIES),
        files=files,
        services=procedures.services(nodes),
        steps=(*procedures.steps(nodes), *account_steps.steps(site, (LOAD_RESOURCES, procedures.RESTART))),
        probes=health.probes(site, files),
        invariants=health.invariants(site),
        singletons=health.singletons(nodes),
        members=(health.membership(volume, nodes),))


def volume_of(cluster: Cluster, spec: MessagingSpec) -> Volume:
    """The broker's volume. Raises ClusterFileError if it is missing or has the wrong mount point."""
    volume = volume_named(cluster, spec.volume)
    if volume is None:
        raise _wrong(f"the broker's volume is {spec.volume}, and there is no such volume",
                     how_to_write(spec.volume, DATADIR))
    if volume.mount != DATADIR:
        raise _wrong(f"volume {volume.name} is mounted at {volume.mount}, where RabbitMQ keeps no messages",
                     f"write mount: {DATADIR}")
    return volume


def _wrong(what: str, instead: str) -> ClusterFileError:
    return ClusterFileError([Finding(Severity.ERROR, what, instead, where="layers.messaging")])
