"""The object path and its check, against a Swift that misbehaves on request."""

from __future__ import annotations

import httpx
import pytest

from fournines.drills.checkers.images import images_kept
from fournines.drills.clients.history import from_events
from fournines.drills.clients.workloads.objects import ObjectWorkload
from fournines.drills.model.settings import OBJECTS, KeystoneSettings


class Swift:
    def __init__(self):
        self.stored = {}
        self.full = False

    def __call__(self, request):
        path = request.url.path
        if path == "/v3/auth/tokens":
            return httpx.Response(201, headers={"X-Subject-Token": "t"},
                                  json={"token": {"project": {"id": "p"}}})
        if request.method == "PUT":
            if request.content and not self.full:
                self.stored[path] = request.content
            return httpx.Response(503 if self.full else 201)
        if path not in self.stored:
            return httpx.Response(404)
        if request.method == "DELETE":
            del self.stored[path]
            return httpx.Response(204)
        return httpx.Response(200, content=self.stored[path])


@pytest.mark.parametrize(("damage", "truth"), [
    (lambda stored: None, True), (dict.popitem, False),
    (lambda stored: stored.update(dict.fromkeys(stored, b"other")), False)])
async def test_only_acknowledged_objects_must_be_intact(damage, truth):
    swift, events = Swift(), []
    workload = ObjectWorkload("http://swift", KeystoneSettings("http://keystone", "u", "p"), "run",
                              events.append, OBJECTS, 1.0,
                              web=httpx.AsyncClient(transport=httpx.MockTransport(swift)))
    await workload.start()
    for number, swift.full in enumerate((True, False)):
        reply = await workload.attempt(f"v{number}")
        events.append({"event": reply.outcome.value, "path": OBJECTS, "op": "upload", "key": number,
                       "value": f"v{number}", "t_intended": 1.0, "t_sent": 1.0, "t_done": 1.1,
                       "error": reply.error, "result": reply.result})
    assert list(swift.stored) == ["/v1/AUTH_p/fournines-drill/run v1"]
    damage(swift.stored)
    await workload.finish()
    history = from_events(events)
    assert images_kept(OBJECTS, history.of(OBJECTS), history.objects, 0.0, "object").truth is truth
    assert not swift.stored
