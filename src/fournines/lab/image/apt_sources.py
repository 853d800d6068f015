"""Finds the distribution's mirrors in the lab host's own apt configuration.

Only sources with the origin Debian are used. Third-party sources are not for the nodes.
"""

from __future__ import annotations

import platform
import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from fournines.errors import LabError
from fournines.lab.process import run

ORIGIN = "Debian"
UPDATE_TIMEOUT_S = 300.0
# The settings for reaching a mirror, such as proxies and certificates. None affects content.
ACCESS_SETTING = re.compile(r'^(Acquire::(?:http|https|ftp|Retries|ForceIPv[46]|Check-Date|Check-Valid-Until)'
                            r'[^ ]*) "(.+)";$', re.MULTILINE)
CREDENTIALS = {"Dir::Etc::netrc": "/etc/apt/auth.conf", "Dir::Etc::netrcparts": "/etc/apt/auth.conf.d"}


@dataclass(frozen=True, slots=True, order=True)
class Archive:
    """One suite of one mirror."""

    uri: str
    suite: str
    components: tuple[str, ...]
    signed_by: str = ""
    """A keyring, or empty for apt's trusted keys."""

    def __str__(self) -> str:
        """As a line of ``sources.list``."""
        options = f" [signed-by={self.signed_by}]" if self.signed_by else ""
        return f"deb{options} {self.uri} {self.suite} {' '.join(self.components)}"


def archives(codename: str) -> tuple[Archive, ...]:
    """The sources of a Debian release, its updates and its security updates.

    Asks ``apt-get indextargets``, which knows the origin only after the lists were fetched, so it fetches
    them if necessary. Raises ``LabError`` if the lab host has no Debian source.
    """
    own = platform.freedesktop_os_release().get("VERSION_CODENAME", "")
    for update in (False, True):
        if update:
            run(["apt-get", "-qq", "update"], timeout_s=UPDATE_TIMEOUT_S)
        if found := select(run(["apt-get", "indextargets", "Created-By: Packages"]).output, codename, own):
            return found
    raise LabError(f"apt on the lab host has no source for Debian {codename}",
                   hint="add one under /etc/apt/sources.list.d and run apt-get update")


def select(targets: str, codename: str, own: str) -> tuple[Archive, ...]:
    """The configured sources of ``codename``. If there are none, the same suites on the mirrors of the lab
    host's ``own`` release: a Debian mirror has every current release."""
    for configured in (codename, own):
        found = parse(targets, configured)
        if configured in {archive.suite for archive in found}:
            return tuple(replace(archive, suite=codename + archive.suite.removeprefix(configured))
                         for archive in found)
    return ()


def parse(targets: str, codename: str) -> tuple[Archive, ...]:
    """Parse the output of ``apt-get indextargets``: a stanza of ``Field: value`` lines for each index."""
    suites = (codename, f"{codename}-updates", f"{codename}-security")
    components: dict[tuple[str, str, str], set[str]] = {}
    for stanza in targets.split("\n\n"):
        fields = dict(_fields(stanza))
        suite = fields.get("Release", "")
        if fields.get("Origin") == ORIGIN and suite in suites:
            key = (fields["Repo-URI"], suite, fields.get("Signed-By", ""))
            components.setdefault(key, set()).add(fields["Component"])
    return tuple(sorted(Archive(uri, suite, tuple(sorted(names)), signed_by)
                        for (uri, suite, signed_by), names in components.items()))


def access_settings() -> str:
    """The lab host's settings for reaching mirrors, as apt configuration. Never left in an image."""
    dump = run(["apt-config", "dump"]).output
    settings = [(name, value) for name, value in ACCESS_SETTING.findall(dump)]
    return "".join(f'{name} "{value}";\n' for name, value in [*settings, *CREDENTIALS.items()])


def _fields(stanza: str) -> Iterator[tuple[str, str]]:
    for line in stanza.splitlines():
        name, colon, value = line.partition(": ")
        if colon:
            yield name, value.strip()
