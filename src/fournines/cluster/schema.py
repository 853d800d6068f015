"""The structure of a cluster file: pydantic models, and the JSON Schema for editors.

Each layer defines its own settings as a frozen dataclass. Rules between values are in ``rules/``. Every key
declares what its change does to a running cloud, see ``changes/impact.py``.
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Mapping
from functools import cache
from ipaddress import IPv4Address, IPv4Network
from typing import Annotated, Any, Literal, Self

from pydantic import (
    BaseModel,
    BeforeValidator,
    ConfigDict,
    Field,
    PlainValidator,
    WithJsonSchema,
    create_model,
    model_validator,
)

from fournines.cluster import notation, platforms
from fournines.cluster.changes import keys
from fournines.cluster.changes.impact import HARMLESS, Harmless
from fournines.cluster.config.values import Config
from fournines.cluster.defaults import Default, OrFalse
from fournines.cluster.json_schema.generator import json_schema
from fournines.cluster.risks import Risk
from fournines.cluster.specs.compute_hardware import ComputeHardware
from fournines.cluster.tls.default import TLS
from fournines.cluster.topology import Bmcs, DrillRules
from fournines.cluster.wheels import WheelsSection
from fournines.distros import DISTROS, PLATFORMS

DIALECT = "https://json-schema.org/draft/2020-12/schema"
NEWER_NODE_KEYS = ("roles", "interfaces", "config", "groups")
USUAL_DOMAINS = ("rack", "power", "switch")
_AN_ADDRESS: dict[str, Any] = {"type": "string", "pattern": notation.ADDRESS_PATTERN,
                               "description": "The node's address in the network of that name."}


def _written(pattern: str) -> WithJsonSchema:
    return WithJsonSchema({"type": "string", "pattern": pattern})


Address = Annotated[IPv4Address, PlainValidator(notation.parse_address), _written(notation.ADDRESS_PATTERN)]
Cidr = Annotated[IPv4Network, PlainValidator(notation.parse_network), _written(notation.NETWORK_PATTERN)]
Label = Annotated[str, PlainValidator(notation.parse_label), _written(notation.LABEL_PATTERN)]
HostLabel = Annotated[str, PlainValidator(notation.parse_host_label), _written(notation.NODE_NAME_PATTERN)]
DomainValue = Annotated[str, PlainValidator(notation.parse_domain_value),
                        _written(notation.DOMAIN_VALUE_PATTERN)]
RecoveryTarget = Annotated[float, PlainValidator(notation.parse_recovery_target),
                           _written(notation.DURATION_PATTERN)]
MaxLag = Annotated[float, PlainValidator(notation.parse_max_lag), _written(notation.DURATION_PATTERN)]
MeanTime = Annotated[float, PlainValidator(notation.parse_mean_time), _written(notation.MEAN_TIME_PATTERN)]
LoginHost = Annotated[str, PlainValidator(notation.parse_login_host), _written(notation.HOST_PATTERN)]
Fqdn = Annotated[str, PlainValidator(notation.parse_fqdn), _written(notation.FQDN_PATTERN)]
Interface = Annotated[str, PlainValidator(notation.parse_interface), _written(notation.INTERFACE_PATTERN)]
LoginUser = Annotated[str, PlainValidator(notation.parse_login_user), _written(notation.USER_PATTERN)]
Override = Annotated[str, PlainValidator(notation.parse_override),
                     WithJsonSchema({"type": ["string", "integer"], "pattern": notation.OVERRIDE_PATTERN})]
Release = Annotated[str, PlainValidator(platforms.parse_release),
                    WithJsonSchema({"enum": platforms.release_values()})]
DistroName = Annotated[str, PlainValidator(platforms.parse_distro),
                       WithJsonSchema({"type": "string", "enum": [*DISTROS]})]
Roles = Annotated[tuple[Literal["controller", "compute", "storage", "gateway"], ...], Field(min_length=1)]
FilePath = Annotated[str, Field(min_length=1)]

RuleId = Annotated[str, PlainValidator(notation.parse_rule_id), _written(notation.RULE_PATTERN)]
Reason = Annotated[str, PlainValidator(notation.parse_reason), _written(notation.REASON_PATTERN)]


class Section(BaseModel):
    """A frozen group of settings that refuses unknown keys."""

    model_config = ConfigDict(extra="forbid", frozen=True)


class RecoverySection(Section):
    """The recovery target. Every timer of the cluster is derived from it."""

    recover_within: RecoveryTarget = Field(
        description="The longest outage that a client may see after any single failure. 1s to 10m.",
        examples=["5s", "20s", "1m"])
    lose_acknowledged_writes: Literal["never"] = Field(
        default="never", description="Writes that were acknowledged survive any single failure.")


class NetworkSection(Section):
    """A layer-2 segment that connects the nodes."""

    cidr: Annotated[Cidr, keys.CIDR] = Field(description="Its IPv4 prefix.", examples=["192.168.42.0/24"])
    switch: Harmless[DomainValue | None] = Field(
        default=None, description="Its switch, as a failure domain. sw-a+sw-b means that either one "
                                  "suffices.", examples=["sw-a"])
    gateway: Annotated[Address | None, keys.GATEWAY_ADDRESS] = Field(
        default=None, description="The network's router. In management it must answer pings: two members "
                                  "without an arbitrator use it to find out which of them lost its link.",
        examples=["192.168.42.1"])
    interface: Annotated[Interface | None, keys.INTERFACE] = Field(
        default=None, examples=["bond0.10"],
        description="Its interface on the nodes: a port, a bond or a VLAN that the host has configured. It "
                    "is checked before any change. With it, gateways need no address in the external "
                    "network.")
    routed: Harmless[tuple[Cidr, ...]] = Field(
        default=(), examples=[["192.168.44.0/24"]],
        description="Its further subnets, in racks behind routers. Controllers, arbitrators and VIPs stay in "
                    "cidr.")


class VipSection(Section):
    """A virtual IP address. NAME: ADDRESS is short for NAME: {address: ADDRESS}."""

    address: Annotated[Address, keys.ADDRESS] = Field(
        description="An address of one of the networks that no node has.", examples=["203.0.113.10"])
    fqdn: Annotated[Fqdn | None, keys.FQDN] = Field(
        default=None, examples=["cloud.example.org"],
        description="For the VIPs named public and internal: the DNS name in their endpoints. Fournines "
                    "writes it to /etc/hosts on the nodes. The DNS record for clients is yours.")


def _long_form(value: object) -> object:
    return value if isinstance(value, dict) else {"address": value}


VipEntry = Annotated[VipSection, BeforeValidator(_long_form, json_schema_input_type=VipSection | Address)]


class ReachSection(Section):
    """How to log in to the node over SSH. Missing values come from the OpenSSH configuration."""

    host: LoginHost | None = Field(
        default=None, description="Host name or address.", examples=["ctl1.example.org"])
    user: LoginUser | None = Field(default=None, description="User to log in as.", examples=["root"])
    port: Annotated[int, Field(ge=1, le=65535)] | None = Field(
        default=None, description="TCP port.", examples=[22])


def is_network_address(key: str, value: object) -> bool:
    """Whether a node's ``key`` is its address in a network of that name, although a setting has the name too.
    These settings are newer than the first release, whose files may have such a network."""
    if key not in NEWER_NODE_KEYS:
        return False
    try:
        notation.parse_address(value)
    except notation.Wrong:
        return False
    return True


class NodeSection(Section):
    """One machine. Besides these settings it has an address under the name of each of its networks."""

    model_config = ConfigDict(extra="allow", json_schema_extra={"additionalProperties": _AN_ADDRESS})

    name: Annotated[HostLabel, keys.NODE_NAME] = Field(
        examples=["ctl1"], description="Its host name, with or without a domain. Other settings and commands "
                                       "use the part before the first dot.")
    roles: Annotated[Roles, keys.ROLES] = Field(
        default=("controller",), examples=[["controller", "storage", "gateway"], ["compute"]],
        description="What runs on the node. controller: the control plane. compute: instances. storage: "
                    "Ceph's OSDs and Swift's storage servers. gateway: routers and floating IPs.")
    rack: Annotated[DomainValue | None, keys.RACK] = Field(
        default=None, description="Its rack.", examples=["r1"])
    power: Harmless[DomainValue | None] = Field(
        default=None, description="Its power feed.", examples=["pdu-a"])
    switch: Harmless[DomainValue | None] = Field(default=None, description="Its switch.", examples=["sw-a"])
    domains: Harmless[dict[Label, DomainValue]] = Field(
        default={}, description="Further failure domains that it shares with other "
                                "nodes.", examples=[{"room": "b1"}])
    arbitrator: Annotated[bool, keys.ARBITRATOR] = Field(
        default=False, description="The node runs no service and keeps no data. With layer membership it "
                                   "breaks a tie between the members. It has no vote in Galera and RabbitMQ.")
    reach: Harmless[ReachSection | None] = None
    interfaces: Annotated[dict[Label, Interface], keys.INTERFACE] = Field(
        default={}, examples=[{"management": "eno1"}],
        description="Its interface for a network or provider network, where that differs from the usual one.")
    config: Harmless[Config] = Field(
        default={}, description="Options for this node only. They replace those of the top-level config.",
        examples=[{"nova": {"DEFAULT": {"reserved_host_memory_mb": 8192}}}])
    groups: Harmless[tuple[Label, ...]] = Field(
        default=(), examples=[["gpu"]],
        description="The groups whose settings it has. Their roles add up with its own. For other settings a "
                    "later group wins, and the node wins over its groups.")


class GroupSection(Section):
    """Settings that several nodes share. Changing one has the effect of changing it on each member."""

    roles: Roles | None = Field(default=None, examples=[["compute"]], description="Roles of its nodes.")
    interfaces: dict[Label, Interface] = Field(
        default={}, examples=[{"management": "eno1"}],
        description="Their interface for a network or provider network.")
    ceph_devices: tuple[str, ...] | None = Field(
        default=None, description="Their devices for OSDs, unless node_devices of layer ceph names the node.")
    ceph_db_devices: tuple[str, ...] | None = Field(
        default=None, description="Their DB devices, unless node_db_devices of layer ceph names the node.")
    swift_devices: tuple[str, ...] | None = Field(
        default=None, description="Their devices for Swift, unless its node_devices names the node.")
    config: Config = Field(
        default={}, description="Options for its nodes. They replace those of the top-level config.",
        examples=[{"nova": {"DEFAULT": {"cpu_allocation_ratio": 1.0}}}])
    hardware: ComputeHardware | None = Field(
        default=None, description="What they give to instances, key by key over hardware of layer compute.")
    aggregate: bool = Field(
        default=False, description="Its computes form the host aggregate fournines-group-NAME, with the "
                                   "property NAME=true. A flavor selects it with group.")


class PowerSection(Section):
    """The BMCs through which drills switch power. The agent runs on your host. Without this section, drills
    use the first level of Pacemaker's fencing devices."""

    agent: str = Field(pattern=notation.FENCE_AGENT_PATTERN, description="A stock fence agent.",
                       examples=["fence_redfish", "fence_ipmilan"])
    nodes: dict[str, dict[str, bool | int | str]] = Field(
        min_length=1, description="The nodes that may lose power, each with the agent's parameters for it.",
        examples=[{"ctl1": {"ip": "10.0.9.11"}}])
    parameters: dict[str, bool | int | str] = Field(
        default={}, description="The agent's parameters for all of them.", examples=[{"username": "drills"}])
    secrets: dict[str, str] = Field(
        default={}, examples=[{"password": "bmc"}],
        description="Its secret parameters. Each drill reads bmc from FOURNINES_SECRET_FENCING_BMC.")
    ca: FilePath | None = Field(default=None, examples=["certs/bmc.pem"],
                                description="A PEM file with the certificates that fence_redfish trusts.")

    @model_validator(mode="after")
    def _has_no_secret(self) -> Self:
        for parameters in (self.parameters, *self.nodes.values()):
            for name in parameters:
                if re.search(r"passwd|password|community|secret|token|hexadecimal.kg", name, re.IGNORECASE):
                    raise notation.Wrong(f"has {notation.shown(name)} in clear text",
                                         "write secrets: {password: bmc} instead")
        return self


