"""``rotate admin`` for examples/three-controllers.yaml, on fake nodes that count as settled."""

from __future__ import annotations

from pathlib import Path
from unittest.mock import AsyncMock

import pytest

from cli.test_apply import file as file
from cli.test_apply import run
from fournines import api, layers
from fournines.blueprint.requests import Failed, Run
from fournines.operations.rotate import administrator

EXAMPLE = Path(__file__).parents[2] / "examples" / "three-controllers.yaml"
REAL = {"LAYERS": layers.LAYERS, "SPECS": layers.SPECS}


@pytest.fixture
def bootstraps(file, world, monkeypatch) -> list[Run]:
    """The requests that set a password. The first one fails."""
    for name, value in REAL.items():
        monkeypatch.setattr(layers, name, value)
    for name in ("pending_changes", "require_settled"):
        monkeypatch.setattr(administrator, name, AsyncMock())
    file.write_text(EXAMPLE.read_text())
    asked = []

    def answer(request):
        asked.append(request)
        return {"rc": 0} if asked[1:] else Failed("the database is down")

    for node in world.nodes.values():
        node.script(lambda request: "keystone-manage" in getattr(request, "argv", ()), answer)
    return asked


@pytest.mark.parametrize("given", ["", "a password of mine"])
def test_credentials_has_the_password_that_was_set_and_no_output_does(file, bootstraps, capsys, given):
    opened = api.load(file)
    old = opened.secrets(opened.store())["api.admin"]
    (file.parent / "new").write_text(f"{given}\n")
    argv = ("rotate", "admin", *(("--password-file", "new") if given else ()))
    assert (run(*argv, "--dry-run"), run(*argv), opened.store().get("api.admin")) == (2, 1, old)

    assert [run(*argv, "--yes", "--json") for _ in range(2)] == [1, 0]

    new = api.admin_credentials(opened).password
    assert (bootstraps[-1].argv[5], bootstraps[-1].env["OS_BOOTSTRAP_PASSWORD"]) == ("admin", given or new)
    assert old != new == (given or new)
    assert new not in "".join((*capsys.readouterr(), *map(Path.read_text, opened.state.rglob("*.jsonl"))))


def test_a_cluster_without_keystone_is_refused(file, world, capsys):
    assert run("rotate", "admin", "--yes") == 1
    assert "has no Keystone" in capsys.readouterr().err
