"""Creates a server, waits until it is active, and deletes it. A task: it runs once in a drill."""

from __future__ import annotations

import contextlib
import time

import httpx

from fournines.drills.clients.fixture import CREATE_S, NAME, create_server, delete_unused_boot_volumes
from fournines.drills.clients.jobs.resources import DELETED, SERVERS
from fournines.drills.clients.openstack import ApiError, Session, describe, retried
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import Outcome
from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.model.tenant import TenantSettings

SERVER = f"{NAME}-temporary"


class ServerWorkload:
    """The request that creates the server is not retried. See ``workload.Workload``."""

    op = "create and delete"
    period_s = 0.0

    def __init__(self, keystone: KeystoneSettings, tenant: TenantSettings, path: str) -> None:
        self.path, self._tenant, self._api = path, tenant, Session(keystone)

    async def start(self) -> None:
        """Log in, and delete the server of a drill that was killed."""
        await self._delete_leftovers()

    async def attempt(self, value: str) -> Reply:
        sent_s = time.monotonic()
        try:
            server = SERVERS.ref(await create_server(self._api, SERVER, self._tenant))
            active_s = time.monotonic() - sent_s
            await retried(lambda: self._api.delete(server))   # by now the undo may be moving the VIP
            await self._api.wait_for(server, DELETED, CREATE_S)
        except (ApiError, httpx.HTTPError) as problem:
            return Reply(Outcome.UNKNOWN, sent_s, describe(problem))
        return Reply(Outcome.OK, sent_s, result=f"active after {active_s:.0f} s")

    async def finish(self) -> None:
        with contextlib.suppress(ApiError, httpx.HTTPError):   # the next drill tries again
            await self._delete_leftovers()
        await self._api.close()

    async def _delete_leftovers(self) -> None:
        for server in await self._api.find(SERVERS, name=f"^{SERVER}$"):
            await self._api.delete(SERVERS.ref(server["id"]))
        if self._tenant.boot_volume_gib:
            await delete_unused_boot_volumes(self._api, SERVER)