class DrillsSection(Section):
    """What drills may do to real hosts. The default is nothing. In a lab everything is allowed."""

    allow: tuple[Literal["processes", "packets", "delays", "settings", "limits", "disks", "clock", "cluster",
                         "routes", "power"], ...] = Field(
        description="Kinds of faults. processes: signals and systemctl. packets: packet filter rules. "
                    "delays: delayed packets. settings: drop-ins that restart units. limits: CPU or memory "
                    "limits for a unit. disks: filling data disks. clock: changing the time. cluster: "
                    "commands to Pacemaker, DRBD and their volumes. routes: changing routes. "
                    "power: switching a node off through its BMC.",
        examples=[["processes", "packets"]])
    power: PowerSection | None = None

    def rules(self) -> DrillRules:
        if (power := self.power) is None:
            return DrillRules(self.allow)
        return DrillRules(self.allow, Bmcs(power.agent, power.nodes, power.parameters, power.secrets,
                                           power.ca or ""))


class AuditSection(Section):
    """Audit findings that are accepted, and so do not fail the audit."""

    accept: dict[RuleId, Reason] = Field(
        description="Rule ids, each with the reason why its findings are acceptable.",
        examples=[{"GLA001": "every node mounts the images from CephFS"}])


class CertificateSection(Section):
    """Your own certificate. Paths are relative to the cluster file. The word generated selects the cluster's
    CA instead."""

    certificate: FilePath = Field(description="A PEM file with the server's certificate, then its chain.",
                                  examples=["certs/cloud.pem"])
    key: FilePath = Field(description="A PEM file with its private key, without a passphrase.",
                          examples=["certs/cloud.key"])
    ca: FilePath | None = Field(
        default=None, examples=["certs/root.pem"],
        description="A PEM file with the root, unless operating systems already trust it. The nodes and "
                    "fournines credentials get it.")


