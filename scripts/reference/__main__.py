"""Generate docs/reference from the code (``make reference``). An argument names another directory.

A test checks that the committed pages match this output.
"""

from __future__ import annotations

import shutil
import sys
from collections.abc import Callable, Mapping
from pathlib import Path

import audit_rule
import audit_rules
import cluster_file
import commands
import input_limits
import invariants
import layout
import monitoring
import ports
import services
import sizes
import timers
import what_has_run
from example import ROOT, Example, read_example

PAGES: Mapping[str, Callable[[Example], str]] = {
    "commands.md": lambda example: commands.page(),
    "cluster-file.md": lambda example: cluster_file.page(),
    "input-limits.md": lambda example: input_limits.page(),
    "timers.md": lambda example: timers.page(),
    "sizes.md": lambda example: sizes.page(),
    "services.md": lambda example: services.page(),
    "invariants.md": invariants.page,
    "audit-rules.md": lambda example: audit_rules.page(),
    "layout-on-nodes.md": layout.page,
    "monitoring.md": monitoring.page,
    "ports.md": lambda example: ports.page(),
    "what-has-run.md": lambda example: what_has_run.page(),
}


def main(directory: Path) -> None:
    """Write all pages to ``directory``."""
    example = read_example()
    texts = {name: page(example) for name, page in PAGES.items()} | audit_rule.pages()
    shutil.rmtree(directory / audit_rule.FOLDER, ignore_errors=True)   # drops the pages of removed rules
    (directory / audit_rule.FOLDER).mkdir(parents=True)
    for name, text in texts.items():
        (directory / name).write_text(text, encoding="utf-8")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else ROOT / "docs" / "reference")
