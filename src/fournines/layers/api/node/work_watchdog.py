#!/usr/bin/python3
"""Keep new work away from dead controllers, and settle the work that they left.

    work_watchdog.py SETTINGS         watch until stopped
    work_watchdog.py SETTINGS HOST    settle the work of a controller that is being removed or replaced

A daemon acknowledges a message before it works on it. If it dies, no other daemon takes the work over, and
the resource keeps a state in which its owner can neither use nor delete it.

A controller is dead once all its daemons have missed heartbeats that other daemons did record, and it does
not answer a connection. A daemon that crashes and starts again cleans up what it had claimed, and the
watchdog of its own node settles the rest. That watchdog also settles what its daemons could not record during
an outage of the database. A deletion of a volume that no daemon claims is resumed at any time.

The watchdog uses this node's database member, so it does nothing without quorum. Every survivor runs it, and
each change is conditional, so it does not matter who is first.

Installed as /usr/lib/fournines/work_watchdog.py. The services' descriptions give the queries and rules.
"""

from __future__ import annotations

import json
import socket
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pymysql

sys.path.append("/usr/lib/fournines/python")   # see shipped_library.py
from fournines.layers.node import heat_stacks
from fournines.layers.node.crashes import Crash, Crashes
from fournines.layers.node.database_outages import Outages
from fournines.layers.node.heartbeats import Heartbeats
from fournines.layers.node.rbd_watchers import is_unused

POLL_S, CONNECT_S, COMMAND_S = 5.0, 3.0, 300.0
FAILOVER = timedelta(seconds=60)   # after a last heartbeat, in which further work may be lost
CLEANUP_AGAIN_S = 60.0
ONE_RUN_S = 75.0   # the rules wait for up to a minute without a change
SETTLE_POLLS = 36   # three minutes with a database, for rules that wait for one another
UNAVAILABLE_BACKUP_HOSTS = ("SELECT host FROM cinder.services WHERE deleted = 0"
                            " AND `binary` = 'cinder-backup'"
                            " AND (disabled = 1 OR updated_at < UTC_TIMESTAMP() - INTERVAL 30 SECOND)")
CLAIMED_BY_HOST = ("SELECT w.resource_id, s.host, v.host FROM cinder.workers w"
                   " JOIN cinder.services s ON s.id = w.service_id"
                   " LEFT JOIN cinder.volumes v ON v.id = w.resource_id"
                   " AND v.status IN ('creating', 'downloading')"
                   " WHERE SUBSTRING_INDEX(s.host, '@', 1) = %(host)s")
CLAIMED_BEFORE = f"{CLAIMED_BY_HOST} AND w.updated_at <= %(until)s"
DELETION_POLLS = 6   # between two checks for unclaimed deletions
UNCLAIMED_DELETIONS = ("SELECT v.id FROM cinder.workers w JOIN cinder.volumes v ON v.id = w.resource_id"
                       " WHERE w.service_id IS NULL AND w.status = 'deleting' AND v.status = 'deleting'"
                       " AND EXISTS (SELECT 1 FROM cinder.services s"
                       " WHERE s.updated_at > UTC_TIMESTAMP() - INTERVAL 30 SECOND"
                       " AND COALESCE(s.cluster_name, s.host)"
                       " = SUBSTRING_INDEX(COALESCE(v.cluster_name, v.host), '#', 1))"
                       " ORDER BY w.updated_at LIMIT 20")
CHANGED_BEFORE = "COALESCE(t.updated_at, t.created_at) <= %(until)s"


@dataclass(frozen=True)
class Settings:
    """The content of the settings file."""

    node: str
    controllers: dict[str, str]
    """Their addresses, by name."""
    port: int
    """A port that the firewall opens between controllers."""
    database: dict[str, Any]
    """The arguments of ``pymysql.connect``."""
    database_vip: str
    """Where the daemons reach Galera. Empty for an active-passive database."""
    database_port: int
    dead_s: int
    heartbeats: list[str]
    rules: list[dict[str, Any]]
    """The fields of each ``description.Rule``."""
    rbd: dict[str, list[str]]
    """For each of Cinder's back ends in Ceph, the start of an rbd command for its pool."""
    cinder_work: list[str]
    """The command that runs cinder_work.py. Empty without Cinder."""
    divert_unit: str
    """The template of the unit that keeps backups away from a host. Empty without backups."""
    diverters: list[str]
    """The first of these that takes backups itself starts that unit."""
    has_heat: bool
    marker: str
    """A file that exists unless the watchdog was stopped cleanly."""


def answers(address: str, port: int) -> bool:
    """Whether the host is there. A refused connection is an answer."""
    try:
        socket.create_connection((address, port), CONNECT_S).close()
    except ConnectionRefusedError:
        pass
    except OSError:
        return False
    return True