def _unless_generated(value: object) -> object:
    if isinstance(value, str) and value != "generated":
        raise notation.Wrong(f"is {notation.shown(value)}",
                             "write generated, or {certificate: FILE, key: FILE}")
    return None if value == "generated" else value


CertificateEntry = Annotated[CertificateSection | None, BeforeValidator(
    _unless_generated, json_schema_input_type=CertificateSection | Literal["generated"] | None)]


class TlsSection(Section):
    """Encrypt the cluster's traffic, by default with a generated CA. false turns it off. Storage and tunnels
    stay unencrypted."""

    public: Annotated[CertificateEntry, keys.CERTIFICATE] = Field(
        default=None, examples=[{"certificate": "certs/cloud.pem", "key": "certs/cloud.key"}],
        description="The certificate of the public VIP. It must cover its fqdn, or else its address.")
    internal: Annotated[CertificateEntry, keys.CERTIFICATE] = Field(
        default=None, examples=["generated"],
        description="The certificate of the internal VIP. It must cover its fqdn, or else its address.")
    backends: Annotated[bool | None, keys.BACKENDS] = Field(
        default=None, description="Also encrypt the traffic behind the VIPs, with the generated CA. The "
                                  "default is true, except on zed, which does not support it.")
    plain_text: Annotated[Literal["refuse", "accept"], keys.PLAIN_TEXT] = Field(
        default="refuse", description="accept: servers also answer clients that do not use TLS yet.")


