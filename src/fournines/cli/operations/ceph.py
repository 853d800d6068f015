"""``fournines ceph``: replace and wipe disks, and prepare an external cluster."""

from __future__ import annotations

import json
from typing import Annotated

import typer

from fournines.cli.operations.maintenance import NodeName
from fournines.cli.options import DryRun, Json, JsonOperation, MaybeFile, SshConfig, Verbose, ViaOption, Yes
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

app = typer.Typer(no_args_is_help=True, help="Replace or wipe a disk of Ceph, or prepare an external Ceph.")


@app.command("replace-disk")
def replace_disk(node: NodeName, file: MaybeFile = None,
                 osd: Annotated[int | None, typer.Option(
                     "--osd", metavar="ID", min=0,
                     help="The OSD to replace. Default: the node's only failed one.")] = None,
                 device: Annotated[str, typer.Option(
                     "--device", metavar="PATH",
                     help="The new disk. Default: the node's only blank device in the cluster file.")] = "",
                 dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False,
                 via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False) -> int:
    """Replace the OSD of a failed disk by one on a blank disk. Insert the new disk first.

    It purges the old OSD, creates the new one, and waits until every object has all its replicas. Refuses
    unless the other OSDs serve all data. An interrupted run continues when repeated.

    Examples: `fournines ceph replace-disk sto2` ·
    `fournines ceph replace-disk sto2 cloud.yaml --osd 7 --device /dev/sdf --dry-run`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations import ceph

    return run_operation(open_cluster(file), ceph.replace_disk(node, osd, device), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


@app.command("wipe-disk")
def wipe_disk(node: NodeName, device: Annotated[str, typer.Argument(metavar="DEVICE", help="Its path.")],
              file: MaybeFile = None,
              destroy_osd: Annotated[bool, typer.Option(
                  "--destroy-osd", help="Wipe it even if it holds a stopped OSD of any cluster.")] = False,
              dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False,
              via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False) -> int:
    """Make a used disk of a storage node blank, so that it can become an OSD. Its data are lost.

    It shows the disk's serial number and content, and asks. Refuses a disk that is mounted or otherwise in
    use. This is not a secure erase.

    Example: `fournines ceph wipe-disk sto2 /dev/sdf`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations import ceph

    return run_operation(open_cluster(file), ceph.wipe_disk(node, device, destroy_osd=destroy_osd),
                         dry_run=dry_run, yes=yes, as_json=as_json, via=via, ssh_config=ssh_config,
                         verbose=verbose)


@app.command("external-setup")
def external_setup(file: MaybeFile = None, as_json: Json = False) -> int:
    """Print the shell script that creates the cloud's pools and users in an external Ceph.

    Run it where you administer that cluster. It writes `ceph.conf` and the keyrings to the current directory,
    and changes no user that exists. This command contacts no node.

    Example: `fournines ceph external-setup cloud.yaml > setup.sh`
    """
    from fournines.operations import ceph

    commands = ceph.external_setup(open_cluster(file))
    print(json.dumps({"commands": commands}, indent=1) if as_json else "\n".join(commands))
    return 0
