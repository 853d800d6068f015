"""Lists one resource of a service through the VIP, which also exercises Keystone and the service's database.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from urllib.parse import urlencode

import httpx

from fournines.drills.clients.workloads.http import Token, ask, client
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.settings import KeystoneSettings

DONE = 200
SHORT_LIST = "the list lacks a known server"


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
    server_id: str = ""
    """A server that Nova's list must have. Nova answers 200 without the servers of a cell that is down."""

    def expect_server(self, server_id: str, name: str) -> None:
        """List by that name, so that the server is on the first page however many the project has."""
        pattern = re.sub(r"[^A-Za-z0-9_-]+", ".+", name)   # each database has its own regular expressions
        self.url = f"{self.url.partition('?')[0]}?{urlencode({'name': f'^{pattern}$'})}"
        self.server_id = server_id

    async def start(self) -> None:
        """Log in."""
        answer = await self._token.log_in(self.web, self.keystone)
        if "{project}" in self.url:
            self.url = self.url.format(project=answer.json()["token"]["project"]["id"])

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        headers = {**self.headers, "X-Auth-Token": self._token.value}
        reply = await ask(self.web, "GET", self.url, DONE, headers=headers, check=self._error_of)
        self._token.refused(reply)
        return reply

    def _error_of(self, answer: httpx.Response) -> str:
        if not self.server_id:
            return ""
        listed = [server["id"] for server in answer.json()["servers"]]
        return "" if self.server_id in listed else SHORT_LIST

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        await self.web.aclose()
