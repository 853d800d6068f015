"""Decides what a drill from outside measures, what it creates for that, and what it leaves out."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from urllib.parse import urlsplit

from fournines.drills.checkers.gaps import LEAST_BASELINE
from fournines.drills.clients.workloads.stored_data import KEPT
from fournines.drills.clients.workloads.workload import REPLY_TIMEOUT_S
from fournines.drills.model.drill import Act, Drill, Effect, Fault, Target
from fournines.drills.model.jobs import JobKind, JobSettings
from fournines.drills.model.outside import INTERVAL_S, OBSERVE, ObserveOptions, Upload
from fournines.drills.model.settings import (
    CONNECTION,
    GLANCE,
    IMAGES,
    KEYSTONE,
    OBJECTS,
    PING,
    PROBES_PER_TARGET,
    REQUESTS,
    TCP,
    VOLUME,
    ClientSettings,
)
from fournines.drills.model.tenant import TenantOptions, TenantPath
from fournines.drills.outside.discovery import Cloud
from fournines.drills.run.jobs import job_settings
from fournines.drills.run.tenant import check_options
from fournines.errors import Refused

RARE_INTERVALS = 2.5      # for uploads, which are several requests, and logins, which cost Keystone a hash
NETWORK_PERIOD_S = 1.0    # at most, for the paths that cost the APIs nothing
LONGEST_S = 86400.0
LEAST_BASELINE_S = 10.0
UNSEEN = {"SQL, AMQP, caches, VIP owners, quorum and the nodes' health": "a tenant cannot see them"}
_ALL_REQUESTS = {IMAGES: REQUESTS[IMAGES] + 3, OBJECTS: REQUESTS[OBJECTS] + 2}   # with the later check
_NO_API = (TCP, PING, CONNECTION, VOLUME)
_NETWORK = {"networks": 1, "subnets": 1, "ports": 3}
_INSTANCE = {"ports": 1, "servers": 1, "security groups": 1, "key pairs": 1}
_FLOATING_IP = {**_NETWORK, "routers": 1, "floating IPs": 1}
_VOLUME = {"volumes": 1, "GiB of volumes": 1}
_OF_JOB: Mapping[str, Mapping[str, int]] = {
    JobKind.VOLUME: {"volumes": 1, "snapshots": 1, "GiB of volumes": 2},
    JobKind.BACKUP: {"volumes": 2, "GiB of volumes": 2, "backups": 1, "GiB of backups": 1, "images": 1,
                     "MiB of images": 9},
    JobKind.IMAGE: {"images": 1, "MiB of images": 1},
    JobKind.SERVER: {"servers": 1, "ports": 1},
    JobKind.NETWORK: {**_NETWORK, "routers": 1},
    JobKind.STACK: {"stacks": 1}, JobKind.LOAD_BALANCER: {"load balancers": 1, "ports": 1},
    JobKind.DNS_RECORD: {"zones": 1}, JobKind.SECRET: {"secrets": 1}, JobKind.OBJECT: {"containers": 1}}
"""The most that one job holds at a time."""


@dataclass(frozen=True, slots=True)
class ObservePlan:
    """Everything that a run will do."""

    cloud: Cloud
    options: ObserveOptions
    drill: Drill
    settings: ClientSettings = field(repr=False)
    """Without the run's name and the instance. ``periods_s`` has exactly the paths that are taken."""
    creates: Mapping[str, int]
    """The most that exists at a time, by the plural of its name."""
    flavors: Mapping[str, int]
    """The number of servers of each flavor, with "" for the smallest."""
    left_out: Mapping[str, str]
    unchecked: tuple[str, ...] = ()
    """What it creates without knowing the quota."""

    @property
    def requests_per_s(self) -> float:
        """To the APIs, without the jobs."""
        return sum(_ALL_REQUESTS.get(path, 1) / period_s for path, period_s in self.settings.periods_s.items()
                   if path not in _NO_API)

    @property
    def sectors(self) -> int:
        """Of the instance's volume: one for each write of the longest possible run, in whole blocks."""
        options = self.options
        length_s = options.watch_s + 3600.0 if options.watch_s and not options.during else 1.1 * LONGEST_S
        return 128 * math.ceil(length_s / self.settings.periods_s[VOLUME] / 128)

    def as_data(self) -> dict[str, object]:
        """Plain data for ``--dry-run --json``."""
        jobs = self.settings.jobs
        return {"cloud": self.cloud.name, "auth_url": self.cloud.keystone.url, "project": self.cloud.project,
                "recover_within_s": self.options.within_s, "intervals_s": dict(self.settings.periods_s),
                "requests_per_s": round(self.requests_per_s, 2), "jobs": list(jobs.kinds) if jobs else [],
                "creates": dict(self.creates), "quota_unknown": list(self.unchecked),
                "left_out": dict(self.left_out)}


