"""Certificates: expiry, simultaneous expiry, and the names that clients use."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.certificates import Presented, presented
from fournines.audit.systems.services import asked_by, services
from fournines.findings import Severity

WARNED = timedelta(days=30)
TOGETHER = timedelta(days=1)


@rule("SEC001", Severity.ERROR, Effect.OUTAGE,
      "A certificate is expired, expires soon or has the wrong names",
      consequence="Clients that verify certificates fail on the node that takes over the VIP, or on all "
                  "nodes on the same day.",
      fix="renew it, on a different day for each node, with the names that clients use in subjectAltName",
      source="RFC 5280, section 4.1.2.5; RFC 9525, section 6; rabbitmq.com/docs/ssl")
def failing_certificates(cloud: Cloud) -> Hits:
    found = tuple(presented(cloud))
    if cloud.read_at is not None:
        for each in found:
            yield from _ending(each, cloud.read_at)
    yield from _together(found)
    yield from _for_other_names(cloud, found)


def _ending(each: Presented, now: datetime) -> Iterator[Hit]:
    day = f"{each.leaf.expires:%Y-%m-%d}"
    if each.leaf.expires <= now:
        yield Hit(each.file.at(), f"{each.server} presents it, and it expired on {day}")
    elif each.leaf.expires <= now + WARNED:
        yield Hit(each.file.at(), f"{each.server} presents it, and it expires on {day}", Severity.WARNING)


def _together(found: tuple[Presented, ...]) -> Iterator[Hit]:
    """Find per-node certificates that all expire at once."""
    by_server: dict[str, dict[str, Presented]] = {}
    for each in found:
        by_server.setdefault(each.server, {}).setdefault(each.node, each)
    for server, nodes in by_server.items():
        first, *others = sorted(nodes.values(), key=lambda each: each.leaf.expires)
        own = len({each.leaf.serial for each in nodes.values()}) == len(nodes)
        if others and own and others[-1].leaf.expires - first.leaf.expires < TOGETHER:
            yield Hit(first.file.at(),
                      f"the certificates of {server} on all {len(nodes)} nodes expire on "
                      f"{first.leaf.expires:%Y-%m-%d}", Severity.INFO)


def _for_other_names(cloud: Cloud, found: tuple[Presented, ...]) -> Iterator[Hit]:
    """On each node, a certificate at the clients' port must cover the name that they use. A DNS name may
    stand for any of the node's addresses, such as the public or the internal VIP."""
    for host, port in dict.fromkeys(_asked(cloud)):
        by_node: dict[str, list[Presented]] = {}
        for each in found:
            if each.bind is None or each.bind.port != port:
                continue
            if not _is_address(host) or each.bind.address in (host, "*"):
                by_node.setdefault(each.node, []).append(each)
        for node, choice in by_node.items():
            if not any(each.leaf.covers(host) for each in choice):
                names = dict.fromkeys(name for each in choice for name in each.leaf.names)
                yield Hit(choice[0].at, f"clients connect to {host}:{port}, but the certificate on {node} is "
                                        f"for {', '.join(names) or 'no name'}")


def _asked(cloud: Cloud) -> Iterator[tuple[str, int]]:
    for service in services(cloud):
        for option, endpoint, port in asked_by(service):
            if option.value.startswith("https://"):
                yield endpoint.host, port


def _is_address(host: str) -> bool:
    return host.replace(".", "").isdigit() or ":" in host
