"""The keys ``release`` and ``distro`` of a cluster file, which together select a platform."""

from __future__ import annotations

from fournines.cluster.notation import Wrong, shown
from fournines.cluster.wording import proposal
from fournines.distros import DISTROS, PLATFORMS

RELEASES = {name: each.release.name for each in PLATFORMS
            for name in (each.release.name, *each.release.aliases)}
"""Each accepted name of an OpenStack release, to its canonical name."""


def release_values() -> list[str | float]:
    """What a file may have as ``release``. YAML reads an unquoted 2025.1 as a number."""
    return [*RELEASES, *(float(name) for name in RELEASES if name[0].isdigit())]


def parse_release(value: object) -> str:
    """The canonical name of a release."""
    text = str(value) if isinstance(value, str | float) else ""
    if text not in RELEASES:
        # A near miss of a release number is another release, not a typing error.
        written = text if text[:1].isalpha() else ""
        raise Wrong(f"is {shown(value)}", proposal(written, [*RELEASES]))
    return RELEASES[text]


def parse_distro(value: object) -> str:
    """The name of a supported distribution."""
    if not isinstance(value, str) or value not in DISTROS:
        raise Wrong(f"is {shown(value)}", proposal("", [*DISTROS]))
    return value
