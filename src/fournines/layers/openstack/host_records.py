"""The requests that run ``node/host_records.py`` on a controller."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence

from fournines.blueprint.operation import Work
from fournines.blueprint.requests import NODE_PYTHON, Request
from fournines.blueprint.scripts import run_once
from fournines.blueprint.steps import On, Step
from fournines.layers.common import oslo
from fournines.layers.common.layer import Site
from fournines.layers.openstack import cloud
from fournines.layers.openstack.services import chosen

_COMMAND_S, _PER_INSTANCE_S = 900.0, 60.0
_REBOOTS, _REBOOT_S = 10, 600.0


def requests(site: Site, command: str, controller: str, *, timeout_s: float = _COMMAND_S,
             **arguments: object) -> tuple[Request, ...]:
    """The script uses the controller's own APIs, with the role admin unless ``login`` is given."""
    node = site.cluster.node(controller)
    urls = {each.name: each.member_url(site, node) for each in chosen(site.cluster) if each.hosts}
    return run_once("openstack", "host_records.py", command, timeout_s=timeout_s,
                    python=site.release.command(*NODE_PYTHON),
                    stdin=json.dumps({"login": cloud.login(site, node), "urls": urls, **arguments}))


def rebind(site: Site, controller: str, hosts: Mapping[str, str]) -> Work:
    """Tell Neutron and Placement the compute of each instance. Neutron lets only a service bind a port."""
    nova = site.login("nova", oslo.identity_secret("nova"))
    login = {"url": cloud.login(site, site.cluster.node(controller))["url"], "user": nova.user,
             "password": nova.password, "project": oslo.SERVICE_PROJECT}
    run = requests(site, "rebind", controller, login=login, instances=hosts,
                   timeout_s=_COMMAND_S + _PER_INSTANCE_S * len(hosts))
    return Work((Step("api: move the instances' ports and allocations", On.EACH, {controller: run},
                      why="OVN connects a port only on the compute that it is bound to"),))


def hard_reboot(site: Site, controller: str, instances: Sequence[str]) -> Work:
    """A few at a time, so that their boots do not overload Ceph."""
    work = Work()
    for start in range(0, len(instances), _REBOOTS):
        batch = instances[start:start + _REBOOTS]
        run = requests(site, "reboot", controller, instances=batch, within_s=_REBOOT_S,
                       timeout_s=_COMMAND_S + _REBOOT_S)
        work = work.then(Work((Step(f"api: hard reboot {', '.join(batch)}", On.EACH, {controller: run},
                                    why="only a new QEMU gets a session with the rebuilt monitors"),)))
    return work
