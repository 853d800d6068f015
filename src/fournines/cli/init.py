"""``fournines init``: write a first cluster file."""

from __future__ import annotations

import json
import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from fournines.cli.options import Json
from fournines.errors import FourninesError
from fournines.findings import Finding
from fournines.operations import initializing
from fournines.operations.context import DEFAULT_FILE

_SHORT, _LONG = 5, 12   # lines of a list


def add_to(app: typer.Typer) -> None:
    """Register the command."""
    app.command()(init)


def init(
    file: Annotated[Path, typer.Argument(metavar="[FILE]", help="The new cluster file.")] = DEFAULT_FILE,
    example: Annotated[str | None, typer.Option(
        "--example", metavar="NAME",
        help=f"Copy this example. Default: {initializing.DEFAULT_EXAMPLE}.")] = None,
    inventory: Annotated[Path | None, typer.Option(
        "--from-inventory", metavar="PATH",
        help="Translate a kolla-ansible inventory, an openstack_user_config.yml, or the configuration "
             "directory of Kayobe or OSISM.")] = None,
    globals_file: Annotated[Path | None, typer.Option(
        "--globals", metavar="FILE",
        help="kolla-ansible's globals.yml. Default: beside the inventory, above it, or in /etc/kolla.")]
    = None,
    list_examples: Annotated[bool, typer.Option("--list", help="Only list the examples.")] = False,
    as_json: Json = False,
) -> int:
    """Write a commented cluster file, from an example or an inventory. Never overwrites a file.

    It is for real servers, and `lab up` runs it too.
    The values to fill in are marked TODO, and what could not be translated is listed.
    Exit code 0: the file passes `check`; 2: it was written, but needs editing first; 1: nothing was written.

    Examples: `fournines init --example cloud` · `fournines init prod.yaml --from-inventory multinode` ·
    `fournines init --from-inventory /etc/openstack_deploy/openstack_user_config.yml`
    """
    if (example is not None) + (inventory is not None) + list_examples > 1:
        raise FourninesError("--example, --from-inventory and --list exclude one another", hint="give one")
    if globals_file is not None and inventory is None:
        raise FourninesError("--globals needs an inventory", hint="add --from-inventory PATH")
    if list_examples:
        _list_examples(as_json)
        return 0
    if inventory is not None:
        written = initializing.from_inventory(inventory, file, globals_file)
    else:
        name = initializing.DEFAULT_EXAMPLE if example is None else example
        written = initializing.from_example(name, file)
    if as_json:
        parts = {"errors": written.errors, "todo": written.todo, "not_translated": written.skipped}
        print(json.dumps({"file": str(file), **{name: [each.as_data() for each in findings]
                                                for name, findings in parts.items()}}, indent=1))
    else:
        if inventory:
            _show_not_translated(written.skipped, file)
        else:
            _show("left out", written.skipped)
        _show("to review, marked TODO", written.todo, _LONG)
        _show("to correct before check passes", written.errors, _LONG)
        print(f"wrote {file}; edit it, then run: fournines check {shlex.quote(str(file))}")
    return 2 if written.errors else 0


def _list_examples(as_json: bool) -> None:
    summaries = {name: initializing.summary(path) for name, path in initializing.examples().items()}
    if as_json:
        print(json.dumps(summaries, indent=1))
        return
    for name, summary in summaries.items():
        print(f"{name}\n  {summary}")


def _show_not_translated(notes: Sequence[Finding], file: Path) -> None:
    """All services and features, the first lines of the other topics, and a count of the minor ones."""
    from fournines.inventory.notes import MINOR, Topic, by_topic

    topics = by_topic(notes)
    for topic, found in topics.items():
        if topic in MINOR:
            print(f"not translated, {topic}: {len(found)}")
        else:
            _show(f"not translated, {topic}", found, None if topic is Topic.FEATURES else _SHORT)
    if topics:
        print(f"the whole list is at the end of {file}")


def _show(title: str, findings: Sequence[Finding], limit: int | None = None) -> None:
    """Findings that differ only in their place share a line."""
    same: dict[tuple[str, str], list[Finding]] = {}
    for finding in findings:
        same.setdefault((finding.summary, finding.remedy), []).append(finding)
    groups = list(same.values())
    lines = [f"  {first}" + (f" (and {len(others)} more like it)" if others else "")
             for first, *others in groups[:limit]]
    if hidden := sum(map(len, groups[len(lines):])):
        lines.append(f"  and {hidden} more")
    if lines:
        print(f"{title}:", *lines, sep="\n")
