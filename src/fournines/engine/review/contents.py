"""Compare a file on a node with its desired content: option by option if it is an INI file, else by line."""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import TypeAlias

from fournines.cluster.masking import MASK
from fournines.engine.diff import HIDDEN, Mask, masked_diff, unified_diff
from fournines.engine.plan import OptionChange
from fournines.engine.review.secrecy import Known, is_flag, is_number, names_secret, without_credentials
from fournines.errors import Unparsable
from fournines.formats import ini
from fournines.formats.document import MANAGED

_Key: TypeAlias = tuple[str, str]
_Options: TypeAlias = dict[_Key, tuple[str, ...]]
_USUAL_NAME = re.compile(r"DEFAULT|[a-z][a-z_.:-]*\d{0,3}[a-z_.:-]*")


@dataclass(frozen=True, slots=True)
class Versions:
    """The contents of one file on one node."""

    path: str
    old: bytes
    new: bytes
    secret: bool
    references: tuple[bytes, ...] = ()
    """The file as rendered with placeholders for its secrets: from the cluster file, then from the earlier
    ones that the node may still run with. Text that is in one of them is known to be no secret."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """What a plan may show of a changed file, with its secrets masked. Empty if it may show nothing."""

    diff: str = ""
    options: tuple[OptionChange, ...] = ()
    unmanaged: bool = False
    """Fournines did not write the old content."""


def has_public_lines(content: bytes, references: Sequence[bytes]) -> bool:
    """Whether a file is more than a key or a certificate, so that a comparison could show something."""
    return bool(references) and not set(content.splitlines()).isdisjoint(references[0].splitlines())


def compare(file: Versions, mask: Mask, unchecked: Collection[_Key] = ()) -> Comparison:
    """``unchecked`` has the (section, name) of options that Fournines does not know. Any of them may be a
    secret, so their values are hidden."""
    if (file.secret or file.references) and not has_public_lines(file.new, file.references):
        return Comparison()
    header = MANAGED.partition(";")[0].encode()
    unmanaged = header in file.new and header not in file.old
    options = _changed_options(file, mask, unchecked)
    values = [value for option in options for value in (*option.old, *option.new)]
    hides_value = any(HIDDEN in value or MASK in value for value in values)
    if options and (file.secret or hides_value):
        return Comparison("", options, unmanaged)
    return Comparison(_diff(file, mask), options, unmanaged)


def _options(path: str, content: bytes) -> _Options | None:
    """The values by (section, name), or None if the content is not in an INI format."""
    dialect = ini.Dialect.MY_CNF if path.endswith(".cnf") else ini.Dialect.OSLO
    try:
        document = ini.parse(content.decode(), dialect)
    except (UnicodeDecodeError, Unparsable):
        return None
    options: _Options = {}
    for section in document.sections:
        for entry in section.entries:
            key = (section.name, entry.key)
            options[key] = (*options.get(key, ()), entry.value or "")
    return options


def _changed_options(file: Versions, mask: Mask, unchecked: Collection[_Key]) -> tuple[OptionChange, ...]:
    old, new = _options(file.path, file.old), _options(file.path, file.new)
    if old is None or not new:
        return ()
    references = [_options(file.path, content) or {} for content in file.references]
    changes = []
    for key in {**new, **old}:
        before, after = old.get(key, ()), new.get(key, ())
        if before == after:
            continue
        known = Known(value for reference in references for value in reference.get(key, ()))
        is_secret = names_secret(key[1]) or any(mask(value) != value for value in after)
        option = _Option(known, file.secret, is_secret, key in unchecked)
        is_named = not file.secret or any(key in reference for reference in references)
        section, name = (mask(part) if is_named or _USUAL_NAME.fullmatch(part) else HIDDEN for part in key)
        changes.append(OptionChange(section, name, tuple(mask(option.shown(value)) for value in before),
                                    tuple(mask(option.shown(value)) for value in after)))
    return tuple(changes)


@dataclass(frozen=True, slots=True)
class _Option:
    """What is known about one option."""

    known: Known
    in_secret_file: bool
    is_secret: bool
    is_unchecked: bool

    def shown(self, value: str) -> str:
        """The value, or what stands for it in a plan."""
        if self.known.has_secret:   # a plain value of another version may be the same secret
            return without_credentials(self.known.masked(value) or HIDDEN)
        if is_flag(value):
            return value
        if self.is_secret:
            is_path = value in self.known.plain and value.startswith("/etc/")
            return value if is_path else HIDDEN
        if is_number(value) and any(map(is_number, self.known.plain)):
            return value
        if self.is_unchecked or (self.in_secret_file and value not in self.known.plain):
            return HIDDEN
        return without_credentials(value)


def _diff(file: Versions, mask: Mask) -> str:
    known = Known(line for content in file.references
                  for line in content.decode(errors="replace").splitlines())

    def masked(line: str) -> str:
        shown = line if line in known.plain else known.masked(line) or line
        return without_credentials(mask(shown))

    if not file.secret:
        return masked_diff(file.path, file.old, file.new, masked)
    if _options(file.path, file.new):   # its lines would bypass the rules for options
        return ""
    old, new = (content.decode(errors="replace").splitlines() for content in (file.old, file.new))
    diff = unified_diff(file.path, old, new)
    lines = list(islice(diff, 2))
    for line in diff:
        sign, text = line[0], line[1:]
        if sign == "@":
            lines.append(line)
        elif text in known.plain or known.masked(text):
            lines.append(sign + masked(text))
        else:
            lines.append(sign + HIDDEN)
    return "\n".join(lines)
