"""The settings of the backup layer in the cluster file."""

from __future__ import annotations

import re
from dataclasses import dataclass

from fournines.cluster.changes.impact import REMOVED, Harmless, disruptive
from fournines.cluster.defaults import Default, has_layer
from fournines.cluster.notation import Wrong, shown

_DIRECTORY = "/var/backups/fournines"
_DAY_MINUTES = 24 * 60
_ENDED = disruptive("no more backups are taken", case=REMOVED)


@dataclass(frozen=True, slots=True)
class BackupSpec:
    """Scheduled backups, by default in every cluster with a database. Each controller writes a complete
    archive, signed, and encrypted for the operator's identity.

    at: times of day in UTC, such as "02:30". nodes: the controllers that take backups, by default all.
    directory: where they are written. keep: how many archives of each controller are kept, there and on each
    node of copy_to. images: whether they hold the files of the layer images. copy_to: the nodes that store a
    copy, which are not controllers; without copy, by default two in different racks. copy: a program and its
    arguments, which copy a new archive off the controllers; {} stands for its path. warn_after_hours: the age
    of the last backup at which verify warns, by default one and a half times the longest interval."""

    CHANGES = _ENDED
    DEFAULTS = (Default(("layers", "backup"),
                        lambda data: {} if has_layer(data, "database") or has_layer(data, "api") else None,
                        "the controllers store daily backups, and so do two other nodes"),)

    at: Harmless[tuple[str, ...]] = ("02:30",)
    nodes: Harmless[tuple[str, ...]] = ()
    directory: Harmless[str] = _DIRECTORY
    keep: Harmless[int] = 7
    images: Harmless[bool] = True
    copy_to: Harmless[tuple[str, ...]] = ()
    copy: Harmless[tuple[str, ...]] = ()
    warn_after_hours: Harmless[int] = 0

    def __post_init__(self) -> None:
        if not self.at:
            raise Wrong("has no time under at", 'write at: ["02:30"]')
        for each in self.at:
            if not re.fullmatch(r"([01][0-9]|2[0-3]):[0-5][0-9]", each):
                raise Wrong(f"has {shown(each)} under at", 'write a time of day from "00:00" to "23:59"')
        if not re.fullmatch(r"(/[A-Za-z0-9_][A-Za-z0-9_.-]*)+", self.directory):
            raise Wrong(f"has directory {shown(self.directory)}",
                        "write an absolute path of letters, digits and . _ -, such as /var/backups/fournines")
        if self.keep < 1:
            raise Wrong(f"has keep {self.keep}", "write 1 or more")
        if self.copy and "{}" not in self.copy[1:]:
            raise Wrong("has no {} among the arguments of copy",
                        'write it where the archive belongs: [rsync, "{}", "vault:backups/"]')
        if self.warn_after_hours and self.warn_after_hours * 60 <= self._longest_gap_minutes:
            raise Wrong(f"has warn_after_hours {self.warn_after_hours}, which passes between two backups",
                        f"write {self._longest_gap_minutes // 60 + 1} or more, or add times under at")

    @property
    def _longest_gap_minutes(self) -> int:
        times = sorted(int(each[:2]) * 60 + int(each[3:]) for each in self.at)
        return max(later - earlier for earlier, later in
                   zip(times, (*times[1:], times[0] + _DAY_MINUTES), strict=True))

    @property
    def names_a_place(self) -> bool:
        """Besides the cluster's nodes. Only a controller can tell which file system ``directory`` is on."""
        return bool(self.copy) or self.directory != _DIRECTORY

    @property
    def max_age_hours(self) -> float:
        """The age at which ``verify`` warns."""
        return self.warn_after_hours or round(self._longest_gap_minutes / 40, 1)