class Watchdog:
    """The state between two polls."""

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self._heartbeats = Heartbeats()
        self._engines = heat_stacks.Engines()
        units = sorted({unit for rule in settings.rules for unit in rule["lost_with"]})
        self._crashes = Crashes(tuple(units), Path(settings.marker))
        self._polls_left: dict[Crash, int] = {}
        self.outages = Outages(settings.database_vip, settings.database_port)
        self._outage_ended: datetime | None = None
        self._outage_polls_left = 0
        self._cleaned_at: dict[str, float] = {}
        self._polls = 0
        self._unclaimed: set[str] = set()
        self._logged: set[str] = set()

    def query(self, sql: str, arguments: dict[str, Any] | None = None) -> Sequence[tuple[Any, ...]]:
        """The rows of a SELECT, or for an UPDATE one empty row for each that changed. Raises MySQLError."""
        timeout_s = heat_stacks.SQL_TIMEOUT_S
        connection = pymysql.connect(**self._settings.database, autocommit=True,
                                     connect_timeout=timeout_s, read_timeout=timeout_s)
        with connection, connection.cursor() as cursor:
            changed = cursor.execute(sql, arguments)
            return cursor.fetchall() if cursor.description else [()] * changed

    def log_once(self, text: str) -> None:
        """For a state that lasts for many polls."""
        if text not in self._logged:
            self._logged.add(text)
            print(text, flush=True)

    def silences(self) -> dict[str, tuple[int, datetime]]:
        """For each host: for how long all its daemons have been silent, and their last heartbeat."""
        rows = [row for sql in self._settings.heartbeats for row in self.query(sql)]
        self._heartbeats.observe({daemon: (beat, interval_s) for daemon, _, beat, interval_s in rows})
        silent_s, by_host = self._heartbeats.silent_s(), dict[str, tuple[int, datetime]]()
        for daemon, host, _, _ in rows:
            if (beat := self._heartbeats.latest[daemon]) is not None:
                shortest_s, last = by_host.get(host, (silent_s[daemon], beat))
                by_host[host] = min(shortest_s, silent_s[daemon]), max(last, beat)
        return by_host

    def poll(self) -> None:
        """Read the heartbeats, and act on them."""
        settings = self._settings
        first_s = min((rule["after_s"] for rule in settings.rules), default=settings.dead_s)
        self._settle_crashes()
        self._settle_outage()
        is_quiet = not self._polls_left and not self._outage_polls_left
        if settings.divert_unit:
            self._divert_backups()
        for host, (silent_s, last_beat) in self.silences().items():
            address = settings.controllers.get(host)
            if address and silent_s >= first_s and not answers(address, settings.port):
                is_quiet = False
                self.log_once(f"{host} has recorded no heartbeat since {last_beat} UTC, and does not answer")
                self.settle(host, silent_s, last_beat)
        if settings.has_heat:
            heat_stacks.fail_abandoned({**settings.database, "database": "heat"}, self._engines)
        self._polls += 1
        if settings.cinder_work and self._polls % DELETION_POLLS == 0:
            self.resume_deletions()
        if is_quiet:
            self._logged.clear()

    def resume_deletions(self) -> None:
        """Act on those that the last check saw too. cinder-volume takes a lock before it claims a deletion,
        so one error of its connection to etcd loses the request."""
        unclaimed = {volume for (volume,) in self.query(UNCLAIMED_DELETIONS)}
        overdue = sorted(unclaimed & self._unclaimed)
        self._unclaimed = unclaimed.difference(overdue)
        for volume in overdue:
            print(f"no daemon has claimed the deletion of volume {volume}: Cinder resumes it", flush=True)
        if overdue:
            self.run((*self._settings.cinder_work, "resume", *overdue))

    def _settle_crashes(self) -> None:
        for crash in self._crashes.poll():
            print(f"{crash.what}: settling what was lost at {crash.at:%H:%M:%S} UTC", flush=True)
            self._polls_left[crash] = SETTLE_POLLS
        for crash in list(self._polls_left):
            for rule in self._settings.rules:
                if set(rule["lost_with"]) & set(crash.units):
                    self._apply(rule, {"until": crash.at + FAILOVER}, crash.what)
            self._polls_left[crash] -= 1
            if not self._polls_left[crash]:
                del self._polls_left[crash]

    def _settle_outage(self) -> None:
        """Apply the rules for a dead controller to this one, for what has not moved since the outage."""
        cause = "this node had no database"
        if ended := self.outages.take_ended():
            print(f"{cause} until {ended:%H:%M:%S} UTC: settling what has not moved since", flush=True)
            self._outage_ended, self._outage_polls_left = ended, SETTLE_POLLS
        if not self._outage_polls_left:
            return
        arguments = {"host": self._settings.node, "until": self._outage_ended}
        self._clean_up_in_cinder(CLAIMED_BEFORE, arguments, cause, "up")
        for rule in self._settings.rules:
            self._apply({**rule, "condition": f"{rule['condition']} AND {CHANGED_BEFORE}"}, arguments, cause)
        self._outage_polls_left -= 1

    def _divert_backups(self) -> None:
        """The unit is harmless for a live host, and ends by itself once that takes backups again."""
        settings = self._settings
        unavailable = [host for (host,) in self.query(UNAVAILABLE_BACKUP_HOSTS)]
        if next((host for host in settings.diverters if host not in unavailable), "") == settings.node:
            for host in set(unavailable) & set(settings.controllers):
                self.run(("systemctl", "start", "--no-block", settings.divert_unit.format(host)))

    def settle(self, host: str, silent_s: int, last_beat: datetime) -> None:
        """Apply the rules that are due."""
        arguments, cause = {"host": host, "until": last_beat + FAILOVER}, f"{host} is dead"
        if silent_s >= self._settings.dead_s:
            self._clean_up_in_cinder(CLAIMED_BY_HOST, arguments, cause, "down")
        for rule in self._settings.rules:
            if silent_s >= rule["after_s"]:
                self._apply(rule, arguments, cause)

    def _apply(self, rule: dict[str, Any], arguments: dict[str, Any], cause: str) -> None:
        table, key, condition = rule["table"], rule["key"], rule["condition"]
        location = "t.host" if rule["writes_volume"] else "NULL"
        select = f"SELECT t.{key}, {location} FROM {table} t WHERE {condition}"
        update = f"UPDATE {table} t SET {rule['change']} WHERE t.{key} = %(key)s AND {condition}"
        for resource, place in self.query(select, arguments):
            if self._is_fenced(resource, place) and self.query(update, {**arguments, "key": resource}):
                print(f"{cause}: {rule['name']} {resource}: {rule['outcome']}", flush=True)

    def _is_fenced(self, volume: str, place: str | None) -> bool:
        """Cinder marks a volume as available if it cannot delete it because a client has it open. A volume
        that a cut-off controller still writes must therefore not become deletable."""
        if not place or is_unused(self._settings.rbd, place, volume):
            return True
        self.log_once(f"volume {volume} may still be open in Ceph, so it is left alone for now")
        return False

    def _clean_up_in_cinder(self, select: str, arguments: dict[str, Any], cause: str, state: str) -> None:
        """``state`` is the one that Cinder must list for the host's daemon: up or down."""
        host = arguments["host"]
        is_recent = time.monotonic() < self._cleaned_at.get(host, -CLEANUP_AGAIN_S) + CLEANUP_AGAIN_S
        if is_recent or not self._settings.cinder_work:
            return
        rows = self.query(select, arguments)
        claims = [f"{service}:{resource}" for resource, service, place in rows
                  if self._is_fenced(resource, place)]
        if claims:
            self._cleaned_at[host] = time.monotonic()
            for claim in claims:
                print(f"{cause}: Cinder cleans up {claim.partition(':')[2]}", flush=True)
            self.run((*self._settings.cinder_work, "cleanup", state, *claims))

    def run(self, argv: Sequence[str]) -> None:
        """Run a command, and log if it fails."""
        try:
            subprocess.run(argv, check=True, stdin=subprocess.DEVNULL, timeout=COMMAND_S)
        except (OSError, subprocess.SubprocessError) as error:
            self.log_once(str(error))


def settle_departed(watchdog: Watchdog, settings: Settings, host: str) -> None:
    """The operation has made sure that the host's daemons no longer run."""
    silence = watchdog.silences().get(host)
    if silence is None:
        return
    if settings.divert_unit:
        watchdog.run(("systemctl", "start", settings.divert_unit.format(host)))
    end = time.monotonic() + ONE_RUN_S
    while time.monotonic() < end:
        time.sleep(POLL_S)
        watchdog.settle(host, settings.dead_s, silence[1])


def main(settings: str, host: str = "") -> None:
    """Watch until stopped. A lasting database error is logged once."""
    loaded = Settings(**json.loads(Path(settings).read_text(encoding="utf-8")))
    watchdog = Watchdog(loaded)
    if host:
        settle_departed(watchdog, loaded, host)
        return
    while True:
        try:
            watchdog.poll()
        except pymysql.MySQLError as error:
            watchdog.log_once(f"cannot use this node's database: {error}")
            watchdog.outages.observe(member_works=False)
        else:
            watchdog.outages.observe(member_works=True)
        time.sleep(POLL_S)


if __name__ == "__main__":
    main(*sys.argv[1:])
