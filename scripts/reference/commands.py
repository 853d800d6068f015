"""commands.md: every command, from the CLI's own help."""

from __future__ import annotations

import inspect
import re
from collections.abc import Iterator
from enum import StrEnum
from typing import get_args, get_origin

import markdown
import typer
from markdown import block, code, table
from typer.core import TyperArgument, TyperCommand, TyperGroup, TyperOption

from fournines import cli

_OF_TYPER = {"install_completion", "show_completion"}


def page() -> str:
    """One section for each command, in the order of ``fournines --help``."""
    root = typer.main.get_command(cli.app)
    if not isinstance(root, TyperGroup):
        raise TypeError("fournines has no commands")
    exit_codes = inspect.cleandoc(cli.__doc__ or "").split("\n\n")[1].replace("``", "`")
    return markdown.page(
        "Commands", root.help or "", exit_codes,
        "`-h` or `--help` after any command shows the same text. With `--json`, a command prints only JSON.",
        table(("global option", "description"), _options(root)),
        *_sections("fournines", root))


def _sections(above: str, group: TyperGroup) -> Iterator[str]:
    for name, command in group.commands.items():
        words = f"{above} {name}"
        yield f"{'##' if above == 'fournines' else '###'} {words}"
        if isinstance(command, TyperGroup):
            yield command.help or ""
            yield from _sections(words, command)
        elif isinstance(command, TyperCommand):
            yield from _section(words, command)


def _section(words: str, command: TyperCommand) -> Iterator[str]:
    arguments = [item for item in command.params if isinstance(item, TyperArgument)]
    options = tuple(_options(command))
    yield block(" ".join((words, *(["[OPTIONS]"] if options else []), *map(_placeholder, arguments))))
    about, examples = _split(command.help or "")
    yield about
    yield table(("argument", "description"), ((code(_placeholder(item)), _about(item)) for item in arguments))
    yield table(("option", "description"), options)
    if examples:
        yield block("\n".join(examples))


def _split(text: str) -> tuple[str, list[str]]:
    """Split a help text into its prose and the example commands of its last paragraph."""
    about, found, examples = text.rpartition("\n\nExample")
    return (about, re.findall(r"`([^`]+)`", " ".join(examples.split()))) if found else (text, [])


def _options(command: TyperCommand | TyperGroup) -> Iterator[tuple[str, str]]:
    for item in command.params:
        if isinstance(item, TyperOption) and not item.hidden and item.name not in _OF_TYPER:
            names = ", ".join((*item.opts, *item.secondary_opts))
            yield code(names if item.is_flag else f"{names} {_placeholder(item)}"), _about(item)


def _placeholder(item: TyperArgument | TyperOption) -> str:
    """The value's metavar, its choices, or its name."""
    return item.metavar or "|".join(_choices(item)) or (item.name or "").upper()


def _choices(item: TyperArgument | TyperOption) -> list[str]:
    kind = item.type_descriptor.annotation
    if get_origin(kind) is list:   # an option that may be repeated
        (kind,) = get_args(kind)
    return [each.value for each in kind] if isinstance(kind, type) and issubclass(kind, StrEnum) else []


def _about(item: TyperArgument | TyperOption) -> str:
    default = "" if item.required or item.default in (None, "", False) else f" Default: `{item.default}`."
    return f"{item.help or ''}{default}"
