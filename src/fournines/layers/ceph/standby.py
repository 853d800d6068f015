"""The copy between two sites. The primary takes snapshots and backups, and the standby's Ceph stores both."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from fournines.blueprint import replies
from fournines.blueprint.check import Check, Judgement
from fournines.blueprint.contribution import Contribution, Invariant, RbdClient, StandbyCopy
from fournines.blueprint.files import NodeFile
from fournines.blueprint.node_names import name_list
from fournines.blueprint.operation import Work
from fournines.blueprint.predicate import Fact, FirstKnown, Not, OnEvery, Surely
from fournines.blueprint.requests import FileFacts, ReadFile, RemoveFile, Run
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe, Snapshot
from fournines.blueprint.steps import Gate, On, Service, Step
from fournines.blueprint.unit_active import active
from fournines.cluster.second_site import never_copied
from fournines.cluster.topology import Cluster, Sites
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.formats.document import notice
from fournines.layers.ceph import artifacts, client_keys, procedures, topology, users
from fournines.layers.ceph.spec import CephSpec
from fournines.layers.ceph.topology import Topology
from fournines.layers.common import backends
from fournines.layers.common.layer import Site
from fournines.on_node.ceph.site_copy import BACKUP, METRICS, RUNS_PER_LAG
from fournines.on_node.ceph.site_record import (
    CONTROL_PLANE,
    DISKS,
    PARTS,
    POOL,
    RECORD,
    SETTINGS,
    USER,
    Record,
    Settings,
)

COPY, ROLES = "/usr/lib/fournines/site_copy.py", "/usr/lib/fournines/site_roles.py"
MIRROR_UNIT = f"ceph-rbd-mirror@{USER}.service"
JOBS = {part: f"fournines-standby-{part}" for part in PARTS}
JOB_UNITS = tuple(f"{job}.service" for job in JOBS.values())
TIMERS = tuple(f"{job}.timer" for job in JOBS.values())
RECORDED, REPORT = "ceph.primary site", "ceph.standby copy"
_PAIRED, _PAIR = "ceph.is paired", "ceph: mirror the pools with the other site"
_ADOPT = "ceph: record which site is the primary"
_UNITS = "/etc/systemd/system"
ALL_IMAGES_S = 6 * 3600.0


def clients(cluster: Cluster) -> tuple[RbdClient, ...]:
    """The user that both sites share. Its pool holds the control plane's copy."""
    controllers = tuple(node.name for node in cluster.controllers)
    return (RbdClient(USER, (POOL,), controllers, "ceph"),) if cluster.sites else ()


def command(program: str, *words: str, stdin: str = "", timeout_s: float = procedures.COMMAND_S) -> Run:
    """Runs ``COPY`` or ``ROLES``, which need Ceph's Python libraries."""
    return Run(("python3", "-I", program, *words), stdin=stdin, timeout_s=timeout_s)


def record_probe(nodes: Sequence[str]) -> Probe:
    """Its value is a ``Record``, or False if the node has none."""
    @replies.file
    def parse(content: bytes | None) -> Record | bool:
        with replies.or_unreadable(f"{RECORD} is damaged"):
            return content is not None and Record(**json.loads(content))

    return Probe(RECORDED, dict.fromkeys(nodes, ReadFile(RECORD)), parse)


def report_probe(nodes: Sequence[str]) -> Probe:
    """Its value is what ``site_copy.py report`` prints."""
    return Probe(REPORT, dict.fromkeys(nodes, command(COPY, "report", timeout_s=20.0)),
                 replies.json_text("not a report of the copy")(dict))


