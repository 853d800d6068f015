"""Ceilometer's compute agent, which polls libvirt. It runs in clusters that have the service ceilometer."""

from __future__ import annotations

from collections.abc import Sequence

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, OnAnyIncluded, OnEvery
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import COMPUTE, Cluster, Node
from fournines.formats import ini, systemd
from fournines.layers.common import oslo, service_logs
from fournines.layers.common.layer import Site
from fournines.layers.common.retired_units import retire
from fournines.layers.nova_compute import artifacts, broker

UNIT = "ceilometer-agent-compute.service"
CONFIG, UNIT_FILE = "/etc/ceilometer/ceilometer-compute.conf", f"/etc/systemd/system/{UNIT}"
_RUNS = "compute.ceilometer"
_READY_S = 120.0


def _is_desired(cluster: Cluster) -> bool:
    return "ceilometer" in cluster.specs.api.services


def packages(cluster: Cluster) -> tuple[str, ...]:
    """What a compute needs for it."""
    return cluster.platform.release.packages["compute.ceilometer"] if _is_desired(cluster) else ()


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration and unit. On a controller, ceilometer.conf belongs to the other agents."""
    if not _is_desired(site.cluster):
        return ()
    messaging = oslo.messaging(site, broker.CEILOMETER)
    reader = oslo.compute_agent_reader(site.cluster)
    config = ini.oslo({"DEFAULT": {"use_stderr": True, "host": node.name, **messaging["DEFAULT"]},
                       # An instance's metadata reach Gnocchi with Nova's notifications.
                       **({"compute": {"fetch_extra_metadata": False}} if reader else {}),
                       "oslo_messaging_rabbit": messaging["oslo_messaging_rabbit"],
                       "service_credentials": oslo.service_credentials(site, reader or "ceilometer")})
    command = (site.release.program("ceilometer-polling"), f"--config-file={CONFIG}",
               "--polling-namespaces", "compute")
    service = {"User": "ceilometer", "Group": "ceilometer", "ExecStart": systemd.command(command)}
    return (NodeFile(CONFIG, ini.emit(config).encode(), 0o640, "root", "ceilometer", secret=True),
            artifacts.unit_file(site, UNIT_FILE, "OpenStack Telemetry compute agent", artifacts.LIBVIRT_UNIT,
                                service), *service_logs.files(site.cluster, "ceilometer"))


def services(cluster: Cluster, nodes: tuple[str, ...]) -> tuple[Service, ...]:
    """The agent."""
    paths = (CONFIG, UNIT_FILE, *service_logs.paths(cluster, "ceilometer"))
    return (Service(UNIT, nodes, paths, Gate(Fact(_RUNS), _READY_S)),) * _is_desired(cluster)


def after_change(site: Site, former: Sequence[Cluster]) -> Work:
    """Stop the agent if the service was removed."""
    is_removed = any(map(_is_desired, former)) and not _is_desired(site.cluster)
    computes = tuple(node.name for node in site.cluster.with_role(COMPUTE))
    return retire("compute", (UNIT,) * is_removed, computes)


def probes(cluster: Cluster, nodes: tuple[str, ...]) -> tuple[Probe, ...]:
    """Whether it is active."""
    return (active(_RUNS, UNIT, nodes),) * _is_desired(cluster)


def invariants(cluster: Cluster, nodes: tuple[str, ...]) -> tuple[Invariant, ...]:
    """No other agent measures the instances of a compute."""
    if not _is_desired(cluster):
        return ()
    return (Invariant("Ceilometer's agent runs on every compute", OnEvery(nodes, Fact(_RUNS)),
                      f"see journalctl -u {UNIT} on that node"),
            Invariant("Ceilometer's agent runs on at least one compute", OnAnyIncluded(nodes, Fact(_RUNS)),
                      f"see journalctl -u {UNIT} on the computes", service="ceilometer"))
