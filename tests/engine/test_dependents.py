"""A rolling restart waits for the units that systemd restarts with a service."""

from dataclasses import replace

import pytest

from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact
from fournines.blueprint.requests import Run
from fournines.blueprint.snapshot import Probe
from fournines.engine.apply import apply
from store_cluster import FRONT, NODES, STORE, STORE_UNIT, front, make_blueprint, mask, text_at

CONFIG, STATE = "/etc/front.conf", Run(("dependent-state",))


async def apply_config(world, config):
    def contribute(site):
        whole = front(site)
        (service,) = whole.services
        service = replace(service, ready=replace(service.ready, timeout_s=0.3),
                          dependents=((STORE_UNIT, Fact("dependent", desired="online")),))
        return replace(whole, files=dict.fromkeys(NODES, (NodeFile(CONFIG, config),)), services=(service,),
                       probes=(Probe("dependent", dict.fromkeys(NODES, STATE), text_at("state")),))

    blueprint = make_blueprint(layers=(STORE, replace(FRONT, contribute=contribute)))
    await apply(await world.plan(blueprint), blueprint, world.nodes, lambda event: None, mask)


@pytest.mark.parametrize(("state", "expected"), [("joining", [b"new", b"old", b"old"]),
                                                 ("online", [b"new", b"new", b"new"])])
async def test_the_next_member_restarts_only_once_the_dependent_is_ready(world, state, expected):
    for node in world.nodes.values():
        node.script(STATE, {"state": state})
    await apply_config(world, b"old")
    await apply_config(world, b"new")
    assert [world.nodes[name].files[CONFIG].content for name in NODES] == expected