def contribution(site: Site, ceph: Topology) -> Contribution:
    """Nothing without a second site."""
    sites, controllers = site.cluster.sites, site.controllers
    if sites is None:
        return Contribution()
    images = backends.ceph_pool(site.cluster, "images")
    pools = [images, *(each for each in users.pools(site.exchange.rbd_clients) if each not in (images, POOL))]
    settings = Settings(sites.own, sites.other, pools, sites.max_lag_s)
    files = (NodeFile(SETTINGS, json.dumps(asdict(settings), indent=1).encode() + b"\n"),
             _other_config(site, sites), script("ceph", COPY), script("ceph", ROLES))
    is_paired = replace(command(ROLES, "is-paired", timeout_s=20.0), check=False)
    pair = procedures.on_a_monitor(
        ceph, _PAIR, "either site may become the primary", Fact(_PAIRED),
        (command(ROLES, "pair", sites.primary),), *map(procedures.creation_of, (*pools, POOL)))
    record = Step(_ADOPT, On.EACH, dict.fromkeys(controllers, (command(COPY, "adopt"),)),
                  "a controller reads it at its boot", unless=Not(Fact(RECORDED, desired=False)),
                  needs=(_PAIR,))
    shared = Contribution(
        packages=dict.fromkeys(controllers, site.distribution.packages.ceph_mirror),
        files=dict.fromkeys(controllers, files), steps=(pair, record),
        probes=(Probe(_PAIRED, dict.fromkeys(ceph.monitors, is_paired), replies.succeeded),
                record_probe(controllers)))
    role = _of_standby(site, sites) if site.cluster.is_standby else _of_primary(site, ceph, sites)
    return shared.plus(role, client_keys.catch_up(site, ceph))


def _other_config(site: Site, sites: Sites) -> NodeFile:
    """Under the site's name, where rbd-mirror looks for a peer's settings."""
    other = sites.cluster_of(sites.other)
    ceph = topology.topology(other, other.spec(CephSpec) or CephSpec(), site.secret(topology.FSID_SECRET))
    addresses = (artifacts.monitor_addresses(other.node(name), ceph.spec.public_network)
                 for name in ceph.monitors)
    text = (f"{notice()}\n[global]\nfsid = {ceph.fsid}\nmon_host = {' '.join(addresses)}\n"
            f"keyring = {clients(other)[0].keyring}\n")
    if other.tls.backends:
        text += "ms_client_mode = secure\nms_mon_client_mode = secure\n"
    return NodeFile(f"/etc/ceph/{sites.other}.conf", text.encode())


def _of_standby(site: Site, sites: Sites) -> Contribution:
    """The daemons share the images among them. One whose peer is lost does not stop by itself."""
    unit = systemd.document({"Unit": {"StartLimitIntervalSec": 0},
                             "Service": {"Restart": "always", "RestartSec": artifacts.RESTART_DELAY_S,
                                         "TimeoutStopSec": 5},
                             "Install": {"WantedBy": "multi-user.target"}})
    drop_in = NodeFile(f"{_UNITS}/ceph-rbd-mirror@.service.d/fournines.conf", systemd.emit(unit).encode())
    read = (drop_in.path, f"/etc/ceph/{sites.other}.conf", clients(site.cluster)[0].keyring)
    runs = active("ceph.mirror active", MIRROR_UNIT, site.controllers)
    return Contribution(
        files=dict.fromkeys(site.controllers, (drop_in,)), probes=(runs,),
        services=(Service(MIRROR_UNIT, site.controllers, read, Gate(Fact(runs.name), 60.0), needs=(_PAIR,)),),
        invariants=(Invariant("rbd-mirror runs on every controller",
                              OnEvery(site.controllers, Fact(runs.name)),
                              f"read journalctl -u {MIRROR_UNIT} there"),))


def _job_files(part: str, sites: Sites) -> tuple[NodeFile, NodeFile]:
    description = f"Copy the {part.replace('-', ' ')} to the standby site"
    service = systemd.document({
        "Unit": {"Description": description,
                 **({"ConditionPathExists": BACKUP[1]} if part == CONTROL_PLANE else {})},
        "Service": {"Type": "oneshot", "ExecStart": systemd.command(("/usr/bin/python3", "-I", COPY, part)),
                    "TimeoutStartSec": round(ALL_IMAGES_S), "UMask": "0077", "PrivateTmp": True,
                    "Environment": "TMPDIR=/var/tmp", "LogLevelMax": "notice", "SyslogLevel": "warning"}})
    timer = systemd.document({
        "Unit": {"Description": description},
        "Timer": {"OnActiveSec": 5, "OnUnitActiveSec": round(sites.max_lag_s / RUNS_PER_LAG),
                  "AccuracySec": "1s"},
        "Install": {"WantedBy": "timers.target"}})
    return (NodeFile(f"{_UNITS}/{JOBS[part]}.service", systemd.emit(service).encode()),
            NodeFile(f"{_UNITS}/{JOBS[part]}.timer", systemd.emit(timer).encode()))


