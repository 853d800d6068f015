"""Lists one resource of a service through the VIP, which also exercises Keystone and the service's database.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, field

import httpx

from fournines.drills.clients.workloads.http import Token, ask, client
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.settings import KeystoneSettings

DONE = 200


@dataclass(slots=True)
class ListingWorkload:
    """See ``workload.Workload``."""

    url: str
    """The listing's URL. ``{project}`` stands for the project's ID."""
    keystone: KeystoneSettings
    path: str
    period_s: float
    op: str = "list"
    web: httpx.AsyncClient = field(default_factory=client)
    _token: Token = field(default_factory=Token, repr=False)
    headers: Mapping[str, str] = field(default_factory=dict)

    async def start(self) -> None:
        """Log in."""
        answer = await self._token.log_in(self.web, self.keystone)
        if "{project}" in self.url:
            self.url = self.url.format(project=answer.json()["token"]["project"]["id"])

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        headers = {**self.headers, "X-Auth-Token": self._token.value}
        reply = await ask(self.web, "GET", self.url, DONE, headers=headers)
        self._token.refused(reply)
        return reply

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        await self.web.aclose()