class FailureRateSection(Section):
    """How often one daemon of a service crashes or hangs on one node."""

    mttf: MeanTime | None = Field(default=None, description="Mean time to failure.", examples=["2000h", "5y"])


class RepairRateSection(FailureRateSection):
    """How often one component fails, and for how long."""

    mttr: MeanTime | None = Field(default=None, description="Mean time to repair.", examples=["4h"])


class AvailabilitySection(Section):
    """Your own failure and repair rates for fournines report --availability, which prints the defaults."""

    node: RepairRateSection | None = Field(default=None, description="A node's hardware and kernel.")
    supply: RepairRateSection | None = Field(
        default=None, description="The only power supply of a fenced node, which also feeds its BMC.")
    link: RepairRateSection | None = Field(default=None, description="A node's link to one network.")
    switch: RepairRateSection | None = Field(default=None, description="A switch.")
    connection: RepairRateSection | None = Field(default=None, description="The link between the switches.")
    gateway: RepairRateSection | None = Field(default=None, description="The management network's router.")
    power: RepairRateSection | None = Field(default=None, description="A power feed.")
    rack: RepairRateSection | None = Field(default=None, description="A whole rack.")
    domain: RepairRateSection | None = Field(default=None, description="Any other failure domain.")
    process: FailureRateSection | None = None
    manual_recovery: MeanTime | None = Field(
        default=None, description="How long an operator needs when the cluster does not recover by itself.",
        examples=["30m"])

    def seconds(self) -> dict[str, float]:
        """The given values by setting, such as ``node.mttf``."""
        found: dict[str, float] = {}
        for kind, rate in self:
            if isinstance(rate, Section):
                found |= {f"{kind}.{name}": value for name, value in rate if value is not None}
        return found if self.manual_recovery is None else {**found, "manual_recovery": self.manual_recovery}


