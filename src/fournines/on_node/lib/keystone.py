"""Log in to Keystone. A login has ``url``, ``user``, ``password`` and ``project``. If it has ``own``, with
another user and password, those are tried first."""

from __future__ import annotations

import os
import threading
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field
from email.message import Message
from pathlib import Path

from fournines.on_node.lib import files, rest
from fournines.on_node.lib.rest import ApiError, Json

Post = Callable[[str, Json], tuple[Json, Message]]
ADMIN_TOKEN = Path("/run/fournines/admin.token")
DOMAIN = {"id": "default"}
UNAUTHORIZED = 401


@dataclass(frozen=True)
class Token:
    """``text`` goes into the header. ``user`` and ``project`` are IDs."""

    text: str = field(repr=False)
    user: str
    project: str


def _post(url: str, body: Json) -> tuple[Json, Message]:
    return rest.ask("POST", url, body, {})


def _issue(login: Json, method: str, credentials: Json, post: Post) -> Token:
    url, scope = f"{login['url']}/auth/tokens", {"project": {"name": login["project"], "domain": DOMAIN}}
    body = {"auth": {"identity": {"methods": [method], method: credentials}, "scope": scope}}
    try:
        answer, headers = post(url, body)
        described = answer["token"]
        return Token(headers["X-Subject-Token"], described["user"]["id"], described["project"]["id"])
    except (ValueError, KeyError, TypeError):
        raise ApiError(0, f"POST {url}: the response is not a token") from None


def log_in(login: Json, post: Post = _post) -> Token:
    """A new token for the password. Raises ApiError."""
    def as_user(account: Json) -> Token:
        user = {"name": account["user"], "domain": DOMAIN, "password": account["password"]}
        return _issue(login, "password", {"user": user}, post)

    if "own" in login:
        try:
            return as_user(login["own"])
        except ApiError as error:
            if error.status != UNAUTHORIZED:
                raise
    return as_user(login)


def cached_login(login: Json, cache: Path = ADMIN_TOKEN, post: Post = _post) -> Token:
    """A token in exchange for the one in ``cache``, with which it expires. Otherwise one for the password,
    whose hash costs Keystone a quarter of a second. Raises ApiError."""
    try:
        return _issue(login, "token", {"id": cache.read_text(encoding="ascii")}, post)
    except FileNotFoundError:
        pass
    except ApiError as error:
        if not rest.is_lasting(error):
            raise
    token = log_in(login, post)
    with suppress(OSError):   # the next run logs in again
        cache.parent.mkdir(exist_ok=True)
        draft = f".token-{os.getpid()}-{threading.get_ident()}"
        files.write(cache, token.text, 0o600, draft=draft, sync=False)
    return token
