"""Ceilometer, Gnocchi and Aodh through the openstack client."""

from __future__ import annotations

import json

from fournines.lab.lab import Lab
from fournines.layers.etcd.artifacts import IDENTITY
from fournines.layers.openstack.services.ceilometer.agents import GROUP
from lab.conftest import on
from lab.controlplane import ControlPlane
from lab.optional_services.client import CONTROLLERS, eventually, openstack, shown

ALARMS = 3


def poll_often(lab: Lab) -> None:
    """Before the agents start. They would poll every five minutes."""
    for machine in lab.machines:
        on(lab, machine.name, "sed", "-i", "s/interval: 300/interval: 60/", "/etc/ceilometer/polling.yaml")


def _newest(plane: ControlPlane, resource: str, metric: str, login: str = "") -> tuple[str, float]:
    command = f"{login} metric measures show --refresh --resource-id {resource} {metric}"
    rows = eventually(lambda: shown(plane, command), f"no samples of {metric}", 30.0)
    return rows[-1]["timestamp"], rows[-1]["value"]


def use(plane: ControlPlane, name: str, login: str = "") -> None:
    """Alarms fire once the instance has used more CPU time than now, which takes a new sample.
    ``login`` has the client's options for another user than the administrator."""
    server = shown(plane, "server show test")["id"]
    _, used = _newest(plane, server, "cpu", login)
    alarms = {shown(plane, f"{login} alarm create --name {name}-{number} --type gnocchi_resources_threshold "
                           f"--resource-type instance --resource-id {server} --metric cpu --granularity 300 "
                           f"--aggregation-method mean --comparison-operator gt --threshold {used}"
                    )["alarm_id"]
              for number in range(ALARMS)}
    eventually(lambda: alarms <= {each["alarm_id"] for each in shown(plane, f"{login} alarm list")
                                  if each["state"] == "alarm"}, "not every alarm fired", 30.0)


def aodh_replaces_dead_connections(plane: ControlPlane) -> None:
    for _ in range(6):
        shown(plane, "alarm list")
        for node in CONTROLLERS:
            on(plane.lab, node, "mariadb", "--execute", "KILL USER aodh")


def volumes_are_polled(plane: ControlPlane) -> None:
    """Only a central agent measures a volume that does not change. One must start a new period."""
    volume = openstack(plane, "volume show test -fvalue -cid")
    before, size = _newest(plane, volume, "volume.size")
    assert size == 1
    eventually(lambda: _newest(plane, volume, "volume.size")[0] > before, "no new sample", 60.0)


def central_agents_rejoin(plane: ControlPlane) -> None:
    """Revoking their leases has the effect of an outage of etcd."""
    def etcdctl(*words: str) -> str:
        return on(plane.lab, "ctl1", "etcdctl", "--endpoints=https://192.168.52.11:2379",
                  f"--cacert={IDENTITY.ca}", f"--cert={IDENTITY.certificate}", f"--key={IDENTITY.key}",
                  *words)

    def leases() -> set[int]:
        keys = json.loads(etcdctl("get", "--prefix", GROUP, "--write-out=json"))["kvs"]
        return {key["lease"] for key in keys if "lease" in key}

    revoked = leases()
    assert len(revoked) == 3
    for lease in revoked:
        etcdctl("lease", "revoke", f"{lease:x}")
    eventually(lambda: len(leases() - revoked) == 3, "an agent did not rejoin")
