"""``fournines rehearse``."""

from __future__ import annotations

import json
import sys
import tempfile
from contextlib import redirect_stdout
from dataclasses import asdict
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import FILE_HELP, Json, SshConfig, Verbose, ViaOption
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

if TYPE_CHECKING:
    from fournines.operations.backup.rehearsing import Rehearsal


def rehearse(
        file: Annotated[Path | None, typer.Argument(
            metavar="[FILE]", help=f"{FILE_HELP} With --archive, none is needed.")] = None,
        archive: Annotated[Path | None, typer.Option(
            "--archive", metavar="FILE", help="This backup. Default: the newest scheduled one.")] = None,
        as_json: Json = False, verbose: Verbose = False, via: ViaOption = Via.AUTO,
        ssh_config: SshConfig = None) -> int:
    """Restore a backup into a lab on this host, and compare what its APIs list with what the archive holds.

    It needs root, your identity and 10 GB of memory. The lab has no route out, and is removed afterwards. The
    cluster's controllers are told the result, for `verify` and `status`. It asks nothing, so a timer can run
    it. Exit code 0 if it passed, else 1.

    Examples: `fournines rehearse cluster.yaml` · `fournines rehearse --archive prod-20270104T023000Z.tar.age`
    """
    from fournines.cli.work import print_note
    from fournines.errors import Refused
    from fournines.operations.backup import fetching, rehearsing
    from fournines.operations.backup.archive import read_archive
    from fournines.report.cluster.operation_view import OperationView

    opened = open_cluster(file) if file or not archive else None
    with tempfile.TemporaryDirectory(prefix="fournines-") as scratch, redirect_stdout(sys.stderr):
        if archive is None:
            assert opened is not None
            archive = fetching.fetch_backup(opened, scratch, via=via, ssh_config=ssh_config,
                                            on_notice=print_note)
        checked = read_archive(archive)
        if opened and opened.cluster.name != checked.header.cluster:
            raise Refused(f"{archive} is a backup of {checked.header.cluster}, not of {opened.cluster.name}",
                          hint="name that cluster's file, or none")
        with OperationView(verbose=verbose) as view:
            result = rehearsing.rehearse(checked, on_plan=view.expect, on_event=view.tell,
                                         on_notice=print_note)
    if opened and not rehearsing.record(opened, result, via=via, ssh_config=ssh_config):
        print_note("no controller answers, so verify will not know of this rehearsal")
    if as_json:
        counts = {kind: count._asdict() for kind, count in result.counts.items()}
        print(json.dumps({**asdict(result), "counts": counts, "passed": not result.problem}, indent=1))
    else:
        _show(result)
    return 1 if result.problem else 0


def _show(result: Rehearsal) -> None:
    for kind, count in result.counts.items():
        print(f"{kind}: {count.in_archive} in the archive, and the API lists {count.listed} of them")
    if result.not_tried:
        print(f"not tried: {', '.join(result.not_tried)}")
    print(f"failed: {result.problem}" if result.problem
          else f"passed: the backup of {result.created} was restored in {result.took_s:.0f} s")
