"""What rotations choose among, and the state of password rotation, which the secret store keeps.

RabbitMQ and Keystone allow one password per user, and services restart one at a time. So each service has two
user names, such as ``glance`` and ``glance-alt``, and a rotation moves it from one to the other.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Self

SECRET = "rotation"  # noqa: S105 - its name in the secret store
SUFFIX = "-alt"


class Accounts(StrEnum):
    """A kind of account that services log in with."""

    DATABASE = "database"
    BROKER = "broker"
    KEYSTONE = "keystone"


class FixedAccounts(StrEnum):
    """Whose users keep their names when their passwords change."""

    DRILLS = "drills"
    GALERA = "galera"
    HEAT = "heat"
    TELEMETRY = "telemetry"


class CephKeys(StrEnum):
    """The groups in which Ceph's keys are rotated."""

    CLIENTS = "clients"
    DAEMONS = "daemons"
    INSTANCES = "instances"


class KeyOwner(StrEnum):
    """A service that encrypts rows in its database."""

    KEYSTONE = "keystone"
    BARBICAN = "barbican"
    HEAT = "heat"


class Stage(StrEnum):
    """How far a rotation is. A stage begins only when the one before has been applied to every node."""

    CREATE = "create"   # the new accounts exist, and services use the old ones
    SWITCH = "switch"   # services use the new accounts, and the old ones still work
    RETIRE = "retire"   # the old accounts are removed


@dataclass(frozen=True, slots=True)
class Login:
    """A user name and its password."""

    user: str
    password: str = field(repr=False)


@dataclass(frozen=True, slots=True)
class Rotation:
    """Accounts are identified by the name of their password in the store, which is always the one in use."""

    alternate: frozenset[str] = frozenset()
    """The accounts whose user name in use has the suffix."""
    stage: Stage | None = None
    """None between rotations."""
    other: Mapping[str, str] = field(default_factory=dict, repr=False)
    """For each account being rotated, the password not in use: the new one at first, then the old one."""

    def user(self, user: str, secret: str) -> str:
        """The user name in use."""
        return user + SUFFIX if secret in self.alternate else user

    def other_user(self, user: str, secret: str) -> str:
        """The user name not in use."""
        return user if secret in self.alternate else user + SUFFIX

    def second(self, user: str, secret: str) -> Login | None:
        """The login that servers must accept besides the one in use, if any."""
        if secret not in self.other or self.stage is Stage.RETIRE:
            return None
        return Login(self.other_user(user, secret), self.other[secret])

    def retired(self, user: str, secret: str) -> str:
        """The user that servers must remove now, or an empty string."""
        return self.other_user(user, secret) if secret in self.other and self.stage is Stage.RETIRE else ""

    def begun(self, passwords: Mapping[str, str]) -> Rotation:
        """The first stage of a rotation to these passwords."""
        return Rotation(self.alternate, Stage.CREATE, passwords)

    def advanced(self, secrets: Mapping[str, str]) -> tuple[Rotation, Mapping[str, str]]:
        """The next stage, and the secrets that change with it. Both must be stored in one write."""
        if self.stage is Stage.CREATE:
            old = {name: secrets[name] for name in self.other}
            return Rotation(self.alternate ^ frozenset(old), Stage.SWITCH, old), self.other
        if self.stage is Stage.SWITCH:
            return replace(self, stage=Stage.RETIRE), {}
        return Rotation(self.alternate), {}

    def as_json(self) -> str:
        """One JSON object, for the secret store."""
        return json.dumps({"alternate": sorted(self.alternate), "stage": self.stage, "other": {**self.other}})

    @classmethod
    def from_json(cls, text: str | None) -> Self:
        """Parse the output of ``as_json``. None is the state of a cluster that has never been rotated."""
        if text is None:
            return cls()
        said = json.loads(text)
        return cls(frozenset(said["alternate"]), said["stage"] and Stage(said["stage"]), said["other"])
