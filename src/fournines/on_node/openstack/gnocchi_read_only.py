"""A paste filter for Gnocchi's API that lets only administrators store anything.

Gnocchi has no quota, and its index is in the cloud's database. A policy is not enough: a batch of measures
creates its metrics before any rule is checked.

Installed in /usr/lib/fournines/gnocchi, which is on the API's import path.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import webob.dec
import webob.exc

QUERIES = ("search", "aggregates", "aggregation")   # these read with POST
STORE_NOTHING = ("GET", "HEAD", "OPTIONS", "DELETE")


def may_store(request: Any) -> bool:
    """After keystonemiddleware, which replaces this header."""
    return "admin" in request.headers.get("X-Roles", "").split(",")


def stores_nothing(request: Any) -> bool:
    """Pecan takes the method from the parameter ``_method``, if there is one."""
    if request.path_info_peek() in QUERIES:
        return True
    return request.method in STORE_NOTHING and "_method" not in request.params


def check(request: Any, application: Any) -> Any:
    if may_store(request) or stores_nothing(request):
        return application
    return webob.exc.HTTPForbidden("in this cloud, only administrators store resources, metrics and measures")


def filter_factory(_defaults: object) -> Callable[[Any], Any]:
    """Paste's entry point."""
    return lambda application: webob.dec.wsgify(check, args=(application,))
