"""``fournines backup``, ``fournines fetch-backup`` and ``fournines restore``."""

from __future__ import annotations

import json
from contextlib import nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from fournines.cli.operations.rehearse import rehearse
from fournines.cli.options import DryRun, JsonOperation, MaybeFile, SshConfig, Verbose, ViaOption, Yes
from fournines.errors import FourninesError
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster
from fournines.operations.location.choice import file_or_new

if TYPE_CHECKING:
    from fournines.operations.backup.archive import Archive


def add_to(app: typer.Typer) -> None:
    app.command()(backup)
    app.command()(fetch_backup)
    app.command()(restore)
    app.command()(rehearse)


def backup(
        file: MaybeFile = None,
        output: Annotated[Path, typer.Option(
            "--output", "-o", metavar="PATH", help="A new file, or a directory for it.")] = Path(),
        no_images: Annotated[bool, typer.Option(
            "--no-images", help="Leave out the image files of the layer images.")] = False,
        dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
        ssh_config: SshConfig = None, yes: Yes = False, verbose: Verbose = False) -> int:
    """Write a signed, encrypted archive of the control plane, while it keeps serving.

    It holds the databases, the broker's definitions, OVN, image files on GlusterFS, the cluster file with the
    files that it names, and the secret store. It does not hold the data in Ceph or Swift. Only your identity
    opens it, so keep a copy of that file on another machine.

    Example: `fournines backup cluster.yaml --output /mnt/vault`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.backup import taking

    operation = taking.backup(output, images=not no_images)
    return run_operation(open_cluster(file), operation, dry_run=dry_run, as_json=as_json, via=via,
                         ssh_config=ssh_config, yes=yes, verbose=verbose)


def fetch_backup(
        file: MaybeFile = None,
        hosts: Annotated[list[str] | None, typer.Option(
            "--from", metavar="[USER@]HOST[:PORT]",
            help="Read this node over SSH, without a cluster file. Can be repeated.")] = None,
        output: Annotated[Path, typer.Option(
            "--output", "-o", metavar="DIRECTORY", help="Where to write the archive.")] = Path(),
        via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """Fetch the newest intact scheduled backup from the nodes that store copies, and print its path.

    It needs no controller, and changes no node.

    Example: `fournines fetch-backup --from cmp1 --from cmp2`
    """
    from fournines.cli.work import print_note
    from fournines.operations.backup import fetching

    if hosts and file:
        raise FourninesError("--from needs no cluster file", hint="leave out one of them")
    print(fetching.fetch_backup(hosts or open_cluster(file), output, via=via, ssh_config=ssh_config,
                                on_notice=print_note))
    return 0


def restore(
        archive: Annotated[Path, typer.Argument(metavar="ARCHIVE", help="The backup.")],
        file: Annotated[Path | None, typer.Argument(
            metavar="[FILE]", help="Cluster file. If it does not exist, it is written from the archive. "
                                   "Default: that of the only running lab, else ./cluster.yaml.")] = None,
        check: Annotated[bool, typer.Option(
            "--check", help="Only verify the archive and list its contents. Needs no node.")] = False,
        empty_ceph: Annotated[bool, typer.Option(
            "--empty-ceph", help="Ceph's disks are lost too: create an empty Ceph cluster.")] = False,
        allow_unsigned: Annotated[bool, typer.Option(
            "--allow-unsigned", help="Accept an archive of an earlier version, which did not sign. Anyone "
                                     "with your public key could have written it.")] = False,
        dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, verbose: Verbose = False,
        via: ViaOption = Via.AUTO, ssh_config: SshConfig = None) -> int:
    """Rebuild the control plane on blank controllers from a backup.

    It needs only the archive and your identity. A damaged or unsigned archive, or a controller that holds
    data, is refused before any node is changed. After an interruption, run the same command again.

    Example: `fournines restore prod-20270104T023000Z.tar.age cluster.yaml`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.cli.work import print_note
    from fournines.operations.backup import restoring, unpacking
    from fournines.operations.backup.archive import read_archive

    if check and (file or empty_ceph or dry_run):
        raise FourninesError("--check reads only the archive",
                             hint="leave out the cluster file, --empty-ceph and --dry-run")
    print_note(f"verifying {archive}")
    checked = read_archive(archive, allow_unsigned=allow_unsigned)
    if check:
        _show(checked, as_json=as_json)
        return 0
    path = file_or_new(file)
    with (unpacking.unpacked_for_preview(checked, path, print_note) if dry_run
          else nullcontext(unpacking.unpack(checked, path, print_note))) as opened:
        operation = restoring.restore(checked, empty_ceph=empty_ceph)
        return run_operation(opened, operation, dry_run=dry_run, yes=yes, as_json=as_json, verbose=verbose,
                             via=via, ssh_config=ssh_config)


def _show(archive: Archive, *, as_json: bool) -> None:
    from fournines.operations.backup.streams import size_text

    header = archive.header
    if as_json:
        print(json.dumps(archive.summary(), indent=1))
        return
    print(f"intact: cluster {header.cluster}, release {header.release}, taken {header.created}")
    print("signed by you or its controllers" if header.is_signed else "not signed")
    print("holds:\n  the cluster file and the secret store")
    for written in header.named_files:
        print(f"  {written}")
    for name, title in header.datasets.items():
        print(f"  {title}, {size_text(archive.sizes[name])}")
    if header.left_out:
        print("\n  ".join(("does not hold:", *header.left_out)))
