"""Load a cluster file into frozen values, or refuse it with all its problems.

``document.py`` tracks positions, pydantic validates single values, and ``rules/`` validates their
combinations.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache
from ipaddress import IPv4Address
from pathlib import Path as FilePath
from typing import Any, cast

from pydantic import ValidationError

from fournines.bounded import read_limited
from fournines.cluster import second_site
from fournines.cluster.config.combinations import combination_errors
from fournines.cluster.config.names import structure_errors
from fournines.cluster.config.policies import read_policies
from fournines.cluster.config.rules import config_errors
from fournines.cluster.config.values import options_from
from fournines.cluster.defaults import EDITION, Choices, at, completed
from fournines.cluster.document import Data, Document, Path, Problem, read_document, setting_name
from fournines.cluster.draft import Draft, draft_of
from fournines.cluster.notation import Wrong, one_line, parse_override
from fournines.cluster.rules import broken_rules
from fournines.cluster.rules.groups import group_errors, options_of_member, with_group_settings
from fournines.cluster.rules.interfaces import interface_errors
from fournines.cluster.rules.tls import tls_errors
from fournines.cluster.rules.usage import usage_errors
from fournines.cluster.schema import (
    USUAL_DOMAINS,
    ClusterFile,
    GroupSection,
    NodeSection,
    ReachSection,
    defaults_of,
    file_model,
    is_network_address,
    layers_model,
    schema,
)
from fournines.cluster.specs import Specs
from fournines.cluster.spelling import respelled, unwritable_settings
from fournines.cluster.timers.derive import BY_NAME, derive
from fournines.cluster.timers.overrides import ALIASES, read_overrides
from fournines.cluster.tls.settings import CertificateFiles, Stage, Tls
from fournines.cluster.topology import (
    FIRST,
    ROLES,
    SECOND,
    Cluster,
    DrillRules,
    Network,
    Node,
    Reach,
    Recovery,
    Sites,
    Vip,
    Wheels,
)
from fournines.cluster.wheels import wheel_errors, with_files_in
from fournines.cluster.wording import problems_of
from fournines.distros import platform_of
from fournines.errors import ClusterFileError
from fournines.findings import Finding, Place, Severity, worst_first
from fournines.limits import YAML_BYTES


def load(path: FilePath, specs: Mapping[str, type],
         edition_of: Callable[[str], int] = lambda name: EDITION) -> Cluster:
    """Load the cluster file. ``specs`` maps each layer name to the frozen dataclass of its settings.
    ``edition_of`` gives the edition of the defaults for the cluster of a name. Of two sites, it
    returns the primary.

    Raises ``ClusterFileError`` with every problem, in file order. Usage rules and timers are checked only if
    everything else is valid."""
    document = read_document(_content(path))
    if document.problems and document.data is None:
        raise _refusal(path, document, document.problems)
    edition = cache(lambda: edition_of(str(at(document.data, "cluster"))))
    first = _site(path, document, specs, edition, FIRST)
    if (section := first.settings.second_site) is None:
        return first.cluster
    second = _site(path, document, specs, edition, SECOND)
    sites = Sites(FIRST, section.primary, section.max_lag, {FIRST: first.cluster, SECOND: second.cluster})
    if problems := list(second_site.errors(sites)):
        raise _refusal(path, document, problems)
    return sites.cluster_of(sites.primary)


def _site(path: FilePath, document: Document, specs: Mapping[str, type], edition: Callable[[], int],
          site: str) -> Version:
    def refusal(problems: Iterable[Problem]) -> ClusterFileError:
        if site == SECOND:
            problems = [second_site.relocated(document.data, each) for each in problems]
        return _refusal(path, document, problems)

    written = document.data if site == FIRST else second_site.data_of(document.data)
    data, choices = _completed(written, specs, edition)
    model, wrong_values = _validated(data, specs)
    if wrong_values:   # only then, because building the schema is slow
        data = respelled(data, schema(specs))
        model, wrong_values = _validated(data, specs)
    if of_groups := [*(each for each in wrong_values if each.path[:1] == ("groups",)), *group_errors(data)]:
        raise refusal([*document.problems, *of_groups])   # each member would repeat them
    reported = {problem.path for problem in wrong_values}
    wrong_values += [problem for problem in unwritable_settings(data) if problem.path not in reported]
    draft = draft_of(data, _sound_layers(data, specs, wrong_values))
    problems = [*document.problems,
                *_without_echoes(document, [*wrong_values, *draft.problems, *broken_rules(draft),
                                            *_wrong_overrides(data)])]
    if problems or model is None:
        raise refusal(problems)
    cluster = _cluster(model, draft, choices)
    cluster = replace(cluster, wheels=with_files_in(path.parent, cluster.wheels),
                      layers=_with_images_in(path.parent, cluster.layers))
    if refused := [*usage_errors(cluster), *tls_errors(cluster)] or _wrong_certificates(cluster, path):
        raise refusal(refused)
    policies, unread = read_policies(cluster, model.policies, path.parent)
    if refused := [*interface_errors(cluster), *config_errors(cluster), *wheel_errors(cluster), *unread]:
        raise refusal(refused)
    if refused := [*structure_errors(cluster), *combination_errors(cluster)]:
        raise refusal(refused)
    cluster = replace(cluster, policies=policies)
    try:
        derive(cluster)
    except ClusterFileError as impossible:
        raise refusal(map(_timer_problem, impossible.findings)) from None
    return Version(model, cluster)


@dataclass(frozen=True, slots=True)
class Version:
    """One site of a cluster file. From ``version_of``, ``cluster`` has no policies and no ``sites``."""

    settings: ClusterFile
    cluster: Cluster


def version_of(content: bytes, specs: Mapping[str, type], edition: int = EDITION, *,
               second: bool = False) -> Version | None:
    """Read a file that was valid when it was applied, or its ``second`` site. None if this version of
    Fournines cannot."""
    written = read_document(content).data
    if second and at(written, second_site.KEY) is None:
        return None
    data, choices = _completed(second_site.data_of(written) if second else written, specs, lambda: edition)
    if (model := _validated(data, specs)[0]) is None:
        data = respelled(data, schema(specs))
        model = _validated(data, specs)[0]
    if model is None:
        return None
    return Version(model, _cluster(model, draft_of(data, _sound_layers(data, specs, ())), choices))


def places_of(path: FilePath, findings: Sequence[Finding]) -> list[Place]:
    """Where each finding is in the file. Layers and warnings name only a setting, such as ``layers.ovn``."""
    placed = all(isinstance(each.where, Place) for each in findings)
    document = Document(None) if placed else read_document(_content(path))
    settings = {setting_name(each): each for each in document.values}
    return [each.where if isinstance(each.where, Place) else
            Place(str(path), *document.position(Problem(_path_of(each, settings), "", "", at_key=True)))
            for each in findings]


def _path_of(finding: Finding, settings: Mapping[str, Path]) -> Path:
    """The finding's setting, or the nearest around it that is written. If the summary names one of the
    settings inside, that one. A finding about the cluster as a whole is at ``nodes``."""
    name = str(finding.where)
    while name not in settings and (shorter := re.sub(r"[.\[][^.\[]*$", "", name)) != name:
        name = shorter
    if name not in settings:
        return ("nodes",)
    inside = (f"{name}.{word}" for word in re.findall(r"\w+", finding.summary) if name == finding.where)
    return settings[next((each for each in inside if each in settings and name != "layers"), name)]


def _with_images_in(folder: FilePath, layers: Mapping[str, Any]) -> Mapping[str, object]:
    """With the path of each public image taken as relative to the folder."""
    if not Specs(layers).api.images:
        return layers
    images = {name: replace(image, path=str(folder.absolute() / image.path)) if image.path else image
              for name, image in layers["api"].images.items()}
    return {**layers, "api": replace(layers["api"], images=images)}


def _wrong_certificates(cluster: Cluster, path: FilePath) -> list[Problem]:
    if not cluster.tls.own:
        return []
    from fournines.cluster.tls import own  # imported late: it loads slowly

    return list(own.errors(cluster, path.resolve().parent))


def _content(path: FilePath) -> bytes:
    try:
        return read_limited(path, YAML_BYTES)
    except FileNotFoundError:
        what, instead = "there is no such file", "give the path of a cluster file"
    except IsADirectoryError:
        what, instead = "this is a directory", "give the path of a cluster file in it"
    except (OSError, ValueError) as error:   # ValueError: a path with a NUL byte
        what = f"the file cannot be read ({getattr(error, 'strerror', None) or error})"
        instead = "check the path and its permissions"
    raise ClusterFileError([Finding(Severity.ERROR, what, instead, where=Place(str(path)))])


def _completed(written: Data, specs: Mapping[str, type], edition: Callable[[], int]) -> tuple[Data, Choices]:
    data, choices = completed(_with_settings(written), defaults_of(specs), edition)
    return with_group_settings(data), choices


def _with_settings(data: Data) -> Data:
    """Replace empty layer settings (``host:``) and an empty ``tls:`` by ``{}``, the defaults."""
    if isinstance(data, dict) and data.get("tls", {}) is None:
        data = {**data, "tls": {}}
    if not isinstance(data, dict) or not isinstance(data.get("layers"), dict):
        return data
    named = cast("dict[str, Data]", data["layers"])
    return {**data, "layers": {name: {} if value is None else value for name, value in named.items()}}


def _only_settings(data: Data) -> Data:
    """Leave out the nodes' addresses in networks that are named like a setting. A validator of the model
    cannot do this: it would pass Python values on, and strict mode refuses a list for a tuple."""
    if not isinstance(data, dict) or not isinstance(nodes := data.get("nodes"), list):
        return data
    return {**data, "nodes": [_without_addresses(node) for node in nodes]}


def _without_addresses(node: Data) -> Data:
    if not isinstance(node, dict):
        return node
    return {key: value for key, value in node.items() if not is_network_address(key, value)}


def _validated(data: Data, specs: Mapping[str, type]) -> tuple[ClusterFile | None, list[Problem]]:
    """Validate strictly as JSON, so that no value is coerced to another type."""
    try:
        return file_model(specs).model_validate_json(json.dumps(_only_settings(data)), strict=True), []
    except ValidationError as error:
        described = schema(specs)
        return None, problems_of(error.errors(), data, described)


def _sound_layers(data: Data, specs: Mapping[str, type],
                  wrong: Iterable[Problem]) -> dict[str, object | None]:
    """The settings of each known layer in the file, or None if they are invalid."""
    named = data.get("layers") if isinstance(data, dict) else None
    if not isinstance(named, dict):
        return {}
    broken = {problem.path[1] for problem in wrong if problem.path[:1] == ("layers",) and problem.path[1:]}
    sound = {name: value for name, value in named.items() if name in specs and name not in broken}
    settings = layers_model(specs).model_validate_json(json.dumps(sound), strict=True) if sound else None
    return {name: getattr(settings, name) if name in sound else None for name in named if name in specs}


def _wrong_overrides(data: Data) -> list[Problem]:
    """Overrides of unknown timers, and values that the component does not accept."""
    section = data.get("overrides") if isinstance(data, dict) else None
    written = {}
    for name, value in section.items() if isinstance(section, dict) else ():
        with suppress(Wrong):   # reported as a wrong value
            written[name] = parse_override(value)
    return [_timer_problem(finding) for finding in read_overrides(written, BY_NAME)[1]]


def _timer_problem(finding: Finding) -> Problem:
    """Turn a finding at ``overrides.tcp.retries2`` into a problem whose line can be looked up."""
    return Problem(tuple(str(finding.where).split(".", 1)), finding.summary, finding.remedy)


def _without_echoes(document: Document, problems: Iterable[Problem]) -> list[Problem]:
    """Drop problems that follow from others, such as a setting that is missing because it is misspelt."""
    problems = list(problems)
    unread = {problem.path for problem in document.problems if problem.path}
    meant = {(*problem.path[:-1], problem.meant) for problem in problems if problem.meant}
    return [problem for problem in problems if problem.path not in unread and problem.path not in meant]


def _refusal(path: FilePath, document: Document, problems: Iterable[Problem]) -> ClusterFileError:
    explained = {document.position(problem)[0] for problem in document.pasted}
    problems = [*document.pasted, *(each for each in problems if document.position(each)[0] not in explained)]
    findings = [Finding(Severity.ERROR, one_line(problem.what), one_line(problem.instead),
                        where=Place(str(path), *document.position(problem))) for problem in problems]
    return ClusterFileError(worst_first(dict.fromkeys(findings)))


def _cluster(model: ClusterFile, draft: Draft, choices: Choices) -> Cluster:
    networks = {name: Network(name, section.cidr, section.switch or "", section.gateway,
                              section.interface or "", section.routed)
                for name, section in model.networks.items()}
    vips = {name: Vip(name, vip.address, next(key for key in networks if vip.address in networks[key].cidr),
                      vip.fqdn or "") for name, vip in (model.vips or {}).items()}
    return Cluster(
        name=model.cluster, release=model.release,
        distro=model.distro or platform_of(model.release).distribution.name,
        recovery=Recovery(model.recovery.recover_within, model.recovery.lose_acknowledged_writes),
        networks=networks, vips=vips,
        nodes=tuple(_node(section, drafted.addresses, model.groups)
                    for section, drafted in zip(model.nodes, draft.nodes, strict=True)),
        layers=draft.layers, config=options_from(model.config), tls=_tls(model),
        overrides={ALIASES.get(name, name): value for name, value in (model.overrides or {}).items()},
        availability=model.availability.seconds() if model.availability is not None else {},
        drills=model.drills.rules() if model.drills is not None else DrillRules(),
        accepted=model.audit.accept if model.audit is not None else {},
        wheels=model.wheels.settings() if model.wheels is not None else Wheels(), groups=tuple(model.groups),
        aggregates=tuple(name for name, group in model.groups.items() if group.aggregate),
        accepted_risks=model.accept_risks, choices=choices)


def _tls(model: ClusterFile) -> Tls:
    section = model.tls
    if section is None:
        return Tls()
    stage = Stage.REQUIRE if section.plain_text == "refuse" else Stage.USE
    supported = platform_of(model.release).release.backend_tls
    backends = supported if section.backends is None else section.backends
    given = {"public": section.public, "internal": section.internal}
    return Tls(stage, stage if backends else Stage.OFF,
               {name: CertificateFiles(own.certificate, own.key, own.ca or "")
                for name, own in given.items() if own})


def _node(section: NodeSection, addresses: Mapping[str, IPv4Address],
          groups: Mapping[str, GroupSection]) -> Node:
    usual = {kind: getattr(section, kind) for kind in USUAL_DOMAINS}
    domains = {kind: value for kind, value in usual.items() if value is not None} | section.domains
    name, dot, _ = section.name.partition(".")
    return Node(name, addresses, domains, section.arbitrator, _reach(section.reach or ReachSection()),
                tuple(role for role in ROLES if role in section.roles), options_of_member(section, groups),
                section.interfaces, section.name if dot else "", section.groups)


def _reach(section: ReachSection) -> Reach:
    return Reach(section.host or "", section.user or "", section.port or 0)
