"""TLS for SQL clients, Galera's replication and state transfers."""

from __future__ import annotations

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import Run
from fournines.blueprint.steps import restart_of
from fournines.cluster.topology import Cluster, Node
from fournines.formats import ini
from fournines.formats.document import Scalar
from fournines.layers.common import backends, tls
from fournines.layers.common.layer import Site

IDENTITY = tls.Identity("/etc/mysql/tls", group="mysql")


def server_options(cluster: Cluster) -> dict[str, Scalar]:
    """For ``[mysqld]``. The UNIX socket counts as a secure transport."""
    if not cluster.tls.backends:
        return {}
    return {"ssl_ca": IDENTITY.ca, "ssl_cert": IDENTITY.certificate, "ssl_key": IDENTITY.key,
            "require_secure_transport": not backends.accepts_plain_text(cluster)}


def provider_options(cluster: Cluster) -> dict[str, str]:
    """For ``wsrep_provider_options``. With ``socket.dynamic``, a member also talks to peers without TLS."""
    if not cluster.tls.backends:
        return {}
    return {"socket.ssl": "yes", "socket.ssl_ca": IDENTITY.ca, "socket.ssl_cert": IDENTITY.certificate,
            "socket.ssl_key": IDENTITY.key,
            **({"socket.dynamic": "true"} if backends.accepts_plain_text(cluster) else {})}


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """The certificate, and the settings of state transfers.

    Donor and joiner must agree on those. The transfer script reads them each time that it runs, so the file
    belongs to no service and is written on all members at once."""
    if not site.cluster.tls.backends:
        return ()
    transfer = ini.my_cnf({"sst": {"encrypt": 3, "ssl-mode": "VERIFY_CA", "tca": IDENTITY.ca,
                                   "tcert": IDENTITY.certificate, "tkey": IDENTITY.key}})
    path = f"{site.distribution.layout.mariadb_includes}/99-fournines-sst-tls.cnf"
    return (*IDENTITY.files(site, node), NodeFile(path, ini.emit(transfer).encode()))


def reloads(site: Site, unit: str) -> tuple[tls.Reload, ...]:
    """``FLUSH SSL`` also reloads Galera's certificate. Open connections stay.

    The client would refuse an expired certificate, even on the UNIX socket."""
    flush = (Run(("mariadb", "--skip-ssl", "--execute=FLUSH LOCAL SSL")),)
    return (tls.Reload("database", "mariadb", IDENTITY, site.controllers,
                       dict.fromkeys(site.controllers, flush), needs=(restart_of("database", unit),)),
            ) if site.cluster.tls.backends else ()
