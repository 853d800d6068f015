"""Check the options under ``config`` against the option lists of the services' packages."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from difflib import get_close_matches

from fournines.cluster.config.values import is_name, section_of
from fournines.cluster.document import Path, Problem
from fournines.cluster.topology import COMPUTE, CONTROLLER, Cluster, Node, ServiceOption
from fournines.cluster.wording import proposal
from fournines.distros.options import GONE, Options, login, named, options_of, release_bit

ON_COMPUTES = ("nova", "neutron", "ceilometer")
_SECRET_NAME = re.compile(
    r"(.*_)?(password|secret|secret_id|secret_key|access_key|api_key|token|token_id|encryption_key)|"
    r"fixed_key|hmac_keys|kek|(swift_store|backup_swift|backup_s3_sse_customer)_key|synology_one_time_pass")
_URL_WITH_PASSWORD = re.compile(r"://[^/\s:@]*:[^/\s@]+@")
_NOT_A_SECRET = ("", "true", "false")   # such as inject_password
_VARIABLE = re.compile(r"\$\{?(\w+)")
_STORE_LISTS = ("enabled_backends", "config_source")   # each names sections of the operator's own
_OWN_SECTIONS = {"cinder": ("ceph",), "glance": ("ceph",)}


def services_of(cluster: Cluster) -> tuple[str, ...]:
    """The projects that the cluster runs: ``ceilometer`` for the service ``ceilometer-central``."""
    return tuple(name.partition("-")[0] for name in cluster.specs.api.services)


def placed(cluster: Cluster) -> Iterator[tuple[Path, Node | None, ServiceOption]]:
    """Each option with its path in the file, and its node if it is a node's own or a group's."""
    for option in cluster.config:
        yield ("config", option.service, option.section, option.name), None, option
    for index, node in enumerate(cluster.nodes):
        for option in node.config:
            owner: Path = ("groups", option.group) if option.group else ("nodes", index)
            yield (*owner, "config", option.service, option.section, option.name), node, option


def config_errors(cluster: Cluster) -> Iterator[Problem]:
    """Options that no service would read, and secrets in plain text. No message shows a value."""
    seen = set()
    for path, node, option in placed(cluster):
        key = (node and node.name, option.service, section_of(option.section), option.name)
        if key in seen:
            yield Problem(path, f"{option} is written twice", "write it once", at_key=True)
        elif problem := (_misplaced(cluster, path, node, option) or _unread(cluster, path, node, option)
                         or _wrong_value(path, option)):
            yield problem
        seen.add(key)


def options_of_pins(cluster: Cluster) -> Iterator[Problem]:
    """Warnings about the options that are accepted only because a pinned version may add them."""
    for path, node, option in placed(cluster):
        pins = _pins_that_may_add(cluster, option)
        if pins and (problem := _unknown(cluster, path, node, option)):
            guess = f"{problem.instead} Otherwise, " if problem.instead.endswith("?") else ""
            yield Problem(path, f"without pins, {problem.what}; it is written for {', '.join(pins)}",
                          f"{guess}if a pinned version has it, write {{unchecked: VALUE}}")


def _unread(cluster: Cluster, path: Path, node: Node | None, option: ServiceOption) -> Problem | None:
    return None if _pins_that_may_add(cluster, option) else _unknown(cluster, path, node, option)


def _pins_that_may_add(cluster: Cluster, option: ServiceOption) -> list[str]:
    """The lists of options are those of the lock. No pin brings an option's former name back."""
    release = cluster.platform.release
    if release.environment is None or not release.environment.pins:
        return []
    if option.name in options_of(option.service, release.options).moved.get(section_of(option.section), ()):
        return []
    environment = release.environment
    wheels = environment.wheels(environment.parts_of(option.service))
    return [f"{wheel.name} {wheel.version}" for wheel in wheels
            if wheel.sha256 != environment.locked[wheel.name][0].sha256]


