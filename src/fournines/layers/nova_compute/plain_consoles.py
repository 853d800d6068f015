"""Lets the console proxies accept VNC without TLS, but only while such a console exists.

An instance that was started before TLS keeps its plain console until it is migrated or hard-rebooted.
"""

from __future__ import annotations

from fournines.blueprint import replies
from fournines.blueprint.contribution import Contribution, Invariant
from fournines.blueprint.predicate import All, Fact, Not, OnAny, OnEvery, Surely
from fournines.blueprint.requests import RemoveFile, Request, Run, Unit, WriteFile
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, On, Step
from fournines.findings import Severity
from fournines.formats import systemd
from fournines.layers.common import backends
from fournines.layers.common.backends import CONSOLE_UNIT
from fournines.layers.common.layer import Site

ACCEPT, REFUSE = "compute: accept consoles without TLS", "compute: refuse consoles without TLS"
EXISTS, ACCEPTED, PROXY = "compute.plain_console", "compute.plain_consoles_accepted", "compute.console_proxy"
DROP_IN = f"/etc/systemd/system/{CONSOLE_UNIT}.d/fournines-plain-consoles.conf"
# QEMU's command line has "-vnc ADDRESS,tls-creds=...". The brackets keep grep from finding itself.
_FIND = "grep -slzx '[-]vnc' /proc/[0-9]*/cmdline | xargs -r grep -sL '[,]tls-creds=' | grep -q ."
_IF_ACTIVE = f"! systemctl is-active --quiet {CONSOLE_UNIT} ||"
_READY_S = 300.0


def contribution(site: Site, computes: tuple[str, ...]) -> Contribution:
    """Until the last stage of TLS, nova.conf itself accepts such consoles. Accepting is among the checks, so
    that it precedes the proxies' restart with that stage's file."""
    if backends.accepts_plain_text(site.cluster) or "novnc" not in backends.consoles(site.cluster):
        return Contribution()
    proxies, accepted = site.controllers, Fact(ACCEPTED)
    none_left = OnEvery(computes, Not(Fact(EXISTS)))
    drop_in = systemd.document({"Service": {"Environment": "OS_VNC__AUTH_SCHEMES=vencrypt,none"}})

    def change(request: Request) -> dict[str, tuple[Request, ...]]:
        restart = Run(("sh", "-c", f"{_IF_ACTIVE} systemctl restart {CONSOLE_UNIT}"), timeout_s=_READY_S)
        return dict.fromkeys(proxies, (request, Unit("daemon-reload"), restart))

    def probe(name: str, nodes: tuple[str, ...], command: str) -> Probe:
        return Probe(name, dict.fromkeys(nodes, Run(("sh", "-c", command), check=False)), replies.succeeded)

    ready, notice = Gate(Fact(PROXY), _READY_S), "open consoles are closed when their proxy restarts"
    return Contribution(
        checks=(Step(ACCEPT, On.ROLLING, change(WriteFile(DROP_IN, systemd.emit(drop_in).encode())),
                     why="an instance that was started before TLS still runs", until=ready, notice=notice,
                     unless=Not(Surely(All((Not(accepted), OnAny(computes, Fact(EXISTS))))))),),
        steps=(Step(REFUSE, On.ROLLING, change(RemoveFile(DROP_IN)),
                    why="every instance has a console with TLS", until=ready, notice=notice,
                    unless=Not(Surely(All((accepted, none_left))))),),
        probes=(probe(EXISTS, computes, _FIND), probe(ACCEPTED, proxies, f"test -e {DROP_IN}"),
                probe(PROXY, proxies, f"{_IF_ACTIVE} ss -Hltn sport {backends.CONSOLE_PORT} | grep -q .")),
        invariants=(Invariant("every VNC console uses TLS", none_left,
                              "migrate or hard-reboot the instances from before TLS; then: fournines apply",
                              Severity.WARNING),))
