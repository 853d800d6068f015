"""``fournines pull``: fetch the cluster file and the secret store from the controllers."""

from __future__ import annotations

import json
import os
import sys
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import FILE_HELP, Json, SshConfig, ViaOption
from fournines.operations.connection import Via
from fournines.operations.location.choice import DEFAULT_FILE, file_or_new

_REMARKS = {"replaced": "yours is now {}", "differs": "left as it is; the applied one is {}",
            "newer": "left as it is; the next apply records it"}


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(pull)


def pull(
    file: Annotated[Path | None, typer.Argument(
        metavar="[FILE]", dir_okay=False, help=f"{FILE_HELP} With --from, it need not exist.")] = None,
    hosts: Annotated[list[str] | None, typer.Option(
        "--from", metavar="[USER@]HOST[:PORT]",
        help="Read this controller over SSH, instead of those in the file. Can be repeated.")] = None,
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Fetch the applied cluster file, the files that it names and the secret store from the controllers.

    It needs your identity, and changes no node. An outdated secret store is replaced, and a copy of it is
    kept. Other files that exist stay as they are; if one differs, the applied version is saved for comparing.

    Examples: `fournines pull` · `fournines pull prod.yaml --from admin@ctl1.example.net`
    """
    from fournines.operations.record import pulling

    done = pulling.pull((file or DEFAULT_FILE) if hosts else file_or_new(file), hosts or (), via=via,
                        ssh_config=ssh_config, on_notice=lambda note: print(f"note: {note}", file=sys.stderr))
    if as_json:
        print(json.dumps(asdict(done), indent=1))
        return 0
    print(f"{done.cluster}: recorded by {done.recorded_by} at {done.recorded_at}, "
          f"with secret store serial {done.store_serial}")
    for each in done.files:
        remark = _REMARKS.get(each.outcome, "").format(each.other and os.path.relpath(each.other))
        print(f"{each.outcome:9}  {os.path.relpath(each.path)}{remark and f' ({remark})'}")
    return 0
