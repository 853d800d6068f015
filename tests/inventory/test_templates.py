"""Templates have the value that Jinja gives them, or none. Nothing in them is run."""

from __future__ import annotations

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from fournines.inventory.variables import Tagged, Variables, defaults

VALUES = {"n": 7, "on": "yes", "off": "no", "empty": "", "ports": ["e0", "e{{ n }}"],
          "ips": {"h": "10.0.0.1"},
          "host": "h", "loop": "{{ loop }}", "db_password": "x", "sealed": Tagged(),
          "big0": "x" * 99, **{f"big{n + 1}": f"{{{{ big{n} }}}}" * 9 for n in range(9)}}


def expand(template):
    return Variables(defaults(VALUES), set()).expand(template)


@pytest.mark.parametrize(("template", "value"), [
    ("10.{{ n }}.0.1", "10.7.0.1"), ("{{ on | bool and not off | bool }}", "True"),
    ("br{{ ports[1] }}", "bre7"),
    ("{{ ips[host] }}", "10.0.0.1"), ("{{ ips.h ~ '/24' }}", "10.0.0.1/24"),
    ("{{ ports | join(',') }}", "e0,e7"),
    ("{{ 'a' if n == 7 else 'b' }}", "a"), ("{{ n != '7' }}", "True"),
    ("{{ empty | default('d', true) }}", "d"),
    ("{{ empty | default('d') }}", ""), ("{% if off | bool %}a{% elif n %}b{% else %}c{% endif %}", "b"),
    ("{% raw %}{{ n }}{% endraw %}", "7"), ("{{ ports | first | lower }}", "e0"),
])
def test_references_and_conditions_are_evaluated(template, value):
    assert expand(template) == value


@pytest.mark.parametrize("template", [
    "{{ lookup('env', 'HOME') }}", "{{ host.upper() }}", "{{ host.__class__ }}", "{{ 9 ** 9 ** 9 }}",
    "{{ loop }}",
    "{% for p in ports %}{{ p }}{% endfor %}", "{{ unknown | default(1) }}", "{{ n | site_filter }}",
    "{{ big9 }}",
    "{{ db_password }}", "{{ 'a' if sealed else 'b' }}", "{{ ports[2] }}", "{{ ports }}", "{{ n",
    "{{ " + "(" * 999,
])
def test_anything_else_has_no_value(template):
    assert expand(template) is None


@settings(derandomize=True, max_examples=150, deadline=None)
@given(st.lists(st.sampled_from([*VALUES, *"[]()|.~,", "==", "if", "else", "not", "'a'", "0", "int",
                                 "join"])))
def test_no_expression_raises(words):
    assert "{{" not in (expand(f"{{{{ {' '.join(words)} }}}}") or "")
