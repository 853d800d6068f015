"""``fournines recover``: recoveries that lose data, and so need an operator's decision."""

from __future__ import annotations

import json
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.api.connection import Via
from fournines.api.context import open_cluster
from fournines.api.recovery import plan_split_brain_recovery, recover_split_brain
from fournines.cli.options import Json, MaybeFile, SshConfig, ViaOption, Yes, confirm

if TYPE_CHECKING:
    from fournines.layers.storage.split import Resolution

app = typer.Typer(no_args_is_help=True,
                  help="Recover manually from DRBD split-brain. Discards one node's data.")


@app.callback()
def _group() -> None:
    """Without a callback, Typer would merge a single subcommand into its group."""


@app.command("split-brain")
def split_brain(
    resource: Annotated[str, typer.Argument(help="The DRBD resource, as named in the storage layer.")],
    discard: Annotated[str, typer.Option("--discard", metavar="NODE",
                                         help="The node whose changes are discarded.")],
    file: MaybeFile = None,
    yes: Yes = False,
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Resolve a DRBD split-brain: discard one node's changes and resynchronise it from its peer.

    Shows both nodes' generation identifiers and how much would be lost, then asks for confirmation. Refuses
    if there is no split-brain, if a node is unreachable, or if the node to discard is primary.

    Examples: `fournines recover split-brain mysql --discard node2` ·
    `fournines recover split-brain mysql --discard node2 cluster.yaml --yes --json`
    """
    opened = open_cluster(file)
    planned = plan_split_brain_recovery(opened, resource, discard, via=via, ssh_config=ssh_config)
    if not as_json:
        _show(planned)
    confirm(f"Discard the changes to {planned.volume} on {planned.loser}?", yes=yes,
            hint="check what would be lost, then add --yes")
    connection = recover_split_brain(opened, planned, via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps({"volume": planned.volume, "kept": planned.keeper, "discarded": planned.loser,
                          "lost_kib": planned.lost_kib, "connection": connection}, indent=1))
    else:
        print(f"{planned.loser} resynchronises {planned.volume} from {planned.keeper}: {connection}")
    return 0


def _show(planned: Resolution) -> None:
    from fournines.layers.storage.split import identifiers

    for node, side in planned.sides:
        what = "DISCARDED" if node == planned.loser else "kept"
        print(f"{node}: {side.role}, {side.disk}, {identifiers(side)}: {what}")
    print(f"{planned.loser} has written {planned.lost_kib} KiB to {planned.volume} since the split, "
          "which will be lost")
