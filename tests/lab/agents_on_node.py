"""Calls the resource agents on a booted node, as Pacemaker does."""

from __future__ import annotations

import io
import tarfile
from base64 import b64encode
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager

from fournines.engine.compile import exchange
from fournines.lab.lab import Lab
from fournines.lab.process import Finished, run
from fournines.layers import LAYERS
from fournines.layers.common.resource_agents import AGENTS, shipped
from fournines.operations.context import open_cluster
from lab.conftest import on
from lab.controlplane import ControlPlane

UNPACK = ("import base64, io, sys, tarfile;"
          "tarfile.open(fileobj=io.BytesIO(base64.b64decode(sys.stdin.read()))).extractall('/')")
TIMEOUT_S = 600.0


def ship(lab: Lab, node: str, agents: Iterable[str]) -> None:
    """Install the agents on a node, as a layer would."""
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for item in shipped(agents):
            entry = tarfile.TarInfo(item.path.lstrip("/"))
            entry.size, entry.mode = len(item.content), item.mode
            archive.addfile(entry, io.BytesIO(item.content))
    run(lab.machine(node).enter_argv(("/usr/bin/python3", "-c", UNPACK)),
        stdin=b64encode(packed.getvalue()).decode(), timeout_s=TIMEOUT_S)


def ocf_tester(lab: Lab, node: str, agent: str, resource: str = "", **parameters: str) -> Finished:
    """Run ocf-tester, which starts and stops the service. ``resource`` names the instance if it must differ
    from the cluster's."""
    options = [word for name, value in parameters.items() for word in ("-o", f"{name}={value}")]
    command = ("ocf-tester", "-n", resource or f"p_{agent}", *options, f"{AGENTS}/{agent}")
    return run(lab.machine(node).enter_argv(command), accept=None, timeout_s=TIMEOUT_S)


def ask(lab: Lab, node: str, agent: str, action: str, **parameters: str) -> Finished:
    """Run one action and return its OCF exit code."""
    given = [f"OCF_RESKEY_{name}={value}" for name, value in
             {"CRM_meta_timeout": "120000", "CRM_meta_interval": "10000", **parameters}.items()]
    return run(lab.machine(node).enter_argv(("env", "OCF_ROOT=/usr/lib/ocf", *given, f"{AGENTS}/{agent}",
                                             action)), accept=None, timeout_s=TIMEOUT_S)


def runs_the_real_service(lab: Lab, node: str, agent: str, parameters: Mapping[str, str]) -> None:
    """Check that ocf-tester passes and that the monitor detects a hung service. Leaves it running."""
    tested = ocf_tester(lab, node, agent, **parameters)
    assert tested.returncode == 0, tested.output + tested.said
    assert f"{agent} passed all tests" in tested.output
    assert ask(lab, node, agent, "monitor", **parameters).returncode == 7
    assert ask(lab, node, agent, "start", **parameters).returncode == 0
    for unit in parameters["unit"].split():
        on(lab, node, "systemctl", "kill", "--signal=STOP", unit)
    hung = ask(lab, node, agent, "monitor", **parameters)
    assert (hung.returncode, "suspended" in hung.said) == (1, True)
    assert ask(lab, node, agent, "stop", **parameters).returncode == 0
    assert ask(lab, node, agent, "start", **parameters).returncode == 0


def given(plane: ControlPlane, agent: str) -> dict[str, str]:
    """The parameters with which Pacemaker calls it."""
    opened = open_cluster(plane.file)
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    (found,) = (each for each in (asked.resources + asked.service_resources).primitives
                if each.agent == f"ocf:openstack:{agent}")
    return dict(found.parameters)


@contextmanager
def in_maintenance(plane: ControlPlane, node: str) -> Iterator[None]:
    """Suspend Pacemaker's management, and re-probe all resources afterwards."""
    on(plane.lab, node, "crm_attribute", "--name", "maintenance-mode", "--update", "true")
    try:
        yield
    finally:
        on(plane.lab, node, "crm_attribute", "--name", "maintenance-mode", "--delete")
        on(plane.lab, node, "crm_resource", "--refresh")
