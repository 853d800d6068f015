"""``fournines credentials``: log in to the deployed cloud."""

from __future__ import annotations

import shlex
import sys
from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import MaybeFile
from fournines.operations.context import open_cluster
from fournines.operations.credentials import Format, Interface, admin_credentials, save_credentials


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(credentials)


def credentials(
    file: MaybeFile = None,
    file_format: Annotated[Format, typer.Option(
        "--format", help="clouds: a clouds.yaml. openrc: a shell script that exports OS_* variables. "
                         "ca: the CA certificate that both refer to, for clients on other machines.")]
    = Format.CLOUDS,
    out: Annotated[Path | None, typer.Option(
        "--out", metavar="PATH", dir_okay=False, readable=False,
        help="Write to this file, with mode 0600, instead of to standard output.")] = None,
    interface: Annotated[Interface, typer.Option(
        "--interface", help="The endpoints that the client uses.")] = Interface.PUBLIC,
) -> int:
    """Print the OpenStack administrator's credentials, including the password.

    They come from the secret store, so no node has to be reachable. The cloud is named after the cluster.
    If the password was changed with a client, the stored one no longer works: run `fournines rotate admin`.

    Examples: `fournines credentials cluster.yaml --out clouds.yaml` ·
    `fournines credentials --format openrc --out openrc`
    """
    from fournines.engine.journal import last_run

    opened = open_cluster(file)
    found = admin_credentials(opened, interface)
    if last_run(opened.state) is None:   # plan creates the secrets too, and a restored store has no journal
        print(f"note: no apply of {found.cloud} is recorded here; the credentials work once it is deployed",
              file=sys.stderr)
    if out is None:
        print(found.text(file_format), end="")
        return 0
    save_credentials(opened, found, file_format, out)
    if file_format is Format.CA:
        print(f"wrote {out}; give its path to clients as cacert or OS_CACERT", file=sys.stderr)
        return 0
    path = shlex.quote(str(out.absolute()))
    use = (f". {path} && openstack" if file_format is Format.OPENRC
           else f"OS_CLIENT_CONFIG_FILE={path} openstack --os-cloud {found.cloud}")
    print(f"wrote {out}; try: {use} token issue", file=sys.stderr)
    return 0
