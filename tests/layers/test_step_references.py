"""A step's name is written once, so that rewording it breaks no reference to it."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from fournines.layers import LAYERS

SOURCE = Path(__file__).parents[2] / "src" / "fournines"
LAYER = "|".join(layer.name for layer in LAYERS)
DERIVED = re.compile(rf"""f?['"]({LAYER}): ((re)?start (\{{[\w.]+\}}|\S+\.service)|write files)['"]""")
ANY_STEP = re.compile(rf"""['"]({LAYER}): """)


def references_by_text(source: str) -> Iterator[str]:
    yield from (found[0] for found in DERIVED.finditer(source))
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.keyword) and re.match("needs$|before|repeated$", node.arg or "") and (
                ANY_STEP.search(text := ast.unparse(node))):
            yield text


@pytest.mark.parametrize("source", ['A = f"ceph: restart {OSDS}"', 'Step(needs=("ovn: create it",))',
                                    'Exchange(before_pacemaker=(f"san: mount {name}",))'])
def test_a_reference_by_text_is_found(source: str) -> None:
    assert list(references_by_text(source))


def test_no_step_is_referred_to_by_its_text() -> None:
    paths = [path for package in ("blueprint", "layers", "operations")
             for path in (SOURCE / package).rglob("*.py")]
    assert [(path.name, text) for path in paths for text in references_by_text(path.read_text())] == []
