"""An outage that configuration caused, with its source and a small input that stands for it."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from tests.audit.planting import PATHS

from fournines.audit.collect import collect
from fournines.audit.evaluate import Violation, evaluate

_CHOICE = re.compile(r"<<(.*?)\|\|(.*?)>>", re.DOTALL)
GITHUB = "https://github.com"


def chosen(files: Mapping[str, str]) -> tuple[dict[str, str], dict[str, str]]:
    """The texts with the first of each ``<<this||that>>``, and with the second."""
    return ({name: _CHOICE.sub(r"\1", text) for name, text in files.items()},
            {name: _CHOICE.sub(r"\2", text) for name, text in files.items()})


@dataclass(frozen=True)
class Outage:
    """``source`` is the URL of a report, or a section of a manual. ``files`` are named as those of planted
    faults; ``<<this||that>>`` in a text is this in the broken configuration and that in the corrected one.
    ``rule`` is expected to find it."""

    name: str
    rule: str
    what: str
    source: str
    files: Mapping[str, str]

    @property
    def broken(self) -> dict[str, str]:
        return chosen(self.files)[0]

    @property
    def corrected(self) -> dict[str, str]:
        return chosen(self.files)[1]


def audited(texts: Mapping[str, str], folder: Path) -> tuple[Violation, ...]:
    """The findings in these files, laid out as one folder for each node."""
    for name, text in texts.items():
        node, _, kind = name.rpartition(" ")
        path = folder / ((node or "ctl1") + PATHS[kind])
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    return evaluate(collect([folder])).open
