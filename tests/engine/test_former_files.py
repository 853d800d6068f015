"""A file that leaves a service's list restarts nothing, neither then nor when it changes later."""

from __future__ import annotations

from dataclasses import replace

from fournines.engine.apply import apply
from fournines.engine.compile import Blueprint
from store_cluster import FRONT, STORE, World, make_blueprint, mask, store

KEY = "/etc/store/key"


def without_key(key: bytes | None = None) -> Blueprint:
    def contribute(site):
        whole = store(site)
        (service,) = whole.services
        files = {node: tuple(replace(item, content=key) if key and item.path == KEY else item for item in own)
                 for node, own in whole.files.items()}
        return replace(whole, files=files,
                       services=(replace(service, files=service.files[:1], former_files=(KEY,)),))

    return make_blueprint(layers=(replace(STORE, contribute=contribute), FRONT))


async def applied(world: World, blueprint: Blueprint) -> list[str]:
    plan = await world.plan(blueprint)
    assert (await apply(plan, blueprint, world.nodes, lambda event: None, mask)).outcome == "done"
    return [step.name for step in plan.steps]


async def test_an_earlier_stamp_is_replaced_without_a_restart(world: World) -> None:
    await applied(world, make_blueprint())
    world.events.clear()
    assert await applied(world, without_key()) == ["store: update the stamp of store.service"]
    assert await applied(world, without_key()) == []
    assert await applied(world, without_key(b"rotated")) == ["store: write files"]
    assert world.events == []
