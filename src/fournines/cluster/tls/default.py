"""TLS for a file without a ``tls`` section: as much as its layers and its release allow."""

from __future__ import annotations

from fournines.cluster.defaults import Default, at, has_layer, is_active_passive
from fournines.cluster.document import Data
from fournines.distros import PLATFORMS


def _section(data: Data) -> Data:
    if not has_layer(data, "host", "loadbalancer") or is_active_passive(data, "api"):
        return None
    is_passive = any(is_active_passive(data, layer) for layer in ("database", "messaging"))
    if has_layer(data, "api"):
        return {"backends": False} if is_passive else {}
    supported = any(each.release.backend_tls and each.release.name == str(at(data, "release"))
                    for each in PLATFORMS)
    has_backend = any(has_layer(data, layer) for layer in ("database", "messaging", "cache", "etcd"))
    return {} if supported and has_backend and not is_passive else None


TLS = Default(("tls",), _section, "clients need https and the CA, and TLS cannot be turned off again")
