"""``fournines node``: operations on one node."""

from __future__ import annotations

import typer

app = typer.Typer(no_args_is_help=True, help="Maintain, replace or remove one node of a running cluster.")


@app.callback()
def _group() -> None:
    """Without a callback, Typer would merge a single subcommand into its group."""
