"""No module imports itself through others, even inside a function or only for type checking."""

from __future__ import annotations

from graphlib import CycleError, TopologicalSorter

import grimp
import pytest


def test_the_modules_have_no_import_cycle():
    graph = grimp.build_graph("fournines", cache_dir=None)
    imports = {module: graph.find_modules_directly_imported_by(module) - {module} for module in graph.modules}
    assert "fournines.layers.common.lifecycle" in imports["fournines.layers.common.layer"]
    try:
        TopologicalSorter(imports).prepare()
    except CycleError as error:
        pytest.fail(" imports ".join(reversed(error.args[1])))