def check_choices(options: ObserveOptions) -> None:
    """Raises ``Refused`` for options that cannot work on any cloud."""
    instance = options.instance
    check_options(instance)
    if options.read_only and (options.jobs or instance.image or instance.volume_device):
        raise Refused("--read-only excludes jobs, --image and --volume-device, which create or write",
                      hint="leave one of them out")
    if instance.image and instance.server:
        raise Refused("--image creates an instance, and --server names one", hint="leave one of them out")
    if instance.server and not instance.ssh_user:
        raise Refused("--server needs --ssh-user", hint="give the name that logs in, such as debian")
    if not instance.image and (options.external_network or (instance.ssh_user and not instance.server)):
        raise Refused("--external-network and --ssh-user describe a new instance",
                      hint="give --image and --flavor, or leave them out")
    if options.network and options.external_network:
        raise Refused("--network uses a fixed address, and --external-network a floating IP",
                      hint="leave one of them out")
    if options.network and not (instance.image or instance.server or options.jobs):
        raise Refused("--network is for an instance, or for the jobs", hint="add --image, --server or --jobs")
    if instance.flavor and not (instance.image or options.jobs):
        raise Refused("--flavor is for a new instance, or for the jobs", hint="add --image or --jobs")
    if options.slow_s > REPLY_TIMEOUT_S:
        raise Refused(f"--slow is {options.slow_s:g} s, but a request is given up after "
                      f"{REPLY_TIMEOUT_S:g} s", hint=f"write at most {REPLY_TIMEOUT_S:g}s")
    if options.interval_s is not None and options.interval_s > options.within_s / PROBES_PER_TARGET:
        raise Refused(f"requests every {options.interval_s:g} s cannot show a gap of {options.within_s:g} s",
                      hint=f"write an --interval of at most {options.within_s / PROBES_PER_TARGET:g}s")


def plan_of(cloud: Cloud, options: ObserveOptions, *, may_ping: bool) -> ObservePlan:
    """Raises ``Refused`` if the options ask for something that the cloud lacks."""
    longest_s = options.within_s / PROBES_PER_TARGET
    period_s = options.interval_s or min(INTERVAL_S, longest_s)
    periods_s = dict.fromkeys((KEYSTONE, *cloud.listings), period_s)
    rare_s = min(RARE_INTERVALS * period_s, longest_s)
    if "scope" not in (cloud.keystone.auth or ()):   # an application credential's token cannot be exchanged
        periods_s[KEYSTONE] = rare_s
    left_out = dict(cloud.left_out)
    creates: Counter[str] = Counter()
    flavors: Counter[str] = Counter()

    for path, upload, service_type, needs in (
            (IMAGES, Upload.IMAGES, "image", {"images": KEPT + 2, "MiB of images": 1}),
            (OBJECTS, Upload.OBJECTS, "object-store", {"containers": 1, "objects": KEPT + 2})):
        if cloud.url(service_type) and (options.read_only or upload in options.skip):
            left_out[path] = "--read-only was given" if options.read_only else "--skip was given"
        elif cloud.url(service_type):
            periods_s[path] = rare_s
            creates.update(needs)

    on_instance = _instance_paths(cloud, options.instance, left_out, may_ping=may_ping)
    for path in on_instance:
        periods_s[path] = period_s if path == VOLUME else min(period_s, NETWORK_PERIOD_S)
    if on_instance and options.instance.image:
        creates.update(_INSTANCE | (_VOLUME if VOLUME in on_instance else {}))
        creates.update({} if options.network else _FLOATING_IP)
        flavors[options.instance.flavor] += 1

    jobs = None
    if options.jobs is not None:
        offered = cloud.jobs if cloud.url("network") and cloud.url("image") else cloud.jobs - {JobKind.SERVER}
        if options.network and not options.jobs.kinds and JobKind.NETWORK in offered:
            offered -= {JobKind.NETWORK}   # such a project often has no quota for networks and routers
            left_out["network job"] = "with --network, it needs --job network"
        jobs = job_settings(options.jobs, offered, options.instance.flavor, optional=True)
        jobs = replace(jobs, network=options.network)
        creates.update(_of_jobs(jobs, has_volumes=bool(cloud.url("volumev3"))))
        if JobKind.SERVER in jobs.kinds:
            flavors[jobs.flavor] += jobs.clients
    elif cloud.jobs and not options.read_only:
        left_out["a tenant's jobs"] = "they need --jobs"

    if not cloud.keystone.proxied:
        periods_s[TCP] = min(period_s, NETWORK_PERIOD_S)
    return ObservePlan(cloud, options, _drill(options, max(periods_s.values())),
                       _settings(cloud, periods_s, jobs), creates, flavors, left_out | UNSEEN)


