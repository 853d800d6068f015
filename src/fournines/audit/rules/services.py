"""OpenStack services: brokers, queues, databases and obsolete options."""

from __future__ import annotations

from fournines.audit.change import Below, Change, Remove, new_value
from fournines.audit.cloud import Cloud, Pipeline
from fournines.audit.dependencies.checks import unmet
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.rules.options import HARMLESS, bears_on_failover, of_older_release
from fournines.audit.systems.haproxy import balanced
from fournines.audit.systems.pacemaker import moving
from fournines.audit.systems.services import (
    Daemon,
    Option,
    brokers_of,
    databases_of,
    is_on,
    services,
    url_endpoints,
)
from fournines.distros.options import GONE, NOTHING_LOST, releases
from fournines.findings import Severity

RABBIT = "oslo_messaging_rabbit"
MESSAGING = "oslo.messaging, options of the rabbit driver"
DATABASE = "oslo.db, options"


@rule("OSL001", Severity.ERROR, Effect.OUTAGE, "A service does not list all brokers",
      consequence="The service stops when its broker fails, although the others are up. Behind a VIP "
                  "without a load balancer, it keeps half-open connections.",
      fix="list every broker in transport_url (rabbit://USER:PASSWORD@ONE:5672,USER:PASSWORD@TWO:5672/), or "
          "use a load balancer that checks them",
      source="OpenStack HA guide, messaging", errata=("E087", "E163"))
def not_all_brokers(cloud: Cloud) -> Hits:
    yield from unmet(cloud, "OSL001")
    behind = any(balancer.service(proxy) == "amqp" for balancer, proxy in balanced(cloud))
    for service in () if behind else services(cloud):
        named = brokers_of(service)
        if named is not None and len(named[1]) == 1 and named[1][0].host in moving(cloud):
            yield Hit(named[0].at, f"{service.name} reaches its brokers through the VIP {named[1][0].host}",
                      Severity.INFO)


@rule("OSL002", Severity.WARNING, Effect.SLOW, "Messaging timers contradict each other",
      consequence="A dead connection goes unnoticed, or a call times out before its reply can arrive.",
      fix="set heartbeat_timeout_threshold above 0, and kombu_missing_consumer_retry_timeout no higher than "
          "rpc_response_timeout",
      source=MESSAGING)
def messaging_timers(cloud: Cloud) -> Hits:
    for service in services(cloud):
        beat = service.option(RABBIT, "heartbeat_timeout_threshold")
        if beat is not None and service.number(RABBIT, "heartbeat_timeout_threshold", 60) == 0:
            yield Hit(beat.at, f"{service.name} sends no heartbeats",
                      change=new_value(beat.name, beat.value, "60"))
    yield from unmet(cloud, "OSL002")


@rule("OSL003", Severity.ERROR, Effect.DATA, "Queue options contradict each other",
      consequence="A queue is declared in two ways and refused with PRECONDITION_FAILED, or is lost with "
                  "its broker.",
      fix="set rabbit_quorum_queue = true everywhere, and remove rabbit_ha_queues",
      source=MESSAGING, errata=("E165",))
def queue_options(cloud: Cloud) -> Hits:
    yield from unmet(cloud, "OSL003")
    chosen: dict[bool, tuple[Daemon, Option]] = {}
    for service in services(cloud):
        quorum, mirrored = service.option(RABBIT,
                                          "rabbit_quorum_queue"), service.option(RABBIT, "rabbit_ha_queues")
        if is_on(quorum) and mirrored is not None and is_on(mirrored):
            yield Hit(mirrored.at, f"{service.name} enables both quorum and mirrored queues")
        for option in service.named("rabbit_durable_queues", "amqp_durable_queues"):
            if not is_on(option) and not is_on(quorum):
                yield Hit(option.at,
                          f"queues of {service.name} are not durable: they are lost when their broker "
                          "restarts", Severity.INFO, "set rabbit_quorum_queue = true")
        named = brokers_of(service)
        if named is not None:
            chosen.setdefault(is_on(quorum), (service, named[0]))
    if len(chosen) == 2:
        (classic, at_classic), (modern, _) = chosen[False], chosen[True]
        yield Hit(at_classic.at, f"{classic.name} declares classic queues, and {modern.name} quorum queues",
                  Severity.INFO)


