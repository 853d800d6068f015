"""The options and the output that several drill commands share."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, TypeAlias

import typer

if TYPE_CHECKING:
    from fournines.drills.analysis.result import Result

EXIT_CODES = {True: 0, False: 1, None: 2}

RunsOption: TypeAlias = Annotated[Path, typer.Option("--runs", metavar="DIR", file_okay=False,
                                                     help="The directory for run folders.")]
CloudOption: TypeAlias = Annotated[str, typer.Option(
    "--os-cloud", metavar="NAME", help="The cloud in clouds.yaml, as for the openstack client.")]
RegionOption: TypeAlias = Annotated[str, typer.Option(
    "--os-region-name", metavar="NAME", help="Its region, if not that of clouds.yaml or OS_REGION_NAME.")]


def tell(message: str) -> None:
    """Print a progress message on stderr."""
    print(message, file=sys.stderr)


def print_result(result: Result, as_json: bool) -> int:
    """Print a run's result, and return its exit code."""
    if as_json:
        print(json.dumps(result.as_data(), indent=1))
    else:
        from fournines.console import screen
        from fournines.drills.views.result_view import show_result

        show_result(screen(), result)
    return EXIT_CODES[result.verdict.truth]
