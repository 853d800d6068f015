"""what-has-run.md: each module of long lab tests, with its results in tests/results.json.

A module declares what it shows in the first sentence of its docstring.
"""

from __future__ import annotations

import io
import re
import sys
from collections import defaultdict
from contextlib import redirect_stdout
from importlib import import_module

import markdown
import pytest
from example import ROOT
from markdown import code, table


class _Collected:
    """A pytest plugin that keeps the selected tests."""

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.tests = session.items


def _long_lab_tests() -> list[pytest.Item]:
    collected = _Collected()
    # Collect all tests, as make test-long does. From tests/lab, pytest orders an ID's parameters differently.
    arguments = [str(ROOT / "tests"), "--collect-only", "--assert=plain", "-qq", "-m", "long and lab"]
    with redirect_stdout(io.StringIO()) as output:
        exit_code = pytest.main(arguments, plugins=[collected])
    if exit_code:
        sys.exit(output.getvalue())
    return collected.tests


def _declaration(test: pytest.Item) -> str:
    first_sentence = re.split(r"\.\s", test.module.__doc__)[0].removesuffix(".").replace("``", "`")
    return f"[{first_sentence}](../../{test.path.relative_to(ROOT)})"


def page() -> str:
    """One table of the modules that have a result, and one of the others."""
    tests = _long_lab_tests()
    results, selection = import_module("results"), import_module("selection")   # pytest has loaded them
    recorded = results.read()
    modules = defaultdict(list)
    for test in tests:
        modules[selection.area_of(test), _declaration(test)].append(test.nodeid)
    with_results, areas_without = [], defaultdict(list)
    for (area, declaration), names in sorted(modules.items()):
        if commits := sorted({recorded[name]["commit"] for name in names if name in recorded}):
            with_results.append((declaration, code(area), results.summary(names, recorded),
                                 ", ".join(map(code, commits))))
        else:
            areas_without[declaration].append(code(area))
    return markdown.page(
        "What has run",
        "The latest result of each long lab test, as `make test-long` recorded it. A *kept lab* stays up "
        "between runs, so it may have been built by earlier code. The quick lab tests are not listed, "
        "because CI runs them. Nothing has run on physical servers.",
        table(("tests", "area", "result", "commit"), with_results),
        "## No recorded run" if areas_without else "",
        table(("tests", "areas"), [(text, ", ".join(areas)) for text, areas in areas_without.items()]))
