"""Leave out files that no program of the cluster reads, and record why."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from fournines.audit.cloud import Cloud, File, Skipped, Unread
from fournines.audit.formats import project_of
from fournines.audit.layouts import container_of, inner_path
from fournines.audit.recognise import is_recognisable, resembles

_ONE_PER_NODE = ("haproxy", "keepalived", "rabbitmq", "memcached", "proxysql")
_TEMPLATED = ("haproxy", "keepalived", "corosync", "drbd", "my-cnf", "rabbitmq", "crm")
_TEMPLATE = re.compile(r"""^[^#!"'\n]*?(?:\{%.{1,500}?%\}|\{\{[ \w.-]{1,200}[|\[(}]|<%[= -])""", re.MULTILINE)
_GENERATOR = re.compile(r"^(?:namespace *= *[a-z_]+\.[\w.]+|output_file *=.*sample.*)\s*$", re.MULTILINE)
_REVISION = re.compile(r"(/var/snap/[^/]+)/x?([0-9]{1,9})")
_PACEMAKER = ("cib", "crm", "pcs")   # in order of preference


def without_unused(cloud: Cloud, declared: Collection[str] = ()) -> Cloud:
    """Move unused files to ``skipped`` and templates to ``unread``.

    ``declared`` are the files whose format the user stated. They are not taken for templates or foreign.
    """
    doubted = [file for file in cloud.files if file.shown not in declared]
    templates = {file.shown for file in doubted
                 if file.kind in _TEMPLATED and _TEMPLATE.search(file.text or "")}
    reasons = {file.shown: f"its name suggests {file.kind}, but its content is something else"
               for file in doubted if file.shown not in templates and _is_foreign(file)}
    reasons |= {file.shown: "it is input for oslo-config-generator" for file in doubted
                if file.kind == "oslo" and _GENERATOR.search(file.text or "")
                and re.search(r"^\[(?!DEFAULT\])", file.text or "", re.MULTILINE) is None}
    of_nodes = {(file.kind, file.text): file for file in reversed(cloud.files) if not file.loose}
    reasons |= {file.shown: f"it is a copy of {of_nodes[file.kind, file.text].shown}" for file in doubted
                if file.loose and file.text and (file.kind, file.text) in of_nodes}
    by_node: dict[str, list[File]] = {}
    for file in cloud.files:
        if file.shown not in reasons and file.shown not in templates:
            by_node.setdefault(file.node, []).append(file)
    for files in by_node.values():
        for find in (_old_revisions, _host_copies, _pacemaker_copies):
            reasons |= {file.shown: why for file, why in find([each for each in files
                                                               if each.shown not in reasons])}
    return replace(
        cloud, files=tuple(file for file in cloud.files
                           if file.shown not in reasons and file.shown not in templates),
        unread=(*cloud.unread, *(Unread(shown, "it is a template", "audit the rendered file")
                                 for shown in sorted(templates))),
        skipped=(*cloud.skipped, *(Skipped(shown, why) for shown, why in reasons.items())))


def _is_foreign(file: File) -> bool:
    """Whether a file fails to parse, is outside its program's directory, and shows no sign of its kind."""
    if not file.problems or file.text is None or resembles(file.text.replace("\r", "\n"), file.kind):
        return False
    if file.path.startswith("/sos_commands/"):   # the command printed an error message
        return file.kind in _PACEMAKER
    directory, _, name = inner_path(file.path).rpartition("/")
    if file.kind == "oslo":
        project = project_of(file.path)
        main = name.startswith(project) and directory.endswith(f"/{project}")
        return not main and re.search(r"^\[[\w.:-]+\]", file.text, re.MULTILINE) is None
    home = "pacemaker" if file.kind in _PACEMAKER else file.kind.partition("-")[0]
    return (is_recognisable(file.kind) and file.kind != "horizon" and directory not in ("", "/etc")
            and f"/{home}" not in directory)


def _old_revisions(files: Sequence[File]) -> Iterator[tuple[File, str]]:
    """A snap keeps the data of its earlier revisions."""
    found = [(file, match) for file in files if (match := _REVISION.fullmatch(container_of(file.path)))]
    newest: dict[str, int] = {}
    for _, match in found:
        newest[match[1]] = max(newest.get(match[1], 0), int(match[2]))
    for file, match in found:
        if int(match[2]) < newest[match[1]]:
            yield file, f"the snap has the newer revision {newest[match[1]]}"


def _host_copies(files: Sequence[File]) -> Iterator[tuple[File, str]]:
    """The host's files of a program that runs in a container are the package's defaults."""
    def role(file: File) -> str:
        program = file.kind.partition("-")[0]
        return program if program in _ONE_PER_NODE else inner_path(file.path) if file.kind == "oslo" else ""

    contained = {role(file): container_of(file.path) for file in files if container_of(file.path)}
    for file in files:
        if role(file) and role(file) in contained and not container_of(file.path):
            yield file, f"the program runs from {contained[role(file)]}"


def _pacemaker_copies(files: Sequence[File]) -> Iterator[tuple[File, str]]:
    """A report has Pacemaker's configuration several times. The XML is the most complete."""
    def saved(file: File) -> bool:
        return file.path.startswith("/sos_commands/")

    found = sorted((file for file in files if file.kind in _PACEMAKER and not file.empty),
                   key=lambda file: (saved(file) and bool(file.problems), _PACEMAKER.index(file.kind),
                                     saved(file)))
    for file in found[1:]:
        if file.kind != found[0].kind or saved(file):
            yield file, f"Pacemaker's configuration was read from {found[0].shown}"
