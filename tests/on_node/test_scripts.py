"""Each program of ``on_node`` reaches a node as one file that has all that it imports."""

from __future__ import annotations

import ast
import subprocess
import sys

import grimp
import pytest

from fournines.blueprint import scripts
from fournines.blueprint.scripts import FOLDER, source

PROGRAMS = sorted(f"{path.parent.name}/{path.name}" for path in FOLDER.glob("*/*.py")
                  if path.parent.name != "ocf" and '__name__ == "__main__"' in path.read_text())


@pytest.fixture(scope="module")
def graph():
    return grimp.build_graph("fournines", cache_dir=None)


@pytest.mark.parametrize("name", PROGRAMS)
def test_a_program_has_the_modules_that_it_imports_and_no_other(graph, name):
    text, own = source(*name.split("/")), (FOLDER / name).read_text()
    imported = graph.find_upstream_modules(f"fournines.on_node.{name.removesuffix('.py').replace('/', '.')}")
    if not imported:
        assert text == own
        return
    included = ast.literal_eval(ast.parse(text).body[-1].value.args[0])
    assert included.pop("__main__") == own
    assert included.keys() == imported
    for module, code in included.items():
        path = FOLDER.joinpath(*module.split(".")[2:])
        assert code == (path / "__init__.py" if path.is_dir() else path.with_suffix(".py")).read_text()


@pytest.fixture
def small_package(tmp_path, monkeypatch):
    (tmp_path / "lib").mkdir()
    (tmp_path / "bootstrap.py").write_text((FOLDER / "bootstrap.py").read_text())
    (tmp_path / "lib/words.py").write_text('def shout(word):\n    return word.upper() + "\\n"\n')
    (tmp_path / "lib/unused.py").write_text("")
    (tmp_path / "lib/greet.py").write_text(
        "#!/usr/bin/python3\nimport sys\nfrom fournines.on_node.lib import words\n"
        'if __name__ == "__main__":\n    print(words.shout(*sys.argv[1:]), end="")\n')
    monkeypatch.setattr(scripts, "FOLDER", tmp_path)
    monkeypatch.setattr(scripts, "source", source.__wrapped__)
    return tmp_path


def test_a_program_runs_without_fournines_and_its_traceback_has_the_line(small_package):
    def run(*arguments):
        return subprocess.run([sys.executable, "-IS", "-", *arguments], capture_output=True, text=True,
                              input=scripts.source("lib", "greet.py"), check=False)

    assert run("hello").stdout == "HELLO\n"
    assert run().stderr.splitlines()[2].strip() == 'print(words.shout(*sys.argv[1:]), end="")'


def test_a_program_changes_only_with_a_module_that_it_imports(small_package):
    before = scripts.script("lib", "/usr/lib/fournines/greet.py")
    assert before.content.startswith(b"#!/usr/bin/python3\n")
    (small_package / "lib/unused.py").write_text("NEW = 1\n")
    assert scripts.script("lib", before.path) == before
    (small_package / "lib/words.py").write_text("shout = str.upper\n")
    assert scripts.script("lib", before.path) != before
