"""``fournines recover``: recoveries that lose data, and so need an operator's decision."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.options import DryRun, Json, MaybeFile, SshConfig, ViaOption, Yes, confirm
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.recovery import (
    plan_promotion,
    plan_split_brain_recovery,
    promote_survivor,
    promotion_of,
    recover_split_brain,
    split_brain_recovery,
)

if TYPE_CHECKING:
    from pathlib import Path

    from fournines.layers.drbd.split import Resolution
    from fournines.operations.context import Opened
    from fournines.operations.operation import Operation

app = typer.Typer(no_args_is_help=True,
                  help="Recover a DRBD volume manually, where that may lose data.")


@app.command("split-brain")
def split_brain(
    resource: Annotated[str, typer.Argument(help="The DRBD resource, as named in the storage layer.")],
    discard: Annotated[str, typer.Option("--discard", metavar="NODE",
                                         help="The node whose changes are discarded.")],
    file: MaybeFile = None,
    yes: Yes = False, dry_run: DryRun = False,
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
    if dry_run:
        return _preview(opened, split_brain_recovery(planned), as_json, via, ssh_config)
    confirm(f"Discard the changes to {planned.volume} on {planned.loser}?", yes=yes,
            hint="check what would be lost, then add --yes")
    connection = recover_split_brain(opened, planned, via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps({"volume": planned.volume, "kept": planned.keeper, "discarded": planned.loser,
                          "lost_kib": planned.lost_kib, "connection": connection}, indent=1))
    else:
        print(f"{planned.loser} resynchronises {planned.volume} from {planned.keeper}: {connection}")
    return 0


@app.command()
def promote(
    resource: Annotated[str, typer.Argument(help="The DRBD resource, as named in the storage layer.")],
    node: Annotated[str, typer.Option("--node", metavar="NODE", help="The node with the surviving replica.")],
    file: MaybeFile = None, yes: Yes = False, dry_run: DryRun = False,
    as_json: Json = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
) -> int:
    """Promote the only surviving DRBD replica, after a power loss that also destroyed the other.

    Shows what may be lost, then asks for confirmation. Refuses if the other replica still has data, or if
    Pacemaker does not know that its node is off.

    Examples: `fournines recover promote mysql --node node1` ·
    `fournines recover promote mysql --node node1 cluster.yaml --yes --json`
    """
    from fournines.layers.drbd.split import identifiers

    opened = open_cluster(file)
    planned = plan_promotion(opened, resource, node, via=via, ssh_config=ssh_config)
    print(f"{node}: {planned.side.disk}, {identifiers(planned.side)}: to be promoted",
          f"{planned.peer} {planned.peer_state}", planned.risk, sep="\n", flush=True,
          file=sys.stderr if as_json else sys.stdout)
    if dry_run:
        return _preview(opened, promotion_of(planned), as_json, via, ssh_config)
    confirm(f"Promote {resource} on {node}?", yes=yes, hint="check what may be lost, then add --yes")
    promote_survivor(opened, planned, via=via, ssh_config=ssh_config)
    if as_json:
        print(json.dumps({"volume": resource, "promoted": node, "disk": planned.side.disk,
                          "peer": planned.peer, "risk": planned.risk}, indent=1))
    else:
        print(f"{resource} is promoted on {node}. Give {planned.peer} a blank disk, then: fournines apply")
    return 0


def _preview(opened: Opened, operation: Operation, as_json: bool, via: Via, ssh_config: Path | None) -> int:
    from fournines.cli.operations.run import run_operation

    return run_operation(opened, operation, dry_run=True, as_json=as_json, via=via, ssh_config=ssh_config)


def _show(planned: Resolution) -> None:
    from fournines.layers.drbd.split import identifiers

    for node, side in planned.sides:
        what = "DISCARDED" if node == planned.loser else "kept"
        print(f"{node}: {side.role}, {side.disk}, {identifiers(side)}: {what}")
    print(f"{planned.loser} has written {planned.lost_kib} KiB to {planned.volume} since the split, "
          "which will be lost")
