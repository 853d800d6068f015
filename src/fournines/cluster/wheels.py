"""The section ``wheels`` of a cluster file, for a release that is installed from a lock."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field, PlainValidator, WithJsonSchema

from fournines.cluster.changes.impact import Harmless
from fournines.cluster.document import Problem
from fournines.cluster.notation import Wrong, shown
from fournines.cluster.topology import Cluster, Wheels
from fournines.cluster.wording import proposal
from fournines.distros.environment import Wheel

URL_PATTERN = r"^https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?(/[\w.~+%/-]*)?$"
PIN_PATTERN = r"^([0-9][0-9a-z.+]*) sha256:([0-9a-f]{64})$"
_EXAMPLE = f"33.0.3 sha256:{'0123456789abcdef' * 4}"


def _index(value: object) -> str:
    if isinstance(value, str) and "@" in value:
        raise Wrong("has a login in its URL", "remove it, and put it in ~/.netrc, where pip reads it")
    if not isinstance(value, str) or not re.fullmatch(URL_PATTERN, value, re.ASCII):
        raise Wrong(f"is {shown(value)}", "write a URL such as https://mirror.example.org/simple")
    return value


def _pin(value: object) -> str:
    if not isinstance(value, str) or not re.fullmatch(PIN_PATTERN, value):
        raise Wrong(f"is {shown(value)}", "write the version, a space, and sha256: with the 64 digits of the "
                                          "wheel's hash")
    return value


Index = Annotated[str, PlainValidator(_index), WithJsonSchema({"type": "string", "pattern": URL_PATTERN})]
Pin = Annotated[str, PlainValidator(_pin), WithJsonSchema({"type": "string", "pattern": PIN_PATTERN})]


class WheelsSection(BaseModel):
    """Where OpenStack's wheels come from. Only for a release that is installed from a lock."""

    model_config = ConfigDict(extra="forbid", frozen=True)

    index: Harmless[Index | None] = Field(
        default=None, examples=["https://mirror.example.org/simple"],
        description="The package index from which the workstation downloads. The default is pip's.")
    pins: Harmless[dict[str, Pin]] = Field(
        default={}, examples=[{"nova": _EXAMPLE}],
        description="By project, the version and hash of a wheel that replaces the lock's.")

    def settings(self) -> Wheels:
        """As a cluster holds them."""
        return Wheels(self.index or "",
                      tuple(Wheel(name, *pin.split(" sha256:")) for name, pin in self.pins.items()))


def wheel_errors(cluster: Cluster) -> Iterator[Problem]:
    """A pin replaces one wheel, and nothing checks its dependencies. So it must stay in its series."""
    environment = cluster.platform.release.environment
    if environment is None:
        if cluster.wheels != Wheels():
            yield Problem(("wheels",), f"release {cluster.release} is installed from Debian's packages",
                          "remove wheels", at_key=True)
        return
    for name, version, _ in cluster.wheels.pins:
        path, series = ("wheels", "pins", name), environment.series.get(name, "").partition("==")[2]
        if name in environment.borrowed:
            yield Problem(path, f"{name} comes from Debian's package, and cannot be pinned",
                          "remove it; fournines upgrade installs Debian's fixes", at_key=True)
        elif name not in environment.locked:
            yield Problem(path, f"the lock of release {cluster.release} has no project {shown(name)}",
                          proposal(name, list(environment.locked)), at_key=True)
        elif not version.startswith(series.removesuffix("*")):
            yield Problem(path, f"{name} {version} does not belong to release {cluster.release}",
                          f"write a version {series}")
