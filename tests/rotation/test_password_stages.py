"""Every stage of a password rotation, as the blueprints of the examples show it."""

from __future__ import annotations

import base64
import json
from functools import cache
from itertools import pairwise
from pathlib import Path

import pytest

from fournines import api
from fournines.cluster.needs import SecretKind
from fournines.cluster.rotation import SECRET, Accounts, Login, Rotation, Stage
from fournines.engine.compile import compile, exchange
from fournines.formats import rabbitmq
from fournines.layers import LAYERS
from fournines.layers.common.layer import Site
from fournines.layers.mariadb import procedures
from fournines.layers.openstack.services.keystone import records
from fournines.layers.rabbitmq.accounts import site_definitions
from fournines.operations.context import placeholder
from fournines.operations.rotate.rotation import service_accounts

EXAMPLES = Path(__file__).parents[2] / "examples"
NAMES = ("everything", "three-node-active-passive-zed")


@cache
def sites(example: str) -> tuple[Site, ...]:
    """Before a rotation, at its three stages, and after it."""
    opened = api.load(EXAMPLES / f"{example}.yaml")
    asked = exchange(opened.cluster, opened.timers, LAYERS)
    secrets = {need.name: f"Old{need.name}End" if need.kind is SecretKind.PASSWORD else placeholder(need)
               for need in asked.secrets}
    found = [Site(opened.cluster, opened.timers, secrets, asked)]
    state = Rotation().begun({name: f"New{name}End" for users in service_accounts(found[0]).values()
                              for name in users})
    for _ in range(4):
        found.append(Site(opened.cluster, opened.timers, {**secrets, SECRET: state.as_json()}, asked))
        state, changed = state.advanced(secrets)
        secrets = {**secrets, **changed}
    return tuple(found)


@cache
def blueprint(site: Site):
    return compile(site.cluster, site.timers, site.secrets, LAYERS)


def accepts(site: Site, kind: Accounts, login: Login) -> bool:
    if kind is Accounts.DATABASE:
        return login in [Login(each.user, each.password) for each in procedures.accounts(site)]
    if kind is Accounts.KEYSTONE:
        users = json.loads(records.apply_request(site, site.cluster.controllers[0]).stdin)["users"]
        return login in [Login(each["name"], each["password"]) for each in users]
    hashes = [each.password_hash for each in site_definitions(site).users if each.name == login.user]
    return any(each == rabbitmq.password_hash(login.password, base64.b64decode(each)[:4]) for each in hashes)


def accounts(site: Site):
    return [(kind, user, name) for kind, users in service_accounts(site).items()
            for name, user in users.items()]


@pytest.mark.parametrize("example", NAMES)
def test_neighbouring_stages_accept_each_others_clients(example):
    stages = sites(example)
    for one, other in pairwise(stages):
        for kind, user, name in accounts(one):
            assert accepts(one, kind, other.login(user, name)), (name, other.rotation.stage)
            assert accepts(other, kind, one.login(user, name)), (name, other.rotation.stage)


@pytest.mark.parametrize("example", NAMES)
def test_every_file_with_a_new_password_has_the_new_user_and_none_keeps_an_old_one(example):
    after = sites(example)[-1]
    texts = {(node, item.path): item.content.decode(errors="replace")
             for node, items in blueprint(after).files.items() for item in items}
    for _, user, name in accounts(after):
        for where, text in texts.items():
            assert f"Old{name}End" not in text, where
            for section in text.split("\n["):
                assert f"New{name}End" not in section or f"{user}-alt" in section, (where, name)


@pytest.mark.parametrize("example", NAMES)
def test_only_the_switch_restarts_services_and_never_the_back_ends(example):
    before, create, switch, retire, after = (blueprint(site).stamps for site in sites(example))
    assert before == create
    assert switch == retire == after
    assert not [step for step in before if before[step] != after[step]
                and step.startswith(("database", "messaging", "membership", "loadbalancer"))]


@pytest.mark.parametrize("example", NAMES)
def test_old_accounts_are_removed_in_the_last_stage_only(example):
    for site in sites(example):
        removing = {step.name: [request.argv[-1] for request in next(iter(step.do.values()))]
                    for step in blueprint(site).steps if step.name.endswith("the old accounts")}
        retired = json.loads(records.apply_request(site, site.cluster.controllers[0]).stdin)["retired"]
        if site.rotation.stage is Stage.RETIRE:
            assert len(removing) == 2
            assert "glance" in removing["messaging: delete the old accounts"]
            assert "glance" in retired
        else:
            assert not removing
            assert not retired


def test_the_end_of_a_rotation_leaves_nothing_to_apply():
    *_, retire, after = sites("three-node-active-passive-zed")
    assert blueprint(retire).files == blueprint(after).files
    assert records.mark(retire) == records.mark(after)


def test_a_second_rotation_returns_to_the_plain_names():
    state = Rotation(frozenset({"a", "b"})).begun({"a": "third"})
    assert state.second("glance", "a") == Login("glance", "third")
    state, changed = state.advanced({"a": "second"})
    assert (state.user("glance", "a"), state.user("nova", "b")) == ("glance", "nova-alt")
    assert changed == {"a": "third"}
    assert Rotation.from_json(state.as_json()) == state
    assert "second" not in repr(state)


def test_verify_warns_during_a_rotation_only():
    assert [any("rotation" in each.name for each in blueprint(site).invariants)
            for site in sites("three-node-active-passive-zed")] == [False, True, True, True, False]
