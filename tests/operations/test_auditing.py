"""The audit as a Python function."""

from __future__ import annotations

from fournines.operations.auditing import audit


def test_a_server_without_a_health_check_is_found(tmp_path):
    file = tmp_path / "haproxy.cfg"
    file.write_text("listen web\n bind :80\n server a 10.0.0.1:80\n server b 10.0.0.2:80 check\n")
    found = audit(file)
    assert [each.place.line for each in found.open if each.rule.id == "HAP001"] == [3]
