"""Files that apt needs are written before packages are installed."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.files import NodeFile
from fournines.blueprint.requests import InstallPackages, WriteFile
from fournines.engine.apply import apply
from store_cluster import FRONT, NODES, STORE, World, make_blueprint, mask, store

SOURCES = NodeFile("/etc/apt/sources.list", b"a mirror")


async def test_sources_come_first_and_only_once(world: World) -> None:
    early = dict.fromkeys(NODES, (SOURCES,))
    layer = replace(STORE, contribute=lambda site: replace(store(site), before_packages=early))
    blueprint = make_blueprint(layers=(layer, FRONT))
    await apply(await world.plan(blueprint), blueprint, world.nodes, lambda event: None, mask)
    for node in world.nodes.values():
        order = [request.path if isinstance(request, WriteFile) else "install" for request in node.changing()
                 if isinstance(request, WriteFile | InstallPackages)]
        assert order[:2] == [SOURCES.path, "install"]
    world.changes()
    await apply(await world.plan(blueprint), blueprint, world.nodes, lambda event: None, mask)
    assert world.changes() == []
