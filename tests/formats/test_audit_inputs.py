"""The parsers that only the audit uses: pcs config, ProxySQL and package lists."""

from __future__ import annotations

import io

import pytest
from hypothesis import given, seed, settings
from hypothesis import strategies as st
from ruamel.yaml import YAML

from fournines.audit.parsers import packages, pcs, proxysql
from fournines.errors import Unparsable

from .texts import files, names

values = st.from_regex(r"[a-z0-9][a-z0-9 .:;/#(){}-]{0,10}[a-z0-9]", fullmatch=True)
trees = st.dictionaries(names, st.recursive(values, lambda inner: st.one_of(
    st.lists(inner, max_size=3), st.dictionaries(names, inner, max_size=3)), max_leaves=6), max_size=3)


def flat(tree, prefix=""):
    if isinstance(tree, str):
        return {prefix[:-1]: tree}
    items = tree.items() if isinstance(tree, dict) else enumerate(tree)
    return {key: value for name, inner in items for key, value in flat(inner, f"{prefix}{name}.").items()}


def libconfig(tree):
    if isinstance(tree, dict):
        return "{" + "".join(f"{name} = {libconfig(inner)}; // c\n" for name, inner in tree.items()) + "}"
    return f'"{tree}"' if isinstance(tree, str) else f"( /* c */ {', '.join(map(libconfig, tree))})"


@seed(1)
@settings(max_examples=60)
@given(trees)
def test_both_proxysql_syntaxes_give_the_settings(tree):
    text = io.StringIO()
    YAML(typ="safe", pure=True).dump(tree, text)
    for document in (proxysql.parse(libconfig(tree)[1:-1]), proxysql.parse_yaml(text.getvalue())):
        assert {entry.key: entry.value for entry in document.entries} == flat(tree)


@pytest.mark.parametrize(("text", "line"), [('a = 1\nb = "x\n', 2), ("a = {\n b = 1\n)", 3), ("a = (\n1", 2)])
def test_broken_proxysql_is_refused_at_its_line(text, line):
    with pytest.raises(Unparsable) as caught:
        proxysql.parse(text)
    assert caught.value.line == line


@seed(2)
@settings(max_examples=60)
@given(names, st.dictionaries(names, values, min_size=1, max_size=4), st.booleans())
def test_pcs_attributes_survive_in_both_layouts(name, attributes, one_per_line):
    pairs = [f'{key}="{value}"' for key, value in attributes.items()]
    listed = "\n      ".join(["set-id", *pairs]) if one_per_line else " ".join(pairs)
    text = f"Resources:\n  Resource: {name} (class=systemd type=a)\n    Attributes: {listed}\n"
    (statement,) = pcs.parse(text).statements
    assert [word.text for word in statement.words] == [name, "systemd:a"]
    assert dict(word.setting for word in statement.parts[0].words) == attributes


@seed(3)
@settings(max_examples=60)
@given(names, st.integers(0, 99), st.integers(0, 99))
def test_packages_of_dpkg_and_rpm(name, major, minor):
    text = (f"ii  {name}:amd64  1:{major}.{minor}.3-1+deb12u1  amd64  text\nrc  removed  1.0-1  all  text\n"
            f"{name}-{major}.{minor}.3-4.el9_2.x86_64    Mon Jan  1 10:00:00 2024\n")
    found = [(each.key, each.value) for each in packages.parse(text).entries]
    assert found == [(name, f"{major}.{minor}")] * 2


@pytest.mark.parametrize("parse", [pcs.parse, proxysql.parse, proxysql.parse_yaml, packages.parse])
@seed(4)
@settings(max_examples=100)
@given(text=files)
def test_any_text_is_parsed_or_reported_at_one_of_its_lines(parse, text):
    problems = []
    parse(text, problems.append)
    assert all(1 <= problem.line <= text.count("\n") + 1 for problem in problems)
