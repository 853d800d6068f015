"""The values that describe a drill's tenant: its options, its OpenStack resources and its client paths."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from pathlib import Path

SECTORS = 8192   # the first 4 MiB of the instance's volume


class TenantPath(StrEnum):
    """The client paths that a drill on a cloud with compute nodes can leave out with ``--skip``."""

    RPC = "rpc"
    SERVER = "server"
    FLOATING_IP = "floating-ip"
    VOLUME = "volume"
    TRANSFER = "transfer"
    IMAGES = "images"
    LISTINGS = "listings"


@dataclass(frozen=True, slots=True)
class TenantOptions:
    """The user's choices. With the defaults, a drill in a lab creates everything that it needs."""

    server: str = ""
    """The name or ID of an existing instance, in any project."""
    ssh_key: Path | None = None
    """The private key for ``server``, without a passphrase."""
    ssh_user: str = ""
    """The login name in the instance. Empty for the user of the lab's guest image."""
    volume_device: str = ""
    """A blank block device in ``server`` to write to, such as /dev/vdb."""
    image: str = ""
    """The name or ID of the Glance image for new instances. Empty for the lab's guest image."""
    flavor: str = ""
    """The name or ID of their flavor. Empty for a flavor that fits the lab's guest image."""
    skip: frozenset[TenantPath] = frozenset()
    """Client paths to leave out."""


@dataclass(frozen=True, slots=True)
class FixtureRequest:
    """What the fixture process finds or creates."""

    template: bool = False
    """An image, a flavor and a network, from which servers can be created."""
    instance: bool = False
    """The drills' own instance, with a router and a floating IP unless it is on ``network``."""
    volume: bool = False
    """A volume attached to that instance."""
    server: str = ""
    """An existing instance whose address is looked up."""
    image: str = ""
    image_file: str = ""
    """A raw image to upload, if ``image`` is empty."""
    flavor: str = ""
    public_key: str = ""
    """The key that the drills' own instance admits, in OpenSSH's format."""
    small_flavor: bool = False
    """A flavor, even without ``template``."""
    tag: str = ""
    """The name of resources that serve one run only. Empty for those that stay between drills."""
    external_network: str = ""
    """The name or ID of the network for the floating IP. Empty for ``public``, or else the first."""
    network: str = ""
    """The name or ID of an existing network, on which the instance is reached at its fixed address."""


@dataclass(frozen=True, slots=True)
class TenantSettings:
    """What the tenant's client paths use. An empty value leaves its path out."""

    image_id: str = ""
    flavor_id: str = ""
    network_id: str = ""
    create_server: bool = False
    address: str = ""
    """The instance's floating IP, or its fixed address on a provider network."""
    ssh_port: int = 22
    user: str = ""
    private_key: str = field(default="", repr=False)
    floating_ip: bool = False
    """Whether to ping ``address`` and keep a connection to it."""
    device: str = ""
    """The block device in the instance to write to."""
    transfer: bool = False
    """Whether to upload and download a large image."""
    server_id: str = ""
    """The instance at ``address``."""
    restarts: bool = False
    """Whether the fault restarts it, so that no connection to it survives."""
    sectors: int = SECTORS
    """How many sectors at the start of ``device`` may be written, one for each write."""
    ping: bool = True
    """False if this user may not send ICMP."""
    boot_volume_gib: int = 0
    """The size of a new server's root volume. 0 if the flavor has a disk."""
    server_name: str = ""
    """The name of the instance at ``address``, if it is in the clients' project, which must then list it."""
