"""Decide which text of a file a plan may show.

A node may hold secrets that the store no longer has, so masking the known ones is not enough. Text from a
secret file is shown only if it also occurs in a reference: the same file, rendered with placeholders for the
secrets from the current or a former cluster file. Anything else is hidden.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from fournines.blueprint.files import NodeFile
from fournines.cluster.masking import MASK
from fournines.engine.diff import HIDDEN

_PLACEHOLDER = re.compile(r"SECRET-[\w.-]*")
_SENSITIVE = (r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|credential|cookie|salt|kek|psk|community|"
              r"(?<![a-z])pin)s?(?:_id)?")
_SECRET_NAME = re.compile(rf".*{_SENSITIVE}", re.IGNORECASE)
_ASSIGNMENT = rf"""{_SENSITIVE}["']?\s*[=:][\s"']*+(?!\*|/etc/|$)"""   # unless masked already, or a path
_URL_WITH_USER = r"://(?=[^/\s@]*(?<!\*)@)"
_BEFORE_SECRET = re.compile(f"{_ASSIGNMENT}|{_URL_WITH_USER}", re.IGNORECASE)
_FLAGS = frozenset(("", "true", "false", "on", "off", "yes", "no"))
_NUMBER = re.compile(r"-?\d+(\.\d+)?")


@dataclass(frozen=True, slots=True)
class References:
    """Files that were rendered with placeholders for the secrets."""

    current: Mapping[str, Sequence[NodeFile]]
    """From the cluster file, by node."""
    former: Sequence[Mapping[str, Sequence[NodeFile]]] = ()
    """From each cluster file that nodes may still run with."""
    unchecked: frozenset[tuple[str, str]] = frozenset()
    """The (section, name) of plugins' options under ``config``. Any of them may be a secret."""

    def of(self, node: str, path: str) -> tuple[bytes, ...]:
        """The references of one file, the current one first. Empty if there is no current one."""
        contents: list[bytes] = []
        for files in (self.current, *self.former):
            contents += [file.content for file in files.get(node, ()) if file.path == path]
            if not contents:
                break
        return tuple(contents)


class Known:
    """The values of one option, or the lines of one file, that the references have."""

    def __init__(self, texts: Iterable[str]) -> None:
        self.plain: set[str] = set()
        templates: set[str] = set()
        for text in texts:
            if _PLACEHOLDER.search(text):
                templates.add(text)
            else:
                self.plain.add(text)
        self._templates = sorted(templates, key=lambda text: (-len(_PLACEHOLDER.sub("", text)), text))

    @property
    def has_secret(self) -> bool:
        """Whether one of the texts has a placeholder."""
        return bool(self._templates)

    def masked(self, text: str) -> str | None:
        """The reference that differs from ``text`` only in its secrets, with those masked, or None."""
        for template in self._templates:
            literals = _PLACEHOLDER.split(template)
            if re.fullmatch(".+".join(map(re.escape, literals)), text, re.DOTALL):
                return MASK.join(literals)
        return None


def is_flag(value: str) -> bool:
    """Whether the value is a boolean or empty, and so cannot be a secret."""
    return value.lower() in _FLAGS


def is_number(value: str) -> bool:
    """Whether the value is a decimal number."""
    return _NUMBER.fullmatch(value) is not None


def names_secret(name: str) -> bool:
    """Whether an option of that name usually holds a secret."""
    return _SECRET_NAME.fullmatch(name) is not None


def without_credentials(text: str) -> str:
    """Cut the text where a credential seems to begin, as after ``password=`` or in ``https://KEY@host``."""
    start = _BEFORE_SECRET.search(text)
    return text[:start.end()] + HIDDEN if start else text
