"""ProxySQL: where it listens, and which servers it balances. Source: proxysql.com/documentation."""

from __future__ import annotations

from collections.abc import Iterator

from fournines.audit.cloud import Cloud
from fournines.audit.parsers import proxysql
from fournines.audit.systems.services import Endpoint, endpoint
from fournines.findings import Place

DEFAULT_INTERFACES = "0.0.0.0:6033"


def proxysql_listeners(cloud: Cloud) -> Iterator[tuple[str, Endpoint, Place]]:
    """Yield (node, address and port, place) for each TCP interface that serves MySQL clients."""
    for file, document in cloud.documents(proxysql.Document):
        entry = document.entry("mysql_variables.interfaces")
        for interface in (entry.value if entry else DEFAULT_INTERFACES).split(";"):
            found = endpoint(interface.strip())
            if found.port is not None:
                yield file.node, found, file.at(entry.line if entry else 0)
