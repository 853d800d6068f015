"""What could not be audited. With these rules, no finding means that a file was read and understood."""

from __future__ import annotations

from fournines.audit.cloud import Cloud, File
from fournines.audit.rule import RULES, Effect, Hit, Hits, rule
from fournines.audit.rules.keywords import refused_keywords
from fournines.audit.systems import galera
from fournines.audit.systems.corosync import memberships
from fournines.findings import Place, Severity

_NEVER_EMPTY = ("haproxy", "keepalived", "corosync", "cib", "crm", "pcs", "proxysql", "proxysql-yaml")


@rule("AUD001", Severity.WARNING, Effect.UNKNOWN, "A file could not be read",
      consequence="No rule has checked it, so its faults are unknown.",
      fix="run the audit as a user who can read it, or on a copy that includes it",
      source="docs/how-to/test/audit-a-cluster.md")
def unreadable(cloud: Cloud) -> Hits:
    for unread in cloud.unread:
        yield Hit(Place(unread.shown), f"could not be read: {unread.why}", fix=unread.remedy)


@rule("AUD002", Severity.ERROR, Effect.OUTAGE, "A line that its program refuses",
      consequence="Most programs refuse the whole file at their next start, which may follow a failure. The "
                  "others ignore the line.",
      fix="correct or remove the line; the rest of the file was audited without it",
      source="each program's own parser; haproxy -c", errata=("E043", "E067", "E103", "E137"))
def not_understood(cloud: Cloud) -> Hits:
    for file in cloud.files:
        for problem in file.problems:
            what = f"not understood as {problem.format_name}: {problem.what}"
            if file.kind == "pcs":   # pcs printed it, so the cluster is not at fault
                yield Hit(file.at(problem.line), what, Severity.INFO, "audit the output of pcs cluster cib")
            else:
                yield Hit(file.at(problem.line), what)
    yield from refused_keywords(cloud)


@rule("AUD003", Severity.WARNING, Effect.UNKNOWN, "An ignore comment or accept entry has no effect",
      consequence="A finding that seems to be accepted is not.",
      fix="write: # fournines: ignore HAP003 because REASON, on the line itself or above it",
      source="docs/how-to/test/audit-a-cluster.md")
def accepts_nothing(cloud: Cloud) -> Hits:
    for file in cloud.files:
        for ignore in file.ignores:
            if not ignore.reason:
                yield Hit(file.at(ignore.line), "the ignore comment gives no reason, so it has no effect")
            for name in ignore.rules:
                if name not in RULES:
                    yield Hit(file.at(ignore.line), f"there is no rule {name} to be ignored")
    for each in cloud.accepted:
        if each.rule not in RULES:
            yield Hit(each.at, f"there is no rule {each.rule} to be accepted",
                      fix="correct the rule id under audit.accept")


@rule("AUD004", Severity.INFO, Effect.UNKNOWN, "An included file was not audited",
      consequence="Its settings are unknown, so missing options are not reported.",
      fix="audit the node's whole directory tree",
      source="MariaDB Knowledge Base, Configuring MariaDB with Option Files")
def missing_include(cloud: Cloud) -> Hits:
    for server in galera.servers(cloud):
        for missing in server.missing:
            yield Hit(missing.at, f"includes {missing.path}, where no file was found")


@rule("AUD005", Severity.INFO, Effect.UNKNOWN, "Configuration of a program that is not started",
      consequence="They were skipped: a package's defaults say nothing about the cluster.",
      fix="remove the package, or start the program if it should run", source="systemctl(1), show")
def asleep(cloud: Cloud) -> Hits:
    of: dict[tuple[str, str], list[File]] = {}
    for each in cloud.asleep:
        of.setdefault((each.file.node, each.program), []).append(each.file)
    for (_, program), files in of.items():
        more = f", with {len(files) - 1} more of its files" if len(files) > 1 else ""
        yield Hit(files[0].at(), f"neither systemd nor Pacemaker starts {program} on any node: this file was "
                                 f"skipped{more}")


@rule("AUD006", Severity.WARNING, Effect.UNKNOWN, "A configuration file is empty",
      consequence="Nothing in it could be audited. If the node has the same file, its program does nothing.",
      fix="check whether the copy failed or the file was truncated on the node",
      source="docs/how-to/test/audit-a-cluster.md")
def empty_file(cloud: Cloud) -> Hits:
    filled = {(file.node, file.kind) for file in cloud.files if not file.empty}
    for file in cloud.files:
        if file.kind in _NEVER_EMPTY and (file.node, file.kind) not in filled:
            yield Hit(file.at(), "the file is empty, or has only comments")


@rule("AUD007", Severity.INFO, Effect.UNKNOWN, "Corosync was audited without Pacemaker's configuration",
      consequence="Fencing, resources and constraints were not checked.",
      fix="if the cluster runs Pacemaker, add its configuration: cibadmin --query > cib.xml",
      source="cibadmin(8)")
def no_cib(cloud: Cloud) -> Hits:
    if not any(file.kind in ("cib", "crm", "pcs") for file in cloud.files):
        for membership in memberships(cloud)[:1]:
            yield Hit(membership.file.at(), "no CIB is among the files, so fencing and resources were not "
                                            "audited")
