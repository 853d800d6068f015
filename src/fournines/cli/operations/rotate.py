"""The commands that rotate keys, passwords and certificates."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import (
    DryRun,
    JsonOperation,
    MaybeFile,
    SshConfig,
    Verbose,
    ViaOption,
    WorkTimeout,
    Yes,
    open_for_restarts,
)
from fournines.cluster.rotation import Accounts, CephKeys, FixedAccounts, KeyOwner
from fournines.operations.connection import Via
from fournines.operations.context import open_cluster

Install = Annotated[bool, typer.Option(
    "--apply", help="Also install them on the nodes, after asking. The cluster must be healthy.")]


def add_to(rotating: typer.Typer) -> None:
    """Register the commands."""
    rotating.command()(fernet)
    rotating.command()(certificates)
    rotating.command()(public_certificate)
    rotating.command()(ca)
    rotating.command()(passwords)
    rotating.command()(accounts)
    rotating.command()(admin)
    rotating.command()(corosync)
    rotating.command()(cookie)
    rotating.command()(shared_keys)
    rotating.command()(ceph_keys)
    rotating.command()(node)
    rotating.command()(data_keys)


def passwords(
    file: MaybeFile = None,
    only: Annotated[list[Accounts] | None, typer.Option(
        "--only", help="Rotate only this kind of account. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Give the services new database, broker and Keystone passwords while they keep serving.

    Each service moves between two user names, such as `glance` and `glance-alt`. The new accounts are
    created, the services restart on one node at a time, and the old accounts are removed. An interrupted
    rotation continues when repeated. Fournines's own Keystone account is included. For the other users,
    see `rotate accounts` and `rotate admin`.

    Examples: `fournines rotate passwords --dry-run` · `fournines rotate passwords --only database`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_passwords

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_passwords(only or ()), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def accounts(
    file: MaybeFile = None,
    only: Annotated[list[FixedAccounts] | None, typer.Option(
        "--only", help="Rotate only these accounts. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Change the passwords of the drills, of Galera's state transfers, and of Heat, Aodh and Ceilometer.

    Records such as the trusts of stacks refer to these users, so each keeps its name. Heat and Telemetry do
    not work until they have restarted. MariaDB restarts on one node at a time, and the rest keeps serving.

    Examples: `fournines rotate accounts --dry-run` · `fournines rotate accounts --only drills`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_accounts

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_accounts(only or ()), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def admin(
    file: MaybeFile = None,
    password_file: Annotated[Path | None, typer.Option(
        "--password-file", metavar="PATH", readable=False,
        help="Take the password from this file, which has one line, instead of generating one.")] = None,
    dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False,
) -> int:
    """Give Keystone's administrator a new password, which `credentials` then prints. No service restarts.

    It does not need the present password, so it also helps if that is lost or was changed with a client. A
    disabled or deleted administrator comes back.

    Examples: `fournines rotate admin` · `fournines rotate admin --password-file new.txt`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.administrator import rotate_admin_password

    opened = open_cluster(file)
    return run_operation(opened, rotate_admin_password(password_file), yes=yes,
                         dry_run=dry_run, as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def corosync(file: MaybeFile = None, dry_run: DryRun = False, as_json: JsonOperation = False,
             via: ViaOption = Via.AUTO, ssh_config: SshConfig = None, verbose: Verbose = False,
             yes: Yes = False) -> int:
    """Replace the key that encrypts Corosync's traffic. No member restarts and no resource moves.

    The certificates of an arbitrator that is a node follow. Its vote is missing for some seconds.

    Example: `fournines rotate corosync`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_corosync_key

    return run_operation(open_cluster(file), rotate_corosync_key(), dry_run=dry_run, as_json=as_json, via=via,
                         ssh_config=ssh_config, verbose=verbose, yes=yes)


def cookie(
    file: MaybeFile = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Replace RabbitMQ's Erlang cookie. The brokers take it while they run, and then restart one at a time.

    After an interruption, run this command again before any `apply`.

    Example: `fournines rotate cookie`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_cookie

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_cookie(), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def shared_keys(
    file: MaybeFile = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Replace the keys of metadata, migrations, pacemaker-remote, backup copies, the token cache and logins.

    Each of those fails until all nodes have its new key. Instances keep running.

    Example: `fournines rotate shared-keys --dry-run`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_shared_keys

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_shared_keys(), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def ceph_keys(
    file: MaybeFile = None,
    only: Annotated[list[CephKeys] | None, typer.Option(
        "--only", help="Rotate only these keys. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Replace the keys of a built-in Ceph: those of its clients, its daemons and the instances.

    The daemons restart one node at a time. Each running instance that uses Ceph migrates live twice. After an
    interruption, run this command again before any `apply`.

    Examples: `fournines rotate ceph-keys --dry-run` · `fournines rotate ceph-keys --only instances`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.ceph_rotation import rotate_ceph_keys

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_ceph_keys(only or ()), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def data_keys(
    file: MaybeFile = None,
    only: Annotated[list[KeyOwner] | None, typer.Option(
        "--only", help="Rotate only this service's keys. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Replace the keys with which Keystone, Barbican and Heat encrypt stored data, and encrypt those again.

    Credentials and secrets stay readable throughout. A key is dropped only when every row decrypts without
    it. Barbican restarts on one node at a time. Heat stops on all controllers. An interrupted run continues
    when repeated.

    Examples: `fournines rotate data-keys --dry-run` · `fournines rotate data-keys --only keystone`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.data_key_rotation import rotate_data_keys

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_data_keys(only or ()), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def node(
    name: Annotated[str, typer.Argument(metavar="NODE", help="The node that was broken into.")],
    file: MaybeFile = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Rotate all passwords, keys and certificates that a node has held, and name those that cannot be.

    The node gets the new ones too, so reinstall it first with `node replace`. A node that is only a compute
    may be off instead. An interrupted run continues when repeated.

    Examples: `fournines rotate node cmp1 --dry-run` · `fournines rotate node ctl2 cluster.yaml`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.node_rotation import rotate_node

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_node(name), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)


def fernet(file: MaybeFile = None, install: Install = False, dry_run: DryRun = False, yes: Yes = False,
           as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
           verbose: Verbose = False) -> int:
    """Promote Keystone's staged Fernet key and stage a new one. `apply` then installs them on the nodes.

    Refused until the previous rotation has been applied to every node. Leave 49 hours between rotations, or
    tokens that services still use become invalid; a warning says how much of that is left.

    Examples: `fournines rotate fernet --apply` · `fournines rotate fernet && fournines apply`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import rotate_fernet_keys

    return run_operation(open_cluster(file), rotate_fernet_keys(install=install), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def certificates(file: MaybeFile = None, install: Install = False, dry_run: DryRun = False, yes: Yes = False,
                 as_json: JsonOperation = False, via: ViaOption = Via.AUTO, ssh_config: SshConfig = None,
                 verbose: Verbose = False) -> int:
    """Issue new keys and certificates from the cluster's CA. `apply` then installs them on the nodes.

    The CA stays, so clients need no change. For your own certificate, see `rotate public-certificate`.

    If the certificates have already expired, `--apply` repairs the cluster, which need not be healthy then.

    Examples: `fournines rotate certificates --apply` · `fournines rotate certificates && fournines apply`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.rotation import renew_certificates

    return run_operation(open_cluster(file), renew_certificates(install=install), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def public_certificate(file: MaybeFile = None, dry_run: DryRun = False, yes: Yes = False,
                       as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
                       ssh_config: SshConfig = None, verbose: Verbose = False) -> int:
    """Install your own certificate after its files were renewed. No request fails.

    It reads the files under `tls.public` and `tls.internal`. It asks nothing, needs no healthy cluster and
    applies no other change of the cluster file, so it suits the deploy hook of an ACME client.

    Examples: `fournines rotate public-certificate` · `fournines rotate public-certificate --dry-run`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.public_certificate import install_public_certificate

    return run_operation(open_cluster(file), install_public_certificate(), dry_run=dry_run, yes=yes,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)


def ca(
    file: MaybeFile = None,
    prepare: Annotated[bool, typer.Option(
        "--prepare", help="Stop once the nodes trust both CAs, so that you can give clients the new one.")]
    = False,
    dry_run: DryRun = False, yes: Yes = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, work_timeout: WorkTimeout = None,
) -> int:
    """Replace the cluster's generated CA while the cloud keeps serving.

    The nodes trust both CAs, get certificates from the new one, and drop the old one. Services that use TLS
    restart twice, on one node at a time. An interrupted run continues when repeated. A CA that has expired is
    replaced on all nodes at once.

    Examples: `fournines rotate ca --prepare` · `fournines rotate ca`
    """
    from fournines.cli.operations.run import run_operation
    from fournines.operations.rotate.certificates import replace_ca

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, replace_ca(prepare=prepare), dry_run=dry_run,
                         yes=yes, as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose)
