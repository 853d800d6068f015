"""input-limits.md: how large each input may be."""

from __future__ import annotations

import markdown
from markdown import table

from fournines import limits
from fournines.blueprint.requests import ReadTree
from fournines.cluster import notation, rules
from fournines.cluster.rules import addresses
from fournines.limits import size

_COLUMNS = ("what", "limit")


def page() -> str:
    """One section for each kind of input."""
    live = ReadTree((), "")
    return markdown.page(
        "Input limits",
        "Input past a limit is refused with a message that names the limit, and nothing is written.",
        "## YAML",
        "These apply to every YAML file: cluster files, policies, drill suites, imported secrets, "
        "`clouds.yaml`, and those that `init` and `audit` read. It may be UTF-8, or UTF-16 with a byte order "
        "mark. `clouds.yaml`, audited files and all other text must be UTF-8.",
        table(_COLUMNS, [
            ("file size", size(limits.YAML_BYTES)),
            ("nesting, and merges of merges", f"{limits.YAML_DEPTH} levels"),
            ("values, with aliases expanded", f"{limits.YAML_VALUES:,}"),
            ("characters, with aliases expanded", f"{limits.YAML_CHARACTERS:,}")]),
        "## Cluster file",
        table(_COLUMNS, [
            ("controllers", str(rules.MOST_CONTROLLERS)),
            ("VIPs with layer `loadbalancer`", str(addresses.MOST_VIPS)),
            ("routed subnets of a network", str(addresses.MOST_ROUTED)),
            ("names of nodes, networks and failure domains", "63 characters"),
            ("name of the cluster", f"63 characters, or {rules.GALERA_NAME} with Galera"),
            ("prefix length of a network", f"/{notation.SMALLEST_PREFIX} to /{notation.LARGEST_PREFIX}"),
            ("text in a layer's settings", "one line, without tabs; a few settings on Zed are not checked")]),
        "## `init --from-inventory`",
        table(_COLUMNS, [
            ("size of a file that is not YAML", size(limits.TEXT_BYTES)),
            ("files in a directory, with those below it", f"{limits.INVENTORY_FILES:,}"),
            ("hosts, in all and in one range", str(limits.INVENTORY_HOSTS)),
            ("groups", str(limits.INVENTORY_GROUPS)),
            ("hosts and their own variables, counted each time that they are named",
             f"{limits.INVENTORY_ENTRIES:,}"),
            ("variables, counted for every host that has them", f"{limits.INVENTORY_VARIABLES:,}")]),
        "## `audit`",
        "A file past a limit is left out and reported as [AUD001](audit-rules/AUD001.md). The others are "
        "still audited. A sign such as `=` counts as a word, and so does a comment line.",
        table(_COLUMNS, [
            ("one file", f"{size(limits.AUDIT_FILE_BYTES)}, {limits.AUDIT_FILE_LINES:,} lines and "
                         f"{limits.AUDIT_FILE_WORDS:,} words"),
            ("all local files", f"{size(limits.AUDIT_BYTES)} and {limits.AUDIT_WORDS:,} words"),
            ("one archive, unpacked", f"{size(limits.ARCHIVE_BYTES)} and {limits.ARCHIVE_MEMBERS:,} members"),
            ("the name and attributes of a member", size(limits.ARCHIVE_HEADER_BYTES)),
            ("the files of one live node", f"{size(live.most_bytes)} and {live.most_files:,} files")]),
        "## Other files",
        "Dumps, journals and the histories of drills are read piece by piece, and may have any size.",
        table(_COLUMNS, [
            ("an identity, key, certificate, password file, `ceph.conf`, keyring or list of tests",
             size(limits.TEXT_BYTES)),
            ("a saved plan, secret store, audit baseline, or JSON file in a run folder",
             size(limits.STORED_BYTES)),
            ("a line of a journal, or of a drill's history or samples", size(limits.STORED_LINE_BYTES)),
            ("the members of a backup",
             f"{limits.ARCHIVE_MEMBERS:,}, and {size(limits.BACKUP_FILES_BYTES)} besides the dumps"),
            ("the header of a backup", size(limits.AGE_HEADER_BYTES))]))