class Layers(Section):
    """The layers to deploy, besides host, firewall and those that the services need. {} selects a layer's
    defaults, and false turns off one that need not be listed."""

    model_config = ConfigDict(json_schema_extra={"minProperties": 1})

    @model_validator(mode="after")
    def _something(self) -> Self:
        if not self.model_fields_set:
            raise notation.Wrong("is empty", "write a layer under it, such as host: {}")
        return self


class SecondSiteSection(Section):
    """A second site, which keeps a copy of the cloud and can take over. It has the rest of the file in common
    with the first."""

    primary: Literal["first", "second"] = Field(
        description="The site that serves. Write first. Only fournines site changes it.")
    max_lag: MaxLag = Field(
        default=300.0, json_schema_extra={"default": "5m"}, examples=["1m"],
        description="How far the standby's copy may lag, from 30s to 24h. One is made twice in that time.")
    networks: dict[str, Any] = Field(description="Its networks, with the names of the first site's.")
    vips: dict[str, Any] = Field(description="Its VIPs, with the names of the first site's.")
    nodes: tuple[Any, ...] = Field(description="Its machines, with other names than the first site's.")
    layers: dict[str, dict[str, Any]] = Field(
        default={}, examples=[{"ceph": {"devices": ["/dev/sdc"]}}],
        description="The layers' settings that differ there. null leaves one out.")
    drills: dict[str, Any] | None = Field(default=None, description="What replaces drills there.")


