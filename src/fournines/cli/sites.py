"""Runs a command for the primary site, and then for the standby."""

from __future__ import annotations

import sys
from collections.abc import Callable

from fournines.errors import FourninesError, Interrupted
from fournines.operations.context import Opened

_WORST_FIRST = (Interrupted.exit_code, 1, 2, 0)


def on_each_site(opened: Opened, run: Callable[[Opened], int]) -> int:
    """Returns the worse exit code. The primary comes first, so a lost standby does not hold it up.

    It runs once if the file has one site, or if ``opened`` is the standby."""
    code = run(opened)
    if opened.cluster.sites is None or opened.cluster.is_standby or code == Interrupted.exit_code:
        return code
    print(f"the standby, which is the {opened.cluster.sites.other} site:", file=sys.stderr)
    try:
        of_standby = run(opened.at_site("standby"))
    except Interrupted:
        raise
    except FourninesError as problem:
        problem.message = f"at the standby site: {problem.message}"
        raise
    return min(code, of_standby, key=_WORST_FIRST.index)