def _instance_paths(cloud: Cloud, instance: TenantOptions, left_out: dict[str, str], *,
                    may_ping: bool) -> list[str]:
    """The paths into an instance. Adds the others to ``left_out``."""
    has_instances = bool(cloud.url("compute") and cloud.url("network"))
    if not instance.image and not instance.server:
        if has_instances:
            left_out["an instance's floating IP and volume"] = "they need --image or --server"
        return []
    if not has_instances:
        raise Refused("--image and --server need Nova and Neutron, which this tenant cannot reach",
                      hint="leave them out")
    reasons = dict.fromkeys((PING, CONNECTION, VOLUME), "")
    if not may_ping:
        reasons[PING] = "this user may not send ICMP; see net.ipv4.ping_group_range"
    if instance.server and not instance.volume_device:
        reasons[VOLUME] = "it needs --volume-device"
    if instance.image and not cloud.url("volumev3"):
        reasons[VOLUME] = "the tenant cannot reach Cinder"
    if TenantPath.VOLUME in instance.skip:
        reasons[VOLUME] = "--skip was given"
    left_out.update({path: reason for path, reason in reasons.items() if reason})
    return [path for path, reason in reasons.items() if not reason]


def _of_jobs(jobs: JobSettings, *, has_volumes: bool) -> Counter[str]:
    needs: Counter[str] = Counter()
    for kind in jobs.kinds:
        of_one = {**_OF_JOB[kind], **(_VOLUME if kind == JobKind.SERVER and has_volumes else {})}
        needs.update({name: number * jobs.clients for name, number in of_one.items()})
    if {JobKind.BACKUP, JobKind.SERVER} & set(jobs.kinds):
        needs.update({"images": 1, "MiB of images": 8})
    if {JobKind.LOAD_BALANCER, JobKind.SERVER} & set(jobs.kinds) and not jobs.network:
        needs.update(_NETWORK)
    return needs


def _settings(cloud: Cloud, periods_s: Mapping[str, float], jobs: JobSettings | None) -> ClientSettings:
    keystone = urlsplit(cloud.keystone.url)
    port = keystone.port or {"http": 80, "https": 443}[keystone.scheme]
    listings = {path: listing for path, listing in cloud.listings.items() if path != GLANCE}
    return ClientSettings(
        keystone.hostname or "", port if TCP in periods_s else 0, keystone=cloud.keystone,
        glance_url=cloud.url("image").removesuffix("/v2"), uploads=IMAGES in periods_s, ahead=False,
        swift_url=cloud.url("object-store") if OBJECTS in periods_s else "", periods_s=periods_s, jobs=jobs,
        shares_project=True, listings={path: listing.url for path, listing in listings.items()},
        listing_headers={path: listing.headers for path, listing in listings.items()})


def _drill(options: ObserveOptions, longest_period_s: float) -> Drill:
    """The baseline has room for enough probes of the rarest path to end."""
    baseline_s = (LEAST_BASELINE + 1) * longest_period_s + max(REQUESTS.values()) * options.slow_s
    observe_s = options.watch_s or (0.0 if options.during else LONGEST_S)
    return Drill(OBSERVE, "a tenant's clients work on the cloud, and nothing is injected",
                 Fault(Act.NOTHING, Act.NOTHING, Target.ALL, frozenset(), Effect.NONE),
                 baseline_s=max(LEAST_BASELINE_S, baseline_s), observe_s=observe_s, slow_s=options.slow_s,
                 converge_s=options.within_s + baseline_s, during=options.during)
