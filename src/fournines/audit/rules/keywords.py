"""Lines that parse, but that their program refuses: removed and misspelt keywords. Reported by AUD002."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping

from fournines.audit.cloud import Cloud
from fournines.audit.knowledge import keywords
from fournines.audit.knowledge.keywords import misspelling_of
from fournines.audit.rule import Hit, Hits
from fournines.audit.systems import galera
from fournines.audit.systems.haproxy import PROXY_KINDS, server_options
from fournines.audit.systems.versions import refused_since
from fournines.findings import Place, Severity
from fournines.formats import drbd, haproxy
from fournines.formats.document import numbered

_LONG_GONE = ("1.6", "2.0", "2.1")   # every maintained HAProxy is newer
_SECOND_WORDS = {"option": keywords.HAPROXY_OPTIONS, "timeout": keywords.HAPROXY_TIMEOUTS}
_SECTIONS = frozenset(("global", "defaults", *PROXY_KINDS))
_DRBD_TOP = ("global", "common", "resource", "include", "skip", "require-drbd-module-version-eq",
             *(f"require-drbd-module-version-{test}" for test in ("ne", "gt", "ge", "lt", "le")))
_CONFLICT = re.compile(r"(?:<{7}|>{7}) .*")
_REMOVED_FIX = "replace or remove it, then check the file with haproxy -c"


def refused_keywords(cloud: Cloud) -> Hits:
    """Find the keywords that HAProxy, drbdadm or the database server refuses."""
    for file in cloud.files:
        marked = ">>>>>>> " in (file.text or "") and file.kind not in ("shell", "sql")
        for number, line in numbered(file.text or "") if marked else ():
            if _CONFLICT.fullmatch(line):
                yield Hit(file.at(number), "this is the marker of a merge conflict",
                          fix="resolve the conflict")
    for file, document in cloud.documents(haproxy.Document):
        for section in document.sections:
            if section.kind in ("listen", "frontend") and ":" in "".join(section.arguments[1:2]):
                yield _removed(cloud, file.at(section.number), f"an address on the {section.kind} line",
                               "1.6", "a bind line")
            depth = 0   # of .if blocks, which often hold keywords for other versions
            for words, number in zip(section.lines, section.numbers, strict=True):
                depth += {".if": 1, ".endif": -1}.get(words[0], 0)
                if depth <= 0 and section.kind in _SECTIONS and not words[0].startswith((".", "$")):
                    yield from _haproxy(cloud, file.at(number), section.kind, words)
    for file, resources in cloud.documents(drbd.Document):
        for item in resources.items:
            if item.keyword not in _DRBD_TOP:
                yield Hit(file.at(item.line), "drbdadm expects global, common, resource or include here, so "
                                              "this section was not audited")
        for statement in _statements(resources.sections):
            yield from _misspelt(file.at(statement.line), "drbdadm", statement.keyword, keywords.DRBD)
    for server in galera.servers(cloud):
        for option in server.options:
            if not option.loose:
                yield from _misspelt(option.at, "the database server", option.name, keywords.WSREP)


def _haproxy(cloud: Cloud, at: Place, section: str, words: tuple[str, ...]) -> Hits:
    removed: Mapping[str, tuple[str, str]] = (
        keywords.HAPROXY_REMOVED_GLOBAL if section == "global" else keywords.HAPROXY_REMOVED)
    gone = next((name for name in (words[0], " ".join(words[:2])) if name in removed), None)
    if gone is not None:
        yield _removed(cloud, at, gone, *removed[gone])
    elif section == "global":
        yield from _misspelt(at, "HAProxy", words[0], keywords.HAPROXY_GLOBAL | _SECTIONS)
    elif words[0] in _SECOND_WORDS and len(words) > 1:
        yield from _unlisted(at, words[1], _SECOND_WORDS[words[0]])
    elif words[0] in ("server", "default-server"):
        for name in server_options(words[3 if words[0] == "server" else 1:]):
            yield from _misspelt(at, "HAProxy", name, keywords.HAPROXY_SERVER)
    elif words[0] not in keywords.HAPROXY_PROXY:
        yield from _unlisted(at, words[0], keywords.HAPROXY_PROXY | _SECTIONS)


def _removed(cloud: Cloud, at: Place, what: str, since: str, successor: str) -> Hit:
    severity = refused_since(cloud, "haproxy", at, since,
                             Severity.ERROR if since in _LONG_GONE else Severity.WARNING)
    instead = f"; its replacement is {successor}" if successor else ""
    return Hit(at, f"HAProxy {since} and later refuse {what}{instead}", severity, _REMOVED_FIX)


def _unlisted(at: Place, word: str, known: frozenset[str]) -> Hits:
    """A word that resembles no keyword is not quoted, because a stray line may be a secret."""
    if misspelling_of(word, known):
        yield from _misspelt(at, "HAProxy", word, known)
    elif word not in known:
        yield Hit(at, "the audit does not know this HAProxy keyword", Severity.INFO,
                  "check the file with haproxy -c")


def _misspelt(at: Place, program: str, word: str, known: frozenset[str]) -> Hits:
    meant = misspelling_of(word, known)
    if meant:
        yield Hit(at, f"{program} refuses the unknown keyword {word}; did you mean {meant}?",
                  fix="correct the spelling")


def _statements(sections: Iterable[drbd.Section]) -> Iterable[drbd.Statement]:
    for section in sections:
        if section.keyword != "skip":
            yield from section.statements
            yield from _statements(section.sections)