def _misplaced(cluster: Cluster, path: Path, node: Node | None, option: ServiceOption) -> Problem | None:
    service = option.service
    if service not in services_of(cluster):
        return Problem(path[:-2], f"config names {service}, which is not a service of layer api",
                       proposal(service, list(services_of(cluster))), at_key=True)
    if service == "swift":
        return Problem(path[:-2], "config cannot set options of swift, which does not use oslo.config",
                       "remove them; layer swift has the settings of the rings", at_key=True)
    if service == "horizon":
        return Problem(path[:-2], "config names horizon, whose settings are Python and have no sections",
                       "put them in a file in /etc/openstack-dashboard/local_settings.d on each controller",
                       at_key=True)
    if node and not (node.has(CONTROLLER) or (node.has(COMPUTE) and service in ON_COMPUTES)):
        return Problem(path[:-2], f"{service} does not run on node {node.name}",
                       "move the options to a controller, or to config at the top of the file", at_key=True)
    if not (is_name(option.section.replace(":", "_")) and is_name(option.name)):
        return Problem(path, f"{option} is not the name of an option",
                       "write letters, digits and _ . : - in the names of sections and options", at_key=True)
    if option.name == "connection" and section_of(option.section).endswith(("database", ":sqlalchemy")):
        return Problem(path, f"{option} cannot be changed, because apply creates and migrates that database",
                       "remove it; fournines import-secrets sets the password", at_key=True)
    return None


def _unknown(cluster: Cluster, path: Path, node: Node | None, option: ServiceOption) -> Problem | None:
    if option.value.unchecked:
        return None
    service, section, name = option.service, section_of(option.section), option.name
    listed = cluster.platform.release.options
    options, bit = options_of(service, listed), release_bit(listed)
    known = [each for each, bits in options.known.get(section, {}).items() if bits & bit]
    siblings = [each for each in (*cluster.config, *(node.config if node else ())) if each.service == service]
    backends = cluster.specs.api.volume_backends if service == "cinder" else ()
    if section in (*_own_sections(service, siblings), *backends):
        known = [*options.names, *login()]
    elif not known:
        near = get_close_matches(section, list(options.known), 1, 0.75)
        return Problem(path[:-1], f"{service} {cluster.release} has no section [{option.section}]",
                       f"did you mean {near[0]}?" if near and near[0] != section else
                       "correct it, or write each value of a plugin's section as {unchecked: VALUE}",
                       at_key=True)
    elif "auth_type" in known or section == "service_user":
        known += login()
    if name in known:
        return None
    return Problem(path, f"{service} {cluster.release} has no option {name} in [{option.section}]",
                   _instead(options, section, name, known, bit), at_key=True)


def _own_sections(service: str, options: Sequence[ServiceOption]) -> set[str]:
    """The sections of storage backends, which take their names from ``enabled_backends``."""
    listed = (",".join(each.value.items) for each in options if each.name in _STORE_LISTS)
    return {*_OWN_SECTIONS.get(service, ()),
            *(word.partition(":")[0].strip().lower() for text in listed for word in text.split(","))}


def _instead(options: Options, section: str, name: str, known: Sequence[str], bit: int) -> str:
    moved = options.moved.get(section, {}).get(name)
    if moved and options.known.get(section_of(moved.section), {}).get(moved.name, 0) & bit:
        return f"write its new name, {moved.name} in [{moved.section}]"
    if name in GONE:
        return GONE[name]
    if bits := options.known.get(section, {}).get(name):
        return f"remove it; it exists in {named(bits)}"
    if elsewhere := [each for each in options.sections_of(name) if options.known[each][name] & bit]:
        return f"it belongs in [{'] or ['.join(elsewhere[:3])}]"
    near = get_close_matches(name, known, 1, 0.75)
    return f"did you mean {near[0]}?" if near else "for a plugin's option, write {unchecked: VALUE}"


def _wrong_value(path: Path, option: ServiceOption) -> Problem | None:
    texts = [text for text in option.value.items if text.lower() not in _NOT_A_SECRET]
    if (texts and _SECRET_NAME.fullmatch(option.name)) or any(map(_URL_WITH_PASSWORD.search, texts)):
        return Problem(path, f"{option} is a secret, which must not be in the cluster file",
                       "write {secret: NAME}, and store config.NAME with fournines import-secrets")
    for variable in (name for text in texts for name in _VARIABLE.findall(text)):
        if variable in options_of(option.service).names:
            return Problem(path, f"{option} refers to ${variable}, but values are written literally",
                           f"write the value of {variable} in its place")
    return None
