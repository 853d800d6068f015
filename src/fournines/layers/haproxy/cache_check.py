"""The health check of memcached. It flushes an instance that may have missed invalidations.

A server that is down comes back only by passing checks. If clients have used another one meanwhile, or none
at all, those checks are ``flush_all``, so it gets no traffic while it has stale entries. All other checks are
``version``: a HAProxy that merely cannot reach the active instance must not empty it.
"""

from __future__ import annotations

from collections.abc import Iterator

from fournines.blueprint.contribution import Listener
from fournines.layers.haproxy.tls_config import Line


def exchange(listener: Listener, checked_by: str) -> Iterator[Line]:
    """The rules after ``tcp-check connect``, for the backend ``checked_by``. They cannot have conditions, so
    they compute with 0 and 1."""
    name = listener.name
    yield _set("id", "srv_id")
    yield _set("is_down", "int(0)")
    # srv_is_up takes only a constant name. Servers are numbered from 1, in their order.
    for number, member in enumerate(listener.members, 1):
        is_this_one_and_down = f"srv_is_up({checked_by}/{member}),not,mul({number}),sub(check.id),not"
        yield _set("is_down", f"{is_this_one_and_down},or(check.is_down)")
    # The second rule has no effect until the stick table has its entry.
    yield _set("is_replaced", "int(0)")
    yield _set("is_replaced", f"int(1),table_server_id({name}),sub(check.id),bool")
    yield _set("is_stale", f"nbsrv({name}),not,or(check.is_replaced),and(check.is_down)")
    yield ("tcp-check", "send-lf", "%[var(check.is_stale),iif(flush_all,version)]\r\n")
    yield ("tcp-check", "expect", "rstring", "^(OK|VERSION )")


def _set(variable: str, expression: str) -> Line:
    return ("tcp-check", f"set-var(check.{variable})", expression)
