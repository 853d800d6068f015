"""The one reader of YAML: its limits, its messages, and what it accepts in other programs' files."""

from __future__ import annotations

import ast
from pathlib import Path

import pytest

import fournines
from fournines.audit.parsers import etcd, proxysql
from fournines.cluster import document
from fournines.cluster.document import read_document
from fournines.errors import Unparsable

MERGES = "m0: &m0 {a: 1}\n" + "".join(f"m{n + 1}: &m{n + 1} {{<<: [{f'*m{n}, ' * 9}]}}\n" for n in range(9))
LISTS = "l0: &l0 [a]\n" + "".join(f"l{n + 1}: &l{n + 1} [{f'*l{n}, ' * 9}]\n" for n in range(9))
REPEATED = f"a: &a {{{'k: 1, ' * 400}}}\nb: [{'*a, ' * 400}]\n"
LONG = f"a: &a {'x' * 40_000}\nb: [{'*a, ' * 500}]\n"


@pytest.mark.parametrize("foreign", [False, True])
@pytest.mark.parametrize(("text", "said"), [
    (MERGES, "the limit is 100,000"), (LISTS, "the limit is 100,000"), (REPEATED, "the limit is 100,000"),
    (LONG, "more than 16,000,000 characters"), ("a: " + "[" * 5000, "the limit is 20 levels"),
    ("a: &a {<<: *a}", "more than 20 levels")], ids=["merges", "lists", "repeated", "long", "deep", "loop"])
def test_a_file_past_a_limit_is_refused_with_the_limit(text: str, said: str, foreign: bool) -> None:
    found = read_document(text.encode(), foreign=foreign)
    assert found.data is None
    assert [said in problem.what for problem in found.problems] == [True]


def test_parsing_stops_at_the_limit_of_values(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(document, "YAML_VALUES", 4)
    assert read_document(b"a: [1, 2]").data == {"a": [1, 2]}
    assert "too many values" in read_document(b"a: [1, 2, 3, 4, 5, 6, ]]").problems[0].what


@pytest.mark.parametrize("value", ["!made-up", "!made-up!x y", "*made-up", "|made-up", '"made-up',
                                   "&made-up]", "@made-up", "{made-up", "made-up: x", "!<made-up"])
def test_no_message_quotes_a_value(value: str) -> None:
    (problem,) = read_document(f"password: {value}\n".encode()).problems
    assert "made" not in problem.what + problem.instead


def test_another_programs_file_may_have_what_a_cluster_file_may_not() -> None:
    content = b'a: 1\na: 2.10\nb: !vault |\n  00\nc: "\\e[0m"\n'
    found = read_document(content, foreign=True)
    assert (found.data, found.problems, found.tagged) == ({"a": 2.1, "b": None, "c": "\x1b[0m"}, (), {("b",)})
    assert found.written["a",] == "2.10"
    assert len(read_document(content).problems) == 3
    assert not read_document(b"# nothing\n", foreign=True).problems


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_a_mistake_has_its_place_in_every_encoding(encoding: str) -> None:
    for text in ("\u00e4: 1\nb:\u00a02\nc: 3\n", "\u00e4: 1\nb:\x012\n"):
        assert [problem.position for problem in read_document(text.encode(encoding)).problems] == [(2, 3)]


def test_other_bytes_are_refused_with_their_place() -> None:
    (problem,) = read_document("a: 1\nb: \u00e4\n".encode("latin-1")).problems
    assert (problem.what, problem.position) == ("this is not valid UTF-8 text", (2, 4))


def test_audited_yaml_has_the_same_limits() -> None:
    for parse in (proxysql.parse_yaml, etcd.parse):
        with pytest.raises(Unparsable, match="too many values"):
            parse(MERGES)


def test_no_other_module_parses_yaml() -> None:
    root = Path(fournines.__file__).parent
    users = {str(path.relative_to(root)) for path in root.rglob("*.py")
             if "yaml" in (text := path.read_text(encoding="utf-8")) for node in ast.walk(ast.parse(text))
             if isinstance(node, ast.Import | ast.ImportFrom)
             and (getattr(node, "module", None) or node.names[0].name).split(".")[0] in ("yaml", "ruamel")}
    assert users == {"cluster/document.py", "operations/credentials.py"}   # the second one writes clouds.yaml
