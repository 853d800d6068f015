"""Requests Keystone tokens through the VIP.

Each probe exchanges one token for a new one. That uses Keystone, the database and the cache like a password
login, without the 0.25 s of CPU for the password hash. Where Keystone allows no such exchange, as for
application credentials, each probe is a login.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import httpx

from fournines.drills.clients.throttling import Patience
from fournines.drills.clients.workloads.http import Token, ask, client, credentials
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.settings import KeystoneSettings

CREATED = 201


@dataclass(slots=True)
class KeystoneWorkload:
    """See ``workload.Workload``."""

    settings: KeystoneSettings
    path: str
    period_s: float
    op: str = "token"
    web: httpx.AsyncClient = field(default_factory=client)
    _token: Token = field(default_factory=Token, repr=False)
    _exchanges: bool = True

    async def start(self) -> None:
        """Log in. On a cloud that Fournines did not build, find out whether tokens may be exchanged."""
        await self._token.log_in(self.web, self.settings)
        if self.settings.auth is not None:
            self._exchanges = "scope" in self.settings.auth
            tried = await Patience().send(lambda: self.web.post(self._url, json=self._body()))
            self._exchanges &= tried.status_code not in (httpx.codes.UNAUTHORIZED, httpx.codes.FORBIDDEN)

    @property
    def _url(self) -> str:
        return f"{self.settings.url}/v3/auth/tokens"

    def _body(self) -> dict[str, object]:
        auth = credentials(self.settings)
        if self._exchanges:
            auth = {**auth, "identity": {"methods": ["token"], "token": {"id": self._token.value}}}
        return {"auth": auth}

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        reply = await ask(self.web, "POST", self._url, CREATED, body=self._body())
        self._token.refused(reply, httpx.codes.NOT_FOUND)   # Keystone's status for an invalid token here
        return reply

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        await self.web.aclose()
