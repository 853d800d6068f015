"""Ceilometer's notification and central agents on every controller, publishing to Gnocchi.

The central agents share their resources through etcd. The compute agent belongs to the compute layer.

Sources: Ceilometer's installation and administrator guides (2025.1); Debian's ceilometer 24.0 packaging.
"""

from __future__ import annotations

import json

from fournines.artifacts import ini
from fournines.artifacts.document import notice
from fournines.blueprint.files import NodeFile
from fournines.cluster.topology import Node
from fournines.layers import oslo
from fournines.layers.api import settings, units
from fournines.layers.api.services.service import ApiService
from fournines.layers.api.services.telemetry.ceilometer import CONFIG, IDENTITY_SECRET
from fournines.layers.api.services.telemetry.ceilometer import UNIT as CENTRAL_UNIT
from fournines.layers.layer import Site

UNIT = "ceilometer-agent-notification.service"
EVENT_PIPELINE = "/etc/ceilometer/event_pipeline.yaml"
_PUBLISHERS = ("aodh", "ceilometer", "cinder", "glance", "heat", "keystone", "neutron", "nova")
# Creates Ceilometer's resource types through Gnocchi's API, unless they exist.
_UPGRADE: oslo.Section = {"ExecStartPre": f"/usr/bin/ceilometer-upgrade --config-file={CONFIG} --retry=3",
                          "TimeoutStartSec": 600}


def files(site: Site, node: Node) -> tuple[NodeFile, ...]:
    """Its configuration, event pipeline and units. The stock pipeline of samples leads to Gnocchi."""
    config = f"--config-file={CONFIG}"
    return (
        NodeFile(CONFIG, ini.emit(_config(site, node)).encode(), 0o640, "root", "ceilometer", secret=True),
        NodeFile(EVENT_PIPELINE, _event_pipeline(site)),
        units.companion_file(site, UNIT, "ceilometer", "OpenStack Telemetry notification agent",
                             ("/usr/bin/ceilometer-agent-notification", config), _UPGRADE),
        units.companion_file(site, CENTRAL_UNIT, "ceilometer", "OpenStack Telemetry central agent",
                             ("/usr/bin/ceilometer-polling", config, "--polling-namespaces", "central")),
    )


def _config(site: Site, node: Node) -> ini.Document:
    messaging, spec = settings.messaging(site, SERVICE.broker_account), settings.spec_of(site.cluster)
    return ini.oslo({
        "DEFAULT": {"use_stderr": True, "host": node.name, **messaging["DEFAULT"]},
        "coordination": {"backend_url": settings.coordination_url(site, "ceilometer")},
        # Each exchange costs two connections to the broker, and the default has fourteen.
        "notification": {"workers": spec.workers, "notification_control_exchanges":
                         [name for name in _PUBLISHERS if name in spec.services]},
        "service_credentials": oslo.service_credentials(site, "ceilometer"),
        **{name: section for name, section in messaging.items() if name != "DEFAULT"},
    })


def _event_pipeline(site: Site) -> bytes:
    """Events end resources in Gnocchi and trigger Aodh's event alarms. The stock pipeline would put them in a
    queue that nothing reads. JSON is valid YAML."""
    alarms = ["notifier://?topic=alarm.all"] if "aodh" in settings.spec_of(site.cluster).services else []
    pipeline = {"sources": [{"name": "events", "events": ["*"], "sinks": ["events"]}],
                "sinks": [{"name": "events", "publishers": ["gnocchi://", *alarms]}]}
    return f"{notice()}{json.dumps(pipeline, indent=1)}\n".encode()


# Its user lists every project's resources, and Gnocchi derives the IDs of some resources from that user's.
SERVICE = ApiService(
    name="ceilometer", releases=("2025.1",), on_demand=True, unit=UNIT, agent="", config=CONFIG, files=files,
    packages=("ceilometer-agent-central", "ceilometer-agent-notification", "python3-etcd3gw",
              "python3-gnocchiclient"),
    companions=(CENTRAL_UNIT,), needs_layers=("etcd", "messaging"), needs_services=("gnocchi",),
    identity_secret=IDENTITY_SECRET, keeps_user=True, administrator=True, client_certificate=True)