@rule("OSL006", Severity.INFO, Effect.PERSON, "A service exits if its database starts late",
      consequence="After a site-wide power failure, services exit after 100 s and stay down unless "
                  "something restarts them.",
      fix="set [database] max_retries = -1",
      source=DATABASE, errata=("E075",))
def gives_up(cloud: Cloud) -> Hits:
    for service in services(cloud):
        connection = next((option for option, _ in databases_of(service)), None)
        retries = service.option("database", "max_retries")
        if connection is not None and service.number("database", "max_retries", 10) >= 0:
            yield Hit(retries.at if retries else connection.at,
                      f"{service.name} tries its database {service.number('database', 'max_retries', 10):g} "
                      "times at startup, then exits", change=_forever(retries, connection))


def _forever(retries: Option | None, connection: Option) -> Change | None:
    if retries is not None:
        return new_value("max_retries", retries.value, "-1")
    return Below(("max_retries = -1",)) if connection.section == "database" else None


_OF_FILTERS = ("auth_host", "auth_port", "auth_protocol", "auth_uri", "identity_uri", "admin_user",
               "admin_password", "admin_tenant_name")

_ONE_VALUE = frozenset(("bind_host", "bind_port", "connection", "transport_url", "host", "auth_url",
                        "workers",
                        "memcached_servers", "public_endpoint"))


@rule("OSL008", Severity.WARNING, Effect.BLIND, "An option has no effect",
      consequence="The service ignores it without a warning.",
      fix="use the option's successor, in the section that reads it",
      source="the projects' release notes; oslo-config-validator",
      errata=("E074", "E100", "E106", "E109", "E116", "E118", "E119", "E164"),
      versions="removed between Juno and Zed")
def without_effect(cloud: Cloud) -> Hits:
    for file, pipeline in cloud.documents(Pipeline):
        for section in pipeline.filters.sections:
            for entry in section.entries if section.name.startswith("filter:") else ():
                if entry.key in _OF_FILTERS:
                    yield Hit(file.at(entry.line), f"{entry.key} is read from [keystone_authtoken] of the "
                                                   "service's file, and not from here", Severity.INFO,
                              HARMLESS)
    for service in services(cloud):
        older = (service.node, service.project) in of_older_release(cloud)
        seen: dict[tuple[str, str], Option] = {}
        for option in service.options:
            gone = GONE.get(option.name)
            if gone is not None and older:
                yield Hit(option.at,
                          f"{service.name} is configured for a release older than {releases()[0]}, "
                                     "the oldest that the audit knows", Severity.INFO,
                          "option names were not checked; run oslo-config-validator on the node")
            elif gone is not None:
                matters = bears_on_failover(service, option)
                yield Hit(option.at, f"{option.name} of {service.name} was removed: {gone}",
                          None if matters else Severity.INFO, "" if matters else HARMLESS,
                          Remove() if option.name in NOTHING_LOST else None)
            first = seen.setdefault((option.section, option.name), option)
            if first is not option and first.at.file == option.at.file and option.name in _ONE_VALUE:
                matters = first.value != option.value and option.name != "workers"
                yield Hit(option.at, f"{option.name} is set twice in [{option.section}]; this line wins",
                          None if matters else Severity.INFO, "" if matters else HARMLESS)
        for option in service.named("glance_api_servers", "api_servers"):
            endpoints = url_endpoints(option.value)
            if not option.value.startswith("http") or any(endpoint.port is None for endpoint in endpoints):
                yield Hit(option.at,
                          f"{option.name} has no scheme or port: Nova then connects to port 80, not 9292",
                          Severity.WARNING, "write http://HOST:9292, or leave it to the catalog")
