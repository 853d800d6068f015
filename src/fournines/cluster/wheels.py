"""The section ``wheels`` of a cluster file, for a release that is installed from a lock."""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Annotated

from packaging.utils import InvalidWheelFilename, parse_wheel_filename
from packaging.version import InvalidVersion, Version
from pydantic import BaseModel, ConfigDict, Field, PlainValidator, WithJsonSchema

from fournines.cluster.changes.impact import Harmless
from fournines.cluster.document import Problem
from fournines.cluster.notation import Wrong, shown
from fournines.cluster.topology import Cluster, Wheels
from fournines.cluster.wording import proposal
from fournines.distros.environment import Wheel

URL_PATTERN = r"^https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?(/[\w.~+%/-]*)?$"
PIN_PATTERN = r"^([0-9][0-9a-z.+]*|[^\x00-\x1f]+\.whl) sha256:([0-9a-f]{64})$"
_EXAMPLE = f"33.0.3 sha256:{'0123456789abcdef' * 4}"


def _index(value: object) -> str:
    if isinstance(value, str) and "@" in value:
        raise Wrong("has a login in its URL", "remove it, and put it in ~/.netrc, where pip reads it")
    if not isinstance(value, str) or not re.fullmatch(URL_PATTERN, value, re.ASCII):
        raise Wrong(f"is {shown(value)}", "write a URL such as https://mirror.example.org/simple")
    return value


def _pin(value: object) -> str:
    if not isinstance(value, str) or not re.fullmatch(PIN_PATTERN, value):
        raise Wrong(f"is {shown(value)}", "write the version or the path of a .whl file, a space, and "
                                          "sha256: with the 64 digits of the wheel's hash")
    try:
        Version(_wheel("", value).version)
    except InvalidWheelFilename:
        raise Wrong("names a file whose name is not a wheel's",
                    "keep the name that it was built with, such as nova-33.0.3-py3-none-any.whl") from None
    except InvalidVersion:
        raise Wrong("has no valid version", "write one such as 33.0.3") from None
    return value


def _wheel(name: str, pin: str) -> Wheel:
    source, _, sha256 = pin.rpartition(" sha256:")
    if source.endswith(".whl"):
        return Wheel(name, str(parse_wheel_filename(Path(source).name)[1]), sha256, source)
    return Wheel(name, source, sha256)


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
        description="By project, a wheel that replaces the lock's: its version, or the path of its file "
                    "relative to the cluster file, and its hash.")

    def settings(self) -> Wheels:
        """As a cluster holds them."""
        return Wheels(self.index or "", tuple(_wheel(name, pin) for name, pin in self.pins.items()))


def with_files_in(folder: Path, wheels: Wheels) -> Wheels:
    """With the path of each pinned file taken as relative to the folder."""
    pins = (pin._replace(file=str(folder.absolute() / pin.file)) if pin.file else pin for pin in wheels.pins)
    return replace(wheels, pins=tuple(pins))


def wheel_errors(cluster: Cluster) -> Iterator[Problem]:
    """A pin replaces one wheel, and nothing checks its dependencies. A service must stay in its series,
    because an apply would migrate its database to the other release."""
    environment = cluster.platform.release.environment
    if environment is None:
        if cluster.wheels != Wheels():
            yield Problem(("wheels",), f"release {cluster.release} is installed from Debian's packages",
                          "remove wheels", at_key=True)
        return
    for pin in cluster.wheels.pins:
        name, version = pin.name, pin.version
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
        elif pin.file and (problem := _wrong_file(pin)):
            yield Problem(path, *problem)


def _wrong_file(pin: Wheel) -> tuple[str, str] | None:
    """A missing file is no error yet: the cache or the nodes may have the wheel."""
    file = Path(pin.file)
    project = parse_wheel_filename(file.name)[0]
    if project != pin.name:
        return f"{file.name} is a wheel of {project}, not of {pin.name}", f"write it under {project}"
    try:
        if not file.is_file():
            return None
        with file.open("rb") as content:
            sha256 = hashlib.file_digest(content, "sha256").hexdigest()
    except OSError as problem:
        return f"{file} cannot be read ({problem.strerror})", "check its path and its permissions"
    if sha256 != pin.sha256:
        return (f"{file.name} does not have the expected hash, but sha256:{sha256}",
                "write that hash if you have rebuilt the file. Otherwise it was altered: do not use it")
    return None


def wheel_warnings(cluster: Cluster) -> Iterator[Problem]:
    """Pins that take fixes away, or that upstream has not tested with the release."""
    environment = cluster.platform.release.environment
    if environment is None:
        return
    for pin in cluster.wheels.pins:
        path, locked = ("wheels", "pins", pin.name), environment.locked[pin.name][0].version
        series = environment.series_of(pin.name, locked)
        if Version(pin.version) < Version(locked):
            yield Problem(path, f"{pin.name} {pin.version} is older than the lock's {locked}, and may lack "
                                "security fixes", "remove the pin")
        elif pin.name not in environment.series and not _is_of_series(pin.version, series):
            yield Problem(path, f"{pin.name} {pin.version} does not belong to release {cluster.release}, "
                                f"which has {locked}", f"write a version {series}.*, or test it in a lab")


def _is_of_series(version: str, series: str) -> bool:
    return f"{Version(version).base_version}.".startswith(f"{series}.")
