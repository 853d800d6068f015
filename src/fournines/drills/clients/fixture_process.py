"""Creates and deletes the drills' resources in a process of its own, which can enter a lab's namespace.

The process reads one line of JSON with the credentials and the request. It prints {"progress"} lines, then
{"result"} or {"error"}.
"""

from __future__ import annotations

import asyncio
import contextlib
import json
import sys
from asyncio.subprocess import PIPE
from collections.abc import Callable, Mapping, Sequence
from dataclasses import asdict
from typing import Any

from fournines.drills.clients.throttling import describe_wait, reporting_waits
from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.model.tenant import FixtureRequest, TenantSettings
from fournines.errors import DrillError

REMOVAL_S = 120.0   # for work in progress to end, so that its resources can be deleted
MOST_TOLD = 5


async def run_fixture(prefix: Sequence[str], tenant: KeystoneSettings, admin: KeystoneSettings,
                      request: FixtureRequest, progress: Callable[[str], None]) -> TenantSettings:
    """Run ``fixture.py`` behind the command ``prefix`` and return its result. Raises ``DrillError``."""
    asked = {"tenant": asdict(tenant), "admin": asdict(admin), "request": asdict(request)}
    answer = await _ask(prefix, asked, progress)
    if "error" in answer:
        hint = "without --image and --server, no instance is needed" if request.tag else \
            "check the cloud with 'fournines verify', then try again"
        raise DrillError(f"cannot {'delete' if request.remove else 'prepare'} the drills' resources: "
                         f"{answer['error']}", hint=hint)
    return TenantSettings(**answer["result"])


async def run_removal(prefix: Sequence[str], tenant: KeystoneSettings, tag: str,
                      progress: Callable[[str], None]) -> tuple[str, ...]:
    """Delete the project's resources whose names have the tag. Returns a sentence on each that is left."""
    progress(f"deleting what is named {tag}-*")
    answer = await _ask(prefix, {"tenant": asdict(tenant), "tag": tag}, progress)
    left = tuple(answer["result"]) if "result" in answer else (answer["error"],)
    if left:
        more = f"; and {len(left) - MOST_TOLD} more" if len(left) > MOST_TOLD else ""
        progress(f"not deleted, so run 'fournines drill cleanup' later: {'; '.join(left[:MOST_TOLD])}{more}")
    return left


async def _ask(prefix: Sequence[str], asked: Mapping[str, object],
               progress: Callable[[str], None]) -> Mapping[str, Any]:
    """The process's last event."""
    process = await asyncio.create_subprocess_exec(*prefix, sys.executable, "-m", __name__, stdin=PIPE,
                                                   stdout=PIPE, start_new_session=True, limit=1 << 24)
    assert process.stdin is not None
    assert process.stdout is not None
    try:
        process.stdin.write(json.dumps(asked).encode() + b"\n")
        process.stdin.close()
        async for line in process.stdout:
            event: dict[str, Any] = json.loads(line)
            if "progress" not in event:
                return event
            progress(event["progress"])
    finally:
        with contextlib.suppress(ProcessLookupError):
            process.kill()
        await process.wait()
    return {"error": "its process ended without a result"}


def _emit(**event: object) -> None:
    print(json.dumps(event), flush=True)


async def _main(line: str) -> None:
    import httpx  # slow to import, and the runner does not need it

    from fournines.drills.clients.fixture import NAME, Fixture
    from fournines.drills.clients.jobs.removal import remove_tagged
    from fournines.drills.clients.openstack import ApiError, Session, describe

    asked = json.loads(line)
    tenant = Session(KeystoneSettings(**asked["tenant"]))
    async with contextlib.AsyncExitStack() as stack:
        stack.push_async_callback(tenant.close)
        if "tag" in asked:
            _emit(result=await remove_tagged(tenant, asked["tag"], within_s=REMOVAL_S))
            return
        request, settings = FixtureRequest(**asked["request"]), TenantSettings()
        admin = tenant if request.tag else Session(KeystoneSettings(**asked["admin"]))
        stack.push_async_callback(admin.close)
        fixture = Fixture(tenant, admin, lambda message: _emit(progress=message), request.tag or NAME)
        try:
            if request.remove:
                await fixture.remove()
            else:
                settings = await fixture.prepare(request)
            _emit(result=asdict(settings))
        except (ApiError, httpx.HTTPError) as problem:
            _emit(error=describe(problem))


if __name__ == "__main__":
    with reporting_waits(lambda wait_s: _emit(progress=describe_wait(wait_s))):
        asyncio.run(_main(sys.stdin.readline()))
