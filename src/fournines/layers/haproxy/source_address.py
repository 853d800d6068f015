"""Which listeners connect to their servers from the VIP, and where their health checks run.

When the VIP's holder dies, the servers keep its connections for minutes, and with them row locks and AMQP
consumers. If the VIP is their source address, the next holder resets them at once.
"""

from __future__ import annotations

from fournines.blueprint.contribution import Listener
from fournines.layers.common.layer import Site


def connects_from_vip(site: Site, listener: Listener) -> bool:
    """True for SQL and AMQP, but only in the management network: SQL accounts accept no other source."""
    network = site.cluster.vips[listener.vip].network
    return listener.kind in ("database", "messaging") and network == "management"


def checked_by(site: Site, listener: Listener) -> str:
    """The backend that runs the listener's health checks.

    Only the holder can connect from the VIP, so such a listener tracks a separate backend. ACLs must name
    that backend: ``srv_is_up`` is always true for a server that only tracks another. Checks over
    TLS are separate too, because they need a longer ``timeout connect`` than clients."""
    separate = connects_from_vip(site, listener) or listener.member_tls
    return f"{listener.name}_checks" if separate else listener.name
