"""A paste filter around Glance's API that shows the images' URLs in Ceph only to services and administrators.

Nova does not read them from the location API, so ``show_image_direct_url`` must stay on for its clones. That
option shows them to everyone. Nova and Cinder send a service token with the user's.

Installed in /usr/lib/fournines/glance, which is on the API's import path.
"""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import webob.dec

KEYS = ("direct_url", "loc_url")   # of an image, and of the task that has registered a snapshot


def may_see(request: Any) -> bool:
    """After keystonemiddleware, which replaces these headers."""
    roles, of_service = (request.headers.get(name, "").split(",") for name in ("X-Roles", "X-Service-Roles"))
    return "admin" in roles or "service" in (*roles, *of_service)


def without_urls(record: dict[str, object]) -> dict[str, object]:
    """A schema keeps its description of such a key."""
    return {key: value for key, value in record.items() if not (key in KEYS and isinstance(value, str))}


def hide(request: Any, application: Any) -> Any:
    """The data of an image have another content type, and pass unread."""
    response = request.get_response(application)
    if response.content_type == "application/json" and not may_see(request) and b'_url"' in response.body:
        response.body = json.dumps(json.loads(response.body, object_hook=without_urls)).encode()
    return response


def filter_factory(_defaults: object) -> Callable[[Any], Any]:
    """Paste's entry point."""
    return lambda application: webob.dec.wsgify(hide, args=(application,))
