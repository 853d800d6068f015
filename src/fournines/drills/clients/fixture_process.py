"""Runs ``fixture.py`` in a process of its own, because a lab's APIs are reachable only from its namespace.

The process reads one line of JSON with the credentials and the request. It prints {"progress"} lines, then
{"settings"} or {"error"}.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import sys
from asyncio.subprocess import PIPE
from collections.abc import Callable, Sequence
from dataclasses import asdict

from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.model.tenant import FixtureRequest, TenantSettings
from fournines.errors import DrillError


async def run_fixture(prefix: Sequence[str], tenant: KeystoneSettings, admin: KeystoneSettings,
                      request: FixtureRequest, progress: Callable[[str], None]) -> TenantSettings:
    """Start the process behind the command ``prefix`` and return its result. Raises ``DrillError``."""
    process = await asyncio.create_subprocess_exec(*prefix, sys.executable, "-m", __name__, stdin=PIPE,
                                                   stdout=PIPE, start_new_session=True)
    assert process.stdin is not None
    assert process.stdout is not None
    error = "its process ended without a result"
    try:
        asked = {"tenant": asdict(tenant), "admin": asdict(admin), "request": asdict(request)}
        process.stdin.write(json.dumps(asked).encode() + b"\n")
        process.stdin.close()
        async for line in process.stdout:
            event = json.loads(line)
            if "settings" in event:
                return TenantSettings(**event["settings"])
            if "progress" in event:
                progress(event["progress"])
            error = event.get("error", error)
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.kill()
        await process.wait()
    raise DrillError(f"cannot {'delete' if request.remove else 'prepare'} the drills' resources: {error}",
                     hint="check the cloud with 'fournines verify', then try again")


def _emit(**event: object) -> None:
    print(json.dumps(event), flush=True)


async def _main(line: str) -> None:
    import httpx  # slow to import, and the runner does not need it

    from fournines.drills.clients.fixture import Fixture
    from fournines.drills.clients.openstack import ApiError, Session, describe

    asked = json.loads(line)
    tenant, admin = (Session(KeystoneSettings(**asked[name])) for name in ("tenant", "admin"))
    fixture = Fixture(tenant, admin, lambda message: _emit(progress=message))
    request, found = FixtureRequest(**asked["request"]), TenantSettings()
    try:
        if request.remove:
            await fixture.remove()
        else:
            found = await fixture.prepare(request)
        _emit(settings=asdict(found))
    except (ApiError, httpx.HTTPError) as problem:
        _emit(error=describe(problem))
    finally:
        await tenant.close()
        await admin.close()


if __name__ == "__main__":
    asyncio.run(_main(sys.stdin.readline()))
