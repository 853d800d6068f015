"""The settings of the flavors and public images that a cloud offers to its tenants."""

from __future__ import annotations

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Annotated, Literal, TypeAlias

from fournines.cluster.changes.impact import Harmless, disruptive
from fournines.cluster.notation import Wrong, shown

_SIZE = disruptive("Nova cannot change the size of the existing flavor",
                   "choose another name, or run openstack flavor delete first")
_GROUP = disruptive("the flavor keeps the property that names a former group", "run openstack flavor unset")
_CONTENT = disruptive("the existing image stays as it is",
                      "choose another name, or rename it first with openstack image set --name")
_URL = r"https?://[A-Za-z0-9][A-Za-z0-9.-]*(:[0-9]{1,5})?/[!-~]*"
_CHECKSUM = r"sha256:[0-9a-fA-F]{64}|sha512:[0-9a-fA-F]{128}"
_LARGEST = (1 << 31) - 1   # in Nova's database
_SET_BY_APPLY = ("name", "visibility", "disk_format", "container_format", "os_hidden")

Properties: TypeAlias = Mapping[str, str | bool | int]


def property_text(value: str | bool | int) -> str:
    """Nova and Glance keep properties as text."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def _check_properties(properties: Properties) -> None:
    for name, value in properties.items():
        if not re.fullmatch(r"[A-Za-z0-9_:.-]{1,255}", name) or len(str(value)) > 255:
            raise Wrong(f"has the property {shown(name)}", "write letters, digits and _:.- in its name, "
                                                           "and at most 255 characters as its value")


@dataclass(frozen=True, slots=True)
class Flavor:
    """A public flavor.

    vcpus: the number of virtual CPUs. ram_mib: the memory. disk_gib: the root disk. With 0, instances boot
    from a volume. properties: its extra specs, such as hw:cpu_policy. group: the group of nodes on which its
    instances run, which must be an aggregate.
    """

    vcpus: Annotated[int, _SIZE]
    ram_mib: Annotated[int, _SIZE]
    disk_gib: Annotated[int, _SIZE]
    properties: Harmless[Properties] = field(default_factory=dict)
    group: Annotated[str, _GROUP] = ""

    def __post_init__(self) -> None:
        for key, least in (("vcpus", 1), ("ram_mib", 1), ("disk_gib", 0)):
            if not least <= getattr(self, key) <= _LARGEST:
                raise Wrong(f"has {key} {getattr(self, key)}", f"write {least} to {_LARGEST}")
        _check_properties(self.properties)


@dataclass(frozen=True, slots=True)
class Image:
    """A public image. With Ceph, it is converted to raw.

    checksum: the digest of the file, as sha256:DIGEST or sha512:DIGEST. url: where a controller downloads it.
    path: a file to send instead, relative to the cluster file. format: the format of the file.
    properties: its properties in Glance, such as os_distro or min_disk.
    """

    checksum: Annotated[str, _CONTENT]
    url: Harmless[str] = ""
    path: Harmless[str] = ""
    format: Annotated[Literal["qcow2", "raw"], _CONTENT] = "qcow2"
    properties: Annotated[Properties, _CONTENT] = field(default_factory=dict)

    def __post_init__(self) -> None:
        if bool(self.url) == bool(self.path):
            raise Wrong("has both url and path" if self.url else "has no url and no path",
                        "write one of them")
        if self.url and not re.fullmatch(_URL, self.url):
            raise Wrong("has a url that is not valid", "write https://HOST/PATH, without a login or spaces")
        if not re.fullmatch(_CHECKSUM, self.checksum):
            raise Wrong(f"has checksum {shown(self.checksum)}",
                        "write sha256: or sha512:, followed by what sha256sum or sha512sum prints")
        _check_properties(self.properties)
        for name in _SET_BY_APPLY:
            if name in self.properties:
                raise Wrong(f"has {name} under properties", "remove it; apply sets it")


def check_names(*names: str) -> None:
    """Raises ``Wrong`` for a name that Nova or Glance would refuse."""
    for name in names:
        if not 0 < len(name) <= 200 or name != name.strip() or not name.isprintable():
            raise Wrong(f"has a flavor or image with the name {shown(name)}",
                        "write 1 to 200 characters, without a space at either end")
