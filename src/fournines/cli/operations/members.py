"""The commands that change a cluster's members: node replace and node remove."""

from __future__ import annotations

from typing import Annotated

import typer

from fournines.cli.operations import node as node_group
from fournines.cli.options import ClusterOption, DryRun, JsonOperation, SshConfig, Verbose, ViaOption, Yes
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster


def register() -> None:
    """Add the commands to ``fournines node``."""
    node_group.app.command()(replace)
    node_group.app.command()(remove)


def replace(nodes: Annotated[list[str], typer.Argument(metavar="NODE...", help="The reinstalled nodes.")],
            cluster: ClusterOption = None, dry_run: DryRun = False, yes: Yes = False,
            as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
            verbose: Verbose = False) -> int:
    """Admit a reinstalled node to every layer again, and copy the cluster's data to it.

    The other members forget the former node, and the cluster file is applied. The node may have new
    addresses. Refuses unless the other members have a quorum and all data. An interrupted run continues when
    repeated.

    Examples: `fournines node replace ctl1` · `fournines node replace cmp2 --cluster cloud.yaml --dry-run`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes.members import replace_nodes

    return run_operation(open_cluster(cluster), replace_nodes(*nodes), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def remove(nodes: Annotated[list[str], typer.Argument(
               metavar="NODE...", help="The nodes that have been deleted from the cluster file.")],
           cluster: ClusterOption = None, dry_run: DryRun = False, yes: Yes = False,
           as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
           verbose: Verbose = False) -> int:
    """Take a node out of every layer, whether it runs or is dead. Delete it from the cluster file first.

    It stops the node's services, deletes its service, agent and resource provider records, and applies the
    file. Refuses if a quorum or the last copy of any data would be lost, or if a compute has instances. An
    interrupted run continues when repeated.

    Examples: `fournines node remove cmp3` · `fournines node remove ctl4 ctl5 --cluster cloud.yaml --yes`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.nodes.members import remove_nodes

    return run_operation(open_cluster(cluster), remove_nodes(*nodes), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)
