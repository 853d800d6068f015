"""Install the daemon that runs synthetic API checks for HAProxy on every controller."""

from __future__ import annotations

import json

from fournines.blueprint.contribution import Invariant
from fournines.blueprint.files import NodeFile
from fournines.blueprint.predicate import Fact, OnEvery
from fournines.blueprint.scripts import script
from fournines.blueprint.snapshot import Probe
from fournines.blueprint.steps import Gate, Service
from fournines.blueprint.unit_active import active
from fournines.cluster.topology import Node
from fournines.formats.document import notice
from fournines.layers.common.daemon_unit import NETWORK, daemon_unit
from fournines.layers.common.layer import Site
from fournines.layers.openstack import drain, settings
from fournines.layers.openstack.services import chosen
from fournines.layers.openstack.services.keystone import records
from fournines.on_node.lib.booted import BOOTED

UNIT, PORT = drain.TELLS, 9201
SCRIPT, SETTINGS = "/usr/lib/fournines/errands.py", "/etc/fournines/errands.json"
UNIT_FILE = f"/etc/systemd/system/{UNIT}"
_BOOTED_RULE = "/etc/tmpfiles.d/fournines-booted.conf"
RUNS = "api.errands"
_READY_S = 20.0


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """The script, its settings, its unit, and the rule that marks a boot."""
    return (script("openstack", SCRIPT), *drain.files(site),
            NodeFile(SETTINGS, (json.dumps(_settings(site, node), indent=1) + "\n").encode(), 0o600,
                     secret=True),
            _unit(site), NodeFile(_BOOTED_RULE, f"{notice()}f! {BOOTED}\n".encode()))


def _settings(site: Site, node: Node) -> dict[str, object]:
    """The fields of the script's ``Settings``."""
    return {
        "address": str(node.management),
        "port": PORT,
        "interval_s": site.timers.seconds("errand.interval"),
        "fastinterval_s": site.timers.seconds("errand.fastinterval"),
        "fall": site.timers.count("errand.fall"),
        "store_answer_s": site.timers.seconds("errand.store_answer"),
        "identity": settings.identity_url(site),
        "user": records.DRILL_USER,
        "password": site.secret(records.DRILL_SECRET),
        "project": records.DRILL_PROJECT,
        "errands": records.check_urls(site, node),
        "headers": records.headers(site),
        "marks": {service.name: drain.mark(service.user) for service in chosen(site.cluster)},
        "workers": {service.name: service.wsgi.processes(site.cluster) for service in chosen(site.cluster)
                    if service.wsgi},
        "stores": {service.name: (store, service.unit) for service in chosen(site.cluster)
                   if (store := service.store(site))},
    }


def _unit(site: Site) -> NodeFile:
    """The daemon runs as a dynamic user, and systemd passes it the settings file as a credential."""
    groups = [service.user for service in chosen(site.cluster) if service.store(site)]
    return daemon_unit(site, UNIT, "Synthetic API checks for HAProxy's agent-check", (SCRIPT,), after=NETWORK,
                       further={"DynamicUser": True, "LoadCredential": f"settings:{SETTINGS}",
                                # Only the service's group can access its store.
                                **({"SupplementaryGroups": " ".join(groups)} if groups else {})})


def service(site: Site, accounts: str) -> Service:
    """The daemon. It starts after the step ``accounts`` has created its Keystone user."""
    return Service(UNIT, site.controllers, (SCRIPT, SETTINGS, UNIT_FILE),
                   Gate(Fact(RUNS), _READY_S), needs=(accounts,))


def probe(site: Site) -> Probe:
    """Whether the daemon is active."""
    return active(RUNS, UNIT, site.controllers)


def invariant(site: Site) -> Invariant:
    """Without the daemon, an API that fails every request keeps its share of them."""
    return Invariant("synthetic API checks run on every controller",
                     OnEvery(site.controllers, Fact(RUNS)), f"see journalctl -u {UNIT} on that node")
