"""What lets the clients run for a day: renewed tokens, and uploads that are checked and deleted early."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

from drills.made_up_cloud import Cloud
from fournines.drills.clients.workloads.http import Token, client
from fournines.drills.clients.workloads.images import ImageWorkload
from fournines.drills.clients.workloads.stored_data import KEPT, PREFIX
from fournines.drills.clients.workloads.workload import Reply
from fournines.drills.model.operation import Outcome


async def test_a_token_is_renewed_after_a_service_has_refused_it(cloud: Cloud) -> None:
    async with client() as web, asyncio.timeout(30):
        token = Token()
        await token.log_in(web, cloud.keystone)
        token.refused(Reply(Outcome.FAIL, 0.0, "status 401", status=401))
        while token.value and len(cloud.logins) < 2:  # noqa: ASYNC110 - the server is another thread
            await asyncio.sleep(0.05)
        await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}))
    assert len(cloud.logins) == 2


async def test_a_shared_project_holds_few_uploads_and_each_is_checked(cloud: Cloud) -> None:
    events: list[Mapping[str, object]] = []
    another = cloud.add("images", name=f"{PREFIX} another run 1")
    uploads = ImageWorkload(f"{cloud.url}/image", cloud.keystone, "run", events.append, "uploads", 1.0,
                            tag=f"{PREFIX}-run")
    await uploads.start()
    await uploads.attempt("lost")
    cloud.resources = {another["id"]: another}
    for number in range(KEPT + 10):
        assert (await uploads.attempt(str(number))).outcome is Outcome.OK
        await asyncio.gather(*(asyncio.all_tasks() - {asyncio.current_task()}))
    assert len(cloud.names) == KEPT + 1
    await uploads.finish()
    assert {event["value"]: event["state"] for event in events} == {
        "lost": "missing", **dict.fromkeys(map(str, range(KEPT + 10)), "good")}
    assert cloud.names == [another["name"]]
