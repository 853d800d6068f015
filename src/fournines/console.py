"""The terminal, and the styles and formats that all views share."""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence

from rich.console import Console
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from fournines.blueprint.files import NodeFile

WIDTH_IN_A_PIPE = 120
GOOD, BAD, DOUBTFUL, QUIET, STRONG = "green", "red", "yellow", "dim", "bold"


def screen(*, stderr: bool = False) -> Console:
    """Standard output or error, without Rich markup. A pipe gets no colours."""
    width = None if (sys.stderr if stderr else sys.stdout).isatty() else WIDTH_IN_A_PIPE
    return Console(markup=False, highlight=False, stderr=stderr, width=width)


def plain_screen() -> Console:
    """Standard output, without line wrapping."""
    return Console(markup=False, highlight=False, soft_wrap=True)


def line(*parts: str | tuple[str, str]) -> Text:
    """A line made of strings and (string, style) pairs."""
    return Text.assemble(*parts)


def plain_table(*columns: str | Text) -> Table:
    """A table without borders, whose long cells wrap."""
    table = Table(box=None, header_style=QUIET, padding=(0, 2, 0, 0))
    for column in columns:
        table.add_column(column, overflow="fold")
    return table


def indented(console: Console, text: Text, columns: int) -> None:
    """Print with an indent. Long lines wrap below it on a terminal, and are not wrapped in a pipe."""
    if console.is_terminal:
        console.print(Padding(text, (0, 0, 0, columns), expand=False))
    else:
        console.print(Text(" " * columns).append_text(text), soft_wrap=True)


def seconds(duration_s: float) -> str:
    """``0.35 s``, ``12 s``, ``2 min 5 s``."""
    if duration_s < 10:
        return f"{duration_s:.2f} s"
    if duration_s < 120:
        return f"{duration_s:.0f} s"
    minutes, rest = divmod(round(duration_s), 60)
    return f"{minutes} min {rest} s"


def count(number: int, what: str) -> str:
    """``1 node``, ``2 nodes``."""
    return f"{number} {what}{'' if number == 1 else 's'}"


def show_files(console: Console, files: Mapping[str, Sequence[NodeFile]]) -> None:
    """Print each node's files under their paths. For a secret file, print only its size."""
    for node, items in files.items():
        for item in items:
            console.print(line((f"# {node}:{item.path}", STRONG),
                               (f"  {item.mode:04o} {item.owner}:{item.group}", QUIET)))
            console.print(f"({len(item.content)} secret bytes)" if item.secret
                          else item.content.decode(errors="replace").rstrip("\n"))
            console.print()
