"""A paste filter for Aodh's API that refuses an alarm on metrics that its creator may not read, and a
listing of another project's alarms.

Aodh 20 evaluates alarms as an administrator, and shows the values in their reasons. It limits only a
top-level rule that aggregates by resources to the creator's project. So this filter asks Gnocchi with the
creator's token. What Gnocchi does not have yet is allowed, because Heat creates alarms with their instances.

Installed in /usr/lib/fournines/aodh, which is on the API's import path.
"""

from __future__ import annotations

import io
import json
import re
import urllib.error
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from typing import Any
from urllib.parse import parse_qsl

Application = Callable[[dict[str, Any], Any], Iterable[bytes]]
BY_QUERY = "gnocchi_aggregation_by_resources_threshold"
NAME = re.compile(r"\w[\w.:@-]*")   # Aodh puts names into Gnocchi's URLs unquoted
TIMEOUT_S, LARGEST_BODY = 30, 1 << 20


class Denied(Exception):
    """Its arguments are the HTTP status and the reason."""


def named(value: object) -> str:
    if not (isinstance(value, str) and NAME.fullmatch(value)):
        raise Denied("400 Bad Request", f"{value!r} is not the name of a resource or metric")
    return value


def read_by(kind: object, rule: object) -> Iterator[str]:
    """The paths in Gnocchi of what the rule reads. Aodh itself refuses a malformed rule."""
    if not isinstance(rule, dict):
        return
    if kind == "gnocchi_resources_threshold":
        named(rule.get("metric"))
        yield f"resource/generic/{named(rule.get('resource_id'))}"
    elif kind == "gnocchi_aggregation_by_metrics_threshold":
        yield from (f"metric/{named(each)}" for each in rule.get("metrics") or ())
    elif kind == BY_QUERY:
        raise Denied("403 Forbidden", f"only an administrator may use {BY_QUERY} in a composite alarm")
    for part in (each for key in ("and", "or") for each in rule.get(key) or () if isinstance(each, dict)):
        yield from read_by(part.get("type"), part)


def parameters(environ: dict[str, Any]) -> list[tuple[str, str]]:
    """WebOb also splits a query at semicolons."""
    return parse_qsl(environ.get("QUERY_STRING", "").replace(";", "&"))


def require_one_project(environ: dict[str, Any], body: object) -> None:
    """Aodh checks a listing's first filter on project_id, and applies the last (LP-2167496). It takes the
    filters from ``q.field``, ``q[N].field`` or the body."""
    fields: list[object] = [value for key, value in parameters(environ) if key.endswith(".field")]
    if isinstance(body, dict):
        fields += [each.get("field") for each in body.get("q") or () if isinstance(each, dict)]
    if fields.count("project_id") > 1:
        raise Denied("400 Bad Request", "filter by project_id at most once")


def body_of(environ: dict[str, Any]) -> object:
    """Aodh would also take an alarm from XML, a form or the query, which are not checked."""
    length = int(environ.get("CONTENT_LENGTH") or 0)
    is_json = environ.get("CONTENT_TYPE", "").partition(";")[0].strip() == "application/json"
    in_query = any(key.startswith(("data", "_")) for key, _ in parameters(environ))
    if in_query or "HTTP_TRANSFER_ENCODING" in environ or length > LARGEST_BODY or (length and not is_json):
        raise Denied("400 Bad Request", "send the alarm as a JSON body of at most 1 MiB, with its length")
    content = environ["wsgi.input"].read(length) if length else b""
    environ["wsgi.input"] = io.BytesIO(content)
    return json.loads(content or "{}")


def require_readable(url: str, token: str) -> None:
    request = urllib.request.Request(url, headers={"X-Auth-Token": token})  # noqa: S310 - our own Gnocchi
    try:
        urllib.request.urlopen(request, timeout=TIMEOUT_S).close()  # noqa: S310
    except OSError as error:
        status = error.code if isinstance(error, urllib.error.HTTPError) else 0
        if status in (401, 403):
            raise Denied("403 Forbidden", f"you may not read {url.rpartition('/')[2]} in Gnocchi") from None
        if status != 404:
            raise Denied("503 Service Unavailable", f"Gnocchi cannot confirm your access: {error}") from None


def check(environ: dict[str, Any], gnocchi: str) -> None:
    """Raise ``Denied`` unless the user may read everything that the request or its rules do."""
    try:
        body = body_of(environ)
        require_one_project(environ, body)
        rules = body.items() if isinstance(body, dict) else ()
        paths = {path for key, rule in rules if key.endswith("_rule") and key != f"{BY_QUERY}_rule"
                 for path in read_by(key.removesuffix("_rule"), rule)}
    except (ValueError, TypeError, RecursionError):
        raise Denied("400 Bad Request", "the body is not a valid alarm") from None
    for path in sorted(paths):
        require_readable(f"{gnocchi}/v1/{path}", environ.get("HTTP_X_AUTH_TOKEN", ""))


def filter_factory(_defaults: object, gnocchi: str) -> Callable[[Application], Application]:
    """It follows keystonemiddleware, which sets the roles."""
    def wrap(application: Application) -> Application:
        def checked(environ: dict[str, Any], start_response: Any) -> Iterable[bytes]:
            try:
                if "admin" not in environ.get("HTTP_X_ROLES", "").split(","):
                    check(environ, gnocchi)
            except Denied as denied:
                start_response(denied.args[0], [("Content-Type", "application/json")])
                return [json.dumps({"error_message": {"faultstring": denied.args[1]}}).encode()]
            return application(environ, start_response)

        return checked

    return wrap
