"""Each collected outage is found by its rule, and the rule is silent once the cause is removed."""

from __future__ import annotations

import pytest

from fournines.findings import Severity

from . import OUTAGES
from .outage import audited

BY_NAME = {outage.name: outage for outage in OUTAGES}


@pytest.mark.parametrize("outage", OUTAGES, ids=lambda outage: outage.name)
def test_an_outage_is_found_and_its_correction_is_not(outage, tmp_path):
    broken = {verdict.rule.id for verdict in audited(outage.broken, tmp_path / "broken")}
    corrected = {verdict.rule.id for verdict in audited(outage.corrected, tmp_path / "corrected")}
    assert outage.rule in broken
    assert not {outage.rule, "AUD002"} & corrected


def test_names_are_unique():
    assert len(BY_NAME) == len(OUTAGES)


@pytest.mark.parametrize(("name", "severity"), [
    ("short-name-with-longname", Severity.ERROR),
    ("long-name-without-longname", Severity.WARNING),
    ("addresses-without-longname", Severity.INFO),   # the unit's environment may set USE_LONGNAME
    ("name-resolved-once", Severity.INFO),   # the names may be in /etc/hosts
    ("duplicate-server-names", Severity.WARNING),   # accepted before 3.3
    ("majority-of-two", Severity.WARNING),   # the peer is fenced
])
def test_severity_follows_what_is_known(name, severity, tmp_path):
    outage = BY_NAME[name]
    found = audited(outage.broken, tmp_path)
    assert {verdict.severity for verdict in found if verdict.rule.id == outage.rule} == {severity}