class ClusterFile(Section):
    """One file describes the cluster and its recovery target."""

    cluster: Annotated[Label, keys.NAME] = Field(description="The name of the cluster.", examples=["demo"])
    release: Annotated[Release, keys.PLATFORM] = Field(
        description="The OpenStack release. It selects the distribution: " + ", ".join(
            f"{each.release.name} on {each.distribution.title}" for each in PLATFORMS) + ".")
    distro: Annotated[DistroName | None, keys.PLATFORM] = Field(
        default=None, description="The distribution on the nodes. The default follows from release.")
    recovery: Harmless[RecoverySection]
    networks: Annotated[dict[Label, NetworkSection], Field(min_length=1), keys.NETWORKS] = Field(
        description="The networks by name. One must be named management: services and clients use it. "
                    "Traffic between cluster members uses the one named replication, if there is one.",
        examples=[{"management": {"cidr": "192.168.42.0/24", "switch": "sw-a"}}],
        json_schema_extra={"required": ["management"]})
    vips: Annotated[dict[Label, VipEntry] | None, keys.VIPS] = Field(
        default=None,
        description="Virtual IP addresses by name. Services use internal. public serves the public API "
                    "endpoints and nothing else, and may be in a network of its own.",
        examples=[{"internal": "192.168.42.101",
                   "public": {"address": "203.0.113.10", "fqdn": "cloud.example.org"}}])
    nodes: Annotated[tuple[NodeSection, ...], Field(min_length=1), keys.NODES] = Field(
        description="The machines.",
        examples=[[{"name": "ctl1", "management": "192.168.42.11", "rack": "r1", "power": "pdu-a"}]])
    groups: Harmless[dict[Label, GroupSection]] = Field(
        default={}, description="Groups of nodes by name. A node joins them with its own setting groups.",
        examples=[{"gpu": {"roles": ["compute"], "interfaces": {"management": "eno1"}}}])
    layers: Harmless[Layers]
    tls: Annotated[OrFalse[TlsSection], keys.TLS] = None
    overrides: Harmless[dict[str, Override] | None] = Field(
        default=None, description="Your own values for timers, by name. fournines render --explain lists "
                                  "them.",
        examples=[{"vrrp.advert_int": "500ms"}])
    config: Harmless[Config] = Field(
        default={}, examples=[{"nova": {"DEFAULT": {"cpu_allocation_ratio": 4.0}}}],
        description="Options of OpenStack services, by service and section. They replace what Fournines "
                    "would write. A value may also be a list, {secret: NAME}, or {unchecked: VALUE} for an "
                    "option of a plugin.")
    policies: Harmless[dict[str, str]] = Field(
        default={}, examples=[{"nova": "policy/nova.yaml"}],
        description="An oslo.policy file for each service, relative to the cluster file.")
    wheels: Harmless[WheelsSection | None] = None
    drills: Harmless[DrillsSection | None] = None
    accept_risks: Harmless[tuple[Risk, ...]] = Field(
        default=(), examples=[["plain-ldap"]],
        description="Risks of a loss or a leak for which check, plan and apply would refuse the file. Their "
                    "error names the entry.")
    audit: Harmless[AuditSection | None] = None
    availability: Harmless[AvailabilitySection | None] = None
    second_site: Annotated[SecondSiteSection | None, keys.SECOND_SITE] = None


def defaults_of(specs: Mapping[str, type]) -> tuple[Default, ...]:
    """The defaults, in the order in which they are decided."""
    return (*(default for spec in specs.values() for default in getattr(spec, "DEFAULTS", ())), TLS)


def layers_model(specs: Mapping[str, type]) -> type[Layers]:
    """The model of ``layers``. Each layer takes its settings, or nothing for the defaults."""
    return _models(tuple(specs.items()))[0]


def file_model(specs: Mapping[str, type]) -> type[ClusterFile]:
    """The model of a whole file for these layers."""
    return _models(tuple(specs.items()))[1]


@cache   # building a model takes far longer than validating a file
def _models(specs: tuple[tuple[str, type], ...]) -> tuple[type[Layers], type[ClusterFile]]:
    implied = {default.keys for default in defaults_of(dict(specs))}
    settings: dict[str, Any] = {
        name: (Annotated[OrFalse[spec] if ("layers", name) in implied else spec | None,  # type: ignore[misc, valid-type]
                         getattr(spec, "CHANGES", ())],
               Field(default=None, description=_summary(spec))) for name, spec in specs}
    layers = create_model("Layers", __base__=Layers, __doc__=Layers.__doc__, **settings)
    named: Any = (Annotated[layers, HARMLESS],
                  Field(description="The layers to deploy.", examples=[{name: {} for name, _ in specs[:1]}]))
    return layers, create_model("ClusterFile", __base__=ClusterFile, __doc__=ClusterFile.__doc__,
                                layers=named)


def schema(specs: Mapping[str, type]) -> dict[str, object]:
    """The JSON Schema (2020-12) of a cluster file. ``specs``: layer name to the dataclass of its settings."""
    return {"$schema": DIALECT, **_described(file_model(specs)), "title": "Fournines cluster file"}


@cache   # used for every invalid value
def _described(model: type[ClusterFile]) -> dict[str, object]:
    return json_schema(model)


def _summary(spec: type) -> str | None:
    """The first paragraph of the spec's docstring, unless ``dataclass`` generated it."""
    text = inspect.getdoc(spec) or ""
    if text.startswith(f"{spec.__name__}(") or not text:
        return None
    return " ".join(text.split("\n\n")[0].split())
