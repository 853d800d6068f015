"""Ask the OSV database about packages. See https://google.github.io/osv.dev/post-v1-querybatch/."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

import httpx

from fournines.cluster.notation import one_line
from fournines.errors import FourninesError

PYPI = "PyPI"
_TIMEOUT_S = 30.0
_MOST_PAGES = 20


class Package(NamedTuple):
    """A wheel, or a source package of Debian."""

    ecosystem: str
    name: str
    version: str


class Vulnerability(NamedTuple):
    """One entry of the database, for one package."""

    package: Package
    id: str
    aliases: tuple[str, ...]
    summary: str
    has_fix: bool
    """Whether the package's ecosystem has a fixed version."""


def vulnerabilities(url: str, packages: Sequence[Package]) -> list[Vulnerability]:
    """Sends only names and versions. Raises ``FourninesError`` unless the whole answer arrives."""
    try:
        with httpx.Client(base_url=url, timeout=_TIMEOUT_S) as client:
            entries = []
            for package, name in _identifiers(client, packages):
                entry = client.get(f"/v1/vulns/{quote(name, safe='')}").raise_for_status().json()
                summary = entry.get("summary") or entry.get("details", "").strip().partition("\n")[0]
                # Debian's entries name their CVE as upstream.
                aliases = dict.fromkeys((*entry.get("aliases", ()), *entry.get("upstream", ())))
                entries.append(Vulnerability(package, one_line(name), tuple(map(one_line, aliases)),
                                             one_line(summary), _has_fix(entry, package)))
            return entries
    except httpx.HTTPStatusError as problem:
        cause = f"it answered with status {problem.response.status_code}"
    except (httpx.HTTPError, httpx.InvalidURL) as problem:
        cause = str(problem) or type(problem).__name__
    except (ValueError, KeyError, TypeError, AttributeError):
        cause = "its answer is not that of OSV's API"
    raise FourninesError(f"could not ask OSV: {cause}")


def _has_fix(entry: dict[str, Any], package: Package) -> bool:
    for affected in entry.get("affected", ()):
        about = affected.get("package", {})
        if (about.get("ecosystem"), about.get("name")) != (package.ecosystem, package.name):
            continue
        for versions in affected.get("ranges", ()):
            if any("fixed" in event for event in versions["events"]):
                return True
    return False


def _identifiers(client: httpx.Client, packages: Sequence[Package]) -> list[tuple[Package, str]]:
    identifiers: list[tuple[Package, str]] = []
    queries: dict[Package, dict[str, Any]] = {
        each: {"package": {"name": each.name, "ecosystem": each.ecosystem}, "version": each.version}
        for each in packages}
    for _ in range(_MOST_PAGES):
        answer = client.post("/v1/querybatch", json={"queries": [*queries.values()]}).raise_for_status()
        unfinished = {}
        for package, result in zip(queries, answer.json()["results"], strict=True):
            identifiers += [(package, entry["id"]) for entry in result.get("vulns", ())]
            if token := result.get("next_page_token"):
                unfinished[package] = {**queries[package], "page_token": token}
        if not unfinished:
            return identifiers
        queries = unfinished
    raise FourninesError(f"could not ask OSV: its answer has more than {_MOST_PAGES} pages")
