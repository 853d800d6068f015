"""HAProxy: timeouts and retries that cut or repeat healthy requests."""

from __future__ import annotations

import re

from fournines.audit.cloud import Cloud
from fournines.audit.rule import Effect, Hit, Hits, rule
from fournines.audit.systems.haproxy import Balancer, Proxy, balanced, balancers
from fournines.audit.systems.rabbitmq import brokers
from fournines.findings import Severity

MANUAL = "HAProxy configuration manual"
DEFAULT_HEARTBEAT_S = 60


def _idle_ms(balancer: Balancer, proxy: Proxy) -> int | None:
    """The idle timeout of a TCP connection, or None if there is none."""
    limits = [proxy.milliseconds("server"), *(each.milliseconds("client") for each in balancer.fronts(proxy))]
    return proxy.milliseconds("tunnel") or min(filter(None, limits), default=None)


@rule("HAP105", Severity.WARNING, Effect.OUTAGE, "An idle timeout shorter than the AMQP heartbeat",
      consequence="HAProxy cuts every idle connection between two heartbeats, unless its client negotiates "
                  "a shorter heartbeat. Consumers reconnect all the time, and replies are lost.",
      fix="set this proxy's timeout client and timeout server above the broker's heartbeat, such as 3m",
      source="github.com/os-autoinst/openQA, pull request 1479")
def idle_amqp(cloud: Cloud) -> Hits:
    beats = [setting.value if (setting := each.setting("heartbeat")) else str(DEFAULT_HEARTBEAT_S)
             for each in brokers(cloud)]
    beat_s = max((int(beat) for beat in beats if re.fullmatch("[0-9]{1,6}", beat)),
                 default=DEFAULT_HEARTBEAT_S)
    for balancer, proxy in balanced(cloud):
        idle_ms = _idle_ms(balancer, proxy) if balancer.service(proxy) == "amqp" else None
        if idle_ms is not None and idle_ms <= beat_s * 500:   # two frames are sent in each period
            yield Hit(proxy.at, f"{proxy.name} cuts connections after {idle_ms / 1000:g} s of silence, and "
                                f"heartbeats come every {beat_s / 2:g} s{'' if beats else ' by default'}",
                      None if beats else Severity.INFO)


_SAFE_RETRIES = frozenset(("none", "conn-failure", "0rtt-rejected", "401", "403", "404", "408", "421", "425",
                           "429", "501", "503"))
"""After these the server has not carried out the request."""


@rule("HAP106", Severity.WARNING, Effect.DATA, "Requests that change something are retried",
      consequence="A POST that the server carried out before it failed or timed out is sent again: two "
                  "servers, volumes or orders are created.",
      fix="add http-request disable-l7-retry unless METH_GET, or use retry-on conn-failure",
      source=f"{MANUAL}, retry-on")
def unsafe_retries(cloud: Cloud) -> Hits:
    for balancer, proxy in balanced(cloud):
        retry, count = proxy.setting("retry-on"), proxy.setting("retries")
        if retry is None or proxy.mode != "http" or (count is not None and count.words[1:] == ("0",)):
            continue
        unsafe = [word for word in retry.words[1:] if word not in _SAFE_RETRIES]
        if unsafe and not any(each.setting("http-request", "disable-l7-retry")
                              for each in (proxy, *balancer.fronts(proxy))):
            yield Hit(retry.at, f"retry-on {' '.join(unsafe)} applies to POST too")


_LEAST_PLAUSIBLE_MS = {"client": 1000, "server": 1000, "tunnel": 10_000, "http-request": 100, "queue": 100,
                       "connect": 31, "check": 31}


@rule("HAP107", Severity.WARNING, Effect.OUTAGE, "A timeout in seconds without its unit",
      consequence="A number without a unit is milliseconds: requests and checks fail as soon as a server is "
                  "a little slow.",
      fix="write the unit: s, or ms if that is meant", source=f"{MANUAL}, time format")
def no_unit(cloud: Cloud) -> Hits:
    for balancer in balancers(cloud):
        for proxy in balancer.proxies:
            for name, least_ms in _LEAST_PLAUSIBLE_MS.items():
                setting = proxy.setting("timeout", name)
                value = setting.words[2] if setting is not None and len(setting.words) > 2 else ""
                if setting is not None and re.fullmatch("[0-9]{1,5}", value) and 0 < int(value) < least_ms:
                    yield Hit(setting.at, f"timeout {name} is {value} ms")
