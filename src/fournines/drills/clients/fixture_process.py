"""Creates, lists and deletes the drills' resources in a process that can enter a lab's namespace.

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
from typing import TYPE_CHECKING, Any

from fournines.drills.clients.throttling import describe_wait, reporting_waits
from fournines.drills.model.names import Listed
from fournines.drills.model.settings import KeystoneSettings
from fournines.drills.model.tenant import FixtureRequest, TenantSettings
from fournines.errors import DrillError

if TYPE_CHECKING:
    from fournines.drills.clients.openstack import Session

REMOVAL_S = 120.0   # for work in progress to end, so that its resources can be deleted
CLEANUP_S = 300.0   # the same for drill cleanup, which may also delete an instance
MOST_TOLD = 5


async def run_fixture(prefix: Sequence[str], tenant: KeystoneSettings, admin: KeystoneSettings,
                      request: FixtureRequest, progress: Callable[[str], None]) -> TenantSettings:
    """Run ``fixture.py`` behind the command ``prefix`` and return its result. Raises ``DrillError``."""
    asked = {"tenant": asdict(tenant), "admin": asdict(admin), "request": asdict(request)}
    answer = await _ask(prefix, asked, progress)
    if "error" in answer:
        hint = "without --image and --server, no instance is needed" if request.tag else \
            "check the cloud with 'fournines verify', then try again"
        raise DrillError(f"cannot prepare the drills' resources: {answer['error']}", hint=hint)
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


async def run_listing(prefix: Sequence[str], account: KeystoneSettings, progress: Callable[[str], None], *,
                      flavors: bool = False) -> tuple[tuple[Listed, ...], tuple[str, ...]]:
    """The project's resources, or the flavors, that are named like those of drills. Raises ``DrillError``.

    Also returns a sentence on each listing that failed.
    """
    answer = await _ask(prefix, {"tenant": asdict(account), "list": {"flavors": flavors}}, progress)
    if "error" in answer:
        raise DrillError(f"cannot list the drills' resources: {answer['error']}", hint="try again")
    listed, unlisted = answer["result"]
    return tuple(Listed(**resource) for resource in listed), tuple(unlisted)


async def run_listed_removal(prefix: Sequence[str], account: KeystoneSettings, listed: Sequence[Listed],
                             progress: Callable[[str], None]) -> tuple[str, ...]:
    """Delete exactly these resources. Returns a sentence on each that is left."""
    answer = await _ask(prefix, {"tenant": asdict(account), "remove": list(map(asdict, listed))}, progress)
    return tuple(answer["result"]) if "result" in answer else (answer["error"],)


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

    from fournines.drills.clients.openstack import ApiError, Session, describe

    asked = json.loads(line)
    tenant = Session(KeystoneSettings(**asked["tenant"]))
    try:
        _emit(result=await _result_of(asked, tenant))
    except (ApiError, httpx.HTTPError) as problem:
        _emit(error=describe(problem))
    finally:
        await tenant.close()


async def _result_of(asked: Mapping[str, Any], tenant: Session) -> object:
    from fournines.drills.clients.fixture import NAME, Fixture
    from fournines.drills.clients.jobs import removal, resources
    from fournines.drills.clients.openstack import Session

    if "tag" in asked:
        return await removal.remove_tagged(tenant, asked["tag"], within_s=REMOVAL_S)
    if "list" in asked:
        collections = (resources.FLAVORS,) if asked["list"]["flavors"] else removal.IN_ORDER
        found, unlisted = await removal.list_candidates(tenant, collections)
        return list(map(asdict, found.values())), unlisted
    if "remove" in asked:
        return await removal.remove_listed(tenant, [Listed(**each) for each in asked["remove"]], CLEANUP_S)
    request = FixtureRequest(**asked["request"])
    admin = tenant if request.tag else Session(KeystoneSettings(**asked["admin"]))
    try:
        fixture = Fixture(tenant, admin, lambda message: _emit(progress=message), request.tag or NAME)
        return asdict(await fixture.prepare(request))
    finally:
        await admin.close()


if __name__ == "__main__":
    with reporting_waits(lambda wait_s: _emit(progress=describe_wait(wait_s))):
        asyncio.run(_main(sys.stdin.readline()))
