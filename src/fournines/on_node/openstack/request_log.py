"""Load an API for uWSGI, and log one line for each of its requests.

Keystone, Glance and Neutron have no request log, those of the others have query strings and health checks,
and uWSGI's does not know the user. It reads these options of uWSGI:

    fournines-module or fournines-paste   the application, as for uWSGI's ``module`` or ``paste``
    fournines-check-users                 the users of the synthetic checks, with commas between them

Installed as /usr/lib/fournines/request_log.py.
"""

from __future__ import annotations

import importlib
import logging
import re
import sys
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

Environ = dict[str, Any]
Application = Callable[[Environ, Callable[..., Any]], Iterable[bytes]]

LOGGER = "fournines.request"
_SERVER_ERROR = 500
_LONGEST_VALUE = 4096
# Clients choose paths and names. Without these characters, neither can pass for another field or line.
_UNSAFE = re.compile(r"""[\s="'%\\\x00-\x1f\x7f-\x9f]""")
_CONSOLE_TOKEN = re.compile(r"(?<=/os-console-auth-tokens/).*")


def _token(environ: Environ) -> Mapping[str, Any]:
    """What keystonemiddleware has validated. A client could send headers such as X-User-Id itself."""
    validated: Mapping[str, Any] = (environ.get("keystone.token_info") or {}).get("token", {})
    return validated


def _is_check(environ: Environ, check_users: Collection[str]) -> bool:
    """Checks only read, and send no User-Agent. Any client can do that too, so the user decides."""
    if environ["REQUEST_METHOD"] not in ("GET", "HEAD") or "HTTP_USER_AGENT" in environ:
        return False
    if user := _token(environ).get("user"):
        return user.get("name") in check_users and user.get("domain", {}).get("id") == "default"
    return not (environ.get("HTTP_X_AUTH_TOKEN") or environ.get("QUERY_STRING"))


def _path(environ: Environ) -> str:
    """WSGI gives its bytes as Latin-1."""
    path = (environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")).encode("latin-1")
    return _CONSOLE_TOKEN.sub("-", path.decode("utf-8", "replace"))


def _word(value: object) -> str:
    text = str(value or "-")[:_LONGEST_VALUE]
    return _UNSAFE.sub(lambda found: "".join(f"%{byte:02X}" for byte in found[0].encode()), text)


class RequestLog:
    """WSGI middleware. It logs when the response begins, so that it need not wrap a download."""

    def __init__(self, application: Application, check_users: Collection[str]) -> None:
        self._application, self._check_users = application, check_users

    def __call__(self, environ: Environ, start_response: Callable[..., Any]) -> Iterable[bytes]:
        method, path = environ["REQUEST_METHOD"], _path(environ)   # before routing changes them
        # HAProxy adds its client last.
        client = (environ.get("HTTP_X_FORWARDED_FOR") or environ.get("REMOTE_ADDR") or "").rpartition(",")[2]
        began, is_logged = time.monotonic(), False

        def log(status: int, request_id: str = "") -> None:
            nonlocal is_logged
            if is_logged or (status < _SERVER_ERROR and _is_check(environ, self._check_users)):
                return
            is_logged = True
            user, project = _token(environ).get("user", {}), _token(environ).get("project", {})
            fields = {"method": method, "path": path, "status": status,
                      "user": user.get("name"), "project": project.get("name"), "client": client.strip(),
                      "request": request_id or environ.get("openstack.request_id"),
                      "global_request": environ.get("openstack.global_request_id"),
                      "user_id": user.get("id"), "project_id": project.get("id"),
                      "seconds": f"{time.monotonic() - began:.3f}"}
            line = " ".join(f"{name}={_word(value)}" for name, value in fields.items())
            level = logging.ERROR if status >= _SERVER_ERROR else logging.INFO
            # oslo.log would add the thread's context, which may be that of its previous request.
            logging.getLogger(LOGGER).log(level, "%s", line, extra={"context": None})

        def start_and_log(status: str, headers: list[tuple[str, str]], *exc_info: object) -> Any:
            request_ids = (value for name, value in headers if name.lower() == "x-openstack-request-id")
            log(int(status[:3]), next(request_ids, ""))
            return start_response(status, headers, *exc_info)

        try:
            return self._application(environ, start_and_log)
        except Exception:
            log(_SERVER_ERROR)
            raise


def load(options: Mapping[str, bytes]) -> RequestLog:
    """The application that uWSGI's options name, with the log."""
    if paste := options.get("fournines-paste"):
        loaded = importlib.import_module("paste.deploy").loadapp(paste.decode())
    else:
        module, _, name = options["fournines-module"].decode().partition(":")
        loaded = getattr(importlib.import_module(module), name)
    return RequestLog(loaded, options["fournines-check-users"].decode().split(","))


if "uwsgi" in sys.modules:
    application = load(sys.modules["uwsgi"].opt)
