"""How a service that is stopped or restarted costs no request: systemd runs ``node/leave.py`` before it ends
the service, by whoever's hand."""

from __future__ import annotations

from collections.abc import Mapping

from fournines.artifacts import systemd
from fournines.artifacts.document import Scalar
from fournines.blueprint.files import NodeFile
from fournines.layers.api.node import leave
from fournines.layers.layer import Site
from fournines.layers.shipped_library import script

TELLS = "fournines-errands.service"   # the load balancers; so it ends after those that it speaks for
SCRIPT = "/usr/lib/fournines/leave.py"
_STOP_S = 60


def files(site: Site) -> tuple[NodeFile, ...]:
    """The program, and what it reads each time, so that another timer restarts nothing."""
    asked_s = 1.5 * site.timers.seconds("haproxy.api.inter")
    return script("api", SCRIPT), NodeFile(str(leave.ASKED_WITHIN_S), f"{asked_s:g}\n".encode())


def mark(user: str) -> str:
    """The file that is there while the service of that user leaves."""
    return f"/run/{directory(user)}/leaving"


def directory(user: str) -> str:
    """Below /run, and gone with the service."""
    return f"fournines-{user}"


def settings(user: str, port: int) -> Mapping[str, Scalar]:
    """What its unit has for this. systemd gives up what takes longer than ``TimeoutStopSec``."""
    return {"ExecStop": systemd.command((SCRIPT, mark(user), port)), "TimeoutStopSec": _STOP_S}
