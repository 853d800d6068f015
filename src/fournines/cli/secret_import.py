"""``fournines import-secrets``: keep a site's existing passwords and keys."""

from __future__ import annotations

import json
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import File, Json
from fournines.operations.context import open_cluster


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command("import-secrets")(import_secrets)


def import_secrets(
    file: File,
    source: Annotated[Path, typer.Option(
        "--from", metavar="PATH", readable=False,
        help="A YAML file of secrets by name, or kolla-ansible's passwords.yml.")],
    replace: Annotated[bool, typer.Option(
        "--replace", help="Replace secrets that plan generated. Only before the first apply.")] = False,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Show the changes, and store nothing.")] = False,
    as_json: Json = False,
) -> int:
    """Put existing passwords and keys into the cluster's secret store.

    It stores all of them or none, shows no value, and changes no node. Secrets that the file lacks are
    generated as usual.

    Examples: `fournines import-secrets cluster.yaml --from /etc/kolla/passwords.yml` ·
    `fournines import-secrets cluster.yaml --from secrets.yaml --dry-run`
    """
    from fournines.operations import secret_import

    done = secret_import.import_secrets(open_cluster(file), source, replace=replace, dry_run=dry_run)
    if as_json:
        print(json.dumps({**asdict(done), "dry_run": dry_run}, indent=1))
        return 0
    width = max(len(each.name) for each in done.secrets)
    for each in done.secrets:
        print(f"{each.change:9}  {each.name:{width}}  {'' if each.key == each.name else each.key}".rstrip())
    for title, names in (("not used", done.unused), ("not in the file", done.not_in_file)):
        if names:
            print(f"{title}: {', '.join(names)}")
    changed = sum(each.change != secret_import.SAME for each in done.secrets)
    print(f"{'would store' if dry_run else 'stored'} {changed} of {len(done.secrets)} secrets")
    return 0
