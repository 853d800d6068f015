"""The command that rotates the keys with which services encrypt stored data."""

from __future__ import annotations

from enum import StrEnum
from typing import Annotated

import typer

from fournines.api.connection import Via, is_lab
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


class KeyOwner(StrEnum):
    """The choices of ``rotate data-keys``."""

    KEYSTONE = "keystone"
    BARBICAN = "barbican"


def data_keys(
    file: MaybeFile = None,
    only: Annotated[list[KeyOwner] | None, typer.Option(
        "--only", help="Rotate only this service's keys. May be repeated.")] = None,
    dry_run: DryRun = False, as_json: JsonOperation = False, via: ViaOption = Via.AUTO,
    ssh_config: SshConfig = None, verbose: Verbose = False, yes: Yes = False,
    work_timeout: WorkTimeout = None,
) -> int:
    """Replace Keystone's credential keys and Barbican's master keys, and encrypt the stored data again.

    Credentials and secrets stay readable throughout. A key is dropped only when every row decrypts without
    it. Barbican restarts on one node at a time. An interrupted run continues when repeated.

    Examples: `fournines rotate data-keys --dry-run` · `fournines rotate data-keys --only keystone`
    """
    from fournines.api.operations.data_key_rotation import rotate_data_keys
    from fournines.cli.operations.run import run_operation

    opened = open_for_restarts(file, work_timeout)
    return run_operation(opened, rotate_data_keys(only or (), on_lab=is_lab(opened, via)), dry_run=dry_run,
                         as_json=as_json, via=via, ssh_config=ssh_config, verbose=verbose, yes=yes)
