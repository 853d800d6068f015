"""Logs in to Horizon once, as a browser does, and keeps using that session. A lost session fails every later
probe."""

from __future__ import annotations

import re
from dataclasses import dataclass

import httpx

from fournines.drills.clients.workloads.http import ask
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.settings import KeystoneSettings

LOGIN_PAGE = "/auth/login/"
_LOGIN_S = 60.0   # a new worker loads all panels for its first page
_HIDDEN = re.compile(r'<input type="hidden" name="(\w+)" value="([^"]*)"')
_FROM_A_PAGE = {"X-Requested-With": "XMLHttpRequest"}


@dataclass(slots=True)
class DashboardWorkload:
    """See ``workload.Workload``."""

    url: str
    """A part of Horizon's REST API, which answers 401 without a session."""
    keystone: KeystoneSettings
    path: str
    period_s: float
    web: httpx.AsyncClient
    op: str = "list"

    async def start(self) -> None:
        """Fill in the login form."""
        page = str(httpx.URL(self.url).join(LOGIN_PAGE))
        self.web.cookies.clear()
        form = (await self.web.get(page, timeout=_LOGIN_S)).raise_for_status()
        fields = {**dict(_HIDDEN.findall(form.text)), "username": self.keystone.user,
                  "password": self.keystone.password, "domain": self.keystone.domain}
        await self.web.post(page, data=fields, headers={"Referer": page}, timeout=_LOGIN_S)
        (await self.web.get(self.url, headers=_FROM_A_PAGE, timeout=_LOGIN_S)).raise_for_status()

    async def attempt(self, value: str) -> Reply:
        """See ``workload.Workload``."""
        return await ask(self.web, "GET", self.url, httpx.codes.OK, headers=_FROM_A_PAGE)

    async def finish(self) -> None:
        """See ``workload.Workload``."""
        await self.web.aclose()
