"""Read and validate the oslo.policy files that ``policies`` names."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from pathlib import Path

from fournines.bounded import read_limited
from fournines.cluster.config.rules import services_of
from fournines.cluster.document import Problem, read_document
from fournines.cluster.notation import Wrong
from fournines.cluster.topology import Cluster
from fournines.cluster.wording import proposal
from fournines.limits import YAML_BYTES

_WITHOUT_API = ("ceilometer", "horizon")
_CHECK = re.compile(r"[@!]|[^:\s]+:\S*")


def read_policies(cluster: Cluster, files: Mapping[str, str],
                  directory: Path) -> tuple[dict[str, dict[str, str]], list[Problem]]:
    """Each service's rules by name, and the problems. Paths in ``files`` are relative to ``directory``."""
    services = [name for name in services_of(cluster) if name not in _WITHOUT_API]
    policies, problems = {}, []
    for service, file in files.items():
        if service == "swift":
            problems.append(Problem(("policies", service), "policies names swift, which does not use "
                                    "oslo.policy", "remove it, and use container ACLs", at_key=True))
            continue
        if service not in services:
            problems.append(Problem(("policies", service), f"policies names {service}, which is not an API "
                                    "of layer api", proposal(service, services), at_key=True))
            continue
        try:
            policies[service] = _rules(directory / file)
        except Wrong as wrong:
            problems.append(Problem(("policies", service), f"{file}{wrong.what}", wrong.instead))
    return policies, problems


def _rules(path: Path) -> dict[str, str]:
    try:
        document = read_document(read_limited(path, YAML_BYTES))
    except (OSError, ValueError) as error:
        raise Wrong(f" cannot be read: {getattr(error, 'strerror', None) or error}",
                    "write its path relative to the cluster file") from None
    remedy = 'write a YAML or JSON file with lines such as "os_compute_api:servers:create": "role:member"'
    for problem in document.problems:
        raise Wrong(f":{document.position(problem)[0]}: {problem.what}", remedy)
    if not isinstance(document.data, dict):
        raise Wrong(" has no policy rules", remedy)
    for name, rule in document.data.items():
        if not isinstance(rule, str) or not is_rule(rule):
            raise Wrong(f":{document.keys[name,][0]}: oslo.policy cannot parse the rule {name}, and would "
                        "deny all users",
                        "write checks such as role:admin, with and, or, not and parentheses")
    return {name: str(rule) for name, rule in document.data.items()}


def is_rule(rule: str) -> bool:
    """Whether the text follows the grammar of oslo_policy/_parser.py. The empty rule allows all users."""
    depth, wants_check = 0, True
    for part in _tokens(rule):
        if wants_check and part in ("(", "not"):
            depth += part == "("
        elif wants_check and _CHECK.fullmatch(part):
            wants_check = False
        elif not wants_check and part in ("and", "or"):
            wants_check = True
        elif not wants_check and part == ")" and depth:
            depth -= 1
        else:
            return False
    return not rule or not (depth or wants_check)


def _tokens(rule: str) -> Iterator[str]:
    """Only parentheses at the ends of a word group checks, so ``%(project_id)s`` stays whole."""
    for word in rule.split():
        opened = word.lstrip("(")
        inner = opened.rstrip(")")
        yield from "(" * (len(word) - len(opened))
        yield from [inner.lower()] if inner else ()
        yield from ")" * (len(opened) - len(inner))
