"""A change that members cannot take in turn restarts them all at once, and only once."""

from __future__ import annotations

from dataclasses import replace

from fournines.blueprint.contribution import Contribution
from fournines.blueprint.files import NodeFile
from fournines.blueprint.steps import JointRestart
from fournines.engine.apply import apply
from fournines.engine.compile import Blueprint
from fournines.engine.steps.desired_state import FilesAsDesired, PathState
from fournines.layers.common.layer import Site
from store_cluster import FRONT, FRONT_UNIT, NODES, STORE, World, front, make_blueprint, mask

CONFIG = "/etc/front.conf"


def speaking(protocol: bytes) -> Blueprint:
    def contribute(site: Site) -> Contribution:
        whole, config = front(site), NodeFile(CONFIG, protocol)
        (service,) = whole.services
        written = FilesAsDesired(dict.fromkeys(NODES, (PathState.desired(config),)))
        joint = JointRestart(written, "no mixed mode")
        return replace(whole, files=dict.fromkeys(NODES, (config,)),
                       services=(replace(service, files=(CONFIG,), joint_restart=joint),))

    return make_blueprint(layers=(STORE, replace(FRONT, contribute=contribute)))


async def applied(world: World, blueprint: Blueprint) -> None:
    ended = await apply(await world.plan(blueprint), blueprint, world.nodes, lambda event: None, mask)
    assert ended.outcome == "done"


async def test_each_member_is_stopped_and_started_once(world: World) -> None:
    await applied(world, speaking(b"old"))
    world.events.clear()
    desired = speaking(b"new")
    first = (await world.plan(desired)).steps[0]
    assert (first.name, first.why) == (f"front: stop {FRONT_UNIT} on all nodes", "no mixed mode")
    assert {action.does[0] for action in first.actions} == {f"systemctl stop {FRONT_UNIT}"}
    await applied(world, desired)
    assert sorted(world.events) == [f"{node} start {FRONT_UNIT}" for node in NODES]
    assert (await world.plan(desired)).exit_code == 0
