"""The requests that run ``node/nova_host.py`` on a controller."""

from __future__ import annotations

import json

from fournines.blueprint.requests import NODE_PYTHON, Run
from fournines.blueprint.scripts import script
from fournines.layers.common.layer import Site
from fournines.layers.openstack import cloud
from fournines.layers.openstack.services import nova

SCRIPT_FILE = script("openstack", "/usr/lib/fournines/nova_host.py")
_FACTS_S, _CHANGE_S = 60.0, 600.0


def _environment(site: Site, controller: str) -> dict[str, str]:
    node = site.cluster.node(controller)
    return {"NOVA_HOST": json.dumps({"login": cloud.login(site, node),
                                     "url": f"{nova.SERVICE.member_url(site, node)}/v2.1"})}


def sent(site: Site, controller: str, command: str, compute: str, *ids: str) -> Run:
    """With the script on standard input, for a cluster that an earlier version may have applied."""
    return Run((*NODE_PYTHON, "-", command, compute, *ids), stdin=SCRIPT_FILE.content.decode(),
               env=_environment(site, controller), timeout_s=_FACTS_S if command == "facts" else _CHANGE_S)


def installed(site: Site, controller: str, command: str, compute: str, *, check: bool = True) -> Run:
    """For the steps of an apply, which has written the script by then."""
    return Run((*NODE_PYTHON, SCRIPT_FILE.path, command, compute), env=_environment(site, controller),
               timeout_s=_CHANGE_S, check=check)
