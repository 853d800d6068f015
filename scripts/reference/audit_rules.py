"""audit-rules.md: every rule of ``fournines audit``, and the errata of the HA Guide that they find."""

from __future__ import annotations

from collections.abc import Iterator

import markdown
from audit_rule import FOLDER
from example import ROOT
from markdown import code, table

import fournines.audit.rules  # noqa: F401  registers the rules
from fournines.audit.rule import RULES, Rule

SYSTEMS = {
    "HAP": "HAProxy", "KAD": "Keepalived", "GAL": "Galera", "RMQ": "RabbitMQ", "COR": "Corosync",
    "MEM": "memcached", "OSL": "OpenStack services", "SYS": "Consistency across nodes", "KEY": "Keystone",
    "GLA": "Glance",
    "CIN": "Cinder", "NEU": "Neutron", "NOV": "Nova", "PCM": "Pacemaker", "FEN": "Fencing", "DRB": "DRBD",
    "FSY": "File systems", "MAP": "Active-passive database", "OCF": "OpenStack resource agents",
    "DEP": "Dependencies", "TOP": "Topology", "TIM": "Timing",
    "SCR": "Scripts", "SEC": "Secrets", "AUD": "The audit itself",
}


def page() -> str:
    """A table for each system, then the HA Guide's errata."""
    return markdown.page(
        "Audit rules",
        f"The {len(RULES)} rules of `fournines audit`. Each links to a page with examples, and `fournines "
        "audit --explain HAP005` describes one in the terminal. A finding has its rule's severity, or "
        "`info` if the files do not show enough to be sure. Errata are mistakes in the OpenStack High "
        "Availability Guide of 2014.",
        *_systems(), "## The HA Guide", _about_the_guide(), _guide(), "### Not found", _not_found())


def _systems() -> Iterator[str]:
    for prefix, system in SYSTEMS.items():
        yield f"## {system}"
        yield table(("rule", "severity", "finding", "risk", "what to do", "source", "versions",
                     "errata"),
                    (_row(rule) for name, rule in sorted(RULES.items()) if name.startswith(prefix)))


def _row(rule: Rule) -> tuple[str, ...]:
    return (f"[{code(rule.id)}]({FOLDER}/{rule.id}.md)", rule.severity.value, rule.title,
            f"{rule.effect.label}: {rule.consequence}",
            rule.fix,
            rule.source, rule.versions, ", ".join(rule.errata))


def _about_the_guide() -> str:
    return ("`tests/guide` has the HA Guide's configuration and commands as files. A test checks that the "
            "audit finds these mistakes at these lines, and does not report the settings that are correct.")


def _guide() -> str:
    rows = (line.split() for line in (ROOT / "tests/guide/ERRATA").read_text(encoding="utf-8").splitlines())
    return table(("erratum", "rule", "finding", "lines of the HA Guide"), (
        (erratum, code(rule), RULES[rule].title, "missing setting" if lines == ["0"] else ", ".join(lines))
        for erratum, rule, *lines in rows))


def _not_found() -> str:
    rows = (ROOT / "tests/guide/NOT_FOUND").read_text(encoding="utf-8").splitlines()
    return "\n\n".join((
        "Mistakes that no rule finds, and that cause an outage, lose data, weaken security, or are "
        "contradictory or outdated. Omissions and mistakes of wording are not listed.",
        table(("erratum", "why"), (tuple(row.split(" ", 1)) for row in rows))))