def _of_primary(site: Site, ceph: Topology, sites: Sites) -> Contribution:
    """The invariants are warnings, so that a lost standby holds up no work on the primary."""
    found = Contribution(probes=(report_probe(ceph.monitors),),
                         standby=(partial(_copies, sites.max_lag_s, tuple(never_copied(site.cluster))),))
    for part, job in JOBS.items():
        files, runs = _job_files(part, sites), active(f"ceph.{job} active", f"{job}.timer", site.controllers)
        name = f"the standby's copy of the {part.replace('-', ' ')} lags by at most {sites.max_lag_s:g} s"
        is_recent = Check(REPORT, dict, name, partial(_too_old, part, sites.max_lag_s), part,
                          names_node=False)
        found = found.plus(Contribution(
            files=dict.fromkeys(site.controllers, files), probes=(runs,),
            services=(Service(f"{job}.timer", site.controllers, tuple(each.path for each in files),
                              Gate(Fact(runs.name), 30.0), needs=(_ADOPT,)),),
            invariants=(Invariant(name, FirstKnown(ceph.monitors, is_recent),
                                  f"read journalctl -u {job} on the controllers, and run fournines verify "
                                  "FILE:standby", Severity.WARNING),)))
    name = "the standby has a copy of every image, volume and instance disk in Ceph"
    covered = FirstKnown(ceph.monitors, Check(REPORT, dict, name, _not_covered, names_node=False))
    return found.plus(Contribution(invariants=(
        Invariant(name, covered, "fournines status has the reasons", Severity.WARNING),)))


def lag_s(report: Mapping[str, Any], part: str) -> float | None:
    """None if there is no copy."""
    return max(0.0, report["now_s"] - report[part]["copied_s"]) if report[part] else None


def not_covered(report: Mapping[str, Any]) -> dict[str, str]:
    """The images that the standby lacks, each with the reason."""
    return dict(report[DISKS]["not_covered"]) if report[DISKS] else {}


def _too_old(part: str, max_lag_s: float, report: dict[str, Any], _node: str) -> Judgement:
    lag = lag_s(report, part)
    holds = lag is not None and lag <= max_lag_s
    return Judgement(holds, "there is no copy yet" if lag is None else f"it lags by {lag:.0f} s", str(holds))


def _not_covered(report: dict[str, Any], _node: str) -> str:
    return f"it lacks {name_list(names)}" if (names := list(not_covered(report))) else ""


def _copies(max_lag_s: float, never: Sequence[str], snapshot: Snapshot) -> tuple[StandbyCopy, ...]:
    report = snapshot.first(REPORT)
    if not isinstance(report, dict):
        report = dict.fromkeys(PARTS)
    missing = {**dict.fromkeys(never, "only RBD images are mirrored"), **not_covered(report)}
    return tuple(StandbyCopy(part, lag_s(report, part), max_lag_s, missing if part == DISKS else {})
                 for part in PARTS)


def leftovers(cluster: Cluster) -> Work:
    """Once the file has no second site. Without its settings, the gate lets every service start."""
    if cluster.sites or not cluster.has_own_ceph:
        return Work()
    controllers = tuple(node.name for node in cluster.controllers)
    probe = Probe("ceph.had second site", dict.fromkeys(controllers, FileFacts((SETTINGS,))),
                  replies.any_exists)
    gone = Not(Surely(Fact(probe.name)))
    stop = Run(("systemctl", "disable", "--now", *TIMERS), check=False)
    unpair = (command(ROLES, "unpair", timeout_s=ALL_IMAGES_S),)
    files = (*(METRICS.format(part=part) for part in PARTS), RECORD, SETTINGS)
    monitors = topology.monitors(cluster)
    steps = (
        Step("ceph: stop copying to the second site", On.EACH, dict.fromkeys(controllers, (stop,)),
             "the cluster file no longer has it", unless=gone),
        Step("ceph: end the mirroring", On.ROLLING,
             {name: (*(unpair if name in monitors else ()), *map(RemoveFile, files)) for name in controllers},
             "its snapshots would stay for ever", unless=gone))
    return Work(steps[:1], (probe,)).then(Work(steps[1:]))
