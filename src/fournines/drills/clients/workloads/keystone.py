"""Requests Keystone tokens through the VIP.

Each probe exchanges one token for a new one. That uses Keystone, the database and the cache like a password
login, without the 0.25 s of CPU for the password hash.
"""

from __future__ import annotations

from dataclasses import dataclass, field

import httpx

from fournines.drills.clients.workloads.http import ask, client, log_in, scope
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
    _token: str = field(default="", repr=False)

    async def start(self) -> None:
        """Log in once, by password."""
        self._token = await log_in(self.web, self.settings)

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        identity = {"methods": ["token"], "token": {"id": self._token}}
        return await ask(self.web, "POST", f"{self.settings.url}/v3/auth/tokens", CREATED,
                         body={"auth": {"identity": identity, "scope": scope(self.settings)}})

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        await self.web.aclose()
