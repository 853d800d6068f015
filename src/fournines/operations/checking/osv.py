"""Ask the OSV database about wheels. See https://google.github.io/osv.dev/post-v1-querybatch/."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, NamedTuple
from urllib.parse import quote

import httpx

from fournines.cluster.notation import one_line
from fournines.distros.environment import Wheel
from fournines.errors import FourninesError

_TIMEOUT_S = 30.0
_MOST_PAGES = 20


class Vulnerability(NamedTuple):
    """One entry of the database, for one wheel."""

    wheel: Wheel
    id: str
    aliases: tuple[str, ...]
    summary: str


def vulnerabilities(url: str, wheels: Sequence[Wheel]) -> list[Vulnerability]:
    """Sends only names and versions. Raises ``FourninesError`` unless the whole answer arrives."""
    try:
        with httpx.Client(base_url=url, timeout=_TIMEOUT_S) as client:
            entries = []
            for wheel, name in _identifiers(client, wheels):
                entry = client.get(f"/v1/vulns/{quote(name, safe='')}").raise_for_status().json()
                summary = entry.get("summary") or entry.get("details", "").strip().partition("\n")[0]
                aliases = tuple(map(one_line, entry.get("aliases", ())))
                entries.append(Vulnerability(wheel, one_line(name), aliases, one_line(summary)))
            return entries
    except httpx.HTTPStatusError as problem:
        cause = f"it answered with status {problem.response.status_code}"
    except (httpx.HTTPError, httpx.InvalidURL) as problem:
        cause = str(problem) or type(problem).__name__
    except (ValueError, KeyError, TypeError, AttributeError):
        cause = "its answer is not that of OSV's API"
    raise FourninesError(f"could not ask OSV: {cause}")


def _identifiers(client: httpx.Client, wheels: Sequence[Wheel]) -> list[tuple[Wheel, str]]:
    identifiers: list[tuple[Wheel, str]] = []
    queries: dict[Wheel, dict[str, Any]] = {
        wheel: {"package": {"name": wheel.name, "ecosystem": "PyPI"}, "version": wheel.version}
        for wheel in wheels}
    for _ in range(_MOST_PAGES):
        answer = client.post("/v1/querybatch", json={"queries": [*queries.values()]}).raise_for_status()
        unfinished = {}
        for wheel, result in zip(queries, answer.json()["results"], strict=True):
            identifiers += [(wheel, entry["id"]) for entry in result.get("vulns", ())]
            if token := result.get("next_page_token"):
                unfinished[wheel] = {**queries[wheel], "page_token": token}
        if not unfinished:
            return identifiers
        queries = unfinished
    raise FourninesError(f"could not ask OSV: its answer has more than {_MOST_PAGES} pages")
