"""Drain an API whenever it is stopped or restarted: systemd runs ``node/leave.py`` as ``ExecStop``."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.blueprint.files import NodeFile
from fournines.blueprint.scripts import script
from fournines.formats import systemd
from fournines.formats.document import Scalar
from fournines.layers.common.layer import Site
from fournines.on_node.openstack import leave

TELLS = "fournines-errands.service"   # reports the drain to HAProxy, so it stops after the APIs
SCRIPT = "/usr/lib/fournines/leave.py"
_STOP_S = 60


def files(site: Site) -> tuple[NodeFile, ...]:
    """The script and its delay. The delay is read at each stop, so a changed timer restarts nothing."""
    polled_s = 1.5 * site.timers.seconds("haproxy.api.inter")
    return script("openstack", SCRIPT), NodeFile(str(leave.ASKED_WITHIN_S), f"{polled_s:g}\n".encode())


def mark(user: str) -> str:
    """The file that exists while this user's service drains."""
    return f"/run/{directory(user)}/leaving"


def directory(user: str) -> str:
    """The runtime directory below /run. systemd removes it when the service stops."""
    return f"fournines-{user}"


def settings(user: str, port: int) -> Mapping[str, Scalar]:
    """The unit's settings for draining. systemd ends a drain that exceeds ``TimeoutStopSec``."""
    return {"ExecStop": systemd.command((SCRIPT, mark(user), port)), "TimeoutStopSec": _STOP_S}
