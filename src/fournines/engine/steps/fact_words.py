"""Words for facts, made from their names: ``database.state.serving`` is "database state reports serving".

Digests, and long lists of entries, are not spelled out. They match the configuration or they do not.
"""

from __future__ import annotations

import re
from collections.abc import Sequence

from fournines.blueprint.node_names import name_list
from fournines.blueprint.predicate import Fact, Test, in_words

MANY = 3   # entries of one probe are summarized
_DIGEST = re.compile(r"[0-9a-f]{12}", re.IGNORECASE)


def subject(*names: str) -> str:
    """A probe's name, and a field's, as words."""
    return " ".join(re.sub(r"\.(?!(service|socket|timer)$)|_", " ", name) for name in names if name)


def _verb(of: str, singular: str, plural: str) -> str:
    return f"{of} {plural if _is_plural(of) else singular}"


def _is_plural(words: str) -> bool:
    return words.endswith("s") and not words.endswith(("ss", "us"))


def is_flag(fact: Fact) -> bool:
    """Whether it compares with true or false."""
    return fact.test is Test.EQ and isinstance(fact.desired, bool)


def flag(fact: Fact, value: bool) -> str:
    """That a flag has this value."""
    if not fact.field:
        return f"the {subject(fact.probe)} check {'passes' if value else 'fails'}"
    verbs = ("reports", "report") if value else ("does not report", "do not report")
    return f'{_verb(subject(fact.probe), *verbs)} "{subject(fact.field)}"'


def expected(fact: Fact) -> str:
    """That the fact holds."""
    if is_flag(fact):
        return flag(fact, bool(fact.desired))
    test = fact.test.value
    plural = "contain" if fact.test is Test.HAS else test.replace("is", "are", 1)
    return f"{_verb(subject(fact.probe, fact.field), test, plural)} {in_words(fact.desired)}"


def contradicted(fact: Fact, seen: object) -> str:
    """That the fact does not hold, with the value that was seen."""
    if is_flag(fact):
        return flag(fact, not fact.desired)
    what = subject(fact.probe, fact.field)
    if fact.test is Test.HAS:
        return f"{_verb(what, 'lacks', 'lack')} {in_words(fact.desired)}"
    desired = "" if fact.test is Test.NE else f", not{fact.test.value[2:]} {in_words(fact.desired)}"
    return f"{_verb(what, 'is', 'are')} {in_words(seen)}{desired}"


def missing(fact: Fact) -> str:
    """That the probe's answer has no entry for the fact."""
    return f"{_verb(subject(fact.probe, fact.field), 'is', 'are')} missing"


def summarized(facts: Sequence[Fact]) -> list[Fact]:
    """Those of one probe's facts that are not spelled out."""
    entries = [fact for fact in facts if _has_digest(fact) or fact.test is Test.HAS]
    return entries if len(entries) >= MANY or any(map(_has_digest, entries)) else []


def _has_digest(fact: Fact) -> bool:
    return fact.test is Test.EQ and isinstance(fact.desired, str) and bool(_DIGEST.search(fact.desired))


def summary(entries: Sequence[Fact], *, match: bool) -> str:
    """That these entries of one probe are as configured, or that they are not."""
    what, tables = subject(entries[0].probe), {fact.field.rpartition(".")[0] for fact in entries}
    if len(tables) == 1 and not _is_plural(what):
        what = subject(what, *tables)
    names = dict.fromkeys(fact.field.rpartition(".")[2] for fact in entries if fact.field)
    verbs = ("matches", "match") if match else ("differs from", "differ from")
    return f"{_verb(what, *verbs)} the configuration" + (f" ({name_list(names)})" if names else "")
